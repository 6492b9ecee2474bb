// SPDX-License-Identifier: Apache-2.0
// Which directory of voter 3 a follower listens to. The test plays the other voters.
#include <memory>
#include <string>
#include <utility>

#include "common/base/log.h"
#include "common/raft/log/raft_log.h"
#include "gtest/gtest.h"
#include "tests/support/mem_file_system.h"
#include "tests/support/set_machine.h"
#include "tests/support/sim_scheduler.h"
#include "tests/support/status_matchers.h"

namespace ballast {
namespace {

class DirectorySuccessionTest : public ::testing::Test, public RaftTransport {
 protected:
  // Directories of voter 3, oldest first.
  static constexpr uint64_t kFounder = 31;
  static constexpr uint64_t kLost = 32;
  static constexpr uint64_t kLive = 33;
  static constexpr uint64_t kTerm = 5;

  void SetUp() override {
    SetLogLevel(LogLevel::kError);
    RaftLogOptions options;
    options.cluster_id = "cluster";
    options.self = NodeId(1);
    options.voters = {NodeId(1), NodeId(2), NodeId(3)};
    options.folder = "/log";
    options.segment_bytes = 4096;
    ASSERT_OK(RaftLog::Format(fs_, options));
    VoterRecord record(11);
    record.entered = true;
    record.founding.incarnations = {{NodeId(1), 11}, {NodeId(2), 21}, {NodeId(3), kFounder}};
    ASSERT_OK(RaftDisk::WriteVoter(fs_, options.folder, record));
    ASSERT_OK_AND_ASSIGN(log_, RaftLog::Open(options, sim_, *executor_, *executor_, *executor_, fs_,
                                             *this, machine_));
    Deliver(NodeId(2), 21, Core(BALLAST_CRAFT_APPEND, kTerm));
    ASSERT_EQ(log_->state().term, RaftTerm(kTerm));
  }
  void TearDown() override { log_.reset(); }

  void Send(NodeId, std::string) override {}
  void SetReceiver(Receiver receiver) override { receiver_ = std::move(receiver); }

  void AsksToEnter(uint64_t directory) {
    Deliver(NodeId(3), directory, RaftMessage::Of(EntryQuestion{}));
  }
  void RefusesAVote(uint64_t directory) {
    Deliver(NodeId(3), directory, Core(BALLAST_CRAFT_VOTE_RESULT, kTerm));
  }
  bool IsFollowedWhenItLeads(uint64_t directory) {
    Deliver(NodeId(3), directory, Core(BALLAST_CRAFT_APPEND, kTerm + 1));
    return log_->state().leader == NodeId(3);
  }

 private:
  static RaftMessage Core(uint8_t type, uint64_t term) {
    CoreMessage message;
    message.core.type = type;
    message.core.term = term;
    if (type == BALLAST_CRAFT_APPEND) {
      message.core.log_index = message.core.log_term = 1;
    }
    return RaftMessage::Of(std::move(message));
  }

  // After a long silence, as is normal between followers.
  void Deliver(NodeId from, uint64_t directory, RaftMessage message) {
    sim_.RunFor(absl::Seconds(1));
    message.incarnation = directory;
    ASSERT_OK(DecodeRaftMessage(EncodeRaftMessage(message)).status());
    receiver_(from, EncodeRaftMessage(message));
  }

  testing::SimScheduler sim_{1};
  testing::MemFileSystem fs_;
  testing::SetMachine machine_;
  std::unique_ptr<Executor> executor_ = sim_.MakeExecutor();
  Receiver receiver_;
  std::unique_ptr<RaftLog> log_;
};

TEST_F(DirectorySuccessionTest, ALateMessageOfTheCurrentTermDoesNotRetireTheLiveDirectory) {
  RefusesAVote(kLive);
  RefusesAVote(kLost);
  EXPECT_TRUE(IsFollowedWhenItLeads(kLive));
}

TEST_F(DirectorySuccessionTest, ARepeatedEntryQuestionDoesNotRetireTheLiveDirectory) {
  AsksToEnter(kLost);
  AsksToEnter(kLive);
  RefusesAVote(kLive);
  AsksToEnter(kLost);
  RefusesAVote(kLost);
  EXPECT_TRUE(IsFollowedWhenItLeads(kLive));
}

TEST_F(DirectorySuccessionTest, AFounderNeverRetiresAnotherDirectory) {
  RefusesAVote(kLive);
  AsksToEnter(kFounder);
  RefusesAVote(kFounder);
  EXPECT_TRUE(IsFollowedWhenItLeads(kLive));
}

TEST_F(DirectorySuccessionTest, AReplacedDirectoryStaysRetired) {
  RefusesAVote(kLost);
  AsksToEnter(kLive);
  RefusesAVote(kLive);
  EXPECT_FALSE(IsFollowedWhenItLeads(kLost));
  EXPECT_TRUE(IsFollowedWhenItLeads(kLive));
}

}  // namespace
}  // namespace ballast
