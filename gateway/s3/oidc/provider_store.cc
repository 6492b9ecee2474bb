// SPDX-License-Identifier: Apache-2.0
#include "gateway/s3/oidc/provider_store.h"

#include <type_traits>
#include <utility>

#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"
#include "client/admin/users.h"
#include "client/object/object_lister.h"
#include "client/public/sink.h"
#include "client/public/source.h"
#include "common/base/byte_units.h"
#include "common/base/printable.h"
#include "common/base/status_macros.h"
#include "common/security/crypto.h"
#include "common/types/error.h"
#include "common/types/limits.h"
#include "common/types/reserved_keys.h"
#include "gateway/s3/oidc/json_fields.h"

namespace ballast::s3::oidc {
namespace {

constexpr uint64_t kRecordBytesMax = MiB(2);
constexpr size_t kSessionSecretBytes = 32;
constexpr int kWriteAttemptsMax = 8;

// Masters of every release keep role client from reading below kAccessKeysPrefix, and readers of access keys
// skip a name that starts with a dot.
std::string RecordKey(absl::string_view name) {
  return absl::StrCat(kAccessKeysPrefix, ".openid/", name);
}

absl::Status NoSuchProvider(const std::string& name) {
  return absl::NotFoundError(absl::StrCat("no such OpenID provider: '", PrintableText(name), "'"));
}

bool LostRace(const absl::Status& status) {
  return ReasonOf(status) == v1::REASON_GENERATION_MISMATCH;
}

// Calls `visit` with each field that is stored in plain text.
template <typename Stored, typename Visit>
void ForEachField(Stored& stored, const Visit& visit) {
  auto& settings = stored.settings;
  visit("display_name", settings.display_name);
  visit("config_url", settings.config_url);
  visit("issuer", settings.issuer);
  visit("jwks", settings.jwks);
  visit("certificates", settings.certificates);
  visit("client_id", settings.client_id);
  visit("scopes", settings.scopes);
  visit("redirect_uri", settings.redirect_uri);
  visit("claim_userinfo", settings.claim_userinfo);
  visit("policy_claim", settings.policy_claim);
  visit("role_policies", settings.role_policies);
  visit("groups_claim", settings.groups_claim);
  visit("conditions", settings.conditions);
  visit("any_subject", settings.any_subject);
  visit("nodes", stored.nodes);
}

void ReadField(const Json& json, std::string& field) {
  if (json.is_string()) field = json.get<std::string>();
}
void ReadField(const Json& json, bool& field) { field = json == true; }
void ReadField(const Json& json, std::vector<std::string>& field) { field = ValuesOf(json); }
void ReadField(const Json& json, std::set<std::string>& field) {
  for (std::string& value : ValuesOf(json)) field.insert(std::move(value));
}
void ReadField(const Json& json, std::map<std::string, std::vector<std::string>>& field) {
  if (!json.is_object()) return;
  for (const auto& entry : json.items()) field[entry.key()] = ValuesOf(entry.value());
}

// False if a field is missing or has another type, so that a damaged condition does not vanish.
bool ReadFields(const Json& record, StoredProvider& stored) {
  bool sound = true;
  ForEachField(stored, [&](const char* name, auto& field) {
    ReadField(Member(record, name), field);
    sound &= Json(field) == Member(record, name);
  });
  return sound;
}

}  // namespace

absl::StatusOr<std::vector<std::string>> ProviderStore::Names() {
  client::ListOptions list;
  list.prefix = RecordKey("");
  ASSIGN_OR_RETURN(const auto page, client_.Lister(list).Next(kListPageMax));
  std::vector<std::string> names;
  for (const v1::ObjectInfo& object : page) {
    std::string name = object.key().substr(list.prefix.size());
    if (IsProviderName(name)) names.push_back(std::move(name));
  }
  return names;
}

absl::StatusOr<StoredProvider> ProviderStore::Read(const std::string& name) {
  if (!IsProviderName(name)) return NoSuchProvider(name);
  std::string text;
  const auto sink = client::MakeStringSink(&text, kRecordBytesMax);
  const absl::StatusOr<client::GetResult> got = client_.Get(RecordKey(name), *sink, {});
  if (absl::IsNotFound(got.status())) return NoSuchProvider(name);
  RETURN_IF_ERROR(got.status());
  const StoredProvider blank{.settings = {name}, .generation = got->object.generation()};
  const Json record = ParseObject(text);
  StoredProvider stored = blank;
  if (!ReadFields(record, stored)) return blank;
  stored.sealed = record.contains("sealed_secrets");
  std::string secrets;
  absl::Base64Unescape(TextOf(record, stored.sealed ? "sealed_secrets" : "secrets"), &secrets);
  if (stored.sealed) {
    ASSIGN_OR_RETURN(const std::string sealing_key, keys_.SealingKey());
    secrets = sealing_key.empty()
                  ? ""
                  : security::Unseal(sealing_key, RecordKey(name), secrets).value_or("");
  }
  if (secrets.size() >= kSessionSecretBytes) {
    stored.session_secret = secrets.substr(0, kSessionSecretBytes);
    stored.settings.client_secret = secrets.substr(kSessionSecretBytes);
  }
  return stored;
}

absl::Status ProviderStore::Write(const StoredProvider& provider) {
  ASSIGN_OR_RETURN(const std::string sealing_key, keys_.SealingKey());
  const std::string key = RecordKey(provider.settings.name);
  Json record;
  ForEachField(provider, [&record](const char* name, const auto& field) { record[name] = field; });
  std::string secrets = provider.session_secret + provider.settings.client_secret;
  if (!sealing_key.empty()) secrets = security::Seal(sealing_key, key, secrets);
  record[sealing_key.empty() ? "secrets" : "sealed_secrets"] = absl::Base64Escape(secrets);
  const std::string text = Serialize(record);
  if (text.size() > kRecordBytesMax) return InvalidArgument("the provider's settings exceed 2 MiB");
  client::PutOptions put;
  put.if_generation_match = provider.generation;
  return client_.Put(key, *client::MakeStringSource(text), put).status();
}

absl::Status ProviderStore::Put(const Provider& provider,
                                absl::FunctionRef<absl::Status(StoredProvider&)> admit) {
  RETURN_IF_ERROR(ValidateProvider(provider));
  absl::Status status;
  for (int attempt = 0; attempt < kWriteAttemptsMax; ++attempt) {
    absl::StatusOr<StoredProvider> present = Read(provider.name);
    if (absl::IsNotFound(present.status())) {
      ASSIGN_OR_RETURN(const std::vector<std::string> names, Names());
      if (names.size() >= kProvidersMax)
        return InvalidArgument(absl::StrCat("a store has at most ", kProvidersMax, " providers"));
      // Users that an interrupted removal left behind must not become valid again.
      RETURN_IF_ERROR(RemoveUsers(provider.name).status());
      present = StoredProvider();
    }
    RETURN_IF_ERROR(present.status());
    StoredProvider next = *present;
    RETURN_IF_ERROR(admit(next));
    if (next.settings != provider || next.session_secret.empty()) {
      if (next.generation != 0) RETURN_IF_ERROR(UpdateRole(provider));
      next.settings = provider;
      next.session_secret = security::RandomBytes(kSessionSecretBytes);
    } else if (next.nodes == present->nodes) {
      return absl::OkStatus();
    }
    status = Write(next);
    if (!LostRace(status)) break;
  }
  return status;
}

absl::Status ProviderStore::Add(const Provider& provider, bool replace) {
  return Put(provider, [&](StoredProvider& present) {
    present.nodes.clear();
    return replace || present.generation == 0
               ? absl::OkStatus()
               : absl::AlreadyExistsError(absl::StrCat("OpenID provider '", provider.name,
                                                       "' already exists; use --replace"));
  });
}

absl::Status ProviderStore::Declare(const Provider& provider, const std::string& node) {
  return Put(provider, [&](StoredProvider& present) {
    if (!present.settings.client_id.empty() && present.nodes.empty())
      return absl::AlreadyExistsError(
          "a provider of this name was added with 'ballast openid add'");
    present.nodes.insert(node);
    return absl::OkStatus();
  });
}

absl::StatusOr<bool> ProviderStore::Withdraw(const std::string& name, const std::string& node) {
  absl::Status status;
  for (int attempt = 0; attempt < kWriteAttemptsMax; ++attempt) {
    absl::StatusOr<StoredProvider> stored = Read(name);
    if (absl::IsNotFound(stored.status())) return false;
    RETURN_IF_ERROR(stored.status());
    if (stored->nodes.erase(node) == 0) return false;
    const bool last = stored->nodes.empty();
    status = last ? client_.Delete(RecordKey(name), {stored->generation}).status() : Write(*stored);
    if (status.ok() && last) RETURN_IF_ERROR(RemoveUsers(name).status());
    if (status.ok()) return last;
    if (!LostRace(status) && !absl::IsNotFound(status)) break;
  }
  return status;
}

absl::StatusOr<uint64_t> ProviderStore::Remove(const std::string& name) {
  if (!IsProviderName(name)) return NoSuchProvider(name);
  // The record goes first: without it, no session or user of the provider works.
  const absl::Status status = client_.Delete(RecordKey(name), {}).status();
  if (!absl::IsNotFound(status)) RETURN_IF_ERROR(status);
  ASSIGN_OR_RETURN(const uint64_t users, RemoveUsers(name));
  if (!status.ok() && users == 0) return NoSuchProvider(name);
  return users;
}

absl::Status ProviderStore::SealAll() {
  ASSIGN_OR_RETURN(const std::string sealing_key, keys_.SealingKey());
  if (sealing_key.empty()) return absl::OkStatus();
  ASSIGN_OR_RETURN(const std::vector<std::string> names, Names());
  for (const std::string& name : names) {
    const absl::StatusOr<StoredProvider> stored = Read(name);
    absl::Status status = stored.status();
    if (stored.ok() && !stored->sealed && !stored->session_secret.empty()) status = Write(*stored);
    if (!LostRace(status) && !absl::IsNotFound(status)) RETURN_IF_ERROR(status);
  }
  return absl::OkStatus();
}

absl::StatusOr<uint64_t> ProviderStore::RemoveUsers(const std::string&) { return 0; }
absl::Status ProviderStore::UpdateRole(const Provider&) { return absl::OkStatus(); }

}  // namespace ballast::s3::oidc
