// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>

namespace ballast {

// Determines which commands and fields a replicated group may log (docs/operations/upgrading.md). Each group
// records its level in its log and raises it when every member supports a higher one.
//
//   0   releases without feature levels; also a new log until its first raise
//   1   members halt on what they do not understand; shard migration compares levels
//   2   online membership changes; the shard controller's record of machines and credentials
//   3   object versions, locks and bucket rules
//   4   snapshots that are checkpoints of a database
//   5   erasure-coded chunks, and the settings for them
//   6   bucket notifications
//   7   an imported modification time does not age the previous version; version ids are unique across keys
//   8   restored metadata adopts stripes that were made after its backup; the erasure setting `compact`; large records
//   9   deleted entries, snapshots, and replication to other stores
//   10  master groups that follow the cluster; rotation of the certificate authority and the sealing key
//   11  the store's own records are in the metadata at any size, and name the level that they need
//   12  queued events are in the database; rate limits of users and buckets
//   13  bucket rules are stored once for a group; spare drafts
//   14  the bucket rule `encrypted`; a shortage of space spares the undo windows of buckets
using FeatureLevel = uint32_t;

// The highest level that this build can apply.
inline constexpr FeatureLevel kFeatureLevelSupported = 14;

inline constexpr FeatureLevel kSpaceSavingLevel = 13;

}  // namespace ballast
