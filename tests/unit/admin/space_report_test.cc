// SPDX-License-Identifier: Apache-2.0
#include "admin/reports/cluster_reports.h"

#include <cstdint>
#include <string>
#include <vector>

#include "common/base/rng.h"
#include "gtest/gtest.h"

namespace ballast::admin {
namespace {

class SpaceReportTest : public testing::Test {
 protected:
  SpaceReportTest() {
    status_.shard_count = 4;
    status_.servers = std::vector<v1::ServerStatus>();
    status_.members.push_back({1, "host:1", v1::GetGroupStatusResponse()});
    totals_.set_shards(4);
  }

  // On a file system of 10,000 bytes.
  v1::ServerStatus& AddDisk(uint64_t device, uint64_t used, uint64_t chunks) {
    const std::string id = std::to_string(status_.servers->size());
    status_.registry.add_servers()->set_server_id(id);
    v1::ServerStatus& server = status_.servers->emplace_back();
    server.set_server_id(id);
    server.set_liveness(v1::LIVENESS_ALIVE);
    server.set_device_id(device);
    server.set_capacity_bytes(10'000);
    server.set_used_bytes(used);
    server.set_chunk_bytes(chunks);
    return server;
  }

  void AddMetadata(uint64_t device, uint64_t bytes) {
    auto& directory = *status_.members[0].status->mutable_node_storage()->add_disks();
    directory.set_path("/metadata");
    directory.set_device_id(device);
    directory.set_metadata_bytes(bytes);
  }

  void Store(uint64_t chunked, uint64_t inlined = 0) {
    totals_.mutable_usage()->set_object_bytes(chunked + inlined);
    totals_.set_chunk_content_bytes(chunked);
  }

  v1::admin::Space Account() const {
    return AccountSpace(status_, {totals_}).value_or(v1::admin::Space());
  }

  client::ClusterStatus status_;
  v1::UsageTotals totals_;
};

TEST_F(SpaceReportTest, CountsASharedFileSystemOnce) {
  for (int i = 0; i < 3; ++i) AddDisk(1, 9000, 100);
  AddMetadata(1, 50);
  Store(100);
  const v1::admin::DiskUse use = Account().disks();
  EXPECT_EQ(use.total_bytes(), 10'000U);
  EXPECT_EQ(use.store_bytes(), 350U);
  EXPECT_EQ(use.redundancy_bytes(), 200U);
  EXPECT_EQ(use.other_bytes(), 8650U);
}

TEST_F(SpaceReportTest, QuarantineIsNotRedundancy) {
  for (int i = 0; i < 3; ++i) AddDisk(1, 9000, 150);
  Store(100);
  const v1::admin::DiskUse use = AccountSpace(status_, {totals_}, 150)->disks();
  EXPECT_EQ(use.quarantined_bytes(), 150U);
  EXPECT_EQ(use.redundancy_bytes(), 200U);
  EXPECT_EQ(AccountSpace(status_, {totals_}, 999)->disks().quarantined_bytes(), 350U);
}

TEST_F(SpaceReportTest, AddsUpServersWithCapacitiesOfTheirOwn) {
  for (int i = 0; i < 2; ++i) AddDisk(1, 100, 100);
  EXPECT_EQ(Account().disks().total_bytes(), 20'000U);
}

TEST_F(SpaceReportTest, CountsInlineObjectsAsDataAlsoOnAnotherDevice) {
  AddDisk(1, 1000, 100);
  AddMetadata(2, 500);
  Store(100, 400);
  const v1::admin::DiskUse use = Account().disks();
  EXPECT_EQ(use.metadata_bytes(), 100U);
  EXPECT_EQ(use.other_bytes(), 900U);
  EXPECT_EQ(use.total_bytes(), 10'500U);
}

TEST_F(SpaceReportTest, TakesNeitherCompressionNorGarbageForRedundancy) {
  AddDisk(1, 1000, 100);
  AddDisk(2, 1000, 130).set_garbage_bytes(30);
  Store(5000);
  totals_.set_compression_saved_bytes(4900);
  EXPECT_EQ(Account().disks().redundancy_bytes(), 100U);
  EXPECT_EQ(Account().disks().freeing_bytes(), 30U);
}

TEST_F(SpaceReportTest, MissesDataOnlyIfADiskIsMissing) {
  AddDisk(1, 1000, 100);
  Store(300);
  EXPECT_EQ(Account().disks().missing_bytes(), 0U);
  AddDisk(2, 1000, 200).set_liveness(v1::LIVENESS_DEAD);
  const v1::admin::DiskUse use = Account().disks();
  EXPECT_EQ(use.missing_disks(), 1U);
  EXPECT_EQ(use.missing_bytes(), 200U);
  EXPECT_EQ(use.total_bytes(), 10'000U);
}

TEST_F(SpaceReportTest, OmitsWhatSomeServerHasNotReported) {
  AddDisk(1, 1000, 100).clear_chunk_bytes();
  Store(100);
  EXPECT_EQ(Account().object_bytes(), 100U);
  EXPECT_FALSE(Account().has_disks());
  totals_.set_shards(3);
  EXPECT_FALSE(AccountSpace(status_, {totals_}).has_value());
}

TEST_F(SpaceReportTest, PartsAddUpWhateverIsReported) {
  AddDisk(1, 1000, 400).set_garbage_bytes(20);
  AddMetadata(1, 300);
  v1::ServerStatus& second = AddDisk(2, 1000, 200);
  for (uint64_t seed = 0; seed < 1000; ++seed) {
    Rng random(seed);
    second.set_liveness(seed % 2 == 0 ? v1::LIVENESS_DEAD : v1::LIVENESS_ALIVE);
    totals_.mutable_usage()->set_object_bytes(random.Next() % 1000);
    totals_.set_unsized_objects(random.Next() % 2);
    totals_.set_undo_bytes(random.Next() % 200);
    totals_.set_record_bytes(random.Next() % 50);
    totals_.set_expiring_bytes(random.Next() % 200);
    totals_.set_chunk_content_bytes(random.Next() % 1500);
    totals_.set_compression_saved_bytes(random.Next() % 300);
    totals_.set_dead_member_bytes(random.Next() % 100);
    const v1::admin::Space space = Account();
    const v1::admin::DiskUse& use = space.disks();
    ASSERT_GT(use.store_bytes(), 0U);
    ASSERT_EQ(space.object_bytes() + space.undo_bytes() + use.freeing_bytes() +
                  use.redundancy_bytes() + use.metadata_bytes(),
              use.store_bytes() + use.compression_saved_bytes() + use.missing_bytes())
        << "seed " << seed;
  }
}

}  // namespace
}  // namespace ballast::admin
