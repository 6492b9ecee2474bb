// SPDX-License-Identifier: Apache-2.0
// Puts of erasure-coded chunks: StripeWrite, and DraftWriter around it.
#include <set>

#include "client/object/object_reader.h"
#include "client/object/transfer_memory.h"
#include "common/env/clock.h"
#include "common/types/chunks/erasure_profile.h"
#include "tests/unit/client/stripe_fixture.h"

namespace ballast::client {
namespace {

using ::ballast::testing::SeededBytes;

// A source that is read like a file. `after_read` may change what was read, or fail.
class HookedSource final : public Source {
 public:
  using Hook = std::function<absl::Status(uint64_t offset, char* out)>;
  HookedSource(absl::string_view bytes, Hook after_read)
      : bytes_(bytes), after_read_(std::move(after_read)) {}

  bool rereadable() const override { return true; }
  std::optional<uint64_t> size_bytes() const override { return bytes_.size(); }
  absl::StatusOr<size_t> ReadAt(uint64_t offset, char* out, size_t bytes,
                                const Cancellation&) override {
    const size_t got = bytes_.copy(out, bytes, offset);
    const absl::Status status = after_read_(offset, out);
    if (!status.ok()) return status;
    return got;
  }

 private:
  const absl::string_view bytes_;
  const Hook after_read_;
};

class StripeWriterTest : public StripeClientTest {
 protected:
  enum class From { kFile, kMemory, kTemporaryFile };
  static constexpr From kEverySource[] = {From::kFile, From::kMemory, From::kTemporaryFile};

  absl::StatusOr<PutResult> PutFrom(From from, absl::string_view bytes,
                                    const PutOptions& put = {}) {
    options_.stream_memory_bytes = from == From::kTemporaryFile ? 0 : memory_bytes_;
    const auto stream = [&](char* out, size_t most) -> absl::StatusOr<size_t> {
      const size_t got = bytes.copy(out, most);
      bytes.remove_prefix(got);
      return got;
    };
    const auto source = from == From::kFile ? MakeStringSource(bytes) : MakeCallbackSource(stream);
    return writer_.Put("k", *source, put, 4096);
  }

  // The servers hold the fragments of `bytes`, and the master has their checksums.
  void ExpectStripe(const v1::ChunkInfo& chunk, absl::string_view bytes, ErasureProfile profile) {
    ASSERT_EQ(ErasureProfile::Of(chunk.stripe()), profile);
    EXPECT_EQ(chunk.crc32c(), ComputeCrc32c(bytes).value);
    int index = 0;
    for (const std::string& expected : ::ballast::testing::FragmentsOf(bytes, profile)) {
      const v1::Stripe::Fragment& fragment = chunk.stripe().fragments(index++);
      std::string stored;
      chunks_.ReadChunk({ChunkHandle(fragment.handle()), fragment.replicas(0), 0, kChunkBytesMax},
                        [&](absl::string_view some) {
                          stored.append(some.data(), some.size());
                          return absl::OkStatus();
                        });
      EXPECT_TRUE(stored == expected) << "fragment " << index - 1;
      EXPECT_EQ(fragment.crc32c(), ComputeCrc32c(expected).value) << "fragment " << index - 1;
    }
  }
  void ExpectNoObjectOrDraft() {
    EXPECT_FALSE(master_.Find("k").has_value());
    EXPECT_EQ(master_.open_drafts(), 0u);
  }

  const std::string bytes_ = SeededBytes(MiB(1) + 4097);
  uint64_t memory_bytes_ = UINT64_MAX;
};

TEST_F(StripeWriterTest, EveryKindOfSourceGivesTheFragmentsOfTheFormat) {
  for (const ErasureProfile profile : {ErasureProfile{2, 1}, {3, 2}, {8, 4}}) {
    master_.SetProfile(profile);
    for (const uint64_t size : {MiB(1), MiB(1) + 1, kCodedChunk - 1}) {
      const std::string bytes = SeededBytes(size, size);
      for (const From from : kEverySource) {
        SCOPED_TRACE(absl::StrCat(profile.ToString(), " ", size, " from ", static_cast<int>(from)));
        ASSERT_OK(PutFrom(from, bytes));
        ExpectStripe(ChunkOf("k"), bytes, profile);
      }
    }
  }
}

TEST_F(StripeWriterTest, AShortLastChunkIsReplicatedAndProgressCountsNoParity) {
  const std::string bytes = SeededBytes(2 * kCodedChunk + MiB(1) - 1);
  for (const From from : kEverySource) {
    Progress progress;
    PutOptions put;
    put.progress = &progress;
    ASSERT_OK_AND_ASSIGN(const PutResult result, PutFrom(from, bytes, put));
    EXPECT_EQ(result.least_replicas, 3u);
    EXPECT_EQ(progress.bytes_done, bytes.size());
    ExpectStripe(ChunkOf("k", 1), bytes.substr(kCodedChunk, kCodedChunk), {4, 2});
    EXPECT_FALSE(ChunkOf("k", 2).has_stripe());
    EXPECT_EQ(ChunkOf("k", 2).replicas_size(), 3);
    EXPECT_TRUE(Holds("k", bytes));
  }
}

TEST_F(StripeWriterTest, AFailedFragmentSendsTheWholeStripeToNewHandles) {
  for (const From from : {From::kFile, From::kMemory}) {
    for (const uint32_t index : {0, 3, 5}) {
      chunks_.Set(HolderOf(index), [](auto& f) { f.dies_in_write_after = KiB(64); });
      ASSERT_OK(PutFrom(from, bytes_));
      const v1::ChunkInfo chunk = ChunkOf("k");
      ExpectStripe(chunk, bytes_, {4, 2});
      EXPECT_EQ(chunk.stripe().fragments(5).replicas(0).server_id(), "s7");
      EXPECT_THAT(master_.allocations().back().avoid_server_ids(),
                  ::testing::ElementsAre(HolderOf(index)))
          << "the servers whose writes were cancelled are not to blame";
      chunks_.Set(HolderOf(index), [](auto& f) { f = {}; });
      health_.Works(HolderOf(index));
    }
  }
  std::set<ChunkHandle> handles;
  for (const ChunkWriteRequest& write : chunks_.writes()) {
    EXPECT_TRUE(handles.insert(write.handle).second);
  }
}

TEST_F(StripeWriterTest, WithoutAServerForEveryFragmentReplicasAreStored) {
  master_.SetServers(6);
  for (const bool full : {false, true}) {
    chunks_.Set("s2", [&](auto& f) {
      f.down = !full;
      f.full = full;
    });
    health_.Works("s2");
    ASSERT_OK(Put("k", bytes_));
    EXPECT_FALSE(ChunkOf("k").has_stripe());
    EXPECT_EQ(ChunkOf("k").replicas_size(), 3);
    EXPECT_TRUE(Holds("k", bytes_));
  }
}

TEST_F(StripeWriterTest, FullDisksEverywhereAreReportedAsSuch) {
  master_.SetServers(6);
  for (uint32_t i = 0; i < 6; ++i) chunks_.Set(HolderOf(i), [](auto& f) { f.full = true; });
  EXPECT_THAT(Put("k", bytes_), HasReason(v1::REASON_NO_SPACE));
  ExpectNoObjectOrDraft();
}

TEST_F(StripeWriterTest, AStripeWhoseServerDiedBeforeItWasSealedIsWrittenAgain) {
  const std::string bytes = SeededBytes(2 * kCodedChunk);
  master_.Inject("SealChunks", {MakeError(v1::REASON_CHUNK_UNAVAILABLE, "gone"), false});
  ASSERT_OK(PutFrom(From::kMemory, bytes));
  EXPECT_EQ(chunks_.writes().size(), 3 * 6u);
  EXPECT_TRUE(Holds("k", bytes));
}

// So parity fits the data, also of a source that changes meanwhile.
TEST_F(StripeWriterTest, EachByteOfTheSourceIsReadOnce) {
  int reads = 0;
  bool begun = false;
  master_.OnCall("BeginWrite", [&] { begun = true; });
  HookedSource source(bytes_, [&](uint64_t offset, char* out) {
    if (begun && offset == 0) *out = static_cast<char>(++reads);
    return absl::OkStatus();
  });
  ASSERT_OK(writer_.Put("k", source, {}, 4096));
  EXPECT_EQ(reads, 1);
  ExpectStripe(ChunkOf("k"), "\1" + bytes_.substr(1), {4, 2});
}

TEST_F(StripeWriterTest, AnErrorOfTheSourceEndsThePutAndBlamesNoServer) {
  const absl::Status error = absl::UnavailableError("the source's disk failed");
  HookedSource source(
      bytes_, [&](uint64_t offset, char*) { return offset > KiB(700) ? error : absl::OkStatus(); });
  EXPECT_EQ(writer_.Put("k", source, {}, 4096).status(), error);
  EXPECT_THAT(chunks_.writes(), ::testing::IsEmpty());
  EXPECT_THAT(health_.ToAvoid(RealClock().SteadyNow()), ::testing::IsEmpty());
  ExpectNoObjectOrDraft();
}

TEST_F(StripeWriterTest, MemoryThatServersDoNotReleaseCountsAndSendsLaterChunksToFiles) {
  const StripeGeometry geometry{{4, 2}, kCodedChunk};
  memory_bytes_ = 2 * (kCodedChunk + 2 * geometry.piece_bytes());  // two chunks with their parity
  options_.puts_in_flight = 1;
  const std::string bytes = SeededBytes(6 * kCodedChunk);
  chunks_.KeepWriteMemory(true);
  ASSERT_OK(PutFrom(From::kMemory, bytes));
  EXPECT_EQ(StreamMemory::in_use_bytes(), memory_bytes_);
  chunks_.KeepWriteMemory(false);
  EXPECT_EQ(StreamMemory::in_use_bytes(), 0u);
  EXPECT_TRUE(Holds("k", bytes));
}

TEST_F(StripeWriterTest, ACopyReadsItsSourceOnceAndMayHaveAnotherLayout) {
  ObjectCopier copier(metadata_, reader_, writer_);
  ASSERT_OK(Put("a", bytes_));
  master_.SetProfile({3, 2});
  ASSERT_OK(copier.Copy("a", "b", {}, 4096));
  uint64_t read_bytes = 0;
  for (const ChunkReadRequest& read : chunks_.reads()) read_bytes += read.length_bytes;
  EXPECT_EQ(read_bytes, bytes_.size());
  ExpectStripe(ChunkOf("b"), bytes_, {3, 2});
  master_.SetProfile({});
  ASSERT_OK(copier.Copy("b", "c", {}, 4096));
  EXPECT_EQ(ChunkOf("c").replicas_size(), 3);
  EXPECT_TRUE(Holds("c", bytes_));
}

}  // namespace
}  // namespace ballast::client
