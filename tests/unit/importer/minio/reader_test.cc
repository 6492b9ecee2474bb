// SPDX-License-Identifier: Apache-2.0
#include <bit>
#include <string>
#include <vector>

#include "absl/strings/str_cat.h"
#include "common/base/status_macros.h"
#include "gtest/gtest.h"
#include "importer/minio/disks/content.h"

namespace ballast::s3::importer::minio {
namespace {

TEST(ShardsTest, ComputesTheParityThatMinioWrote) {
  const std::vector<KnownShard> data = {{0, "he"}, {1, "ll"}, {2, "o"}, {3, "\0"}};
  std::string parity(2, ' ');
  ComputeShard(data, 4, parity.size(), parity.data());
  EXPECT_EQ(parity, "\x15\xda");
}

// A version of 3+2 shards in blocks of 100 bytes.
class VersionReaderTest : public testing::Test {
 protected:
  VersionReaderTest() {
    for (int i = 0; i < 250; ++i) bytes_ += static_cast<char>(i * 7);
    version_.record.coding = {"", 3, 2, 100, {{1, bytes_.size()}}, bytes_.size()};
    for (size_t start = 0; start < bytes_.size(); start += 100) {
      std::string block = bytes_.substr(start, 100);
      const size_t size = CeilDiv(block.size(), 3);
      block.resize(3 * size);
      for (uint32_t index = 0; index < 5; ++index) {
        std::string shard(size, '\0');
        ComputeShard({{0, block.data()}, {1, &block[size]}, {2, &block[2 * size]}}, index, size,
                     shard.data());
        absl::StrAppend(&files_[index], HashOfShard(shard), shard);
      }
    }
    for (uint32_t index = 0; index < 5; ++index)
      version_.shards.push_back({index, "", files_[index]});
  }

  absl::StatusOr<std::string> Read(uint64_t offset, uint64_t size) const {
    VersionReader reader(version_, offset, size);
    std::string read;
    while (true) {
      ASSIGN_OR_RETURN(const absl::string_view piece, reader.Read());
      if (piece.empty()) return read;
      absl::StrAppend(&read, piece);
    }
  }

  void ToggleDamage(unsigned disks) {
    for (uint32_t index = 0; index < 5; ++index) {
      if ((disks >> index & 1) != 0) files_[index][100] ^= 1;
    }
  }

  std::string bytes_;
  std::string files_[5];
  Version version_;
};

TEST_F(VersionReaderTest, ToleratesAnyTwoDamagedShardsButNoThird) {
  for (unsigned disks = 0; disks < 32; ++disks) {
    ToggleDamage(disks);
    if (std::popcount(disks) <= 2) {
      EXPECT_EQ(Read(0, 250).value_or(""), bytes_) << disks;
    } else {
      EXPECT_TRUE(absl::IsDataLoss(Read(0, 250).status())) << disks;
    }
    ToggleDamage(disks);
  }
}

TEST_F(VersionReaderTest, ReadsRangesFromParity) {
  version_.shards.erase(version_.shards.begin(), version_.shards.begin() + 2);
  for (const size_t offset : {0, 1, 33, 34, 99, 100, 201, 249}) {
    for (const size_t end : {offset, offset + 1, (offset + 250) / 2, size_t{250}}) {
      EXPECT_EQ(Read(offset, end - offset).value_or("?"), bytes_.substr(offset, end - offset));
    }
  }
}

}  // namespace
}  // namespace ballast::s3::importer::minio
