// SPDX-License-Identifier: Apache-2.0
#include "importer/backup/restore.h"

#include <algorithm>
#include <map>
#include <optional>
#include <utility>

#include "absl/algorithm/container.h"
#include "absl/status/status.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/string_view.h"
#include "catalog/records/envelope.h"
#include "common/base/status_macros.h"
#include "common/raft/level_rules.h"
#include "common/raft/rpc/log_backup.h"
#include "common/security/certificates.h"
#include "common/security/crypto.h"
#include "common/security/key_files.h"
#include "common/security/security_directory.h"
#include "common/types/cluster/nodes.h"
#include "common/types/cluster/role.h"
#include "common/types/objects/key.h"
#include "importer/backup/disk_survey.h"
#include "importer/backup/install.h"
#include "importer/backup/restore_keys.h"
#include "protos/internal/master_log.pb.h"
#include "protos/internal/shardctl_log.pb.h"
#include "services/master/leader/member.h"
#include "services/master/metadata/group_image.h"
#include "services/master/metadata/master_machine.h"
#include "services/master/metadata/shard/image_records.h"
#include "services/master/metadata/shard/shard.h"
#include "services/master/metadata/shard/shard_rebase.h"
#include "services/shardctl/core/cluster_rules.h"

namespace ballast::backup {
namespace {

// Rewrites the images of a backup so that group 1 owns every shard, since one ballastd runs one master.
// The supervisor forms further groups again when enough machines have joined. Pure.
//
// The methods are called in the order given here, which is that of the backup. DATA_LOSS: an image is
// unreadable.
class GroupMerger {
 public:
  // Adds the configuration with only group 1, and forgets the seats.
  absl::StatusOr<std::string> MergeController(absl::string_view image) {
    v1::shardctl_log::Image parsed;
    if (!parsed.ParseFromArray(image.data(), static_cast<int>(image.size())) ||
        parsed.configurations().empty()) {
      return absl::DataLossError("the controller's image is unreadable");
    }
    v1::shardctl_log::Configuration next = *parsed.configurations().rbegin();
    config_version_ = next.version() + 1;
    next.set_version(config_version_);
    absl::c_fill(*next.mutable_shard_owner(), 1U);
    next.mutable_groups()->DeleteSubrange(1, next.groups_size() - 1);
    next.clear_cancelled();
    *parsed.add_configurations() = next;
    parsed.clear_migrations();
    parsed.clear_leaving_groups();
    parsed.mutable_cluster()->mutable_layout()->clear_groups();
    parsed.mutable_cluster()->mutable_layout()->clear_seats_per_zone();
    return shardctl::WithSkippedGroupIds(parsed.SerializeAsString());
  }

  // Of group 1.
  absl::StatusOr<std::string> MergeGroup(absl::string_view image) {
    ASSIGN_OR_RETURN(master::GroupImage group, master::ReadGroupImage(image));
    v1::master_log::GroupHeader& header = group.header;
    applied_index_ = header.applied_index();
    group_time_ms_ = header.group_time_ms();
    header.set_config_version(config_version_);
    header.clear_shard_owner();
    header.mutable_shard_owner()->Resize(static_cast<int>(header.shard_count()), 1U);
    header.clear_accepted();
    v1::master_log::GroupHeader::Accepted& accepted = *header.add_accepted();
    accepted.set_version(config_version_);
    accepted.set_index(applied_index_);
    return master::WriteGroupImage(group)->Next(std::string::npos);
  }

  // Of any group that owns the shard. Its times keep their distance from its group's time.
  absl::StatusOr<std::string> MergeShard(absl::string_view image) const {
    if (applied_index_ == 0) return absl::DataLossError("a shard precedes the image of group 1");
    master::ImageReader reader(image);
    v1::master_log::ImageRecord record;
    RETURN_IF_ERROR(reader.Next(record).status());
    v1::master_log::ShardHeader& header = *record.mutable_shard_header();
    const auto offset_ms = static_cast<int64_t>(group_time_ms_ - header.group_time_ms());
    header.set_applied_index(applied_index_);
    header.set_group_time_ms(group_time_ms_);
    header.set_lock_clock_offset_ms(header.lock_clock_offset_ms() - offset_ms);
    // What is left of a migration that the controller knows to be finished.
    header.clear_peer_group();
    header.clear_moving_version();
    header.clear_kept();
    master::ImageWriter writer;
    writer.Append(record);
    while (true) {
      ASSIGN_OR_RETURN(const bool more, reader.Next(record));
      if (!more) return writer.Finish();
      master::Shard::ShiftTimes(record, offset_ms);
      writer.Append(record);
    }
  }

 private:
  uint64_t config_version_ = 0;
  uint64_t applied_index_ = 0;
  uint64_t group_time_ms_ = 0;
};

// Keeps a restore from bringing back a certificate authority that a rotation has retired.

// Also if an earlier restore has moved it aside, and no start has followed. Empty if there is none.
std::string LastTrustedAuthority(FileSystem& fs, const std::string& disk) {
  constexpr char kFile[] = "security/ca.pem";
  std::string moved;
  for (int number = 1;; ++number) {
    const std::string aside = JoinPath(disk, absl::StrCat("metadata.before-restore-", number));
    if (!fs.Exists(aside).value_or(false)) break;
    moved = ReadFile(fs, JoinPath(aside, kFile)).value_or(moved);
  }
  return ReadFile(fs, JoinPath(disk, kFile)).value_or(moved);
}

// An authority from a rotation after the backup cannot be kept, because its private key was in the
// lost metadata.
//
// Sets the report's `old_keys` and `new_authority`. Returns the sealing key for the new authority,
// or an empty string if the backup's authority stays. Writes nothing.
//   FAILED_PRECONDITION   the options demand a new authority, and no disk has the sealing key
absl::StatusOr<std::string> PlanAuthority(FileSystem& fs, const BackupContents& contents,
                                          const RestoreOptions& options, RestoreReport& report) {
  if (!contents.secured) return std::string();
  const std::set<std::string> keys = SealingKeysOnDisks(fs, options.disks);
  std::set<std::string> trusted;
  for (const std::string& disk : options.disks) trusted.insert(LastTrustedAuthority(fs, disk));
  trusted.erase("");
  // Each rotation also adds a sealing key, which is all that the operator puts on new disks.
  const bool rotated =
      trusted.empty()
          ? std::cmp_greater(keys.size(), std::max(1, contents.header.sealing_key_ids_size()))
          : trusted != std::set<std::string>{contents.authority};
  report.old_keys = contents.rotating || rotated;
  if (!report.old_keys && !options.new_authority) return std::string();
  const auto key = absl::c_find_if(keys, [&](const std::string& one) {
    return security::Unseal(one, kAuthorityKeyContext, contents.sealed_authority_key).ok();
  });
  report.new_authority = key != keys.end();
  if (report.new_authority) return *key;
  if (!options.new_authority) return std::string();
  return absl::FailedPreconditionError(
      "--new-authority needs the backup's sealing key; put your copy in DISK/security");
}

// The controller's image with a new authority, without invitations, and with all clients expired.
absl::StatusOr<std::string> WithNewAuthority(const std::string& image,
                                             const std::string& cluster_id,
                                             const std::string& sealing_key, absl::Time now) {
  v1::shardctl_log::Image parsed;
  if (!parsed.ParseFromString(image)) {
    return absl::DataLossError("the controller's image is damaged");
  }
  auto& record = *parsed.mutable_cluster();
  const std::string key = security::GenerateKey();
  ASSIGN_OR_RETURN(*record.mutable_authority(), security::MakeAuthority(key, cluster_id, now));
  record.set_sealed_authority_key(security::Seal(sealing_key, kAuthorityKeyContext, key));
  record.clear_invitations();  // a start with --cluster-secret adds the standing one again
  const auto now_ms = static_cast<uint64_t>(absl::ToUnixMillis(now));
  for (auto& principal : *record.mutable_principals()) {
    if (principal.revoked() || principal.role() == RoleName(Role::kNode)) continue;
    principal.set_expires_unix_ms(std::min(principal.expires_unix_ms(), now_ms));
  }
  return parsed.SerializeAsString();
}

// The ballastd that the disks belong to, which need not be the one that led at the backup.
struct Host {
  RestoredNode node;
  uint32_t member_id = 0;  // 0 if the groups keep the ids of the backup
  std::string address;     // empty if they keep its addresses
  Revocations revocations;
};

// The disks' node among those of the backup. Disks without one take the place of the node that led. A node that the
// restored cluster does not know could neither register nor renew its certificate.
absl::StatusOr<RestoredNode> FindRestoredNode(const BackupContents& contents,
                                              const security::StoredSecurity& node,
                                              absl::Time now) {
  if (contents.nodes.empty() && node.node_id == 0) return RestoredNode();
  uint32_t highest = node.node_id;
  for (const auto& [principal, id] : contents.node_ids) highest = std::max(highest, id);
  const auto found = [&](uint32_t id_in_backup) {
    return RestoredNode{.id_in_backup = id_in_backup, .id = IdAfterRestore(highest, now)};
  };
  if (contents.nodes.empty() || node.node_id == 0) return found(contents.groups[0].node_id());
  if (const auto certificate = security::ReadCertificate(node.credentials.certificate);
      certificate.ok()) {
    const auto own = contents.node_ids.find(certificate->holder.id);
    if (own != contents.node_ids.end() && !contents.revoked.contains(own->first))
      return found(own->second);
  }
  // An earlier restore may have changed its id and its principal, or the machine has replaced one of its name.
  for (const auto& [id, name] : contents.nodes) {
    if (name == node.name) return found(id);
  }
  const auto name = [](std::string* text, const auto& entry) { text->append(entry.second); };
  return absl::FailedPreconditionError(absl::StrCat(
      "this machine joined after the backup was taken, or was removed before. Restore it on ",
      absl::StrJoin(contents.nodes, " or ", name),
      ", or to an empty directory with a copy of security/sealing.key; this machine "
      "can then join with its data"));
}

// Has InstallMetadata move aside the certificates and private keys, and with `with_state` what the node knows of its cluster. The
// authority goes last, so that a repeated restore finds the rest. Returns whether there was any.
bool ReplaceCredentials(FileSystem& fs, std::vector<Disk>& disks, bool with_state) {
  bool found = false;
  for (Disk& disk : disks) {
    if (!fs.Exists(JoinPath(disk.path, "security/ca.pem")).value_or(false)) continue;
    found = true;
    for (const char* name :
         {"cert.pem", "administrator.pem", "key.pem", "next-key.pem", "state", "ca.pem"}) {
      if (!with_state && name == absl::string_view("state")) continue;
      const std::string entry = JoinPath(security::kSecurityDirectoryName, name);
      if (fs.Exists(JoinPath(disk.path, entry)).value_or(false)) disk.replaced.push_back(entry);
    }
  }
  return found;
}

// Identifies the host from the credentials in `report.home`, and adds those that it cannot keep to `Disk::replaced`.
// Sets the report's fields about both. Writes nothing. FAILED_PRECONDITION: the backup does not know this node.
absl::StatusOr<Host> PrepareHost(FileSystem& fs, const BackupContents& contents,
                                 const RestoreOptions& options, std::vector<Disk>& disks,
                                 RestoreReport& report) {
  const auto store =
      security::SecurityStore::Open(fs, {JoinPath(report.home, security::kSecurityDirectoryName)});
  report.unsecured =
      !options.separate && !contents.secured && ReplaceCredentials(fs, disks, /*with_state=*/true);
  const security::StoredSecurity node =
      store.ok() && !report.unsecured ? (*store)->Get() : security::StoredSecurity();
  report.knows_revocations = node.has_certificate() || node.node_id != 0;

  Host host;
  if (contents.secured) host.revocations = RevocationsOf(node, options.now);
  if (node.node_id != 0 && node.cluster_id == contents.header.cluster_id()) {
    host.member_id = node.node_id;
    host.address = node.address;
  }
  if (options.separate) return host;

  ASSIGN_OR_RETURN(host.node, FindRestoredNode(contents, node, options.now));
  host.member_id = host.node.id;
  const auto entry = contents.nodes.find(host.node.id_in_backup);
  if (node.node_id == 0 && entry != contents.nodes.end()) report.takes_place_of = entry->second;

  // The node then enrolls with the restored authority. A repeated restore finds a node without a certificate.
  const bool outdated =
      node.has_certificate() ? HasOtherCredentials(contents, node) : node.node_id != 0;
  // The former cluster would accept its present credentials. New ones need the sealing key.
  const bool known_elsewhere = report.has_other_machines && !node.sealing_key.empty();
  if (outdated || known_elsewhere || report.new_authority) {
    ReplaceCredentials(fs, disks, /*with_state=*/false);
  }
  return host;
}

// The controller and master group 1 move to the host. Other groups are unchanged.
format::Group GroupOnHost(format::Group group, const Host& host) {
  if (group.group_id() > 1) return group;
  if (host.member_id != 0) group.set_node_id(host.member_id);
  if (!host.address.empty()) {
    group.set_address(WithPortOffset(host.address, group.group_id() == 0 ? 0 : kMasterPortOffset));
  }
  return group;
}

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
    if (owners[shard] == group) owned[ImageNameOfShard(ShardId(shard))] = ShardId(shard);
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
      rebased.insert(ImageNameOfShard(shard));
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
  if (options.dry_run) {
    if (compare) RETURN_IF_ERROR(ChooseHome(survey.disks, options).status());
    return report;
  }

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
    const master::ShardHistory history{options.now, survey.chunks.HighestSequence(shard),
                                       survey.highest_fence};
    ASSIGN_OR_RETURN(std::string rebased, master::RebaseShard(image, history, drop));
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
