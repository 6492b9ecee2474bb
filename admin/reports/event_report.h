// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <map>
#include <string>
#include <vector>

#include "absl/time/time.h"
#include "client/health/findings.h"
#include "protos/admin_s3.pb.h"
#include "protos/events.pb.h"

// What the groups' event queues mean to an operator (docs/s3/notifications.md#backlog). Pure.

namespace ballast::admin {

struct WebhookBacklog {
  v1::admin::Webhook sum;  // only the fields about events
  absl::Time failing_since =
      absl::InfiniteFuture();  // the time of the oldest event that has failed
  bool all_failing = true;
  uint32_t changes_percent = 0;  // as sum.used_percent, without the queue of reads
};
using WebhookBacklogs = std::map<std::string, WebhookBacklog>;  // by name

WebhookBacklogs SumEventBacklogs(const std::vector<v1::GetEventBacklogResponse>& groups);

// EVENT_BACKLOG for each target that fails or is far behind, and for each that has recently lost events.
client::Findings EventFindings(const WebhookBacklogs& backlogs, absl::Time now);

}  // namespace ballast::admin
