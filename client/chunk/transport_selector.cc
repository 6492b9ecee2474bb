// SPDX-License-Identifier: Apache-2.0
#include "client/chunk/transport_selector.h"

#include <string>
#include <utility>
#include <vector>

#include "absl/algorithm/container.h"
#include "absl/strings/str_cat.h"
#include "common/base/check.h"
#include "common/base/status_macros.h"
#include "common/rpc/rpc_limits.h"
#include "common/types/error.h"
#include "common/types/ids.h"

namespace ballast::client {
namespace {

// A longer chunk is passed along a chain, so that it leaves this machine only once.
constexpr uint64_t kFanOutBytesMax = MiB(1);

absl::Status ValidateWrite(const ChunkWriteRequest& request) {
  if (request.handle.value() == 0 || request.chain.empty() || request.chain.size() > kReplicasMax ||
      request.length_hint_bytes > kChunkBytesMax ||
      (request.data != nullptr && request.length_hint_bytes == 0)) {
    return InvalidArgument(absl::StrCat("a chunk needs a handle, a chain of 1 to ", kReplicasMax,
                                        " servers and at most ", kChunkBytesMax, " bytes"));
  }
  return absl::OkStatus();
}

ChunkWriteRequest WithChain(ChunkWriteRequest request, std::vector<v1::ReplicaLocation> chain) {
  request.chain = std::move(chain);
  return request;
}

// Several uploads of the same chunk. An error names its server, as that of a chain does.
class SideBySide final : public ChunkUpload {
 public:
  absl::Status Add(const v1::ReplicaLocation& first,
                   absl::StatusOr<std::unique_ptr<ChunkUpload>> upload) {
    if (!upload.ok()) return NamingServer(upload.status(), first);
    uploads_.emplace_back(first, *std::move(upload));
    return absl::OkStatus();
  }

  absl::Status Append(const ChunkPart& part) override {
    return ForEach([&](ChunkUpload& upload) { return upload.Append(part); });
  }
  absl::Status Wait() override {
    return ForEach([](ChunkUpload& upload) { return upload.Wait(); });
  }

 private:
  absl::Status ForEach(absl::FunctionRef<absl::Status(ChunkUpload&)> step) {
    for (const auto& [first, upload] : uploads_) {
      if (const absl::Status status = step(*upload); !status.ok())
        return NamingServer(status, first);
    }
    return absl::OkStatus();
  }

  std::vector<std::pair<v1::ReplicaLocation, std::unique_ptr<ChunkUpload>>> uploads_;
};

}  // namespace

TransportSelector::TransportSelector(ChunkIoOptions options)
    : options_(std::move(options)),
      channels_(options_.idle_connections_max, options_.connect_timeout),
      buffers_(BufferPool::Make(options_.message_bytes, ProcessBulkLimits().idle_buffers_max)),
      in_process_(options_.own_servers, buffers_,
                  [this](const ChunkWriteRequest& request) { return OpenOutsideProcess(request); }),
      same_host_(options_, buffers_),
      network_(options_, channels_, buffers_),
      batches_(options_, channels_) {
  const uint64_t bytes = options_.message_bytes;
  CHECK(bytes >= kBlockBytes && bytes <= kBulkPayloadBytesMax && bytes % kBlockBytes == 0) << bytes;
}

absl::StatusOr<ChunkRoute::ReadEnd> TransportSelector::ContinueRead(const ChunkReadRequest& request,
                                                                    RangeReceiver& receiver,
                                                                    ChunkSink sink) {
  if (IsView(request.handle)) return network_.ContinueRead(request, receiver, sink);  // no file
  ASSIGN_OR_RETURN(ReadEnd end, in_process_.ContinueRead(request, receiver, sink));
  if (end == ReadEnd::kNotReached) {
    ASSIGN_OR_RETURN(end, same_host_.ContinueRead(request, receiver, sink));
  }
  if (end == ReadEnd::kComplete) return end;
  return network_.ContinueRead(request, receiver, sink);
}

absl::StatusOr<std::unique_ptr<ChunkUpload>> TransportSelector::OpenWrite(
    const ChunkWriteRequest& request) {
  RETURN_IF_ERROR(ValidateWrite(request));
  const bool may_split = request.may_batch && request.data != nullptr && request.chain.size() > 1;
  if (!may_split) return OpenChain(request);
  ChunkWriteRequest grouped = request;
  if (grouped.group == nullptr)
    grouped.group = std::make_shared<WriteGroup>(WriteGroup{request.chain});
  return OpenSideBySide(grouped);
}

absl::StatusOr<std::unique_ptr<ChunkUpload>> TransportSelector::OpenChain(
    const ChunkWriteRequest& request) {
  ASSIGN_OR_RETURN(std::unique_ptr<ChunkUpload> upload, in_process_.OpenWrite(request));
  if (upload != nullptr) return upload;
  return OpenOutsideProcess(request);
}

absl::StatusOr<std::unique_ptr<ChunkUpload>> TransportSelector::OpenOutsideProcess(
    const ChunkWriteRequest& request) {
  ASSIGN_OR_RETURN(std::unique_ptr<ChunkUpload> upload, same_host_.OpenWrite(request));
  if (upload != nullptr) return upload;
  return network_.OpenWrite(request);
}

absl::StatusOr<std::unique_ptr<ChunkUpload>> TransportSelector::OpenSideBySide(
    const ChunkWriteRequest& request) {
  const bool fans_out =
      network_.PrefersBulk(request) && request.length_hint_bytes <= kFanOutBytesMax;
  auto all = std::make_unique<SideBySide>();
  std::vector<std::vector<v1::ReplicaLocation>> chains(
      2);  // this host, elsewhere, and single servers
  for (const v1::ReplicaLocation& server : request.chain) {
    ASSIGN_OR_RETURN(auto upload, in_process_.OpenWrite(WithChain(request, {server})));
    if (upload != nullptr) {
      RETURN_IF_ERROR(all->Add(server, std::move(upload)));
    } else if (same_host_.IsLocal(server)) {
      chains[0].push_back(server);
    } else {
      (fans_out ? chains.emplace_back() : chains[1]).push_back(server);
    }
  }
  for (const std::vector<v1::ReplicaLocation>& chain : chains) {
    if (chain.size() == request.chain.size()) return OpenOutsideProcess(request);
    if (chain.empty()) continue;
    RETURN_IF_ERROR(all->Add(chain.front(), OpenOutsideProcess(WithChain(request, chain))));
  }
  return all;
}

absl::StatusOr<ChunkWriteResult> TransportSelector::WriteChunk(const ChunkWriteRequest& request,
                                                               ChunkSource source) {
  if (!request.may_batch || request.length_hint_bytes == 0 ||
      request.length_hint_bytes > kBlockBytes) {
    return ChunkRoute::WriteChunk(request, source);
  }
  RETURN_IF_ERROR(ValidateWrite(request));
  if (!in_process_.has_servers()) {  // the socket is cheaper than gRPC, but not than a direct call
    if (std::unique_ptr<ChunkUpload> upload = same_host_.OpenWrite(request).value_or(nullptr)) {
      return RunUpload(std::move(upload), request, source);
    }
  }
  return WriteInBatch(request, source);
}

absl::StatusOr<ChunkWriteResult> TransportSelector::WriteInBatch(const ChunkWriteRequest& request,
                                                                 ChunkSource source) {
  std::string data(request.length_hint_bytes, '\0');
  ASSIGN_OR_RETURN(const size_t got, source(data.data(), data.size()));
  if (got == 0) return InvalidArgument("a chunk must have at least one byte");
  data.resize(got);
  ChunkWriteResult result{static_cast<uint32_t>(got), ComputeCrc32c(data), {}};
  const SmallWrites::Result sent =
      batches_.Write(request, data, result.crc32c, WatchedAddresses(request));
  if (sent.stalled.has_value()) return FailedAt(request, *sent.stalled, DiskStalled());
  if (sent.silent.has_value()) return FailedAt(request, *sent.silent, NoResponse());
  if (absl::c_all_of(sent.outcomes, absl::IsUnimplemented)) {
    return ChunkRoute::WriteChunk(request, StringChunkSource(data));
  }
  for (size_t i = 0; i < request.chain.size(); ++i) {
    absl::Status status = sent.outcomes[i];
    if (absl::IsUnimplemented(status)) {
      status =
          ChunkRoute::WriteChunk(WithChain(request, {request.chain[i]}), StringChunkSource(data))
              .status();
    }
    if (!status.ok()) return FailedAt(request, i, status);
    result.server_ids.push_back(request.chain[i].server_id());
  }
  return result;
}

absl::StatusOr<ChunkWriteResult> TransportSelector::CopyChunk(const ChunkWriteRequest& request,
                                                              const v1::CopyChunkRequest& from) {
  RETURN_IF_ERROR(ValidateWrite(request));
  return network_.CopyChunk(request, from);
}

std::vector<absl::StatusOr<v1::LinkChunksResponse>> TransportSelector::LinkChunks(
    absl::Span<const LinkCall> calls) {
  std::vector<StartedLinks> started;
  for (const LinkCall& call : calls) {
    StartedLinks own = in_process_.StartLinks(call);
    started.push_back(own != nullptr ? std::move(own) : network_.StartLinks(call));
  }
  std::vector<absl::StatusOr<v1::LinkChunksResponse>> responses;
  responses.reserve(started.size());
  for (StartedLinks& wait : started) responses.push_back(wait());
  return responses;
}

}  // namespace ballast::client
