// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/strings/match.h"
#include "absl/strings/string_view.h"
#include "absl/types/span.h"
#include "common/types/chunks/erasure_profile.h"
#include "common/types/ids.h"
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

// Small chunks that share parity chunks (common/types/chunks/FORMATS.md). Part of the stored format. Pure.

constexpr uint32_t BundleTrailerBytes(uint32_t members) { return 16 * members + 24; }

// The length of each parity chunk, given that of the longest member.
constexpr uint32_t BundleParityBytes(uint32_t members, uint32_t longest) {
  return longest + BundleTrailerBytes(members);
}

inline constexpr uint32_t kBundlePieceBytesMax =
    BundleParityBytes(kDataFragmentsMax, kCodedChunkBytesMin - 1);

// INVALID_ARGUMENT unless the profile is valid and has parity, the pieces are different chunks of one shard
// with matching lengths, and the parity has consecutive handles.
absl::Status ValidateBundle(const v1::Bundle& bundle);

// Piece `index` of a valid bundle, with its trailer if it is parity. `data[i]` points to all of piece
// `inputs[i]`, and there are k of them. It verifies nothing.
std::string ComputeBundlePiece(const v1::Bundle& bundle, uint32_t index,
                               absl::Span<const uint32_t> inputs,
                               absl::Span<const char* const> data);

// The valid bundle of which chunk `handle`, with these bytes, is parity; nothing for any other chunk.
// The checksums of the other parity chunks are unknown, and 0.
std::optional<v1::Bundle> ParseBundleTrailer(ChunkHandle handle, absl::string_view parity);

}  // namespace ballast
