// SPDX-License-Identifier: Apache-2.0
// Pieces of bundles: their format, the commands that compute them, and reads of content. In virtual time.

#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"
#include "common/base/log.h"
#include "common/types/chunks/stripe.h"
#include "common/types/error.h"
#include "services/chunkserver/control/copies/content_reader.h"
#include "services/chunkserver/control/copies/stripe_assembler.h"
#include "tests/support/coded_chunk.h"
#include "tests/unit/services/chunkserver/control/heartbeater_fixture.h"

namespace ballast::chunkserver {
namespace {

class BundleTest : public HeartbeaterFixture {
 protected:
  BundleTest() { pack_bytes_ = MiB(1); }
  void SetUp() override {
    HeartbeaterFixture::SetUp();
    Serve();
    Configure(OneGroup(1, {"127.0.0.1:7500"}));
  }

  FakeSources::Script& Holder(int index) {
    return sources_.scripts[absl::StrCat("127.0.0.1:", first_ + index)];
  }
  template <typename Part>
  void Place(int index, uint64_t sequence, const std::string& bytes, Part& part) {
    part.set_handle(ChunkHandle(ShardId(1), sequence).value());
    part.set_crc32c(ComputeCrc32c(bytes).value);
    part.clear_replicas();
    part.add_replicas()->set_address(absl::StrCat("127.0.0.1:", first_ + index));
    part.mutable_replicas(0)->set_server_id(kServer);
    Holder(index).data = bytes;
  }
  // With new handles and servers.
  void Form(const std::vector<std::string>& members, int parity) {
    if (!bundle_.pieces().empty()) first_ += 16;
    bundle_.Clear();
    const auto count = static_cast<int>(members.size());
    bundle_.set_data_fragments(count);
    bundle_.set_parity_fragments(parity);
    std::vector<uint32_t> inputs;
    std::vector<const char*> data;
    uint32_t longest = 0;
    for (int i = 0; i < count; ++i) {
      v1::Bundle::Piece& piece = *bundle_.add_pieces();
      piece.set_length_bytes(static_cast<uint32_t>(members[i].size()));
      Place(i, first_ + i, members[i], piece);
      longest = std::max(longest, piece.length_bytes());
      inputs.push_back(i);
      data.push_back(members[i].data());
    }
    for (int i = 0; i < parity; ++i) {
      v1::Bundle::Piece& piece = *bundle_.add_pieces();
      piece.set_handle(ChunkHandle(ShardId(1), first_ + 8 + i).value());
      piece.set_length_bytes(BundleParityBytes(count, longest));
      Place(count + i, first_ + 8 + i, ComputeBundlePiece(bundle_, count + i, inputs, data), piece);
    }
  }
  void FormWithout(uint32_t lost, size_t longest = 70'001) {
    Form({RandomBytes(longest, 1), "x", RandomBytes(5000, 2), RandomBytes(longest - 1, 3)}, 2);
    for (int i = 0; i < 6; ++i) {
      if ((lost >> i & 1) != 0) bundle_.mutable_pieces(i)->clear_replicas();
    }
  }
  // As if it had been damaged before its checksum was taken.
  void FalsifyParity(int index) {
    Holder(index).data[70'000] ^= 1;
    bundle_.mutable_pieces(index)->set_crc32c(ComputeCrc32c(Holder(index).data).value);
  }
  ChunkHandle HandleOf(int index) const { return ChunkHandle(bundle_.pieces(index).handle()); }
  v1::Command Derive(int index, bool is_new = false, bool check_only = false) {
    v1::Command command = Delete(++commands_, HandleOf(index), 5);
    v1::Command::Replicate& order = *command.mutable_replicate();
    order.set_length_bytes(bundle_.pieces(index).length_bytes());
    order.set_crc32c(is_new ? 0 : bundle_.pieces(index).crc32c());
    order.set_traffic(v1::TRAFFIC_CLASS_REPAIR);
    v1::Command::Derivation& derivation = *order.mutable_derivation();
    *derivation.mutable_bundle() = bundle_;
    derivation.mutable_bundle()->mutable_pieces(index)->set_crc32c(order.crc32c());
    derivation.set_index(index);
    derivation.set_is_new(is_new);
    derivation.set_check_only(check_only);
    return command;
  }
  void Send(const v1::Command& command) {
    v1::HeartbeatReply reply;
    *reply.add_commands() = command;
    streams_.last().events.on_reply(reply);
  }
  v1::CommandResult Execute(const v1::Command& command) {
    Send(command);
    world_.RunFor(absl::Seconds(1));
    const std::vector<v1::CommandResult> results = Results();
    EXPECT_EQ(results.size(), commands_);
    return results.at(commands_ - 1);
  }
  bool IsStored(int index) {
    return ReadWhole(*store_, HandleOf(index)).value_or("") == Holder(index).data;
  }

  // Returns the content, of which one frame does not shrink.
  static std::string Compress(size_t bytes, std::string& stored, v1::ByteFacts& facts) {
    std::string content =
        RandomBytes(kFrameContentBytes, 4) + absl::BytesToHexString(RandomBytes(bytes / 2, 5));
    stored = content;
    facts.set_crc32c(CompressChunk(stored).value().content_crc32c.value);
    facts.set_length_bytes(static_cast<uint32_t>(content.size()));
    return content;
  }
  absl::StatusOr<std::string> ReadContentOf(const v1::Stripe& stripe, uint64_t offset,
                                            uint64_t bytes) {
    std::string out(bytes, '\0');
    std::optional<absl::Status> result;
    std::make_shared<ContentReader>(*copier_, stripe, StripeAssembler::Options())
        ->Read(offset, bytes, out.data(), [&](const absl::Status& status) { result = status; });
    EXPECT_TRUE(world_.RunUntilTrue([&] { return result.has_value(); }, absl::Minutes(1)));
    RETURN_IF_ERROR(result.value());
    return out;
  }
  void ExpectRanges(const v1::Stripe& stripe, const std::string& content) {
    for (const size_t offset : {size_t{0}, size_t{kBlockBytes}, content.size() - 1}) {
      for (const size_t bytes : {1, 1 << 20}) {
        const std::string wanted = content.substr(offset, bytes);
        EXPECT_TRUE(ReadContentOf(stripe, offset, wanted.size()).value() == wanted)
            << offset << " " << bytes;
      }
    }
  }

  v1::Bundle bundle_;
  int first_ = 1;
  uint64_t commands_ = 0;
};

TEST(BundleFormatTest, TheDocumentedExampleIsRight) {
  const std::string parity = absl::HexStringToBytes(
      "7b01000000000007000100000052d016a0020000000000070001000000a62346b3"
      "050000000000070002020201424c5354424e444ca5cc658d");
  const v1::Bundle bundle = ParseBundleTrailer(ChunkHandle(ShardId(7), 5), parity).value();
  EXPECT_EQ(ComputeBundlePiece(bundle, 2, {0, 1}, {"\x01", "\x02"}), parity);
}

TEST_F(BundleTest, ParityHasKnownBytesAndAnyChangeOfItsTrailerIsRefused) {
  Form({"hello", "abc"}, 1);
  const std::string parity = Holder(2).data;
  EXPECT_EQ(absl::BytesToHexString(parity),
            "e0691736b9"
            "0100000000000100050000004cbb719a"
            "020000000000010003000000b73f4b36"
            "090000000000010002010201"
            "424c5354424e444c"
            "8f285426");
  EXPECT_TRUE(ParseBundleTrailer(HandleOf(2), parity).has_value());
  EXPECT_FALSE(ParseBundleTrailer(ChunkHandle(HandleOf(2).value() + 1), parity).has_value());
  for (size_t at = 5; at < parity.size(); ++at) {
    std::string changed = parity;
    changed[at] ^= 1;
    EXPECT_FALSE(ParseBundleTrailer(HandleOf(2), changed).has_value()) << at;
    EXPECT_FALSE(ParseBundleTrailer(HandleOf(2), parity.substr(at - 4)).has_value()) << at;
  }
}

TEST_F(BundleTest, EveryPieceIsRebuiltAndReadBackAfterEveryLossOfTwo) {
  for (const uint32_t lost : ::ballast::testing::LossPatterns({4, 2}, 2, 2)) {
    FormWithout(lost);
    for (int i = 0; i < 6; ++i) {
      if ((lost >> i & 1) == 0) continue;
      ASSERT_EQ(Execute(Derive(i)).text(), "");
      EXPECT_TRUE(IsStored(i)) << i << " of " << lost;
      EXPECT_TRUE(store_->PlaceOf(HandleOf(i)).packed());
      EXPECT_EQ(store_->Stat(HandleOf(i))->state, ReplicaState::kVerified);
    }
  }
}

TEST_F(BundleTest, NewParityReportsItsChecksumAndALabelReadReturnsItsTrailer) {
  for (const size_t longest : {size_t{6000}, size_t{kCodedChunkBytesMin - 1}}) {
    FormWithout(0b110000, longest);
    EXPECT_EQ(Execute(Derive(5, true, true)).crc32c(), bundle_.pieces(5).crc32c());
    EXPECT_FALSE(store_->Stat(HandleOf(5)).ok());
    EXPECT_EQ(Execute(Derive(5, true)).crc32c(), bundle_.pieces(5).crc32c());
    EXPECT_TRUE(IsStored(5));
    v1::Command read = Delete(++commands_, HandleOf(5), 5);
    read.mutable_label();
    for (v1::Bundle::Piece& piece : *bundle_.mutable_pieces()) piece.clear_replicas();
    bundle_.mutable_pieces(4)->clear_crc32c();
    EXPECT_EQ(Execute(read).bundle().SerializeAsString(), bundle_.SerializeAsString());
  }
}

TEST_F(BundleTest, NewParityIsComputedOnlyFromIntactMembers) {
  FormWithout(0b100000);
  Holder(2).data[7] ^= 1;
  EXPECT_EQ(Execute(Derive(5, true)).reason(), uint32_t{v1::REASON_COPY_FAILED});
  EXPECT_FALSE(store_->Stat(HandleOf(5)).ok());
}

TEST_F(BundleTest, AMemberThatIsDeletedWhileItsBundleFormsCausesNoWarning) {
  const auto warns = [&](const v1::Command& command) {
    ::testing::internal::CaptureStderr();
    EXPECT_EQ(Execute(command).reason(), uint32_t{v1::REASON_COPY_FAILED});
    return ::testing::internal::GetCapturedStderr().find("W chunk_copier.failed") !=
           std::string::npos;
  };
  SetLogLevel(LogLevel::kInfo);
  FormWithout(0b110000);
  Holder(2).messages_max = 0;
  Holder(2).end = MakeError(v1::REASON_CHUNK_NOT_FOUND, "deleted");
  EXPECT_FALSE(warns(Derive(5, true)));
  EXPECT_FALSE(warns(Derive(5, false, true)));
  EXPECT_TRUE(warns(Derive(5))) << "a rebuild";
  Holder(2).end = absl::UnavailableError("connection refused");
  EXPECT_TRUE(warns(Derive(5, true)));
}

TEST_F(BundleTest, ARebuildAvoidsWrongParityAndStoresNoWrongResult) {
  FormWithout(0b000001);
  FalsifyParity(4);
  FalsifyParity(5);
  EXPECT_EQ(Execute(Derive(0)).reason(), uint32_t{v1::REASON_CHECKSUM_MISMATCH});
  EXPECT_FALSE(store_->Stat(HandleOf(0)).ok());
  FalsifyParity(5);
  EXPECT_EQ(Execute(Derive(0)).text(), "");
  EXPECT_TRUE(IsStored(0));
}

TEST_F(BundleTest, ACheckTellsWrongParityFromAnUnreadablePiece) {
  FormWithout(0b000011);
  EXPECT_EQ(Execute(Derive(0, false, true)).text(), "");
  FalsifyParity(5);
  EXPECT_EQ(Execute(Derive(0, false, true)).reason(), uint32_t{v1::REASON_CHECKSUM_MISMATCH});
  Holder(2).bad_message = 0;
  EXPECT_EQ(Execute(Derive(0, false, true)).reason(), uint32_t{v1::REASON_COPY_FAILED});
  EXPECT_EQ(store_->Usage().chunk_count, 0u);
}

TEST_F(BundleTest, ADerivationOfNoValidPieceIsRefused) {
  FormWithout(0);
  using Derivation = v1::Command::Derivation;
  for (const auto spoil :
       {+[](Derivation& d) { d.set_index(6); }, +[](Derivation& d) { d.set_index(5); },
        +[](Derivation& d) { d.mutable_bundle()->clear_pieces(); },
        +[](Derivation& d) { d.mutable_bundle()->mutable_pieces(1)->set_length_bytes(80'000); },
        +[](Derivation& d) { d.mutable_bundle()->mutable_pieces(1)->add_replicas(); }}) {
    v1::Command command = Derive(4);
    spoil(*command.mutable_replicate()->mutable_derivation());
    EXPECT_EQ(static_cast<absl::StatusCode>(Execute(command).code()),
              absl::StatusCode::kInvalidArgument);
  }
}

TEST_F(BundleTest, ManyDerivationsRunAtOnceAndShareTheirWrites) {
  for (int i = 0; i < 64; ++i) {
    FormWithout(0b000001, 6000);
    Holder(1).message_delay = absl::Seconds(1);
    Send(Derive(0));
  }
  world_.RunFor(absl::Milliseconds(900));
  EXPECT_EQ(copier_->running(), 32u);
  const uint64_t before = fs_.operations();
  world_.RunFor(absl::Seconds(10));
  EXPECT_EQ(store_->Usage().chunk_count, 64u);
  // Alone, each takes two writes and a sync, and reading back takes another sync on this file system.
  EXPECT_LT(fs_.operations() - before, 3 * 64u);
}

TEST_F(BundleTest, MemoryLimitsTheDerivationsThatRun) {
  CommandQueue queue({.small_copies_max = 32, .small_copy_bytes_max = MiB(1)}, FenceTable());
  for (int i = 0; i < 5; ++i) {
    FormWithout(0);
    ASSERT_FALSE(queue.Offer(1, Derive(0)).has_value());
  }
  queue.OnFencesDurable(queue.fences().version());
  std::vector<QueuedCommand> running;
  while (const auto next = queue.TakeNext()) running.push_back(next->queued);
  ASSERT_EQ(running.size(), 3u);
  queue.Finish(running[0]);
  EXPECT_TRUE(queue.TakeNext().has_value());
}

TEST_F(BundleTest, ACompressedMemberIsDecodedOnceIfItsHolderIsDamaged) {
  std::string stored;
  v1::ByteFacts facts;
  const std::string content = Compress(300'000, stored, facts);
  Form({"other", stored}, 1);
  v1::Stripe stripe = DescribeMissingPiece(bundle_, 1);
  *stripe.mutable_content() = facts;
  Place(1, 2, stored, *stripe.mutable_fragments(0));
  ExpectRanges(stripe, content);
  Holder(1).bad_message = 0;
  ExpectRanges(stripe, content);
  sources_.opened.clear();
  ASSERT_OK(ReadContentOf(stripe, 0, content.size()).status());
  EXPECT_EQ(sources_.opened.size(), 3u);
  stripe.mutable_content()->set_length_bytes(1);
  EXPECT_TRUE(absl::IsDataLoss(ReadContentOf(stripe, 0, 1).status()));
}

TEST_F(BundleTest, ADoubtedHolderIsAskedOnlyIfDecodingFails) {
  Form({"hello", "abc"}, 1);
  v1::Stripe stripe = DescribeMissingPiece(bundle_, 0);
  Place(0, 1, "hello", *stripe.mutable_fragments(0));
  stripe.mutable_fragments(0)->mutable_replicas(0)->set_server_index(7);
  stripe.add_doubted_servers(7);
  Holder(0).stall_after = 0;
  EXPECT_EQ(ReadContentOf(stripe, 1, 4).value(), "ello");
  Holder(0).stall_after = SIZE_MAX;
  Holder(1).bad_message = 0;
  EXPECT_EQ(ReadContentOf(stripe, 1, 4).value(), "ello");
}

TEST_F(BundleTest, ACompressedStripeIsReadDespiteALostFragmentAndWrongParity) {
  std::string stored;
  v1::Stripe stripe;
  const std::string content = Compress(2'000'002, stored, *stripe.mutable_content());
  ErasureProfile{4, 2}.CopyTo(stripe);
  stripe.set_length_bytes(static_cast<uint32_t>(stored.size()));
  const std::vector<std::string> fragments = ::ballast::testing::FragmentsOf(stored, {4, 2});
  for (int i = 0; i < 6; ++i) Place(i, i + 1, fragments[i], *stripe.add_fragments());
  stripe.mutable_fragments(0)->clear_replicas();
  Holder(4).data[9] ^= 1;
  ExpectRanges(stripe, content);
  Holder(5).data[9] ^= 1;
  EXPECT_TRUE(absl::IsDataLoss(ReadContentOf(stripe, 0, 1).status()));
}

}  // namespace
}  // namespace ballast::chunkserver
