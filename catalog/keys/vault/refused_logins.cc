// SPDX-License-Identifier: Apache-2.0
#include "catalog/keys/vault/refused_logins.h"

#include <map>
#include <nlohmann/json.hpp>
#include <utility>

#include "absl/strings/escaping.h"
#include "absl/synchronization/mutex.h"
#include "catalog/records/records.h"
#include "client/master/metadata_client.h"
#include "client/master/retry_loop.h"
#include "client/master/writer_scope.h"
#include "client/public/cancellation.h"
#include "common/env/clock.h"
#include "common/security/crypto.h"
#include "common/types/error.h"

namespace ballast::s3::vault {
namespace {

constexpr absl::Duration kInvalidSecretPause = absl::Minutes(16);
constexpr absl::Duration kLoginClaim = absl::Seconds(6);  // longer than a request to Vault
constexpr absl::Duration kLoginRecordWait = absl::Seconds(1);
constexpr absl::Duration kLoginClaimPoll = absl::Milliseconds(50);

struct LoginState {
  absl::Mutex use;  // shared while `client` is used
  client::Client* client ABSL_GUARDED_BY(use) = nullptr;
  absl::Mutex mu;
  std::map<std::string, std::pair<SteadyTime, std::string>> refusals
      ABSL_GUARDED_BY(mu);  // until then
};

LoginState& LoginsOfProcess() {
  static auto* const state = new LoginState();
  return *state;
}

// The record is {"until_unix_ms": N} during an attempt, and also has "refusal" after one that failed.
std::optional<std::string> TryShared(client::Client& client, const std::string& name,
                                     absl::FunctionRef<std::optional<std::string>()> attempt) {
  const client::RetryScope briefly(client.metadata().limits(), kLoginRecordWait);
  const client::WriterScope writer(v1::WRITER_STORE);
  const client::Records records(client, "vault_logins");
  const auto until = [](absl::Duration span) {
    return absl::ToUnixMillis(RealClock().WallNow() + span);
  };
  absl::StatusOr<uint64_t> claim;
  for (const SteadyTime deadline = RealClock().SteadyNow() + kLoginClaim;
       RealClock().SteadyNow() < deadline;) {
    const auto stored = records.Read(name).value_or(client::Records::Record());
    const auto record = nlohmann::json::parse(stored.text, nullptr, /*allow_exceptions=*/false);
    // A time beyond the pause is from a wrong clock.
    if (record.contains("until_unix_ms") && record["until_unix_ms"] > until(absl::ZeroDuration()) &&
        record["until_unix_ms"] < until(2 * kInvalidSecretPause)) {
      if (record.contains("refusal") && record["refusal"].is_string())
        return record["refusal"].get<std::string>();
      client::Cancellation().WaitFor(kLoginClaimPoll);
      continue;
    }
    claim = records.Replace(name, {{"until_unix_ms", until(kLoginClaim)}}, stored.generation);
    if (ReasonOf(claim.status()) != v1::REASON_GENERATION_MISMATCH) break;
  }
  std::optional<std::string> refusal = attempt();
  if (!claim.ok()) return refusal;
  (refusal.has_value()
       ? records.Write(name, {{"until_unix_ms", until(kInvalidSecretPause)}, {"refusal", *refusal}},
                       *claim)
       : records.RemoveIf(name, *claim))
      .IgnoreError();
  return refusal;
}

}  // namespace

std::optional<std::string> TryLogin(const std::string& login,
                                    absl::FunctionRef<std::optional<std::string>()> attempt) {
  const std::string name = absl::BytesToHexString(security::HmacSha256(login, "vault login"));
  LoginState& state = LoginsOfProcess();
  const SteadyTime now = RealClock().SteadyNow();
  {
    const absl::MutexLock lock(&state.mu);
    std::erase_if(state.refusals, [now](const auto& entry) { return entry.second.first <= now; });
    if (const auto known = state.refusals.find(name); known != state.refusals.end())
      return known->second.second;
  }
  const absl::ReaderMutexLock use(&state.use);
  std::optional<std::string> refusal =
      state.client == nullptr ? attempt() : TryShared(*state.client, name, attempt);
  const absl::MutexLock lock(&state.mu);
  if (refusal.has_value()) state.refusals[name] = {now + kInvalidSecretPause, *refusal};
  return refusal;
}

SharedLogins::SharedLogins(client::Client& client) : client_(client) {
  LoginState& state = LoginsOfProcess();
  const absl::MutexLock lock(&state.use);
  state.client = &client;
}

SharedLogins::~SharedLogins() {
  LoginState& state = LoginsOfProcess();
  const absl::MutexLock lock(&state.use);
  if (state.client == &client_) state.client = nullptr;
}

}  // namespace ballast::s3::vault
