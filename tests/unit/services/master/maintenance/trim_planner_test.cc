// SPDX-License-Identifier: Apache-2.0
// Every row of the table in copy_scheduler.h.
#include "services/master/maintenance/repair/copy_scheduler.h"

#include <algorithm>
#include <functional>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "tests/unit/services/master/maintenance/fake_copy_view.h"
#include "tests/unit/services/master/metadata/fake_catalog.h"

namespace ballast::master {
namespace {

using ::testing::ElementsAre;
using ::testing::IsEmpty;
using ::testing::SizeIs;

constexpr ChunkHandle kChunk(ShardId(0), 1);

class TrimPlannerTest : public ::testing::Test {
 protected:
  TrimPlannerTest() {
    view_.Chunk(kChunk, 3);
    for (uint32_t s : {1, 2, 3, 4}) view_.Put(kChunk, s);
    Trim(kChunk, 1, 3);
  }
  void Trim(ChunkHandle handle, uint32_t server, uint32_t keep) {
    catalog_.mutable_trims(handle.shard()).Add(handle.sequence(), ServerIndex(server), keep);
    view_.Trim(handle, server);
    planner_.Note(handle);
  }
  // What a step asks for, each once.
  std::vector<std::string> Steps(size_t examine_max = 100) {
    std::vector<std::string> steps;
    planner_.Step(view_, catalog_, examine_max, [&](const TrimStep& step) -> uint64_t {
      static constexpr const char* kNames[] = {"delete", "verify", "keep", "revoke", "finish"};
      steps.push_back(absl::StrCat(kNames[static_cast<int>(step.kind)], " ", step.server.value()));
      EXPECT_EQ(step.length_bytes, step.kind == TrimStep::Kind::kDelete ? 1000u : 0u);
      if (step.kind == TrimStep::Kind::kVerify) {
        checks_[++view_.last_command] = {step.handle, step.server};
      }
      return step.kind == TrimStep::Kind::kDelete && takes_deletes_ ? ++view_.last_command : 0;
    });
    std::sort(steps.begin(), steps.end());
    steps.erase(std::unique(steps.begin(), steps.end()), steps.end());
    return steps;
  }
  // Every server that was asked to has read its replica, and it is sound.
  void AnswerChecks() {
    for (const auto& [id, place] : std::exchange(checks_, {})) {
      planner_.OnChecked(place.second, place.first, id);
    }
  }
  // What follows once the others were checked.
  std::vector<std::string> StepsOnceChecked() {
    Steps();
    AnswerChecks();
    return Steps();
  }

  bool takes_deletes_ = true;
  std::map<uint64_t, std::pair<ChunkHandle, ServerIndex>> checks_;  // under way
  FakeCopyView view_;
  FakeCatalog catalog_{2};
  TrimPlanner planner_;
};

TEST_F(TrimPlannerTest, DeletesOnceEnoughOthersWereCheckedAfterTheTrim) {
  planner_.OnChecked(ServerIndex(2), kChunk, 1);
  view_.last_command = 7;
  EXPECT_THAT(Steps(), ElementsAre("verify 2", "verify 3", "verify 4"))
      << "verified they are, as far as is remembered";
  planner_.OnChecked(ServerIndex(2), kChunk, 7);  // given before the trim was seen
  for (uint64_t id : {8, 9}) planner_.OnChecked(checks_[id].second, kChunk, id);
  EXPECT_THAT(Steps(), ElementsAre("verify 4"));
  AnswerChecks();
  takes_deletes_ = false;
  EXPECT_THAT(Steps(), ElementsAre("delete 1"));
  EXPECT_THAT(Steps(), ElementsAre("delete 1")) << "level-triggered";
}

TEST_F(TrimPlannerTest, ADeleteThatMustBeGivenAgainNeedsNewChecks) {
  EXPECT_THAT(StepsOnceChecked(), ElementsAre("delete 1"));
  view_.under_way.insert({ServerIndex(1), CommandKind::kDelete, kChunk});
  EXPECT_THAT(Steps(), IsEmpty());
  view_.under_way.clear();  // given up
  EXPECT_THAT(Steps(), ElementsAre("verify 2", "verify 3", "verify 4"));
  AnswerChecks();
  EXPECT_THAT(Steps(), ElementsAre("delete 1"));
  planner_.OnDeleted(ServerIndex(1), kChunk);
  EXPECT_THAT(Steps(), IsEmpty()) << "its list will say so";
  planner_.OnSessionEnded(ServerIndex(1));
  EXPECT_THAT(Steps(), ElementsAre("verify 2", "verify 3", "verify 4")) << "it holds the chunk";
}

TEST_F(TrimPlannerTest, AWaitForTheTrimmedServerIsFollowedByNewChecks) {
  Steps();
  view_.incomplete.insert(ServerIndex(1));
  EXPECT_THAT(StepsOnceChecked(), IsEmpty());
  view_.incomplete.clear();
  EXPECT_THAT(Steps(), ElementsAre("verify 2", "verify 3", "verify 4"));
  view_.Server(1).liveness = LivenessState::kDead;
  EXPECT_THAT(StepsOnceChecked(), IsEmpty());
  view_.Server(1).liveness = LivenessState::kAlive;
  EXPECT_THAT(Steps(), ElementsAre("verify 2", "verify 3", "verify 4"));
  AnswerChecks();
  EXPECT_THAT(Steps(), ElementsAre("delete 1"));
}

// Otherwise the checks of a long backlog could expire in turn, without end.
TEST_F(TrimPlannerTest, AnExpiredCheckIsRepeatedAheadOfTheBacklog) {
  for (uint64_t sequence = 2; sequence < 10; ++sequence) {
    const ChunkHandle other(ShardId(0), sequence);
    view_.Chunk(other, 3);
    for (uint32_t s : {1, 2, 3, 4}) view_.Put(other, s);
    Trim(other, 1, 3);
  }
  Steps();
  planner_.OnChecked(ServerIndex(2), kChunk, ++view_.last_command);
  view_.last_old_command = view_.last_command;
  Steps(1);  // the walk has passed the chunk
  for (uint32_t s : {3, 4}) planner_.OnChecked(ServerIndex(s), kChunk, ++view_.last_command);
  std::vector<TrimStep> steps;
  planner_.Step(view_, catalog_, 1, [&](const TrimStep& step) -> uint64_t {
    EXPECT_EQ(step.urgent, step.handle == kChunk);
    if (step.handle == kChunk) steps.push_back(step);
    return 0;
  });
  ASSERT_THAT(steps, SizeIs(1));
  EXPECT_EQ(steps[0].kind, TrimStep::Kind::kVerify);
  EXPECT_EQ(steps[0].server, ServerIndex(2));
  planner_.OnChecked(ServerIndex(2), kChunk, ++view_.last_command);
  EXPECT_THAT(Steps(1), ::testing::Contains("delete 1"));
}

TEST_F(TrimPlannerTest, LaterNewsMakesAnEarlierCheckVoid) {
  const std::vector<std::function<void()>> news = {
      [&] { planner_.OnUnsound(ServerIndex(3), kChunk); },
      [&] { planner_.OnSessionEnded(ServerIndex(3)); },
  };
  for (const auto& tell : news) {
    Steps();
    AnswerChecks();
    tell();
    EXPECT_THAT(Steps(), ElementsAre("verify 3"));
  }
  AnswerChecks();
  view_.Server(3).liveness = LivenessState::kSuspect;
  EXPECT_THAT(Steps(), IsEmpty()) << "silent: it may be gone with its disk";
  view_.Server(3).liveness = LivenessState::kAlive;
  EXPECT_THAT(Steps(), ElementsAre("delete 1"));
}

TEST_F(TrimPlannerTest, ADeleteOnItsWayIsTakenBackWhenWhatItReliesOnFails) {
  EXPECT_THAT(StepsOnceChecked(), ElementsAre("delete 1"));
  view_.under_way.insert({ServerIndex(1), CommandKind::kDelete, kChunk});
  view_.Server(4).liveness = LivenessState::kSuspect;
  EXPECT_THAT(Steps(), ElementsAre("keep 1"));
}

TEST_F(TrimPlannerTest, ATrimOnARemovedServerIsFinishedAndOnAnUnknownOneNot) {
  view_.Server(1).registered = false;
  view_.incomplete.insert(ServerIndex(1));
  EXPECT_THAT(Steps(), IsEmpty()) << "the registry may not have come yet";
  view_.Server(1).removed = true;
  EXPECT_THAT(Steps(), ElementsAre("finish 1"));
}

TEST_F(TrimPlannerTest, ZeroToKeepIsTheWantedNumber) {
  catalog_.mutable_trims(ShardId(0)).Remove(1, ServerIndex(1));
  Trim(kChunk, 1, 0);
  takes_deletes_ = false;
  EXPECT_THAT(StepsOnceChecked(), ElementsAre("delete 1"));
  view_.Server(4).liveness = LivenessState::kDead;
  EXPECT_THAT(Steps(), ElementsAre("keep 1"));
}

TEST_F(TrimPlannerTest, UncertainOthersAreWaitedFor) {
  Steps();
  AnswerChecks();
  view_.incomplete.insert(ServerIndex(3));
  EXPECT_THAT(Steps(), IsEmpty()) << "its list is being sent anew";
  view_.incomplete.clear();
  view_.Put(kChunk, 3).counts = false;
  view_.Put(kChunk, 3).expected = true;
  view_.Put(kChunk, 3).counts = false;
  EXPECT_THAT(Steps(), IsEmpty()) << "it may be reported yet";
}

TEST_F(TrimPlannerTest, KeepsThenRevokesWhenNoMoreAreToCome) {
  view_.Server(4).liveness = LivenessState::kDead;
  view_.settled = false;
  EXPECT_THAT(Steps(), IsEmpty()) << "unknown is not lost";
  view_.settled = true;
  EXPECT_THAT(Steps(), ElementsAre("keep 1"));
  // What was lost comes back while Keep is under way: its answer may already be on its way.
  view_.under_way.insert({ServerIndex(1), CommandKind::kKeep, kChunk});
  view_.Server(4).liveness = LivenessState::kAlive;
  EXPECT_THAT(Steps(), IsEmpty());
  planner_.OnKept(ServerIndex(1), kChunk);
  view_.under_way.clear();
  EXPECT_THAT(Steps(), ElementsAre("revoke 1")) << "never again a delete";
  // Another trim of the chunk changes nothing about that.
  Trim(kChunk, 2, 1);
  EXPECT_THAT(StepsOnceChecked(), ElementsAre("delete 2", "revoke 1"));
}

TEST_F(TrimPlannerTest, ANewTrimAfterARevokedOneIsANewMatter) {
  planner_.OnKept(ServerIndex(1), kChunk);
  EXPECT_THAT(Steps(), ElementsAre("revoke 1"));
  catalog_.mutable_trims(ShardId(0)).Remove(1, ServerIndex(1));
  planner_.Note(kChunk);
  EXPECT_THAT(Steps(), IsEmpty());
  Trim(kChunk, 1, 3);
  EXPECT_THAT(StepsOnceChecked(), ElementsAre("delete 1"));
}

TEST_F(TrimPlannerTest, AShardThatReturnsNeedsNewChecks) {
  EXPECT_THAT(Steps(), ElementsAre("verify 2", "verify 3", "verify 4"));
  AnswerChecks();
  planner_.NoteShard(kChunk.shard());
  EXPECT_THAT(Steps(), ElementsAre("verify 2", "verify 3", "verify 4"));
}

TEST_F(TrimPlannerTest, AShardThatReturnsNeedsANewKeep) {
  planner_.OnKept(ServerIndex(1), kChunk);
  planner_.NoteShard(kChunk.shard());
  EXPECT_THAT(StepsOnceChecked(), ElementsAre("delete 1"));
}

TEST_F(TrimPlannerTest, OtherTrimmedReplicasAreNoHelp) {
  Trim(kChunk, 2, 2);
  EXPECT_THAT(StepsOnceChecked(), ElementsAre("delete 2", "keep 1"))
      << "3 and 4 are enough for 2, not for 1";
}

TEST_F(TrimPlannerTest, DoesNotFinishWhileItsDeleteMayStillRun) {
  EXPECT_THAT(StepsOnceChecked(), ElementsAre("delete 1"));
  view_.under_way.insert({ServerIndex(1), CommandKind::kDelete, kChunk});
  view_.replicas.erase({kChunk, ServerIndex(1)});  // by a rebuild that the delete waits for
  EXPECT_THAT(Steps(), IsEmpty());
  view_.under_way.clear();
  EXPECT_THAT(Steps(), ElementsAre("finish 1"));
}

TEST_F(TrimPlannerTest, FinishesOnlyWhatACompleteListLacks) {
  view_.replicas.erase({kChunk, ServerIndex(1)});
  view_.incomplete.insert(ServerIndex(1));
  EXPECT_THAT(Steps(), IsEmpty());
  view_.incomplete.clear();
  EXPECT_THAT(Steps(), ElementsAre("finish 1"));
  view_.full.insert(kChunk);
  EXPECT_THAT(Steps(), IsEmpty()) << "one holder too many to see them all";
}

TEST_F(TrimPlannerTest, WaitsForADeadServer) {
  view_.Server(1).liveness = LivenessState::kDead;
  EXPECT_THAT(Steps(), IsEmpty());
  view_.servers.erase(ServerIndex(1));
  EXPECT_THAT(Steps(), IsEmpty());
}

TEST_F(TrimPlannerTest, AChunkThatIsGoneTakesItsTrimsAlong) {
  view_.chunks.clear();
  catalog_.mutable_trims(ShardId(0)).RemoveChunk(1);
  planner_.Note(kChunk);
  EXPECT_THAT(Steps(), IsEmpty());
  EXPECT_FALSE(planner_.active());
}

TEST_F(TrimPlannerTest, WorkPerStepIsBoundedAndGoesRound) {
  view_.Server(1).removed = true;  // one step each
  for (uint64_t s = 2; s <= 10; ++s) {
    const ChunkHandle handle(ShardId(s % 2), s);
    view_.Chunk(handle, 1);
    view_.Put(handle, 20 + static_cast<uint32_t>(s));
    view_.Put(handle, 40);
    view_.Server(20 + static_cast<uint32_t>(s)).removed = true;
    catalog_.mutable_trims(handle.shard()).Add(s, ServerIndex(20 + static_cast<uint32_t>(s)), 1);
    view_.Trim(handle, 20 + static_cast<uint32_t>(s));
    planner_.NoteShard(handle.shard());
  }
  Steps(1);  // the noted one, and one further
  std::vector<std::string> seen;
  for (int i = 0; i < 6; ++i) {
    const std::vector<std::string> some = Steps(2);
    EXPECT_LE(some.size(), 2u);
    seen.insert(seen.end(), some.begin(), some.end());
  }
  std::sort(seen.begin(), seen.end());
  seen.erase(std::unique(seen.begin(), seen.end()), seen.end());
  EXPECT_THAT(seen, SizeIs(10));
}

// The chunk is the first member of a 2+1 bundle whose parity is missing.
class MemberTrimTest : public TrimPlannerTest {
 protected:
  MemberTrimTest() {
    takes_deletes_ = false;
    view_.stripe = StripeLayout{1, {2, 1}};
    view_.bundle = Bundle{3, {2, 1}, {1, 2}};
    for (const uint64_t piece : {2, 3}) view_.Chunk(ChunkHandle(ShardId(0), piece), 1);
    view_.Put(ChunkHandle(ShardId(0), 2), 5);
  }
};

TEST_F(MemberTrimTest, WaitsForAllPiecesAndThenForNewChecks) {
  EXPECT_THAT(StepsOnceChecked(), IsEmpty());
  view_.Put(ChunkHandle(ShardId(0), 3), 6);
  EXPECT_THAT(Steps(), ElementsAre("verify 2", "verify 3", "verify 4"));
  AnswerChecks();
  EXPECT_THAT(Steps(), ElementsAre("delete 1"));
}

TEST_F(MemberTrimTest, ADrainingServerOrACorruptReplicaDoesNotWait) {
  view_.Server(1).draining = true;
  EXPECT_THAT(StepsOnceChecked(), ElementsAre("delete 1"));
  view_.Server(1).draining = false;
  view_.corrupt.emplace(kChunk, ServerIndex(1));
  EXPECT_THAT(Steps(), ElementsAre("delete 1"));
}

TEST_F(MemberTrimTest, ADrainingBundleKeepsWhatItsMemberWants) {
  view_.bundle->draining = true;
  EXPECT_THAT(StepsOnceChecked(), ElementsAre("delete 1"));
  view_.Chunk(kChunk, 4);
  EXPECT_THAT(Steps(), ElementsAre("keep 1"));
}

}  // namespace
}  // namespace ballast::master
