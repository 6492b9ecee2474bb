// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <atomic>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/base/thread_annotations.h"
#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/synchronization/mutex.h"
#include "absl/time/time.h"
#include "catalog/keys/envelope.h"
#include "catalog/keys/vault/settings.h"
#include "client/public/client.h"
#include "common/base/steady_time.h"
#include "common/env/steady_condition.h"

namespace ballast::s3::vault {

// How long an endpoint uses a key that Vault has opened (docs/s3/encryption.md#when-vault-is-down). Pure.

struct Lease {
  std::string wrapped;
  absl::StatusOr<crypto::Key> key;  // or why there is none
  SteadyTime refresh_at;
  SteadyTime expires;

  bool Answers(const std::string& ciphertext, SteadyTime now) const {
    return wrapped == ciphertext && now < expires;
  }
};

// A refusal ends the lease at once. An outage neither ends nor extends it.
void ApplyResponse(const std::string& wrapped, const absl::StatusOr<crypto::Key>& response,
                   absl::Duration ttl, SteadyTime now, Lease& lease);

// Of the SSE-S3 ring's master key. A named key's label is its name, which has no colon.
inline constexpr char kRingLabel[] = "ballast:ring";

bool IsCiphertext(absl::string_view wrapped);
// Turns a failure of Vault into FAILED_PRECONDITION, like that of a key file, so that it is not mistaken
// for an outage of a store or a refusal of the caller.
absl::Status AsKeyError(const absl::Status& status);

// A key of the store that Vault wraps.
struct StoredKey {
  std::string master;
  std::string label;
  std::string wrapped;

  // For messages.
  std::string Noun() const;
};

// The transit keys of all configured servers, with a cache of what they have opened. Of several servers
// with one key name, the first without decrypt_only wraps, and any opens.
//
// Concurrency: thread-safe; no lock is held during a call. Failure: as Transit, and the loader's.
class Keys final : public crypto::KeyService {
 public:
  using Entries = absl::StatusOr<std::vector<Settings>>;

  // `load` is called on demand, and its result is used for a second. `client` is as for Transit.
  explicit Keys(std::function<Entries()> load, client::Client* client = nullptr)
      : load_(std::move(load)), client_(client) {}

  // Replaces the loader, unless `entries` is empty.
  void Configure(const std::vector<Settings>& entries);
  // All calls to Vault fail from now on.
  void Cancel() { cancelled_ = true; }

  // The keys that may wrap. It does not call Vault.
  absl::StatusOr<std::vector<std::string>> Names() const override;
  absl::StatusOr<std::string> Wrap(const std::string& master, const std::string& label,
                                   const crypto::Key& key) const override;
  absl::StatusOr<crypto::Key> Unwrap(const std::string& master, const std::string& label,
                                     const std::string& wrapped) const override;

  // Whether a key that was opened earlier, by any service, is usable without reading its record again.
  bool MayKeep(const std::string& label, const std::string& wrapped) const;
  // Whether an entry names the key. It does not call Vault.
  absl::Status CheckConfigured(const std::string& master) const;
  // Whether Vault has the key now.
  absl::Status Check(const std::string& master) const;

  // For the background job; both return their problems. The first also renews the tokens.
  std::vector<absl::Status> CheckServers();
  // As Transit::CheckToken, after CheckServers.
  absl::Status CheckTokens();
  // Opens those keys whose lease is due, and forgets all that are not in `stored`.
  std::vector<absl::Status> Refresh(const std::vector<StoredKey>& stored);
  absl::Duration CheckInterval() const;

 private:
  struct Server;
  using Servers = std::vector<std::shared_ptr<Server>>;

  void Install(const std::vector<Settings>& entries) const ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  absl::StatusOr<Servers> AllServers() const;
  // Never empty.
  absl::StatusOr<Servers> ServersWith(const std::string& master) const;
  // Absent if it has expired.
  std::optional<Lease> LeaseOf(const StoredKey& stored) const;
  void Record(const StoredKey& stored, const absl::StatusOr<crypto::Key>& response,
              absl::Duration ttl) const;
  absl::StatusOr<crypto::Key> OpenAt(Server& server, const StoredKey& stored) const;
  absl::StatusOr<crypto::Key> Open(const StoredKey& stored) const;

  const std::function<Entries()> load_;
  client::Client* const client_;
  std::atomic<bool> cancelled_ = false;
  mutable std::atomic<bool> had_lease_ = false;
  mutable absl::Mutex mu_;
  bool configured_ ABSL_GUARDED_BY(mu_) = false;
  mutable SteadyTime loaded_until_ ABSL_GUARDED_BY(mu_);
  mutable Servers servers_ ABSL_GUARDED_BY(mu_);
  mutable std::map<std::string, Lease> leases_ ABSL_GUARDED_BY(mu_);  // by label
};

// A circuit breaker, so that a server that hangs occupies at most one request's thread. Thread-safe.
class Gate {
 public:
  explicit Gate(std::string entry) : entry_(std::move(entry)) {}

  // Runs one call at a time. UNAVAILABLE without running it during an outage, or once the call ahead
  // has taken 2 seconds.
  absl::Status Run(absl::FunctionRef<absl::Status()> call);
  // UNAVAILABLE begins an outage of length `pause`, and any other result ends it.
  void Report(const absl::Status& result, absl::Duration pause);

 private:
  absl::Status Enter();

  const std::string entry_;
  absl::Mutex mu_;
  SteadyCondition left_;
  std::optional<SteadyTime> busy_since_ ABSL_GUARDED_BY(mu_);
  absl::Status outage_ ABSL_GUARDED_BY(mu_);
  SteadyTime retry_at_ ABSL_GUARDED_BY(mu_);
};

}  // namespace ballast::s3::vault
