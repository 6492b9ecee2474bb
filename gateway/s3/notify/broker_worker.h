// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "client/client.h"
#include "common/types/ids.h"
#include "gateway/s3/notify/broker_pool.h"
#include "protos/events.pb.h"

namespace ballast::s3 {

// Delivers a group's events that `fetch` selects to their broker (docs/internals/protocols/events.md#brokers), until none
// is left for this endpoint, or until `stop`. Only confirmed events are removed. Returns whether there were any.
bool DeliverToBroker(client::Client& client, BrokerPool& pool, GroupId group,
                     const v1::FetchEventsRequest& fetch, client::Cancellation& stop);

}  // namespace ballast::s3
