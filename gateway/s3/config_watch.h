// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <list>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "absl/base/thread_annotations.h"
#include "absl/synchronization/mutex.h"
#include "client/public/cancellation.h"
#include "common/env/periodic_job.h"
#include "gateway/s3/config_process.h"
#include "gateway/s3/observe/request_record.h"

namespace ballast::s3 {
class Notifier;
class ReadEvents;
}  // namespace ballast::s3

namespace ballast::s3::config {

// Follows the stored configuration for one endpoint: tells its listeners, sends its requests to the audit
// webhooks, and restarts the process when that is requested. While the record is unreadable, the previous settings
// stay in force. Thread-safe. The arguments outlive it.
class Watcher final : public RequestObserver {
 public:
  Watcher(client::Client& client, const Process& process, Notifier& notifier, ReadEvents& events);
  ~Watcher() override;

  // Applies the current record. That also happens every second.
  absl::Status Refresh();
  const Process& process() const { return process_; }

  // Gets the stored settings, overridden by the nodes' variables and then by those of this process.
  // It must not wait, or call the watcher.
  using Listener = std::function<void(const Settings& settings, const std::string& authorities)>;
  // Its destruction waits for a running call, and precedes that of the watcher.
  using Subscription = std::shared_ptr<void>;
  // Calls `listener` now, and after each change of the record. Calls never overlap.
  [[nodiscard]] Subscription Subscribe(Listener listener);

  void OnRequest(const RequestRecord& record) override;

 private:
  void SetAuditTargets(const Stored& stored);
  void TellListeners(const Stored& stored);

  client::Client& client_;
  const Process& process_;
  Notifier& notifier_;
  ReadEvents& events_;
  const std::string cluster_id_;
  client::Cancellation stop_;
  absl::Mutex mu_;
  std::vector<std::string> audit_ ABSL_GUARDED_BY(mu_);         // the targets
  std::optional<std::string> restart_id_ ABSL_GUARDED_BY(mu_);  // the last one seen
  std::atomic<uint64_t> generation_ = 0;                        // that `audit_` is from
  std::atomic<bool> audits_ = false;                            // !audit_.empty()
  absl::Mutex listeners_mu_;
  std::list<Listener> listeners_ ABSL_GUARDED_BY(listeners_mu_);
  Stored told_ ABSL_GUARDED_BY(listeners_mu_);  // its settings include the variables
  PeriodicJob job_;
};

}  // namespace ballast::s3::config
