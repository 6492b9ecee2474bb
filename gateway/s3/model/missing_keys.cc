// SPDX-License-Identifier: Apache-2.0
#include "gateway/s3/model/missing_keys.h"

#include <map>
#include <nlohmann/json.hpp>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"
#include "client/admin/key_findings.h"
#include "client/admin/records.h"
#include "client/admin/sealing_keys.h"
#include "common/types/reserved_keys.h"
#include "gateway/s3/model/key_ring_store.h"
#include "gateway/s3/model/object_facts.h"

namespace ballast::s3 {
namespace {

struct SecretDirectory {
  absl::string_view path;  // below kReservedPrefix
  absl::string_view noun;
  const char* field;
  absl::string_view context;  // followed by the record's name; empty: the context is its key
};

constexpr SecretDirectory kSecretDirectories[] = {
    {"access_keys", "access key", "sealed_secret", kAccessKeyContext},
    {"access_keys/.openid", "OpenID provider", "sealed_secrets", ""},
    {"s3/webhooks", "webhook", "sealed_secrets", ""},
    {"s3/destinations", "destination", "sealed_secrets", ""},
};

enum class SecretSelection { kOldest, kAll };

void CollectSealedSecrets(client::Client& client, const SecretDirectory& directory,
                          SecretSelection selection, client::Cancellation* cancel,
                          std::vector<client::SealedSecret>& found) {
  // Only access keys that were written after a rotation name their sealing key.
  std::map<std::string, std::string> key_ids;
  std::map<std::string, uint64_t> oldest_by_mark;
  const auto select = [&](const v1::ObjectInfo& object) {
    const std::string mark(MetadataOf(object, "sealed"));
    const uint64_t written = object.first_modified_unix_ms() != 0 ? object.first_modified_unix_ms()
                                                                  : object.modified_unix_ms();
    const auto [oldest, is_first] = oldest_by_mark.emplace(mark, written);
    if (selection == SecretSelection::kOldest && !is_first && written >= oldest->second) {
      return false;
    }
    oldest->second = written;
    if (mark != "1") key_ids[object.key()] = mark;
    return true;
  };
  const auto records = client::Records(client, directory.path).ReadAll(select, cancel);
  if (!records.ok()) return;
  for (const auto& [name, record] : *records) {
    const nlohmann::json whole =
        nlohmann::json::parse(record.text, nullptr, /*allow_exceptions=*/false);
    const nlohmann::json& fields = whole.contains("scoped") ? whole["scoped"] : whole;
    const auto field = fields.find(directory.field);
    std::string sealed;
    if (field == fields.end() || !field->is_string() ||
        !absl::Base64Unescape(field->get<std::string>(), &sealed)) {
      continue;
    }
    const std::string key = absl::StrCat(kReservedPrefix, directory.path, "/", name);
    found.push_back(
        {.noun = std::string(directory.noun),
         .name = name,
         .context = directory.context.empty() ? key : absl::StrCat(directory.context, name),
         .sealed = std::move(sealed),
         .key_id = key_ids[key]});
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
  // The loss of a key affects the records that were written before it, so a healthy store reads only a few.
  if (!AssessStoredSecrets(client, SecretSelection::kOldest, cancel).has_value())
    return std::nullopt;
  return AssessStoredSecrets(client, SecretSelection::kAll, cancel);
}

}  // namespace ballast::s3
