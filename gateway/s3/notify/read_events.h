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
#include "gateway/s3/notify/post_queue.h"

namespace ballast::s3 {

// Sends the s3:ObjectAccessed events of one endpoint (docs/s3/notifications.md#reads). Thread-safe.
// The client outlives it.
class ReadEvents {
 public:
  explicit ReadEvents(client::Client& client) : webhooks_(client) {}

  // After `operation` has succeeded. Requires: call.accessed is set.
  void OnAccess(const Call& call, absl::string_view operation);

 private:
  void Push(const std::string& target, const v1::Event& event, const std::string& region);

  Webhooks webhooks_;
  absl::Mutex mu_;
  std::map<std::string, std::unique_ptr<PostQueue>> queues_ ABSL_GUARDED_BY(mu_);
};

}  // namespace ballast::s3
