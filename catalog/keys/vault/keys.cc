// SPDX-License-Identifier: Apache-2.0
#include "catalog/keys/vault/keys.h"

#include <algorithm>
#include <set>

#include "absl/algorithm/container.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "catalog/keys/vault/transit.h"
#include "client/master/cache_age.h"
#include "common/base/status_macros.h"
#include "common/env/clock.h"

namespace ballast::s3::vault {
namespace {

// Longer than the job's pause, so that no request has to find out whether an outage is over.
constexpr absl::Duration kWatchedOutage = absl::Seconds(30);
constexpr absl::Duration kCheckIntervalMax = absl::Seconds(10);

absl::Duration RefreshInterval(absl::Duration ttl) { return std::min(ttl / 5, absl::Minutes(1)); }

// A server that gave no verdict on the ciphertext may be the one that opens it.
void KeepLeastDefinite(const absl::Status& next, absl::Status& kept) {
  if (kept.ok() || absl::IsUnavailable(next) ||
      (absl::IsFailedPrecondition(kept) && !absl::IsFailedPrecondition(next))) {
    kept = next;
  }
}

}  // namespace

bool IsCiphertext(absl::string_view wrapped) { return absl::StartsWith(wrapped, "vault:"); }

absl::Status AsKeyError(const absl::Status& status) {
  if (!IsVaultError(status)) return status;
  return absl::FailedPreconditionError(status.message());
}

std::string StoredKey::Noun() const {
  return label == kRingLabel ? "the key ring of SSE-S3" : absl::StrCat("the KMS key '", label, "'");
}

struct Keys::Server {
  Server(const Settings& settings, client::Client* client, const std::atomic<bool>& cancelled)
      : transit(settings, client, [&cancelled] { return cancelled.load(); }),
        gate(settings.entry) {}

  Transit transit;
  Gate gate;
};

void Keys::Configure(const std::vector<Settings>& entries) {
  const absl::MutexLock lock(&mu_);
  configured_ = !entries.empty();
  loaded_until_ = SteadyTime();
  Install(entries);
}

void Keys::Install(const std::vector<Settings>& entries) const {
  Servers servers;
  servers.reserve(entries.size());
  for (const Settings& entry : entries) {
    const auto same = absl::c_find_if(
        servers_, [&](const auto& one) { return one->transit.settings() == entry; });
    servers.push_back(
        same != servers_.end() ? *same : std::make_shared<Server>(entry, client_, cancelled_));
  }
  if (servers == servers_) return;
  servers_ = std::move(servers);
  for (auto& [label, lease] : leases_) {
    lease.refresh_at = SteadyTime();
    if (!lease.key.ok()) lease.expires = SteadyTime();
  }
}

absl::StatusOr<Keys::Servers> Keys::AllServers() const {
  const SteadyTime now = RealClock().SteadyNow();
  {
    const absl::MutexLock lock(&mu_);
    if (configured_ || client::CacheAge::IsValid(loaded_until_, now)) return servers_;
  }
  ASSIGN_OR_RETURN(const std::vector<Settings> entries, load_());
  const absl::MutexLock lock(&mu_);
  if (!configured_) Install(entries);
  loaded_until_ = now + client::CacheAge::kMax;
  return servers_;
}

absl::StatusOr<Keys::Servers> Keys::ServersWith(const std::string& master) const {
  ASSIGN_OR_RETURN(Servers servers, AllServers());
  std::erase_if(servers, [&](const auto& one) { return !one->transit.settings().HasKey(master); });
  if (!servers.empty()) return servers;
  return absl::FailedPreconditionError(
      absl::StrCat("the store needs Vault's transit key '", master,
                   "', which no entry of kms_vault (MINIO_KMS_VAULT_*) names"));
}

absl::StatusOr<std::vector<std::string>> Keys::Names() const {
  ASSIGN_OR_RETURN(const Servers servers, AllServers());
  std::vector<std::string> names;
  for (const auto& server : servers) {
    const Settings& settings = server->transit.settings();
    if (settings.decrypt_only) continue;
    if (!settings.key_name.empty()) absl::c_copy(settings.KeyNames(), std::back_inserter(names));
    // No other key may become the default in its place.
    if (names.empty()) return absl::FailedPreconditionError(settings.problem);
  }
  return names;
}

absl::StatusOr<std::string> Keys::Wrap(const std::string& master, const std::string& label,
                                       const crypto::Key& key) const {
  ASSIGN_OR_RETURN(const Servers servers, ServersWith(master));
  for (const auto& server : servers) {
    if (server->transit.settings().decrypt_only) continue;
    absl::StatusOr<std::string> wrapped;
    RETURN_IF_ERROR(server->gate.Run([&] {
      wrapped = server->transit.Encrypt(master, label, key.Reveal());
      return wrapped.status();
    }));
    return wrapped;
  }
  return absl::FailedPreconditionError(
      absl::StrCat("the transit key '", master, "' is set to decrypt_only"));
}

absl::StatusOr<crypto::Key> Keys::Unwrap(const std::string& master, const std::string& label,
                                         const std::string& wrapped) const {
  const StoredKey stored{master, label, wrapped};
  const std::optional<Lease> lease = LeaseOf(stored);
  return lease.has_value() ? lease->key : Open(stored);
}

bool Keys::MayKeep(const std::string& label, const std::string& wrapped) const {
  if (!had_lease_) return !IsCiphertext(wrapped);
  const absl::ReaderMutexLock lock(&mu_);
  const auto& leases = std::as_const(leases_);
  const auto found = leases.find(label);
  if (found == leases.end()) return !IsCiphertext(wrapped);
  return found->second.key.ok() && found->second.Answers(wrapped, RealClock().SteadyNow());
}

absl::Status Keys::CheckConfigured(const std::string& master) const {
  return ServersWith(master).status();
}

absl::Status Keys::Check(const std::string& master) const {
  ASSIGN_OR_RETURN(const Servers servers, ServersWith(master));
  absl::Status problem;
  for (const auto& server : servers) {
    absl::Status status = server->gate.Run([&] { return server->transit.CheckKey(master); });
    if (status.ok()) return status;
    KeepLeastDefinite(status, problem);
  }
  return problem;
}

std::optional<Lease> Keys::LeaseOf(const StoredKey& stored) const {
  const absl::MutexLock lock(&mu_);
  const auto found = leases_.find(stored.label);
  if (found == leases_.end() || !found->second.Answers(stored.wrapped, RealClock().SteadyNow())) {
    return std::nullopt;
  }
  return found->second;
}

void Keys::Record(const StoredKey& stored, const absl::StatusOr<crypto::Key>& response,
                  absl::Duration ttl) const {
  const absl::MutexLock lock(&mu_);
  had_lease_ = true;
  ApplyResponse(stored.wrapped, response, ttl, RealClock().SteadyNow(), leases_[stored.label]);
}

absl::StatusOr<crypto::Key> Keys::OpenAt(Server& server, const StoredKey& stored) const {
  // The call ahead may have opened it.
  if (const auto lease = LeaseOf(stored); lease && RealClock().SteadyNow() < lease->refresh_at) {
    return lease->key;
  }
  ASSIGN_OR_RETURN(const std::string plain,
                   server.transit.Decrypt(stored.master, stored.label, stored.wrapped));
  const std::optional<crypto::Key> key = crypto::Key::FromBytes(plain);
  if (!key.has_value()) return absl::DataLossError(stored.Noun() + " is damaged");
  Record(stored, *key, server.transit.settings().cache_ttl);
  return *key;
}

absl::StatusOr<crypto::Key> Keys::Open(const StoredKey& stored) const {
  const absl::StatusOr<Servers> servers = ServersWith(stored.master);
  absl::Status problem = servers.status();
  for (const auto& server : servers.value_or(Servers())) {
    absl::StatusOr<crypto::Key> key;
    const absl::Status status = server->gate.Run([&] {
      key = OpenAt(*server, stored);
      return key.status();
    });
    if (status.ok()) return key;
    KeepLeastDefinite(status, problem);
  }
  Record(stored, problem, absl::ZeroDuration());
  return problem;
}

std::vector<absl::Status> Keys::CheckServers() {
  std::vector<absl::Status> problems;
  for (const auto& server : AllServers().value_or(Servers())) {
    const absl::Status status = server->transit.CheckKey(server->transit.settings().key_name);
    server->gate.Report(status, kWatchedOutage);
    if (!absl::IsUnavailable(status)) server->transit.RenewIfDue();
    if (!status.ok()) problems.push_back(status);
  }
  return problems;
}

absl::Status Keys::CheckTokens() {
  for (const auto& server : AllServers().value_or(Servers()))
    RETURN_IF_ERROR(server->transit.CheckToken());
  return absl::OkStatus();
}

std::vector<absl::Status> Keys::Refresh(const std::vector<StoredKey>& stored) {
  std::vector<absl::Status> problems;
  std::set<std::string> labels;
  for (const StoredKey& one : stored) {
    labels.insert(one.label);
    const std::optional<Lease> lease = LeaseOf(one);
    if (lease.has_value() && RealClock().SteadyNow() < lease->refresh_at) continue;
    if (const auto key = Open(one); !key.ok()) problems.push_back(key.status());
  }
  const absl::MutexLock lock(&mu_);
  std::erase_if(leases_, [&](const auto& pair) { return !labels.contains(pair.first); });
  return problems;
}

absl::Duration Keys::CheckInterval() const {
  const absl::MutexLock lock(&mu_);
  absl::Duration interval = kCheckIntervalMax;
  for (const auto& server : servers_) {
    interval = std::min(interval, RefreshInterval(server->transit.settings().cache_ttl));
  }
  return interval;
}

absl::Status Gate::Run(absl::FunctionRef<absl::Status()> call) {
  RETURN_IF_ERROR(Enter());
  absl::Status result = call();
  Report(result, absl::Seconds(1));
  const absl::MutexLock lock(&mu_);
  busy_since_.reset();
  left_.NotifyAll();
  return result;
}

void Gate::Report(const absl::Status& result, absl::Duration pause) {
  const absl::MutexLock lock(&mu_);
  outage_ = absl::IsUnavailable(result) ? result : absl::OkStatus();
  retry_at_ = RealClock().SteadyNow() + pause;
}

absl::Status Gate::Enter() {
  constexpr absl::Duration kSlowCall = absl::Seconds(2);
  const SteadyTime deadline = RealClock().SteadyNow() + absl::Seconds(10);
  const auto is_free = [this]() ABSL_NO_THREAD_SAFETY_ANALYSIS { return !busy_since_.has_value(); };
  const absl::MutexLock lock(&mu_);
  while (true) {
    const SteadyTime now = RealClock().SteadyNow();
    if (!outage_.ok() && (now < retry_at_ || !is_free())) return outage_;
    if (is_free()) {
      busy_since_ = now;
      return absl::OkStatus();
    }
    const SteadyTime end = std::min(deadline, *busy_since_ + kSlowCall);
    if (now >= end)
      return VaultError(absl::StatusCode::kUnavailable, entry_ + ": Vault did not respond in time");
    left_.WaitFor(mu_, end - now, is_free);
  }
}

void ApplyResponse(const std::string& wrapped, const absl::StatusOr<crypto::Key>& response,
                   absl::Duration ttl, SteadyTime now, Lease& lease) {
  constexpr absl::Duration kFailureTtl = absl::Seconds(1);
  if (response.ok()) {
    lease = {wrapped, response, now + RefreshInterval(ttl), now + ttl};
  } else if (!absl::IsUnavailable(response.status()) || !lease.Answers(wrapped, now)) {
    lease = {wrapped, response, now, now + kFailureTtl};
  }
}

}  // namespace ballast::s3::vault
