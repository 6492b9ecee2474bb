// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <map>
#include <memory>
#include <string>

#include "absl/base/thread_annotations.h"
#include "absl/strings/string_view.h"
#include "absl/synchronization/mutex.h"
#include "gateway/s3/api/call.h"
#include "gateway/s3/model/webhooks.h"
#include "gateway/s3/notify/broker_pool.h"
#include "gateway/s3/notify/read_queue.h"

namespace ballast::s3 {

// Sends the s3:ObjectAccessed events of one endpoint (docs/s3/notifications.md#reads). Thread-safe.
// The arguments outlive it.
class ReadEvents {
 public:
  ReadEvents(client::Client& client, BrokerPool& pool)
      : client_(client), pool_(pool), webhooks_(client) {}

  // After `operation` has succeeded. Requires: call.accessed is set.
  void OnAccess(const Call& call, absl::string_view operation);

 private:
  void Push(const std::string& target, const v1::Event& event, const std::string& region);
  ReadQueue::Sink DeliveryTo(const std::string& target, const std::string& region);

  client::Client& client_;
  BrokerPool& pool_;
  Webhooks webhooks_;
  absl::Mutex mu_;
  std::map<std::string, std::shared_ptr<ReadQueue>> queues_ ABSL_GUARDED_BY(mu_);
};

}  // namespace ballast::s3
