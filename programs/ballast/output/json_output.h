// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <set>
#include <string>

#include "client/object/replica_counts.h"
#include "client/public/operations.h"

namespace ballast::client {

// What `ballast --json` prints: each function returns one JSON value on one line, without its
// newline. Field names carry their units and do not change between versions.
//
// Numbers are numbers with all their digits, up to 2^64 - 1; programs whose numbers are floating-point
// round those above 2^53, which only sizes and counts of petabytes reach. Handles of chunks always do,
// so they are text, 16 hexadecimal digits as `ballast explain` takes them; a CRC32C is 8 of them.

std::string ObjectJson(const v1::ObjectInfo& object);
// `layouts` and `compressed_bytes` are as for ObjectText, and are left out if empty or 0.
std::string ObjectJson(const v1::ObjectInfo& object, const std::set<std::string>& layouts,
                       uint64_t compressed_bytes);
std::string PutJson(const std::string& key, const PutResult& result, absl::Duration took);
std::string CopyJson(const std::string& source, const std::string& target, const CopyResult& result,
                     absl::Duration took);
std::string ReplicasJson(const std::string& key, uint32_t wanted_replicas);
std::string PrefixReplicasJson(const std::string& prefix, uint32_t wanted_replicas,
                               const PrefixReplicas& done);
std::string GetJson(const GetResult& result, const std::string& file, absl::Duration took);
// `status` OK: removed.
std::string RemovedJson(const std::string& key, uint64_t generation, const absl::Status& status);
// `target` is empty for a removal.
std::string ActionJson(const char* action, const std::string& source, const std::string& target,
                       bool dry_run);
// For standard error: {"error": {"code", "reason", "text"}}.
std::string ErrorJson(const absl::Status& status);

}  // namespace ballast::client
