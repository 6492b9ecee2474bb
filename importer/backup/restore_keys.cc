// SPDX-License-Identifier: Apache-2.0
#include "importer/backup/restore_keys.h"

#include <algorithm>

#include "absl/algorithm/container.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "catalog/records/envelope.h"
#include "common/base/status_macros.h"
#include "common/security/certificates.h"
#include "common/security/crypto.h"
#include "common/types/objects/key.h"
#include "protos/cluster_service.pb.h"
#include "protos/internal/shardctl_log.pb.h"
#include "services/master/metadata/master_machine.h"
#include "services/shardctl/core/cluster_rules.h"
#include "services/shardctl/core/config_machine.h"
#include "services/shardctl/core/rotation_rules.h"

namespace ballast::backup {
namespace {

constexpr int64_t kNodeIdEpochUnixSeconds = 1'767'225'600;  // 2026-01-01
constexpr int64_t kTimedNodeIdMax = 2'000'000'000;
constexpr uint32_t kSkippedNodeIds = 1000;  // for a clock that is behind

struct KeysOnDisks {
  std::map<std::string, std::string> by_id;
  std::string current_id;                // of any disk
  std::vector<std::string> directories;  // that have a key
};

KeysOnDisks ReadKeysOnDisks(FileSystem& fs, const std::vector<std::string>& disks) {
  KeysOnDisks found;
  for (const std::string& disk : disks) {
    const std::string directory = JoinPath(disk, security::kSecurityDirectoryName);
    const auto store = security::SecurityStore::Open(fs, {directory});
    if (!store.ok()) continue;  // the start reports the damage, or repairs it
    security::StoredSecurity stored = (*store)->Get();
    if (!stored.sealing_key.empty()) {
      found.current_id = security::SealingKeyId(stored.sealing_key);
      stored.named_sealing_keys.insert(stored.sealing_key);
    }
    for (const std::string& key : stored.named_sealing_keys) {
      found.by_id[security::SealingKeyId(key)] = key;
    }
    if (!stored.named_sealing_keys.empty()) found.directories.push_back(directory);
  }
  return found;
}

// Returns how many found no room.
uint64_t KeepRevoked(shardctl::ClusterRecord& record, const Revocations& revocations) {
  std::vector<std::string> unlisted;
  for (const std::string& id : revocations.principal_ids) {
    if (auto* const principal = shardctl::FindPrincipal(record, id)) {
      principal->set_revoked(true);
    } else {
      unlisted.push_back(id);
    }
  }
  const auto now_ms = static_cast<uint64_t>(absl::ToUnixMillis(revocations.known_at));
  uint64_t unrecorded = 0;
  for (const std::string& id : unlisted) {
    if (!shardctl::RevokeUnlisted(record, id, now_ms).ok()) ++unrecorded;
  }
  return unrecorded;
}

void LeaveOnly(shardctl::ClusterRecord& record, RestoredNode node) {
  for (auto& entry : *record.mutable_nodes()) {
    if (entry.node_id() == node.id_in_backup) {
      entry.set_node_id(node.id);
    } else if (auto* const principal = shardctl::FindPrincipal(record, entry.principal_id())) {
      principal->set_revoked(true);
    }
  }
  absl::c_sort(*record.mutable_nodes(),
               [](const auto& a, const auto& b) { return a.node_id() < b.node_id(); });
}

absl::Status Incomplete(absl::string_view reason) {
  return absl::DataLossError(absl::StrCat("the backup is inconsistent: ", reason));
}

absl::Status VerifyController(BackupReader& reader, BackupContents& contents) {
  shardctl::ConfigMachine machine(reader.header().shard_count());
  RETURN_IF_ERROR(reader.ReadImages([&](const std::string& name, absl::string_view image) {
    return machine.RestoreImage(name, image);
  }));
  const ShardConfig* const configuration = machine.FindConfig(machine.current_version());
  if (configuration == nullptr) return Incomplete("it has no configuration");
  contents.owners = configuration->owners;
  contents.registry = machine.RegistryProto();
  contents.has_layout = machine.cluster().has_layout();
  contents.secured = machine.cluster().mode() != v1::SECURITY_MODE_OPEN;
  contents.authority = machine.cluster().authority();
  contents.sealed_authority_key = machine.cluster().sealed_authority_key();
  contents.rotating = shardctl::IsRotating(machine.cluster());
  for (const auto& principal : machine.cluster().principals()) {
    contents.principals[principal.id()] = principal.public_key();
    if (principal.revoked()) contents.revoked.insert(principal.id());
  }
  for (const auto& node : machine.cluster().nodes()) {
    if (node.state() == v1::NODE_STATE_ACTIVE) contents.nodes[node.node_id()] = node.name();
    contents.node_ids[node.principal_id()] = node.node_id();
    for (const std::string& id : node.server_ids()) contents.machines[id] = node.name();
  }
  return absl::OkStatus();
}

absl::Status VerifyMasters(BackupReader& reader, GroupId group, const std::vector<GroupId>& owners,
                           absl::FunctionRef<void(const master::Shard&)> visit) {
  bool has_group_image = false;
  master::MasterMachine machine(group, reader.header().shard_count());
  RETURN_IF_ERROR(reader.ReadImages([&](const std::string& name, absl::string_view image) {
    machine.DropShards();
    has_group_image |= name == machine.ImageNames().front();
    absl::Status status = machine.RestoreImage(name, image);
    machine.ForEachShard([&](const master::Shard& shard) {
      if (shard.owned() && owners[shard.id().value()] == group) {
        visit(shard);
      } else if (shard.serving()) {
        status = Incomplete(absl::StrCat("group ", group.value(), " does not own ", name));
      }
    });
    return status;
  }));
  return has_group_image ? absl::OkStatus() : Incomplete("a group image is missing");
}

}  // namespace

Revocations RevocationsOf(const security::StoredSecurity& node, absl::Time now) {
  Revocations revocations{.principal_ids = node.revoked, .known_at = now};
  const auto own = security::ReadCertificate(node.credentials.certificate);
  if (own.ok()) revocations.principal_ids.erase(own->holder.id);  // see LiftLockOut
  return revocations;
}

std::set<std::string> SealingKeysOnDisks(FileSystem& fs, const std::vector<std::string>& disks) {
  const KeysOnDisks found = ReadKeysOnDisks(fs, disks);
  std::set<std::string> keys;
  for (const auto& [id, key] : found.by_id) keys.insert(key);
  return keys;
}

std::vector<std::string> MissingSealingKeys(FileSystem& fs, const std::vector<std::string>& disks,
                                            const format::Header& header) {
  const KeysOnDisks found = ReadKeysOnDisks(fs, disks);
  std::vector<std::string> missing;
  for (const std::string& id : header.sealing_key_ids()) {
    if (!found.by_id.contains(id)) missing.push_back(id);
  }
  return missing;
}

absl::Status CheckSealingKeys(FileSystem& fs, const std::vector<std::string>& disks,
                              const format::Header& header) {
  const std::vector<std::string> missing = MissingSealingKeys(fs, disks, header);
  const std::string current_id = ReadKeysOnDisks(fs, disks).current_id;
  if (missing.empty() || current_id.empty()) return absl::OkStatus();
  return absl::FailedPreconditionError(
      absl::StrCat("the backup needs the sealing key ", absl::StrJoin(missing, " and "),
                   ", and these disks have ", current_id, "; put your copy on one as security/",
                   security::SealingKeyFileName(missing.front()),
                   ". If it is lost, move security/sealing.key away from every disk to restore "
                   "without the secrets"));
}

std::optional<client::SealedSecret> SampleOf(absl::string_view key, absl::string_view value) {
  if (!absl::StartsWith(key, kAccessKeysPrefix)) return std::nullopt;
  const absl::StatusOr<client::Envelope> envelope = client::DecodeEnvelope(value);
  return envelope.ok() ? client::SealedSecretIn(key, envelope->body) : std::nullopt;
}

std::optional<client::SealedSecret> FindSample(const master::Shard& shard) {
  std::optional<client::SealedSecret> sample;
  shard.objects().Scan(kAccessKeysPrefix, "", [&](const master::ObjectRecord& object) {
    if (object.is_inline()) sample = SampleOf(object.key(), object.inline_data());
    return !sample.has_value();
  });
  return sample;
}

absl::Status UseSealingKeyOf(FileSystem& fs, const std::vector<std::string>& disks,
                             const BackupContents& contents,
                             const std::optional<client::SealedSecret>& sample) {
  const auto& named = contents.header.sealing_key_ids();
  client::SealedSecret secret = sample.value_or(client::SealedSecret());
  if (!contents.sealed_authority_key.empty()) {
    secret.context = shardctl::kAuthorityKeyContext;
    secret.sealed = contents.sealed_authority_key;
  }
  const KeysOnDisks found = ReadKeysOnDisks(fs, disks);
  const auto key = absl::c_find_if(found.by_id, [&](const auto& one) {
    return named.empty() ? security::Unseal(one.second, secret.context, secret.sealed).ok()
                         : one.first == *named.rbegin();
  });
  if (key == found.by_id.end() || key->first == found.current_id) return absl::OkStatus();
  ASSIGN_OR_RETURN(const auto store, security::SecurityStore::Open(fs, found.directories));
  return store->Update([&](security::StoredSecurity& stored) { stored.sealing_key = key->second; });
}

absl::Status LiftLockOut(FileSystem& fs, const std::vector<std::string>& disks) {
  const auto store = security::SecurityStore::Open(fs, ReadKeysOnDisks(fs, disks).directories);
  if (!store.ok() || !(*store)->Get().locked_out) return absl::OkStatus();
  return (*store)->Update([](security::StoredSecurity& stored) {
    stored.locked_out = false;
    stored.controllers.clear();  // one that still runs would lock it out again
    const auto own = security::ReadCertificate(stored.credentials.certificate);
    if (own.ok()) stored.revoked.erase(own->holder.id);
  });
}

bool HasOtherCredentials(const BackupContents& contents, const security::StoredSecurity& node) {
  const auto certificate = security::ReadCertificate(node.credentials.certificate);
  if (!certificate.ok()) return false;
  const auto principal = contents.principals.find(certificate->holder.id);
  return node.credentials.authority != contents.authority ||
         principal == contents.principals.end() || contents.revoked.contains(principal->first) ||
         principal->second != security::PublicKeyOf(node.credentials.key).value_or("");
}

// A Raft message names its receiver, so with new ids the restored cluster accepts none from the
// machines of the former one.
// Counts seconds, since a cluster gains less than one node a second on average.
uint32_t IdAfterRestore(uint32_t highest_known, absl::Time now) {
  const int64_t seconds = absl::ToUnixSeconds(now) - kNodeIdEpochUnixSeconds;
  return std::max(highest_known + kSkippedNodeIds,
                  static_cast<uint32_t>(std::clamp<int64_t>(seconds, 0, kTimedNodeIdMax)));
}

absl::StatusOr<ControllerImage> RestoredController(absl::string_view image,
                                                   const format::Header& header, RestoredNode node,
                                                   const Revocations& revocations) {
  v1::shardctl_log::Image parsed;
  if (!parsed.ParseFromString(std::string(image))) {
    return absl::DataLossError("the controller's image is damaged");
  }
  const std::vector<std::string> ids(header.sealing_key_ids().begin(),
                                     header.sealing_key_ids().end());
  if (shardctl::IsRotating(parsed.cluster()) || ids.size() > 1) {
    shardctl::AbandonRotation(*parsed.mutable_cluster(), ids);
  }
  ControllerImage restored;
  if (parsed.has_cluster()) {
    if (node.id != 0) LeaveOnly(*parsed.mutable_cluster(), node);
    restored.unrecorded_revocations = KeepRevoked(*parsed.mutable_cluster(), revocations);
  }
  restored.image = parsed.SerializeAsString();
  return restored;
}

absl::StatusOr<BackupContents> VerifyBackup(File& file,
                                            absl::FunctionRef<void(const master::Shard&)> visit) {
  ASSIGN_OR_RETURN(BackupReader reader, BackupReader::Open(file));
  BackupContents contents;
  contents.header = reader.header();
  uint32_t shards = 0;
  const auto count = [&](const master::Shard& shard) {
    ++shards;
    visit(shard);
  };
  while (true) {
    ASSIGN_OR_RETURN(const std::optional<format::Group> group, reader.NextGroup());
    if (!group.has_value()) break;
    contents.groups.push_back(*group);
    RETURN_IF_ERROR(group->group_id() == 0 ? VerifyController(reader, contents)
                                           : VerifyMasters(reader, GroupId(group->group_id()),
                                                           contents.owners, count));
  }
  if (shards != contents.header.shard_count()) {
    return Incomplete(
        absl::StrCat("it holds ", shards, " of ", contents.header.shard_count(), " shards"));
  }
  return contents;
}

}  // namespace ballast::backup
