// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <atomic>
#include <cstdint>
#include <memory>
#include <string>
#include <utility>

#include "absl/base/thread_annotations.h"
#include "absl/status/status.h"
#include "absl/synchronization/mutex.h"
#include "absl/time/time.h"
#include "client/public/cancellation.h"
#include "gateway/replication/core/pacing.h"
#include "gateway/transfer/retry_after.h"

namespace ballast::replication {

// Whether a destination or one of its buckets works, as one endpoint sees it. Logs failures. Thread-safe.
class Availability {
 public:
  explicit Availability(std::string name) : name_(std::move(name)) {}

  void OnFailure(const absl::Status& error);
  // The same for an error that is logged elsewhere.
  void OnLoggedFailure();
  void OnSuccess();

  bool failing() const;
  // For how long no request should be begun.
  absl::Duration Pause() const;

 private:
  const std::string name_;
  mutable absl::Mutex mu_;
  Backoff backoff_ ABSL_GUARDED_BY(mu_);
};

// What the lanes of one endpoint to one destination share. Thread-safe.
class DestinationLoad {
 public:
  explicit DestinationLoad(const std::string& name) : availability(name) {}

  // Counts the bytes, and waits until the bandwidth limit allows them. CANCELLED.
  absl::Status AdmitBytes(uint64_t bytes, const client::Cancellation& cancel);
  // The most to be admitted at once, so that all transfers advance under a low limit.
  uint64_t PieceBytes() const;

  Availability availability;
  const std::shared_ptr<s3::importer::RequestedPause> pause =
      std::make_shared<s3::importer::RequestedPause>(s3::importer::kTransferPauseMax);
  std::atomic<uint64_t> bytes_per_second = 0;  // 0: unlimited
  std::atomic<uint32_t> lanes = 0;             // that are running
  std::atomic<bool> is_crowded = false;        // more are waiting to run
  std::atomic<uint64_t> sent_bytes = 0;
  std::atomic<uint64_t> sent_keys = 0;

 private:
  absl::Mutex mu_;
  Throttle throttle_ ABSL_GUARDED_BY(mu_);
};

}  // namespace ballast::replication
