// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <functional>
#include <string>

#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "absl/time/time.h"

namespace ballast::master {

// What is known about the life of a shard after the backup.
struct ShardHistory {
  absl::Time now;
  uint64_t highest_sequence = 0;  // of a chunk on the disks
  uint64_t highest_fence = 0;     // configuration part of a fence on the disks
};

// "KEY (version ID)".
std::string VersionLabel(absl::string_view key, uint64_t version_id);

// Rewrites the image of a shard so that it can serve among chunk servers and clients that have seen
// a later state. Pure.
//
//  * Handles, generations, draft and session ids continue above all that were issued since, and
//    fences outrank all earlier ones.
//  * The skipped handles and those of unfinished writes are quarantined.
//  * Sessions and trims end. Unfinished writes and deleted objects expire at once.
//  * Chunked objects for which `drop` returns true are deleted, and their handles quarantined. A
//    noncurrent version is asked for by its VersionLabel. A current one that has older versions becomes
//    a delete marker, so that none of them takes its place.
//
// Requires: Shard::Import accepts the image. OUT_OF_RANGE if no identifiers would be left.
absl::StatusOr<std::string> RebaseShard(absl::string_view image, const ShardHistory& history,
                                        const std::function<bool(const std::string& key)>& drop);

// The same for any image of a group that continues from one member's log, which may lack the latest
// entries. Returns the image unchanged unless it is of a shard that the group serves.
absl::StatusOr<std::string> RebaseRecoveredImage(std::string image, absl::Time now);

// Applies the shard's part of client::EndAllSessions to its image, so that no endpoint ever sees the
// restored or recovered state without it. Changes only images of shards that the group serves. Pure.
// Requires: such an image is a result of RebaseShard, which has dropped those of IsReplacedByRestore that have chunks.
absl::StatusOr<std::string> EndSessionsInImage(std::string image, uint32_t shard_count,
                                               absl::Time now);

bool IsReplacedByRestore(absl::string_view key);

}  // namespace ballast::master
