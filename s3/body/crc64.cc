// SPDX-License-Identifier: Apache-2.0
#include "s3/body/checksum.h"

#ifdef __x86_64__
#include <immintrin.h>
#endif

#include <array>
#include <cstddef>

#include "absl/base/internal/endian.h"

namespace ballast::s3 {
namespace {

constexpr uint64_t kPolynomialReflected = 0x9A6C9329AC4BC9B5;

// Modulo the CRC's polynomial. The highest bit is the constant term.
constexpr uint64_t TimesPowerOfX(uint64_t value, size_t power) {
  for (; power > 0; --power) value = (value >> 1) ^ ((value & 1) != 0 ? kPolynomialReflected : 0);
  return value;
}

// kTables[k][b]: what byte b adds to the CRC when k more bytes follow it.
using Tables = std::array<std::array<uint64_t, 256>, 8>;
constexpr Tables MakeTables() {
  Tables tables{};
  for (uint64_t byte = 0; byte < 256; ++byte) {
    tables[0][byte] = TimesPowerOfX(byte, 8);
  }
  for (size_t k = 1; k < 8; ++k) {
    for (size_t byte = 0; byte < 256; ++byte) {
      const uint64_t before = tables[k - 1][byte];
      tables[k][byte] = (before >> 8) ^ tables[0][before & 0xff];
    }
  }
  return tables;
}
constexpr Tables kTables = MakeTables();

uint64_t ExtendByTables(uint64_t crc, absl::string_view b) {
  for (; b.size() >= 8; b.remove_prefix(8)) {
    crc ^= absl::little_endian::Load64(b.data());
    crc = kTables[7][crc & 0xff] ^ kTables[6][(crc >> 8) & 0xff] ^ kTables[5][(crc >> 16) & 0xff] ^
          kTables[4][(crc >> 24) & 0xff] ^ kTables[3][(crc >> 32) & 0xff] ^
          kTables[2][(crc >> 40) & 0xff] ^ kTables[1][(crc >> 48) & 0xff] ^ kTables[0][crc >> 56];
  }
  for (const char c : b) {
    crc = (crc >> 8) ^ kTables[0][(crc ^ static_cast<unsigned char>(c)) & 0xff];
  }
  return crc;
}

#ifdef __x86_64__
constexpr size_t kFoldBytes = 128;

// Folds `bytes`, a multiple of kFoldBytes, into its last kFoldBytes without changing its CRC.
[[gnu::target("pclmul")]] uint64_t ExtendByFolding(uint64_t crc, absl::string_view bytes) {
  // A product of reflected polynomials has one more factor x.
  constexpr uint64_t kOne = uint64_t{1} << 63;
  constexpr uint64_t kPowers[2] = {TimesPowerOfX(kOne, 8 * kFoldBytes + 63),
                                   TimesPowerOfX(kOne, 8 * kFoldBytes - 1)};
  const auto load = [](const void* at) { return _mm_loadu_si128(static_cast<const __m128i*>(at)); };
  const __m128i powers = load(kPowers);
  __m128i sums[kFoldBytes / 16];
  for (size_t i = 0; i < std::size(sums); ++i) sums[i] = load(bytes.data() + 16 * i);
  sums[0] ^= _mm_cvtsi64_si128(static_cast<int64_t>(crc));
  for (size_t at = kFoldBytes; at < bytes.size(); at += kFoldBytes) {
#pragma GCC unroll 8
    for (size_t i = 0; i < kFoldBytes / 16; ++i) {
      sums[i] = _mm_clmulepi64_si128(sums[i], powers, 0x00) ^
                _mm_clmulepi64_si128(sums[i], powers, 0x11) ^ load(bytes.data() + at + 16 * i);
    }
  }
  return ExtendByTables(0, {reinterpret_cast<const char*>(sums), sizeof sums});
}
#endif

}  // namespace

// ISA-L has this CRC only from version 2.31.
uint64_t ExtendCrc64Nvme(uint64_t crc_of_a, absl::string_view b) {
  uint64_t crc = ~crc_of_a;
#ifdef __x86_64__
  if (b.size() >= kFoldBytes && __builtin_cpu_supports("pclmul")) {
    const size_t folded = b.size() / kFoldBytes * kFoldBytes;
    crc = ExtendByFolding(crc, b.substr(0, folded));
    b.remove_prefix(folded);
  }
#endif
  return ~ExtendByTables(crc, b);
}

}  // namespace ballast::s3
