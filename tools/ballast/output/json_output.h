// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <set>
#include <string>
#include <vector>

#include "client/admin/access_keys.h"
#include "client/admin/redundancy.h"
#include "client/client.h"
#include "client/object/replica_counts.h"
#include "google/protobuf/message.h"

namespace ballast::client {

// What `ballast --json` prints: each function returns one JSON value on one line, without its
// newline. Field names carry their units and do not change between versions.
//
// Numbers are numbers with all their digits, up to 2^64 - 1; programs whose numbers are floating-point
// round those above 2^53, which only sizes and counts of petabytes reach. Handles of chunks always do,
// so they are text, 16 hexadecimal digits as `ballast explain` takes them; a CRC32C is 8 of them.

std::string ObjectJson(const v1::ObjectInfo& object);
// With the field "layouts", as for ObjectText, unless it is empty.
std::string ObjectJson(const v1::ObjectInfo& object, const std::set<std::string>& layouts);
// `compressed_bytes`: its stored size before redundancy; 0 if it is not compressed.
std::string ObjectJson(const v1::ObjectInfo& object, const std::set<std::string>& layouts,
                       uint64_t compressed_bytes);
// As MessageJson; each replica also has "healthy" and "text".
std::string ExplanationJson(const v1::ExplainResponse& explanation);
std::string PutJson(const std::string& key, const PutResult& result, absl::Duration took);
std::string CopyJson(const std::string& source, const std::string& target, const CopyResult& result,
                     absl::Duration took);
std::string ReplicasJson(const std::string& key, uint32_t wanted_replicas);
std::string PrefixReplicasJson(const std::string& prefix, uint32_t wanted_replicas,
                               const PrefixReplicas& done);
std::string GetJson(const GetResult& result, const std::string& file, absl::Duration took);
// `status` OK: removed.
std::string RemovedJson(const std::string& key, uint64_t generation, const absl::Status& status);
// `groups`: what each group's leader does by itself (GetMaintenanceResponse, in Protocol Buffers'
// JSON form, under "maintenance"); empty if none could be asked.
std::string StatusJson(const ClusterStatus& status,
                       const std::vector<MaintenanceClient::OfGroup>& groups);
// The same with the field "redundancy".
std::string StatusJson(const ClusterStatus& status,
                       const std::vector<MaintenanceClient::OfGroup>& groups,
                       const Redundancy& redundancy);
std::string ServersJson(const ClusterStatus& status, bool with_removed = false);
// The groups with the number of their shards, and of those on the way to and from each.
std::string GroupsJson(const v1::QueryResponse& cluster);
// The owner of each shard, or of those that are `wanted`; "from_group" while it has not arrived
// there.
std::string ShardsJson(const v1::QueryResponse& cluster, const std::vector<uint32_t>& wanted);
std::string SettingsJson(const v1::Settings& settings);
std::string AccessKeyJson(const AccessKey& key);
// Without their secrets.
std::string AccessKeysJson(const std::vector<AccessKey>& keys);
// For standard error: {"error": {"code", "reason", "text"}}.
std::string ErrorJson(const absl::Status& status);
// Any message: its field names, all fields that have a value or are plain numbers and texts.
std::string MessageJson(const google::protobuf::Message& message);

}  // namespace ballast::client
