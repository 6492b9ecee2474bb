// SPDX-License-Identifier: Apache-2.0
// Gets of erasure-coded chunks.
#include <algorithm>

#include "tests/unit/client/stripe_fixture.h"

namespace ballast::client {
namespace {

using ::ballast::testing::LossPatterns;
using ::testing::HasSubstr;

// Takes whole chunks, as a file does. For objects of one chunk, which one thread reads.
class OneChunkSink final : public Sink {
 public:
  bool unordered() const override { return true; }
  absl::Status WriteAt(uint64_t offset, absl::string_view some) override {
    bytes.resize(std::max(bytes.size(), offset + some.size()));
    some.copy(bytes.data() + offset, some.size());
    return absl::OkStatus();
  }
  std::string bytes;
};

class StripeReaderTest : public StripeClientTest {
 protected:
  static constexpr uint64_t kPiece = KiB(260);  // of bytes_ in 4+2

  StripeReaderTest() { EXPECT_OK(Put("k", bytes_)); }

  // Exactly the servers of these fragments are down, and the client knows of no failure.
  void Lose(uint32_t fragments) {
    for (uint32_t i = 0; i < 12; ++i) {
      chunks_.Set(HolderOf(i), [&](auto& f) {
        f = {};
        f.down = fragments >> i & 1;
      });
      health_.Works(HolderOf(i));
    }
  }
  void Unlist(int fragment) {
    master_.ChangeChunks("k", [&](v1::ChunkInfo& chunk) {
      chunk.mutable_stripe()->mutable_fragments(fragment)->clear_replicas();
    });
  }
  absl::Status ReadWhole(const std::string& expected) {
    OneChunkSink sink;
    const absl::Status status = reader_.Get("k", sink, {}).status();
    EXPECT_TRUE(!status.ok() || sink.bytes == expected) << "wrong bytes were accepted";
    return status;
  }
  absl::Status ReadWhole() { return ReadWhole(bytes_); }

  const std::string bytes_ = ::ballast::testing::SeededBytes(MiB(1) + 777);
};

TEST_F(StripeReaderTest, AHealthyReadFetchesEachByteOnceAndNoParity) {
  ASSERT_OK(ReadWhole());
  uint64_t read_bytes = 0;
  for (const ChunkReadRequest& read : chunks_.reads()) {
    EXPECT_LT(read.replica.server_index(), 5u);
    EXPECT_TRUE(read.stored_only);
    read_bytes += read.length_bytes;
  }
  EXPECT_EQ(read_bytes, bytes_.size());
}

TEST_F(StripeReaderTest, EveryLossOfUpToMFragmentsIsReadWithoutWaiting) {
  for (const ErasureProfile profile : {ErasureProfile{2, 1}, {3, 3}, {4, 2}, {8, 2}}) {
    Lose(0);
    master_.SetProfile(profile);
    ASSERT_OK(Put("k", bytes_));
    for (const uint32_t lost : LossPatterns(profile, 1, profile.parity)) {
      SCOPED_TRACE(absl::StrCat(profile.ToString(), ", lost ", lost));
      Lose(lost);
      ASSERT_OK(ReadWhole());
      ASSERT_TRUE(Holds("k", bytes_)) << "in pieces, and with the failures known";
    }
  }
  EXPECT_EQ(pacer_.waited(), absl::ZeroDuration());
}

TEST_F(StripeReaderTest, OneLossMoreIsAnErrorThatSaysHowManyFragmentsAreLeft) {
  for (const uint32_t lost : LossPatterns({4, 2}, 3, 3)) {
    Lose(lost);
    const absl::Status status = ReadWhole();
    EXPECT_THAT(status, HasReason(v1::REASON_CHUNK_UNAVAILABLE)) << lost;
    EXPECT_THAT(std::string(status.message()),
                HasSubstr("only 3 of 6 fragments can be read, and 4 are needed"));
  }
}

TEST_F(StripeReaderTest, RangesAtAndBesideFragmentBoundariesAreExactAlsoWhenDecoded) {
  const uint64_t padding = bytes_.size() - 3 * kPiece;  // from here on, in the last data fragment
  for (const uint32_t lost : {0b000000, 0b000011, 0b001001, 0b011000}) {
    Lose(lost);
    for (const uint64_t offset : {uint64_t{0}, padding - 1, padding, kPiece - 1, kPiece, kPiece + 1,
                                  3 * kPiece - 1, 3 * kPiece, bytes_.size() - 1}) {
      for (const uint64_t length : {uint64_t{1}, uint64_t{2}, kPiece, kPiece + 1}) {
        GetOptions get;
        get.offset_bytes = offset;
        get.length_bytes = length;
        ASSERT_OK_AND_ASSIGN(const std::string read, Get("k", get));
        ASSERT_TRUE(read == bytes_.substr(offset, length))
            << lost << " " << offset << " " << length;
      }
    }
  }
}

TEST_F(StripeReaderTest, ADegradedChunkInOnePieceFetchesKFragmentsOnceEach) {
  options_.widen_pieces = true;
  for (const uint64_t size : {MiB(1), MiB(1) + 777}) {  // without and with padding
    const std::string bytes = ::ballast::testing::SeededBytes(size, size);
    for (const uint32_t lost : LossPatterns({4, 2}, 1, 2)) {
      SCOPED_TRACE(absl::StrCat(size, " bytes, lost ", lost));
      ASSERT_OK(Put("k", bytes));
      for (int i = 0; i < 6; ++i) {
        if (lost >> i & 1) Unlist(i);
      }
      const size_t before = chunks_.reads().size();
      ASSERT_TRUE(Holds("k", bytes));
      EXPECT_EQ(chunks_.reads().size(), before + 4);
    }
  }
}

TEST_F(StripeReaderTest, ADegradedChunkInOnePieceSurvivesAnInputThatFails) {
  options_.widen_pieces = true;
  Unlist(1);
  for (const uint32_t index : {0, 3, 4}) {
    Lose(0);
    chunks_.Set(HolderOf(index), [](auto& f) { f.dies_in_read_after = KiB(64); });
    EXPECT_TRUE(Holds("k", bytes_)) << index;
    Lose(0);
    chunks_.Set(HolderOf(index), [](auto& f) { f.wrong_bytes = true; });
    EXPECT_TRUE(Holds("k", bytes_)) << index;
  }
}

TEST_F(StripeReaderTest, ADegradedRangeFetchesOnlyThatRangeOnceItsFragmentWasVerified) {
  Unlist(1);
  GetOptions get;
  get.offset_bytes = kPiece + 5000;
  get.length_bytes = 100;
  EXPECT_THAT(Get("k", get), ::ballast::testing::IsOkAndHolds(bytes_.substr(kPiece + 5000, 100)));
  EXPECT_THAT(Get("k", get), ::ballast::testing::IsOkAndHolds(bytes_.substr(kPiece + 5000, 100)));
  const std::vector<ChunkReadRequest> reads = chunks_.reads();
  ASSERT_GE(reads.size(), 8u);
  EXPECT_EQ(reads.front().length_bytes, kPiece);
  for (const ChunkReadRequest& read : absl::MakeConstSpan(reads).subspan(4)) {
    EXPECT_EQ(read.offset_bytes, 5000u);
    EXPECT_EQ(read.length_bytes, 100u);
  }
}

TEST_F(StripeReaderTest, ServersThatDieWithinALongFragmentAreReplacedWhereTheyStopped) {
  const std::string bytes = ::ballast::testing::SeededBytes(MiB(5) + 1);
  options_.chunk_bytes = MiB(8);
  master_.SetProfile({2, 2});
  ASSERT_OK(Put("k", bytes));
  chunks_.Set(HolderOf(0), [](auto& f) { f.dies_in_read_after = KiB(192); });
  chunks_.Set(HolderOf(2), [](auto& f) { f.dies_in_read_after = KiB(960); });
  EXPECT_OK(ReadWhole(bytes));
  EXPECT_EQ(pacer_.waited(), absl::ZeroDuration());
}

TEST_F(StripeReaderTest, ADamagedFragmentIsDecodedAndReportedUnderItsOwnHandle) {
  using Faults = FakeChunks::Faults;
  const uint64_t handle = ChunkOf("k").stripe().fragments(3).handle();
  for (const auto damage : {&Faults::corrupt, &Faults::wrong_bytes, &Faults::too_short}) {
    Lose(0);
    const size_t before = master_.reports().size();
    chunks_.Set(HolderOf(3), [&](Faults& f) { f.*damage = true; });
    EXPECT_OK(ReadWhole());
    ASSERT_EQ(master_.reports().size(), before + 1);
    const v1::ReportBadReplicaRequest report = master_.reports().back();
    EXPECT_EQ(report.handle(), handle);
    EXPECT_EQ(report.server_id(), HolderOf(3));
    EXPECT_EQ(report.problem(), v1::ReportBadReplicaRequest::PROBLEM_CHECKSUM);
  }
}

TEST_F(StripeReaderTest, ADamagedInputOfADecodeIsAGap) {
  Unlist(0);
  chunks_.Set(HolderOf(4), [](auto& f) { f.corrupt = true; });
  EXPECT_OK(ReadWhole());
  chunks_.Set(HolderOf(5), [](auto& f) { f.corrupt = true; });
  EXPECT_THAT(ReadWhole(), HasReason(v1::REASON_CHECKSUM_MISMATCH));
}

// As after a faulty encoder: the parity has the checksum that the master knows.
TEST_F(StripeReaderTest, BytesDecodedFromWrongParityAreRefused) {
  for (const int index : {4, 5}) {
    chunks_.Set(HolderOf(index), [](auto& f) { f.wrong_bytes = true; });
    master_.ChangeChunks("k", [&](v1::ChunkInfo& chunk) {
      chunk.mutable_stripe()->mutable_fragments(index)->set_crc32c(
          ComputeCrc32c(std::string(kPiece, 'X')).value);
    });
  }
  Unlist(1);
  const absl::Status status = ReadWhole();
  EXPECT_THAT(status, HasReason(v1::REASON_CHECKSUM_MISMATCH));
  EXPECT_THAT(std::string(status.message()), HasSubstr("a decoded fragment"));
  EXPECT_THAT(Get("k"), HasReason(v1::REASON_CHECKSUM_MISMATCH));
  options_.widen_pieces = true;
  EXPECT_THAT(Get("k"), HasReason(v1::REASON_CHECKSUM_MISMATCH));
}

TEST_F(StripeReaderTest, SoundFragmentsInTheWrongOrderAreRefused) {
  master_.ChangeChunks("k", [](v1::ChunkInfo& chunk) {
    chunk.mutable_stripe()->mutable_fragments()->SwapElements(0, 1);
  });
  EXPECT_THAT(ReadWhole(), HasReason(v1::REASON_CHECKSUM_MISMATCH));
  EXPECT_THAT(Get("k"), HasReason(v1::REASON_CHECKSUM_MISMATCH));
}

TEST_F(StripeReaderTest, AStripeThatContradictsItsChunkIsNotRead) {
  const v1::Stripe sound = ChunkOf("k").stripe();
  for (const auto spoil : {+[](v1::Stripe& s) { s.mutable_fragments()->RemoveLast(); },
                           +[](v1::Stripe& s) { s.set_length_bytes(MiB(1)); },
                           +[](v1::Stripe& s) { s.set_data_fragments(0); }}) {
    master_.ChangeChunks("k",
                         [&](v1::ChunkInfo& chunk) { spoil(*chunk.mutable_stripe() = sound); });
    EXPECT_THAT(ReadWhole(), StatusIs(absl::StatusCode::kInternal));
  }
  EXPECT_TRUE(chunks_.reads().empty());
}

// The old layout fails in the middle of the chunk, and the master then names the new one.
TEST_F(StripeReaderTest, AReadContinuesInTheLayoutThatAChunkWasConvertedTo) {
  const auto store = [&](ErasureProfile profile) {
    master_.SetProfile(profile);
    EXPECT_OK(Put("k", bytes_));
    return ChunkOf("k");
  };
  const std::pair<ErasureProfile, ErasureProfile> conversions[] = {
      {{}, {4, 2}}, {{4, 2}, {3, 2}}, {{4, 2}, {}}};
  for (const auto& [from, to] : conversions) {
    SCOPED_TRACE(from.ToString() + " to " + to.ToString());
    Lose(0);
    v1::ChunkInfo converted = store(to);
    if (!to.coded()) {  // the replicas are those of the only fragment
      v1::Stripe& stripe = *converted.mutable_stripe();
      to.CopyTo(stripe);
      stripe.set_length_bytes(converted.length_bytes());
      v1::Stripe::Fragment& whole = *stripe.add_fragments();
      whole.set_handle(converted.handle());
      whole.set_crc32c(converted.crc32c());
      whole.mutable_replicas()->Swap(converted.mutable_replicas());
    }
    converted.set_handle(store(from).handle());
    for (uint32_t i = from.coded() ? 1 : 0; i < 6; ++i) {
      chunks_.Set(HolderOf(i), [](auto& f) { f.dies_in_read_after = KiB(64); });
    }
    size_t reads_before = 0;
    master_.OnCall("GetChunks", [&] {
      Lose(0);
      master_.ChangeChunks("k", [&](v1::ChunkInfo& chunk) { chunk = converted; });
      reads_before = chunks_.reads().size();
    });
    ASSERT_OK(ReadWhole());
    ASSERT_GT(reads_before, 0u);
    EXPECT_GT(chunks_.reads().at(reads_before).offset_bytes, 0u) << "it does not begin anew";
  }
}

}  // namespace
}  // namespace ballast::client
