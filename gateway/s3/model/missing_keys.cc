// SPDX-License-Identifier: Apache-2.0
#include "gateway/s3/model/missing_keys.h"

#include <map>
#include <nlohmann/json.hpp>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/strip.h"
#include "client/admin/key_findings.h"
#include "client/admin/records.h"
#include "client/admin/sealing_keys.h"
#include "common/types/events.h"
#include "common/types/history.h"
#include "common/types/reserved_keys.h"
#include "gateway/s3/model/key_ring_store.h"
#include "gateway/s3/model/object_facts.h"

namespace ballast::s3 {
namespace {

struct SecretDirectory {
  absl::string_view prefix;
  absl::string_view noun;
};

constexpr SecretDirectory kSecretDirectories[] = {
    {kAccessKeysPrefix, "access key"},
    {kWebhooksPrefix, "webhook"},
    {kDestinationsPrefix, "destination"},
};

enum class SecretSelection { kSample, kAll };

// No access key's id starts with a dot.
bool IsProviderRecord(absl::string_view key) {
  return absl::ConsumePrefix(&key, kAccessKeysPrefix) && absl::ConsumePrefix(&key, ".");
}

std::optional<client::SealedSecret> SealedSecretOf(const SecretDirectory& directory,
                                                   const std::string& name,
                                                   const std::string& text) {
  const nlohmann::json whole = nlohmann::json::parse(text, nullptr, /*allow_exceptions=*/false);
  const nlohmann::json& fields = whole.contains("scoped") ? whole["scoped"] : whole;
  client::SealedSecret secret = {.noun = std::string(directory.noun),
                                 .name = name,
                                 .context = absl::StrCat(directory.prefix, name),
                                 .sealed = ""};
  if (IsProviderRecord(secret.context)) {
    secret.noun = "OpenID provider";
    secret.name = name.substr(name.rfind('/') + 1);
  }
  auto field = fields.find("sealed_secret");
  if (field != fields.end()) {
    secret.context = absl::StrCat(kAccessKeyContext, name);
  } else {
    field = fields.find("sealed_secrets");
  }
  if (field == fields.end() || !field->is_string() ||
      !absl::Base64Unescape(field->get<std::string>(), &secret.sealed)) {
    return std::nullopt;
  }
  return secret;
}

void CollectSealedSecrets(client::Client& client, const SecretDirectory& directory,
                          SecretSelection selection, client::Cancellation* cancel,
                          std::vector<client::SealedSecret>& found) {
  // Only access keys that were written after a rotation name their sealing key.
  std::map<std::string, std::string> key_ids;
  client::SecretSampler sampler;
  const auto select = [&](const v1::ObjectInfo& object) {
    const std::string mark(MetadataOf(object, "sealed"));
    const uint64_t written = object.first_modified_unix_ms() != 0 ? object.first_modified_unix_ms()
                                                                  : object.modified_unix_ms();
    const std::string name = object.key().substr(directory.prefix.size());
    sampler.Add(name, absl::StrCat(IsProviderRecord(object.key()) ? "provider " : "", mark),
                written);
    if (mark != "1") key_ids[name] = mark;
    return selection == SecretSelection::kAll;
  };
  const client::Records records(
      client, absl::StripSuffix(absl::StripPrefix(directory.prefix, kReservedPrefix), "/"));
  auto read = records.ReadAll(select, cancel);
  if (!read.ok()) return;
  if (selection == SecretSelection::kSample) {
    for (const std::string& name : sampler.Names()) {
      if (auto record = records.Read(name, cancel); record.ok()) (*read)[name] = *std::move(record);
    }
  }
  for (const auto& [name, record] : *read) {
    if (auto secret = SealedSecretOf(directory, name, record.text)) {
      secret->key_id = key_ids[name];
      found.push_back(*std::move(secret));
    }
  }
}

std::optional<v1::Finding> AssessStoredSecrets(client::Client& client, SecretSelection selection,
                                               client::Cancellation* cancel) {
  std::vector<client::SealedSecret> secrets;
  for (const SecretDirectory& directory : kSecretDirectories) {
    CollectSealedSecrets(client, directory, selection, cancel, secrets);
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

}  // namespace ballast::s3
