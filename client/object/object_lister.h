// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstddef>
#include <deque>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "client/master/metadata_client.h"
#include "common/types/cluster/shard_config.h"

namespace ballast::client {

// Walks all objects whose key starts with a prefix, in the order of key bytes, over all groups.
//
// Guarantees: keys rise strictly. An object that exists, unchanged, during the whole walk is seen
// exactly once, also if its shard moves between groups; of others, each page shows a state that was
// current when it was fetched. A folder of several groups is seen once. Holds about one page of each group.
//
// Every page says which shards it is of. Keys are handed out only while the pages at hand are together
// of every shard that has an owner: where one is missing, since its page came to its end or since it was
// handed over between two calls, groups are asked again. Without moves that is one call a group and page.
//
// Concurrency: one thread. Ownership: `metadata` must outlive it.
// Failure: MetadataClient's; INTERNAL for a page that is out of order.
class ObjectLister {
 public:
  // Begins after `start_after`, which need not exist; empty: at the front.
  // `delimiter`: what has it behind the prefix is listed as folders; empty: every object.
  ObjectLister(MetadataClient& metadata, std::string prefix, std::string start_after,
               std::string delimiter, CallControl control,
               std::optional<v1::AsOf> as_of = std::nullopt)
      : metadata_(metadata),
        prefix_(std::move(prefix)),
        delimiter_(std::move(delimiter)),
        last_key_(std::move(start_after)),
        control_(control),
        as_of_(std::move(as_of)) {}

  // The next objects and folders, at most `limit` >= 1; fewer only at the end.
  absl::StatusOr<std::vector<v1::ObjectInfo>> Next(size_t limit) {
    return Take(limit, /*fills=*/true);
  }
  // The same, but only what one call to each group brings, which bounds its memory. Empty only at the end.
  absl::StatusOr<std::vector<v1::ObjectInfo>> NextPage(size_t limit) {
    return Take(limit, /*fills=*/false);
  }
  // False: what Next has given was all. Asks nobody.
  bool MayHaveMore() const;

 private:
  // All objects of `shards` from last_key_ to the last one here, or, without `more`, to the end.
  struct Page {
    GroupId group;
    ShardSet shards;
    std::deque<v1::ObjectInfo> objects;
    bool more = false;
  };
  absl::StatusOr<std::vector<v1::ObjectInfo>> Take(size_t limit, bool fills);
  // For a fork that no master can list by itself.
  absl::Status FetchOfFork(size_t limit);
  // Fetches pages until they are of all shards.
  absl::Status Complete(size_t limit);
  absl::Status Fetch(GroupId group, uint32_t shard_count, size_t limit);
  // Who probably serves the shards that no page is of.
  std::set<GroupId> GroupsOfMissing() const;

  MetadataClient& metadata_;
  const std::string prefix_;
  const std::string delimiter_;
  std::string last_key_;  // returned last
  const CallControl control_;
  const std::optional<v1::AsOf> as_of_;
  std::optional<v1::ForkSource> fork_;
  std::vector<Page> pages_;  // latest last
  bool complete_ = false;    // pages_ are of all shards
};

}  // namespace ballast::client
