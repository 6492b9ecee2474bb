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
  RETURN_IF_ERROR(*source_status = FetchCopy(held, fetched));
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
