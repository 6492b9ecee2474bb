// SPDX-License-Identifier: Apache-2.0
// Reports that no honest server sends.
#include "gtest/gtest.h"
#include "services/master/fleet/replica_map.h"
#include "tests/support/status_matchers.h"
#include "tests/unit/services/master/metadata/fake_catalog.h"

namespace ballast::master {
namespace {

using ::ballast::testing::StatusIs;

constexpr ShardId kShard(1);
ChunkHandle Handle(uint64_t sequence) { return ChunkHandle(kShard, sequence); }

class HostileReportsTest : public ::testing::Test {
 protected:
  absl::StatusOr<ReplicaMap::Ingested> Take(const v1::ShardReport& report) {
    ReplicaMap::Cursor cursor;
    int64_t work = ReplicaMap::kNoBound;
    return replicas_.Ingest(ServerIndex(1), report, cursor, work, SteadyTime());
  }

  FakeCatalog catalog_{2};
  ReplicaMap replicas_{catalog_};
};

TEST_F(HostileReportsTest, HostileReportsAreRefused) {
  const auto refused = [&](auto&& change) {
    v1::ShardReport report;
    report.set_shard(kShard.value());
    report.set_full_begin(true);
    auto* r = report.add_replicas();
    r->set_handle(Handle(1).value());
    r->set_length_bytes(1);
    change(report);
    return Take(report);
  };
  EXPECT_OK(refused([](v1::ShardReport&) {}));
  const auto code = absl::StatusCode::kInvalidArgument;
  EXPECT_THAT(refused([](auto& r) { r.set_shard(2); }), StatusIs(code));
  EXPECT_THAT(refused([](auto& r) { r.set_shard(0xFFFFFFFF); }), StatusIs(code));
  EXPECT_THAT(refused([](auto& r) { r.mutable_replicas(0)->set_handle(5); }), StatusIs(code));
  EXPECT_THAT(refused([](auto& r) { r.mutable_replicas(0)->set_handle(Handle(0).value()); }),
              StatusIs(code));
  EXPECT_THAT(refused([](auto& r) { r.mutable_replicas(0)->set_length_bytes(MiB(64) + 1); }),
              StatusIs(code));
}

TEST_F(HostileReportsTest, AnOfferThatListsSomethingIsRefused) {
  const auto offer = [&](auto&& change) {
    v1::ShardReport report;
    report.set_shard(kShard.value());
    report.set_offer(true);
    change(report);
    return Take(report).status();
  };
  EXPECT_OK(offer([](auto&) {}));
  const auto invalid = StatusIs(absl::StatusCode::kInvalidArgument);
  EXPECT_THAT(offer([](auto& r) { r.set_full_begin(true); }), invalid);
  EXPECT_THAT(offer([](auto& r) { r.set_full_end(true); }), invalid);
  EXPECT_THAT(offer([](auto& r) { r.add_replicas()->set_handle(Handle(1).value()); }), invalid);
  EXPECT_THAT(offer([](auto& r) { r.add_removed_handles(Handle(1).value()); }), invalid);
}

}  // namespace
}  // namespace ballast::master
