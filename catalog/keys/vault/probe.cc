// SPDX-License-Identifier: Apache-2.0
#include "catalog/keys/vault/probe.h"

#include <algorithm>
#include <set>
#include <utility>

#include "absl/algorithm/container.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "catalog/keys/vault/keys.h"
#include "catalog/keys/vault/transit.h"
#include "common/base/status_macros.h"
#include "common/security/crypto.h"
#include "protos/findings.pb.h"

namespace ballast::s3::vault {
namespace {

bool KeepsLocations(const std::vector<Settings>& before, const std::vector<Settings>& after,
                    const std::string& master) {
  return absl::c_all_of(before, [&](const Settings& old) {
    return !old.HasKey(master) || absl::c_any_of(after, [&](const Settings& now) {
      if (!old.problem.empty()) return now.HasKey(master);  // its location is unknown
      return now.HasKey(master) && now.endpoint == old.endpoint && now.mount == old.mount &&
             now.vault_namespace == old.vault_namespace;
    });
  });
}

config::Settings VaultEntries(config::Settings settings) {
  std::erase_if(settings,
                [](const auto& pair) { return !config::IsEntryOf(pair.first, config::kVault); });
  return settings;
}

}  // namespace

absl::StatusOr<std::vector<std::string>> Probe(client::Client& client, const Settings& settings,
                                               client::Cancellation* cancel) {
  Transit transit(settings, &client, [cancel] { return cancel != nullptr && cancel->cancelled(); });
  std::vector<std::string> verified = {"logged in to Vault"};
  if (absl::StartsWith(settings.endpoint, "http://")) verified.back() += ", without TLS";
  for (const std::string& key : settings.KeyNames()) {
    RETURN_IF_ERROR(settings.decrypt_only
                        ? transit.CheckKey(key)
                        : transit.Encrypt(key, "ballast:test", security::RandomBytes(32)).status());
    verified.push_back(absl::StrCat("the transit key '", key, "' ",
                                    settings.decrypt_only ? "exists" : "encrypts and decrypts"));
  }
  transit.RenewIfDue();
  if (const absl::Status token = transit.CheckToken(); !token.ok())
    verified.push_back(absl::StrCat("warning: ", token.message()));
  return verified;
}

absl::Status CheckChange(client::Client& client, const config::Settings& before,
                         const config::Settings& after, const std::string& authorities,
                         client::Cancellation* cancel) {
  if (VaultEntries(before) == VaultEntries(after)) return absl::OkStatus();
  const std::vector<Settings> old_entries = EntriesOf(before, authorities);
  const std::vector<Settings> new_entries = EntriesOf(after, authorities);
  ASSIGN_OR_RETURN(const auto stored, KeyRingStore(client, "").KeysInVault(cancel));
  Keys old_keys([&] { return old_entries; }, &client);
  Keys new_keys([&] { return new_entries; }, &client);
  const client::Cancellation::Hook hook(cancel, [&] {
    old_keys.Cancel();
    new_keys.Cancel();
  });
  if (stored.empty()) return absl::OkStatus();
  new_keys.CheckServers();  // so that a server that hangs costs one timeout, not one for each key
  bool checked_old = false;
  for (const StoredKey& key : stored) {
    const absl::Status next = new_keys.Unwrap(key.master, key.label, key.wrapped).status();
    if (next.ok()) continue;
    if (!old_keys.CheckConfigured(key.master).ok()) continue;
    // Credentials can be corrected during an outage.
    if (KeepsLocations(old_entries, new_entries, key.master)) {
      if (!std::exchange(checked_old, true)) old_keys.CheckServers();
      if (!old_keys.Unwrap(key.master, key.label, key.wrapped).ok()) continue;
    }
    return absl::FailedPreconditionError(absl::StrCat(
        "this change would make ", key.Noun(), " unreadable (", next.message(),
        "); first move the keys with 'ballast encryption rotate --to-vault' or '--from-vault'"));
  }
  return cancel != nullptr && cancel->cancelled() ? absl::CancelledError("cancelled")
                                                  : absl::OkStatus();
}

Refresher::~Refresher() {
  stop_.Cancel();
  ring_.vault_keys()->Cancel();
}

void Refresher::Configure(const config::Settings& settings, const std::string& authorities) {
  const std::vector<Settings> entries = EntriesOf(settings, authorities);
  ring_.vault_keys()->Configure(entries);
  in_use_ = !entries.empty();
  job_.Wake();
  if (!in_use_ || std::exchange(started_, true)) return;
  job_.Start({.name = "key_service",
              .interval = absl::Seconds(10),
              .remedy = "start or unseal Vault, or correct its policy or the settings; content "
                        "under its keys returns 503 once they leave the cache"},
             [this] { return Run(); });
}

JobResult Refresher::Run() {
  Keys& keys = *ring_.vault_keys();
  std::set<std::string> problems;
  const auto add = [&problems](const std::vector<absl::Status>& statuses) {
    for (const absl::Status& status : statuses) {
      if (!status.ok()) problems.emplace(status.message());
    }
  };
  add(keys.CheckServers());
  const auto stored = ring_.KeysInVault(&stop_);
  if (stored.ok()) add(keys.Refresh(*stored));
  JobResult result(keys.CheckTokens(), keys.CheckInterval());
  // An outage of the cluster says nothing about Vault.
  result.skipped = stop_.cancelled() || (!stored.ok() && problems.empty());
  if (!problems.empty()) {
    result.status = absl::UnavailableError(absl::StrJoin(problems, "; "));
    result.finding = v1::Finding::CODE_KEY_SERVICE_UNAVAILABLE;
    result.pause = std::min(*result.pause, absl::Seconds(2));
  } else if (stored.ok() && !in_use_) {
    result.pause = absl::InfiniteDuration();
  }
  return result;
}

}  // namespace ballast::s3::vault
