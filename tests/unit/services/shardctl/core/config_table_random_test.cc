// SPDX-License-Identifier: Apache-2.0
#include <cstddef>
#include <iterator>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "absl/strings/str_cat.h"
#include "common/base/rng.h"
#include "common/types/error.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "tests/unit/services/shardctl/core/config_table_fixture.h"

// Commands and reports in any order.

namespace ballast::shardctl {
namespace {

// What must hold whatever operators and groups ask for. The model knows the members that were asked
// for and the shards on their way; who gets which shard is the planner's business.
class ConfigTableRandomTest : public ConfigTableTest {
 protected:
  struct Way {
    uint64_t version;
    GroupId from;
    GroupId to;
  };

  void Step(Rng& rng) {
    const auto group = static_cast<uint32_t>(rng.Between(1, 6));
    const std::string address = rng.OneIn(8) ? "10.0.0.1:7500" : "127.0.0.1:7500";
    const std::vector<ShardConfig> before = Configurations();
    std::set<uint32_t> members = members_;
    std::map<uint32_t, Way> ways = ways_;
    absl::Status status;
    bool levels = false;
    switch (rng.Below(8)) {
      case 6: {
        const auto weight = static_cast<uint32_t>(rng.Between(1, 4));
        levels = members_.contains(group) && current().FindGroup(GroupId(group))->weight != weight;
        status = Do(Weight(group, weight));
        break;
      }
      case 7: {
        if (ways_.empty()) {
          return;
        }
        const auto way =
            std::next(ways_.begin(), static_cast<std::ptrdiff_t>(rng.Below(ways_.size())));
        const uint64_t version = machine_.current_version().value();
        status = Do(Cancel(way->first));
        ASSERT_THAT(status, IsOk());
        if (machine_.current_version().value() > version) {
          members.insert(way->second.from.value());
          ways.erase(way->first);
        }
        break;
      }
      case 0:
        levels = !members_.contains(group);
        members.insert(group);
        status = Do(Join(group, address));
        break;
      case 1:
        levels = members_.contains(group);
        members.erase(group);
        status = Do(Leave(group));
        break;
      case 2:
        status = Do(Move(static_cast<uint32_t>(rng.Below(17)), group));
        break;
      default: {
        // Now and then reports that are old, foreign or about nothing.
        v1::FinishMigrationsRequest report;
        report.set_group_id(group);
        for (uint32_t shard = 0; shard < 17; ++shard) {
          const auto way = ways_.find(shard);
          if (rng.OneIn(3)) {
            continue;
          }
          v1::FinishMigrationsRequest::Migration* const finished = report.add_finished();
          finished->set_shard(shard);
          finished->set_config_version(way == ways_.end() || rng.OneIn(4)
                                           ? rng.Below(machine_.current_version().value() + 2)
                                           : way->second.version);
          if (way != ways_.end() && way->second.to == GroupId(group) &&
              way->second.version == finished->config_version()) {
            ways.erase(shard);
          }
        }
        status = Do(report);
        ASSERT_THAT(status, IsOk());
      }
    }
    if (status.ok()) {
      members_ = members;
      ways_ = ways;
    }
    Check(before, status, levels);
  }

  std::vector<ShardConfig> Configurations() const {
    std::vector<ShardConfig> all;
    for (uint64_t n = 1; n <= machine_.current_version().value(); ++n) {
      all.push_back(*machine_.FindConfig(ConfigVersion(n)));
    }
    return all;
  }

  void Check(const std::vector<ShardConfig>& before, const absl::Status& status, bool levels) {
    const std::vector<ShardConfig> now = Configurations();
    ASSERT_LE(now.size(), before.size() + 1) << "one command, one configuration";
    for (size_t i = 0; i < now.size(); ++i) {
      ASSERT_EQ(now[i].version, ConfigVersion(i + 1));
      ASSERT_TRUE(i >= before.size() || now[i] == before[i]) << "configurations never change";
    }
    if (now.empty()) {
      return;
    }
    if (now.size() > before.size() && !before.empty()) {
      for (uint32_t shard = 0; shard < 16; ++shard) {
        const GroupId from = before.back().owners[shard];
        const GroupId to = now.back().owners[shard];
        if (from != to) {
          ASSERT_THAT(status, IsOk());
          ASSERT_TRUE(ways_.emplace(shard, Way{now.size(), from, to}).second)
              << "shard " << shard << " was on its way";
        }
      }
    }
    std::set<uint32_t> groups = members_;
    for (const auto& [shard, way] : ways_) {
      groups.insert(way.from.value());
      const auto migration = migrations().find(ShardId(shard));
      ASSERT_TRUE(migration != migrations().end()) << shard;
      ASSERT_EQ(migration->second.config_version(), way.version);
      ASSERT_EQ(migration->second.from_group(), way.from.value());
      ASSERT_EQ(migration->second.to_group(), way.to.value());
    }
    ASSERT_EQ(migrations().size(), ways_.size());
    ASSERT_THAT(Groups(), ::testing::ElementsAreArray(groups))
        << "members, and those from which something comes";
    int64_t total = 0;
    for (const uint32_t member : members_) {
      total += now.back().FindGroup(GroupId(member))->weight;
    }
    for (const GroupId owner : now.back().owners) {
      ASSERT_TRUE(members_.contains(owner.value())) << owner << " is no member";
    }
    if (status.ok() && levels) {
      for (const uint32_t member : members_) {
        const int64_t part = 16 * now.back().FindGroup(GroupId(member))->weight;
        ASSERT_GE(ShardsOf(member), part / total) << "not level";
        ASSERT_LE(ShardsOf(member), (part + total - 1) / total) << "not level";
      }
    }
  }

  std::set<uint32_t> members_;
  std::map<uint32_t, Way> ways_;
};

TEST_F(ConfigTableRandomTest, KeepsItsInvariantsWhateverIsAskedFor) {
  std::map<v1::Reason, int> reasons;
  int left = 0;
  for (uint64_t seed = 1; seed <= 50; ++seed) {
    SCOPED_TRACE(absl::StrCat("seed ", seed));
    Rng rng(seed);
    machine_.Reset();
    index_ = 0;
    members_.clear();
    ways_.clear();
    for (int step = 0; step < 150; ++step) {
      SCOPED_TRACE(absl::StrCat("step ", step));
      const size_t leaving = Leaving().size();
      Step(rng);
      if (HasFatalFailure()) {
        return;
      }
      ++reasons[static_cast<v1::Reason>(last_.reason())];
      left += Leaving().size() < leaving ? 1 : 0;
      const std::string image = Image();
      ConfigMachine other(16);
      ASSERT_THAT(other.RestoreImage("controller", image), IsOk());
      ASSERT_EQ(other.TakeImage("controller"), image);
      if (rng.OneIn(10)) {
        ASSERT_THAT(machine_.RestoreImage("controller", image), IsOk());
      }
    }
  }
  for (const v1::Reason reason : {v1::REASON_UNSPECIFIED, v1::REASON_SHARDS_MOVING,
                                  v1::REASON_UNKNOWN_GROUP, v1::REASON_LAST_GROUP}) {
    EXPECT_GT(reasons[reason], 10) << ReasonName(reason) << " was hardly met";
  }
  EXPECT_GT(left, 10);
}

}  // namespace
}  // namespace ballast::shardctl
