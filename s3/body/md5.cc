// SPDX-License-Identifier: Apache-2.0
#include "s3/body/md5.h"

#include <pthread.h>

#include <algorithm>
#include <bit>
#include <condition_variable>
#include <cstring>
#include <deque>
#include <mutex>
#include <thread>
#include <type_traits>
#include <utility>
#include <vector>

#include "common/base/byte_units.h"
#include "common/base/check.h"
#include "common/env/memory_budget.h"
#include "common/env/optional_thread.h"

namespace ballast::s3 {
namespace {

static_assert(std::endian::native == std::endian::little);

// One word of each lane. It is passed by reference, because its calling convention depends on the target.
using Md5Words = uint32_t __attribute__((vector_size(4 * Md5::kLanes)));

constexpr uint32_t kMd5Sines[64] = {
    0xd76aa478, 0xe8c7b756, 0x242070db, 0xc1bdceee, 0xf57c0faf, 0x4787c62a, 0xa8304613, 0xfd469501,
    0x698098d8, 0x8b44f7af, 0xffff5bb1, 0x895cd7be, 0x6b901122, 0xfd987193, 0xa679438e, 0x49b40821,
    0xf61e2562, 0xc040b340, 0x265e5a51, 0xe9b6c7aa, 0xd62f105d, 0x02441453, 0xd8a1e681, 0xe7d3fbc8,
    0x21e1cde6, 0xc33707d6, 0xf4d50d87, 0x455a14ed, 0xa9e3e905, 0xfcefa3f8, 0x676f02d9, 0x8d2a4c8a,
    0xfffa3942, 0x8771f681, 0x6d9d6122, 0xfde5380c, 0xa4beea44, 0x4bdecfa9, 0xf6bb4b60, 0xbebfbc70,
    0x289b7ec6, 0xeaa127fa, 0xd4ef3085, 0x04881d05, 0xd9d4d039, 0xe6db99e5, 0x1fa27cf8, 0xc4ac5665,
    0xf4292244, 0x432aff97, 0xab9423a7, 0xfc93a039, 0x655b59c3, 0x8f0ccc92, 0xffeff47d, 0x85845dd1,
    0x6fa87e4f, 0xfe2ce6e0, 0xa3014314, 0x4e0811a1, 0xf7537e82, 0xbd3af235, 0x2ad7d2bb, 0xeb86d391};
constexpr int kMd5Shifts[4][4] = {
    {7, 12, 17, 22}, {5, 9, 14, 20}, {4, 11, 16, 23}, {6, 10, 15, 21}};

// Keeps the compiler from reordering a sum so that it waits longer for the previous step.
template <typename Word>
[[gnu::always_inline]] inline void Settle([[maybe_unused]] Word& word) {
  if constexpr (std::is_integral_v<Word>) asm("" : "+r"(word));
}

// Everything that does not depend on b, the result of the previous step, is added first.
template <size_t kStep, typename Word>
[[gnu::always_inline]] inline void Md5Step(Word (&state)[4], const Word (&block)[16]) {
  constexpr size_t kRound = kStep / 16;
  constexpr size_t kIndexes[4] = {kStep, 5 * kStep + 1, 3 * kStep + 5, 7 * kStep};
  constexpr int kShift = kMd5Shifts[kRound][kStep % 4];
  Word& a = state[(64 - kStep) % 4];
  const Word& b = state[(65 - kStep) % 4];
  const Word& c = state[(66 - kStep) % 4];
  const Word& d = state[(67 - kStep) % 4];
  Word sum = a + block[kIndexes[kRound] % 16] + kMd5Sines[kStep];
  if constexpr (kRound == 1) sum += c & ~d;
  Settle(sum);
  if constexpr (kRound == 0) sum += d ^ (b & (c ^ d));
  if constexpr (kRound == 1) sum += b & d;
  if constexpr (kRound == 2) {
    Word earlier = c ^ d;
    Settle(earlier);
    sum += b ^ earlier;
  }
  if constexpr (kRound == 3) sum += c ^ (b | ~d);
  a = b + ((sum << kShift) | (sum >> (32 - kShift)));
}

// The steps of several inputs alternate, so that the processor works on one while the others wait.
template <size_t kStep, typename Word, size_t kInputs>
[[gnu::always_inline]] inline void Md5Steps(Word (&states)[kInputs][4],
                                            const Word (&blocks)[kInputs][16]) {
#pragma GCC unroll 4
  for (size_t i = 0; i < kInputs; ++i) Md5Step<kStep>(states[i], blocks[i]);
}

template <typename Word, size_t kInputs, size_t... kSteps>
[[gnu::always_inline]] inline void Md5Blocks(Word (&states)[kInputs][4],
                                             const Word (&blocks)[kInputs][16],
                                             std::index_sequence<kSteps...> /*steps*/) {
  Word next[kInputs][4];
  std::memcpy(next, states, sizeof next);
  (Md5Steps<kSteps>(next, blocks), ...);
#pragma GCC unroll 16
  for (size_t i = 0; i < 4 * kInputs; ++i) {
    Settle(next[i / 4][i % 4]);
    states[i / 4][i % 4] += next[i / 4][i % 4];
  }
}

using Md5State = std::array<uint32_t, 4>;

template <size_t kInputs>
void HashScalar(Md5State* results, const char* const* data, size_t bytes) {
  uint32_t states[kInputs][4];
  std::memcpy(states, results, sizeof states);
  for (size_t at = 0; at < bytes; at += Md5::kBlockBytes) {
    uint32_t blocks[kInputs][16];
    for (size_t i = 0; i < kInputs; ++i) std::memcpy(blocks[i], data[i] + at, Md5::kBlockBytes);
    asm("" : "+m"(blocks));  // the registers are for the states
    Md5Blocks(states, blocks, std::make_index_sequence<64>());
  }
  std::memcpy(results, states, sizeof states);
}

void HashBlocks(Md5State& state, const char* data, size_t bytes) {
  HashScalar<1>(&state, &data, bytes);
}

// Loads eight words of each lane, and transposes them.
[[gnu::always_inline]] inline void LoadLanes(const char* const* lanes, size_t at, Md5Words* out) {
  Md5Words rows[8];
  Md5Words pairs[8];
#pragma GCC unroll 8
  for (size_t i = 0; i < 8; ++i) std::memcpy(&rows[i], lanes[i] + at, sizeof(Md5Words));
#pragma GCC unroll 4
  for (size_t i = 0; i < 8; i += 2) {
    pairs[i] = __builtin_shufflevector(rows[i], rows[i + 1], 0, 8, 1, 9, 4, 12, 5, 13);
    pairs[i + 1] = __builtin_shufflevector(rows[i], rows[i + 1], 2, 10, 3, 11, 6, 14, 7, 15);
  }
#pragma GCC unroll 4
  for (size_t i = 0; i < 8; i += 2) {
    const size_t from = i / 4 * 4 + i % 4 / 2;
    rows[i] = __builtin_shufflevector(pairs[from], pairs[from + 2], 0, 1, 8, 9, 4, 5, 12, 13);
    rows[i + 1] = __builtin_shufflevector(pairs[from], pairs[from + 2], 2, 3, 10, 11, 6, 7, 14, 15);
  }
#pragma GCC unroll 4
  for (size_t i = 0; i < 4; ++i) {
    out[i] = __builtin_shufflevector(rows[i], rows[i + 4], 0, 1, 2, 3, 8, 9, 10, 11);
    out[i + 4] = __builtin_shufflevector(rows[i], rows[i + 4], 4, 5, 6, 7, 12, 13, 14, 15);
  }
}

[[gnu::always_inline]] inline void HashLanes(Md5State* results, const char* const* lanes,
                                             size_t bytes) {
  Md5Words state[1][4] = {};
  for (size_t i = 0; i < 4 * Md5::kLanes; ++i) state[0][i % 4][i / 4] = results[i / 4][i % 4];
  for (size_t at = 0; at < bytes; at += Md5::kBlockBytes) {
    Md5Words block[1][16];
    LoadLanes(lanes, at, block[0]);
    LoadLanes(lanes, at + sizeof(Md5Words), block[0] + 8);
    Md5Blocks(state, block, std::make_index_sequence<64>());
  }
  for (size_t i = 0; i < 4 * Md5::kLanes; ++i) results[i / 4][i % 4] = state[0][i % 4][i / 4];
}

#ifdef __x86_64__
[[gnu::target("avx512f,avx512vl")]] void HashLanesAvx512(Md5State* states, const char* const* lanes,
                                                         size_t bytes) {
  HashLanes(states, lanes, bytes);
}
[[gnu::target("avx2")]] void HashLanesAvx2(Md5State* states, const char* const* lanes,
                                           size_t bytes) {
  HashLanes(states, lanes, bytes);
}
#endif

// Both arrays have kLanes valid elements, of which `count` matter. A step on vectors takes up to twice
// as long as one on integers, and three inputs fill the integer registers.
void HashFastest(size_t count, Md5State* states, const char* const* lanes, size_t bytes) {
  if (count == 1) return HashScalar<1>(states, lanes, bytes);
  if (count == 2) return HashScalar<2>(states, lanes, bytes);
  if (count == 3) return HashScalar<3>(states, lanes, bytes);
#ifdef __x86_64__
  if (__builtin_cpu_supports("avx512vl")) return HashLanesAvx512(states, lanes, bytes);
  if (__builtin_cpu_supports("avx2")) return HashLanesAvx2(states, lanes, bytes);
#endif
  HashLanes(states, lanes, bytes);
}

}  // namespace

void Md5::Add(absl::string_view bytes) {
  const size_t held = length_bytes_ % kBlockBytes;
  length_bytes_ += bytes.size();
  if (held > 0) {
    const size_t taken = bytes.copy(partial_ + held, kBlockBytes - held);
    if (held + taken < kBlockBytes) return;
    HashBlocks(state_, partial_, kBlockBytes);
    bytes.remove_prefix(taken);
  }
  const size_t whole = bytes.size() / kBlockBytes * kBlockBytes;
  HashBlocks(state_, bytes.data(), whole);
  bytes.substr(whole).copy(partial_, kBlockBytes);
}

std::string Md5::Finish() {
  const uint64_t bits = 8 * length_bytes_;
  std::string padding(kBlockBytes - (length_bytes_ + sizeof bits) % kBlockBytes, '\0');
  padding.front() = '\x80';
  padding.append(reinterpret_cast<const char*>(&bits), sizeof bits);
  Add(padding);
  return {reinterpret_cast<const char*>(state_.data()), sizeof state_};
}

void Md5::AddTogether(absl::Span<const Lane> lanes, size_t bytes) {
  CHECK(!lanes.empty() && lanes.size() <= kLanes && bytes % kBlockBytes == 0);
  Md5State states[kLanes];
  const char* data[kLanes];
  for (size_t i = 0; i < kLanes; ++i) {
    const Lane& lane = lanes[std::min(i, lanes.size() - 1)];
    CHECK_EQ(lane.hasher->length_bytes_ % kBlockBytes, 0U);
    data[i] = lane.data;
    states[i] = lane.hasher->state_;
  }
  HashFastest(lanes.size(), states, data, bytes);
  for (size_t i = 0; i < lanes.size(); ++i) {
    lanes[i].hasher->length_bytes_ += bytes;
    lanes[i].hasher->state_ = states[i];
  }
}

namespace {

constexpr size_t kSliceBytes = KiB(128);
// A long queue lets one input be stored while it is hashed. Several share it, to stay in the processor's cache.
constexpr size_t kSlicesPerInputMax = 32;
constexpr size_t kSlicesPerInputMin = 8;
// Hashing several inputs together takes little longer than hashing one. While there are more inputs than
// threads, the pool therefore waits for so many to have a slice, unless one has a backlog or its caller waits.
constexpr size_t kInputsGathered = 3;
constexpr size_t kBacklogSlices = kSlicesPerInputMin * 3 / 4;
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
    const size_t share =
        std::clamp(kSlicesPerInputMax * threads_.size() / std::max<size_t>(open_, 1),
                   kSlicesPerInputMin, kSlicesPerInputMax);
    if (input.slices.size() >= share) Await(lock, input, share / 2);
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
