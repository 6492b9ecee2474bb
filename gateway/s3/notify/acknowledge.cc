// SPDX-License-Identifier: Apache-2.0
#include "gateway/s3/notify/acknowledge.h"

#include "common/types/events.h"

namespace ballast::s3 {

absl::Status AcknowledgeEvents(client::Client& client, GroupId group, const std::string& target,
                               const std::vector<const v1::Event*>& events,
                               const std::vector<const v1::Event*>& failed, absl::string_view error,
                               const client::CallControl& control) {
  if (events.empty() && failed.empty()) return absl::OkStatus();
  v1::AcknowledgeEventsRequest request;
  request.set_target(target);
  const auto name = [](const v1::Event& event, v1::AcknowledgeEventsRequest::Id& id) {
    id.set_shard(event.shard());
    id.set_sequence(event.sequence());
  };
  for (const v1::Event* event : events) name(*event, *request.add_events());
  for (const v1::Event* event : failed) name(*event, *request.add_failed());
  request.set_error(std::string(error.substr(0, kEventErrorBytesMax)));
  return client.metadata()
      .Ask<v1::AcknowledgeEventsResponse>(client::Target(group), request, control)
      .status();
}

}  // namespace ballast::s3
