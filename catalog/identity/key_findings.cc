// SPDX-License-Identifier: Apache-2.0
#include "catalog/identity/key_findings.h"

#include <algorithm>
#include <nlohmann/json.hpp>

#include "absl/algorithm/container.h"
#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/strip.h"
#include "catalog/records/envelope.h"
#include "client/health/findings.h"
#include "common/security/crypto.h"
#include "common/security/security_directory.h"
#include "common/types/objects/key.h"

namespace ballast::client {
namespace {

constexpr size_t kSecretOwnersNamedMax = 3;

std::string DescribeSecretOwners(const std::string& noun, std::vector<std::string> names) {
  const size_t count = names.size();
  if (count > kSecretOwnersNamedMax) names.resize(kSecretOwnersNamedMax);
  return absl::StrCat(Quantity(count, noun, noun + "s"), " ('", absl::StrJoin(names, "', '"),
                      count > names.size() ? "', ...)" : "')");
}

std::string SealingKeyRemedy(const std::set<std::string>& key_ids) {
  const auto add_file = [](std::string* out, const std::string& id) {
    absl::StrAppend(out, "security/", security::SealingKeyFileName(id));
  };
  const std::string where = key_ids.empty()
                                ? "security/" + security::SealingKeyFileName("ID") +
                                      ", with the ID that 'ballast restore --dry-run' names,"
                                : absl::StrJoin(key_ids, " and ", add_file);
  return absl::StrCat("put your copy back as ", where,
                      " on a disk and restart; keep the present sealing.key. If the copy is lost, "
                      "replace or remove what depends on it");
}

}  // namespace

std::optional<SealedSecret> SealedSecretIn(absl::string_view key, absl::string_view record) {
  const nlohmann::json whole =
      nlohmann::json::parse(record.begin(), record.end(), nullptr, /*allow_exceptions=*/false);
  const nlohmann::json& fields = FieldsOf(whole);
  SealedSecret secret;
  auto field = fields.find("sealed_secret");
  if (field != fields.end()) {
    secret.context = absl::StrCat(kAccessKeyContext, absl::StripPrefix(key, kAccessKeysPrefix));
  } else {
    secret.context = std::string(key);
    field = fields.find("sealed_secrets");
  }
  if (field == fields.end() || !field->is_string() ||
      !absl::Base64Unescape(field->get<std::string>(), &secret.sealed)) {
    return std::nullopt;
  }
  return secret;
}

void SecretSampler::Add(const std::string& name, const std::string& kind,
                        uint64_t written_unix_ms) {
  const Written written(written_unix_ms, name);
  auto& [oldest, newest] = span_by_kind_.try_emplace(kind, written, written).first->second;
  oldest = std::min(oldest, written);
  newest = std::max(newest, written);
}

std::set<std::string> SecretSampler::Names() const {
  std::set<std::string> names;
  for (const auto& [kind, span] : span_by_kind_)
    names.insert({span.first.second, span.second.second});
  return names;
}

std::optional<v1::Finding> AssessSealingKeys(const std::vector<SealedSecret>& secrets,
                                             const std::string& ring_key_id,
                                             const std::vector<std::string>& sealing_keys) {
  const auto is_missing = [&sealing_keys](const std::string& id) {
    return !id.empty() && absl::c_none_of(sealing_keys, [&id](const std::string& key) {
      return security::SealingKeyId(key) == id;
    });
  };
  std::set<std::string> missing;
  std::map<std::string, std::vector<std::string>> names_by_noun;
  for (const SealedSecret& secret : secrets) {
    const auto opens = [&secret](const std::string& key) {
      return security::Unseal(key, secret.context, secret.sealed).ok();
    };
    if (absl::c_any_of(sealing_keys, opens)) continue;
    names_by_noun[secret.noun].push_back(secret.name);
    if (is_missing(secret.key_id)) missing.insert(secret.key_id);
  }
  std::vector<std::string> owners;
  owners.reserve(names_by_noun.size());
  for (const auto& [noun, names] : names_by_noun) {
    owners.push_back(DescribeSecretOwners(noun, names));
  }
  std::vector<std::string> effects;
  if (!owners.empty()) {
    effects.push_back(
        absl::StrCat("the secrets of ", absl::StrJoin(owners, " and "), " cannot be decrypted"));
  }
  if (is_missing(ring_key_id)) {
    missing.insert(ring_key_id);
    effects.emplace_back(
        "SSE-S3 objects cannot be read or written, unless --encryption-key-file has the key");
  }
  if (effects.empty()) return std::nullopt;
  return MakeFinding(v1::Finding::CODE_SEALING_KEY_MISSING, v1::Finding::SEVERITY_DEGRADED, {},
                     absl::StrCat("a sealing key is missing: ", absl::StrJoin(effects, ", and ")),
                     {SealingKeyRemedy(missing)});
}

}  // namespace ballast::client
