// SPDX-License-Identifier: Apache-2.0
// Erasure-coded chunks in a shard: sealing, conversion, garbage and images.
#include <functional>

#include "services/master/metadata/requests.h"
#include "services/master/metadata/shard/image_records.h"
#include "tests/support/status_matchers.h"
#include "tests/unit/services/master/metadata/stripe_commands.h"

namespace ballast::master {
namespace {

using ::testing::ElementsAre;
using ::testing::IsEmpty;

class ShardStripesTest : public ::testing::Test {
 protected:
  // In an empty shard, chunk 1 with the fragments 2 to 7; with two chunks, 1 and 2 with 3 to 14.
  mlog::Result Begin(const std::string& key, uint32_t chunks, uint32_t fragments,
                     ReplicaSource source = mlog::REPLICA_SOURCE_DEFAULT) {
    mlog::Command command = m_.Next();
    auto& op = *command.mutable_begin_write();
    op.set_key(key);
    op.set_wanted_replicas(3);
    op.set_required_replicas(2);
    op.set_replica_source(source);
    op.set_chunk_count(chunks);
    op.set_fragment_count(fragments);
    op.set_expiry_ms(TestMachine::kExpiryMs);
    return m_.Apply(command);
  }
  mlog::Result Seal(uint64_t draft, const std::vector<mlog::SealedChunk>& chunks) {
    mlog::Command command = m_.Next();
    command.mutable_seal_chunks()->set_draft_id(draft);
    command.mutable_seal_chunks()->mutable_chunks()->Add(chunks.begin(), chunks.end());
    return m_.Apply(command);
  }
  // Returns the sequence of the object's only chunk. Replicas are on servers 1 to 3.
  uint64_t Put(const std::string& key, ErasureProfile profile,
               ReplicaSource source = mlog::REPLICA_SOURCE_DEFAULT) {
    const mlog::Result begun = Begin(key, 1, profile.coded() ? profile.fragments() : 0, source);
    const TestMachine::Chunk chunk = SampleAt(begun.allocated().first_sequence());
    EXPECT_THAT(
        Seal(begun.draft_id(),
             {profile.coded() ? SealedSample(chunk, begun.fragments().first_sequence(), profile)
                              : TestMachine::ToSealed(chunk)}),
        Succeeded());
    EXPECT_THAT(m_.Apply(m_.CommitCommand(key, begun.draft_id(), {chunk})), Succeeded());
    return chunk.sequence;
  }
  mlog::Result Reserve(uint32_t count) {
    mlog::Command command;
    command.mutable_reserve_handles()->set_count(count);
    return m_.Apply(command);
  }
  void Release(uint64_t first) {
    mlog::Command command;
    command.mutable_release_handles()->set_first_sequence(first);
    EXPECT_THAT(m_.Apply(command), Succeeded());
  }
  // Reserves the handles.
  mlog::Command ConversionOf(uint64_t chunk, ErasureProfile profile) {
    mlog::Command command;
    auto& op = *command.mutable_convert_chunk();
    op.set_handle(chunk);
    op.set_if_first_fragment(table().GetChunk(chunk)->stripe().value_or(StripeLayout()).first);
    op.set_if_wanted_replicas(table().GetChunk(chunk)->wanted_replicas());
    *op.mutable_stripe() =
        SampleStripe(Reserve(profile.fragments() + 1).allocated().first_sequence(), profile);
    return command;
  }
  void RemoveDoomed() {
    mlog::Command command;
    command.mutable_remove_doomed()->set_handles_max(100);
    EXPECT_THAT(m_.Apply(command), Succeeded());
  }
  mlog::Result Follow(ReplicaSource source, uint32_t replicas, uint64_t version) {
    mlog::Command command;
    auto& op = *command.mutable_follow_default_replicas();
    op.set_default_replicas(replicas);
    op.set_registry_version(version);
    op.set_new_source(source);
    for (const char* key : {"default", "explicit", "unrecorded", "missing"}) op.add_keys(key);
    return m_.Apply(command);
  }

  const ChunkTable& table() { return m_.shard().chunks(); }
  // One letter for each allocated handle: g for garbage, r for referenced.
  std::string Standings() {
    std::string letters;
    for (uint64_t sequence = 1; m_.shard().IsAllocated(sequence); ++sequence) {
      letters += m_.shard().IsProvableGarbage(sequence) ? 'g' : 'r';
    }
    return letters;
  }
  static std::string CountsOf(const ChunkTable& of) {
    std::string text = absl::StrCat(of.chunk_count(), " chunks, ", of.stored_count(), " stored");
    for (const auto& [profile, count] : of.layouts()) {
      absl::StrAppend(&text, ", ", count.chunks, " of ", profile.ToString());
      EXPECT_EQ(count.bytes, count.chunks * kSampleBytes);
    }
    return text;
  }
  // Imports the shard's image after `change` has seen each record.
  absl::Status ImportChanged(const std::function<void(mlog::ImageRecord&)>& change) {
    const std::string image = m_.machine.TakeImage("shard-00000");
    ImageReader reader(image);
    ImageWriter writer;
    for (mlog::ImageRecord record; reader.Next(record).value(); writer.Append(record)) {
      change(record);
    }
    return Shard::Import(ShardId(0), 1, writer.Finish()).status();
  }

  TestMachine m_;
};

// --- sealing ---------------------------------------------------------------------------------

TEST_F(ShardStripesTest, EachFragmentIsARecordWithItsOwnChecksumAndOneReplica) {
  ASSERT_EQ(Put("k", {4, 2}), 1u);
  EXPECT_FALSE(table().Get(1).has_value());
  EXPECT_EQ(table().GetChunk(1)->stripe()->first, 2u);
  EXPECT_THAT(table().GetChunk(1)->LoggedServers(), IsEmpty());
  uint32_t index = 0;
  uint64_t bytes = 0;
  for (const std::string& fragment : ::ballast::testing::FragmentsOf(SampleChunk(), {4, 2})) {
    const ChunkRecord record = *table().Get(2 + index);
    EXPECT_EQ(record.length_bytes(), fragment.size());
    EXPECT_EQ(record.crc32c(), ComputeCrc32c(fragment));
    EXPECT_EQ(record.wanted_replicas(), 1u);
    EXPECT_EQ(table().ChunkOfFragment(2 + index), 1u);
    EXPECT_THAT(record.LoggedServers(), ElementsAre(ServerIndex(++index)));
    bytes += fragment.size();
  }
  EXPECT_EQ(table().ChunkOfFragment(1), std::nullopt);
  EXPECT_EQ(table().ChunkOfFragment(8), std::nullopt);
  EXPECT_EQ(table().length_sum(), bytes);
  EXPECT_EQ(CountsOf(table()), "1 chunks, 6 stored, 1 of 4+2");
}

TEST_F(ShardStripesTest, ABadStripeIsRefusedTogetherWithTheOtherChunksOfItsCommand) {
  const uint64_t draft = Begin("k", 2, 12).draft_id();
  Begin("other", 1, 6);
  const mlog::SealedChunk sound = SealedSample(SampleAt(1, 0), 3, {4, 2});
  const mlog::SealedChunk second = SealedSample(SampleAt(2, 1), 9, {4, 2});
  static constexpr ErasureProfile kMostlyParity{2, 4};
  using Spoil = void (*)(mlog::SealedChunk&, mlog::SealedStripe&);
  const std::pair<const char*, Spoil> cases[] = {
      {"unknown codec", [](auto&, auto& s) { s.mutable_layout()->set_codec(1); }},
      {"bad profile", [](auto&, auto& s) { kMostlyParity.CopyTo(*s.mutable_layout()); }},
      {"no parity", [](auto&, auto& s) { s = SampleStripe(9, {}); }},
      {"too short", [](auto& c, auto&) { c.set_length_bytes(MiB(1) - 1); }},
      {"a checksum is missing", [](auto&, auto& s) { s.mutable_crc32c()->RemoveLast(); }},
      {"another chunk's data", [](auto&, auto& s) { s.set_crc32c(3, s.crc32c(3) ^ 1); }},
      {"data out of order", [](auto&, auto& s) { s.mutable_crc32c()->SwapElements(0, 1); }},
      {"a server is missing", [](auto&, auto& s) { s.mutable_server_indexes()->RemoveLast(); }},
      {"a server too many", [](auto&, auto& s) { s.add_server_indexes(7); }},
      {"a server twice", [](auto&, auto& s) { s.set_server_indexes(5, 1); }},
      {"server 0", [](auto&, auto& s) { s.set_server_indexes(2, 0); }},
      {"server too high", [](auto&, auto& s) { s.set_server_indexes(2, kServerIndexMax + 1); }},
      {"replicas too", [](auto& c, auto&) { c.add_server_indexes(7); }},
      {"its sibling's fragment", [](auto&, auto& s) { s.mutable_layout()->set_first_fragment(8); }},
      {"another draft's handle",
       [](auto&, auto& s) { s.mutable_layout()->set_first_fragment(10); }},
      {"sequence 0", [](auto&, auto& s) { s.mutable_layout()->set_first_fragment(0); }},
      {"overflow", [](auto&, auto& s) { s.mutable_layout()->set_first_fragment(UINT64_MAX - 2); }},
      {"its own fragment", [](auto& c, auto&) { c.set_handle(9); }},
      {"a fragment as a chunk", [](auto& c, auto&) { c = TestMachine::ToSealed(SampleAt(3, 1)); }}};
  const auto expect_refusals = [&](const char* records) {
    for (const auto& [what, spoil] : cases) {
      mlog::SealedChunk bad = second;
      spoil(bad, *bad.mutable_stripe());
      EXPECT_THAT(Seal(draft, {sound, bad}), RefusedFor(v1::REASON_INVALID_ARGUMENT)) << what;
      ASSERT_EQ(CountsOf(table()), records) << what;
    }
  };
  expect_refusals("0 chunks, 0 stored");
  ASSERT_THAT(Seal(draft, {sound}), Succeeded());
  expect_refusals("1 chunks, 6 stored, 1 of 4+2");
  EXPECT_THAT(Seal(draft, {sound, second}), Succeeded()) << "sealing again changes nothing";
  EXPECT_EQ(CountsOf(table()), "2 chunks, 12 stored, 2 of 4+2");
}

TEST_F(ShardStripesTest, AStripeThatLostAServerMustBeWrittenAgain) {
  mlog::SealedChunk chunk = SealedSample(SampleAt(1), 2, {4, 2});
  chunk.mutable_stripe()->clear_server_indexes();
  EXPECT_THAT(Seal(Begin("k", 1, 6).draft_id(), {chunk}), RefusedFor(v1::REASON_CHUNK_UNAVAILABLE));
}

TEST_F(ShardStripesTest, ARequestsFragmentsNeedConsecutiveHandlesAndOneServerEach) {
  const auto check = [](void (*spoil)(v1::Stripe::Fragment&)) {
    v1::SealChunksRequest request;
    request.mutable_request()->set_session_id(1);
    request.mutable_request()->set_sequence(1);
    request.mutable_request()->set_first_incomplete(1);
    request.set_draft_id(1);
    v1::SealedChunk& chunk = *request.add_chunks();
    chunk.set_handle(1);
    chunk.set_length_bytes(kSampleBytes);
    v1::Stripe& stripe = *chunk.mutable_stripe();
    ErasureProfile{2, 1}.CopyTo(stripe);
    stripe.set_length_bytes(kSampleBytes);
    for (int i = 0; i < 3; ++i) {
      stripe.add_fragments()->set_handle(2 + i);
      stripe.mutable_fragments(i)->add_replicas()->set_server_index(1 + i);
    }
    spoil(*stripe.mutable_fragments(1));
    return Check(request);
  };
  EXPECT_OK(check([](auto&) {}));
  EXPECT_FALSE(check([](auto& f) { f.set_handle(9); }).ok());
  EXPECT_FALSE(check([](auto& f) { f.clear_replicas(); }).ok());
  EXPECT_FALSE(check([](auto& f) { f.add_replicas()->set_server_index(9); }).ok());
}

TEST_F(ShardStripesTest, HandlesForFragmentsAndReservationsAreLimited) {
  EXPECT_THAT(Begin("k", 2, 25), RefusedFor(v1::REASON_INVALID_ARGUMENT));
  EXPECT_THAT(Begin("k", 0, 1), RefusedFor(v1::REASON_INVALID_ARGUMENT));
  EXPECT_THAT(Reserve(0), RefusedFor(v1::REASON_INVALID_ARGUMENT));
  EXPECT_THAT(Reserve(14), RefusedFor(v1::REASON_INVALID_ARGUMENT));
  EXPECT_EQ(Standings(), "");
  for (size_t i = 0; i < kReservationsPerShardMax; ++i) ASSERT_EQ(Reserve(13).code(), 0u);
  EXPECT_THAT(Reserve(1), RefusedFor(v1::REASON_OVERLOADED));
}

// --- garbage ---------------------------------------------------------------------------------

TEST_F(ShardStripesTest, FragmentsOfADeletedObjectAreGarbageOnlyAfterItsGracePeriod) {
  Put("k", {2, 1});
  EXPECT_EQ(Standings(), "grrr");
  m_.Delete("k");
  RemoveDoomed();
  EXPECT_EQ(Standings(), "grrr");
  m_.now_ms += TestMachine::kGraceMs;
  RemoveDoomed();
  EXPECT_EQ(Standings(), "gggg");
  EXPECT_EQ(CountsOf(table()), "0 chunks, 0 stored");
  EXPECT_EQ(table().length_sum(), 0u);
}

TEST_F(ShardStripesTest, ADraftKeepsItsFragmentsUntilItEnds) {
  const uint64_t draft = Begin("k", 2, 6).draft_id();
  ASSERT_THAT(Seal(draft, {SealedSample(SampleAt(1), 3, {2, 1})}), Succeeded());
  EXPECT_EQ(Standings(), "rrrrrrrr");
  mlog::Command abort = m_.Next();
  abort.mutable_abort_write()->set_draft_id(draft);
  ASSERT_THAT(m_.Apply(abort), Succeeded());
  EXPECT_EQ(Standings(), "gggggggg");
  EXPECT_EQ(CountsOf(table()), "0 chunks, 0 stored");
}

// --- conversion ------------------------------------------------------------------------------

TEST_F(ShardStripesTest, TheOldLayoutBecomesGarbageExactlyWhenTheNewOneIsLogged) {
  Put("k", {});
  const Generation generation = (*m_.machine.FindObject("k"))->generation();
  const mlog::Command to_stripe = ConversionOf(1, {2, 1});
  EXPECT_EQ(Standings(), "rrrrr");
  ASSERT_THAT(m_.Apply(to_stripe), Succeeded());
  EXPECT_EQ(Standings(), "grrrg");
  const mlog::Command to_wider = ConversionOf(1, {2, 2});
  EXPECT_EQ(Standings(), "grrrgrrrrr");
  ASSERT_THAT(m_.Apply(to_wider), Succeeded());
  EXPECT_EQ(Standings(), "gggggrrrrg");
  EXPECT_EQ(CountsOf(table()), "1 chunks, 4 stored, 1 of 2+2");
  ASSERT_THAT(m_.Apply(ConversionOf(1, {})), Succeeded());
  EXPECT_EQ(Standings(), "ggggggggggrg") << "the old handle is never used again";
  EXPECT_EQ(CountsOf(table()), "1 chunks, 1 stored, 1 of 1+0");
  EXPECT_EQ(table().Get(11)->wanted_replicas(), 3u);
  EXPECT_THAT(table().Get(11)->LoggedServers(), ElementsAre(ServerIndex(1), ServerIndex(2)));
  EXPECT_EQ(table().length_sum(), kSampleBytes);
  EXPECT_EQ((*m_.machine.FindObject("k"))->generation(), generation);
  EXPECT_THAT(m_.shard().reserved(), IsEmpty());
}

TEST_F(ShardStripesTest, AnAbandonedOrOvertakenAttemptChangesNothing) {
  Put("k", {});
  const mlog::Command abandoned = ConversionOf(1, {2, 1});
  const mlog::Command overtaken = ConversionOf(1, {2, 1});
  const mlog::Command winner = ConversionOf(1, {2, 1});
  Release(2);
  EXPECT_THAT(m_.Apply(abandoned), RefusedFor(v1::REASON_INVALID_ARGUMENT));
  EXPECT_EQ(Standings(), "rggggrrrrrrrr");
  ASSERT_THAT(m_.Apply(winner), Succeeded());
  EXPECT_THAT(m_.Apply(overtaken), RefusedFor(v1::REASON_CHUNK_NOT_FOUND));
  EXPECT_THAT(m_.Apply(winner), RefusedFor(v1::REASON_CHUNK_NOT_FOUND));
  Release(6);
  Release(10);  // late: these are the chunk's fragments now
  EXPECT_EQ(Standings(), "gggggggggrrrg");
}

TEST_F(ShardStripesTest, AConversionThatDoesNotFitItsChunkIsRefused) {
  Put("k", {2, 1});
  const mlog::Command sound = ConversionOf(1, {3, 2});
  constexpr v1::Reason kChanged = v1::REASON_CHUNK_NOT_FOUND;
  constexpr v1::Reason kInvalid = v1::REASON_INVALID_ARGUMENT;
  const std::pair<void (*)(mlog::Command::ConvertChunk&), v1::Reason> cases[] = {
      {[](auto& op) { op.set_handle(99); }, kChanged},
      {[](auto& op) { op.set_handle(ChunkHandle(ShardId(1), 1).value()); }, kChanged},
      {[](auto& op) { op.set_if_first_fragment(0); }, kChanged},
      {[](auto& op) { op.set_if_wanted_replicas(4); }, kChanged},
      {[](auto& op) {  // a fragment
         op.set_handle(2);
         op.set_if_first_fragment(0);
         op.set_if_wanted_replicas(1);
       },
       kChanged},
      {[](auto& op) { op.clear_stripe(); }, kInvalid},
      {[](auto& op) { op.mutable_stripe()->set_crc32c(0, 1); }, kInvalid},
      {[](auto& op) { op.mutable_stripe()->set_server_indexes(0, 2); }, kInvalid},
      {[](auto& op) { op.mutable_stripe()->mutable_layout()->set_codec(1); }, kInvalid},
      {[](auto& op) { op.mutable_stripe()->mutable_layout()->set_first_fragment(6); }, kInvalid},
      {[](auto& op) {
         const mlog::SealedStripe wider = SampleStripe(5, {4, 3});
         *op.mutable_stripe() = wider;
       },
       kInvalid}};
  for (const auto& [spoil, reason] : cases) {
    mlog::Command command = sound;
    spoil(*command.mutable_convert_chunk());
    EXPECT_THAT(m_.Apply(command), RefusedFor(reason)) << command.ShortDebugString();
    ASSERT_EQ(Standings(), "grrrrrrrrr");
  }
  m_.Delete("k");
  m_.now_ms += TestMachine::kGraceMs;
  RemoveDoomed();
  EXPECT_THAT(m_.Apply(sound), RefusedFor(kChanged));
  EXPECT_EQ(CountsOf(table()), "0 chunks, 0 stored");
}

TEST_F(ShardStripesTest, TrimsAndLocationsOfAnOldLayoutEndWithIt) {
  Put("k", {});
  for (const uint64_t stored : {1, 2}) {  // the chunk, and then its first fragment
    mlog::Command trim, locate;
    trim.mutable_trim()->set_handle(stored);
    trim.mutable_trim()->set_server_index(1);
    locate.mutable_update_locations()->add_changes()->set_handle(stored);
    locate.mutable_update_locations()->mutable_changes(0)->add_add_servers(9);
    ASSERT_THAT(m_.Apply(trim), Succeeded());
    ASSERT_THAT(m_.Apply(ConversionOf(1, {2, 1})), Succeeded());
    EXPECT_EQ(m_.shard().trims().size(), 0u);
    EXPECT_THAT(m_.Apply(trim), RefusedFor(v1::REASON_INVALID_ARGUMENT));
    const std::string before = Standings();
    m_.Apply(locate);
    EXPECT_EQ(Standings(), before);
    EXPECT_THAT(table().GetChunk(1)->LoggedServers(), IsEmpty());
  }
}

// --- replicas --------------------------------------------------------------------------------

TEST_F(ShardStripesTest, SetReplicationReachesReplicasButNoFragmentOfACodedChunk) {
  Put("k", {2, 1});
  const auto set = [&](uint32_t replicas) {
    mlog::Command command = m_.Next();
    command.mutable_set_replication()->set_key("k");
    command.mutable_set_replication()->set_wanted_replicas(replicas);
    EXPECT_THAT(m_.Apply(command), Succeeded());
    EXPECT_EQ(table().GetChunk(1)->wanted_replicas(), replicas);
    EXPECT_OK(ImportChanged([](auto&) {}));
    return table().Get(table().GetChunk(1)->stripe()->first)->wanted_replicas();
  };
  EXPECT_EQ(set(5), 1u);
  ASSERT_THAT(m_.Apply(ConversionOf(1, {})), Succeeded());
  EXPECT_EQ(set(2), 2u);
}

TEST_F(ShardStripesTest, OnlyObjectsThatFollowASettingAreBoundToAnother) {
  constexpr ReplicaSource kBucket = mlog::REPLICA_SOURCE_BUCKET;
  Put("default", {2, 1});
  Put("explicit", {}, mlog::REPLICA_SOURCE_EXPLICIT);
  Put("unrecorded", {}, mlog::REPLICA_SOURCE_UNSPECIFIED);
  const auto rules = [&] {  // source/replicas
    std::vector<std::string> text;
    for (const char* key : {"default", "explicit", "unrecorded"}) {
      const ObjectRecord& object = **m_.machine.FindObject(key);
      text.push_back(absl::StrCat(object.replica_source(), "/", object.wanted_replicas()));
    }
    return text;
  };
  ASSERT_THAT(Follow(kBucket, 2, 10), Succeeded());
  EXPECT_THAT(rules(), ElementsAre("3/2", "2/3", "0/3"));
  ASSERT_THAT(Follow(mlog::REPLICA_SOURCE_UNSPECIFIED, 4, 11), Succeeded());
  EXPECT_THAT(rules(), ElementsAre("3/2", "2/3", "0/4")) << "the default is not the bucket's";
  ASSERT_THAT(Follow(kBucket, 1, 10), Succeeded());
  EXPECT_THAT(rules(), ElementsAre("3/2", "2/3", "0/4")) << "an older setting lowers nothing";
  EXPECT_OK(ImportChanged([](auto&) {}));
  ASSERT_THAT(Follow(mlog::REPLICA_SOURCE_DEFAULT, 4, 12), Succeeded());
  EXPECT_THAT(rules(), ElementsAre("1/4", "2/3", "0/4"));
  EXPECT_THAT(Follow(mlog::REPLICA_SOURCE_EXPLICIT, 1, 13),
              RefusedFor(v1::REASON_INVALID_ARGUMENT));
}

// --- images ----------------------------------------------------------------------------------

TEST_F(ShardStripesTest, AnImageKeepsStripesOfEveryOwnerAndReservations) {
  const uint64_t converted = Put("converted", {});
  Begin("filler", 250, 0);  // so that a stripe lies across two pages of the table
  Put("across", {8, 4});
  Put("doomed", {4, 2});
  m_.Delete("doomed");
  ASSERT_THAT(m_.Apply(ConversionOf(converted, {3, 2})), Succeeded());
  ASSERT_THAT(m_.Apply(ConversionOf(Put("replicas again", {2, 1}), {})), Succeeded());
  const mlog::Result open = Begin("open", 1, 3);
  ASSERT_THAT(Seal(open.draft_id(), {SealedSample(SampleAt(open.allocated().first_sequence()),
                                                  open.fragments().first_sequence(), {2, 1})}),
              Succeeded());
  const mlog::Command pending = ConversionOf(converted, {2, 2});

  TestMachine other(1, /*owned=*/false);
  other.last_index = m_.last_index;
  for (const std::string& name : m_.machine.ImageNames()) {
    ASSERT_OK(other.machine.RestoreImage(name, m_.machine.TakeImage(name)));
  }
  EXPECT_EQ(other.Images(), m_.Images());
  EXPECT_EQ(CountsOf(other.shard().chunks()),
            "5 chunks, 27 stored, 1 of 1+0, 1 of 2+1, 1 of 3+2, 1 of 4+2, 1 of 8+4");
  EXPECT_EQ(other.shard().chunks().length_sum(), table().length_sum());
  EXPECT_THAT(other.Apply(pending), Succeeded());
  EXPECT_THAT(m_.Apply(pending), Succeeded());
  EXPECT_EQ(other.Images(), m_.Images());
}

TEST_F(ShardStripesTest, AnImageJoinsChunksWithFragmentsOfLaterPages) {
  const uint64_t first = Put("first", {});
  const uint64_t second = Put("second", {});
  for (const uint64_t chunk : {second, first}) {
    const uint64_t end = m_.shard().allocated_mark() + kChunkPageMax;
    while (m_.shard().allocated_mark() < end) Begin("unfinished", 32, 32 * 6);
    ASSERT_THAT(m_.Apply(ConversionOf(chunk, {4, 2})), Succeeded());
  }
  const auto imported = Shard::Import(ShardId(0), 1, m_.machine.TakeImage("shard-00000"));
  ASSERT_OK(imported.status());
  for (const uint64_t chunk : {first, second}) {
    const uint64_t fragment = table().GetChunk(chunk)->stripe()->first;
    EXPECT_EQ(imported->shard.chunks().ChunkOfFragment(fragment + 5), chunk);
  }
}

TEST_F(ShardStripesTest, AnImageWithAnInconsistentStripeOrAnUnknownCodecIsRefused) {
  Put("a", {2, 1});  // 1, and 2 to 4
  Put("b", {2, 1});  // 5, and 6 to 8
  ASSERT_OK(ImportChanged([](auto&) {}));
  using Spoil = void (*)(mlog::ChunkPage&, mlog::StripeLayout&);
  const std::pair<const char*, Spoil> cases[] = {
      {"unknown codec", [](auto&, auto& l) { l.set_codec(1); }},
      {"invalid profile", [](auto&, auto& l) { l.set_data_fragments(0); }},
      {"too many fragments", [](auto&, auto& l) { l.set_parity_fragments(2); }},
      {"shared fragments", [](auto&, auto& l) { l.set_first_fragment(2); }},
      {"its own fragment", [](auto&, auto& l) { l.set_first_fragment(5); }},
      {"no such fragments", [](auto&, auto& l) { l.set_first_fragment(1000); }},
      {"a coded fragment",
       [](auto&, auto& l) {
         const auto coded = ToLogged(StripeLayout{1, {}});
         l = coded;
       }},
      {"fragments of nothing", [](auto& p, auto&) { p.mutable_coded()->RemoveLast(); }},
      {"no such chunk", [](auto& p, auto&) { p.mutable_coded(1)->set_sequence(9); }},
      {"coded twice", [](auto& p, auto&) { p.mutable_coded(1)->set_sequence(1); }},
      {"wrong length", [](auto& p, auto&) { p.set_length_bytes(7, 4096); }},
      {"a replicated fragment", [](auto& p, auto&) { p.set_wanted_replicas(7, 2); }},
      {"replicas too", [](auto& p, auto&) {
         p.set_server_count(4, 1);
         p.add_server_indexes(9);
       }}};
  for (const auto& one : cases) {
    const absl::Status status = ImportChanged([&](mlog::ImageRecord& record) {
      if (!record.has_chunk_page()) return;
      mlog::ChunkPage& page = *record.mutable_chunk_page();
      one.second(page, *page.mutable_coded(1)->mutable_layout());
    });
    EXPECT_EQ(status.code(), absl::StatusCode::kDataLoss) << one.first;
  }
}

TEST_F(ShardStripesTest, AnImageThatReservesHandlesInUseOrNeverAllocatedIsRefused) {
  Put("a", {2, 1});
  Reserve(3);  // 5 to 7
  Reserve(3);  // 8 to 10
  const auto import = [&](int which, uint64_t first, uint64_t count) {
    return ImportChanged([&](mlog::ImageRecord& record) {
             if (!record.has_shard_header()) return;
             record.mutable_shard_header()->mutable_reserved(which)->set_first_sequence(first);
             record.mutable_shard_header()->mutable_reserved(which)->set_count(count);
           })
        .code();
  };
  EXPECT_EQ(import(1, 8, 3), absl::StatusCode::kOk);
  EXPECT_EQ(import(0, 4, 3), absl::StatusCode::kDataLoss);
  EXPECT_EQ(import(1, 7, 3), absl::StatusCode::kDataLoss);
  EXPECT_EQ(import(1, 8, 0), absl::StatusCode::kDataLoss);
  EXPECT_EQ(import(1, 8, 4), absl::StatusCode::kDataLoss);
  EXPECT_EQ(import(1, 8, UINT64_MAX), absl::StatusCode::kDataLoss);
}

}  // namespace
}  // namespace ballast::master
