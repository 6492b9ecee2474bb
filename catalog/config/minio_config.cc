// SPDX-License-Identifier: Apache-2.0
#include "catalog/config/minio_config.h"

#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_replace.h"
#include "absl/strings/str_split.h"
#include "absl/strings/strip.h"
#include "common/base/byte_units.h"
#include "common/base/printable.h"
#include "common/base/status_macros.h"
#include "common/types/objects/events.h"

namespace ballast::s3::config {
namespace {

constexpr char kUseEventWebhook[] =
    "send the events to notify_webhook, notify_kafka or notify_amqp";
constexpr char kUseOpenId[] = "use identity_openid, identity_ldap, or users and access keys";
constexpr char kUsePolicies[] = "only the store's policies decide; see 'mc admin policy'";
constexpr char kUseProxy[] = "for a client certificate or a proxy, send through a relay";

constexpr Subsystem kSubsystems[] = {
    {.name = "site", .applied = "region", .ignored = "name"},
    {.name = "region", .applied = "name"},
    {.name = "api",
     .applied = "cors_allow_origin=* requests_max=0 requests_deadline root_access=on",
     .ignored = "cluster_deadline=10s remote_transport_deadline=2h list_quorum=strict "
                "replication_priority=auto replication_max_workers=500 "
                "replication_max_lrg_workers=10 replication_workers=250 "
                "replication_failed_workers=8 transition_workers=100 "
                "stale_uploads_cleanup_interval=6h stale_uploads_expiry=24h "
                "delete_cleanup_interval=5m disable_odirect=off odirect=on gzip_objects=off "
                "sync_events=off",
     .unsupported = "object_max_versions=9223372036854775807",
     .advice = "lifecycle rules limit versions and unfinished uploads"},
    {.name = "compression",
     .applied = "enable=off",
     .ignored = "allow_encryption=off extensions=.txt,.log,.csv,.json,.tar,.xml,.bin "
                "mime_types=text/*,application/json,application/xml,binary/octet-stream",
     .advice = "Ballast compresses all unencrypted content that shrinks"},
    {.name = kOpenId,
     .applied = "enable display_name config_url client_id client_secret claim_name=policy "
                "claim_prefix claim_userinfo role_policy redirect_uri scopes issuer",
     .ignored = "redirect_uri_dynamic=off vendor keycloak_realm keycloak_admin_url jwks_url "
                "user_readable_claim user_id_claim",
     .address = "config_url",
     .secret = "client_secret",
     .action = "admin:ConfigureOpenId"},
    {.name = kEventWebhook,
     .applied = "enable=off endpoint auth_token tls_ca",
     .ignored = "queue_limit=0 queue_dir",
     .unsupported = "client_cert client_key",
     .address = "endpoint",
     .secret = "auth_token",
     .action = "admin:AddWebhook",
     .advice = kUseProxy,
     .route = "endpoint tls_ca",
     .pem = "tls_ca"},
    {.name = kKafka,
     .applied = "enable=off brokers topic sasl=off sasl_username sasl_password "
                "sasl_mechanism=plain tls=off tls_ca tls_skip_verify=off client_tls_cert "
                "client_tls_key compression_codec compression_level",
     .ignored = "tls_client_auth=0 version batch_size=0 batch_commit_timeout=0s queue_dir "
                "queue_limit=0",
     .address = "brokers",
     .secret = "sasl_password client_tls_key",
     .action = "admin:AddWebhook",
     .route = "brokers sasl_mechanism tls tls_ca tls_skip_verify",
     .pem = "tls_ca client_tls_cert client_tls_key",
     .aliases = "producer_compression_codec=compression_codec "
                "producer_compression_level=compression_level"},
    {.name = kAmqp,
     .applied = "enable=off url exchange exchange_type routing_key durable=off auto_deleted=off "
                "mandatory=off publisher_confirms=off delivery_mode=0 discard_unroutable=off "
                "tls_ca tls_skip_verify=off client_tls_cert client_tls_key",
     .ignored = "no_wait=off internal=off immediate=off queue_dir queue_limit=0",
     .address = "url",
     .secret = "url client_tls_key",
     .action = "admin:AddWebhook",
     .route = "url tls_ca tls_skip_verify",
     .pem = "tls_ca client_tls_cert client_tls_key",
     .aliases = "publishing_confirms=publisher_confirms"},
    {.name = kVault,
     .applied = "enable endpoint key_name extra_keys namespace mount=transit auth_type auth_mount "
                "token token_file approle_id approle_secret approle_secret_file kubernetes_role "
                "kubernetes_token_file capath tls_ca tls_skip_verify=off cache_ttl=5m "
                "decrypt_only=off",
     .ignored = "key_version",
     .address = "endpoint",
     .secret = "token approle_secret",
     .action = "admin:RotateEncryption",
     .route = "endpoint namespace mount auth_mount tls_ca tls_skip_verify",
     .pem = "tls_ca",
     .variable_only = "token_file approle_secret_file kubernetes_role kubernetes_token_file capath",
     .aliases = "auth_approle_id=approle_id auth_approle_secret=approle_secret"},
    {.name = kLdap,
     .applied = "enable server_addr server_insecure=off server_starttls=off tls_ca "
                "tls_skip_verify=off lookup_bind_dn lookup_bind_password user_dn_search_base_dn "
                "user_dn_search_filter group_search_base_dn group_search_filter "
                "srv_record_name sync_interval=5m timeout=10s accept_new_ids=off",
     .ignored = "user_dn_attributes sts_expiry",
     .unsupported = "username_format username_search_filter username_search_base_dn "
                    "group_name_attribute",
     .address = "server_addr",
     .secret = "lookup_bind_password",
     .action = "admin:ConfigureOpenId",  // a directory, too, can let anybody in
     .advice = "use user_dn_search_filter and group_search_filter",
     .route = "server_addr srv_record_name server_insecure server_starttls tls_ca tls_skip_verify",
     .pem = "tls_ca"},
    {.name = kAuditWebhook,
     .applied = "enable=off endpoint auth_token",
     .ignored = "batch_size=1 queue_size=100000 queue_dir max_retry=0 retry_interval=3s "
                "http_timeout=5s",
     .unsupported = "client_cert client_key proxy",
     .address = "endpoint",
     .secret = "auth_token",
     .action = "admin:ServerTrace",
     .advice = kUseProxy},

    {.name = "kms_kes", .address = "endpoint", .advice = "use kms_vault, or MINIO_KMS_SECRET_KEY"},
    {.name = "identity_plugin", .address = "url", .advice = kUseOpenId},
    {.name = "policy_plugin", .address = "url", .advice = kUsePolicies},
    {.name = "policy_opa", .address = "url", .advice = kUsePolicies},
    {.name = "notify_mqtt", .address = "broker", .advice = kUseEventWebhook},
    {.name = "notify_nats", .address = "address", .advice = kUseEventWebhook},
    {.name = "notify_nsq", .address = "nsqd_address", .advice = kUseEventWebhook},
    {.name = "notify_mysql", .address = "dsn_string", .advice = kUseEventWebhook},
    {.name = "notify_postgres", .address = "connection_string", .advice = kUseEventWebhook},
    {.name = "notify_elasticsearch", .address = "url", .advice = kUseEventWebhook},
    {.name = "notify_redis", .address = "address", .advice = kUseEventWebhook},
    {.name = "audit_kafka", .address = "brokers", .advice = "use audit_webhook or --audit-log"},
    {.name = "logger_webhook", .address = "endpoint", .advice = "collect standard error"},
    {.name = "lambda_webhook", .address = "endpoint", .advice = "transform objects in a proxy"},
    {.name = "etcd", .address = "endpoints", .advice = "use 'mc admin cluster iam import'"},
    {.name = "cache", .address = "endpoint", .advice = "use a caching proxy"},

    {.name = "storage_class",
     .ignored = "rrs=EC:1 optimize=availability inline_block",
     .unsupported = "standard",
     .advice = "see 'ballast protection'"},
    {.name = "heal",
     .ignored = "bitrotscan=off max_sleep=250ms max_io=100 drive_workers",
     .advice = "see 'ballast settings'"},
    {.name = "scanner",
     .ignored = "speed=default alert_excess_versions=100 alert_excess_folders=50000",
     .advice = "see --lifecycle-interval"},
    {.name = "identity_tls", .ignored = "skip_verify=off", .advice = kUseOpenId},
    {.name = "batch",
     .ignored = "replication_workers_wait=0ms keyrotation_workers_wait=0ms "
                "expiration_workers_wait=0ms"},
    {.name = "browser",
     .ignored = "hsts_seconds=0 hsts_include_subdomains=off hsts_preload=off "
                "referrer_policy=strict-origin-when-cross-origin"},
    {.name = "callhome", .ignored = "enable=off frequency=24h"},
    {.name = "drive", .ignored = "max_timeout=30s"},
    {.name = "ilm", .ignored = "transition_workers=100 expiration_workers=100"},
    {.name = "subnet"},
};

// The rest of this default differs between releases.
constexpr char kDefaultContentPolicy[] = "default-src 'self' 'unsafe-eval' 'unsafe-inline';";

Values AllDefaultsOf(absl::string_view entry) {
  const Subsystem* const row = SubsystemOf(entry);
  if (row == nullptr) return {};
  return DefaultsIn(
      absl::StrCat("comment ", row->applied, " ", row->ignored, " ", row->unsupported));
}

// The entry and the key. The longest key wins, because one can start like another with a target.
std::pair<std::string, std::string> SettingOfVariable(const Subsystem& row,
                                                      absl::string_view variable) {
  std::pair<std::string, std::string> found;
  Values keys = DefaultsIn(row.aliases);  // by their name in variables
  for (const auto& known : AllDefaultsOf(row.name)) keys[known.first] = known.first;
  for (const auto& known : keys) {
    absl::string_view rest = variable;
    if (!absl::ConsumePrefix(&rest, VariableOf(row.name, known.first))) continue;
    if (rest.empty()) {
      found = {std::string(row.name), known.second};
    } else if ((row.has_targets() || (row.is_integration() && rest == "_FILE")) &&
               absl::ConsumePrefix(&rest, "_")) {
      found = {absl::StrCat(row.name, ":", rest), known.second};
    }
  }
  return found;
}

void ResolveAliases(const Subsystem& row, Values& values) {
  for (const auto& [alias, key] : DefaultsIn(row.aliases)) {
    if (auto given = values.extract(alias)) values[key] = given.mapped();
  }
}

// The method of Vault's login to which the key belongs, or else empty.
std::string VaultLoginOf(const std::string& key, const std::string& value) {
  if (key == "auth_type" || value.empty()) return value;
  const std::string prefix = key.substr(0, key.find('_'));
  return IsListed("token approle kubernetes", prefix) ? prefix : "";
}

// Keys of the same method still combine, such as a stored approle_id and a variable's secret.
void DropReplacedVaultLogin(const Values& preferred, Values& values) {
  std::string method;
  for (const char* key : {"auth_type", "token", "token_file", "approle_id", "kubernetes_role"}) {
    if (method.empty() && preferred.contains(key)) method = VaultLoginOf(key, preferred.at(key));
  }
  if (method.empty()) return;
  const bool was_chosen = values.contains("auth_type") && values.at("auth_type") == method;
  const size_t dropped = std::erase_if(values, [&method](const auto& one) {
    const std::string own = VaultLoginOf(one.first, one.second);
    return !own.empty() && own != method;
  });
  if (dropped > 0 && !was_chosen) values.erase("auth_mount");
}

}  // namespace

absl::Span<const Subsystem> Subsystems() { return kSubsystems; }

bool IsEntryOf(absl::string_view entry, absl::string_view subsystem) {
  return entry.substr(0, entry.find(':')) == subsystem;
}

const Subsystem* SubsystemOf(absl::string_view entry) {
  for (const Subsystem& row : kSubsystems) {
    if (IsEntryOf(entry, row.name)) return &row;
  }
  return nullptr;
}

std::string TargetOf(absl::string_view entry) {
  const size_t colon = entry.find(':');
  return colon == absl::string_view::npos ? "_" : std::string(entry.substr(colon + 1));
}

Values DefaultsIn(absl::string_view list) {
  Values defaults;
  for (const absl::string_view word : absl::StrSplit(list, ' ', absl::SkipEmpty())) {
    const std::pair<std::string, std::string> pair = absl::StrSplit(word, '=');
    defaults.insert(pair);
  }
  return defaults;
}

bool IsListed(absl::string_view list, const std::string& key) {
  return DefaultsIn(list).contains(key);
}

bool IsIntegration(absl::string_view entry) {
  const Subsystem* const row = SubsystemOf(entry);
  return row != nullptr && row->is_integration();
}

std::string RefusalOf(const Subsystem& row, absl::string_view what) {
  return absl::StrCat("Ballast does not support ", what, "; ", row.advice);
}

std::string ValueOf(const Settings& settings, const std::string& entry, const std::string& key) {
  const auto found = settings.find(entry);
  if (found != settings.end() && found->second.contains(key)) return found->second.at(key);
  return AllDefaultsOf(entry)[key];
}

std::optional<bool> ParseSwitch(absl::string_view value) {
  const std::string word = absl::AsciiStrToLower(value);
  if (DefaultsIn("on true t 1 enabled").contains(word)) return true;
  if (DefaultsIn("off false f 0 disabled").contains(word)) return false;
  return std::nullopt;
}

bool IsInUse(const Settings& settings, const std::string& entry) {
  return ParseSwitch(ValueOf(settings, entry, "enable"))
      .value_or(!ValueOf(settings, entry, std::string(SubsystemOf(entry)->address)).empty());
}

Settings Normalize(Settings settings) {
  for (auto& [entry, values] : settings) {
    const Subsystem* const row = SubsystemOf(entry);
    if (row != nullptr) ResolveAliases(*row, values);
    Values defaults = AllDefaultsOf(entry);
    std::erase_if(values, [&defaults](const auto& pair) {
      return pair.second.empty() || pair.second == defaults[pair.first] ||
             (pair.first == "csp_policy" && absl::StartsWith(pair.second, kDefaultContentPolicy));
    });
    if (row != nullptr && row->is_unsupported() && !values.contains(std::string(row->address)) &&
        !IsInUse(settings, entry)) {
      values.clear();
    }
  }
  std::erase_if(settings, [](const auto& entry) { return entry.second.empty(); });
  return settings;
}

Settings Overlay(Settings settings, const Settings& preferred) {
  for (const auto& [entry, values] : preferred) {
    if (IsEntryOf(entry, kVault) && settings.contains(entry))
      DropReplacedVaultLogin(values, settings[entry]);
    for (const auto& [key, value] : values) settings[entry][key] = value;
  }
  return settings;
}

std::string VariableOf(absl::string_view entry, absl::string_view key) {
  const std::string target = TargetOf(entry);
  return absl::AsciiStrToUpper(absl::StrCat("MINIO_", entry.substr(0, entry.find(':')), "_", key)) +
         (target == "_" ? "" : "_" + target);
}

Settings SettingsOfVariables(const Values& variables) {
  Settings settings;
  for (const auto& [name, value] : variables) {
    for (const Subsystem& row : kSubsystems) {
      if (!absl::StartsWith(name, VariableOf(row.name, ""))) continue;
      const auto [entry, key] = SettingOfVariable(row, name);
      if (DefaultsIn(row.applied).contains(key)) settings[entry][key] = value;
    }
  }
  return settings;
}

std::vector<std::string> RefusalsOfVariables(const Values& variables) {
  std::vector<std::string> refusals;
  for (const Subsystem& row : kSubsystems) {
    for (const auto& key : DefaultsIn(row.is_unsupported() ? row.address : row.unsupported)) {
      const std::string prefix = VariableOf(row.name, key.first);
      const auto next = variables.lower_bound(prefix);
      if (next == variables.end() || !next->first.starts_with(prefix)) continue;
      refusals.push_back(
          RefusalOf(row, absl::StrCat(row.name, row.is_unsupported() ? "" : " " + key.first)));
    }
  }
  return refusals;
}

CarryOver Classify(const Settings& settings) {
  CarryOver result;
  for (const auto& [entry, values] : Normalize(settings)) {
    const Subsystem* const row = SubsystemOf(entry);
    const std::string name = PrintableText(entry);
    if (row == nullptr) {
      result.not_carried.push_back(name);
      continue;
    }
    const bool is_target = !row->address.empty();
    if (is_target && !IsInUse(settings, entry)) continue;
    const std::string advice = row->advice.empty() ? "" : absl::StrCat(" (", row->advice, ")");
    if (row->is_unsupported()) {
      result.not_carried.push_back(name + advice);
      continue;
    }
    std::string applied;
    std::string others;
    bool advises = row->unsupported.empty();
    for (const auto& [key, value] : values) {
      if (key == "comment") continue;
      absl::StrAppend(DefaultsIn(row->applied).contains(key) ? &applied : &others, " ",
                      PrintableText(key));
      advises |= DefaultsIn(row->unsupported).contains(key);
    }
    if (!applied.empty()) result.carried.push_back(is_target ? name : name + applied);
    if (!others.empty())
      result.not_carried.push_back(absl::StrCat(name, others, advises ? advice : ""));
  }
  return result;
}

absl::Status CheckSupported(const Settings& before, const Settings& after,
                            const std::string& entry) {
  if (!after.contains(entry)) return absl::OkStatus();
  const Subsystem* const row = SubsystemOf(entry);
  if (row == nullptr) {
    return absl::InvalidArgumentError(absl::StrCat(
        "unknown subsystem '", entry, "'; 'mc admin config set ALIAS' lists the subsystems"));
  }
  if (!row->has_targets() && entry != row->name)
    return absl::InvalidArgumentError(absl::StrCat(row->name, " has no targets"));
  const auto refuse = [row](absl::string_view what) {
    return absl::InvalidArgumentError(RefusalOf(*row, what));
  };
  if (row->is_unsupported() && IsInUse(after, entry)) return refuse(row->name);
  if (row->applied.empty()) return absl::OkStatus();
  for (const auto& [key, value] : after.at(entry)) {
    if (value == ValueOf(before, entry, key)) continue;
    if (DefaultsIn(row->unsupported).contains(key))
      return refuse(absl::StrCat(row->name, " ", key));
    if (!AllDefaultsOf(entry).contains(key))
      return absl::InvalidArgumentError(absl::StrCat(row->name, " has no key '", key, "'"));
  }
  return absl::OkStatus();
}

namespace {

constexpr size_t kConfigTextBytesMax = KiB(256);
constexpr size_t kConfigKeyBytesMax = 64;

struct ConfigLine {
  std::string entry;
  absl::string_view rest;
};

absl::StatusOr<std::vector<ConfigLine>> SplitConfigLines(absl::string_view text) {
  if (text.size() > kConfigTextBytesMax)
    return absl::InvalidArgumentError("a configuration has at most 256 KiB");
  std::vector<ConfigLine> lines;
  int number = 0;
  for (absl::string_view line : absl::StrSplit(text, '\n')) {
    ++number;
    line = absl::StripAsciiWhitespace(line);
    if (line.empty() || line.front() == '#') continue;
    const absl::string_view word = line.substr(0, line.find(' '));
    const absl::string_view entry = absl::StripSuffix(word, ":_");
    if (!IsEventTargetName(entry.substr(0, entry.find(':'))) ||
        !IsEventTargetName(TargetOf(entry)) || PrintableText(line) != line) {
      return absl::InvalidArgumentError(
          absl::StrCat("line ", number,
                       " must be printable and start with SUBSYSTEM[:TARGET], where a target has 1 "
                       "to 64 letters, digits, hyphens and underscores"));
    }
    lines.push_back({std::string(entry), absl::StripAsciiWhitespace(line.substr(word.size()))});
  }
  if (lines.empty()) return absl::InvalidArgumentError("the configuration has no lines");
  return lines;
}

// The KEY of a text that starts with "KEY="; otherwise empty.
absl::string_view LeadingKey(absl::string_view text) {
  const size_t end = text.find_first_not_of("abcdefghijklmnopqrstuvwxyz0123456789_");
  return end <= kConfigKeyBytesMax && text[end] == '=' ? text.substr(0, end) : "";
}

// mc joins its arguments without quotes, so a value extends to the next key.
absl::StatusOr<Values> ParseConfigValues(const ConfigLine& line) {
  Values values;
  for (absl::string_view rest = line.rest; !rest.empty();) {
    const std::string key(LeadingKey(rest));
    if (key.empty()) return absl::InvalidArgumentError(line.entry + ": expected KEY=VALUE");
    rest.remove_prefix(key.size() + 1);
    const bool quoted = absl::StartsWith(rest, "\"") || absl::StartsWith(rest, "'");
    absl::string_view value;
    const auto is_closed = [&] { return value.size() >= 2 && value.back() == value.front(); };
    size_t end = 0;
    for (; end <= rest.size(); ++end) {
      if (end < rest.size() && (rest[end] != ' ' || LeadingKey(rest.substr(end + 1)).empty()))
        continue;
      value = absl::StripTrailingAsciiWhitespace(rest.substr(0, end));
      if (!quoted || is_closed()) break;
    }
    if (quoted && !is_closed())
      return absl::InvalidArgumentError(absl::StrCat(line.entry, ": ", key, " has an open quote"));
    values[key] = std::string(quoted ? value.substr(1, value.size() - 2) : value);
    rest = absl::ClippedSubstr(rest, end + 1);
  }
  return values;
}

// The secrets among keys that the table does not list are unknown.
bool IsPublicKey(const Subsystem* row, const std::string& key) {
  return row != nullptr && !IsListed(row->secret, key) &&
         DefaultsIn(absl::StrCat("enable comment ", row->applied, " ", row->ignored, " ",
                                 row->unsupported))
             .contains(key);
}

void CompleteLine(const Subsystem& row, Values& values) {
  const auto address = values.find(std::string(row.address));
  // MinIO exports some unused subsystems without `enable`.
  if (IsListed(row.applied, "enable") && (address == values.end() || !address->second.empty()))
    values.emplace("enable", "on");
  for (auto& [key, value] : values) {
    if (IsListed(row.pem, key)) absl::StrReplaceAll({{"\\n", "\n"}}, &value);
  }
}

std::string InOneLine(const std::string& text) {
  return PrintableText(absl::StrReplaceAll(text, {{"\n", "\\n"}}));
}

}  // namespace

absl::StatusOr<Settings> SetLines(Settings settings, absl::string_view text) {
  ASSIGN_OR_RETURN(const std::vector<ConfigLine> lines, SplitConfigLines(text));
  for (const ConfigLine& line : lines) {
    ASSIGN_OR_RETURN(Values values, ParseConfigValues(line));
    const Subsystem* const row = SubsystemOf(line.entry);
    if (row != nullptr && !values.empty()) CompleteLine(*row, values);
    for (const auto& [key, value] : values) settings[line.entry][key] = value;
  }
  return Normalize(std::move(settings));
}

absl::StatusOr<Settings> ResetLines(Settings settings, absl::string_view text) {
  ASSIGN_OR_RETURN(const std::vector<ConfigLine> lines, SplitConfigLines(text));
  for (const ConfigLine& line : lines) {
    const Subsystem* const row = SubsystemOf(line.entry);
    if (!settings.contains(line.entry) && (row == nullptr || row->name != line.entry))
      return absl::NotFoundError(line.entry + " does not exist in the stored configuration");
    if (line.rest.empty()) settings.erase(line.entry);
    const std::vector<std::string> keys = absl::StrSplit(line.rest, ' ', absl::SkipEmpty());
    for (const std::string& key : keys) {
      const bool is_known = IsPublicKey(row, key) || (row != nullptr && IsListed(row->secret, key));
      if (settings[line.entry].erase(key) == 0 && !is_known)
        return absl::InvalidArgumentError(line.entry + ": a key to reset is unknown");
    }
  }
  return Normalize(std::move(settings));
}

absl::StatusOr<std::string> FormatLines(const Settings& settings, const Settings& variables,
                                        const std::string& selector, bool with_secrets) {
  Settings shown = settings;
  for (const auto& entry : variables) shown.try_emplace(entry.first);
  for (const Subsystem& row : Subsystems()) {
    if (!row.applied.empty() || !selector.empty()) shown.try_emplace(std::string(row.name));
  }
  std::string text;
  for (auto& [entry, values] : shown) {
    if (!selector.empty() && !IsEntryOf(entry, selector) &&
        entry != absl::StripSuffix(absl::StripSuffix(selector, ":_"), ":")) {
      continue;
    }
    const Subsystem* const row = SubsystemOf(entry);
    if (row != nullptr) values.merge(DefaultsIn(row->applied));
    for (const auto& [key, value] : variables.contains(entry) ? variables.at(entry) : Values()) {
      if (IsPublicKey(row, key))
        text += InOneLine(absl::StrCat("# ", VariableOf(entry, key), "=", value)) + "\n";
    }
    text += PrintableText(entry);
    for (const auto& [key, value] : values) {
      if (!with_secrets && !value.empty() && !IsPublicKey(row, key)) continue;
      const char* const quote = value.find_first_of(" \"'") == std::string::npos ? "" : "\"";
      text += InOneLine(absl::StrCat(" ", key, "=", quote, value, quote));
    }
    text += "\n";
  }
  if (!text.empty()) return text;
  return absl::InvalidArgumentError(absl::StrCat("there is no target or subsystem '",
                                                 PrintableText(selector.substr(0, 128)), "'"));
}

}  // namespace ballast::s3::config
