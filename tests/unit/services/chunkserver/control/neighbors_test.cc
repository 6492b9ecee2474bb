// SPDX-License-Identifier: Apache-2.0
#include "services/chunkserver/control/neighbors.h"

#include "services/chunkserver/control/copies/stripe_assembler.h"
#include "tests/support/coded_chunk.h"
#include "tests/support/status_matchers.h"
#include "tests/unit/services/chunkserver/control/fake_sources.h"
#include "tests/unit/services/chunkserver/store/store_fixture.h"

namespace ballast::chunkserver {
namespace {

using ::ballast::testing::HasReason;

class NeighborsTest : public ::testing::Test {
 protected:
  NeighborsTest() {
    EXPECT_OK(FormatFolder(fs_, kFolder, kCluster, kServer));
    store_ = OpenStore(fs_).value();
    EXPECT_OK(WriteChunk(*store_, handle_, chunk_));
    neighbors_->Add(kServer, {store_.get(),
                              [this](Task task) {
                                hangs_ ? hung_.push_back(std::move(task)) : post_(std::move(task));
                              },
                              [this](v1::TrafficClass) { return send_gate_; }});
  }

  absl::StatusOr<std::string> Fetch(uint64_t offset, uint64_t bytes) {
    SourceRequest request{{}, handle_, offset, bytes, v1::TRAFFIC_CLASS_REPAIR, MiB(1)};
    request.source.set_server_id(kServer);
    request.source.set_address("127.0.0.1:1");
    request.timeout = absl::Seconds(10);
    request.stored_only = true;
    std::string out(bytes, '?');
    std::optional<absl::Status> result;
    std::make_shared<RangeFetch>(sources_, post_, request, out.data(), [&](absl::Status status) {
      result = status;
    })->Start();
    EXPECT_TRUE(world_.RunUntilTrue([&] { return result.has_value(); }, absl::Hours(1)));
    if (!result.value().ok()) return *result;
    return out;
  }

  const std::string chunk_ = ::ballast::testing::SeededBytes(KiB(300));
  const ChunkHandle handle_{ShardId(1), 1};
  ::ballast::testing::SimScheduler world_{1};
  ::ballast::testing::MemFileSystem fs_;
  std::unique_ptr<ChunkStore> store_;
  std::unique_ptr<Executor> executor_ = world_.MakeExecutor();
  const PostBlocking post_ = [this](Task task) { executor_->Post(std::move(task)); };
  bool hangs_ = false;
  std::vector<Task> hung_;
  std::shared_ptr<TrafficGate> send_gate_;
  FakeSources network_{world_};
  const std::shared_ptr<Neighbors> neighbors_ = std::make_shared<Neighbors>();
  NeighborSources sources_{neighbors_, network_, *executor_,
                           std::make_shared<PostGate>(*executor_)};
};

TEST_F(NeighborsTest, RangesAreReadWithoutTheNetwork) {
  EXPECT_EQ(Fetch(0, chunk_.size()).value(), chunk_);
  EXPECT_EQ(Fetch(70'000, 100'000).value(), chunk_.substr(70'000, 100'000));
  EXPECT_FALSE(Fetch(KiB(256), KiB(64)).ok());
  EXPECT_FALSE(Fetch(KiB(320), 1).ok());
  EXPECT_TRUE(network_.opened.empty());
}

TEST_F(NeighborsTest, DamageIsAnError) {
  ASSERT_OK(fs_.FlipBit(store_->layout().ChunkFile(handle_), kChunkPrefixBytes + 9, 1));
  EXPECT_THAT(Fetch(0, 100).status(), HasReason(v1::REASON_CHECKSUM_MISMATCH));
}

TEST_F(NeighborsTest, AHungDiskTimesOutAndItsLateResultIsDropped) {
  hangs_ = true;
  EXPECT_TRUE(absl::IsDeadlineExceeded(Fetch(0, 100).status()));
  ASSERT_EQ(hung_.size(), 1u);
  hung_.front()();
  hangs_ = false;
  EXPECT_EQ(Fetch(5, 100).value(), chunk_.substr(5, 100));
}

TEST_F(NeighborsTest, TheSendersLimitApplies) {
  send_gate_ = BandwidthGate::Make(*executor_, world_, KiB(64));
  const SteadyTime begin = world_.SteadyNow();
  for (int i = 0; i < 5; ++i) ASSERT_OK(Fetch(0, KiB(64)).status());
  EXPECT_GE(world_.SteadyNow() - begin, absl::Seconds(3));
}

TEST_F(NeighborsTest, ARemovedServerIsReadOverTheNetwork) {
  neighbors_->Remove(kServer);
  network_.scripts["127.0.0.1:1"].data = chunk_;
  EXPECT_EQ(Fetch(0, 100).value(), chunk_.substr(0, 100));
  EXPECT_EQ(network_.opened.size(), 1u);
}

}  // namespace
}  // namespace ballast::chunkserver
