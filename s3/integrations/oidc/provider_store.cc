// SPDX-License-Identifier: Apache-2.0
#include "s3/integrations/oidc/provider_store.h"

#include <utility>

#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"
#include "catalog/records/records.h"
#include "common/base/printable.h"
#include "common/base/status_macros.h"
#include "common/security/crypto.h"
#include "common/types/error.h"
#include "common/types/limits.h"
#include "common/types/objects/key.h"
#include "s3/integrations/oidc/accounts.h"

namespace ballast::s3::oidc {
namespace {

constexpr size_t kSessionSecretBytes = 32;

std::string RecordKey(absl::string_view name) {
  return absl::StrCat(kReservedPrefix, kProviderDirectory, "/", name);
}

absl::Status NoSuchProvider(const std::string& name) {
  return absl::NotFoundError(absl::StrCat("no such OpenID provider: '", PrintableText(name), "'"));
}

// Calls `visit` with each field that is stored in plain text.
template <typename Stored, typename Visit>
void ForEachField(Stored& stored, bool of_kubernetes, const Visit& visit) {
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
  if (!of_kubernetes) return;
  visit("service_accounts", settings.service_accounts);
  visit("pod_directory", settings.pod_directory);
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
  ForEachField(stored, record.contains("service_accounts"), [&](const char* name, auto& field) {
    ReadField(Member(record, name), field);
    sound &= Json(field) == Member(record, name);
  });
  return sound;
}

// A start without its variables is often a mistake, so a provider's users wait for it to return.
client::Records WithdrawnProviders(client::Client& client) {
  return {client, "s3/withdrawn_openid"};
}

Json SourceOfUsers(const Provider& provider) {
  return {{"config_url", provider.config_url}, {"client_id", provider.client_id}};
}

// Every request is checked against the current rules for service accounts. SDKs keep credentials until
// they expire, so a new secret would break the pods whose rules have not changed.
bool KeepsSessions(Provider before, const Provider& after) {
  before.service_accounts = after.service_accounts;
  return before == after;
}

}  // namespace

absl::StatusOr<std::vector<std::string>> ProviderStore::Names() {
  const client::ListOptions list{.prefix = RecordKey("")};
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
  const auto got = client::Records(client_, kProviderDirectory).Read(name);
  if (absl::IsNotFound(got.status())) return NoSuchProvider(name);
  if (client::IsUnreadableRecord(got.status())) {
    ASSIGN_OR_RETURN(const v1::ObjectInfo object, client_.Stat(RecordKey(name)));
    return StoredProvider{.settings = {name}, .generation = object.generation()};
  }
  RETURN_IF_ERROR(got.status());
  const StoredProvider blank{.settings = {name}, .generation = got->generation};
  const Json record = ParseObject(got->text);
  StoredProvider stored = blank;
  if (!ReadFields(record, stored)) return blank;
  const bool sealed = record.contains("sealed_secrets");
  std::string secrets;
  absl::Base64Unescape(TextOf(record, sealed ? "sealed_secrets" : "secrets"), &secrets);
  if (sealed) {
    ASSIGN_OR_RETURN(const auto opened, keys_.Open(RecordKey(name), secrets));
    secrets = opened.has_value() ? opened->plain : "";
  }
  if (secrets.size() >= kSessionSecretBytes) {
    stored.session_secret = secrets.substr(0, kSessionSecretBytes);
    stored.settings.client_secret = secrets.substr(kSessionSecretBytes);
  }
  return stored;
}

absl::Status ProviderStore::Write(const StoredProvider& provider) {
  ASSIGN_OR_RETURN(const client::SealingKeys::Keys sealing, keys_.Fetch());
  const std::string& sealing_key = sealing.current;
  const std::string key = RecordKey(provider.settings.name);
  Json record;
  ForEachField(provider, !provider.settings.service_accounts.empty(),
               [&record](const char* name, const auto& field) { record[name] = field; });
  std::string secrets = provider.session_secret + provider.settings.client_secret;
  if (!sealing_key.empty()) secrets = security::Seal(sealing_key, key, secrets);
  record[sealing_key.empty() ? "secrets" : "sealed_secrets"] = absl::Base64Escape(secrets);
  return client::Records(client_, kProviderDirectory)
      .Write(provider.settings.name, record, provider.generation);
}

absl::Status ProviderStore::Put(const Provider& provider,
                                absl::FunctionRef<absl::Status(StoredProvider&)> admit) {
  RETURN_IF_ERROR(ValidateProvider(provider));
  return client::RepeatOnConflict([&]() -> absl::Status {
    absl::StatusOr<StoredProvider> present = Read(provider.name);
    if (absl::IsNotFound(present.status())) {
      ASSIGN_OR_RETURN(const std::vector<std::string> names, Names());
      if (names.size() >= kProvidersMax)
        return InvalidArgument(absl::StrCat("a store has at most ", kProvidersMax, " providers"));
      // Users that an interrupted removal or another provider left behind must not become valid again.
      const auto withdrawn = WithdrawnProviders(client_).Read(provider.name);
      if (!absl::IsNotFound(withdrawn.status())) RETURN_IF_ERROR(withdrawn.status());
      if (!withdrawn.ok() || ParseObject(withdrawn->text) != SourceOfUsers(provider))
        RETURN_IF_ERROR(Accounts(client_).RemoveAll(provider.name).status());
      present = StoredProvider();
    }
    RETURN_IF_ERROR(present.status());
    StoredProvider next = *present;
    RETURN_IF_ERROR(admit(next));
    if (next.settings == provider && !next.session_secret.empty())
      return next.nodes == present->nodes ? absl::OkStatus() : Write(next);
    if (!provider.role_policies.empty() && provider.role_policies != next.settings.role_policies)
      RETURN_IF_ERROR(Accounts(client_).SetRole(provider.name, provider.role_policies));
    if (next.session_secret.empty() || !KeepsSessions(next.settings, provider))
      next.session_secret = security::RandomBytes(kSessionSecretBytes);
    next.settings = provider;
    return Write(next);
  });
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
    if (!present.settings.client_id.empty() && present.nodes.empty()) {
      return absl::AlreadyExistsError(
          "a provider of this name was added with 'ballast openid add'");
    }
    present.nodes.insert(node);
    return absl::OkStatus();
  });
}

absl::StatusOr<bool> ProviderStore::Withdraw(const std::string& name, const std::string& node) {
  bool removed = false;
  const absl::Status status = client::RepeatOnConflict([&]() -> absl::Status {
    ASSIGN_OR_RETURN(StoredProvider stored, Read(name));
    if (stored.nodes.erase(node) == 0) return absl::OkStatus();
    removed = stored.nodes.empty();
    if (!removed) return Write(stored);
    const client::Records withdrawn = WithdrawnProviders(client_);
    const uint64_t generation = withdrawn.Read(name).value_or(client::Records::Record()).generation;
    RETURN_IF_ERROR(withdrawn.Write(name, SourceOfUsers(stored.settings), generation));
    return client::Records(client_, kProviderDirectory).RemoveIf(name, stored.generation);
  });
  if (absl::IsNotFound(status)) return false;
  RETURN_IF_ERROR(status);
  return removed;
}

absl::StatusOr<uint64_t> ProviderStore::Remove(const std::string& name) {
  if (!IsProviderName(name)) return NoSuchProvider(name);
  RETURN_IF_ERROR(client::IgnoreNotFound(WithdrawnProviders(client_).Remove(name)));
  // The record goes first: without it, no session or user of the provider works.
  const absl::Status status = client::Records(client_, kProviderDirectory).Remove(name);
  if (!absl::IsNotFound(status)) RETURN_IF_ERROR(status);
  ASSIGN_OR_RETURN(const uint64_t users, Accounts(client_).RemoveAll(name));
  if (!status.ok() && users == 0) return NoSuchProvider(name);
  return users;
}

}  // namespace ballast::s3::oidc
