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
#include "absl/synchronization/mutex.h"
#include "gateway/s3/crypto/key_service.h"
#include "gateway/s3/vault/lease.h"
#include "gateway/s3/vault/settings.h"

namespace ballast::s3::vault {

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

  // `load` is called on demand, and its result is used for a second.
  explicit Keys(std::function<Entries()> load) : load_(std::move(load)) {}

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
  std::atomic<bool> cancelled_ = false;
  mutable std::atomic<bool> had_lease_ = false;
  mutable absl::Mutex mu_;
  bool configured_ ABSL_GUARDED_BY(mu_) = false;
  mutable SteadyTime loaded_until_ ABSL_GUARDED_BY(mu_);
  mutable Servers servers_ ABSL_GUARDED_BY(mu_);
  mutable std::map<std::string, Lease> leases_ ABSL_GUARDED_BY(mu_);  // by label
};

}  // namespace ballast::s3::vault
