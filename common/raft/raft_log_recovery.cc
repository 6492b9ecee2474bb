// SPDX-License-Identifier: Apache-2.0
// What is done with a log that is not open: reading its members, and recovery from a lost majority.
#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "common/base/status_macros.h"
#include "common/raft/raft_log.h"
#include "common/raft/stored_log.h"

namespace ballast {
namespace {

// The former members may have gone further than the survivor. Beyond these gaps none of their terms
// and indexes is reused: their fences are lower, and a snapshot replaces their state if they return.
constexpr uint64_t kRecoveryTermGap = uint64_t{1} << 16;
constexpr uint64_t kRecoveryIndexGap = uint64_t{1} << 32;

// Applies the snapshot and all entries, committed or not. Returns the feature level.
absl::StatusOr<FeatureLevel> ApplyStoredLog(const StoredLog& stored, SnapshotStore& snapshots,
                                            FeatureLevel supported, StateMachine& machine) {
  FeatureLevel level = 0;
  const auto raise = [&](absl::string_view record) -> absl::Status {
    ASSIGN_OR_RETURN(const FeatureLevel raised, DecodeLevelRecord(record, supported));
    level = std::max(level, raised);
    return absl::OkStatus();
  };
  uint64_t applied = 0;
  if (stored.snapshot.has_value()) {
    applied = stored.snapshot->id.index;
    machine.Reset();
    for (const SnapshotFile& file : stored.snapshot->files) {
      if (store::IsTableName(file.name)) continue;
      ASSIGN_OR_RETURN(const std::string image, snapshots.ReadImage(stored.snapshot->id, file));
      if (file.name == kLevelImageName) {
        RETURN_IF_ERROR(raise(image));
      } else if (file.name != kMembersImageName) {
        RETURN_IF_ERROR(machine.RestoreImage(file.name, image));
      }
    }
  }
  for (uint64_t index = applied + 1; index <= stored.log.last_index(); ++index) {
    const LogEntry& entry = stored.log.At(index);
    if (entry.type != EntryType::kCommand) continue;
    if (IsLevelRecord(*entry.payload)) {
      RETURN_IF_ERROR(raise(*entry.payload));
    } else {
      RETURN_IF_ERROR(machine.RequiredLevel(*entry.payload).status());
      machine.Apply(RaftIndex(index), *entry.payload);
    }
  }
  return level;
}

}  // namespace

absl::StatusOr<Membership> RaftLog::ReadMembership(FileSystem& fs, const RaftLogOptions& options) {
  ASSIGN_OR_RETURN(StoredLog stored, ReadStored(fs, options));
  if (const auto moved = MovedLoneAddress(options, stored.members.latest())) {
    stored.members.OverrideAddress(options.self, *moved);
  }
  return stored.members.latest();
}

absl::StatusOr<std::string> RaftLog::ReadOwnAddress(FileSystem& fs, const RaftLogOptions& options) {
  if (!options.advertise.empty()) return options.advertise;
  ASSIGN_OR_RETURN(const StoredLog stored, ReadStored(fs, options));
  VoterRecord voter;
  if (options.joined) {
    ASSIGN_OR_RETURN(voter, RaftDisk(fs, options.folder, {}).ReadVoter());
  }
  const Membership& latest = stored.members.latest();
  return MovedLoneAddress(options, latest)
      .value_or(AddressInLog(options, latest, voter, stored.log));
}

absl::Status RaftLog::ReadState(FileSystem& fs, const RaftLogOptions& options,
                                StateMachine& machine) {
  ASSIGN_OR_RETURN(const StoredLog stored, ReadStored(fs, options));
  SnapshotStore snapshots(fs, JoinPath(options.folder, "snapshot"),
                          {.cluster_id = options.cluster_id,
                           .group = options.group.value(),
                           .configuration = FormattedConfiguration(options)});
  return ApplyStoredLog(stored, snapshots, options.feature_level_supported, machine).status();
}

// The snapshot's manifest is the one step that takes effect: the next start drops the log for it.
absl::Status RaftLog::ForceLoneVoter(FileSystem& fs, const RaftLogOptions& options,
                                     StateMachine& machine, const ImageRewriter& rewrite) {
  ASSIGN_OR_RETURN(const StoredLog stored, ReadStored(fs, options));
  const Membership& before = stored.members.latest();
  const uint64_t last = stored.log.last_index();
  if (last == 0) {
    return absl::FailedPreconditionError(absl::StrCat(
        "node ", options.self.value(), " has never received the metadata: recover another node"));
  }
  RaftDisk disk(fs, options.folder,
                {.cluster_id = options.cluster_id,
                 .group = options.group.value(),
                 .configuration = FormattedConfiguration(options)},
                [&] {
                  return options.mark_membership_format ? options.mark_membership_format(fs)
                                                        : absl::OkStatus();
                });
  GiveTables(options, disk, machine);
  ASSIGN_OR_RETURN(
      const FeatureLevel level,
      ApplyStoredLog(stored, disk.snapshots, options.feature_level_supported, machine));

  const SnapshotId id{.index = last + kRecoveryIndexGap,
                      .term = std::max(stored.term, stored.log.TermAt(last)) + kRecoveryTermGap};
  Membership alone;
  alone.version = alone.recovered_index = id.index;
  alone.author_address = FormattedAddress(options);
  std::string address = MovedLoneAddress(options, before).value_or(before.AddressOf(options.self));
  if (!options.advertise.empty()) address = options.advertise;
  alone.members[options.self] = {.address = address.empty() ? alone.author_address : address,
                                 .role = Membership::Role::kVoter};

  std::vector<SnapshotFile> files;
  const auto write = [&](const std::string& name, absl::string_view image) {
    files.push_back({.name = name, .bytes = image.size(), .crc = ComputeCrc32c(image)});
    return disk.WritePage(id, name, 0, image);
  };
  for (const auto& [name, pieces] : machine.BeginAllImages()) {
    std::string image = pieces->Next(std::string::npos);
    if (rewrite) {
      ASSIGN_OR_RETURN(image, rewrite(std::move(image)));
    }
    RETURN_IF_ERROR(write(name, image));
  }
  RETURN_IF_ERROR(write(kLevelImageName, EncodeLevelRecord(std::max(level, kFeatureLevelBase))));
  RETURN_IF_ERROR(write(kMembersImageName, EncodeMembership(alone)));
  RETURN_IF_ERROR(disk.CommitSnapshot(id, files));

  absl::StatusOr<VoterRecord> voter = disk.ReadVoter();
  if (absl::IsNotFound(voter.status())) return absl::OkStatus();  // formatted as a lone voter
  RETURN_IF_ERROR(voter.status());
  voter->entered = true;
  return disk.WriteVoter(*voter);
}

}  // namespace ballast
