// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <variant>
#include <vector>

#include "absl/base/thread_annotations.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "absl/synchronization/mutex.h"
#include "common/types/cluster/shard_config.h"
#include "common/types/ids.h"
#include "protos/shardctl_service.pb.h"

namespace ballast::client {

// The shard controller as the data paths need it: a seam, so that they can be tested without one.
// Thread-safe; CurrentConfiguration blocks and does its own retrying.
class ClusterSource {
 public:
  virtual ~ClusterSource() = default;
  // The current configuration; version 0 while there is none.
  virtual absl::StatusOr<v1::Configuration> CurrentConfiguration() = 0;
  // The shards that were on their way between groups at the latest answer to CurrentConfiguration.
  virtual std::vector<v1::MovingShard> MovingShards() { return {}; }
};

// Whom a metadata call is for: the owner of a shard, or a group.
using Target = std::variant<ShardId, GroupId>;

struct Route {
  GroupId group;
  std::string address;           // of the member to ask
  bool alone = true;             // the group has no other member
  std::optional<ShardId> shard;  // the one it leads to; absent if a group was looked for
  uint64_t fetches = 0;          // of configurations, when it was found
};

// The configuration as last seen; which shards are served elsewhere than it says, since they are on
// their way between groups (docs/design/shard_migration.md); and for each group which member to
// ask: the last known leader, or the next in turn after a failure.
//
// Guarantees: versions never go back. A hint is believed only if it names a member of the group, or
// a group of the configuration. Works on with what it has while the shard controller is down.
// Concurrency: thread-safe; at most one fetch at a time, others wait for it and share its result.
// Ownership: `source` must outlive it.
class RoutingCache {
 public:
  explicit RoutingCache(ClusterSource& source) : source_(source) {}

  // Where to send. Fetches the configuration if none is known (only then it blocks).
  //   FAILED_PRECONDITION   no group has joined yet; the text says what to do
  //   NOT_FOUND             the group is not in the configuration
  //   UNAVAILABLE / NOT_READY   nobody owns the shard, also not in the newest configuration
  //   the source's errors
  absl::StatusOr<Route> Find(const Target& target);

  // Numbers of all groups, ascending; fails like Find.
  absl::StatusOr<std::vector<GroupId>> Groups();

  // The same of the newest configuration: always fetches, and is content with the one it knows if that
  // fails.
  absl::StatusOr<std::vector<GroupId>> NewestGroups();

  // The whole configuration; fails like Find.
  absl::StatusOr<ShardConfig> Configuration();

  // By shard, the group that probably serves it: its owner, or where it is known to come from. 0: nobody owns it.
  // Empty before the first configuration.
  std::vector<GroupId> ServingGroups();

  // Shards of the cluster; fails like Find.
  absl::StatusOr<uint32_t> ShardCount();

  // The member asked says that this one leads; ignored unless it is a member. True if taken over.
  bool LearnLeader(GroupId group, absl::string_view address);

  // The group asked for this shard says that `group` serves it now (0: it does not know): that one is
  // asked until another hint or a newer configuration comes. False if the configuration has no such
  // group: then it is the owner's turn again.
  bool LearnServing(ShardId shard, GroupId group);

  // The member of `route` did not answer or does not lead: ask the next one from now on.
  void Avoid(const Route& route);

  // Nobody at `route` answers. If that is the new owner of a shard that was on its way there, the group it comes
  // from is asked next, which serves it until it has arrived.
  void TryFormerOwner(const Route& route);

  // Fetches unless a configuration above `stale` is known already. OK also if there is no newer
  // one.
  absl::Status Refresh(ConfigVersion stale);

  // `route` led nowhere: fetches, unless that was done since it was found. However many calls fail
  // together, one of them fetches.
  absl::Status Refresh(const Route& route);

  // Takes over a configuration that was fetched elsewhere, if it is newer.
  absl::Status Adopt(const v1::QueryResponse& current);

 private:
  absl::Status Install(const v1::Configuration& fetched, const std::vector<v1::MovingShard>& moving)
      ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  absl::Status Fetch() ABSL_EXCLUSIVE_LOCKS_REQUIRED(fetch_mu_);
  absl::Status EnsureLoaded();
  // True for a shard that has no owner; `version` becomes that of the configuration looked at.
  bool IsUnowned(const Target& target, ConfigVersion* version);

  ClusterSource& source_;
  absl::Mutex fetch_mu_;  // held over a fetch; before mu_
  absl::Mutex mu_;
  ShardConfig config_ ABSL_GUARDED_BY(mu_);                        // version 0: none known
  uint64_t fetches_ ABSL_GUARDED_BY(mu_) = 0;                      // that ended, however
  std::map<ShardId, GroupId> serving_ ABSL_GUARDED_BY(mu_);        // absent: the owner
  std::map<ShardId, GroupId> comes_from_ ABSL_GUARDED_BY(mu_);     // at the latest fetch
  std::map<GroupId, std::string> preferred_ ABSL_GUARDED_BY(mu_);  // absent: the first member
};

}  // namespace ballast::client
