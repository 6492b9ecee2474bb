// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>

namespace ballast {

// Determines which commands and fields a replicated group may log (docs/operations/upgrading.md). Each group
// records its level in its log and raises it when every member supports a higher one.
//
//   13  release 1.1. No group serves below it; lower levels occur only in stored data (migrations.h)
//   14  the bucket rule `encrypted`; a shortage of space spares the undo windows of buckets; linked copies,
//       the digests of parts, forks, and storage classes
using FeatureLevel = uint32_t;

// The highest level that this build can apply.
inline constexpr FeatureLevel kFeatureLevelSupported = 14;

// A disk with a link is refused by release 1.1, so links wait until there is no way back to it.
inline constexpr FeatureLevel kLinksLevel = 14;

inline constexpr FeatureLevel kClassesLevel = 14;

}  // namespace ballast
