// SPDX-License-Identifier: Apache-2.0
#include "s3/body/checksum.h"

#include <openssl/evp.h>

#include <thread>
#include <vector>

#include "absl/strings/escaping.h"
#include "common/base/rng.h"
#include "gtest/gtest.h"
#include "s3/body/md5.h"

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

TEST(ChecksumTest, Crc64OfLongPiecesEqualsThatOfSingleBytes) {
  EXPECT_EQ(absl::BytesToHexString(ComputeChecksum(ChecksumKind::kCrc64Nvme, "123456789")),
            "ae8b14860a799888");
  const std::string text = RandomText(700);
  for (size_t length = 3; length <= text.size(); ++length) {
    const auto whole = MakeHasher(ChecksumKind::kCrc64Nvme);
    const auto single = MakeHasher(ChecksumKind::kCrc64Nvme);
    whole->Add({text.data(), 3});
    whole->Add({text.data() + 3, length - 3});
    for (size_t i = 0; i < length; ++i) single->Add({&text[i], 1});
    ASSERT_EQ(whole->Finish(), single->Finish()) << length;
  }
}

std::string ReferenceMd5(absl::string_view bytes) {
  unsigned char digest[16];
  EXPECT_EQ(EVP_Digest(bytes.data(), bytes.size(), digest, nullptr, EVP_md5(), nullptr), 1);
  return {std::begin(digest), std::end(digest)};
}

TEST(Md5Test, AgreesWithOpenSslAtEveryLengthAndCut) {
  const std::string text = RandomText(200);
  for (size_t length = 0; length <= text.size(); ++length) {
    for (size_t cut = 0; cut <= length; cut += 7) {
      Md5 md5;
      md5.Add(text.substr(0, cut));
      md5.Add(text.substr(cut, length - cut));
      ASSERT_EQ(md5.Finish(), ReferenceMd5(text.substr(0, length))) << length << " " << cut;
    }
  }
}

TEST(Md5Test, EachLaneGetsItsOwnDigest) {
  const std::string text = RandomText(4096);
  for (size_t count = 1; count <= Md5::kLanes; ++count) {
    std::vector<Md5> hashers(count);
    std::vector<Md5::Lane> lanes(count);
    for (size_t i = 0; i < count; ++i) {
      hashers[i].Add(text.substr(i, 64 * i));
      lanes[i] = {&hashers[i], text.data() + 65 * i};
    }
    Md5::AddTogether(lanes, 1024);
    for (size_t i = 0; i < count; ++i) {
      EXPECT_EQ(hashers[i].Finish(), ReferenceMd5(text.substr(i, 64 * i + 1024))) << count << i;
    }
  }
}

TEST(BackgroundHasherTest, ConcurrentInputsBeyondTheMemoryLimitKeepTheirDigests) {
  const std::string text = RandomText(6'000'000);
  std::vector<std::thread> threads(24);
  for (size_t i = 0; i < threads.size(); ++i) {
    threads[i] = std::thread([&, i] {
      const absl::string_view input = absl::string_view(text).substr(i * i * 10'000 + i);
      const bool md5 = i % 8 != 0;
      const auto hasher = InBackground(MakeHasher(md5 ? ChecksumKind::kMd5 : ChecksumKind::kSha1),
                                       i % 2 * input.size());
      hasher->Add(input);
      EXPECT_EQ(hasher->Finish(),
                md5 ? ReferenceMd5(input) : ComputeChecksum(ChecksumKind::kSha1, input));
    });
  }
  for (std::thread& thread : threads) thread.join();
}

TEST(BackgroundHasherTest, GivesTheSameResultForPiecesOfAnyLength) {
  const std::string text = RandomText(9'000'001);
  std::vector<std::unique_ptr<Hasher>> hashers(10);
  for (auto& hasher : hashers) hasher = InBackground(MakeHasher(ChecksumKind::kMd5));
  Rng rng(1);
  for (absl::string_view rest = text; !rest.empty();) {
    const absl::string_view piece = rest.substr(0, rng.Below(rng.OneIn(10) ? 5'000'000 : 100'000));
    for (const auto& hasher : hashers) hasher->Add(piece);
    rest.remove_prefix(piece.size());
    // One is abandoned while its slices are queued.
    if (hashers.size() == 10 && rest.size() < 8'000'000) hashers.erase(hashers.begin());
  }
  for (const auto& hasher : hashers)
    EXPECT_EQ(hasher->Finish(), ComputeChecksum(ChecksumKind::kMd5, text));
}

}  // namespace
}  // namespace ballast::s3
