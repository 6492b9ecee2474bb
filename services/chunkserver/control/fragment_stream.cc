// SPDX-License-Identifier: Apache-2.0
#include "services/chunkserver/control/fragment_stream.h"

#include <algorithm>
#include <utility>

#include "common/types/blocks.h"

namespace ballast::chunkserver {
namespace {

// Its events run on the blocking pool. One piece of work is active at a time.
class FragmentStream final : public SourceStream,
                             public std::enable_shared_from_this<FragmentStream> {
 public:
  FragmentStream(std::shared_ptr<StripeAssembler> assembler, ErasureProfile profile, uint32_t index,
                 uint64_t message_bytes, PostBlocking post_blocking, SourceEvents events)
      : assembler_(std::move(assembler)),
        profile_(profile),
        index_(index),
        length_bytes_(StripeGeometry{profile, assembler_->chunk_bytes()}.FragmentBytes(index)),
        message_bytes_(message_bytes),
        post_blocking_(std::move(post_blocking)),
        events_(std::move(events)) {}

  void Next() override {
    absl::MutexLock lock(&mu_);
    wanted_ = true;
    Schedule();
  }

  void Cancel() override {
    absl::MutexLock lock(&mu_);
    if (!failure_.ok() || ended_) return;
    failure_ = absl::CancelledError("cancelled");
    assembler_->Cancel();
    Schedule();
  }

  bool on_idle_connection() const override { return false; }

 private:
  void Schedule() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_) {
    if (busy_ || ended_ || (!wanted_ && failure_.ok())) return;
    busy_ = true;
    wanted_ = false;
    ended_ = !failure_.ok() || offset_ == length_bytes_;
    post_blocking_([self = shared_from_this(), ends = ended_, status = failure_] {
      ends ? std::exchange(self->events_, {}).on_end(status) : self->Produce();
    });
  }

  void Produce() {
    const uint64_t bytes = std::min(message_bytes_, length_bytes_ - offset_);
    const std::shared_ptr<char[]> data(new char[bytes]);
    assembler_->Read(profile_, index_, offset_, bytes, data.get(),
                     [self = shared_from_this(), data, bytes](const absl::Status& status) {
                       if (status.ok()) self->Deliver(data, bytes);
                       absl::MutexLock lock(&self->mu_);
                       self->failure_.Update(status);
                       self->busy_ = false;
                       self->Schedule();
                     });
  }

  void Deliver(const std::shared_ptr<char[]>& data, uint64_t bytes) {
    SourceMessage message{offset_, {}, {absl::string_view(data.get(), bytes)}, data};
    for (uint64_t at = 0; at < bytes; at += kBlockBytes) {
      message.blocks.push_back(ComputeCrc32c(message.pieces.front().substr(at, kBlockBytes)));
    }
    offset_ += bytes;
    events_.on_message(std::move(message));
  }

  const std::shared_ptr<StripeAssembler> assembler_;
  const ErasureProfile profile_;
  const uint32_t index_;
  const uint64_t length_bytes_;
  const uint64_t message_bytes_;
  const PostBlocking post_blocking_;
  SourceEvents events_;  // these two belong to the active work
  uint64_t offset_ = 0;

  absl::Mutex mu_;
  bool wanted_ ABSL_GUARDED_BY(mu_) = false;
  bool busy_ ABSL_GUARDED_BY(mu_) = false;
  bool ended_ ABSL_GUARDED_BY(mu_) = false;
  absl::Status failure_ ABSL_GUARDED_BY(mu_);
};

}  // namespace

std::shared_ptr<SourceStream> StreamFragment(std::shared_ptr<StripeAssembler> assembler,
                                             ErasureProfile profile, uint32_t index,
                                             uint64_t message_bytes, PostBlocking post_blocking,
                                             SourceEvents events) {
  return std::make_shared<FragmentStream>(std::move(assembler), profile, index, message_bytes,
                                          std::move(post_blocking), std::move(events));
}

}  // namespace ballast::chunkserver
