// SPDX-License-Identifier: Apache-2.0
// A RangeFetch whose stream the test drives event by event.
#include "services/chunkserver/control/copies/stripe_assembler.h"

#include <deque>
#include <optional>

#include "common/env/executor.h"
#include "common/types/chunks/blocks.h"
#include "tests/support/coded_chunk.h"
#include "tests/support/status_matchers.h"

namespace ballast::chunkserver {
namespace {

class RangeFetchTest : public ::testing::Test, public ChunkSources {
 protected:
  struct Stream final : SourceStream {
    void Next() override {}
    void Cancel() override { cancelled = true; }
    bool on_idle_connection() const override { return true; }
    SourceRequest request;
    SourceEvents events;
    bool cancelled = false;
  };
  // The range lies in blocks 1 and 2.
  static constexpr uint64_t kOffset = 2 * kBlockBytes - 10;
  static constexpr uint64_t kLength = 30;

  std::shared_ptr<SourceStream> Open(const SourceRequest& request, SourceEvents events) override {
    stream_ = std::make_shared<Stream>();
    stream_->request = request;
    stream_->events = std::move(events);
    return stream_;
  }
  std::shared_ptr<RangeFetch> Start(bool shares = false, uint64_t length = kLength) {
    out_.assign(kLength + 2, '?');
    result_.reset();
    SourceRequest request;
    request.offset_bytes = kOffset;
    request.length_bytes = length;
    const RangeFetch::Output out = shares ? RangeFetch::Output(&shared_) : out_.data() + 1;
    const auto fetch = std::make_shared<RangeFetch>(
        *this, post_, request, out, [this](absl::Status status) { result_ = status; });
    fetch->Start();
    return fetch;
  }
  void Send(uint64_t block, bool damaged = false) {
    const auto bytes = absl::string_view(chunk_).substr(block * kBlockBytes, kBlockBytes);
    const Crc32c crc32c{ComputeCrc32c(bytes).value ^ (damaged ? 1 : 0)};
    stream_->events.on_message({block * kBlockBytes, {crc32c}, {bytes}, nullptr});
    RunPosted();
  }
  void End(const absl::Status& status) {
    std::exchange(stream_->events, {}).on_end(status);
    RunPosted();
  }
  void RunPosted() {
    for (; !posted_.empty(); posted_.pop_front()) std::move(posted_.front())();
  }

  const std::string chunk_ = ::ballast::testing::SeededBytes(4 * kBlockBytes);
  std::deque<Task> posted_;
  const PostBlocking post_ = [this](Task task) { posted_.push_back(std::move(task)); };
  std::shared_ptr<Stream> stream_;
  std::string out_;  // with a byte before and one after the range
  std::shared_ptr<const char> shared_;
  std::optional<absl::Status> result_;
};

TEST_F(RangeFetchTest, CutsItsRangeFromWholeBlocksHoweverTheStreamEnds) {
  for (const absl::Status& end : {absl::OkStatus(), absl::UnavailableError("reset")}) {
    Start();
    Send(1);
    Send(2);
    End(end);
    EXPECT_EQ(result_, absl::OkStatus());
    EXPECT_EQ(out_, "?" + chunk_.substr(kOffset, kLength) + "?");
  }
}

TEST_F(RangeFetchTest, ASharedRangeIsCopiedOnlyIfItArrivesInPiecesAndIsAlwaysVerified) {
  Start(/*shares=*/true, 10);
  Send(1, /*damaged=*/true);
  End(absl::OkStatus());
  EXPECT_TRUE(absl::IsDataLoss(result_.value()));
  EXPECT_EQ(shared_, nullptr);

  Start(/*shares=*/true, 10);
  Send(1);
  End(absl::OkStatus());
  EXPECT_TRUE(shared_.get() == chunk_.data() + kOffset);

  Start(/*shares=*/true);
  Send(1);
  Send(2);
  End(absl::OkStatus());
  EXPECT_EQ(absl::string_view(shared_.get(), kLength), chunk_.substr(kOffset, kLength));
  EXPECT_TRUE(shared_.get() != chunk_.data() + kOffset);
}

TEST_F(RangeFetchTest, DamagedMisplacedAndMissingBlocksAreErrors) {
  const auto code_after = [&](std::optional<uint64_t> second, bool damaged) {
    Start();
    Send(1);
    if (second.has_value()) Send(*second, damaged);
    End(absl::OkStatus());
    return result_.value().code();
  };
  EXPECT_EQ(code_after(2, true), absl::StatusCode::kDataLoss);
  EXPECT_EQ(code_after(3, false), absl::StatusCode::kInternal);
  EXPECT_EQ(code_after(std::nullopt, false), absl::StatusCode::kOutOfRange);
}

TEST_F(RangeFetchTest, KeepsItsBufferUntilAStreamThatWasGivenUpHasEnded) {
  Start()->Cancel();
  EXPECT_TRUE(stream_->cancelled);
  Send(1);
  Send(2);
  EXPECT_FALSE(result_.has_value());
  End(absl::DeadlineExceededError("late"));
  EXPECT_EQ(result_, absl::DeadlineExceededError("late"));
  EXPECT_EQ(out_, std::string(kLength + 2, '?')) << "late data is dropped";
}

TEST_F(RangeFetchTest, ASourceThatSendsTooMuchIsCancelled) {
  Start();
  for (const uint64_t block : {1, 2, 3}) Send(block);
  EXPECT_TRUE(stream_->cancelled);
  End(absl::CancelledError("cancelled"));
  EXPECT_EQ(out_, "?" + chunk_.substr(kOffset, kLength) + "?");
}

TEST_F(RangeFetchTest, ADeadIdleConnectionIsReplacedOnce) {
  Start();
  End(absl::UnavailableError("reset"));
  EXPECT_FALSE(result_.has_value());
  ASSERT_TRUE(stream_->request.new_connection);
  End(absl::UnavailableError("refused"));
  EXPECT_EQ(result_, absl::UnavailableError("refused"));
}

}  // namespace
}  // namespace ballast::chunkserver
