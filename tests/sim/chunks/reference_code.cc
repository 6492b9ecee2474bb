// SPDX-License-Identifier: Apache-2.0
#include "tests/sim/chunks/reference_code.h"

#include <array>

namespace ballast::testing {
namespace {

// In GF(2^8) with the polynomial 0x11d.
uint32_t FieldProduct(uint32_t a, uint32_t b) {
  uint32_t product = 0;
  for (; b != 0; b >>= 1, a = (a << 1) ^ ((a & 0x80) != 0 ? 0x11d : 0)) {
    if ((b & 1) != 0) product ^= a;
  }
  return product;
}

}  // namespace

std::string ReferenceFragment(absl::string_view chunk, ErasureProfile profile, uint32_t index) {
  const size_t share = (chunk.size() + profile.data - 1) / profile.data;
  const size_t piece = (share + 4095) / 4096 * 4096;
  if (index < profile.data) return std::string(chunk.substr(index * piece, piece));
  std::vector<absl::string_view> data(profile.data);
  for (uint32_t i = 0; i < profile.data; ++i) data[i] = chunk.substr(i * piece, piece);
  return ReferenceParity(data, piece, index);
}

std::string ReferenceParity(const std::vector<absl::string_view>& data, size_t bytes,
                            uint32_t index) {
  std::string parity(bytes, '\0');
  for (uint32_t column = 0; column < data.size(); ++column) {
    std::array<char, 256> quotients{};
    for (uint32_t quotient = 0; quotient < 256; ++quotient) {
      quotients[FieldProduct(quotient, index ^ column)] = static_cast<char>(quotient);
    }
    char* out = parity.data();
    for (const char byte : data[column]) {
      *out++ ^= quotients[static_cast<uint8_t>(byte)];
    }
  }
  return parity;
}

}  // namespace ballast::testing
