// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "absl/status/status.h"
#include "absl/strings/string_view.h"
#include "absl/types/span.h"
#include "common/types/chunks/erasure_profile.h"
#include "common/types/ids.h"
#include "protos/common.pb.h"

// Small chunks that share parity chunks (common/types/chunks/FORMATS.md). Part of the stored format. Pure.
namespace ballast {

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
