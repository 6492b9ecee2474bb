// SPDX-License-Identifier: Apache-2.0
#include "replication/delivery/replicator.h"

#include "absl/synchronization/notification.h"
#include "absl/time/time.h"
#include "catalog/keys/key_ring_store.h"
#include "gtest/gtest.h"
#include "protos/replication.pb.h"
#include "tests/unit/client/fake_client.h"

namespace ballast::replication {
namespace {

TEST(ReplicatorTest, ItsPollForWorkAcceptsAStaleBacklog) {
  absl::Notification polled;
  client::FakeClient store;
  store.client->controller().Shutdown();  // before it is ever dialed
  store.master->ObserveRequests(
      v1::GetReplicationBacklogRequest::descriptor(),
      [&](const google::protobuf::Message& request) {
        if (polled.HasBeenNotified()) return;
        EXPECT_TRUE(static_cast<const v1::GetReplicationBacklogRequest&>(request).may_be_stale());
        polled.Notify();
      });
  s3::KeyRingStore ring(*store.client, "");
  const Replicator replicator(*store.client, ring);
  EXPECT_TRUE(polled.WaitForNotificationWithTimeout(absl::Seconds(120)));
}

}  // namespace
}  // namespace ballast::replication
