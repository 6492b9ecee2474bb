// SPDX-License-Identifier: Apache-2.0
#include "common/types/chunks/erasure_profile.h"

#include "absl/algorithm/container.h"
#include "common/base/crc.h"
#include "common/types/chunks/stripe.h"
#include "tests/support/coded_chunk.h"
#include "tests/support/status_matchers.h"

namespace ballast {
namespace {

using testing::CodedProfiles;

// At and beside the limits, and the first, the last and some other multiples of a row.
std::vector<uint64_t> BoundaryLengths(ErasureProfile profile) {
  const uint64_t row = profile.data * KiB(4);
  std::vector<uint64_t> lengths = {MiB(1), MiB(1) + 1, MiB(64) - 1, MiB(64)};
  for (const uint64_t rows : {MiB(1) / row + 1, MiB(8) / row, MiB(64) / row - 1}) {
    lengths.insert(lengths.end(), {rows * row - 1, rows * row, rows * row + 1});
  }
  return lengths;
}

TEST(ErasureProfileTest, ExactlyTheProfilesOfTheRuleAreValidAndParse) {
  for (uint32_t data = 0; data <= 16; ++data) {
    for (uint32_t parity = 0; parity <= 9; ++parity) {
      const ErasureProfile profile{data, parity};
      const bool listed = absl::c_linear_search(CodedProfiles(), profile);
      EXPECT_EQ(profile.valid(), listed || profile == ErasureProfile()) << profile.ToString();
      EXPECT_EQ(ErasureProfile::Parse(profile.ToString()),
                listed ? std::optional(profile) : std::nullopt);
    }
  }
  for (const char* text : {"", "4", "4+", "+2", "4-2", "4+2 ", " 4+2", "04+2", "4+2+1", "k+m"}) {
    EXPECT_EQ(ErasureProfile::Parse(text), std::nullopt) << text;
  }
  EXPECT_FALSE((ErasureProfile{UINT32_MAX, 2}.valid()));
}

TEST(StripeGeometryTest, OnlyChunksOfOneToSixtyFourMebibytesAreCoded) {
  const auto valid = [](ErasureProfile p, uint64_t n) { return StripeGeometry{p, n}.valid(); };
  EXPECT_FALSE(valid({4, 2}, MiB(1) - 1));
  EXPECT_TRUE(valid({4, 2}, MiB(1)));
  EXPECT_TRUE(valid({4, 2}, MiB(64)));
  EXPECT_FALSE(valid({4, 2}, MiB(64) + 1));
  EXPECT_TRUE(valid({}, 1));
  EXPECT_FALSE(valid({}, 0));
  EXPECT_EQ((StripeGeometry{{}, 4097}.FragmentBytes(0)), 4097u);
}

TEST(StripeGeometryTest, DataFragmentsAddUpToTheChunkAndNoneIsEmpty) {
  for (const ErasureProfile profile : CodedProfiles()) {
    for (const uint64_t length : BoundaryLengths(profile)) {
      SCOPED_TRACE(profile.ToString() + " of " + std::to_string(length));
      const StripeGeometry geometry{profile, length};
      const uint64_t piece = geometry.piece_bytes();
      ASSERT_EQ(piece % KiB(4), 0u);
      ASSERT_LT((piece - KiB(4)) * profile.data, length) << "a shorter piece would do";
      uint64_t sum = 0;
      for (uint32_t i = 0; i < profile.fragments(); ++i) {
        const uint64_t bytes = geometry.FragmentBytes(i);
        ASSERT_TRUE(i + 1 == profile.data ? bytes > 0 && bytes <= piece : bytes == piece) << i;
        sum += i < profile.data ? bytes : 0;
      }
      ASSERT_EQ(sum, length);
    }
  }
}

TEST(StripeGeometryTest, BytesAtAndBesideEachBoundaryAreLocatedInTheirFragment) {
  for (const ErasureProfile profile : CodedProfiles()) {
    for (const uint64_t length : BoundaryLengths(profile)) {
      SCOPED_TRACE(profile.ToString() + " of " + std::to_string(length));
      const StripeGeometry geometry{profile, length};
      uint64_t begin = 0;
      for (uint32_t i = 0; i < profile.data; ++i) {
        const uint64_t bytes = geometry.FragmentBytes(i);
        for (const uint64_t offset : {uint64_t{0}, uint64_t{1}, bytes - 1}) {
          const StripeGeometry::Extent extent = geometry.Locate(begin + offset, length);
          ASSERT_EQ(std::tuple(extent.index, extent.offset, extent.bytes),
                    std::tuple(i, offset, bytes - offset));
          ASSERT_EQ(geometry.Locate(begin + offset, begin + offset + 1).bytes, 1u);
        }
        ASSERT_EQ(geometry.StoredBytes(i, bytes - 1, 10), 1u);
        ASSERT_EQ(geometry.StoredBytes(i, bytes, 10) + geometry.StoredBytes(i, bytes + 1, 10), 0u);
        begin += bytes;
      }
    }
  }
}

TEST(StripeTest, TheChecksumsOfTheDataFragmentsCombineToTheChunks) {
  const std::string chunk = testing::SeededBytes(MiB(1) + 1);
  for (const ErasureProfile profile : {ErasureProfile{}, {2, 1}, {3, 2}, {8, 4}}) {
    std::vector<uint32_t> checksums;
    for (const std::string& fragment : testing::FragmentsOf(chunk, profile)) {
      checksums.push_back(ComputeCrc32c(fragment).value);
    }
    EXPECT_EQ(CombineFragments({profile, chunk.size()}, checksums), ComputeCrc32c(chunk).value);
  }
}

TEST(StripeTest, AStripeListsExactlyTheFragmentsOfItsProfile) {
  v1::Stripe stripe;
  EXPECT_THAT(ValidateStripe(stripe), testing::HasReason(v1::REASON_INVALID_ARGUMENT));
  ErasureProfile{2, 1}.CopyTo(stripe);
  stripe.set_length_bytes(MiB(1));
  for (int count = 0; count <= 4; ++count, stripe.add_fragments()) {
    EXPECT_EQ(ValidateStripe(stripe).ok(), count == 3) << count;
  }
}

}  // namespace
}  // namespace ballast
