// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <algorithm>
#include <compare>
#include <cstdint>
#include <optional>
#include <string>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/string_view.h"
#include "common/types/limits.h"

// The shape of a stripe (common/types/chunks/FORMATS.md). Part of the stored format. Pure.
namespace ballast {

// k data fragments and m parity fragments. The default, 1+0, is a replicated chunk.
struct ErasureProfile {
  uint32_t data = 1;
  uint32_t parity = 0;

  // From any message with the two fields.
  template <typename Message>
  static ErasureProfile Of(const Message& message) {
    return {message.data_fragments(), message.parity_fragments()};
  }
  template <typename Message>
  void CopyTo(Message& message) const {
    message.set_data_fragments(data);
    message.set_parity_fragments(parity);
  }

  // "4+2"; nothing unless that is a valid profile with parity.
  static std::optional<ErasureProfile> Parse(absl::string_view text) {
    if (text.size() != 3 || !absl::ascii_isdigit(text[0]) || text[1] != '+' ||
        !absl::ascii_isdigit(text[2])) {
      return std::nullopt;
    }
    const ErasureProfile profile{static_cast<uint32_t>(text[0] - '0'),
                                 static_cast<uint32_t>(text[2] - '0')};
    return profile.coded() && profile.valid() ? std::optional(profile) : std::nullopt;
  }
  std::string ToString() const { return absl::StrCat(data, "+", parity); }

  uint32_t fragments() const { return data + parity; }
  bool coded() const { return parity > 0; }
  // With no more parity than data, one decode can use every parity fragment.
  bool valid() const {
    return coded() ? data >= 2 && data <= kDataFragmentsMax &&
                         parity <= std::min(data, kParityFragmentsMax)
                   : data == 1;
  }

  friend auto operator<=>(const ErasureProfile&, const ErasureProfile&) = default;
};

inline constexpr absl::string_view kErasureProfileRule =
    "K+M with 2 to 8 data fragments and 1 to 4 parity fragments, and M at most K";

// Where the bytes of a chunk are in its fragments. The data fragments are consecutive pieces of the
// chunk. The last is shorter, and counts as padded with zeros.
struct StripeGeometry {
  ErasureProfile profile;
  uint64_t chunk_bytes = 0;

  // The other methods require this. It implies that no fragment is empty.
  bool valid() const {
    return profile.valid() && chunk_bytes <= kChunkBytesMax &&
           chunk_bytes >= (profile.coded() ? kCodedChunkBytesMin : 1);
  }

  // The length of every fragment but the last data fragment.
  uint64_t piece_bytes() const {
    const uint64_t row = profile.data * kFragmentAlignmentBytes;
    return std::min(chunk_bytes, (chunk_bytes + row - 1) / row * kFragmentAlignmentBytes);
  }
  uint64_t FragmentBytes(uint32_t index) const {
    return index + 1 == profile.data ? chunk_bytes - index * piece_bytes() : piece_bytes();
  }
  // How many of `bytes` at `offset` of a fragment are stored; the rest is padding.
  uint64_t StoredBytes(uint32_t index, uint64_t offset, uint64_t bytes) const {
    const uint64_t length = FragmentBytes(index);
    return std::min(bytes, length - std::min(length, offset));
  }

  struct Extent {
    uint32_t index = 0;
    uint64_t offset = 0;  // in the fragment
    uint64_t bytes = 0;
  };
  // The start of the chunk's range [begin, end), as far as one fragment holds it. Requires begin < end.
  Extent Locate(uint64_t begin, uint64_t end) const {
    const auto index = static_cast<uint32_t>(begin / piece_bytes());
    const uint64_t offset = begin % piece_bytes();
    return {index, offset, StoredBytes(index, offset, end - begin)};
  }
};

static_assert(kCodedChunkBytesMin >
              kDataFragmentsMax * kDataFragmentsMax * kFragmentAlignmentBytes);

}  // namespace ballast
