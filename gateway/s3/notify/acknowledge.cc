// SPDX-License-Identifier: Apache-2.0
#include "gateway/s3/notify/acknowledge.h"

namespace ballast::s3 {

absl::Status AcknowledgeEvents(client::Client& client, GroupId group, const std::string& target,
                               const std::vector<const v1::Event*>& events,
                               const client::CallControl& control) {
  if (events.empty()) return absl::OkStatus();
  v1::AcknowledgeEventsRequest request;
  request.set_target(target);
  for (const v1::Event* event : events) {
    v1::AcknowledgeEventsRequest::Id& id = *request.add_events();
    id.set_shard(event->shard());
    id.set_sequence(event->sequence());
  }
  return client.metadata()
      .Ask<v1::AcknowledgeEventsResponse>(client::Target(group), request, control)
      .status();
}

}  // namespace ballast::s3
