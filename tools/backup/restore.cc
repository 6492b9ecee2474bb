// SPDX-License-Identifier: Apache-2.0
#include "tools/backup/restore.h"

#include <algorithm>
#include <map>
#include <optional>
#include <set>
#include <utility>

#include "absl/algorithm/container.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "client/records/kinds.h"
#include "common/base/status_macros.h"
#include "common/raft/level_rules.h"
#include "common/raft/log_import.h"
#include "common/security/key_files.h"
#include "common/security/security_directory.h"
#include "common/types/node_addresses.h"
#include "common/types/reserved_keys.h"
#include "services/master/leader/registry_file.h"
#include "services/master/metadata/group_image.h"
#include "services/master/metadata/master_machine.h"
#include "services/master/metadata/restore_sessions.h"
#include "tools/backup/converted_chunks.h"
#include "tools/backup/disk_survey.h"
#include "tools/backup/install.h"
#include "tools/backup/merged_groups.h"
#include "tools/backup/restore_authority.h"
#include "tools/backup/restore_host.h"
#include "tools/backup/restore_keys.h"
#include "tools/backup/shard_rebase.h"
#include "tools/backup/verify.h"

namespace ballast::backup {
namespace {

// Between the machine that took the backup and this one.
constexpr absl::Duration kClockSkewMax = absl::Minutes(5);

// The chunks that cannot be read from the disks in any layout.
std::set<uint64_t> MissingChunks(ConvertedChunks& search, const DiskSurvey& survey,
                                 const master::Shard& shard) {
  const std::map<uint64_t, master::LostChunk> lost =
      master::FindLostChunks(shard.chunks(), 1, ChunkHandle::kSequenceMax, [&](uint64_t sequence) {
        return survey.chunks.Count(shard.id(), sequence - 1, sequence) > 0;
      });
  const std::set<uint64_t> converted = search.Find(shard, lost);
  std::set<uint64_t> missing;
  for (const auto& [sequence, chunk] : lost) {
    if (!converted.contains(sequence)) missing.insert(sequence);
  }
  return missing;
}

void NoteAccessKey(absl::string_view key, RestoreReport& report) {
  const client::RecordKind* const kind = client::KindOfRecord(key);
  if (kind != nullptr && kind->secrets == client::RecordKind::Secrets::kAccessKey &&
      !master::IsReplacedByRestore(key)) {
    report.access_keys.emplace(key.substr(kAccessKeysPrefix.size()));
  }
}

// `survey` is null if the disks say nothing about the chunks.
void ReportShard(ConvertedChunks& search, const master::Shard& shard, const DiskSurvey* survey,
                 RestoreReport& report) {
  const ChunkInventory* const chunks = survey == nullptr ? nullptr : &survey->chunks;
  const std::set<uint64_t> missing =
      survey == nullptr ? std::set<uint64_t>() : MissingChunks(search, *survey, shard);
  const auto present = [&](const master::Run& run) {
    return missing.lower_bound(run.first) == missing.lower_bound(run.end());
  };
  shard.objects().Scan("", "", [&](const master::ObjectRecord& object) {
    if (!IsReservedKey(object.key())) ++report.objects;
    NoteAccessKey(object.key(), report);
    if (!absl::c_all_of(object.chunks(), present)) report.missing_objects.emplace(object.key());
    return true;
  });
  shard.versions().records().Scan("", "", [&](const master::ObjectRecord& version) {
    if (!absl::c_all_of(version.chunks(), present)) {
      report.missing_objects.insert(master::VersionLabel(version.key(), version.version_id()));
    }
    return true;
  });
  if (chunks == nullptr) return;
  report.newer_chunks += chunks->Count(shard.id(), shard.allocated_mark());
  for (const auto& [id, spare] : shard.drafts().spares()) {
    const master::Run& run = spare.allocated().front();
    report.newer_chunks += chunks->Count(shard.id(), run.first - 1, run.end() - 1);
  }
}

bool IsAbsent(const v1::RegisteredServer& server, const std::vector<Disk>& disks) {
  return server.state() != v1::SERVER_STATE_REMOVED &&
         absl::c_none_of(disks,
                         [&](const Disk& disk) { return disk.server_id == server.server_id(); });
}

v1::Registry WithoutAbsentServers(const v1::Registry& registry, const std::vector<Disk>& disks) {
  v1::Registry present = registry;
  present.clear_servers();
  for (const v1::RegisteredServer& server : registry.servers()) {
    if (!IsAbsent(server, disks)) *present.add_servers() = server;
  }
  return present;
}

void ReportAbsentServers(const BackupContents& contents, const std::vector<Disk>& disks,
                         RestoreReport& report) {
  const auto machine_of = [&](const std::string& server_id) {
    const auto machine = contents.machines.find(server_id);
    return machine == contents.machines.end() ? "" : machine->second;
  };
  for (const v1::RegisteredServer& server : contents.registry.servers()) {
    if (!IsAbsent(server, disks)) continue;
    const std::string name = server.name().empty() ? server.address() : server.name();
    report.absent_servers.push_back(name);
    const std::string machine = machine_of(server.server_id());
    const auto is_here = [&](const Disk& disk) { return machine_of(disk.server_id) == machine; };
    if (machine.empty()) {
      report.absent_places.push_back(name);
    } else if (contents.nodes.size() <= 1 || absl::c_any_of(disks, is_here)) {
      report.absent_places.push_back(absl::StrCat(name, " on ", machine));
    }
  }
}

// At the backup, or since.
bool HasOtherMachines(FileSystem& fs, const BackupContents& contents,
                      const std::vector<std::string>& disks) {
  return contents.nodes.size() > 1 || absl::c_any_of(disks, [&](const std::string& disk) {
           const auto found = security::SecurityStore::Open(
               fs, {JoinPath(disk, security::kSecurityDirectoryName)});
           return found.ok() && (*found)->Get().controllers.size() > 1;
         });
}

// Later steps take an unreadable directory for a damaged one, and would forget its revocations.
absl::Status CheckKeysAreUnlocked(FileSystem& fs, const RestoreOptions& options) {
  for (const std::string& disk : options.disks) {
    const auto keys =
        security::SecurityStore::Open(fs, {JoinPath(disk, security::kSecurityDirectoryName)});
    if (security::IsLockedFileError(keys.status())) return keys.status();
  }
  return absl::OkStatus();
}

absl::Status CheckRestorable(const BackupContents& contents, const std::vector<Disk>& disks,
                             const RestoreOptions& options) {
  const absl::Time created =
      absl::FromUnixMillis(static_cast<int64_t>(contents.header.created_unix_ms()));
  if (options.now + kClockSkewMax < created) {
    return absl::FailedPreconditionError(
        absl::StrCat("the system clock is behind the backup, which was taken at ",
                     absl::FormatTime(created, absl::UTCTimeZone()), "; set the clock first"));
  }
  if (!options.separate && contents.groups[1].group_id() != 1) {
    return absl::FailedPreconditionError(
        "the backup has no master group 1, which ballastd needs; restore it with --separate");
  }
  for (const Disk& disk : disks) {
    if (disk.has_metadata && !disk.interrupted && !options.force) {
      return absl::FailedPreconditionError(absl::StrCat(
          disk.path,
          " already holds metadata, which may be newer than the backup; --force moves it aside"));
    }
  }
  return absl::OkStatus();
}

// Prefers a disk that is known to be the store's: an empty directory may be a bare mount point.
absl::StatusOr<std::string> ChooseHome(const std::vector<Disk>& disks,
                                       const RestoreOptions& options) {
  for (const Disk& disk : disks) {
    if (!disk.server_id.empty()) return disk.path;
  }
  if (options.separate || options.force) return disks.front().path;
  return absl::FailedPreconditionError(
      "none of the directories is a disk of this store; check that the disks are mounted, or use "
      "--force to restore without them (--separate for a cluster of the separate programs)");
}

MemberIdentity IdentityOf(const format::Header& header, const format::Group& group) {
  MemberIdentity identity;
  identity.service = group.group_id() == 0 ? "shardctl" : "master";
  identity.cluster_id = header.cluster_id();
  identity.shard_count = header.shard_count();
  identity.group = GroupId(group.group_id());
  identity.node = NodeId(group.node_id());
  identity.voters = {{identity.node, group.address()}};
  return identity;
}

using Rebase = absl::FunctionRef<absl::StatusOr<std::string>(ShardId, absl::string_view image)>;

// What the restore changes in the images.
struct ImageChanges {
  Rebase rebase;
  absl::FunctionRef<absl::StatusOr<std::string>(absl::string_view image)> controller;
  Host host;
  bool drops_group_image = false;  // so its shards cannot refer to the rules there
};

absl::Status CopyImages(BackupReader& reader, GroupId group, const std::vector<GroupId>& owners,
                        const ImageChanges& changes, ImageSink sink) {
  std::map<std::string, ShardId> owned;
  for (uint32_t shard = 0; shard < owners.size(); ++shard) {
    if (owners[shard] == group) owned[master::ShardImageName(ShardId(shard))] = ShardId(shard);
  }
  std::shared_ptr<const master::SharedRules> rules;
  return reader.ReadImages([&](const std::string& name, absl::string_view image) -> absl::Status {
    if (group.value() == 0) {
      ASSIGN_OR_RETURN(const std::string settled, changes.controller(image));
      return sink(name, settled);
    }
    if (!absl::StartsWith(name, "shard-")) {
      ASSIGN_OR_RETURN(const master::GroupImage read, master::ReadGroupImage(image));
      rules = read.rules;
    }
    const auto shard = owned.find(name);
    if (shard == owned.end()) return sink(name, image);
    ASSIGN_OR_RETURN(const std::string rebased, changes.rebase(shard->second, image));
    ASSIGN_OR_RETURN(master::Shard::Imported imported,
                     master::Shard::Import(shard->second, reader.header().shard_count(), rebased,
                                           nullptr, /*of_checkpoint=*/false, rules));
    if (!changes.drops_group_image || !imported.stamp.shares_rules) return sink(name, rebased);
    imported.stamp.shares_rules = false;
    return sink(name, imported.shard.BeginImage(imported.stamp)->Next(std::string::npos));
  });
}

absl::Status BuildGroup(FileSystem& fs, const std::string& staging, const format::Header& header,
                        const format::Group& group, const Host& host,
                        absl::FunctionRef<absl::Status(ImageSink)> write_images) {
  return FormatMemberFromImages(
      fs, JoinPath(staging, GroupDirectoryName(group.group_id())),
      IdentityOf(header, GroupOnHost(group, host)), SnapshotId{group.applied_index(), group.term()},
      [&](ImageSink sink) -> absl::Status {
        RETURN_IF_ERROR(sink(kLevelImageName, EncodeLevelRecord(std::max(group.feature_level(),
                                                                         kFeatureLevelBase))));
        return write_images(sink);
      });
}

absl::Status BuildGroups(FileSystem& fs, const std::string& staging, BackupReader& reader,
                         const std::vector<GroupId>& owners, const ImageChanges& changes) {
  while (true) {
    ASSIGN_OR_RETURN(const std::optional<format::Group> group, reader.NextGroup());
    if (!group.has_value()) return absl::OkStatus();
    RETURN_IF_ERROR(
        BuildGroup(fs, staging, reader.header(), *group, changes.host, [&](ImageSink sink) {
          return CopyImages(reader, GroupId(group->group_id()), owners, changes, sink);
        }));
  }
}

// The one master gets the controller's node, which in the backup need not be a member of group 1.
std::vector<format::Group> MergedGroups(const std::vector<format::Group>& groups) {
  std::vector<format::Group> merged = {groups[0], groups[1]};
  merged[1].set_node_id(groups[0].node_id());
  merged[1].set_address(WithPortOffset(groups[0].address(), kMasterPortOffset));
  for (const format::Group& group : groups) {
    merged[1].set_feature_level(std::max(merged[1].feature_level(), group.feature_level()));
  }
  return merged;
}

// As BuildGroups, for the two groups of MergedGroups.
absl::Status BuildMergedGroups(FileSystem& fs, const std::string& staging, BackupReader& reader,
                               const BackupContents& contents, const ImageChanges& changes) {
  GroupMerger merger;
  const auto copy_next_group = [&](ImageSink sink) -> absl::Status {
    ASSIGN_OR_RETURN(const std::optional<format::Group> group, reader.NextGroup());
    if (!group.has_value()) return absl::DataLossError("the backup has changed while it was read");
    const uint32_t id = group->group_id();
    std::set<std::string> rebased;
    const auto merge_shard = [&](ShardId shard,
                                 absl::string_view image) -> absl::StatusOr<std::string> {
      rebased.insert(master::ShardImageName(shard));
      ASSIGN_OR_RETURN(const std::string merged, merger.MergeShard(image));
      return changes.rebase(shard, merged);
    };
    // Drops the empty images of shards that the group once had.
    const auto merge_rest = [&](const std::string& name, absl::string_view image) -> absl::Status {
      if (rebased.contains(name)) return sink(name, image);
      if (id > 1 || absl::StartsWith(name, "shard-")) return absl::OkStatus();
      ASSIGN_OR_RETURN(const std::string merged,
                       id == 0 ? merger.MergeController(image) : merger.MergeGroup(image));
      return sink(name, merged);
    };
    return CopyImages(reader, GroupId(id), contents.owners,
                      {merge_shard, changes.controller, changes.host, id > 1}, merge_rest);
  };
  for (const format::Group& group : MergedGroups(contents.groups)) {
    RETURN_IF_ERROR(
        BuildGroup(fs, staging, reader.header(), group, changes.host, [&](ImageSink sink) {
          for (size_t i = 0; i < (group.group_id() == 0 ? 1 : contents.groups.size() - 1); ++i) {
            RETURN_IF_ERROR(copy_next_group(sink));
          }
          return absl::OkStatus();
        }));
  }
  return absl::OkStatus();
}

}  // namespace

absl::Status ValidateRestoreOptions(const RestoreOptions& options) {
  if (options.disks.empty() && !options.dry_run) {
    return absl::InvalidArgumentError(
        "specify the disks of the store, or use --dry-run to verify the file");
  }
  if (options.separate && (options.disks.size() > 1 || options.drop_missing)) {
    return absl::InvalidArgumentError("--separate takes one directory and excludes --drop-missing");
  }
  return absl::OkStatus();
}

absl::StatusOr<RestoreReport> Restore(FileSystem& fs, File& backup, const RestoreOptions& options) {
  RETURN_IF_ERROR(ValidateRestoreOptions(options));
  RETURN_IF_ERROR(CheckKeysAreUnlocked(fs, options));
  ASSIGN_OR_RETURN(BackupReader reader, BackupReader::Open(backup));
  ASSIGN_OR_RETURN(DiskSurvey survey,
                   SurveyDisks(fs, options.disks, reader.header(), !options.dry_run));
  const bool compare = !options.separate && !options.disks.empty();
  RestoreReport report;
  std::optional<client::SealedSecret> sample;
  ConvertedChunks search(fs, survey);
  const auto visit = [&](const master::Shard& shard) {
    ReportShard(search, shard, compare ? &survey : nullptr, report);
    if (!sample.has_value()) sample = FindSample(shard);
  };
  ASSIGN_OR_RETURN(const BackupContents contents, VerifyBackup(backup, visit));
  report.header = contents.header;
  report.groups = contents.groups;
  report.secured = contents.secured;
  if (compare) ReportAbsentServers(contents, survey.disks, report);
  report.has_other_machines = compare && HasOtherMachines(fs, contents, options.disks);
  report.missing_sealing_keys = MissingSealingKeys(fs, options.disks, contents.header);
  ASSIGN_OR_RETURN(const std::string sealing_key, PlanAuthority(fs, contents, options, report));
  if (options.dry_run) return report;

  RETURN_IF_ERROR(CheckRestorable(contents, survey.disks, options));
  RETURN_IF_ERROR(CheckSealingKeys(fs, options.disks, contents.header));
  const bool merges = contents.has_layout && !options.separate;
  if (merges) report.groups = MergedGroups(contents.groups);
  ASSIGN_OR_RETURN(report.home, ChooseHome(survey.disks, options));
  const auto drop = [&](const std::string& key) {
    if (master::IsReplacedByRestore(key)) return true;
    // Without its record, a bucket or a user would lose its denials.
    return options.drop_missing && report.missing_objects.contains(key) &&
           client::KindOfRecord(key) == nullptr;
  };
  const auto rebase = [&](ShardId shard, absl::string_view image) -> absl::StatusOr<std::string> {
    const ShardHistory history{options.now, survey.chunks.HighestSequence(shard),
                               survey.highest_fence};
    ASSIGN_OR_RETURN(std::string rebased, RebaseShard(image, history, drop));
    return master::EndSessionsInImage(std::move(rebased), contents.header.shard_count(),
                                      options.now);
  };
  ASSIGN_OR_RETURN(const Host host, PrepareHost(fs, contents, options, survey.disks, report));
  for (format::Group& group : report.groups) group = GroupOnHost(group, host);
  const auto controller = [&](absl::string_view image) -> absl::StatusOr<std::string> {
    ASSIGN_OR_RETURN(ControllerImage restored,
                     RestoredController(image, contents.header, host.node, host.revocations));
    report.unrecorded_revocations = restored.unrecorded_revocations;
    if (!report.new_authority) return std::move(restored.image);
    return WithNewAuthority(restored.image, contents.header.cluster_id(), sealing_key, options.now);
  };
  const ImageChanges changes{rebase, controller, host};
  const auto build = [&](const std::string& staging) -> absl::Status {
    RETURN_IF_ERROR(merges ? BuildMergedGroups(fs, staging, reader, contents, changes)
                           : BuildGroups(fs, staging, reader, contents.owners, changes));
    if (options.separate) return absl::OkStatus();
    // ballastd checks its disks against this file. The master replaces it once shardctl responds.
    return master::WriteRegistryFile(fs, JoinPath(staging, "master/registry"),
                                     WithoutAbsentServers(contents.registry, survey.disks));
  };
  ASSIGN_OR_RETURN(report.moved_aside, InstallMetadata(fs, survey.disks, report.home, build));
  RETURN_IF_ERROR(UseSealingKeyOf(fs, options.disks, contents, sample));
  RETURN_IF_ERROR(LiftLockOut(fs, options.disks));
  return report;
}

}  // namespace ballast::backup
