// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <atomic>
#include <string>

#include "common/env/periodic_job.h"
#include "gateway/s3/model/key_ring_store.h"
#include "gateway/s3/model/minio_config.h"

namespace ballast::s3::vault {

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
