// SPDX-License-Identifier: Apache-2.0
#include "common/base/reed_solomon.h"

#include <algorithm>
#include <string>
#include <vector>

#include "absl/strings/escaping.h"
#include "gtest/gtest.h"
#include "tests/support/coded_chunk.h"

namespace ballast {
namespace {

using Fragments = std::vector<std::string>;

// GF(2^8) with the polynomial 0x11d, bit by bit and without the library.
uint8_t FieldProduct(uint32_t a, uint32_t b) {
  uint32_t product = 0;
  for (; b != 0; b >>= 1, a = (a << 1) ^ (a & 0x80 ? 0x11d : 0)) product ^= b & 1 ? a : 0;
  return static_cast<uint8_t>(product);
}

uint32_t FieldInverse(uint32_t a) {
  uint32_t inverse = 1;
  while (FieldProduct(a, inverse) != 1) ++inverse;
  return inverse;
}

// Random data fragments, and their parity by the formula of the stored format.
Fragments ReferenceStripe(ErasureProfile profile, size_t bytes) {
  const std::string data = testing::SeededBytes(profile.data * bytes);
  Fragments stripe(profile.fragments(), std::string(bytes, '\0'));
  for (uint32_t j = 0; j < profile.data; ++j) {
    stripe[j] = data.substr(j * bytes, bytes);
    for (uint32_t i = profile.data; i < profile.fragments(); ++i) {
      const uint32_t factor = FieldInverse(i ^ j);
      for (size_t at = 0; at < bytes; ++at) {
        stripe[i][at] ^= static_cast<char>(FieldProduct(factor, uint8_t(stripe[j][at])));
      }
    }
  }
  return stripe;
}

// The outputs begin as garbage, since they must not be accumulated into.
Fragments Computed(const ReedSolomon& code, const Fragments& inputs, size_t output_count) {
  Fragments outputs(output_count, std::string(inputs[0].size(), '?'));
  std::vector<const char*> from;
  std::vector<char*> to;
  for (const std::string& input : inputs) from.push_back(input.data());
  for (std::string& output : outputs) to.push_back(output.data());
  code.Apply(from, to, inputs[0].size());
  return outputs;
}

TEST(ReedSolomonTest, ParityOfKnownDataNeverChanges) {
  const Fragments parity =
      Computed(ReedSolomon::Encoder(4, 4, 2), {"Ball", "ast ", "stri", "pes."}, 2);
  EXPECT_EQ(absl::BytesToHexString(parity[0]), "afe32003");
  EXPECT_EQ(absl::BytesToHexString(parity[1]), "9ec41565");
}

TEST(ReedSolomonTest, ParityOfEveryProfileFollowsTheFormulaAtEveryVectorLength) {
  for (const ErasureProfile profile : testing::CodedProfiles()) {
    for (const size_t bytes : {1, 15, 16, 17, 31, 32, 33, 63, 64, 65, 200}) {
      const Fragments stripe = ReferenceStripe(profile, bytes);
      const auto parity = stripe.begin() + profile.data;
      ASSERT_EQ(Computed(ReedSolomon::Encoder(profile.data, profile.data, profile.parity),
                         Fragments(stripe.begin(), parity), profile.parity),
                Fragments(parity, stripe.end()))
          << profile.ToString() << ", " << bytes << " bytes";
    }
  }
}

TEST(ReedSolomonTest, EveryLossOfUpToMFragmentsIsDecodedFromInputsInAnyOrder) {
  for (const ErasureProfile profile : testing::CodedProfiles()) {
    const Fragments stripe = ReferenceStripe(profile, 97);
    for (const uint32_t lost : testing::LossPatterns(profile, 1, profile.parity)) {
      std::vector<uint32_t> inputs, outputs;
      for (uint32_t i = 0; i < profile.fragments(); ++i) {
        (lost >> i & 1 ? outputs : inputs).push_back(i);
      }
      std::rotate(inputs.begin(), inputs.begin() + lost % inputs.size(), inputs.end());
      inputs.resize(profile.data);
      Fragments known, expected;
      for (const uint32_t i : inputs) known.push_back(stripe[i]);
      for (const uint32_t i : outputs) expected.push_back(stripe[i]);
      ASSERT_EQ(Computed(ReedSolomon(inputs, outputs), known, outputs.size()), expected)
          << profile.ToString() << ", lost " << lost;
    }
  }
}

TEST(ReedSolomonDeathTest, ARepeatedInputIsNeverDecoded) {
  EXPECT_DEATH(ReedSolomon({0, 2, 2}, {1}), "an input is repeated");
}

}  // namespace
}  // namespace ballast
