// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <atomic>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "catalog/config/minio_config.h"
#include "catalog/keys/key_ring_store.h"
#include "catalog/keys/vault/settings.h"
#include "client/client.h"
#include "common/env/periodic_job.h"

namespace ballast::s3::vault {

// Logs in and uses each key. Returns what was verified. Fails as Transit.
absl::StatusOr<std::vector<std::string>> Probe(client::Client& client, const Settings& settings,
                                               client::Cancellation* cancel);

// FAILED_PRECONDITION if a stored key would be unreadable under `after`. Both settings include the
// nodes' variables. It calls nothing if their entries of kms_vault are equal.
absl::Status CheckChange(client::Client& client, const config::Settings& before,
                         const config::Settings& after, const std::string& authorities,
                         client::Cancellation* cancel);

// An endpoint's job key_service: renews tokens and cached keys before requests need them, and reports
// outages. Its thread starts with the first entry of kms_vault. `ring` outlives it.
class Refresher {
 public:
  explicit Refresher(KeyRingStore& ring) : ring_(ring) {}
  ~Refresher();

  // It does not wait. Calls must not overlap.
  void Configure(const config::Settings& settings, const std::string& authorities);

 private:
  JobResult Run();

  KeyRingStore& ring_;
  bool started_ = false;
  std::atomic<bool> in_use_ = false;
  client::Cancellation stop_;
  PeriodicJob job_;
};

}  // namespace ballast::s3::vault
