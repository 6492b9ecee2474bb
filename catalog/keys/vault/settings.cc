// SPDX-License-Identifier: Apache-2.0
#include "catalog/keys/vault/settings.h"

#include <functional>

#include "absl/algorithm/container.h"
#include "absl/strings/ascii.h"
#include "absl/strings/cord.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "absl/strings/strip.h"
#include "catalog/protocol/url.h"
#include "common/base/status_macros.h"

namespace ballast::s3::vault {
namespace {

constexpr char kVaultErrorPayload[] = "ballast/vault";

constexpr size_t kKeyNameBytesMax = 64;  // a full key ring has no space for more
constexpr size_t kExtraKeysMax = 100;
constexpr char kPodTokenFile[] = "/var/run/secrets/kubernetes.io/serviceaccount/token";

bool IsSegment(absl::string_view text) {
  return !text.empty() && text.front() != '.' && absl::c_all_of(text, [](char c) {
    return absl::ascii_isalnum(c) || absl::StrContains("-_.", c);
  });
}

bool IsServerUrl(absl::string_view url) {
  return Url::Parse(url).has_value() && url.find_first_of("@?#\\") == absl::string_view::npos;
}

struct EntryReader {
  const config::Settings& settings;
  const std::string& entry;

  std::string Text(const std::string& key, absl::string_view otherwise = "") const {
    const std::string value = config::ValueOf(settings, entry, key);
    return std::string(value.empty() ? otherwise : absl::StripAsciiWhitespace(value));
  }
  absl::Status Invalid(absl::string_view problem) const {
    return VaultError(absl::StatusCode::kInvalidArgument, absl::StrCat(entry, ": ", problem));
  }
  absl::StatusOr<bool> Switch(const std::string& key) const {
    if (const auto on = config::ParseSwitch(Text(key, "off"))) return *on;
    return Invalid(key + " must be on or off");
  }
  absl::StatusOr<std::string> Path(const std::string& key, absl::string_view otherwise) const {
    const std::string text = Text(key);
    const absl::string_view path = absl::StripPrefix(absl::StripSuffix(text, "/"), "/");
    if (path.empty()) return std::string(otherwise);
    const std::vector<absl::string_view> segments = absl::StrSplit(path, '/');
    if (absl::c_all_of(segments, IsSegment)) return std::string(path);
    return Invalid(key + " must be a path of letters, digits, '-', '_' and '.'");
  }
};

absl::Status ReadKeyNames(const EntryReader& in, Settings& out) {
  constexpr char kRule[] = "1 to 64 letters, digits, '-', '_' and '.'";
  if (!IsTransitKeyName(in.Text("key_name"))) {
    return in.Invalid(absl::StrCat("key_name must name a transit key, in ", kRule));
  }
  out.key_name = in.Text("key_name");
  out.extra_keys = absl::StrSplit(in.Text("extra_keys"), absl::ByAnyChar(", "), absl::SkipEmpty());
  const size_t invalid = std::erase_if(out.extra_keys, std::not_fn(IsTransitKeyName));
  if (invalid == 0 && out.extra_keys.size() <= kExtraKeysMax) return absl::OkStatus();
  return in.Invalid(absl::StrCat("extra_keys must list up to 100 names, each of ", kRule));
}

absl::StatusOr<std::string> LoginType(const EntryReader& in) {
  if (!in.Text("auth_type").empty()) return in.Text("auth_type");
  std::vector<std::string> types;
  if (!in.Text("token", in.Text("token_file")).empty()) types.emplace_back("token");
  if (!in.Text("approle_id").empty()) types.emplace_back("approle");
  if (!in.Text("kubernetes_role").empty()) types.emplace_back("kubernetes");
  if (types.size() == 1) return types.front();
  return in.Invalid(types.empty() ? "a login needs token, token_file, approle_id or kubernetes_role"
                                  : "several logins are set; choose one with auth_type");
}

absl::Status ReadLogin(const EntryReader& in, Settings& out) {
  ASSIGN_OR_RETURN(const std::string type, LoginType(in));
  if (type == "token") {
    out.secret = in.Text("token");
    out.secret_file = in.Text("token_file");
    if (out.secret.empty() && out.secret_file.empty()) {
      return in.Invalid("token or token_file is required");
    }
  } else if (type == "approle") {
    out.login = Settings::Login::kAppRole;
    out.role = in.Text("approle_id");
    out.secret = in.Text("approle_secret");
    out.secret_file = in.Text("approle_secret_file");
    if (out.role.empty()) return in.Invalid("approle_id is required");
  } else if (type == "kubernetes") {
    out.login = Settings::Login::kKubernetes;
    out.role = in.Text("kubernetes_role");
    out.secret_file = in.Text("kubernetes_token_file", kPodTokenFile);
    if (out.role.empty()) return in.Invalid("kubernetes_role is required");
  } else {
    return in.Invalid("auth_type must be token, approle or kubernetes");
  }
  if (!out.secret_file.empty()) out.secret.clear();
  if (!absl::c_all_of(out.secret, absl::ascii_isprint)) {
    return in.Invalid("token and approle_secret must be one line of ASCII text");
  }
  ASSIGN_OR_RETURN(out.auth_mount, in.Path("auth_mount", type));
  return absl::OkStatus();
}

Settings InvalidEntry(const EntryReader& in, const absl::Status& problem) {
  Settings out;
  out.entry = in.entry;
  out.problem = std::string(problem.message());
  out.decrypt_only = in.Switch("decrypt_only").value_or(false);
  out.cache_ttl = absl::InfiniteDuration();  // it opens nothing
  ReadKeyNames(in, out).IgnoreError();
  return out;
}

}  // namespace

absl::Status VaultError(absl::StatusCode code, absl::string_view text) {
  absl::Status status(code, text);
  status.SetPayload(kVaultErrorPayload, absl::Cord());
  return status;
}

bool IsVaultError(const absl::Status& status) {
  return status.GetPayload(kVaultErrorPayload).has_value();
}

bool IsTransitKeyName(absl::string_view name) {
  return IsSegment(name) && name.size() <= kKeyNameBytesMax;
}

std::vector<std::string> Settings::KeyNames() const {
  std::vector<std::string> names = extra_keys;
  names.insert(names.begin(), key_name);
  return names;
}

bool Settings::HasKey(const std::string& name) const {
  return name == key_name || absl::c_linear_search(extra_keys, name);
}

absl::StatusOr<Settings> SettingsOf(const config::Settings& settings, const std::string& entry,
                                    const std::string& authorities) {
  const EntryReader in{settings, entry};
  Settings out;
  out.entry = entry;
  out.endpoint = std::string(absl::StripSuffix(in.Text("endpoint"), "/"));
  if (!IsServerUrl(out.endpoint)) {
    return in.Invalid("endpoint must be a URL such as https://vault.example.com:8200");
  }
  ASSIGN_OR_RETURN(out.vault_namespace, in.Path("namespace", ""));
  ASSIGN_OR_RETURN(out.mount, in.Path("mount", "transit"));
  RETURN_IF_ERROR(ReadKeyNames(in, out));
  RETURN_IF_ERROR(ReadLogin(in, out));
  ASSIGN_OR_RETURN(out.decrypt_only, in.Switch("decrypt_only"));
  ASSIGN_OR_RETURN(out.tls_skip_verify, in.Switch("tls_skip_verify"));
  if (!absl::ParseDuration(in.Text("cache_ttl", "5m"), &out.cache_ttl) ||
      out.cache_ttl < absl::Seconds(1) || out.cache_ttl > absl::Hours(24)) {
    return in.Invalid("cache_ttl must be a duration from 1s to 24h");
  }
  out.authorities = std::string(absl::StripAsciiWhitespace(authorities + "\n" + in.Text("tls_ca")));
  out.ca_path = in.Text("capath");
  return out;
}

std::vector<Settings> EntriesOf(const config::Settings& settings, const std::string& authorities) {
  std::vector<Settings> all;
  for (const auto& [entry, values] : settings) {
    if (!config::IsEntryOf(entry, config::kVault) || !config::IsInUse(settings, entry)) continue;
    const absl::StatusOr<Settings> one = SettingsOf(settings, entry, authorities);
    all.push_back(one.ok() ? *one : InvalidEntry({settings, entry}, one.status()));
  }
  return all;
}

absl::StatusOr<std::vector<Settings>> AllSettingsOf(const config::Settings& settings,
                                                    const std::string& authorities) {
  std::vector<Settings> all = EntriesOf(settings, authorities);
  for (const Settings& one : all) {
    if (!one.problem.empty()) return VaultError(absl::StatusCode::kInvalidArgument, one.problem);
  }
  return all;
}

}  // namespace ballast::s3::vault
