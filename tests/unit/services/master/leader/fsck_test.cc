// SPDX-License-Identifier: Apache-2.0
// Findings of fsck while the metadata changes, and the search for their objects.
#include <optional>
#include <set>

#include "services/master/leader/repair/fsck.h"
#include "tests/unit/services/master/leader/stripe_world.h"

namespace ballast::master {
namespace {

class FsckTest : public StripeWorld {
 protected:
  FsckTest() : StripeWorld(NoRepair()) { StartServers(6); }
};

TEST_F(FsckTest, ADeepCheckRaisesNoAlarmForAChunkThatIsCollectedMeanwhile) {
  const Written collected = Store({1, 2, 3});
  const ChunkHandle lost = StoreReplicated();
  sim_.RunFor(absl::Seconds(6));
  for (const uint32_t index : {1, 2, 3}) {
    server(index).refusals[v1::Command::kVerify] = v1::REASON_CHUNK_NOT_FOUND;
  }
  std::optional<v1::FsckResponse> page;
  leader().fsck.DeepPage(ChunkHandle(), [&](v1::FsckResponse done) { page = std::move(done); });
  Abort(collected);
  ASSERT_TRUE(sim_.RunUntilTrue([&] { return page.has_value(); }, absl::Minutes(1)));
  EXPECT_EQ(page->findings_size(), 4) << "three missing replicas and their chunk";
  for (const v1::FsckResponse::Finding& finding : page->findings()) {
    EXPECT_EQ(finding.handle(), lost.value()) << finding.text();
    EXPECT_EQ(finding.key(), LastKey());
  }
}

TEST_F(FsckTest, ADeepCheckDoesNotPassShardsThatWereReportedTooLateToBeRead) {
  StoreReplicated();
  sim_.RunFor(absl::Seconds(6));
  LeadAnew();
  std::optional<v1::FsckResponse> page;
  leader().fsck.DeepPage(ChunkHandle(), [&](v1::FsckResponse done) { page = std::move(done); });
  for (const auto& server : servers_) {
    server->Connect();
    server->Beat(kShards);
  }
  ASSERT_EQ(leader().fsck.Page(ChunkHandle()).shards_unsettled(), 0u);
  ASSERT_TRUE(sim_.RunUntilTrue([&] { return page.has_value(); }, absl::Minutes(1)));
  EXPECT_EQ(page->replicas_read(), 0u);
  EXPECT_EQ(page->shards_unsettled(), kShards);
}

TEST_F(FsckTest, AFindingSaysWhetherItsWriteIsUnfinished) {
  const ChunkHandle unfinished = Store({1}).handle;
  const ChunkHandle committed = StoreReplicated();
  sim_.RunFor(absl::Seconds(6));
  Silence(1);
  sim_.RunFor(absl::Minutes(1));
  std::set<ChunkHandle> found;
  const v1::FsckResponse page = leader().fsck.Page(ChunkHandle());
  for (const v1::FsckResponse::Finding& finding : page.findings()) {
    found.emplace(finding.handle());
    EXPECT_EQ(finding.text().ends_with(" (of an unfinished write)"),
              finding.handle() == unfinished.value())
        << finding.text();
  }
  EXPECT_EQ(found, (std::set{unfinished, committed}));
}

TEST_F(FsckTest, TheSearchForOwnersGoesOnWhereItsLastSliceEnded) {
  std::map<ChunkHandle, std::string> keys;
  std::set<ChunkHandle> handles = {TestMachine::Handle(9999), ChunkHandle(ShardId(2), 1)};
  for (int i = 0; i < 6; ++i) {
    const ChunkHandle handle = i < 3 ? StoreReplicated() : TestMachine::Handle(StoreStripe() + 5);
    keys[handle] = LastKey();
    handles.insert(handle);
  }
  ChunkOwnerSearch search(handles);
  for (size_t slices = 1; slices <= keys.size(); ++slices) {
    ASSERT_TRUE(search.Step(machine_, 1));
    EXPECT_EQ(search.owners().size(), slices);
  }
  EXPECT_FALSE(search.Step(machine_, 1));
  for (const auto& [handle, owner] : search.owners()) EXPECT_EQ(owner.key, keys[handle]);
}

}  // namespace
}  // namespace ballast::master
