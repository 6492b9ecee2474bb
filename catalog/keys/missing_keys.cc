// SPDX-License-Identifier: Apache-2.0
#include "catalog/keys/missing_keys.h"

#include <map>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "catalog/identity/key_findings.h"
#include "catalog/keys/key_ring_store.h"
#include "catalog/keys/wrapped_nodes.h"
#include "catalog/objects/object_facts.h"
#include "catalog/records/envelope.h"
#include "catalog/records/records.h"
#include "catalog/records/sealing_keys.h"
#include "client/health/findings.h"

namespace ballast::s3 {
namespace {

enum class SecretSelection { kSample, kAll };

void CollectSealedSecrets(client::Client& client, const client::RecordKind& kind,
                          SecretSelection selection, client::Cancellation* cancel,
                          std::vector<client::SealedSecret>& found) {
  // Only access keys that were written after a rotation name their sealing key.
  std::map<std::string, std::string> key_ids;
  client::SecretSampler sampler;
  const auto select = [&](const v1::ObjectInfo& object) {
    if (client::KindOfRecord(object.key()) != &kind) return false;
    const std::string mark(MetadataOf(object, "sealed"));
    const uint64_t written = object.first_modified_unix_ms() != 0 ? object.first_modified_unix_ms()
                                                                  : object.modified_unix_ms();
    const std::string name = object.key().substr(kind.prefix().size());
    if (mark != "1") key_ids[name] = mark;
    if (selection == SecretSelection::kAll) return true;
    sampler.Add(name, mark, written);
    return false;
  };
  const client::Records records(client, kind.path);
  auto read = records.ReadAll(select, cancel);
  if (!read.ok()) return;
  for (const std::string& name : sampler.Names()) {
    if (auto record = records.Read(name, cancel); record.ok()) (*read)[name] = *std::move(record);
  }
  for (const auto& [name, record] : *read) {
    const std::string key = absl::StrCat(kind.prefix(), name);
    std::optional<client::SealedSecret> secret = client::SealedSecretIn(key, record.text);
    if (!secret.has_value()) continue;
    secret->noun = std::string(kind.noun);
    secret->name = name;
    secret->key_id = key_ids[name];
    found.push_back(*std::move(secret));
  }
}

std::optional<v1::Finding> AssessStoredSecrets(client::Client& client, SecretSelection selection,
                                               client::Cancellation* cancel) {
  std::vector<client::SealedSecret> secrets;
  for (const client::RecordKind& kind : client::RecordKinds()) {
    if (kind.secrets == client::RecordKind::Secrets::kNone) continue;
    CollectSealedSecrets(client, kind, selection, cancel, secrets);
  }
  std::string ring_key_id;
  if (const auto ring = KeyRingStore(client, "").Describe(cancel);
      ring.ok() && ring->has_value() &&
      (*ring)->master_source == crypto::MasterKey::Source::kSealingKey) {
    ring_key_id = (*ring)->master_fingerprint;
  }
  if (secrets.empty() && ring_key_id.empty()) return std::nullopt;
  // Last, so that the keys include one that a rotation has begun to use meanwhile.
  absl::StatusOr<client::SealingKeys::Keys> keys = client::SealingKeys(client).Fetch();
  if (!keys.ok()) return std::nullopt;
  if (!keys->current.empty()) keys->others.push_back(keys->current);
  return client::AssessSealingKeys(secrets, ring_key_id, keys->others);
}

}  // namespace

std::optional<v1::Finding> FindMissingSealingKeys(client::Client& client,
                                                  client::Cancellation* cancel) {
  if (!AssessStoredSecrets(client, SecretSelection::kSample, cancel).has_value()) {
    return std::nullopt;
  }
  return AssessStoredSecrets(client, SecretSelection::kAll, cancel);
}

std::optional<v1::Finding> FindMasterKeyOnDisks(client::Client& client,
                                                client::Cancellation* cancel) {
  const auto use = KeyRingStore(client, "").FindSealingKeyUse(cancel);
  if (!use.ok() || (!use->wraps_ring && use->former.empty())) return std::nullopt;
  const auto nodes = client::ReadWrappedNodes(client, cancel);
  if (!nodes.ok() || (nodes->wanted && nodes->unwrapped.empty())) return std::nullopt;
  if (!use->wraps_ring) {
    return client::MakeFinding(v1::Finding::CODE_MASTER_KEY_ON_DISKS,
                               v1::Finding::SEVERITY_DEGRADED, {},
                               "the former master key of SSE-S3 is on the store's disks, and opens "
                               "their old logs and backups, "
                               "so a stolen disk reveals encrypted objects",
                               {absl::StrCat("run 'ballast secure --rotate' once; then stop each "
                                             "machine in turn, and move security/sealing-",
                                             use->former, ".key from its disks to a safe place"),
                                ""});
  }
  return client::MakeFinding(
      v1::Finding::CODE_MASTER_KEY_ON_DISKS, v1::Finding::SEVERITY_DEGRADED, {},
      "the master key of SSE-S3 is on the store's disks, so a stolen disk reveals encrypted "
      "objects",
      {absl::StrCat("create a key file off the disks with ", kCreateKeyFileCommand,
                    ", keep a copy, restart every server with --encryption-key-file FILE, and run"),
       "ballast encryption rotate --encryption-key-file FILE"});
}

}  // namespace ballast::s3
