// SPDX-License-Identifier: Apache-2.0
#include "gateway/s3/body/md5.h"

#include <algorithm>
#include <bit>
#include <cstring>
#include <type_traits>
#include <utility>

#include "common/base/check.h"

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

template <typename Word, size_t... kSteps>
[[gnu::always_inline]] inline void Md5Block(Word (&state)[4], const Word (&block)[16],
                                            std::index_sequence<kSteps...> /*steps*/) {
  Word next[4] = {state[0], state[1], state[2], state[3]};
  (Md5Step<kSteps>(next, block), ...);
  state[0] += next[0];
  state[1] += next[1];
  state[2] += next[2];
  state[3] += next[3];
}

void HashBlocks(std::array<uint32_t, 4>& result, const char* data, size_t bytes) {
  uint32_t state[4] = {result[0], result[1], result[2], result[3]};
  for (size_t at = 0; at < bytes; at += Md5::kBlockBytes) {
    uint32_t block[16];
    std::memcpy(block, data + at, sizeof block);
    Md5Block(state, block, std::make_index_sequence<64>());
  }
  result = {state[0], state[1], state[2], state[3]};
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

[[gnu::always_inline]] inline void HashLanes(Md5Words (&result)[4], const char* const* lanes,
                                             size_t bytes) {
  Md5Words state[4] = {result[0], result[1], result[2], result[3]};
  for (size_t at = 0; at < bytes; at += Md5::kBlockBytes) {
    Md5Words block[16];
    LoadLanes(lanes, at, block);
    LoadLanes(lanes, at + sizeof(Md5Words), block + 8);
    Md5Block(state, block, std::make_index_sequence<64>());
  }
  std::memcpy(result, state, sizeof state);
}

#ifdef __x86_64__
[[gnu::target("avx512f,avx512vl")]] void HashLanesAvx512(Md5Words (&state)[4],
                                                         const char* const* lanes, size_t bytes) {
  HashLanes(state, lanes, bytes);
}
[[gnu::target("avx2")]] void HashLanesAvx2(Md5Words (&state)[4], const char* const* lanes,
                                           size_t bytes) {
  HashLanes(state, lanes, bytes);
}
#endif

void HashLanesFastest(Md5Words (&state)[4], const char* const* lanes, size_t bytes) {
#ifdef __x86_64__
  if (__builtin_cpu_supports("avx512vl")) return HashLanesAvx512(state, lanes, bytes);
  if (__builtin_cpu_supports("avx2")) return HashLanesAvx2(state, lanes, bytes);
#endif
  HashLanes(state, lanes, bytes);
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
  if (lanes.size() == 1) return lanes[0].hasher->Add({lanes[0].data, bytes});
  Md5Words state[4] = {};
  const char* data[kLanes];
  for (size_t i = 0; i < kLanes; ++i) {
    const Lane& lane = lanes[std::min(i, lanes.size() - 1)];
    CHECK_EQ(lane.hasher->length_bytes_ % kBlockBytes, 0U);
    data[i] = lane.data;
    for (size_t word = 0; word < 4; ++word) state[word][i] = lane.hasher->state_[word];
  }
  HashLanesFastest(state, data, bytes);
  for (size_t i = 0; i < lanes.size(); ++i) {
    lanes[i].hasher->length_bytes_ += bytes;
    for (size_t word = 0; word < 4; ++word) lanes[i].hasher->state_[word] = state[word][i];
  }
}

}  // namespace ballast::s3
