// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>
#include <vector>

#include "absl/status/status.h"
#include "client/client.h"
#include "client/master/metadata_client.h"
#include "protos/events.pb.h"

namespace ballast::s3 {

// For background calls: a group that does not respond is asked again in the next round.
inline client::CallControl EventCallControl(client::Cancellation* cancel) {
  return {cancel, client::RetryLimits{.total = absl::Seconds(2), .tries_max = 4}};
}

// Removes fetched events from the group's queues for `target`, and moves the keys of the `failed` ones to the lane of
// retries. Makes no call if there are none.
absl::Status AcknowledgeEvents(client::Client& client, GroupId group, const std::string& target,
                               const std::vector<const v1::Event*>& events,
                               const std::vector<const v1::Event*>& failed, absl::string_view error,
                               const client::CallControl& control);

}  // namespace ballast::s3
