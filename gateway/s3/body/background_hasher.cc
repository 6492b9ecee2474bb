// SPDX-License-Identifier: Apache-2.0
#include "gateway/s3/body/background_hasher.h"

#include <algorithm>
#include <atomic>
#include <string>
#include <thread>
#include <utility>

#include "absl/base/thread_annotations.h"
#include "absl/synchronization/mutex.h"
#include "common/base/byte_units.h"

namespace ballast::s3 {
namespace {

constexpr size_t kRingBytes = MiB(4);
constexpr size_t kSliceBytes = KiB(256);  // copied or hashed between two uses of the lock

std::atomic<int>& FreeHashingThreads() {
  static std::atomic<int> count(std::clamp<int>(std::thread::hardware_concurrency(), 1, 8));
  return count;
}

bool TakeHashingThread() {
  int count = FreeHashingThreads().load();
  return count > 0 && FreeHashingThreads().compare_exchange_strong(count, count - 1);
}

class BackgroundHasher : public Hasher {
 public:
  explicit BackgroundHasher(std::unique_ptr<Hasher> hasher) : hasher_(std::move(hasher)) {}
  ~BackgroundHasher() override { Join(); }

  void Add(absl::string_view bytes) override {
    seen_ += bytes.size();
    if (!thread_.joinable() && seen_ > kSliceBytes && TakeHashingThread()) {
      ring_ = std::make_unique_for_overwrite<char[]>(kRingBytes);
      try {
        thread_ = std::thread([this] { Run(); });
      } catch (const std::system_error&) {  // out of threads: the caller hashes
        ++FreeHashingThreads();
      }
    }
    if (!thread_.joinable()) return hasher_->Add(bytes);
    while (!bytes.empty()) bytes.remove_prefix(Enqueue(bytes));
  }

  std::string Finish() override {
    Join();
    return hasher_->Finish();
  }

 private:
  static size_t SliceAt(uint64_t position, uint64_t available) {
    return std::min({available, kSliceBytes, kRingBytes - position % kRingBytes});
  }
  bool HasSpace() const ABSL_SHARED_LOCKS_REQUIRED(mu_) { return queued_ - hashed_ < kRingBytes; }
  bool HasWork() const ABSL_SHARED_LOCKS_REQUIRED(mu_) { return ended_ || hashed_ < queued_; }

  // Copies a prefix of `bytes` and returns its length.
  size_t Enqueue(absl::string_view bytes) {
    mu_.LockWhen(absl::Condition(this, &BackgroundHasher::HasSpace));
    const uint64_t position = queued_;
    const size_t space = SliceAt(position, kRingBytes - (queued_ - hashed_));
    mu_.Unlock();
    const size_t copied = bytes.copy(&ring_[position % kRingBytes], space);
    absl::MutexLock lock(&mu_);
    queued_ += copied;
    return copied;
  }

  void Run() {
    for (size_t length = 0;;) {
      uint64_t position = 0;
      {
        absl::MutexLock lock(&mu_);
        hashed_ += length;
        mu_.Await(absl::Condition(this, &BackgroundHasher::HasWork));
        position = hashed_;
        length = SliceAt(position, queued_ - hashed_);
      }
      if (length == 0) return;
      hasher_->Add(absl::string_view(&ring_[position % kRingBytes], length));
    }
  }

  void Join() {
    if (!thread_.joinable()) return;
    {
      absl::MutexLock lock(&mu_);
      ended_ = true;
    }
    thread_.join();
    ring_.reset();
    ++FreeHashingThreads();
  }

  const std::unique_ptr<Hasher> hasher_;  // belongs to the thread while there is one
  uint64_t seen_ = 0;
  std::unique_ptr<char[]> ring_;  // holds the bytes from hashed_ to queued_
  absl::Mutex mu_;
  uint64_t queued_ ABSL_GUARDED_BY(mu_) = 0;
  uint64_t hashed_ ABSL_GUARDED_BY(mu_) = 0;
  bool ended_ ABSL_GUARDED_BY(mu_) = false;
  std::thread thread_;
};

}  // namespace

std::unique_ptr<Hasher> InBackground(std::unique_ptr<Hasher> hasher) {
  return std::make_unique<BackgroundHasher>(std::move(hasher));
}

}  // namespace ballast::s3
