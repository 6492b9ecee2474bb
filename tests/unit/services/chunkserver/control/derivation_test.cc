// SPDX-License-Identifier: Apache-2.0
// Fragments that are computed from a stripe: StripeAssembler, and the copies that use it. In virtual time.
#include "absl/algorithm/container.h"
#include "absl/strings/str_cat.h"
#include "services/chunkserver/control/copies/chunk_copier.h"
#include "services/chunkserver/core/command_queue.h"
#include "tests/support/coded_chunk.h"
#include "tests/support/status_matchers.h"
#include "tests/unit/services/chunkserver/control/fake_sources.h"
#include "tests/unit/services/chunkserver/store/store_fixture.h"

namespace ballast::chunkserver {
namespace {

using ::ballast::testing::FragmentsOf;
using ::ballast::testing::HasReason;
using ::ballast::testing::LossPatterns;

class DerivationTest : public ::testing::Test {
 protected:
  DerivationTest() {
    EXPECT_OK(FormatFolder(fs_, kFolder, kCluster, kServer));
    store_ = OpenStore(fs_).value();
    copier_ = std::make_unique<ChunkCopier>(
        *store_, [this](Task task) { disk_->Post(std::move(task)); }, sources_, *timers_, world_,
        ChunkCopierOptions());
  }
  void TearDown() override {
    EXPECT_EQ(copier_->running(), 0u);
    EXPECT_TRUE(fs_.List("/cs/staging")->empty());
    EXPECT_EQ(store_->Usage().incoming_bytes, 0u);
  }

  static std::string AddressOf(uint32_t index) { return absl::StrCat("127.0.0.1:", index + 1); }
  FakeSources::Script& Holder(uint32_t index) { return sources_.scripts[AddressOf(index)]; }
  // Puts each fragment on a sound server. Those in `unlisted` have no replica.
  void Serve(ErasureProfile profile, uint32_t unlisted = 0) {
    stripe_.Clear();
    profile.CopyTo(stripe_);
    stripe_.set_length_bytes(static_cast<uint32_t>(chunk_.size()));
    uint32_t index = 0;
    for (std::string& bytes : FragmentsOf(chunk_, profile)) {
      v1::Stripe::Fragment& fragment = *stripe_.add_fragments();
      fragment.set_handle(1000 + index);
      fragment.set_crc32c(ComputeCrc32c(bytes).value);
      if ((unlisted >> index & 1) == 0) AddReplica(fragment, index);
      Holder(index) = {};
      Holder(index++).data = std::move(bytes);
    }
  }
  static void AddReplica(v1::Stripe::Fragment& fragment, uint32_t holder) {
    v1::ReplicaLocation& replica = *fragment.add_replicas();
    replica.set_address(AddressOf(holder));
    replica.set_server_id(kServer);
  }
  // For a new handle, with the right checksum.
  CopyOrder OrderOf(ErasureProfile profile, uint32_t index) {
    expected_ = FragmentsOf(chunk_, profile)[index];
    CopyOrder order;
    order.handle = handle_ = ChunkHandle(ShardId(1), ++handles_);
    order.length_bytes = static_cast<uint32_t>(expected_.size());
    order.crc32c = ComputeCrc32c(expected_);
    *order.derivation.emplace().mutable_source() = stripe_;
    profile.CopyTo(*order.derivation);
    order.derivation->set_index(index);
    return order;
  }
  CopyResult Derive(CopyOrder order) {
    sources_.opened.clear();
    std::optional<CopyResult> result;
    copier_->Copy(std::move(order), [&](const CopyResult& r) { result = r; });
    EXPECT_TRUE(world_.RunUntilTrue([&] { return result.has_value(); }, absl::Hours(1)));
    EXPECT_TRUE(AllStreamsEnded());
    return result.value();
  }
  bool AllStreamsEnded() {
    return absl::c_all_of(sources_.opened, [](const auto& stream) { return stream->ended; });
  }
  bool IsStored() { return ReadWhole(*store_, handle_).value_or("") == expected_; }
  bool IsAbsent() { return ReasonOf(store_->Stat(handle_).status()) == v1::REASON_CHUNK_NOT_FOUND; }
  void StoreDamaged() {
    ASSERT_OK(WriteChunk(*store_, handle_, expected_));
    ASSERT_OK(fs_.FlipBit(store_->layout().ChunkFile(handle_), kChunkPrefixBytes + 9, 1));
    ASSERT_FALSE(store_->Verify(handle_).ok());
  }
  bool IsDamaged() {
    const auto facts = store_->LookFor(handle_);
    return facts.ok() && facts->state == ReplicaState::kCorrupt;
  }

  std::string chunk_ = ::ballast::testing::SeededBytes(MiB(1) + 333);
  ::ballast::testing::SimScheduler world_{1};
  ::ballast::testing::MemFileSystem fs_;
  std::unique_ptr<ChunkStore> store_;
  std::unique_ptr<Executor> disk_ = world_.MakeExecutor(absl::Microseconds(200));
  std::unique_ptr<Executor> timers_ = world_.MakeExecutor();
  FakeSources sources_{world_};
  std::unique_ptr<ChunkCopier> copier_;
  v1::Stripe stripe_;
  uint64_t handles_ = 0;
  ChunkHandle handle_;    // of the latest order
  std::string expected_;  // likewise
};

TEST_F(DerivationTest, EveryFragmentIsRebuiltAfterEveryLossOfUpToM) {
  for (const uint32_t lost : LossPatterns({4, 2}, 1, 2)) {
    Serve({4, 2}, lost);
    for (uint32_t index = 0; index < 6; ++index) {
      if ((lost >> index & 1) == 0) continue;
      ASSERT_OK(Derive(OrderOf({4, 2}, index)).status);
      ASSERT_TRUE(IsStored()) << "fragment " << index << ", lost " << lost;
    }
  }
}

TEST_F(DerivationTest, OneLossMoreFailsClearlyAndStoresNothing) {
  Serve({4, 2}, 0b000011);
  Holder(5).messages_max = 0;
  Holder(5).end = absl::UnavailableError("refused");
  const absl::Status status = Derive(OrderOf({4, 2}, 0)).status;
  EXPECT_THAT(status, HasReason(v1::REASON_COPY_FAILED));
  EXPECT_THAT(std::string(status.message()),
              ::testing::HasSubstr("fewer than 4 fragments can be read: refused"));
  EXPECT_TRUE(IsAbsent());
}

TEST_F(DerivationTest, RebuildsRepeatedUntilNoOriginalIsLeftChangeNoByte) {
  Serve({3, 2});
  for (uint32_t index = 0; index < 5; ++index) {
    Holder(index).data.clear();
    CopyOrder order = OrderOf({3, 2}, index);
    order.crc32c.reset();
    ASSERT_OK(Derive(order).status);
    ASSERT_TRUE(IsStored()) << index;
    Holder(index).data = *ReadWhole(*store_, handle_);
  }
}

TEST_F(DerivationTest, ConvertsBetweenLayoutsAlsoFromADegradedStripe) {
  chunk_ = ::ballast::testing::SeededBytes(2 * kBulkPayloadBytesMax + 333);
  const std::tuple<ErasureProfile, uint32_t, ErasureProfile> conversions[] = {
      {{}, 0, {8, 3}},         {{4, 2}, 0, {3, 2}}, {{4, 2}, 0b001010, {2, 1}},
      {{2, 1}, 0b010, {7, 2}}, {{4, 2}, 0b11, {}},  {{3, 2}, 0b00100, {3, 3}}};
  for (const auto& [from, lost, to] : conversions) {
    Serve(from, lost);
    for (uint32_t index = 0; index < to.fragments(); ++index) {
      SCOPED_TRACE(absl::StrCat(from.ToString(), " to ", to.ToString(), ", fragment ", index));
      CopyOrder order = OrderOf(to, index);
      order.crc32c.reset();
      const CopyResult result = Derive(order);
      ASSERT_OK(result.status);
      ASSERT_TRUE(IsStored());
      EXPECT_EQ(result.crc32c, ComputeCrc32c(expected_));
    }
  }
}

TEST_F(DerivationTest, AnInputThatFailsIsAGapAndIsNotAskedAgain) {
  chunk_ = ::ballast::testing::SeededBytes(5 * kBulkPayloadBytesMax);  // two messages a fragment
  using Script = FakeSources::Script;
  for (const auto fault :
       {+[](Script& s) { s.bad_message = 0; }, +[](Script& s) { s.skewed_bytes = kBlockBytes; },
        +[](Script& s) { s.data.resize(kBlockBytes); },
        +[](Script& s) {
          s.messages_max = 0;
          s.message_delay = absl::Seconds(10);
          s.end = absl::DeadlineExceededError("silent");
        }}) {
    Serve({4, 2}, 0b000001);
    fault(Holder(2));
    ASSERT_OK(Derive(OrderOf({4, 2}, 0)).status);
    EXPECT_TRUE(IsStored());
    int asked = 0;
    for (const auto& stream : sources_.opened) {
      asked += stream->request.source.address() == AddressOf(2) ? 1 : 0;
      EXPECT_TRUE(stream->request.stored_only);
      EXPECT_LT(stream->request.timeout, copier_->options().stall_timeout);
    }
    EXPECT_EQ(asked, 1);
  }
}

TEST_F(DerivationTest, TheNextReplicaOfAReplicatedSourceReplacesOneThatFails) {
  Serve({});
  AddReplica(*stripe_.mutable_fragments(0), 1);
  Holder(1) = Holder(0);
  Holder(0).bad_message = 0;
  ASSERT_OK(Derive(OrderOf({4, 2}, 5)).status);
  EXPECT_TRUE(IsStored());
}

TEST_F(DerivationTest, OtherParityIsUsedIfTheFirstIsWrong) {
  Serve({4, 2}, 0b000001);
  Holder(4).data[KiB(200)] ^= 1;  // with block checksums to fit
  ASSERT_OK(Derive(OrderOf({4, 2}, 0)).status);
  EXPECT_TRUE(IsStored());
}

TEST_F(DerivationTest, AWrongResultIsNeverPublished) {
  for (const uint32_t index : {0, 5}) {
    Serve({4, 2}, 1u << index);
    Holder(2).data[KiB(200)] ^= 1;  // with block checksums to fit
    EXPECT_THAT(Derive(OrderOf({4, 2}, index)).status, HasReason(v1::REASON_CHECKSUM_MISMATCH));
    EXPECT_TRUE(IsAbsent());
  }
}

TEST_F(DerivationTest, ATrialDecodeFindsWrongParityAndStoresNothing) {
  for (const bool wrong : {false, true}) {
    Serve({4, 2}, 0b000011);
    Holder(5).data.back() ^= wrong ? 1 : 0;
    CopyOrder order = OrderOf({}, 0);
    order.derivation->set_check_only(true);
    EXPECT_EQ(Derive(order).status.ok(), !wrong);
    EXPECT_TRUE(IsAbsent());
  }
}

TEST_F(DerivationTest, ADamagedFragmentIsReplacedOnlyAfterAGoodTrialRun) {
  Serve({4, 2}, 0b000010);
  const CopyOrder order = OrderOf({4, 2}, 1);
  StoreDamaged();
  Holder(0).data[7] ^= 1;
  EXPECT_THAT(Derive(order).status, HasReason(v1::REASON_CHECKSUM_MISMATCH));
  EXPECT_TRUE(IsDamaged()) << "the result was wrong";
  Holder(0).data.clear();
  Holder(5).data.clear();
  EXPECT_THAT(Derive(order).status, HasReason(v1::REASON_COPY_FAILED));
  EXPECT_TRUE(IsDamaged()) << "too few inputs";
  Serve({4, 2});
  EXPECT_OK(Derive(order).status);
  EXPECT_TRUE(IsStored());
  EXPECT_OK(store_->Verify(handle_));
}

TEST_F(DerivationTest, ASoundChunkUnderTheHandleIsNeverReplaced) {
  Serve({4, 2}, 0b000010);
  const CopyOrder order = OrderOf({4, 2}, 1);
  ASSERT_OK(WriteChunk(*store_, handle_, expected_ = "something else"));
  EXPECT_THAT(Derive(order).status, HasReason(v1::REASON_CHUNK_EXISTS));
  EXPECT_TRUE(IsStored());
}

TEST_F(DerivationTest, CancellingATrialRunEndsEveryStreamAndKeepsTheDamagedFragment) {
  Serve({4, 2}, 0b000010);
  const CopyOrder order = OrderOf({4, 2}, 1);
  StoreDamaged();
  Holder(3).stall_after = 0;
  world_.At(absl::Seconds(1), [&] { copier_->Cancel(); });
  EXPECT_EQ(Derive(order).status.code(), absl::StatusCode::kCancelled);
  EXPECT_EQ(sources_.opened.size(), 4u) << "no further input is tried";
  EXPECT_TRUE(IsDamaged());
}

TEST_F(DerivationTest, AnInputThatNeverEndsFailsTheCopyAndLeavesNothing) {
  Serve({4, 2}, 0b000010);
  Holder(3).stall_after = 0;
  EXPECT_THAT(Derive(OrderOf({4, 2}, 1)).status, HasReason(v1::REASON_COPY_FAILED));
  EXPECT_TRUE(IsAbsent());
}

// The range begins in a fragment that cannot be decoded, and ends in one that is slow.
TEST_F(DerivationTest, AFailedReadReleasesItsBufferOnlyAfterItsSlowestPart) {
  Serve({2, 1}, 0b101);
  Holder(1).message_delay = absl::Seconds(30);
  auto out = std::make_unique<char[]>(200);
  std::optional<absl::Status> result;
  copier_->Assemble(stripe_, {})
      ->Read({}, 0, Holder(0).data.size() - 100, 200, out.get(), [&](absl::Status status) {
        EXPECT_TRUE(AllStreamsEnded());
        out.reset();  // a later write is for AddressSanitizer to find
        result = status;
      });
  world_.RunFor(absl::Seconds(29));
  EXPECT_FALSE(result.has_value());
  world_.RunFor(absl::Minutes(5));
  EXPECT_THAT(result.value(), HasReason(v1::REASON_CHUNK_UNAVAILABLE));
}

TEST_F(DerivationTest, ACommandThatDescribesNoFragmentIsRefused) {
  Serve({4, 2});
  const auto is_refused = [&](void (*spoil)(v1::Command::Derivation&)) {
    const CopyOrder order = OrderOf({3, 2}, 4);
    v1::Command command;
    command.set_command_id(1);
    command.set_handle(handle_.value());
    command.mutable_fence()->set_config_version(1);
    command.mutable_fence()->set_term(1);
    command.mutable_replicate()->set_length_bytes(order.length_bytes);
    spoil(*command.mutable_replicate()->mutable_derivation() = *order.derivation);
    return CommandQueue(CommandLimits(), FenceTable()).Offer(1, command).has_value();
  };
  EXPECT_FALSE(is_refused([](auto&) {}));
  EXPECT_TRUE(is_refused([](auto& d) { d.set_index(5); }));
  EXPECT_TRUE(is_refused([](auto& d) { d.set_index(2); })) << "that one is shorter";
  EXPECT_TRUE(is_refused([](auto& d) { d.set_data_fragments(0); }));
  EXPECT_TRUE(is_refused([](auto& d) { d.clear_source(); }));
  EXPECT_TRUE(is_refused([](auto& d) { d.mutable_source()->add_fragments(); }));
  EXPECT_TRUE(
      is_refused([](auto& d) { d.mutable_source()->mutable_fragments(0)->add_replicas(); }));
  EXPECT_TRUE(is_refused([](auto& d) {
    d.set_is_new(true);
    d.set_check_only(true);
  }));
}

}  // namespace
}  // namespace ballast::chunkserver
