// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <algorithm>
#include <cstddef>
#include <functional>
#include <list>
#include <map>
#include <mutex>
#include <optional>
#include <string>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/time/time.h"
#include "admin/copy_checker.h"
#include "admin/minio/metrics_api.h"
#include "admin/objects/blocking_service.h"
#include "admin/service.h"
#include "admin/standby/sender.h"
#include "common/env/periodic_job.h"
#include "common/env/steady_condition.h"
#include "replication/delivery/replicator.h"
#include "replication/progress.h"
#include "replication/source_reports.h"
#include "s3/config/endpoint_flags.h"
#include "s3/endpoint.h"
#include "s3/router.h"

namespace ballast::gateway_rpc {

// The services Admin and Objects of a process with an S3 endpoint. They can be registered with a gRPC
// server before the endpoint exists, and must outlive that server.
class Services {
 public:
  Services();

  std::vector<grpc::Service*> grpc_services() { return {&admin_rpcs_, &object_rpcs_}; }

  // Once. With `http`, the admin service is also served on the S3 port, in its own form and in MinIO's. `controllers` are as for
  // admin::Service.
  void Start(client::Client& client, const std::vector<std::string>& controllers,
             s3::Endpoint& endpoint, bool http,
             absl::Duration queue_deadline = s3::AdmissionOptions().deadline);
  // The object service. The admin service serves until Stop.
  s3::Drainable& drainable() { return object_rpcs_; }
  // Must precede the stop of the endpoint, and the end of it and of the client. Idempotent.
  void Stop(absl::Duration grace);

 private:
  BlockingService admin_rpcs_;
  BlockingService object_rpcs_;
  std::optional<admin::Service> admin_;
  s3::Router::Handler http_handler_;
  std::optional<admin::minio::MetricsApi> minio_metrics_;
  s3::Router::Handler metrics_handler_;
  std::optional<admin::standby::Sender> settings_sender_;
  std::optional<replication::Replicator> replicator_;
  std::optional<admin::CopyChecker> copy_checker_;
  std::optional<s3::ProgressMetrics> replication_metrics_;
  std::optional<s3::SourceReporter> source_reporter_;
  client::Cancellation stop_scan_;
  PeriodicJob plaintext_scan_;
};

// Limits the calls that hold messages: transfers get three quarters of `calls_max`, and one share
// half, except the empty share of certificates. Further calls wait, and the share with the fewest
// running calls goes first. Thread-safe.
class CallShares {
 public:
  CallShares(size_t calls_max, size_t waiting_max)
      : calls_max_(calls_max), waiting_max_(waiting_max) {}

  // False if the queue is full, or once `gives_up`, which is polled during the wait.
  // After true, call Leave with the same arguments.
  bool Enter(const std::string& share, bool is_transfer, absl::FunctionRef<bool()> gives_up) {
    Entry entry{share, is_transfer, false, {}};
    std::unique_lock<std::mutex> lock(mu_);
    if (Fits(entry)) {  // no waiting call does
      Admit(entry);
      return true;
    }
    if (!MayWait(share)) return false;
    waiting_.push_back(&entry);
    for (bool gave_up = false; !gave_up && !entry.admitted;) {
      lock.unlock();
      gave_up = gives_up();
      lock.lock();
      if (!gave_up) entry.woken.WaitFor(lock, kPoll, [&entry] { return entry.admitted; });
    }
    waiting_.remove(&entry);
    return entry.admitted;
  }

  void Leave(const std::string& share, bool is_transfer) {
    const std::lock_guard<std::mutex> lock(mu_);
    if (is_transfer) --transfers_;
    --calls_;
    if (--running_[share] == 0) running_.erase(share);
    while (Entry* const next = Next()) Admit(*next);
  }

 private:
  static constexpr absl::Duration kPoll = absl::Milliseconds(500);

  struct Entry {
    const std::string& share;
    bool is_transfer;
    bool admitted;
    SteadyCondition woken;
  };

  bool Fits(const Entry& entry) const {
    return calls_ < calls_max_ && (!entry.is_transfer || transfers_ < calls_max_ * 3 / 4) &&
           (entry.share.empty() || Running(entry.share) < calls_max_ / 2);
  }

  // The last eighth of the queue is for shares that have no place in it.
  bool MayWait(const std::string& share) const {
    if (waiting_.size() < waiting_max_ - waiting_max_ / 8) return true;
    return waiting_.size() < waiting_max_ &&
           std::none_of(waiting_.begin(), waiting_.end(),
                        [&share](const Entry* entry) { return entry->share == share; });
  }

  Entry* Next() const {
    Entry* next = nullptr;
    for (Entry* const entry : waiting_) {
      if (entry->admitted || !Fits(*entry)) continue;
      if (next == nullptr || Running(entry->share) < Running(next->share)) next = entry;
    }
    return next;
  }

  size_t Running(const std::string& share) const {
    const auto found = running_.find(share);
    return found == running_.end() ? 0 : found->second;
  }

  void Admit(Entry& entry) {
    ++calls_;
    if (entry.is_transfer) ++transfers_;
    ++running_[entry.share];
    entry.admitted = true;
    entry.woken.NotifyAll();
  }

  const size_t calls_max_;
  const size_t waiting_max_;
  std::mutex mu_;  // guards the rest, and the entries
  size_t calls_ = 0;
  size_t transfers_ = 0;
  std::map<std::string, size_t> running_;
  std::list<Entry*> waiting_;  // oldest first
};

// Drains everything that a process serves to S3 and object clients. The arguments outlive it.
class GracefulStop {
 public:
  // `console` may be null.
  GracefulStop(const s3::EndpointFlags& flags, s3::Endpoint& endpoint, Services& services,
               s3::Drainable* console);

  // Begins or continues the drain, and returns whether it has ended. Thread-safe; does not block.
  bool Poll();

  struct Outcome {
    SteadyTime deadline;   // for any other transfers
    absl::Duration grace;  // for the Stop methods, in which last responses are sent
  };
  // Blocks until the drain has ended, or a failure has requested the stop (RequestStop). If it has
  // to wait, it first calls `before_waiting`.
  Outcome Await(const std::function<void()>& before_waiting);

 private:
  s3::Drain drain_;
};

}  // namespace ballast::gateway_rpc
