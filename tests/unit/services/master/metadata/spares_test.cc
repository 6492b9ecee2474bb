// SPDX-License-Identifier: Apache-2.0
#include "tests/support/hex_example.h"
#include "tests/support/status_matchers.h"
#include "tests/unit/services/master/metadata/machine_fixture.h"

namespace ballast::master {
namespace {

class SparesTest : public ::testing::Test, public TestMachine {
 protected:
  mlog::Result Reserve(uint32_t handle_count) {
    mlog::Command command;
    command.mutable_reserve_draft()->set_handle_count(handle_count);
    command.mutable_reserve_draft()->set_expiry_ms(kExpiryMs);
    return Apply(command);
  }
  mlog::Result Bind(uint64_t draft, const std::string& key) {
    mlog::Command command = Next();
    command.mutable_seal_chunks()->set_draft_id(draft);
    auto& binding = *command.mutable_seal_chunks()->mutable_binding();
    binding.set_key(key);
    binding.set_wanted_replicas(3);
    binding.set_required_replicas(2);
    return Apply(command);
  }
  void ExpireAfter(uint64_t ms, uint64_t draft) {
    now_ms += ms;
    mlog::Command command;
    command.mutable_expire_drafts()->add_draft_ids(draft);
    Apply(command);
  }
};

TEST_F(SparesTest, HandlesAreReferencedForTwiceTheExpiryButNoWriteIsCounted) {
  const uint64_t spare = Reserve(2).draft_id();
  EXPECT_EQ(machine.Count().drafts, 0u);
  ExpireAfter(2 * kExpiryMs - 1, spare);
  EXPECT_TRUE(shard().IsReferenced(2));
  ExpireAfter(1, spare);
  EXPECT_TRUE(shard().IsProvableGarbage(2));
  EXPECT_EQ(ReasonOf(ToStatus(Bind(spare, "k"))), v1::REASON_DRAFT_ENDED);
}

TEST_F(SparesTest, ASpareSurvivesItsImageAndIsBoundOnce) {
  const uint64_t spare = Reserve(1).draft_id();
  Begin("later", 1);
  ASSERT_OK(machine.RestoreImage("shard-00000", machine.TakeImage("shard-00000")));
  EXPECT_EQ(ReasonOf(ToStatus(Seal(spare, {{1, 0, 10, 0}}))), v1::REASON_INVALID_ARGUMENT);
  ASSERT_THAT(Bind(spare, "k"), Succeeded());
  EXPECT_EQ(ReasonOf(ToStatus(Bind(spare, "other"))), v1::REASON_INVALID_ARGUMENT);
  EXPECT_THAT(Allocate(spare, 1), Succeeded());
  EXPECT_THAT(Seal(spare, {{1, 0, 10, 0}}), Succeeded());
  ASSERT_OK(machine.RestoreImage("shard-00000", machine.TakeImage("shard-00000")));
  EXPECT_EQ(shard().drafts().Find(DraftId(spare))->key, "k");
  ExpireAfter(kExpiryMs, spare);
  EXPECT_TRUE(shard().IsProvableGarbage(1));
}

TEST_F(SparesTest, TheRecordMatchesTheDocumentedExample) {
  now_ms = 5000;
  Reserve(7);
  std::string bytes;
  shard().drafts().Export([&](const mlog::Draft& draft) { bytes += draft.SerializeAsString(); });
  EXPECT_EQ(testing::HexDump(bytes), testing::HexExample("services/master/FORMATS.md", "spare"));
}

TEST_F(SparesTest, SizeAndNumberAreLimited) {
  EXPECT_NE(Reserve(0).code(), 0u);
  EXPECT_NE(Reserve(kSpareHandlesMax + 1).code(), 0u);
  for (size_t i = 0; i <= kSparesPerShardMax; ++i) Reserve(1);
  EXPECT_EQ(shard().allocated_mark(), kSparesPerShardMax);
}

TEST_F(SparesTest, NoChangedByteImportsASpareWithForeignHandles) {
  Begin("k", 2);
  Reserve(3);
  std::vector<mlog::Draft> records;
  shard().drafts().Export([&](const mlog::Draft& draft) { records.push_back(draft); });
  const std::string valid = records.at(1).SerializeAsString();
  size_t accepted = 0;
  for (size_t change = 0; change < 256 * valid.size(); ++change) {
    std::string bytes = valid;
    bytes[change / 256] = static_cast<char>(change % 256);
    mlog::Draft changed;
    ChunkTable chunks;
    DraftTable table;
    ASSERT_TRUE(table.Import(records[0], 5, chunks));
    if (!changed.ParseFromString(bytes) || !table.Import(changed, 5, chunks)) continue;
    ++accepted;
    const auto& run = table.spares().at(DraftId(changed.draft_id())).allocated().front();
    ASSERT_TRUE(run.first >= 3 && run.first < run.end() && run.end() <= 6) << change;
  }
  EXPECT_GE(accepted, valid.size());
}

}  // namespace
}  // namespace ballast::master
