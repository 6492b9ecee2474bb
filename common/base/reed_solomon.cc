// SPDX-License-Identifier: Apache-2.0
#include "common/base/reed_solomon.h"

#include <isa-l/erasure_code.h>

#include <algorithm>
#include <array>
#include <numeric>
#include <string>

#include "common/base/check.h"

namespace ballast {
namespace {

constexpr size_t kTableBytesPerCoefficient = 32;

}  // namespace

ReedSolomon::ReedSolomon(absl::Span<const uint32_t> inputs, absl::Span<const uint32_t> outputs)
    : ReedSolomon(Unchecked(), inputs, outputs) {
  static const bool kWorks = PassesSelfTest();
  CHECK(kWorks) << " the erasure coding library computes wrong results on this machine";
}

ReedSolomon::ReedSolomon(Unchecked, absl::Span<const uint32_t> inputs,
                         absl::Span<const uint32_t> outputs)
    : inputs_(static_cast<int>(inputs.size())), outputs_(static_cast<int>(outputs.size())) {
  CHECK(!inputs.empty() && !outputs.empty());
  const size_t k = inputs.size();
  const size_t rows = 1 + std::max(*std::max_element(inputs.begin(), inputs.end()),
                                   *std::max_element(outputs.begin(), outputs.end()));
  CHECK(rows >= k && rows <= 256) << rows;
  std::vector<unsigned char> generator(rows * k);
  gf_gen_cauchy1_matrix(generator.data(), static_cast<int>(rows), inputs_);

  std::vector<unsigned char> known(k * k);
  std::vector<unsigned char> inverse(k * k);
  for (size_t row = 0; row < k; ++row) std::copy_n(&generator[inputs[row] * k], k, &known[row * k]);
  CHECK_EQ(gf_invert_matrix(known.data(), inverse.data(), inputs_), 0) << " an input is repeated";

  std::vector<unsigned char> coefficients(outputs.size() * k);
  for (size_t row = 0; row < outputs.size(); ++row) {
    for (size_t column = 0; column < k; ++column) {
      for (size_t i = 0; i < k; ++i) {
        coefficients[row * k + column] ^=
            gf_mul(generator[outputs[row] * k + i], inverse[i * k + column]);
      }
    }
  }
  tables_.resize(coefficients.size() * kTableBytesPerCoefficient);
  ec_init_tables(inputs_, outputs_, coefficients.data(), tables_.data());
}

ReedSolomon ReedSolomon::Encoder(uint32_t data_fragments, uint32_t first, uint32_t count) {
  std::vector<uint32_t> inputs(data_fragments);
  std::vector<uint32_t> outputs(count);
  std::iota(inputs.begin(), inputs.end(), 0);
  std::iota(outputs.begin(), outputs.end(), first);
  return ReedSolomon(inputs, outputs);
}

void ReedSolomon::Apply(absl::Span<const char* const> inputs, absl::Span<char* const> outputs,
                        size_t bytes) const {
  CHECK(inputs.size() == static_cast<size_t>(inputs_) &&
        outputs.size() == static_cast<size_t>(outputs_) && bytes <= size_t{1} << 30);
  // The library's signature lacks const. It writes only the outputs.
  ec_encode_data(static_cast<int>(bytes), inputs_, outputs_,
                 const_cast<unsigned char*>(tables_.data()),
                 reinterpret_cast<unsigned char**>(const_cast<char**>(inputs.data())),
                 reinterpret_cast<unsigned char**>(const_cast<char**>(outputs.data())));
}

// The parity of the data bytes 1 and 2 is 1/2 + 2/3 and 1/3 + 2/2.
bool ReedSolomon::PassesSelfTest() {
  constexpr size_t kBytes = 1000;  // enough for the vector code, and a remainder
  const std::array<std::string, 2> data = {std::string(kBytes, '\x01'),
                                           std::string(kBytes, '\x02')};
  std::array<std::string, 2> parity = {std::string(kBytes, '\0'), std::string(kBytes, '\0')};
  std::array<std::string, 2> decoded = parity;
  ReedSolomon(Unchecked(), {0, 1}, {2, 3})
      .Apply({data[0].data(), data[1].data()}, {parity[0].data(), parity[1].data()}, kBytes);
  ReedSolomon(Unchecked(), {2, 3}, {0, 1})
      .Apply({parity[0].data(), parity[1].data()}, {decoded[0].data(), decoded[1].data()}, kBytes);
  return parity[0] == std::string(kBytes, '\x7b') && parity[1] == std::string(kBytes, '\xf5') &&
         decoded == data;
}

}  // namespace ballast
