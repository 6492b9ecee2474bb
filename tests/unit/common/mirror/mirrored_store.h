// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "common/base/check.h"
#include "common/base/log.h"
#include "common/base/status_macros.h"
#include "common/mirror/layout.h"
#include "common/mirror/mirror.h"
#include "common/raft/log/member_log.h"
#include "common/raft/log/raft_log.h"
#include "common/raft/storage/member_folder.h"
#include "tests/support/mem_file_system.h"
#include "tests/support/set_machine.h"
#include "tests/support/sim_scheduler.h"

namespace ballast::mirror {

using Paths = std::vector<std::string>;

// A real log on a mirror of disks in memory, and the writes that it has acknowledged. Begins as a
// store with one unmirrored copy on /a, beside the empty disks /b, /c and /d.
class MirroredStore {
 public:
  MirroredStore() {
    SetLogLevel(LogLevel::kError);
    for (const char* disk : {"/a", "/b", "/c", "/d"}) CHECK(EnsureDirectory(fs, disk).ok());
    for (const char* service : kServices) {
      const MemberIdentity identity{service,    kCluster,  1,
                                    GroupId(1), NodeId(1), {{NodeId(1), "host:1"}}};
      CHECK(FormatMemberFolder(fs, JoinPath("/a", service), identity, [&](const std::string& log) {
              return RaftLog::Format(fs, LogOptions(log));
            }).ok());
    }
  }

  // Fails if an acknowledged write is missing.
  absl::Status Start(const Paths& disks, std::optional<absl::Duration> timeout = std::nullopt) {
    Kill();
    ASSIGN_OR_RETURN(
        mirror, Mirror::Open(
                    fs, {.disks = disks, .seed = ++seed_, .timeout = timeout, .witness = witness}));
    return OpenLog(mirror->file_system(), mirror->root());
  }

  // As ballastd --degraded does.
  absl::Status StartEvenIfStale(const Paths& disks) {
    Kill();
    ASSIGN_OR_RETURN(
        mirror,
        Mirror::Open(
            fs, {.disks = disks, .seed = ++seed_, .timeout = std::nullopt, .accept_stale = true}));
    return OpenLog(mirror->file_system(), mirror->root());
  }

  // As ballastd does, with or without --metadata.
  absl::Status StartWithMetadata(const Paths& disks, const std::optional<Paths>& named,
                                 bool degraded = false) {
    Kill();
    MirrorOptions options{.disks = disks, .seed = ++seed_, .timeout = std::nullopt};
    ASSIGN_OR_RETURN(options.metadata, ChooseMetadataDirectories(fs, disks, named, degraded));
    for (const MetadataDirectory& directory : options.metadata) {
      if (directory.is_new()) RETURN_IF_ERROR(EnsureDirectory(fs, directory.place.path));
    }
    ASSIGN_OR_RETURN(mirror, Mirror::Open(fs, options));
    return OpenLog(mirror->file_system(), mirror->root());
  }

  // As the separate master program does.
  absl::Status StartWithoutMirror(const std::string& disk) {
    Kill();
    return OpenLog(fs, disk);
  }

  void Kill() {
    process_.reset();
    mirror.reset();
  }

  void Maintain(uint32_t replicas, std::map<std::string, Intent> intents = {}) {
    mirror->Maintain({.replicas = replicas, .intents = std::move(intents)});
  }

  // Gives the master an empty log. The writes so far may then be gone.
  absl::Status ReplaceMaster() {
    acknowledged.clear();
    const auto format = [this](FileSystem& files, const std::string& directory) {
      const MemberIdentity identity{"master",   kCluster,  1,
                                    GroupId(1), NodeId(1), {{NodeId(1), "host:2"}}};
      return FormatMemberFolder(files, directory, identity, [&](const std::string& log) {
        return RaftLog::Format(files, LogOptions(log));
      });
    };
    RETURN_IF_ERROR(mirror->ReplaceMaster(format, [this] { process_.reset(); }));
    return OpenLog(mirror->file_system(), mirror->root());
  }

  // Whether all were acknowledged.
  bool Write(int count = 1) {
    for (int i = 0; i < count; ++i) {
      const auto result = std::make_shared<std::optional<bool>>();
      process_->log->Propose(testing::SetMachine::Add(++last_id_, 900),
                             [result](const auto& applied) { *result = applied.ok(); });
      if (!Await(*result)) return false;
      acknowledged.push_back(last_id_);
    }
    return true;
  }

  bool Snapshot() {
    const auto result = std::make_shared<std::optional<bool>>();
    process_->log->TakeSnapshot([result](const absl::Status& status) { *result = status.ok(); });
    const bool taken = Await(*result);
    process_->sim.RunFor(absl::Milliseconds(50));
    return taken;
  }

  Paths Members() const {
    Paths members;
    for (const DiskState& disk : mirror->states()) {
      if (disk.role == Role::kMember) members.push_back(disk.path);
    }
    return members;
  }

  testing::MemFileSystem fs;
  EpochWitness witness;  // for Start
  std::unique_ptr<Mirror> mirror;
  std::vector<uint64_t> acknowledged;

 private:
  static constexpr char kCluster[] = "0a0a0a0a-0000-4000-8000-000000000001";

  struct Process {
    testing::SimScheduler sim{1};
    std::unique_ptr<Executor> owner = sim.MakeExecutor();
    std::unique_ptr<Executor> disk = sim.MakeExecutor(absl::Milliseconds(1));
    LoopbackTransport transport;
    testing::SetMachine machine;
    absl::Status failure;
    std::unique_ptr<MemberFolder> folder;
    std::unique_ptr<RaftLog> log;
  };

  RaftLogOptions LogOptions(const std::string& directory) {
    RaftLogOptions options;
    options.cluster_id = kCluster;
    options.group = GroupId(1);
    options.self = NodeId(1);
    options.voters = {NodeId(1)};
    options.folder = directory;
    options.seed = ++seed_;
    options.segment_bytes = 4096;
    options.trailing_entries_max = 1;
    return options;
  }

  absl::Status OpenLog(FileSystem& files, const std::string& root) {
    process_ = std::make_unique<Process>();
    Process& p = *process_;
    RETURN_IF_ERROR(MemberFolder::Open(files, JoinPath(root, "shardctl"), "shardctl").status());
    ASSIGN_OR_RETURN(p.folder, MemberFolder::Open(files, JoinPath(root, "master"), "master"));
    RaftLogOptions options = LogOptions(p.folder->log_folder());
    options.on_failure = [&p](const absl::Status& status) { p.failure = status; };
    ASSIGN_OR_RETURN(p.log, RaftLog::Open(std::move(options), p.sim, *p.owner, *p.disk, *p.disk,
                                          files, p.transport, p.machine));
    p.sim.RunFor(absl::Milliseconds(100));
    RETURN_IF_ERROR(p.failure);
    for (const uint64_t id : acknowledged) {
      if (!p.machine.Has(id)) return absl::InternalError(absl::StrCat("write ", id, " is lost"));
    }
    return absl::OkStatus();
  }

  bool Await(const std::optional<bool>& result) {
    process_->sim.RunUntilTrue([&] { return result.has_value() || !process_->failure.ok(); },
                               absl::Seconds(10));
    return result.value_or(false);
  }

  uint64_t seed_ = 0;
  uint64_t last_id_ = 0;
  std::unique_ptr<Process> process_;
};

}  // namespace ballast::mirror
