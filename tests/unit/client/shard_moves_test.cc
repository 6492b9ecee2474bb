// SPDX-License-Identifier: Apache-2.0
// Calls and listings while shards move between groups.
#include <map>

#include "client/admin/maintenance_client.h"
#include "client/object/object_lister.h"
#include "common/routing/shard_router.h"
#include "common/types/error.h"
#include "gmock/gmock.h"
#include "tests/unit/client/client_fixture.h"

namespace ballast::client {
namespace {

using ::testing::ElementsAre;

// Groups 1 (three members), 2 and 3; all 16 shards are group 1's.
class ShardMovesTest : public ClientTest {
 protected:
  ShardMovesTest() {
    cluster_.AddGroup(2, "n1:1");
    cluster_.AddGroup(3, "o1:1");
    master_.SetCluster(cluster_);
  }

  static uint32_t ShardOf(const std::string& key) { return ShardOfKey(key, 16).value(); }

  static v1::PutInlineRequest PutRequest(const std::string& key, const std::string& value) {
    v1::PutInlineRequest request;
    request.set_key(key);
    request.set_value(value);
    return request;
  }
  absl::Status PutValue(const std::string& key, const std::string& value = "v") {
    return metadata_.Mutate<v1::PutInlineResponse>(PutRequest(key, value), {}).status();
  }
  static v1::BatchRequest::Operation PutOperation(const std::string& key,
                                                  const std::string& value = "v") {
    v1::BatchRequest::Operation operation;
    *operation.mutable_put_inline() = PutRequest(key, value);
    return operation;
  }

  void MoveAtOnce(uint32_t shard, uint32_t to) {
    cluster_.BeginMove(shard, to);
    cluster_.FinishMove(shard);
  }

  absl::StatusOr<std::vector<std::string>> List(size_t page, const std::string& delimiter = "") {
    ObjectLister lister(metadata_, "", "", delimiter, {});
    std::vector<std::string> keys;
    while (true) {
      const auto objects = lister.Next(page);
      if (!objects.ok()) {
        return objects.status();
      }
      for (const v1::ObjectInfo& object : *objects) {
        keys.push_back(object.key());
      }
      if (objects->size() < page) {
        return keys;
      }
    }
  }

  // One step of one shard, drawn anew for each call; what is frozen is soon served again.
  void Hop(Rng& rng) {
    for (uint32_t shard = 0; shard < 16; ++shard) {
      if (cluster_.IsFrozen(shard) && !rng.OneIn(4)) {
        cluster_.FinishMove(shard);
      }
    }
    const uint32_t shard = static_cast<uint32_t>(rng.Below(16));
    if (!cluster_.IsMoving(shard)) {
      cluster_.BeginMove(shard, static_cast<uint32_t>(rng.Between(1, 3)));
    } else if (!cluster_.IsFrozen(shard)) {
      cluster_.Freeze(shard);
    }
  }
};

TEST_F(ShardMovesTest, AShardOnItsWayIsFoundWhereItIsServedWithoutAFetch) {
  ASSERT_OK(PutValue("a"));
  cluster_.BeginMove(ShardOf("a"), 2);
  ASSERT_OK(routing_.Refresh(ConfigVersion(3)));
  const int fetches = cluster_.fetches();
  const int puts = master_.calls("PutInline");
  ASSERT_OK(PutValue("a"));  // the receiver names the sender
  EXPECT_EQ(master_.calls("PutInline"), puts + 2);
  ASSERT_OK(PutValue("a"));
  EXPECT_EQ(master_.calls("PutInline"), puts + 3) << "remembered";
  cluster_.FinishMove(ShardOf("a"));
  ASSERT_OK(PutValue("a"));  // and the sender the receiver
  EXPECT_EQ(master_.calls("PutInline"), puts + 5);
  EXPECT_EQ(cluster_.fetches(), fetches);
  EXPECT_EQ(master_.calls("OpenSessions"), 1) << "the session travels with the shard";
  EXPECT_EQ(pacer_.waited(), absl::ZeroDuration());
}

TEST_F(ShardMovesTest, AHandOverCostsSomeMilliseconds) {
  ASSERT_OK(PutValue("a"));
  cluster_.BeginMove(ShardOf("a"), 2);
  cluster_.Freeze(ShardOf("a"));
  const int puts = master_.calls("PutInline");
  master_.OnCall("PutInline", [&] {
    if (master_.calls("PutInline") == puts + 3) {
      cluster_.FinishMove(ShardOf("a"));
    }
  });
  ASSERT_OK(PutValue("a"));
  EXPECT_GE(pacer_.waited(), absl::Milliseconds(5));
  EXPECT_LE(pacer_.waited(), absl::Milliseconds(100));
}

TEST_F(ShardMovesTest, AMutationInDoubtIsRepeatedAtTheNewOwnerAndAppliedOnce) {
  ASSERT_OK(PutValue("a", "1"));
  master_.Inject("PutInline", {absl::UnavailableError("connection lost"), true});
  const int puts = master_.calls("PutInline");
  master_.OnCall("PutInline", [&] {
    if (master_.calls("PutInline") == puts + 2) {
      MoveAtOnce(ShardOf("a"), 3);
    }
  });
  ASSERT_OK(PutValue("a", "2"));
  EXPECT_EQ(master_.executions("PutInline"), 2);
}

TEST_F(ShardMovesTest, AGroupThatJoinedMeanwhileIsLookedUp) {
  ASSERT_OK(PutValue("a"));
  cluster_.AddGroup(4, "p1:1");
  MoveAtOnce(ShardOf("a"), 4);
  const int fetches = cluster_.fetches();
  ASSERT_OK(PutValue("a"));
  EXPECT_EQ(cluster_.fetches(), fetches + 1);
}

TEST_F(ShardMovesTest, ABatchSendsOnlyWhatMovedElsewhere) {
  const std::string moved = "a";
  std::string stays = "b";
  while (ShardOf(stays) == ShardOf(moved)) {
    stays += "b";
  }
  ASSERT_OK(PutValue(moved));
  ASSERT_OK(PutValue(stays));
  const int executed = master_.executions("PutInline");
  const int fetches = cluster_.fetches();
  MoveAtOnce(ShardOf(moved), 2);
  for (const auto& outcome : metadata_.Batch({PutOperation(moved), PutOperation(stays)}, {})) {
    EXPECT_OK(outcome);
  }
  EXPECT_EQ(master_.calls("Batch"), 2);
  EXPECT_EQ(master_.executions("PutInline"), executed + 2);
  EXPECT_EQ(cluster_.fetches(), fetches);
}

TEST_F(ShardMovesTest, ManyOperationsThatNobodyCanPlaceCostOneFetch) {
  std::vector<v1::BatchRequest::Operation> operations;
  for (int i = 0; i < 500; ++i) {
    operations.push_back(PutOperation(absl::StrCat("k", i)));
  }
  for (const auto& outcome : metadata_.Batch(operations, {})) {
    ASSERT_OK(outcome);
  }
  const int fetches = cluster_.fetches();
  master_.Inject("BatchOperation", {WrongGroupError(1, "who knows where"), false}, 500);
  for (const auto& outcome : metadata_.Batch(operations, {})) {
    ASSERT_OK(outcome);
  }
  EXPECT_EQ(cluster_.fetches(), fetches + 1);
}

TEST_F(ShardMovesTest, ReplicasOfAMovedShardAreMovedByItsNewGroup) {
  std::vector<v1::MoveReplicasRequest::Move> moves(2);
  moves[0].set_handle(ChunkHandle(ShardId(1), 1).value());
  moves[1].set_handle(ChunkHandle(ShardId(2), 1).value());
  ASSERT_OK(routing_.Find(ShardId(0)));
  MoveAtOnce(2, 3);
  for (const MoveOutcome& outcome : metadata_.MoveReplicas(moves, absl::Minutes(1), {})) {
    EXPECT_OK(outcome.status);
  }
  EXPECT_EQ(master_.calls("MoveReplicas"), 2);
  EXPECT_EQ(master_.executions("MoveReplicas"), 2);
}

// --- all groups ------------------------------------------------------------------------------

TEST_F(ShardMovesTest, EveryGroupIsAskedAlsoThoseThatComeAndGoMeanwhile) {
  MaintenanceClient maintenance(metadata_);
  const auto groups = [&] {
    std::vector<uint32_t> ids;
    const auto state = maintenance.State(0, {});
    EXPECT_OK(state);
    for (const auto& one : state.ok() ? *state : std::vector<MaintenanceClient::OfGroup>()) {
      ids.push_back(one.group);
    }
    return ids;
  };
  EXPECT_THAT(groups(), ElementsAre(1, 2, 3));
  cluster_.AddGroup(4, "p1:1");
  EXPECT_THAT(groups(), ElementsAre(1, 2, 3, 4)) << "joined since the last call";
  int calls = 0;
  master_.OnCall("GetMaintenance", [&] {
    if (++calls == 1) {
      cluster_.RemoveGroup(2, 1);
      cluster_.AddGroup(5, "q1:1");
    }
  });
  EXPECT_THAT(groups(), ElementsAre(1, 3, 4, 5)) << "during the call";
}

TEST_F(ShardMovesTest, WhatAnyGroupKnowsIsAskedOfOneThatIsThere) {
  ASSERT_OK(routing_.Find(ShardId(0)));
  cluster_.RemoveGroup(1, 2);
  EXPECT_OK(metadata_.AskAnyGroup<v1::CheckBalanceResponse>(v1::CheckBalanceRequest(), {}));
}

// --- listing ---------------------------------------------------------------------------------

TEST_F(ShardMovesTest, AListingOfTwoGroupsAtRestCostsOneCallEach) {
  std::vector<std::string> keys;
  for (int i = 10; i < 60; ++i) {
    keys.push_back(absl::StrCat("k", i));
    ASSERT_OK(PutValue(keys.back()));
  }
  for (uint32_t shard = 0; shard < 8; ++shard) {
    MoveAtOnce(shard, 2);
  }
  ASSERT_OK(routing_.Refresh(ConfigVersion(3)));
  ASSERT_OK_AND_ASSIGN(const auto listed, List(1000));
  EXPECT_EQ(listed, keys);
  EXPECT_EQ(master_.calls("ListObjects"), 2);
}

TEST_F(ShardMovesTest, EachGroupSuppliesOnlyItsShareOfAPage) {
  for (int i = 1000; i < 2000; ++i) ASSERT_OK(PutValue(absl::StrCat("k", i)));
  for (uint32_t shard = 0; shard < 8; ++shard) MoveAtOnce(shard, 2);
  ASSERT_OK(routing_.Refresh(ConfigVersion(3)));
  ASSERT_OK_AND_ASSIGN(const auto page, ObjectLister(metadata_, "", "", "", {}).Next(400));
  ASSERT_EQ(page.size(), 400u);
  EXPECT_EQ(page.back().key(), "k1399");
  EXPECT_EQ(master_.calls("ListObjects"), 2);
  EXPECT_LT(master_.entries_listed(), 480);
}

TEST_F(ShardMovesTest, AGroupWithMoreThanItsShareOfAPageIsAskedAgain) {
  std::vector<std::string> keys;
  for (int i = 1000; keys.size() < 200; ++i) {
    if (ShardOf(absl::StrCat("k", i)) >= 8) continue;
    keys.push_back(absl::StrCat("k", i));
    ASSERT_OK(PutValue(keys.back()));
  }
  for (uint32_t shard = 0; shard < 8; ++shard) MoveAtOnce(shard, 2);
  ASSERT_OK(routing_.Refresh(ConfigVersion(3)));
  ASSERT_OK_AND_ASSIGN(const auto listed, List(201));
  EXPECT_EQ(listed, keys);
  EXPECT_EQ(master_.calls("ListObjects"), 3);
}

TEST_F(ShardMovesTest, AFolderOfTwoGroupsIsListedOnce) {
  for (int i = 10; i < 60; ++i) {
    ASSERT_OK(PutValue(absl::StrCat("a/", i)));
    ASSERT_OK(PutValue(absl::StrCat("b/", i)));
  }
  ASSERT_OK(PutValue("a"));
  ASSERT_OK(PutValue("b!"));
  for (uint32_t shard = 0; shard < 8; ++shard) {
    MoveAtOnce(shard, 2);
  }
  ASSERT_OK(routing_.Refresh(ConfigVersion(3)));
  for (const size_t page : {1, 2, 3, 1000}) {
    ASSERT_OK_AND_ASSIGN(const auto listed, List(page, "/"));
    EXPECT_THAT(listed, ElementsAre("a", "a/", "b!", "b/")) << "pages of " << page;
  }
}

TEST_F(ShardMovesTest, AShardHandedOverBetweenTwoCallsIsNotMissing) {
  ASSERT_OK(PutValue("a"));
  MoveAtOnce(ShardOf("a"), 2);
  ASSERT_OK(routing_.Refresh(ConfigVersion(3)));
  // Group 1 is asked when 2 has the shard, 2 when 1 has it again.
  int calls = 0;
  master_.OnCall("ListObjects", [&] {
    if (++calls == 2) {
      MoveAtOnce(ShardOf("a"), 1);
    }
  });
  ASSERT_OK_AND_ASSIGN(const auto listed, List(1000));
  EXPECT_THAT(listed, ElementsAre("a"));
  EXPECT_EQ(calls, 4) << "both, the third that might have it, and the first again";
}

TEST_F(ShardMovesTest, AShardIsServedWhereItComesFromWhileItsNewOwnerIsSilent) {
  ASSERT_OK(PutValue("a"));
  cluster_.BeginMove(ShardOf("a"), 2);
  ASSERT_OK(routing_.Refresh(ConfigVersion(3)));
  cluster_.Silence("n1:1");
  ASSERT_OK(PutValue("a", "new"));
  ASSERT_OK(metadata_.GetObject("a", {}));
  ASSERT_OK_AND_ASSIGN(const auto listed, List(10));
  EXPECT_THAT(listed, ElementsAre("a"));
}

TEST_F(ShardMovesTest, AShardThatNobodyOwnsIsNotWaitedFor) {
  ASSERT_OK(PutValue("a"));
  v1::Configuration next = *cluster_.CurrentConfiguration();
  next.set_version(next.version() + 1);
  next.set_shard_owner(static_cast<int>(ShardOf("a")), 0);
  cluster_.Set(next);
  ASSERT_OK(routing_.Refresh(ConfigVersion(3)));
  ASSERT_OK_AND_ASSIGN(const auto listed, List(10));
  EXPECT_TRUE(listed.empty());
  EXPECT_EQ(pacer_.waited(), absl::ZeroDuration());
}

// --- everything at once ----------------------------------------------------------------------

class HoppingShardsTest : public ShardMovesTest, public ::testing::WithParamInterface<uint64_t> {};

TEST_P(HoppingShardsTest, NoCallFailsNothingIsAppliedTwiceAndListingsAreWhole) {
  SCOPED_TRACE(absl::StrCat("seed ", GetParam()));
  Rng rng(GetParam());
  master_.OnCall("", [&] { Hop(rng); });
  std::map<std::string, std::string> model;
  int puts = 0;
  int deletes = 0;
  for (int step = 0; step < 400; ++step) {
    const std::string key = absl::StrCat("k", rng.Below(60));
    const std::string value = absl::StrCat(step);
    const absl::Duration before = pacer_.waited();
    const char* const methods[] = {"PutInline", "DeleteObject", "Batch", "GetObject",
                                   "ListObjects"};
    const uint64_t method = rng.Below(5);
    if (rng.OneIn(4)) {
      master_.Inject(methods[method], {absl::UnavailableError("connection lost"), true});
    }
    switch (method) {
      case 0:
        ASSERT_OK(PutValue(key, value));
        model[key] = value;
        ++puts;
        break;
      case 1: {
        v1::DeleteObjectRequest request;
        request.set_key(key);
        const auto deleted = metadata_.Mutate<v1::DeleteObjectResponse>(request, {});
        ++deletes;
        if (model.erase(key) == 1) {
          ASSERT_OK(deleted);
        } else {
          ASSERT_THAT(deleted, HasReason(v1::REASON_OBJECT_NOT_FOUND));
        }
        break;
      }
      case 3: {
        const auto got = metadata_.GetObject(key, {});
        if (model.contains(key)) {
          ASSERT_OK(got);
          ASSERT_EQ(got->inline_data(), model[key]);
        } else {
          ASSERT_THAT(got, HasReason(v1::REASON_OBJECT_NOT_FOUND));
        }
        break;
      }
      case 2: {
        std::vector<v1::BatchRequest::Operation> operations;
        for (uint64_t i = rng.Below(10); i < 20; ++i) {
          const std::string one = absl::StrCat("k", i);
          operations.push_back(PutOperation(one, value));
          model[one] = value;
          ++puts;
        }
        for (const auto& outcome : metadata_.Batch(std::move(operations), {})) {
          ASSERT_OK(outcome);
        }
        break;
      }
      case 4: {
        ASSERT_OK_AND_ASSIGN(const auto listed, List(rng.Between(1, 40)));
        std::vector<std::string> expected;
        for (const auto& [present, unused] : model) {
          expected.push_back(present);
        }
        ASSERT_EQ(listed, expected);
        break;
      }
    }
    if (method != 4) {  // a listing is many calls
      ASSERT_LE(pacer_.waited() - before, absl::Seconds(1)) << "step " << step;
    }
  }
  EXPECT_EQ(master_.executions("PutInline"), puts);
  EXPECT_EQ(master_.executions("DeleteObject"), deletes);
}

INSTANTIATE_TEST_SUITE_P(Seeds, HoppingShardsTest, ::testing::Range<uint64_t>(1, 51));

}  // namespace
}  // namespace ballast::client
