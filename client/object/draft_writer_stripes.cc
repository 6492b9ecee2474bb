// SPDX-License-Identifier: Apache-2.0
// How a DraftWriter stores a chunk as a stripe.
#include <algorithm>

#include "absl/strings/str_cat.h"
#include "client/chunk/server_error.h"
#include "client/object/draft_writer.h"
#include "client/object/stripe_writer.h"
#include "common/base/status_macros.h"
#include "common/types/error.h"
#include "common/types/stripe.h"

namespace ballast::client {
namespace {

// Chunks of another object wait in files beyond this much memory, unless a server admitted the copy.
constexpr uint64_t kCopyMemoryBytesMax = MiB(32);

}  // namespace

std::vector<v1::ReplicaLocation> DraftWriter::StripeServers(
    const Job& job, const v1::ChunkPlacement& placement) const {
  const StripeGeometry geometry{ErasureProfile::Of(placement.stripe()), job.length_bytes};
  std::vector<v1::ReplicaLocation> servers;
  for (const v1::Stripe::Fragment& fragment : placement.stripe().fragments()) {
    if (fragment.replicas_size() == 1) servers.push_back(fragment.replicas(0));
  }
  const bool usable = geometry.profile.coded() && geometry.valid() &&
                      servers.size() == geometry.profile.fragments() &&
                      servers.size() == static_cast<size_t>(placement.stripe().fragments_size());
  if (!usable) servers.clear();
  return servers;
}

absl::StatusOr<ChunkWriteResult> DraftWriter::TryStripe(const Job& job, v1::Stripe& stripe,
                                                        bool leave_if_silent,
                                                        absl::Status* source_status) {
  Job held = job;
  std::optional<ChunkBuffer> fetched;
  if (source_.in_chunks() != nullptr) {  // encoding would fetch it in many small reads
    const uint64_t limit = MemoryLimitFor(job.length_bytes);
    held.buffer = &fetched.emplace(
        job.length_bytes, transfer_ != nullptr ? limit : std::min(limit, kCopyMemoryBytesMax));
    uint64_t offset = 0;
    *source_status =
        fetched
            ->Fill([&](char* out, size_t bytes) -> absl::StatusOr<size_t> {
              RETURN_IF_ERROR(ReadJob(job, std::exchange(offset, offset + bytes), out, bytes));
              return bytes;
            })
            .status();
    RETURN_IF_ERROR(*source_status);
    if (!held.crc32c.has_value()) held.crc32c = fetched->crc32c();
  }
  const auto read = [&](uint64_t offset, char* out, size_t bytes) {
    return ReadJob(held, offset, out, bytes);
  };
  ChunkWriteRequest options;
  options.timeout = kChunkTimeout;
  options.leave_if_silent = leave_if_silent;
  const StripeWriteResult written = WriteStripe(
      transport_, options,
      {job.length_bytes, held.buffer == nullptr ? nullptr : held.buffer->memory(), read}, stripe);
  if (written.failed_fragment.has_value()) {
    return NamingServer(written.status, stripe.fragments(*written.failed_fragment).replicas(0));
  }
  RETURN_IF_ERROR(*source_status = written.status);
  const Crc32c crc32c{stripe.crc32c()};
  if (held.crc32c.value_or(crc32c) != crc32c) {
    return *source_status =
               MakeError(v1::REASON_CHECKSUM_MISMATCH,
                         "what was read does not have its checksum; nothing was stored");
  }
  if (put_.progress != nullptr) put_.progress->bytes_done += job.length_bytes;
  return ChunkWriteResult{stripe.length_bytes(), crc32c, {}};
}

}  // namespace ballast::client
