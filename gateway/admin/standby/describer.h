// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <future>
#include <map>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "client/public/client.h"
#include "common/base/steady_time.h"
#include "gateway/admin/contract.h"
#include "gateway/admin/standby/lease.h"
#include "gateway/s3/model/replication_rules.h"
#include "protos/admin_replication.pb.h"

namespace ballast::admin::standby {

// Decides when to write the store's description (docs/internals/formats/recovery_files.md). Every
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

}  // namespace ballast::admin::standby
