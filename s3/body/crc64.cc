// SPDX-License-Identifier: Apache-2.0
#include "s3/body/crc64.h"

#include <array>
#include <cstddef>

#include "absl/base/internal/endian.h"

namespace ballast::s3 {
namespace {

constexpr uint64_t kPolynomialReflected = 0x9A6C9329AC4BC9B5;

// kTables[k][b]: what byte b adds to the CRC when k more bytes follow it.
using Tables = std::array<std::array<uint64_t, 256>, 8>;
constexpr Tables MakeTables() {
  Tables tables{};
  for (uint64_t byte = 0; byte < 256; ++byte) {
    uint64_t crc = byte;
    for (int bit = 0; bit < 8; ++bit) {
      crc = (crc & 1) != 0 ? (crc >> 1) ^ kPolynomialReflected : crc >> 1;
    }
    tables[0][byte] = crc;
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

}  // namespace

uint64_t ExtendCrc64Nvme(uint64_t crc_of_a, absl::string_view b) {
  uint64_t crc = ~crc_of_a;
  for (; b.size() >= 8; b.remove_prefix(8)) {
    crc ^= absl::little_endian::Load64(b.data());
    crc = kTables[7][crc & 0xff] ^ kTables[6][(crc >> 8) & 0xff] ^ kTables[5][(crc >> 16) & 0xff] ^
          kTables[4][(crc >> 24) & 0xff] ^ kTables[3][(crc >> 32) & 0xff] ^
          kTables[2][(crc >> 40) & 0xff] ^ kTables[1][(crc >> 48) & 0xff] ^ kTables[0][crc >> 56];
  }
  for (const char c : b) {
    crc = (crc >> 8) ^ kTables[0][(crc ^ static_cast<unsigned char>(c)) & 0xff];
  }
  return ~crc;
}

}  // namespace ballast::s3
