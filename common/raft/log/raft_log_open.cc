// SPDX-License-Identifier: Apache-2.0
// Making a log, and what a start reads before the core's first event.
#include <algorithm>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "common/base/status_macros.h"
#include "common/raft/log/raft_log.h"
#include "common/raft/storage/stored_log.h"
#include "common/types/error.h"

namespace ballast {
namespace {

std::string WalFolder(const RaftLogOptions& options) { return JoinPath(options.folder, "wal"); }

Wal::Options WalOptions(const RaftLogOptions& options, DiskReserve* reserve) {
  // A snapshot frees only whole segments.
  const uint64_t segment_bytes_max = std::max(2 * options.snapshot_log_bytes, MiB(2));
  return Wal::Options{.cluster_id = options.cluster_id,
                      .group = options.group.value(),
                      .salt = options.seed,
                      .segment_bytes = std::min(options.segment_bytes, segment_bytes_max),
                      .reserve = reserve};
}

// What stays costs space only.
void WarnIfNotRemoved(const absl::Status& status) {
  if (!status.ok()) {
    LogWarning("raft.snapshots_not_removed", {{"error", status.ToString()}});
  }
}

std::string ConfigurationOf(const ballast_craft* core) {
  size_t bytes = 0;
  const void* payload = ballast_craft_bootstrap_payload(core, &bytes);
  return std::string(static_cast<const char*>(payload), bytes);
}

// What the newest usable snapshot and the log make together.
enum class Fit {
  kKeepLog,  // the log goes on from the snapshot (or there is none)
  kDropLog,  // the snapshot was installed, the crash came before the log said so
};

absl::StatusOr<Fit> FitLogTo(const SnapshotStore::Found& found, const LogCache& log,
                             const std::string& configuration) {
  const std::string skipped =
      found.unusable.empty()
          ? ""
          : absl::StrCat("; unusable snapshots: ", absl::StrJoin(found.unusable, ", "));
  const uint64_t snapshot = found.newest.has_value() ? found.newest->id.index : 0;
  if (log.base_index() > snapshot) {
    return absl::DataLossError(absl::StrCat("the log begins at ", log.base_index() + 1,
                                            snapshot == 0
                                                ? std::string(" and there is no snapshot")
                                                : absl::StrCat(", the snapshot ends at ", snapshot),
                                            skipped));
  }
  const bool joined = configuration.empty();
  if (snapshot == 0) {
    if (log.last_index() == 0 ? !joined : log.At(1).type != EntryType::kChange) {
      return absl::DataLossError(absl::StrCat("the log has no configuration", skipped));
    }
  } else if (log.TermAt(snapshot) != found.newest->id.term) {
    if (!skipped.empty()) {
      // An older snapshot than the newest must not make the log forget what it acknowledged.
      return absl::DataLossError(
          absl::StrCat("the log does not reach snapshot ", snapshot, skipped));
    }
    return Fit::kDropLog;
  }
  if (!joined && log.Has(1) && *log.At(1).payload != configuration) {
    return MakeError(v1::REASON_WRONG_CLUSTER, "the log was formatted for other voters");
  }
  return Fit::kKeepLog;
}

// The only member of a group has nowhere to get an intact snapshot, so it takes one with damaged tables.
absl::StatusOr<SnapshotStore::Found> FindSnapshot(const RaftLogOptions& options,
                                                  SnapshotStore& snapshots, const LogCache& log,
                                                  const std::string& configuration) {
  ASSIGN_OR_RETURN(SnapshotStore::Found intact, snapshots.FindNewest());
  if (intact.unusable.empty() || FitLogTo(intact, log, configuration).ok()) return intact;
  ASSIGN_OR_RETURN(SnapshotStore::Found damaged, snapshots.FindSalvageable());
  if (FitLogTo(damaged, log, configuration).value_or(Fit::kDropLog) != Fit::kKeepLog) return intact;
  const auto members = ReadMembershipHistory(options, snapshots, damaged.newest, log);
  return members.ok() && members->latest().IsOnlyMember(options.self) ? damaged : intact;
}

}  // namespace

absl::Status RaftLog::Validate(const RaftLogOptions& options) {
  if (options.cluster_id.empty() || options.cluster_id.size() > kClusterIdBytesMax) {
    return InvalidArgument(
        absl::StrCat("a cluster id must have 1..", kClusterIdBytesMax, " bytes"));
  }
  const size_t voters = options.voters.size();
  if (voters != 1 && voters != 3 && voters != 5) {
    return InvalidArgument(absl::StrCat("a group must have 1, 3 or 5 voters, not ", voters));
  }
  if (options.joined && voters != 1) {
    return InvalidArgument("a spare is formatted with only its own node id");
  }
  if (options.heartbeat_interval < absl::Milliseconds(1) ||
      options.election_timeout < 2 * options.heartbeat_interval ||
      options.election_timeout > absl::Minutes(10)) {
    return InvalidArgument(
        "the election timeout must be at least two heartbeat intervals, each at least 1 ms");
  }
  if (options.inflight_entries_max == 0 || options.fetch_page_bytes == 0 ||
      options.fetch_page_bytes > kSnapshotPageBytesMax) {
    return InvalidArgument("transfer sizes must be positive and within their limits");
  }
  const ballast_craft_config config = CoreConfig(options);
  ballast_craft* core = ballast_craft_create(&config);
  if (core == nullptr) {
    return InvalidArgument("voter node ids must be distinct, nonzero and include this node");
  }
  ballast_craft_destroy(core);
  return absl::OkStatus();
}

ballast_craft_config RaftLog::CoreConfig(const RaftLogOptions& options) {
  ballast_craft_config config = {};
  config.id = options.self.value();
  std::vector<NodeId> voters = options.voters;
  std::sort(voters.begin(), voters.end());  // their order is part of log entry 1
  config.voter_count = std::min<size_t>(voters.size(), BALLAST_CRAFT_VOTERS_MAX);
  for (size_t i = 0; i < config.voter_count; ++i) {
    config.voters[i] = voters[i].value();
  }
  config.seed = static_cast<uint32_t>(options.seed ^ (options.seed >> 32)) +
                options.self.value() * 0x9E3779B9u;
  config.election_timeout_ms =
      static_cast<uint32_t>(absl::ToInt64Milliseconds(options.election_timeout));
  config.heartbeat_timeout_ms =
      static_cast<uint32_t>(absl::ToInt64Milliseconds(options.heartbeat_interval));
  config.install_timeout_ms =
      static_cast<uint32_t>(absl::ToInt64Milliseconds(options.install_timeout));
  config.inflight_entries_max = options.inflight_entries_max;
  return config;
}

std::string RaftLog::FormattedConfiguration(const RaftLogOptions& options) {
  const ballast_craft_config config = CoreConfig(options);
  const std::unique_ptr<ballast_craft, CoreDeleter> core(ballast_craft_create(&config));
  return options.joined ? std::string() : ConfigurationOf(core.get());
}

absl::Status RaftLog::Format(FileSystem& fs, const RaftLogOptions& options) {
  RETURN_IF_ERROR(Validate(options));
  RETURN_IF_ERROR(fs.CreateDir(options.folder));
  RETURN_IF_ERROR(fs.CreateDir(JoinPath(options.folder, "snapshot")));
  RETURN_IF_ERROR(fs.CreateDir(WalFolder(options)));
  RETURN_IF_ERROR(fs.SyncDir(options.folder));
  RETURN_IF_ERROR(fs.SyncDir(ParentPath(options.folder)));
  if (options.voters.size() > 1 || options.joined) {
    RETURN_IF_ERROR(RaftDisk::WriteVoter(fs, options.folder, VoterRecord(IncarnationOf(options))));
  }
  if (options.joined) {
    return Wal::Create(fs, WalFolder(options), WalOptions(options, nullptr),
                       {WalHard{.term = 1, .vote = 0}});
  }
  const LogEntry configuration{
      .term = 1,
      .type = EntryType::kChange,
      .payload = std::make_shared<const std::string>(FormattedConfiguration(options))};
  return Wal::Create(
      fs, WalFolder(options), WalOptions(options, nullptr),
      {WalHard{.term = 1, .vote = 0}, WalEntries{.first = 1, .entries = {configuration}}});
}

absl::Status RaftLog::Grow(FileSystem& fs, const RaftLogOptions& lone,
                           const RaftLogOptions& grown) {
  RETURN_IF_ERROR(Validate(lone));
  RETURN_IF_ERROR(Validate(grown));
  const auto disk_of = [&fs](const RaftLogOptions& options) {
    const ballast_craft_config config = CoreConfig(options);
    const std::unique_ptr<ballast_craft, CoreDeleter> core(ballast_craft_create(&config));
    return std::make_unique<RaftDisk>(fs, options.folder,
                                      SnapshotOwnerOf(options, ConfigurationOf(core.get())));
  };
  const std::unique_ptr<RaftDisk> before = disk_of(lone);
  const std::unique_ptr<RaftDisk> after = disk_of(grown);
  ASSIGN_OR_RETURN(SnapshotStore::Found found, before->snapshots.FindNewest());
  if (!found.newest.has_value()) {  // an earlier try has come so far
    ASSIGN_OR_RETURN(found, after->snapshots.FindNewest());
    if (found.newest.has_value()) {
      return absl::OkStatus();  // that was the last step
    }
  }
  WalReplay replay;
  ASSIGN_OR_RETURN(before->wal, Wal::Open(fs, WalFolder(lone), WalOptions(lone, nullptr), &replay));
  if (!found.newest.has_value() || replay.log().last_index() > found.newest->id.index) {
    return absl::FailedPreconditionError(
        absl::StrCat("the log in ", lone.folder, " has entries after its newest snapshot"));
  }
  const SnapshotId id = found.newest->id;
  RETURN_IF_ERROR(after->WriteVoter(VoterRecord(IncarnationOf(grown))));
  RETURN_IF_ERROR(before->wal->Write({WalReset{.index = id.index, .term = id.term}}));
  return after->CommitSnapshot(id, found.newest->files);
}

absl::StatusOr<StoredLog> RaftLog::ReadStored(FileSystem& fs, const RaftLogOptions& options) {
  RETURN_IF_ERROR(Validate(options));
  const std::string configuration = FormattedConfiguration(options);
  SnapshotStore snapshots(fs, JoinPath(options.folder, "snapshot"),
                          SnapshotOwnerOf(options, configuration));
  WalReplay replay;
  RETURN_IF_ERROR(Wal::Read(fs, WalFolder(options), WalOptions(options, nullptr), &replay));
  ASSIGN_OR_RETURN(const SnapshotStore::Found found,
                   FindSnapshot(options, snapshots, replay.log(), configuration));
  ASSIGN_OR_RETURN(const Fit fit, FitLogTo(found, replay.log(), configuration));
  StoredLog stored;
  stored.snapshot = found.newest;
  stored.term = replay.term();
  stored.log = replay.TakeLog();
  if (fit == Fit::kDropLog) {
    stored.log.Reset(found.newest->id.index, found.newest->id.term);
  }
  ASSIGN_OR_RETURN(stored.members,
                   ReadMembershipHistory(options, snapshots, found.newest, stored.log));
  return stored;
}

void RaftLog::GiveTables(const RaftLogOptions& options, RaftDisk& disk, StateMachine& machine) {
  disk.tables = std::make_shared<store::TableDirectory>(
      disk.fs,
      store::TableDirectory::Options{.path = JoinPath(options.folder, "snapshot"),
                                     .seed = options.seed ^ (uint64_t{options.self.value()} << 48),
                                     .reserve = disk.shared_reserve,
                                     .reserve_kept_bytes = options.segment_bytes / 8,
                                     .repair = options.repair_table});
  machine.UseTables(disk.tables);
}

// Images that hold objects take long to load into a database.
absl::Status RaftLog::RestoreSnapshot(SnapshotStore& snapshots, const SnapshotManifest& manifest) {
  constexpr absl::Duration kProgressInterval = absl::Seconds(2);
  SteadyTime next_progress = clock_.SteadyNow() + kProgressInterval;
  machine_.Reset();
  for (size_t i = 0; i < manifest.files.size(); ++i) {
    const SnapshotFile& file = manifest.files[i];
    if (store::IsTableName(file.name)) {
      continue;
    }
    ASSIGN_OR_RETURN(const std::string image, snapshots.ReadImage(manifest.id, file));
    RETURN_IF_ERROR(RestoreImage(file.name, image));
    if (clock_.SteadyNow() >= next_progress) {
      next_progress = clock_.SteadyNow() + kProgressInterval;
      LogWarning("raft.loading_snapshot", {{"group", options_.group.value()},
                                           {"percent", 100 * (i + 1) / manifest.files.size()}});
    }
  }
  return absl::OkStatus();
}

absl::StatusOr<RaftLog::Recovered> RaftLog::Recover(FileSystem& fs, const RaftLogOptions& options,
                                                    const std::string& configuration) {
  ASSIGN_OR_RETURN(const bool formatted, fs.Exists(WalFolder(options)));
  if (!formatted) {
    return absl::NotFoundError(absl::StrCat(options.folder, " is not formatted"));
  }
  Recovered recovered;
  recovered.disk = std::make_unique<RaftDisk>(
      fs, options.folder, SnapshotOwnerOf(options, configuration),
      [&fs, mark = options.mark_membership_format] { return mark ? mark(fs) : absl::OkStatus(); });
  SnapshotStore& snapshots = recovered.disk->snapshots;
  ASSIGN_OR_RETURN(recovered.disk->wal,
                   Wal::Open(fs, WalFolder(options), WalOptions(options, &recovered.disk->reserve),
                             &recovered.replay));
  ASSIGN_OR_RETURN(const SnapshotStore::Found found,
                   FindSnapshot(options, snapshots, recovered.replay.log(), configuration));
  for (const std::string& reason : found.unusable) {
    LogWarning("raft.snapshot_unusable", {{"reason", reason}});
  }
  ASSIGN_OR_RETURN(const Fit fit, FitLogTo(found, recovered.replay.log(), configuration));

  ASSIGN_OR_RETURN(const bool has_record, fs.Exists(JoinPath(options.folder, "voter")));
  if (has_record || options.voters.size() > 1 || options.joined) {
    ASSIGN_OR_RETURN(recovered.voter, recovered.disk->ReadVoter());
  } else {  // formatted as a lone voter, which is the first directory of its node id
    recovered.voter.incarnation = 1;
    recovered.voter.entered = true;
  }
  const LogCache no_entries;
  const LogCache& entries = fit == Fit::kDropLog ? no_entries : recovered.replay.log();
  ASSIGN_OR_RETURN(recovered.members,
                   ReadMembershipHistory(options, snapshots, found.newest, entries));
  LogEnd end{.term = entries.TermAt(entries.last_index()), .index = entries.last_index()};
  if (fit == Fit::kDropLog) {
    end = {.term = found.newest->id.term, .index = found.newest->id.index};
  }

  GiveTables(options, *recovered.disk, machine_);
  recovered.disk->tables->SetSoleCopy(recovered.members.latest().IsOnlyMember(options.self));
  if (found.has_damaged_table) recovered.disk->tables->ReportDamage();
  // Removing the tables that compactions have left can take longer than the rest of a start.
  constexpr uint64_t kAmpleFreeBytes = GiB(8);
  const auto is_table = [](const SnapshotFile& file) { return store::IsTableName(file.name); };
  const bool removes_later =
      found.newest.has_value() &&
      std::any_of(found.newest->files.begin(), found.newest->files.end(), is_table) &&
      fs.Space(options.folder).value_or(SpaceInfo()).free_bytes >= kAmpleFreeBytes;
  std::vector<WalRecord> records;
  if (found.newest.has_value()) {
    // A killed process may have left the name of the manifest unsynced.
    RETURN_IF_ERROR(fs.SyncDir(JoinPath(options.folder, "snapshot")));
    recovered.snapshot = found.newest->id;
    recovered.files = found.newest->files;
    if (found.unusable.empty() && !removes_later) {  // a killed conversion may have filled the disk
      WarnIfNotRemoved(snapshots.RemoveUnnamedTables());
    }
    RETURN_IF_ERROR(RestoreSnapshot(snapshots, *found.newest));
    if (fit == Fit::kDropLog) {
      records.emplace_back(
          WalReset{.index = found.newest->id.index, .term = found.newest->id.term});
      if (recovered.replay.term() < found.newest->id.term) {
        records.insert(records.begin(), WalHard{.term = found.newest->id.term, .vote = 0});
      }
    }
  }
  if (found.unusable.empty() && removes_later) {
    ++removing_;  // Open begins it, ahead of any other work on snapshots
  } else if (found.unusable.empty()) {
    WarnIfNotRemoved(recovered.disk->RemoveSnapshotsBut({recovered.snapshot}));
  }
  if (options.migrate_directory) {
    RETURN_IF_ERROR(recovered.disk->reserve.Spend(RaftDisk::kFileOverheadBytes,
                                                  [&] { return options.migrate_directory(fs); }));
  }
  if (recovered.members.latest().IsLoneVoter(options.self) && recovered.voter.entered &&
      end >= recovered.voter.floor) {
    // The core of a lone voter never raises its term; without this an entry lost in a crash could
    // be replaced by another one of the same index and term.
    const uint64_t term = std::max(recovered.replay.term(), recovered.snapshot.term);
    records.emplace_back(WalHard{.term = term + 1, .vote = 0});
  }
  if (!records.empty()) {
    RETURN_IF_ERROR(recovered.disk->wal->Write(records));
    for (const WalRecord& record : records) {
      RETURN_IF_ERROR(recovered.replay.Apply(record));
    }
  }
  return recovered;
}

absl::StatusOr<std::unique_ptr<RaftLog>> RaftLog::Open(RaftLogOptions options, Clock& clock,
                                                       Executor& owner, Executor& disk,
                                                       Executor& snapshots, FileSystem& fs,
                                                       RaftTransport& transport,
                                                       StateMachine& machine) {
  RETURN_IF_ERROR(Validate(options));
  auto log = std::unique_ptr<RaftLog>(new RaftLog(FitToDisk(fs, std::move(options)), clock, owner,
                                                  disk, snapshots, transport, machine));
  ASSIGN_OR_RETURN(Recovered recovered,
                   log->Recover(fs, log->options_, FormattedConfiguration(log->options_)));
  log->disk_ = std::move(recovered.disk);
  log->wal_syncs_ = log->disk_->wal->syncs();
  log->snapshot_ = recovered.snapshot;
  log->CountSnapshotBytes(recovered.files);
  log->core_term_ = recovered.replay.term();
  log->vote_ = recovered.replay.vote();
  log->voter_ = recovered.voter;
  log->members_ = std::move(recovered.members);
  if (const auto moved = MovedLoneAddress(log->options_, log->members())) {
    log->members_.OverrideAddress(log->options_.self, *moved);
    log->address_unlogged_ = log->members().version > kFormattedVersion;
  }
  log->log_ = recovered.replay.TakeLog();
  log->applied_ = log->committed_ = recovered.snapshot.index;
  log->PostToOwner([raw = log.get()] {
    raw->transport_.SetReceiver(
        [raw](NodeId from, const std::string& bytes) { raw->OnEnvelope(from, bytes); });
    if (std::exchange(raw->removing_, 0) > 0) raw->RemoveOldSnapshots();
    raw->RoomTimer();
    raw->MembersChanged(raw->members().AddressOf(raw->options_.self));
    if (raw->voter_.entered) {
      raw->Begin();
    } else {
      raw->BeginEntry();
    }
  });
  return log;
}

void RaftLog::Begin() {
  begun_ = true;
  std::vector<ballast_craft_meta> metas;
  for (uint64_t i = log_.base_index() + 1; i <= log_.last_index(); ++i) {
    metas.push_back({log_.At(i).term, static_cast<uint8_t>(log_.At(i).type)});
  }
  reports_.Restart(log_.last_index());
  TellCoreMembers();
  TellRoutes();
  ballast_craft_update update;
  const int result =
      ballast_craft_start(core_.get(), NowMs(), core_term_, vote_, snapshot_.index, snapshot_.term,
                          log_.base_index() + 1, metas.data(), metas.size(), &update);
  Took(result, update, {});
}

}  // namespace ballast
