// SPDX-License-Identifier: Apache-2.0
// Bundles and compressed chunks in a shard: commands, deletion, images, restores and memory.
#include <functional>

#include "absl/strings/escaping.h"
#include "common/types/chunks/stripe.h"
#include "services/master/metadata/chunks/bundle_table.h"
#include "services/master/metadata/requests.h"
#include "services/master/metadata/shard/image_records.h"
#include "services/master/metadata/shard/shard_rebase.h"
#include "tests/support/status_matchers.h"
#include "tests/unit/services/master/metadata/stripe_commands.h"

namespace ballast::master {
namespace {

class ShardBundlesTest : public ::testing::Test {
 protected:
  using Form = mlog::Command::FormBundle;
  static constexpr char kImage[] = "shard-00000";

  // The objects "1" to "4" have the chunks 1 to 4, on the servers 1 to 3.
  ShardBundlesTest() {
    for (const uint32_t length : {5000, 6000, 7000, 8000}) Put(length);
  }
  // An object that is named after its chunk.
  uint64_t Put(uint32_t length, uint32_t content_bytes = 0) {
    const uint64_t sequence = m_.shard().allocated_mark() + 1;
    const std::string key = absl::StrCat(sequence);
    const uint64_t draft = m_.Begin(key, 1).draft_id();
    EXPECT_THAT(Seal(draft, TestMachine::ToSealed({sequence, 0, length, 7}), content_bytes),
                Succeeded());
    const TestMachine::Chunk content{sequence, 0, std::max(length, content_bytes),
                                     content_bytes == 0 ? 7u : 9u};
    EXPECT_THAT(m_.Apply(m_.CommitCommand(key, draft, {content})), Succeeded());
    return sequence;
  }
  mlog::Result Seal(uint64_t draft, mlog::SealedChunk chunk, uint32_t content_bytes) {
    chunk.set_content_bytes(content_bytes);
    chunk.set_content_crc32c(content_bytes == 0 ? 0 : 9);
    mlog::Command command = m_.Next();
    command.mutable_seal_chunks()->set_draft_id(draft);
    *command.mutable_seal_chunks()->add_chunks() = std::move(chunk);
    return m_.Apply(command);
  }
  void Erase(uint64_t chunk) {
    m_.Delete(absl::StrCat(chunk));
    m_.now_ms += TestMachine::kGraceMs;
    mlog::Command command;
    command.mutable_remove_doomed()->set_handles_max(100);
    m_.Apply(command);
  }
  uint64_t Reserve(uint32_t count = 2) {
    mlog::Command command;
    command.mutable_reserve_handles()->set_count(count);
    return m_.Apply(command).allocated().first_sequence();
  }
  // 2+2, with piece i on server i + 1.
  Form FormOf(uint64_t a, uint64_t b, uint64_t first_parity, bool adopts = false) {
    Form op;
    *op.mutable_bundle() = ToLogged(Bundle{first_parity, {2, 2}, {a, b}});
    const auto length = [&](uint64_t chunk) {
      return table().Get(chunk) ? table().Get(chunk)->length_bytes() : 100;
    };
    const uint32_t parity = BundleParityBytes(2, std::max(length(a), length(b)));
    for (const uint32_t bytes : {length(a), length(b), parity, parity}) {
      op.add_length_bytes(bytes);
      op.add_crc32c(7);
      op.add_server_indexes(op.crc32c_size());
    }
    op.set_if_wanted_replicas(3);
    op.set_adopts(adopts);
    return op;
  }
  mlog::Result Apply(const Form& op) {
    mlog::Command command;
    *command.mutable_form_bundle() = op;
    return m_.Apply(command);
  }
  mlog::Result Drain(uint64_t first_parity) {
    mlog::Command command;
    command.mutable_drain_bundle()->set_first_parity(first_parity);
    return m_.Apply(command);
  }
  mlog::Result Dissolve(uint64_t first_parity) {
    mlog::Command command;
    command.mutable_dissolve_bundle()->set_first_parity(first_parity);
    return m_.Apply(command);
  }
  void RevokeTrims(uint64_t chunk) {
    mlog::Command command;
    command.mutable_revoke_trim()->set_handle(chunk);
    for (const uint32_t server : {1, 2, 3}) {
      command.mutable_revoke_trim()->set_server_index(server);
      m_.Apply(command);
    }
  }
  void Restore() {
    const auto image = RebaseRecoveredImage(m_.machine.TakeImage(kImage), absl::UnixEpoch());
    ASSERT_OK(m_.machine.RestoreImage(kImage, image.value()));
    m_.session = 0;
  }

  const ChunkTable& table() { return m_.shard().chunks(); }
  std::string Image() { return m_.shard().BeginImage({})->Next(SIZE_MAX); }
  // For each handle: referenced, garbage or quarantined.
  std::string Standings(uint64_t first, uint64_t last) {
    std::string letters;
    for (uint64_t at = first; at <= last; ++at) {
      letters += m_.shard().IsReferenced(at) ? 'r' : m_.shard().IsProvableGarbage(at) ? 'g' : 'q';
    }
    return letters;
  }
  void ExpectImageRoundTrips() {
    const auto imported = Shard::Import(ShardId(0), 1, Image());
    ASSERT_OK(imported.status());
    EXPECT_TRUE(imported->shard.BeginImage({})->Next(SIZE_MAX) == Image());
    const ChunkTable& copy = imported->shard.chunks();
    EXPECT_EQ(copy.bundles().counts().dead_bytes, table().bundles().counts().dead_bytes);
    EXPECT_EQ(copy.compression_saved_bytes(), table().compression_saved_bytes());
  }
  absl::StatusCode ImportChanged(const std::function<void(mlog::ImageRecord&)>& change) {
    const std::string image = Image();
    ImageReader reader(image);
    ImageWriter writer;
    for (mlog::ImageRecord record; reader.Next(record).value(); writer.Append(record))
      change(record);
    return Shard::Import(ShardId(0), 1, writer.Finish()).status().code();
  }

  TestMachine m_;
};

TEST_F(ShardBundlesTest, FormingRecordsParityAndTrimsAllButOneReplicaOfEachMember) {
  ASSERT_THAT(Apply(FormOf(2, 1, Reserve(3))), Succeeded());
  EXPECT_EQ(Standings(1, 7), "rrrrrrg");
  for (const uint64_t piece : {1, 2, 5, 6}) {
    EXPECT_EQ(table().bundles().Of(piece), (Bundle{5, {2, 2}, {2, 1}}));
    EXPECT_EQ(table().bundles().Wanted(piece, 3), 1u);
  }
  for (const uint64_t other : {3, 4, 7}) EXPECT_EQ(table().bundles().Wanted(other, 3), 3u);
  EXPECT_EQ(table().chunk_count(), 4u);
  std::string trims;
  m_.shard().trims().ForEach([&](uint64_t chunk, ServerIndex server, uint32_t keep) {
    absl::StrAppend(&trims, chunk, "@", server.value(), " ");
    EXPECT_EQ(keep, 1u);
  });
  EXPECT_EQ(trims, "1@1 1@3 2@2 2@3 ");
}

TEST_F(ShardBundlesTest, AnOutdatedOrMalformedCommandChangesNothing) {
  ASSERT_THAT(Apply(FormOf(3, 4, Reserve())), Succeeded());
  mlog::Command trim;
  trim.mutable_trim()->set_handle(1);
  trim.mutable_trim()->set_server_index(2);
  ASSERT_THAT(m_.Apply(trim), Succeeded());
  const uint64_t large = Put(kCodedChunkBytesMin);
  const uint64_t too_few = Reserve(1);
  const uint64_t parity = Reserve();
  const std::string before = Image();
  const std::map<std::string, std::function<void(Form&)>> cases = {
      {"a trimmed keeper", [&](Form& op) { op = FormOf(2, 1, parity); }},
      {"bundled", [&](Form& op) { op = FormOf(3, 2, parity); }},
      {"twice", [&](Form& op) { op = FormOf(2, 2, parity); }},
      {"unknown", [&](Form& op) { op = FormOf(1, 99, parity); }},
      {"too long", [&](Form& op) { op = FormOf(1, large, parity); }},
      {"a short reservation", [&](Form& op) { op = FormOf(1, 2, too_few); }},
      {"not quarantined", [](Form& op) { op.set_adopts(true); }},
      {"an unlogged keeper", [](Form& op) { op.set_server_indexes(0, 9); }},
      {"a shared server", [](Form& op) { op.set_server_indexes(3, 1); }},
      {"no server", [](Form& op) { op.set_server_indexes(3, 0); }},
      {"replicas changed", [](Form& op) { op.set_if_wanted_replicas(2); }},
      {"another checksum", [](Form& op) { op.set_crc32c(1, 8); }},
      {"short parity", [](Form& op) { op.set_length_bytes(3, 6000); }},
      {"too few checksums", [](Form& op) { op.mutable_crc32c()->RemoveLast(); }},
      {"dead", [](Form& op) { op.mutable_bundle()->set_dead_mask(1); }}};
  for (const auto& [name, spoil] : cases) {
    Form op = FormOf(1, 2, parity);
    spoil(op);
    EXPECT_NE(Apply(op).code(), 0u) << name;
    EXPECT_TRUE(Image() == before) << name;
  }
  EXPECT_THAT(Apply(FormOf(1, 2, parity)), Succeeded());
  EXPECT_EQ(m_.shard().trims().KeepOf(1, ServerIndex(2)), 1u);
}

TEST_F(ShardBundlesTest, ADeletedMemberStaysUntilTheLastOneIsDeleted) {
  Apply(FormOf(1, 2, Reserve()));
  Erase(1);
  EXPECT_EQ(Standings(1, 6), "rrrrrr");
  EXPECT_EQ(table().bundles().counts().dead_bytes, 5000u);
  Erase(2);
  EXPECT_EQ(Standings(1, 6), "ggrrgg");
  EXPECT_TRUE(table().bundles().empty() && m_.shard().trims().empty());
}

TEST_F(ShardBundlesTest, ABundleDissolvesOnlyWhenItsLiveMembersHaveTheirReplicas) {
  Apply(FormOf(1, 2, Reserve()));
  Erase(1);
  EXPECT_THAT(Drain(6), RefusedFor(v1::REASON_CHUNK_NOT_FOUND));
  ASSERT_THAT(Drain(5), Succeeded());
  EXPECT_EQ(absl::BytesToHexString(ToLogged(*table().bundles().Of(5)).SerializeAsString()),
            "080510021a02010220012801");
  EXPECT_EQ(table().bundles().Wanted(1, 3), 1u);
  EXPECT_EQ(table().bundles().Wanted(2, 3), 3u);
  EXPECT_THAT(Dissolve(5), RefusedFor(v1::REASON_UNSAFE_CHANGE));
  RevokeTrims(2);
  EXPECT_THAT(Dissolve(5), Succeeded());
  EXPECT_EQ(Standings(1, 6), "grrrgg");
  EXPECT_THAT(Dissolve(5), RefusedFor(v1::REASON_CHUNK_NOT_FOUND));
}

TEST_F(ShardBundlesTest, ATrimThatOutlivesItsBundleKeepsAllWantedReplicas) {
  Apply(FormOf(1, 2, Reserve()));
  Erase(1);
  Drain(5);
  mlog::Command copied;
  auto& change = *copied.mutable_update_locations()->add_changes();
  change.set_handle(2);
  for (const uint32_t server : {4, 5}) change.add_add_servers(server);
  m_.Apply(copied);
  ASSERT_THAT(Dissolve(5), Succeeded());
  EXPECT_EQ(m_.shard().trims().KeepOf(2, ServerIndex(3)), 0u);
}

TEST_F(ShardBundlesTest, ParityThatIsLongEnoughForAStripeIsNeverConverted) {
  const uint64_t longest = Put(kCodedChunkBytesMin - 1);
  const uint64_t parity = Reserve();
  ASSERT_THAT(Apply(FormOf(1, longest, parity)), Succeeded());
  EXPECT_TRUE(table().layouts().empty());
  mlog::Command convert;
  convert.mutable_convert_chunk()->set_handle(parity);
  convert.mutable_convert_chunk()->set_if_wanted_replicas(1);
  EXPECT_THAT(m_.Apply(convert), RefusedFor(v1::REASON_CHUNK_NOT_FOUND));
  Erase(1);
  Erase(longest);
  EXPECT_TRUE(table().layouts().empty());
}

TEST_F(ShardBundlesTest, AnAdoptionTrimsNothingAndReleasesOnlyItsParityFromQuarantine) {
  Restore();
  EXPECT_THAT(Apply(FormOf(98, 99, 100, true)), RefusedFor(v1::REASON_CHUNK_NOT_FOUND));
  Form op = FormOf(1, 99, 100, true);
  op.set_server_indexes(3, 0);
  ASSERT_THAT(Apply(op), Succeeded());
  EXPECT_TRUE(m_.shard().trims().empty());
  EXPECT_EQ(Standings(98, 102), "qrrrq");
  ExpectImageRoundTrips();
  Erase(1);
  EXPECT_EQ(Standings(98, 102), "qqggq");
}

TEST_F(ShardBundlesTest, AnAdoptionEndsOnlyTheBundlesThatItNames) {
  Apply(FormOf(1, 2, Reserve()));
  Restore();
  Form op = FormOf(2, 3, 100, true);
  EXPECT_THAT(Apply(op), RefusedFor(v1::REASON_CHUNK_NOT_FOUND));
  op.add_supersedes(5);
  EXPECT_THAT(Apply(op), Succeeded());
  EXPECT_EQ(Standings(1, 6), "rrrrgg");
  EXPECT_EQ(table().bundles().Wanted(1, 3), 3u);
}

TEST_F(ShardBundlesTest, SizesChecksumsAndOffsetsAreThoseOfTheContent) {
  const uint64_t draft = m_.Begin("k", 6).draft_id();  // 5 to 10
  const mlog::SealedChunk small = TestMachine::ToSealed({5, 0, 100, 7});
  EXPECT_THAT(Seal(draft, small, 100), RefusedFor(v1::REASON_INVALID_ARGUMENT));
  EXPECT_THAT(Seal(draft, small, kChunkBytesMax + 1), RefusedFor(v1::REASON_INVALID_ARGUMENT));
  for (int repeat = 0; repeat < 2; ++repeat) ASSERT_THAT(Seal(draft, small, 4000), Succeeded());
  EXPECT_THAT(Seal(draft, small, 0), RefusedFor(v1::REASON_INVALID_ARGUMENT));
  ASSERT_THAT(Seal(draft, SealedSample(SampleAt(6, 1), 8, {2, 1}), 3'000'000), Succeeded());
  ASSERT_THAT(m_.Seal(draft, {{7, 2, 50, 7}}), Succeeded());
  ASSERT_OK(m_.machine.RestoreImage(kImage, m_.machine.TakeImage(kImage)));
  const mlog::Result committed = m_.Apply(
      m_.CommitCommand("k", draft, {{5, 0, 4000, 9}, {6, 1, 3'000'000, 9}, {7, 2, 50, 7}}));
  ASSERT_THAT(committed, Succeeded());
  const auto views = m_.machine.FindChunks("k", Generation(committed.generation()),
                                           {.offset_bytes = 2'000'000}, 9);
  ASSERT_EQ(views.value().size(), 2u);
  v1::ChunkInfo info;
  FillInfo(views->front(), info);
  // Newer versions of protobuf add a prefix.
  EXPECT_THAT(info.ShortDebugString(),
              ::testing::EndsWith(
                  "handle: 6 position: 1 length_bytes: 3000000 crc32c: 9 offset_bytes: 4000"));
  m_.Delete("k");
  ExpectImageRoundTrips();
}

TEST_F(ShardBundlesTest, DeletedObjectsPromiseOnlyTheSpaceThatTheyUse) {
  Apply(FormOf(1, 2, Reserve()));
  m_.Delete("1");
  m_.Delete(absl::StrCat(Put(100, 9000)));
  EXPECT_EQ(m_.shard().doomed().disk_bytes(), 2 * 5000u + 3 * 100);
}

TEST_F(ShardBundlesTest, AnInconsistentImageIsRefused) {
  Apply(FormOf(1, 2, Reserve()));
  Apply(FormOf(3, 4, Reserve()));
  Put(100, 9000);
  ExpectImageRoundTrips();
  const std::map<std::string, std::function<void(mlog::Bundle&)>> bundles = {
      {"in two bundles", [](auto& b) { b.set_members(0, 1); }},
      {"no such member", [](auto& b) { b.set_members(0, 50); }},
      {"other lengths", [](auto& b) { b.set_members(1, 9); }},
      {"dead but owned", [](auto& b) { b.set_dead_mask(1); }},
      {"a mask beyond the members", [](auto& b) { b.set_dead_mask(256); }},
      {"parity of nothing", [](auto& b) { b.set_parity_fragments(1); }},
      {"out of range", [](auto& b) { b.set_first_parity(UINT64_MAX); }}};
  for (const auto& one : bundles) {
    const auto change = [&](mlog::ImageRecord& record) {
      if (record.bundle().first_parity() == 7) one.second(*record.mutable_bundle());
    };
    EXPECT_EQ(ImportChanged(change), absl::StatusCode::kDataLoss) << one.first;
  }
  const std::map<std::string, std::function<void(mlog::ChunkPage&)>> pages = {
      {"not the object's size", [](auto& p) { p.set_content_bytes(8, 9001); }},
      {"not shorter", [](auto& p) { p.set_length_bytes(8, 9000); }},
      {"compressed parity", [](auto& p) { p.set_content_bytes(4, 9000); }},
      {"too few checksums", [](auto& p) { p.mutable_content_crc32c()->RemoveLast(); }}};
  for (const auto& one : pages) {
    const auto change = [&](mlog::ImageRecord& record) {
      if (record.has_chunk_page()) one.second(*record.mutable_chunk_page());
    };
    EXPECT_EQ(ImportChanged(change), absl::StatusCode::kDataLoss) << one.first;
  }
}

// Backups and migrations read an image in pieces.
TEST_F(ShardBundlesTest, AnImageShowsItsMomentWhileRandomCommandsApply) {
  Restore();
  Rng rng(1);
  std::vector<uint64_t> chunks = {1, 2, 3, 4};
  const auto any = [&] {
    return chunks[chunks.size() - 1 - rng.Below(std::min<size_t>(chunks.size(), 30))];
  };
  const auto parity_of = [&](uint64_t chunk) {
    return table().bundles().Of(chunk).value_or(Bundle()).first_parity;
  };
  int dissolved = 0;
  const auto change = [&] {
    chunks.push_back(Put(static_cast<uint32_t>(1 + rng.Below(5000)), rng.OneIn(2) ? 9000 : 0));
    const uint64_t a = any();
    const uint64_t b = any();
    const bool adopts = rng.OneIn(4);
    const uint64_t parity = adopts ? 10 + rng.Below(500) : Reserve();
    Form op = FormOf(a, b, parity, adopts);
    op.add_supersedes(parity_of(a));
    Apply(op);
    mlog::Command release;
    release.mutable_release_handles()->set_first_sequence(parity);
    m_.Apply(release);
    Erase(any());
    RevokeTrims(any());
    Drain(parity_of(any()));
    dissolved += Dissolve(parity_of(any())).code() == 0 ? 1 : 0;
  };
  while (chunks.size() < 600) {
    const std::string expected = Image();
    const auto pieces = m_.shard().BeginImage({});
    std::string image;
    for (std::string piece; !(piece = pieces->Next(1 + rng.Below(expected.size() / 8))).empty();
         image += piece)
      change();
    ASSERT_TRUE(image == expected);
    ExpectImageRoundTrips();
  }
  EXPECT_GT(dissolved, 5);
  EXPECT_GT(table().bundles().counts().dead_members, 5u);
}

// A write that could have been a stripe leaves six handles unused, and a bundle one.
TEST(BundleTableTest, AMemberTakesAtMost64BytesWithItsShareOfParity) {
  constexpr uint64_t kBundles = 5000;
  ChunkTable table;
  for (uint64_t i = 0; i < 4 * kBundles; ++i)
    table.Insert(1 + 7 * i, {16384, Crc32c{7}, 3}, {ServerIndex(1)});
  for (uint64_t i = 0; i < kBundles; ++i) {
    Bundle bundle{28 * kBundles + 3 * i, {4, 2}, {}};
    for (uint64_t j = 0; j < 4; ++j)
      bundle.members.push_back(1 + 7 * ((4 * i + j) * 7919 % (4 * kBundles)));
    for (const uint32_t j : {4, 5})
      table.Insert(bundle.piece(j), {BundleParityBytes(4, 16384), Crc32c{7}, 1}, {ServerIndex(j)});
    table.SetBundle(bundle);
    ASSERT_EQ(table.bundles().Of(bundle.members[i % 4]), bundle);
  }
  table.Shrink();
  RecordProperty("bytes_per_member", static_cast<int>(table.memory_bytes() / (4 * kBundles)));
  EXPECT_LE(table.memory_bytes(), 64 * 4 * kBundles);
}

}  // namespace
}  // namespace ballast::master
