// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <memory>
#include <optional>

#include "absl/functional/function_ref.h"
#include "client/chunk/chunk_transport.h"
#include "protos/common.pb.h"

namespace ballast::client {

// The bytes of a chunk that is to be erasure-coded.
struct StripeInput {
  uint64_t length_bytes = 0;
  std::shared_ptr<const char> memory;  // all of them, or null
  // Used without `memory`. Fills `out`, or fails.
  absl::FunctionRef<absl::Status(uint64_t offset, char* out, size_t bytes)> read;
};

struct StripeWriteResult {
  absl::Status status;
  std::optional<int> failed_fragment;  // absent with an error: the input is at fault
};

// Encodes a chunk and writes its fragments to the servers of `stripe` side by side, one try. On success all
// are durable, and `stripe` has the length and the checksums. After an error its handles are spent.
//
// Parity of a chunk in memory takes m/k of its length. Other input is read once, in small steps.
// No thread is started.
// `options`: the timeouts of each write. Requires: a valid geometry, and one server for each fragment.
StripeWriteResult WriteStripe(ChunkTransport& transport, const ChunkWriteRequest& options,
                              const StripeInput& input, v1::Stripe& stripe);

}  // namespace ballast::client
