// SPDX-License-Identifier: Apache-2.0

#include <string>

#include "absl/status/status.h"
#include "absl/time/time.h"
#include "admin/methods/call.h"
#include "admin/methods/cluster/methods.h"
#include "catalog/buckets/buckets.h"
#include "catalog/buckets/views.h"
#include "catalog/documents/replication_rules.h"
#include "client/public/cancellation.h"
#include "client/public/source.h"
#include "common/base/check.h"
#include "gtest/gtest.h"
#include "protos/history.pb.h"
#include "protos/replication.pb.h"
#include "tests/unit/client/fake_client.h"

namespace ballast::admin {
namespace {

// A store with a snapshot and a standby, so that every kind of record is read.
struct StoreWithStandby : client::FakeClient {
  StoreWithStandby() {
    client->controller().Shutdown();  // before it is ever dialed
    s3::Bucket bucket;
    bucket.name = "photos";
    bucket.versioning = "Enabled";
    CHECK(s3::AddSnapshot(bucket, {.id = 7, .name = "good"}).ok());
    Put(".ballast/s3/buckets/photos", s3::EncodeBucket(bucket));
    Put(".ballast/s3/replicate_all", s3::EncodeStoreRules({{.destination = "standby", .id = 1}}));
    v1::GetHistoryResponse history;
    history.add_buckets()->add_snapshots()->set_id(7);
    master->SetResponse(v1::GetHistoryRequest::descriptor(), history);
  }

  void Put(const std::string& key, const std::string& text) {
    CHECK(client->Put(key, *client::MakeStringSource(text), {}).ok());
  }
  void FailNextCalls(int times) {
    for (const char* method : {"GetObject", "ListObjects", "GetHistory", "GetReplicationBacklog"}) {
      master->Inject(method, {absl::UnavailableError("no majority")}, times);
    }
  }
  api::GetStatusResponse Status(absl::Duration timeout) {
    Call call{*client, cancel, absl::Hours(1), {}};
    api::GetStatusResponse response;
    AddBucketStatus(call, timeout, response);
    return response;
  }

  client::Cancellation cancel;
};

TEST(BucketStatusTest, NoReadOutlastsTheLimitWheneverTheMajorityIsLost) {
  int all_calls = 0;
  {
    StoreWithStandby store;
    store.master->OnCall("", [&] { ++all_calls; });
    const api::GetStatusResponse status = store.Status(absl::Hours(1));
    ASSERT_EQ(status.snapshots_size(), 1);
    ASSERT_EQ(status.replication().settings_size(), 1);
    store.master->OnCall("", nullptr);
  }
  for (int lost_at = 1; lost_at <= all_calls; ++lost_at) {
    StoreWithStandby store;
    int calls = 0;
    store.master->OnCall("", [&] {
      if (++calls != lost_at) return;
      store.FailNextCalls(2);
      store.cancel.Cancel();  // as the end of the time does
    });
    store.Status(absl::Hours(1));
    EXPECT_LE(calls, lost_at + 1) << "the next part may begin, but nothing is retried";
    store.master->OnCall("", nullptr);
  }
}

TEST(BucketStatusTest, TheTimeoutEndsTheRetries) {
  StoreWithStandby store;
  store.FailNextCalls(50);
  const api::GetStatusResponse status = store.Status(absl::Milliseconds(10));
  EXPECT_EQ(status.snapshots_size(), 0);
  EXPECT_FALSE(status.has_replication());
}

}  // namespace
}  // namespace ballast::admin
