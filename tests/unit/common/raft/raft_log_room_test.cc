// SPDX-License-Identifier: Apache-2.0
// A lone voter on a disk that is full: filled by its own state, or by somebody else's file.
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "common/base/byte_units.h"
#include "common/base/check.h"
#include "common/base/log.h"
#include "common/raft/log/member_log.h"
#include "common/raft/log/raft_log.h"
#include "common/types/error.h"
#include "gtest/gtest.h"
#include "tests/support/mem_file_system.h"
#include "tests/support/sim_scheduler.h"
#include "tests/support/status_matchers.h"

namespace ballast {
namespace {

using ::ballast::testing::HasReason;
using ::ballast::testing::MemFileSystem;
using ::ballast::testing::SimScheduler;

// Values by key, so that the state grows and shrinks: "+KEY VALUE" and "-KEY".
class ValueMachine final : public StateMachine {
 public:
  std::string Apply(RaftIndex index, absl::string_view command) override {
    if (index.value() <= applied) {
      return "";
    }
    applied = index.value();
    const absl::string_view key = command.substr(1, command.find(' ') - 1);
    if (command.front() == '+') {
      values[std::string(key)] = std::string(command.substr(key.size() + 2));
    } else {
      values.erase(std::string(key));
    }
    return "";
  }
  std::vector<std::string> ImageNames() const override { return {"values"}; }
  std::string TakeImage(const std::string&) const override {
    std::string image = absl::StrCat(applied, "\n");
    for (const auto& [key, value] : values) {
      absl::StrAppend(&image, key, " ", value, "\n");
    }
    return image + std::string(image_padding, '\n');
  }
  absl::Status RestoreImage(const std::string&, absl::string_view image) override {
    size_t at = image.find('\n');
    CHECK(absl::SimpleAtoi(image.substr(0, at), &applied));
    for (size_t end = 0; (end = image.find('\n', ++at)) != absl::string_view::npos; at = end) {
      const absl::string_view line = image.substr(at, end - at);
      if (!line.empty()) {
        values[std::string(line.substr(0, line.find(' ')))] =
            std::string(line.substr(line.find(' ') + 1));
      }
    }
    return absl::OkStatus();
  }
  void Reset() override {
    applied = 0;
    values.clear();
  }

  uint64_t applied = 0;
  std::map<std::string, std::string> values;
  size_t image_padding = 0;
};

class RoomMember {
 public:
  RoomMember(MemFileSystem& fs, uint64_t seed, RaftLogOptions options = Options()) : sim_(seed) {
    owner_ = sim_.MakeExecutor();
    disk_ = sim_.MakeExecutor(absl::Milliseconds(1));
    options.seed = seed;
    options.on_failure = [this](const absl::Status& status) { failure = status; };
    auto opened =
        RaftLog::Open(std::move(options), sim_, *owner_, *disk_, *disk_, fs, transport_, machine);
    opening = opened.status();
    if (opened.ok()) {
      log = *std::move(opened);
      sim_.RunUntilTrue([&] { return log->state().role == ReplicatedLog::Role::kLeader; },
                        absl::Seconds(10));
      sim_.RunFor(absl::Milliseconds(50));
    }
  }

  static RaftLogOptions Options() {
    RaftLogOptions options;
    options.cluster_id = "c";
    options.group = GroupId(1);
    options.self = NodeId(1);
    options.voters = {NodeId(1)};
    options.folder = "/log";
    options.segment_bytes = KiB(256);
    options.snapshot_log_bytes = KiB(512);
    return options;
  }

  absl::Status Propose(std::string command) {
    // The answer may come later, when there is room.
    const auto answer = std::make_shared<std::optional<absl::Status>>();
    log->Propose(std::move(command), [answer](auto applied) { *answer = applied.status(); });
    sim_.RunUntilTrue([&] { return answer->has_value() || !failure.ok(); }, absl::Seconds(10));
    return answer->value_or(absl::DeadlineExceededError("no answer"));
  }
  // As a service does: asks first, and again as long as it is told to wait.
  absl::Status Put(const std::string& key, size_t bytes) {
    for (int tries = 0; ReasonOf(log->room().growth) == v1::REASON_OVERLOADED; ++tries) {
      CHECK_LT(tries, 100);
      sim_.RunFor(absl::Milliseconds(200));
    }
    if (!log->room().growth.ok()) {
      return log->room().growth;
    }
    return Propose(absl::StrCat("+", key, " ", std::string(bytes, 'v')));
  }
  absl::Status Delete(const std::string& key) { return Propose(absl::StrCat("-", key)); }
  // How many of these were taken before the first refusal.
  int Fill(const std::string& prefix, int most = 1000) {
    for (int i = 0; i < most; ++i) {
      const absl::Status status = Put(absl::StrCat(prefix, i), KiB(10));
      if (!status.ok()) {
        EXPECT_THAT(status, HasReason(v1::REASON_METADATA_FULL));
        return i;
      }
    }
    return most;
  }
  bool GrowsWithin(absl::Duration span) {
    return sim_.RunUntilTrue([&] { return log->room().growth.ok(); }, span);
  }
  SimScheduler& sim() { return sim_; }

  ValueMachine machine;
  absl::Status opening;
  absl::Status failure;

 private:
  SimScheduler sim_;
  std::unique_ptr<Executor> owner_;
  std::unique_ptr<Executor> disk_;
  LoopbackTransport transport_;

 public:
  std::unique_ptr<RaftLog> log;
};

class RaftLogRoomTest : public ::testing::Test {
 protected:
  RaftLogRoomTest() {
    SetLogLevel(LogLevel::kError);
    fs_.SetSpace(MiB(6));
    EXPECT_OK(RaftLog::Format(fs_, RoomMember::Options()));
  }
  // Somebody else's file, up to the last byte.
  void FillDisk() {
    const uint64_t free = fs_.Space("/")->free_bytes;
    ASSERT_OK(WriteFileAtomically(fs_, "/foreign", std::string(free, 'f')));
    ASSERT_EQ(fs_.Space("/")->free_bytes, 0u);
  }
  MemFileSystem fs_;
};

TEST_F(RaftLogRoomTest, ALogOfOverwritesStopsGrowingEarlyOnASmallDisk) {
  fs_.SetSpace(MiB(512));
  RaftLogOptions options = RoomMember::Options();
  options.segment_bytes = options.snapshot_log_bytes = MiB(64);
  options.trailing_entries_max = 4;
  RoomMember member(fs_, 1, options);
  for (int i = 0; i < 80; ++i) {
    ASSERT_OK(member.Put("a", KiB(256)));
    member.sim().RunFor(absl::Seconds(1));
    ASSERT_GT(fs_.Space("/")->free_bytes, MiB(512 - 28));
  }
}

TEST_F(RaftLogRoomTest, AStateThatFillsItsDiskIsReadDeletedAndCompactedStill) {
  int count = 0;
  {
    RoomMember member(fs_, 1);
    count = member.Fill("a");
    EXPECT_GT(count * KiB(10), MiB(2)) << "a third of the disk holds state";
    EXPECT_LT(count * KiB(10), MiB(3));
    EXPECT_OK(member.failure);
    EXPECT_TRUE(absl::StrContains(member.log->room().growth.message(), "/log"));
    EXPECT_EQ(static_cast<int>(member.machine.values.size()), count);
  }
  for (uint64_t start = 2; start < 8; ++start) {
    fs_.Crash(nullptr);
    RoomMember member(fs_, start);
    ASSERT_OK(member.opening);
    ASSERT_EQ(static_cast<int>(member.machine.values.size()), count);
    EXPECT_EQ(member.Fill("b", 3), 0) << "still full";
  }
  RoomMember member(fs_, 9);
  for (int i = 0; i < count; i += 2) {
    ASSERT_OK(member.Delete(absl::StrCat("a", i)));
  }
  ASSERT_TRUE(member.GrowsWithin(absl::Seconds(30))) << "by itself";
  EXPECT_GT(member.Fill("c"), count / 4);
  EXPECT_OK(member.failure);
}

TEST_F(RaftLogRoomTest, SomebodyElsesFileTakesNothingFromIt) {
  {
    RoomMember member(fs_, 1);
    ASSERT_EQ(member.Fill("a", 100), 100);
    member.sim().RunFor(absl::Seconds(2));
    FillDisk();
    member.sim().RunFor(absl::Seconds(3));
    member.Fill("b");
    for (int i = 0; i < 50; ++i) {
      ASSERT_OK(member.Delete(absl::StrCat("a", i)));
    }
    std::optional<absl::Status> snapshot;
    member.log->TakeSnapshot([&](absl::Status status) { snapshot = status; });
    member.sim().RunFor(absl::Seconds(1));
    EXPECT_OK(snapshot.value_or(absl::UnknownError("no answer")));
    EXPECT_OK(member.failure);
    ASSERT_OK(WriteFileAtomically(fs_, "/foreign", ""));
  }
  fs_.Crash(nullptr);
  FillDisk();
  RoomMember member(fs_, 2);
  ASSERT_OK(member.opening);
  EXPECT_EQ(member.machine.values.count("a49"), 0u);
  EXPECT_EQ(member.machine.values.count("a50"), 1u);
  member.Fill("c");
  for (int i = 50; i < 100; ++i) {
    ASSERT_OK(member.Delete(absl::StrCat("a", i)));
  }
  ASSERT_OK(fs_.Remove("/foreign"));
  EXPECT_TRUE(member.GrowsWithin(absl::Seconds(5)));
  EXPECT_OK(member.Put("again", 10));
}

// The disk is full from the n-th operation on, for every n; later there is room again.
TEST_F(RaftLogRoomTest, AFullDiskAtAnyOperationLosesNothingAndEndsNothing) {
  bool whole_run = false;
  uint64_t n = 0;
  while (!whole_run) {
    ++n;
    SCOPED_TRACE(absl::StrCat("full at operation ", n));
    MemFileSystem fs;
    ASSERT_OK(RaftLog::Format(fs, RoomMember::Options()));
    const uint64_t full_at = fs.operations() + n;
    bool full = false;
    fs.SetObserver([&](const std::string&) {
      if (!full && fs.operations() >= full_at) {
        full = true;
        fs.SetSpace(TiB(1) - fs.Space("/")->free_bytes);
      }
    });
    std::map<std::string, bool> acknowledged;
    {
      RoomMember member(fs, n);
      ASSERT_TRUE(member.opening.ok() || absl::IsResourceExhausted(member.opening));
      for (int i = 0; member.opening.ok() && i < 12; ++i) {
        if (i == 6) {
          member.log->TakeSnapshot([](absl::Status) {});
        }
        const std::string key = absl::StrCat("k", i);
        if (member.Propose(absl::StrCat("+", key, " ", std::string(KiB(60), 'v'))).ok()) {
          acknowledged[key] = true;
        }
      }
      ASSERT_OK(member.failure);
      whole_run = !full;
      if (member.opening.ok() && full) {
        fs.SetObserver(nullptr);
        fs.SetSpace(TiB(1));
        ASSERT_TRUE(member.GrowsWithin(absl::Seconds(20)));
        ASSERT_OK(member.Put("after", 10));
      }
    }
    fs.SetObserver(nullptr);
    fs.SetSpace(TiB(1));
    fs.Crash(nullptr);
    RoomMember member(fs, n + 1);
    ASSERT_OK(member.opening);
    for (const auto& [key, _] : acknowledged) {
      ASSERT_EQ(member.machine.values.count(key), 1u) << key;
    }
  }
  EXPECT_GT(n, 50u);
}

TEST_F(RaftLogRoomTest, AFailedSnapshotLeavesNothing) {
  RoomMember member(fs_, 1);
  ASSERT_OK(member.Put("a", 100));
  const std::vector<std::string> files = fs_.Files();
  member.machine.image_padding = MiB(7);  // more than the disk has
  std::optional<absl::Status> snapshot;
  member.log->TakeSnapshot([&](absl::Status status) { snapshot = status; });
  ASSERT_TRUE(member.sim().RunUntilTrue([&] { return snapshot.has_value(); }, absl::Seconds(5)));
  EXPECT_FALSE(snapshot->ok());
  member.sim().RunFor(absl::Milliseconds(100));
  EXPECT_EQ(fs_.Files(), files);
  EXPECT_OK(member.failure);
  member.machine.image_padding = 0;
  EXPECT_TRUE(member.GrowsWithin(absl::Seconds(5)));
}

}  // namespace
}  // namespace ballast
