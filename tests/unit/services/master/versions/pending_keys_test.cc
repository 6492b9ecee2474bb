// SPDX-License-Identifier: Apache-2.0
#include <cstdint>
#include <string>
#include <vector>

#include "absl/strings/str_cat.h"
#include "common/types/objects/history.h"
#include "gtest/gtest.h"
#include "services/master/metadata/events/event_calls.h"
#include "tests/unit/services/master/versions/undo_fixture.h"

// What the simulator of tests/sim/history/history_world.h does not reach.

namespace ballast::master {
namespace {

class PendingKeysTest : public UndoFixture {
 protected:
  static constexpr uint64_t kTarget = 7;

  mlog::Result SetTarget(mlog::Versioning versioning, bool only_new = false,
                         const std::string& prefix = "") {
    mlog::Command command = Rules(versioning);
    auto& target = *command.mutable_set_bucket_rules()->mutable_replication()->add_targets();
    target.set_id(kTarget);
    target.set_only_new(only_new);
    target.add_prefixes(prefix);
    return Log(command);
  }
  void Scan() {
    mlog::Command command;
    command.mutable_scan_for_target()->set_target(kTarget);
    Log(command);
  }
  std::vector<v1::PendingKey> Fetch(const std::vector<std::string>& skipped = {}) {
    v1::FetchPendingKeysRequest request;
    request.set_target(kTarget);
    request.set_limit(kPendingKeysMax);
    request.mutable_skip_keys()->Add(skipped.begin(), skipped.end());
    v1::FetchPendingKeysResponse response;
    ReadPendingKeys(machine, request, wall_ms, response);
    return {response.keys().begin(), response.keys().end()};
  }
  static v1::AcknowledgePendingKeysRequest::Key Sent(const v1::PendingKey& key) {
    v1::AcknowledgePendingKeysRequest::Key done;
    done.set_key(key.key());
    done.set_token(key.token());
    for (const v1::PendingKey::Entry& entry : key.entries()) {
      auto& delivery = *done.add_deliveries();
      delivery.set_generation(entry.object().generation());
      delivery.set_revision(entry.revision());
      delivery.set_remote_version_id("r");
    }
    return done;
  }
  void Acknowledge(const v1::AcknowledgePendingKeysRequest::Key& done) {
    v1::AcknowledgePendingKeysRequest request;
    request.set_target(kTarget);
    *request.add_keys() = done;
    ASSERT_OK(Check(request));
    ASSERT_THAT(Apply(PlanAcknowledgement(machine, request, wall_ms).at(0)), Succeeded());
  }
  v1::GetReplicationBacklogResponse::Backlog Backlog() {
    v1::GetReplicationBacklogResponse response;
    ReadReplicationBacklog(machine, {}, response);
    return response.backlogs(0);
  }
  v1::ReplicationState State(const std::string& key) {
    return ReplicationStateOf(shard(), **machine.FindObject(key));
  }
};

TEST_F(PendingKeysTest, TheFirstCopyFindsEveryKeyInSeveralSteps) {
  for (int i = 0; i < 700; ++i) Keep(absl::StrCat("b/", i));
  Keep("c/other");
  SetTarget(mlog::VERSIONING_UNSPECIFIED);
  size_t sent = 0;
  while (Backlog().first_copy()) {
    Scan();
    Reload();
    for (const v1::PendingKey& key : Fetch()) {
      Acknowledge(Sent(key));
      ++sent;
    }
  }
  EXPECT_EQ(sent, 700u);
  EXPECT_EQ(shard().auxiliary().records().size(), 0u);
}

TEST_F(PendingKeysTest, AGroupWithoutTheShardIgnoresReceiptsButRefusesResendsAndUploads) {
  const TestMachine other(1, /*owned=*/false, /*group=*/2);
  v1::AcknowledgePendingKeysRequest receipt;
  receipt.add_keys()->set_key("b/k");
  v1::AcknowledgePendingKeysRequest resend = receipt;
  v1::AcknowledgePendingKeysRequest upload = receipt;
  receipt.mutable_keys(0)->add_deliveries()->set_generation(1);
  resend.mutable_keys(0)->add_resend(1);
  upload.mutable_keys(0)->set_begun_upload("u");
  EXPECT_OK(CheckApplicable(other.machine, receipt));
  for (const v1::AcknowledgePendingKeysRequest* request : {&resend, &upload}) {
    EXPECT_THAT(CheckApplicable(other.machine, *request),
                ::ballast::testing::HasReason(v1::REASON_WRONG_GROUP));
    EXPECT_OK(CheckApplicable(machine, *request));
  }
}

TEST_F(PendingKeysTest, AKeyWithManyVersionsIsSentInPartsAndStaysOldMeanwhile) {
  SetTarget(mlog::VERSIONING_ENABLED);
  const uint64_t first = Keep("b/k");
  const uint64_t first_ms = wall_ms;
  for (size_t i = 0; i < kPendingEntriesMax; ++i) Keep("b/k");
  const v1::PendingKey key = Fetch().at(0);
  ASSERT_EQ(static_cast<size_t>(key.entries_size()), kPendingEntriesMax);
  EXPECT_EQ(key.entries(0).object().generation(), first);
  Acknowledge(Sent(key));
  EXPECT_EQ(Backlog().oldest_unix_ms(), first_ms);
  EXPECT_EQ(Backlog().bytes(), 3u);
  Acknowledge(Sent(Fetch().at(0)));
  EXPECT_EQ(Backlog().keys(), 0u);
}

TEST_F(PendingKeysTest, AKeyThatKeepsChangingDoesNotHoldTheTimeBack) {
  SetTarget(mlog::VERSIONING_UNSPECIFIED);
  Keep("b/k");
  Pass(5000);
  Keep("b/k");
  const uint64_t fetched_ms = wall_ms;
  const v1::PendingKey key = Fetch().at(0);
  EXPECT_EQ(key.entries_size(), 1) << "overwrites collapse";
  Keep("b/k");
  Acknowledge(Sent(key));
  EXPECT_EQ(Backlog().oldest_unix_ms(), fetched_ms);
}

TEST_F(PendingKeysTest, ABegunUploadStaysWithItsKeyEvenIfTheVersionGoes) {
  SetTarget(mlog::VERSIONING_ENABLED);
  const uint64_t version = Keep("b/k");
  v1::AcknowledgePendingKeysRequest::Key begun;
  begun.set_key("b/k");
  begun.set_begun_upload("id");
  Acknowledge(begun);
  ASSERT_THAT(Drop("b/k", version), Succeeded());
  Reload();
  EXPECT_EQ(Fetch().at(0).upload(), "id");
  Acknowledge(Sent(Fetch().at(0)));
  Acknowledge(begun);
  EXPECT_EQ(Backlog().keys(), 0u);
}

TEST_F(PendingKeysTest, AFailingKeyWaitsAloneAndHoldsTheTimeBack) {
  SetTarget(mlog::VERSIONING_UNSPECIFIED);
  Keep("b/bad");
  const uint64_t first_ms = wall_ms;
  Keep("b/good");
  auto failed = Sent(Fetch({"b/good"}).at(0));
  failed.clear_deliveries();
  failed.set_error("unreadable");
  failed.set_retry_after_ms(1000);
  Acknowledge(failed);
  EXPECT_EQ(State("b/good"), v1::REPLICATION_STATE_PENDING);
  ASSERT_EQ(Fetch().size(), 1u);
  Acknowledge(Sent(Fetch().at(0)));
  EXPECT_EQ(State("b/good"), v1::REPLICATION_STATE_COMPLETED);
  EXPECT_EQ(State("b/bad"), v1::REPLICATION_STATE_FAILED);
  EXPECT_EQ(Backlog().oldest_unix_ms(), first_ms);
  EXPECT_TRUE(Fetch().empty());
  Pass(1000);
  EXPECT_EQ(Fetch().at(0).error(), "unreadable");
}

TEST_F(PendingKeysTest, AnAcknowledgementWithoutTheEntryDoesNotClearTheKey) {
  SetTarget(mlog::VERSIONING_UNSPECIFIED);
  Keep("b/k");
  auto done = Sent(Fetch().at(0));
  done.clear_deliveries();
  Acknowledge(done);
  EXPECT_EQ(Fetch().at(0).entries_size(), 1);
}

TEST_F(PendingKeysTest, AWiderRuleCopiesWhatItLeftOut) {
  Keep("b/in/old");
  SetTarget(mlog::VERSIONING_UNSPECIFIED, /*only_new=*/true, "in/");
  Keep("b/out");
  Keep("b/in/new");
  EXPECT_EQ(State("b/in/old"), v1::REPLICATION_STATE_UNSPECIFIED);
  ASSERT_EQ(Fetch().size(), 1u);
  Acknowledge(Sent(Fetch().at(0)));
  SetTarget(mlog::VERSIONING_UNSPECIFIED);
  Scan();
  EXPECT_EQ(Fetch().size(), 2u);
}

TEST_F(PendingKeysTest, ARepairSendsTheEntryAgain) {
  SetTarget(mlog::VERSIONING_ENABLED);
  v1::AcknowledgePendingKeysRequest::Key repair;
  repair.set_key("b/k");
  repair.add_resend(Keep("b/k"));
  Acknowledge(Sent(Fetch().at(0)));
  Acknowledge(repair);
  EXPECT_TRUE(Backlog().first_copy());
  EXPECT_FALSE(Fetch().at(0).entries(0).only_attributes());
}

TEST_F(PendingKeysTest, ARemovedTargetIsDroppedInStepsAndItsIdIsRefusedMeanwhile) {
  SetTarget(mlog::VERSIONING_UNSPECIFIED);
  for (int i = 0; i < 300; ++i) Keep(absl::StrCat("b/", i));
  Log(Rules());
  EXPECT_TRUE(Fetch().empty());
  EXPECT_THAT(SetTarget(mlog::VERSIONING_UNSPECIFIED), RefusedFor(v1::REASON_INVALID_ARGUMENT));
  while (!shard().targets().empty()) {
    Scan();
    Reload();
  }
  EXPECT_EQ(shard().auxiliary().records().size(), 0u);
}

}  // namespace
}  // namespace ballast::master
