// SPDX-License-Identifier: Apache-2.0
#include <memory>
#include <string>

#include "absl/synchronization/notification.h"
#include "common/env/executor.h"
#include "common/raft/log/member_log.h"
#include "common/raft/log/raft_log.h"
#include "common/store/rocks_store.h"
#include "gtest/gtest.h"
#include "tests/support/mem_file_system.h"
#include "tests/support/scaled.h"
#include "tests/support/status_matchers.h"
#include "tests/unit/services/master/metadata/machine_fixture.h"

// The real log and the real database, on a disk that fails at each operation in turn and loses power.

namespace ballast::master {
namespace {

constexpr int kKeys = 12;

class TaskCounter final : public Executor {
 public:
  void Post(Task task) override {
    ++posted;
    thread_->Post(std::move(task));
  }
  TimerId RunAfter(absl::Duration delay, Task task) override {
    return thread_->RunAfter(delay, std::move(task));
  }
  void Cancel(TimerId id) override { thread_->Cancel(id); }

  std::atomic<int> posted{0};

 private:
  const std::unique_ptr<Executor> thread_ = MakeThreadExecutor("snapshots");
};

class LoneMaster {
 public:
  static RaftLogOptions Options(uint64_t seed, FeatureLevel level) {
    RaftLogOptions options;
    options.cluster_id = "test";
    options.group = GroupId(1);
    options.self = NodeId(1);
    options.voters = {NodeId(1)};
    options.folder = "/log";
    options.seed = seed;
    options.segment_bytes = KiB(256);
    options.feature_level_supported = level;
    options.waits_for_room = false;
    return options;
  }

  LoneMaster(FileSystem& fs, uint64_t seed, FeatureLevel level, uint32_t shards = 1)
      : machine_(GroupId(1), shards, level > 3 ? store::RocksOpener(KiB(96)) : nullptr) {
    RaftLogOptions options = Options(seed, level);
    options.on_failure = [this](const absl::Status&) { failed_ = true; };
    auto log =
        RaftLog::Open(options, RealClock(), *owner_, *disk_, *snapshots_, fs, transport_, machine_);
    status_ = log.status();
    if (!log.ok()) return;
    log_ = *std::move(log);
    for (bool ready = false; !ready && !failed_;) {
      RunAndWait(*owner_, [&] {
        ready = log_->state().role == ReplicatedLog::Role::kLeader &&
                log_->state().feature_level == level;
      });
    }
  }
  ~LoneMaster() {
    RunAndWait(*owner_, [this] { log_.reset(); });
    disk_.reset();
    snapshots_.reset();
    owner_.reset();
  }

  const absl::Status& status() const { return status_; }
  int snapshot_tasks() const { return snapshots_->posted; }

  bool Propose(const mlog::Command& command) {
    mlog::Entry entry;
    *entry.add_commands() = command;
    return Await([&](auto done) {
      log_->Propose(entry.SerializeAsString(), [done](const auto& result) { done(result.ok()); });
    });
  }
  bool Snapshot() {
    return Await([&](auto done) {
      log_->TakeSnapshot([done](const absl::Status& status) { done(status.ok()); });
    });
  }
  std::string Value(const std::string& key) {
    std::string value;
    RunAndWait(*owner_, [&] {
      if (const auto found = machine_.FindObject(key); found.ok()) {
        value = std::string((*found)->inline_data());
      }
    });
    return value;
  }

 private:
  template <typename Start>
  bool Await(Start start) {
    if (log_ == nullptr) return false;
    absl::Notification ended;
    bool succeeded = false;
    owner_->Post([&] {
      start([&](bool ok) {
        succeeded = ok;
        ended.Notify();
      });
    });
    ended.WaitForNotification();
    return succeeded;
  }

  std::unique_ptr<Executor> owner_ = MakeThreadExecutor("owner");
  std::unique_ptr<Executor> disk_ = MakeThreadExecutor("disk");
  std::unique_ptr<TaskCounter> snapshots_ = std::make_unique<TaskCounter>();
  LoopbackTransport transport_;
  MasterMachine machine_;
  std::atomic<bool> failed_{false};
  absl::Status status_;
  std::unique_ptr<RaftLog> log_;
};

TEST(CheckpointTurnsTest, SmallImagesAreWrittenTogether) {
  constexpr uint32_t kImages = 256;
  testing::MemFileSystem fs;
  ASSERT_OK(RaftLog::Format(fs, LoneMaster::Options(1, kFeatureLevelSupported)));
  {
    LoneMaster master(fs, 1, kFeatureLevelSupported, kImages);
    mlog::Command configure;
    configure.mutable_apply_configuration()->set_version(1);
    configure.mutable_apply_configuration()->mutable_shard_owner()->Resize(kImages, 1);
    ASSERT_TRUE(master.Propose(configure));
    ASSERT_TRUE(master.Snapshot());
    EXPECT_GT(fs.List("/log/snapshot").value().size(), kImages);
    EXPECT_LT(master.snapshot_tasks(), 100);
  }
  EXPECT_OK(LoneMaster(fs, 2, kFeatureLevelSupported, kImages).status());
}

// Write n goes to key n % kKeys.
struct Writes {
  static std::string Key(int n) { return absl::StrCat("k", n % kKeys); }
  static std::string Value(int n) { return absl::StrCat(n, std::string(4000, 'v')); }

  bool Add(LoneMaster& master, int count) {
    for (; count > 0; --count, ++acknowledged) {
      if (!master.Propose(commands.PutCommand(Key(acknowledged), Value(acknowledged))))
        return false;
    }
    return true;
  }
  void Check(LoneMaster& master) const {
    for (int n = acknowledged - kKeys; n < acknowledged; ++n) {
      const std::string value = master.Value(Key(n));
      const bool in_flight = n == acknowledged - kKeys && value == Value(acknowledged);
      ASSERT_TRUE(value == Value(n) || in_flight) << "write " << n << " of " << acknowledged;
    }
  }

  TestMachine commands;
  int acknowledged = 0;
};

// Leaves a snapshot of whole images, and entries after it.
void WriteAtLevel3(FileSystem& fs, Writes& writes) {
  ASSERT_OK(RaftLog::Format(fs, LoneMaster::Options(1, 3)));
  LoneMaster master(fs, 1, 3);
  mlog::Command open;
  open.mutable_open_session();
  ASSERT_TRUE(master.Propose(Configuration(1, {1})) && master.Propose(open));
  ASSERT_TRUE(writes.Add(master, kKeys) && master.Snapshot() && writes.Add(master, 2));
}

int CountTables(const testing::MemFileSystem& fs) {
  const std::vector<std::string> files = fs.Files();
  return std::count_if(files.begin(), files.end(),
                       [](const std::string& path) { return absl::StrContains(path, "/table-"); });
}

TEST(DatabaseCrashTest, ConversionCheckpointsAndCompactionsSurviveACrashAtEveryOperation) {
  uint64_t point = 0;
  for (bool completed = false; !completed && !HasFailure();) {
    point += testing::Scaled(11, 1);
    SCOPED_TRACE(point);
    testing::MemFileSystem fs;
    Rng rng(point);
    Writes writes;
    WriteAtLevel3(fs, writes);
    ASSERT_EQ(CountTables(fs), 0);
    fs.FailAfter(point);
    {
      LoneMaster master(fs, 2, kFeatureLevelSupported);
      for (int round = 0; round < 2 && writes.Add(master, 5) && master.Snapshot(); ++round) {
      }
    }
    if (!fs.failed()) {
      EXPECT_GT(CountTables(fs), 0);
      completed = true;
    }
    fs.Crash(&rng);
    LoneMaster master(fs, 3, kFeatureLevelSupported);
    ASSERT_OK(master.status());
    writes.Check(master);
    EXPECT_TRUE(master.Snapshot());
  }
  EXPECT_GT(point, 80u);
}

}  // namespace
}  // namespace ballast::master
