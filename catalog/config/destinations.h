// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "catalog/config/check_budget.h"
#include "catalog/records/sealed_records.h"
#include "client/health/findings.h"
#include "client/public/cancellation.h"
#include "client/public/client.h"

namespace ballast::s3 {

// Another S3 store, to which buckets are replicated.
struct Destination {
  std::string name;
  std::string url = "";  // http[s]://HOST[:PORT]
  std::string region = "us-east-1";
  std::string key_id = "";
  std::string certificates = "";            // PEM of the authorities to trust; empty: the system's
  uint64_t bandwidth_bytes_per_second = 0;  // 0: unlimited
  // SSE-S3 objects may be sent over plain HTTP, and without encryption to a store that has none.
  bool allow_plaintext = false;
  bool from_mc = false;  // was created for one target by set-remote-target, and is removed with it
  std::string secret = "";             // set only by Open and Unseal
  uint64_t generation = 0;             // of the record; changes with any field
  std::string proxy = "";              // http[s]://HOST[:PORT]; empty: none
  std::string proxy_credentials = "";  // USER:PASSWORD; set like `secret`
  CheckBudget check = {};
  // The clusters that this store was restored from, oldest first. Their replicas count as its own.
  std::vector<std::string> predecessors = {};

  // The cluster id by which a Ballast knows the settings of this store.
  std::string SourceId(const std::string& own) const {
    return predecessors.empty() ? own : predecessors.front();
  }
  bool operator==(const Destination&) const = default;
};

// The cluster's destinations (replication/FORMATS.md). Thread-safe. Failure: as SealedRecords.
class Destinations {
 public:
  static constexpr size_t kCountMax = 1000;

  explicit Destinations(client::Client& client);

  // Replaces the record of `destination.generation`; with 0, there must be none.
  absl::Status Store(const Destination& destination);
  // Sorted.
  absl::StatusOr<std::vector<std::string>> Names() { return records_.Names(); }
  // Without its secret. These four fail with OBJECT_NOT_FOUND if there is no such destination.
  absl::StatusOr<Destination> Describe(const std::string& name) { return Read(name, false); }
  // Whatever is sent to a destination needs this, so it also fails as CheckConfirmed does.
  absl::StatusOr<Destination> Open(const std::string& name);
  // With its secret, but only to edit the record, or to ask the destination without changing it.
  absl::StatusOr<Destination> Unseal(const std::string& name) { return Read(name, true); }
  absl::Status Remove(const std::string& name) { return records_.Remove(name); }

 private:
  absl::StatusOr<Destination> Read(const std::string& name, bool with_secret);

  client::Client& client_;
  SealedRecords records_;
};

// A copy of a store, or a restored one, has the original's destinations and event targets, and may run
// beside it. So it sends nothing until someone confirms it (docs/recover/backup.md).

// True while this process runs on a copy whose metadata does not say so yet, for example because it is full.
inline std::atomic<bool> runs_on_unrecorded_copy = false;

// Failure: as Records::Read.
absl::StatusOr<bool> NeedsConfirmation(client::Client& client, client::Cancellation* cancel);
// The same, but FAILED_PRECONDITION, with the remedy, in an unconfirmed copy.
absl::Status CheckConfirmed(client::Client& client, client::Cancellation* cancel = nullptr);

// Fails `status --check` if an unconfirmed copy has a destination or an event target.
client::Findings FindUnconfirmedCopy(client::Client& client, client::Cancellation* cancel);

}  // namespace ballast::s3
