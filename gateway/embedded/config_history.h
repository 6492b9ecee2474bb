// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "common/types/ids.h"
#include "protos/gateway_service.pb.h"
#include "protos/shardctl_service.pb.h"

namespace ballast::gateway {

// The last configuration that messages gave a group, and what may follow it: set_config may set any
// version, config_update only the next one.
// Pure; not thread-safe.
class ConfigHistory {
 public:
  enum class Verdict {
    kChange,  // a new configuration: apply it, then Record it
    kSame,    // it is the current one
    kRefuse,  // an old one, or one that would skip a version
  };

  // set_config: never refused.
  Verdict JudgeSet(uint64_t version, const std::vector<uint32_t>& shards) const;
  // config_update: the next version, or the current one again.
  Verdict JudgeUpdate(uint64_t version, const std::vector<uint32_t>& shards) const;

  void Record(uint64_t version, const std::vector<uint32_t>& shards);

  uint64_t version() const { return version_; }  // 0: none yet

 private:
  bool recorded_ = false;
  uint64_t version_ = 0;
  std::vector<uint32_t> shards_;
};

// Which group of a gateway owns which shard: what protos/gateway_service.proto decides. Configurations are
// numbered 1, 2, 3, ..., one for every change.
//
// It keeps no old configurations. Those before the present one are made as if every shard had always been
// where it is; a shard that is on its way between groups is the exception, since both must see it move in
// one and the same configuration. So a group that begins anew without its log fetches what is on its way to
// it, and has nothing of what it had before.
// Pure; not thread-safe.
class ShardOwners {
 public:
  explicit ShardOwners(uint32_t shard_count) : shards_(shard_count) {}

  // The number of this node's group. INVALID_ARGUMENT: there are too many.
  absl::StatusOr<GroupId> Enter(const std::string& node);
  // Returns the number of the configuration in which the group owns these shards and no others. Fails as
  // SetGroupShards, without any change.
  absl::StatusOr<ConfigVersion> Set(const v1::SetGroupShardsRequest& request);
  // What has arrived may move again.
  void Finish(const v1::FinishMigrationsRequest& request);

  ConfigVersion version() const { return version_; }  // 0: none yet
  // A configuration as a master of group `asker` is to see it; 0: as clients are (WatchRequest.group_id).
  v1::Configuration At(ConfigVersion version, GroupId asker) const;
  std::vector<v1::MovingShard> Moving() const;

 private:
  struct Shard {
    GroupId owner;            // 0: nobody ever had it
    GroupId from;             // on its way from there; 0: it is not on its way
    ConfigVersion moved_at;   // if it is on its way
    ConfigVersion frozen_at;  // from then on who has it only keeps it; 0: it is served
  };

  std::vector<Shard> shards_;
  ConfigVersion version_;
  std::map<std::string, GroupId, std::less<>> numbers_;  // by node
  std::map<GroupId, v1::GroupInfo> addresses_;           // of groups that had a configuration
};

}  // namespace ballast::gateway
