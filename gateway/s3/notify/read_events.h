// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <map>
#include <memory>
#include <string>

#include "absl/base/thread_annotations.h"
#include "absl/strings/string_view.h"
#include "absl/synchronization/mutex.h"
#include "gateway/s3/api/call.h"
#include "gateway/s3/notify/notifier.h"
#include "gateway/s3/notify/read_queue.h"

namespace ballast::s3 {

// Sends what one endpoint reports without a log entry: the s3:ObjectAccessed events
// (docs/s3/notifications.md#reads) and the audit entries. Thread-safe. The arguments outlive it.
class ReadEvents {
 public:
  ReadEvents(client::Client& client, Notifier& notifier) : client_(client), notifier_(notifier) {}

  // After `operation` has succeeded. Requires: call.accessed is set.
  void OnAccess(const Call& call, absl::string_view operation);
  // Delivers the event, or moves it to the durable backlog.
  void Push(const std::string& target, const v1::Event& event);

 private:
  ReadQueue::Sink DeliveryTo(const std::string& target);

  client::Client& client_;
  Notifier& notifier_;
  absl::Mutex mu_;
  std::map<std::string, std::shared_ptr<ReadQueue>> queues_ ABSL_GUARDED_BY(mu_);
};

}  // namespace ballast::s3
