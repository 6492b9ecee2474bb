// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <string>

#include "absl/status/statusor.h"
#include "client/chunk/chunk_transport.h"
#include "client/master/metadata_client.h"
#include "client/object/write_guard.h"
#include "client/public/operations.h"
#include "client/public/options.h"
#include "client/public/source.h"
#include "common/base/crc.h"

namespace ballast::client {

// To any message with `metadata`.
template <typename Message>
void AddMetadata(const MetadataPairs& metadata, Message& message) {
  for (const auto& [name, value] : metadata) {
    auto* const entry = message.add_metadata();
    entry->set_name(name);
    entry->set_value(value);
  }
}

// The generation and version that `options` wants, if any, to any request with a precondition.
template <typename Options, typename Request>
void AddPrecondition(const Options& options, Request& request) {
  if (options.if_generation_match.has_value()) {
    request.mutable_precondition()->set_if_generation_match(*options.if_generation_match);
  }
  if constexpr (requires { options.if_modified_unix_ms; }) {
    if (options.if_modified_unix_ms.has_value()) {
      request.mutable_precondition()->set_if_modified_unix_ms(*options.if_modified_unix_ms);
    }
  }
  if constexpr (requires { options.new_version; }) {
    if (options.new_version.has_value()) *request.mutable_new_version() = *options.new_version;
  }
  if constexpr (requires { options.version_id; }) {
    if (options.version_id.has_value()) request.set_version_id(*options.version_id);
  }
}

// Stores objects: small values with one call, larger ones as chunks of a draft that becomes visible
// as a whole, or not at all.
//
// Guarantees: after OK the whole value is durable on at least the required number of servers and
// visible. After an error without OUTCOME_UNKNOWN nothing is visible and the draft is aborted (if
// its master could be reached; else it ends by itself), which frees what was stored. Chunk writes
// that fail are repeated on other servers. A draft is renewed while a slow source keeps it waiting.
// Memory: see ClientOptions::stream_chunk_bytes; rereadable sources need no buffer here.
// Concurrency: thread-safe; each Put runs up to options.puts_in_flight threads of its own.
// Ownership: everything given must outlive it.
// Failure, besides MetadataClient's: INVALID_ARGUMENT (key, metadata, replicas, too large), the
// source's errors, TOO_FEW_SERVERS, NO_SPACE, UNAVAILABLE (chunk servers kept failing), CANCELLED.
class ObjectWriter {
 public:
  ObjectWriter(MetadataClient& metadata, ChunkTransport& transport, ServerHealth& health,
               const ClientOptions& options)
      : metadata_(metadata), transport_(transport), health_(health), options_(options) {}

  // Values of up to `inline_bytes` (the cluster's setting) are stored inline.
  absl::StatusOr<PutResult> Put(const std::string& key, Source& source, const PutOptions& put,
                                uint64_t inline_bytes);

 private:
  absl::StatusOr<PutResult> PutInline(const std::string& key, const std::string& value,
                                      const PutOptions& put);

  MetadataClient& metadata_;
  ChunkTransport& transport_;
  ServerHealth& health_;
  const ClientOptions& options_;
};

}  // namespace ballast::client
