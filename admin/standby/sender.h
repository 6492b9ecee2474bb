// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <future>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "admin/contract.h"
#include "admin/standby/progress.h"
#include "catalog/documents/replication_rules.h"
#include "client/public/cancellation.h"
#include "client/public/client.h"
#include "common/base/steady_time.h"
#include "common/env/periodic_job.h"
#include "protos/admin_replication.pb.h"

namespace ballast::admin::standby {

// Decides when to write the store's description (replication/FORMATS.md). Every
// endpoint has one, and a Lease lets one at a time write. For one thread. Cancel `stop` before
// destroying it.
class Describer {
 public:
  Describer(client::Client& client, client::Cancellation& stop) : client_(client), stop_(stop) {}

  // Starts a thread for each description that is due. Its failure is in the status, not in the result.
  absl::Status Poll(const std::vector<s3::StoreRule>& rules);

 private:
  struct Peer {
    Lease lease;
    nlohmann::json seen = nullptr;  // the lease's content
    SteadyTime seen_since = {};
    SteadyTime next_digest = {};
    std::future<absl::Status> writing = {};  // owns the lease
  };

  absl::Status Serve(const s3::StoreRule& rule, Peer& peer);
  absl::Status Write(const s3::StoreRule& rule, const std::string& request, Lease& lease);

  client::Client& client_;
  client::Cancellation& stop_;
  std::map<std::string, Peer> peers_;  // by destination
};

// Sets the fields about the description.
absl::Status AddDescriptionProgress(client::Client& client, const s3::StoreRule& rule,
                                    api::SettingsProgress& progress, client::Cancellation* cancel);

// Whether the descriptions in `status` are complete up to `unix_ms`. With `asks`, it has the others written now.
absl::StatusOr<bool> AreDescribed(client::Client& client, const api::ReplicationStatus& status,
                                  uint64_t unix_ms, bool asks);

// Yields if a copy has taken over, so that a source that comes back serves nothing first. It waits only a few
// seconds for copies that do not respond; the Sender keeps asking those. Call it before an endpoint starts.
void AskWhetherReplaced(client::Client& client);

// Sends the store's identities and bucket settings to the destinations of its rules for all buckets, whenever they have
// changed. Every endpoint has one, and a Lease lets one at a time send. `client` outlives it.
class Sender {
 public:
  explicit Sender(client::Client& client);
  ~Sender();
  Sender(const Sender&) = delete;
  Sender& operator=(const Sender&) = delete;

 private:
  struct Peer {
    Lease lease;
    SteadyTime attempted;
    std::string attempted_digest = "";
    absl::Duration backoff = absl::ZeroDuration();
    // The record may be wrong: it was restored from a backup, or a transfer of this sender has overtaken a newer one.
    bool must_send = true;
    // Each transfer has a thread, so that a slow destination delays no other. It owns the fields above.
    std::future<absl::Status> sending = {};
    // Asks whether the destination has taken over.
    std::future<absl::Status> asking = {};
    SteadyTime next_question = attempted;
  };

  JobResult Poll();
  void WatchRole(const std::vector<s3::StoreRule>& rules);
  void WatchForTakeover(const std::string& destination, Peer& peer);
  absl::Status Serve(const s3::StoreRule& rule, const std::string& digest, Peer& peer);
  absl::Status Send(const s3::StoreRule& rule, const std::string& digest, Peer& peer);

  client::Client& client_;
  client::Cancellation stop_;
  std::map<std::string, Peer> peers_;              // by destination; used only by job_
  std::optional<std::vector<uint64_t>> rule_ids_;  // of the last poll; likewise
  Describer describer_{client_, stop_};
  PeriodicJob job_;
};

}  // namespace ballast::admin::standby
