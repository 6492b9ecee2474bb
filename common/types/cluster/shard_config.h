// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/strings/str_format.h"
#include "absl/strings/string_view.h"
#include "common/types/ids.h"
#include "protos/shardctl_service.pb.h"

namespace ballast {

struct MasterEndpoint {
  NodeId node;
  std::string address;  // host:port
  friend bool operator==(const MasterEndpoint&, const MasterEndpoint&) = default;
};

struct GroupMembers {
  GroupId group;
  std::vector<MasterEndpoint> masters;  // by node id
  uint32_t weight = 1;
  friend bool operator==(const GroupMembers&, const GroupMembers&) = default;
};

// A configuration: immutable value. Invariants (FromProto checks them): version >= 1; 1 to 65536
// shards; every owner is 0 or in `groups`; groups and masters sorted, unique, numbered from 1 (the
// masters of a group may come in any order and are sorted); weights are 1..1000, 1 if absent. Owner 0: nobody known. shardctl makes
// that before the first Join only; a group of its own controller may have it later.
struct ShardConfig {
  ConfigVersion version;
  std::vector<GroupId> owners;  // index = shard
  std::vector<GroupMembers> groups;
  // On their way by an earlier configuration, and given back by this one to the group that had them.
  std::vector<ShardId> cancelled;  // ascending

  // Null if there is no such group.
  const GroupMembers* FindGroup(GroupId id) const;

  static absl::StatusOr<ShardConfig> FromProto(const v1::Configuration& proto);
  v1::Configuration ToProto() const;

  // Requires: `next` has as many shards. Then After(DeltaTo(next)) == next.
  v1::ConfigurationDelta DeltaTo(const ShardConfig& next) const;
  // INVALID_ARGUMENT: the delta is not of the next number, does not fit, or breaks an invariant.
  absl::StatusOr<ShardConfig> After(const v1::ConfigurationDelta& delta) const;

  friend bool operator==(const ShardConfig&, const ShardConfig&) = default;
};

// OK for "host:port" with a non-empty host and a port of 1..65535.
absl::Status ValidateAddress(absl::string_view address);

// OK for a group that Join may add: id >= 1, 1, 3 or 5 masters, node ids unique and >= 1, addresses
// valid and unique, the weight at most 1000.
absl::Status ValidateGroup(const v1::GroupInfo& group);

// Some of a cluster's shards, a bit each: shard s is bit s % 8, the lowest being 0, of byte s / 8. The
// bytes are those of ListObjectsResponse.shards. Sets that meet are of the same cluster: as many bytes.
class ShardSet {
 public:
  explicit ShardSet(uint32_t shard_count) : bytes_((shard_count + 7) / 8, '\0') {}
  explicit ShardSet(std::string bytes) : bytes_(std::move(bytes)) {}

  // Requires: id < shard_count.
  void Add(ShardId id) {
    bytes_[id.value() / 8] = static_cast<char>(bytes_[id.value() / 8] | Bit(id));
  }
  bool Contains(ShardId id) const { return (bytes_[id.value() / 8] & Bit(id)) != 0; }

  void AddAll(const ShardSet& other) {
    for (size_t i = 0; i < bytes_.size(); ++i) {
      bytes_[i] = static_cast<char>(bytes_[i] | other.bytes_[i]);
    }
  }
  // True if every shard of `other` is here too.
  bool ContainsAll(const ShardSet& other) const {
    for (size_t i = 0; i < bytes_.size(); ++i) {
      if ((other.bytes_[i] & ~bytes_[i]) != 0) {
        return false;
      }
    }
    return true;
  }

  const std::string& bytes() const { return bytes_; }

 private:
  static int Bit(ShardId id) { return 1 << (id.value() % 8); }

  std::string bytes_;
};

// The name of a shard's image in snapshots and backups.
inline std::string ImageNameOfShard(ShardId id) {
  return absl::StrFormat("shard-%05u", id.value());
}

}  // namespace ballast
