// SPDX-License-Identifier: Apache-2.0
#include "gateway/s3/body/checksum.h"

#include <vector>

#include "absl/strings/escaping.h"
#include "common/base/rng.h"
#include "gateway/s3/body/background_hasher.h"
#include "gtest/gtest.h"

namespace ballast::s3 {
namespace {

std::string RandomText(size_t bytes) {
  Rng rng(bytes);
  std::string text(bytes, '\0');
  for (char& c : text) c = static_cast<char>(rng.Next());
  return text;
}

TEST(ChecksumTest, XxHashesHaveTheirCanonicalByteOrder) {
  const auto hex = [](const char* algorithm) {
    return absl::BytesToHexString(ComputeChecksum(*ChecksumKindOfAlgorithm(algorithm), ""));
  };
  EXPECT_EQ(hex("XXHASH64"), "ef46db3751d8e999");
  EXPECT_EQ(hex("XXHASH3"), "2d06800538d394c2");
  EXPECT_EQ(hex("xxhash128"), "99aa06d3014798d86001c324468d497f");
}

TEST(ChecksumTest, CombinedCrcsEqualTheCrcOfTheWhole) {
  const std::string text = RandomText(70'001);
  for (const ChecksumKind kind :
       {ChecksumKind::kCrc32, ChecksumKind::kCrc32c, ChecksumKind::kCrc64Nvme}) {
    for (const size_t cut : {0, 1, 4096, 70'000, 70'001}) {
      EXPECT_EQ(CombineCrcs(kind, ComputeChecksum(kind, text.substr(0, cut)),
                            ComputeChecksum(kind, text.substr(cut)), text.size() - cut),
                ComputeChecksum(kind, text))
          << AlgorithmOfChecksumKind(kind) << " " << cut;
    }
  }
}

TEST(BackgroundHasherTest, GivesTheSameResultWithOrWithoutAFreeThread) {
  const std::string text = RandomText(9'000'001);
  std::vector<std::unique_ptr<Hasher>> hashers(10);
  for (auto& hasher : hashers) hasher = InBackground(MakeHasher(ChecksumKind::kMd5));
  Rng rng(1);
  for (absl::string_view rest = text; !rest.empty();) {
    const absl::string_view piece = rest.substr(0, rng.Below(rng.OneIn(10) ? 5'000'000 : 100'000));
    for (const auto& hasher : hashers) hasher->Add(piece);
    rest.remove_prefix(piece.size());
    // An abandoned hasher hands its thread to one that is halfway through.
    if (hashers.size() == 10 && rest.size() < 8'000'000) hashers.erase(hashers.begin());
  }
  for (const auto& hasher : hashers)
    EXPECT_EQ(hasher->Finish(), ComputeChecksum(ChecksumKind::kMd5, text));
}

}  // namespace
}  // namespace ballast::s3
