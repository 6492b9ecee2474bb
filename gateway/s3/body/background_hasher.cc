// SPDX-License-Identifier: Apache-2.0
#include "gateway/s3/body/background_hasher.h"

#include <pthread.h>

#include <algorithm>
#include <condition_variable>
#include <deque>
#include <mutex>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include "common/base/byte_units.h"
#include "common/env/memory_budget.h"
#include "common/env/optional_thread.h"
#include "gateway/s3/body/md5.h"

namespace ballast::s3 {
namespace {

constexpr size_t kSliceBytes = KiB(128);
constexpr size_t kSlicesPerInputMax = 32;
// Hashing several inputs together takes little longer than hashing one. While there are more inputs than
// threads, the pool therefore waits for so many to have a slice, unless one has a backlog or its caller waits.
constexpr size_t kInputsGathered = 4;
constexpr size_t kBacklogSlices = kSlicesPerInputMax / 2;
constexpr uint64_t kInPlaceBytes = KiB(512);  // shorter inputs are not worth a thread switch

using Slice = std::unique_ptr<char[]>;

// Guarded by the pool's mutex. While slices are queued, the hasher belongs to the pool.
struct HashInput {
  std::unique_ptr<Hasher> hasher;
  std::deque<Slice> slices;  // the first may be in use
  size_t wakes_at = 0;       // slices left when `progressed` is notified
  bool open = false;         // from its first slice until it is drained
  std::condition_variable progressed;
};

// One per process, never destroyed. Few threads, so that concurrent inputs meet in the lanes of one.
class HashPool {
 public:
  static HashPool& Get() {
    static auto* const pool = new HashPool;
    return *pool;
  }

  // Waits for room. Null: the caller hashes in place, and nothing of `input` is queued.
  Slice TakeSlice(HashInput& input) {
    std::unique_lock lock(mu_);
    if (threads_.empty() && !StartThread()) return nullptr;
    if (input.slices.size() >= kSlicesPerInputMax) Await(lock, input, kSlicesPerInputMax * 3 / 4);
    while (taken_ == slices_max_) {
      if (input.slices.empty()) return nullptr;
      Await(lock, input, input.slices.size() / 2);
    }
    ++taken_;
    if (!std::exchange(input.open, true)) ++open_;
    if (unused_.empty()) return std::make_unique_for_overwrite<char[]>(kSliceBytes);
    Slice slice = std::move(unused_.back());
    unused_.pop_back();
    return slice;
  }

  void Queue(HashInput& input, Slice slice) {
    {
      const std::lock_guard lock(mu_);
      input.slices.push_back(std::move(slice));
      if (input.slices.size() == kBacklogSlices) ++urgent_;
      if (input.slices.size() == 1) {
        ready_.push_back(&input);
        if (++active_ > threads_.size() && threads_.size() < threads_max_) StartThread();
      }
      if (!HasWork()) return;
    }
    has_work_.notify_one();
  }

  void Drain(HashInput& input) {
    std::unique_lock lock(mu_);
    if (std::exchange(input.open, false)) --open_;
    Await(lock, input, 0);
  }

  void Return(Slice slice) {
    const std::lock_guard lock(mu_);
    ReturnLocked(std::move(slice));
  }

 private:
  bool StartThread() {
    return TryStartThread(threads_, [this] { Run(); });
  }

  bool HasWork() const {
    return !ready_.empty() &&
           (urgent_ > 0 || open_ <= threads_max_ || active_ >= std::min(open_, kInputsGathered));
  }

  void Await(std::unique_lock<std::mutex>& lock, HashInput& input, size_t slices_left) {
    input.wakes_at = slices_left;
    ++urgent_;
    if (HasWork()) has_work_.notify_one();
    input.progressed.wait(lock, [&] { return input.slices.size() <= slices_left; });
    --urgent_;
  }

  void ReturnLocked(Slice slice) {
    unused_.push_back(std::move(slice));
    if (--taken_ == 0) unused_.resize(std::min(unused_.size(), kSlicesPerInputMax));
  }

  [[noreturn]] void Run() {
    pthread_setname_np(pthread_self(), "hash");
    std::vector<HashInput*> inputs;
    std::vector<const char*> data;
    std::unique_lock lock(mu_);
    while (true) {
      has_work_.wait(lock, [this] { return HasWork(); });
      const size_t share = std::min<size_t>(CeilDiv(active_, threads_.size()), Md5::kLanes);
      inputs.clear();
      data.clear();
      for (; inputs.size() < share && !ready_.empty(); ready_.pop_front()) {
        inputs.push_back(ready_.front());
        data.push_back(ready_.front()->slices.front().get());
      }
      if (!ready_.empty()) has_work_.notify_one();
      lock.unlock();
      Hash(inputs, data);
      lock.lock();
      for (HashInput* const input : inputs) OnHashed(*input);
    }
  }

  static void Hash(const std::vector<HashInput*>& inputs, const std::vector<const char*>& data) {
    std::vector<Md5::Lane> lanes;
    for (size_t i = 0; i < inputs.size(); ++i) {
      if (auto* const md5 = dynamic_cast<Md5*>(inputs[i]->hasher.get())) {
        lanes.push_back({md5, data[i]});
      } else {
        inputs[i]->hasher->Add({data[i], kSliceBytes});
      }
    }
    if (!lanes.empty()) Md5::AddTogether(lanes, kSliceBytes);
  }

  void OnHashed(HashInput& input) {
    if (input.slices.size() == kBacklogSlices) --urgent_;
    ReturnLocked(std::move(input.slices.front()));
    input.slices.pop_front();
    if (input.slices.empty()) {
      --active_;
    } else {
      ready_.push_back(&input);
    }
    if (input.slices.size() == input.wakes_at) input.progressed.notify_one();
  }

  const size_t threads_max_ = std::clamp<size_t>(ProcessCpuCount() / 2, 1, 16);
  const size_t slices_max_ = ProcessMemoryBudget().hash_bytes / kSliceBytes;
  std::mutex mu_;  // guards the rest
  std::condition_variable has_work_;
  std::deque<HashInput*> ready_;  // those with slices that no thread has
  size_t active_ = 0;             // inputs with slices
  size_t open_ = 0;
  size_t urgent_ = 0;  // inputs with a backlog, and callers that wait
  size_t taken_ = 0;   // slices that are being filled or are queued
  std::vector<Slice> unused_;
  std::vector<std::thread> threads_;
};

// The input is cut into slices at fixed offsets, so that each begins at a whole block of MD5.
class BackgroundHasher : public Hasher {
 public:
  BackgroundHasher(std::unique_ptr<Hasher> hasher, uint64_t expected_bytes)
      : in_place_bytes_(expected_bytes > kInPlaceBytes ? 0 : kInPlaceBytes) {
    input_.hasher = std::move(hasher);
  }
  ~BackgroundHasher() override {
    if (seen_ > in_place_bytes_) HashPool::Get().Drain(input_);
    if (slice_ != nullptr) HashPool::Get().Return(std::move(slice_));
  }
  BackgroundHasher(const BackgroundHasher&) = delete;
  BackgroundHasher& operator=(const BackgroundHasher&) = delete;

  void Add(absl::string_view bytes) override {
    while (!bytes.empty()) {
      const size_t filled = seen_ % kSliceBytes;
      const absl::string_view part = bytes.substr(0, kSliceBytes - filled);
      if (filled == 0 && seen_ >= in_place_bytes_) slice_ = HashPool::Get().TakeSlice(input_);
      bytes.remove_prefix(part.size());
      seen_ += part.size();
      if (slice_ == nullptr) {
        input_.hasher->Add(part);
        continue;
      }
      part.copy(slice_.get() + filled, part.size());
      if (seen_ % kSliceBytes == 0) HashPool::Get().Queue(input_, std::exchange(slice_, nullptr));
    }
  }

  std::string Finish() override {
    if (seen_ > in_place_bytes_) HashPool::Get().Drain(input_);
    if (slice_ != nullptr) input_.hasher->Add({slice_.get(), seen_ % kSliceBytes});
    return input_.hasher->Finish();
  }

 private:
  const uint64_t in_place_bytes_;
  HashInput input_;
  uint64_t seen_ = 0;
  Slice slice_;  // being filled; null while a slice is hashed in place
};

}  // namespace

std::unique_ptr<Hasher> InBackground(std::unique_ptr<Hasher> hasher, uint64_t expected_bytes) {
  return std::make_unique<BackgroundHasher>(std::move(hasher), expected_bytes);
}

}  // namespace ballast::s3
