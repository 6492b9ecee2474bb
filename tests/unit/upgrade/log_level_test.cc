// SPDX-License-Identifier: Apache-2.0
// The feature level in the log of a single member. Groups: tests/sim/raft/upgrade_sim_test.cc.
#include "common/base/log.h"
#include "common/base/status_macros.h"
#include "common/raft/log/member_log.h"
#include "common/raft/log/raft_log.h"
#include "services/master/metadata/master_machine.h"
#include "services/shardctl/core/config_machine.h"
#include "tests/support/hex_example.h"
#include "tests/support/mem_file_system.h"
#include "tests/support/sim_scheduler.h"
#include "tests/support/status_matchers.h"
#include "tests/unit/upgrade/legacy_member.h"

namespace ballast::testing {
namespace {

using ::testing::HasSubstr;

// Stands for a later release: it accepts any command.
struct FutureMachine final : StateMachine {
  std::string Apply(RaftIndex, absl::string_view) override { return ""; }
  std::vector<std::string> ImageNames() const override { return {"a", "b"}; }
  std::string TakeImage(const std::string& name) const override { return name; }
  absl::Status RestoreImage(const std::string&, absl::string_view) override { return {}; }
  void Reset() override {}
  bool AllowsLevelRaise() const override { return allows_raise; }

  bool allows_raise = true;
};

// A member on a legacy directory. Machines must outlive it.
struct LoneMember {
  LoneMember() {
    SetLogLevel(LogLevel::kError);
    options.cluster_id = FormatLegacyMember(fs).cluster_id;
    options.self = NodeId(1);
    options.voters = {NodeId(1)};
    options.folder = "/member/log";
    options.segment_bytes = 4096;
    options.migrate_directory = [](FileSystem& on) { return MarkCurrentFormat(on, "/member"); };
    options.on_failure = [this](const absl::Status& status) { failure = status; };
    CHECK_OK(RaftLog::Format(fs, options));
  }

  // Returns why it did not open, or halted.
  absl::Status Restart(StateMachine& machine, FeatureLevel supported = kFeatureLevelSupported) {
    log.reset();
    executor = sim.MakeExecutor();
    failure = absl::OkStatus();
    options.feature_level_supported = supported;
    ASSIGN_OR_RETURN(
        log, RaftLog::Open(options, sim, *executor, *executor, *executor, fs, transport, machine));
    sim.RunFor(absl::Seconds(1));
    return failure;
  }

  absl::Status Propose(const std::string& command) {
    absl::Status status = absl::UnknownError("no result");
    log->Propose(command, [&](const auto& applied) { status = applied.status(); });
    sim.RunFor(absl::Seconds(1));
    return status;
  }

  SimScheduler sim{1};
  MemFileSystem fs;
  LoopbackTransport transport;
  RaftLogOptions options;
  absl::Status failure;
  std::unique_ptr<Executor> executor;
  std::unique_ptr<RaftLog> log;
};

TEST(LogLevelTest, TheRecordIsAsDocumentedAndNoCommandOfAnOlderRelease) {
  const std::string record = EncodeLevelRecord(1);
  EXPECT_EQ(HexDump(record), HexExample("common/raft/FORMATS.md", "level"));
  EXPECT_FALSE(v1::master_log::Entry().ParseFromString(record));
  EXPECT_FALSE(v1::shardctl_log::Command().ParseFromString(record));
  EXPECT_THAT(DecodeLevelRecord(record + "x", 1), StatusIs(absl::StatusCode::kDataLoss));
}

TEST(LogLevelTest, OnlyReportsForTheLatestQueryCount) {
  Membership members;
  for (const uint32_t node : {1, 2, 3}) {
    members.members[NodeId(node)].role = Membership::Role::kVoter;
  }
  LevelPoll poll;
  const LevelQuery earlier = poll.Begin(1);
  poll.Add(NodeId(3), {earlier, 5});
  const LevelQuery query = poll.Begin(1);
  poll.Add(NodeId(1), {query, 5});
  poll.Add(NodeId(2), {query, 4});
  poll.Add(NodeId(3), {earlier, 5});
  EXPECT_EQ(poll.Agreed(members), 0u);
  EXPECT_FALSE(poll.MajoritySupports(members, 5));
  poll.Add(NodeId(3), {query, 6});
  EXPECT_TRUE(poll.MajoritySupports(members, 5));
  members.members[NodeId(3)].role = Membership::Role::kLearner;
  EXPECT_FALSE(poll.MajoritySupports(members, 5));
  EXPECT_EQ(poll.Agreed(members), 4u);
}

TEST(LogLevelTest, TheMachineCanPostponeOnlyARaiseBeyondTheBaseAndNoCommandCanForceIt) {
  FutureMachine machine;
  machine.allows_raise = false;
  LoneMember member;
  ASSERT_OK(member.Restart(machine));
  EXPECT_THAT(member.Propose(EncodeLevelRecord(kFeatureLevelSupported)),
              StatusIs(absl::StatusCode::kInvalidArgument));
  EXPECT_EQ(member.log->state().feature_level, kFeatureLevelBase);
  EXPECT_EQ(FormatOfMember(member.fs), kMemberFormatCurrent);
  machine.allows_raise = true;
  member.sim.RunFor(absl::Seconds(1));
  EXPECT_EQ(member.log->state().feature_level, kFeatureLevelSupported);
}

TEST(LogLevelTest, AHigherLevelInTheLogOrInASnapshotStopsAnOlderRelease) {
  FutureMachine machine;
  LoneMember member;
  ASSERT_OK(member.Restart(machine, 14));
  machine.allows_raise = false;  // from here on the level can only come from the disk
  for (const bool from_snapshot : {false, true}) {
    EXPECT_THAT(member.Restart(machine, 13).message(), HasSubstr("is at feature level 14"));
    EXPECT_EQ(member.log == nullptr, from_snapshot);
    ASSERT_OK(member.Restart(machine, 14));
    EXPECT_EQ(member.log->state().feature_level, 14u);
    member.log->TakeSnapshot([](const absl::Status& status) { EXPECT_OK(status); });
    member.sim.RunFor(absl::Seconds(1));
  }
}

TEST(LogLevelTest, AfterACrashAtAnyOperationALegacyDirectoryHoldsNoLevel) {
  FutureMachine machine;
  bool crashed = true;
  for (uint64_t operation = 1; crashed; ++operation) {
    SCOPED_TRACE(operation);
    LoneMember member;
    member.fs.FailAfter(operation);
    member.Restart(machine).IgnoreError();
    crashed = member.fs.failed();
    Rng rng(operation);
    member.fs.Crash(&rng);
    if (FormatOfMember(member.fs) == kMemberFormatLegacy) {
      ASSERT_OK(member.Restart(machine, 0));
    }
    ASSERT_OK(member.Restart(machine));
    EXPECT_EQ(member.log->state().feature_level, kFeatureLevelSupported);
  }
}

// `part` is `command` or a message inside it, and gets a field that this build does not know.
std::string WithUnknownField(const google::protobuf::Message& command,
                             google::protobuf::Message* part) {
  part->GetReflection()->MutableUnknownFields(part)->AddLengthDelimited(999, "");
  return command.SerializeAsString();
}

void ExpectRefusedAsProposalAndFatalInTheLog(StateMachine&& machine, const std::string& command) {
  FutureMachine future;
  LoneMember member;
  ASSERT_OK(member.Restart(machine));
  EXPECT_THAT(member.Propose(command), StatusIs(absl::StatusCode::kInvalidArgument));
  EXPECT_OK(member.failure);

  ASSERT_OK(member.Restart(future));
  ASSERT_OK(member.Propose(command));
  const RaftIndex index = member.log->state().applied;
  EXPECT_THAT(member.Restart(machine).message(),
              HasSubstr("does not understand (unknown field 999"));
  EXPECT_EQ(member.log->state().applied.Next(), index);
  EXPECT_NE(member.log->state().role, ReplicatedLog::Role::kLeader);
}

TEST(LogLevelTest, AMasterHaltsOnAnUnknownCommandOrFieldAlsoInAMigration) {
  v1::master_log::Entry command, field, migration;
  v1::master_log::Command carried;
  migration.add_commands()->mutable_replay_commands()->add_applied()->set_command(
      WithUnknownField(carried, &carried));
  for (const std::string& bytes :
       {WithUnknownField(command, command.add_commands()),
        WithUnknownField(field, field.add_commands()->mutable_put_inline()),
        migration.SerializeAsString()}) {
    ExpectRefusedAsProposalAndFatalInTheLog(master::MasterMachine(GroupId(1), 4), bytes);
  }
}

TEST(LogLevelTest, ShardctlHaltsOnAnUnknownCommandOrField) {
  v1::shardctl_log::Command command, field;
  for (const std::string& bytes : {WithUnknownField(command, &command),
                                   WithUnknownField(field, field.mutable_update_settings())}) {
    ExpectRefusedAsProposalAndFatalInTheLog(shardctl::ConfigMachine(4), bytes);
  }
}

}  // namespace
}  // namespace ballast::testing
