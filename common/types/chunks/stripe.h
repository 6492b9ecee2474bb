// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <vector>

#include "absl/status/status.h"
#include "absl/strings/match.h"
#include "absl/strings/string_view.h"
#include "absl/types/span.h"
#include "common/types/chunks/erasure_profile.h"
#include "protos/common.pb.h"

namespace ballast {

inline StripeGeometry GeometryOf(const v1::Stripe& stripe) {
  return {ErasureProfile::Of(stripe), stripe.length_bytes()};
}

// INVALID_ARGUMENT unless the geometry is valid and every fragment is listed.
absl::Status ValidateStripe(const v1::Stripe& stripe);

// The checksum of a chunk from those of its fragments, of which the data fragments must be given.
uint32_t CombineFragments(const StripeGeometry& geometry, absl::Span<const uint32_t> crc32c);

// Chooses the k fragments from which a missing one is decoded.
//
// A fragment can have its checksum and yet be wrong, if it is parity that was damaged in memory before the
// checksum was taken. That shows only in the checksum of what is decoded from it. Data fragments cannot be
// wrong in this way, because their checksums combine to the chunk's. Pure; not thread-safe.
class DecodeSets {
 public:
  explicit DecodeSets(uint32_t data_fragments) : data_fragments_(data_fragments) {}

  // The best k of `candidates`, which are in order of preference, that are not known to give wrong bytes.
  // Empty if there are none.
  std::vector<uint32_t> Next(absl::Span<const uint32_t> candidates) const;

  // What was decoded from `inputs` did not have its checksum.
  void MarkWrong(absl::Span<const uint32_t> inputs) { wrong_.push_back(ParityOf(inputs)); }

  // The parity fragments among `inputs`, one bit for each index.
  uint32_t ParityOf(absl::Span<const uint32_t> inputs) const;

 private:
  uint32_t data_fragments_;
  std::vector<uint32_t> wrong_;  // sets of parity fragments, each with at least one wrong member
};

// Masters put this into RepairState.quarantined and into the refusal of a purge while a restored
// store may still recover objects. Clients of other releases match it, so it must never change.
inline constexpr absl::string_view kSearchingForParity = "the store is still searching for parity";

inline bool MentionsParitySearch(absl::string_view text) {
  return absl::StrContains(text, kSearchingForParity);
}

}  // namespace ballast
