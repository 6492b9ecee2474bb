// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "absl/status/status.h"
#include "absl/strings/cord.h"
#include "client/chunk/chunk_io.h"
#include "client/chunk/chunk_transport.h"
#include "client/chunk/range_receiver.h"
#include "common/base/status_macros.h"
#include "common/types/error.h"

namespace ballast::client {

// A ChunkTransport for the servers that one mechanism reaches. OpenWrite returns null for the others,
// and whole operations then fail with UNIMPLEMENTED.
class ChunkRoute : public ChunkTransport {
 public:
  enum class ReadEnd {
    kComplete,
    kNotReached,   // another route may work
    kNeedsServer,  // the rest is not in memory, or is damaged: the server itself must read it
  };
  // Gives `receiver` what it can of the part of the range that it still lacks.
  virtual absl::StatusOr<ReadEnd> ContinueRead(const ChunkReadRequest& request,
                                               RangeReceiver& receiver, ChunkSink sink) = 0;
  absl::StatusOr<std::unique_ptr<ChunkUpload>> OpenWrite(
      const ChunkWriteRequest& request) override = 0;

  absl::StatusOr<ChunkWriteResult> WriteChunk(const ChunkWriteRequest& request,
                                              ChunkSource source) override {
    ASSIGN_OR_RETURN(std::unique_ptr<ChunkUpload> upload, OpenWrite(request));
    if (upload == nullptr) return NotOnThisRoute();
    return RunUpload(std::move(upload), request, source);
  }
  ChunkReadResult ReadChunk(const ChunkReadRequest& request, ChunkSink sink) final {
    RangeReceiver receiver(request.offset_bytes, request.length_bytes);
    const absl::StatusOr<ReadEnd> end = ContinueRead(request, receiver, sink);
    return {end.ok() && *end != ReadEnd::kComplete ? NotOnThisRoute() : end.status(),
            receiver.delivered_bytes(), receiver.crc32c()};
  }

 private:
  static absl::Status NotOnThisRoute() {
    return absl::UnimplementedError("this transport cannot serve the request");
  }
};

// A LinkChunks that has begun. Calling it waits for the response.
using StartedLinks = absl::AnyInvocable<absl::StatusOr<v1::LinkChunksResponse>()>;

inline absl::Status AsSilence(absl::Status status) {
  status.SetPayload(kSilencePayload, absl::Cord());
  return status;
}

// The error of a request whose server is silent.
inline absl::Status NoResponse() { return AsSilence(absl::DeadlineExceededError("no response")); }

// The error of one of several parallel writes, as a chain would report it: it names `server`, the first of
// that write, unless it names a later one.
inline absl::Status NamingServer(const absl::Status& status, const v1::ReplicaLocation& server) {
  v1::ErrorDetail detail = DetailOf(status).value_or(v1::ErrorDetail());
  if (!detail.server_id().empty()) return status;
  if (detail.reason() == v1::REASON_UNSPECIFIED) detail.set_reason(v1::REASON_CHAIN_FAILED);
  detail.set_server_id(server.server_id());
  const absl::Status named = MakeError(detail, status.message());
  return IsSilence(status) ? AsSilence(named) : named;
}

// The servers whose silence or stalled disk ends the write.
inline std::vector<std::string> WatchedAddresses(const ChunkWriteRequest& request) {
  std::vector<std::string> addresses;
  for (size_t i = 0; request.leave_if_silent && i < request.chain.size(); ++i) {
    addresses.push_back(request.chain[i].address());
  }
  return addresses;
}

// The connection was lost, as opposed to a refusal by the server.
inline bool IsConnectionLoss(const absl::Status& status) {
  return absl::IsUnavailable(status) && ReasonOf(status) == v1::REASON_UNSPECIFIED;
}

// Unlike silence, this says nothing about the other servers of the machine.
inline absl::Status DiskStalled() {
  return absl::DeadlineExceededError("the disk does not respond");
}

}  // namespace ballast::client
