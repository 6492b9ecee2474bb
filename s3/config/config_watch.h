// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <list>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "absl/base/thread_annotations.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/synchronization/mutex.h"
#include "catalog/config/stored_config.h"
#include "catalog/config/webhooks.h"
#include "client/public/cancellation.h"
#include "common/env/periodic_job.h"
#include "s3/api/options.h"
#include "s3/observe/request_record.h"

namespace ballast::s3::config {

// What the program around an endpoint contributes to its configuration. The functions are
// thread-safe, and null except in ballastd.
struct Process {
  Settings variables = {};
  std::optional<Stored> at_start = std::nullopt;  // absent: it could not be read
  // Returns at once. FAILED_PRECONDITION, without a restart, if the next start would fail.
  std::function<absl::Status(bool dry_run)> restart = nullptr;
  std::function<absl::Status(bool on)> set_root_access = nullptr;
};

}  // namespace ballast::s3::config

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

// What the applied keys of catalog/config/minio_config.h do. A bad entry affects no other.

inline constexpr char kConsoleUrl[] = "MINIO_BROWSER_REDIRECT_URL";

// INVALID_ARGUMENT if the entry, with the nodes' variables, cannot be applied. Pure.
absl::Status CheckEntry(const Stored& stored, const std::string& entry);
// The same for an integration or audit webhook, in settings that include the variables.
absl::Status CheckService(const Settings& settings, const std::string& entry);
// Of an event or audit webhook. INVALID_ARGUMENT. Pure.
absl::StatusOr<Webhook> WebhookOf(const Settings& settings, const std::string& entry,
                                  const std::string& authorities);
std::string ProviderNameOf(const std::string& entry);

// The settings that an endpoint reads only at its start, by the name of their flag. Pure.
Values StartSettingsOf(const Settings& settings);
// Applies those whose flag is not among `given`, and returns a line for each bad one. Pure.
std::vector<std::string> ApplyStartSettings(const Settings& settings,
                                            const std::set<std::string>& given,
                                            EndpointOptions& options);

// INVALID_ARGUMENT if the entry's webhook or provider has no space, or the name of one that a command added.
absl::Status CheckTargetFits(client::Client& client, const Stored& stored,
                             const std::string& entry);
// Makes the store's webhooks and providers agree with the record, and returns a line for each entry that
// it had to skip. Writes only what differs. After a failure, the next call completes it. A webhook
// with undelivered events is removed only if its entry is among `changed`, since a start without its
// variables may be a mistake.
absl::StatusOr<std::vector<std::string>> SyncTargets(client::Client& client,
                                                     const std::set<std::string>& changed = {});

}  // namespace ballast::s3::config
