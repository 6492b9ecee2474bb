// SPDX-License-Identifier: Apache-2.0
#include "importer/minio/disks/content.h"

#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"
#include "gtest/gtest.h"
#include "importer/minio/disks/data_keys.h"
#include "replication/transfer/store_errors.h"

namespace ballast::s3::importer::minio {
namespace {

using absl::HexStringToBytes;

constexpr char kCountingKey[] = "AAECAwQFBgcICQoLDA0ODxAREhMUFRYXGBkaGxwdHh8=";  // 00 01 ... 1f
// "line\n" 1000 times, as MinIO compressed it.
constexpr char kCompressedLines[] =
    "ff06000053327354774f001200004bdc3fc88827106c696e650a110519007712";

std::string BlockOf(const char* hex) {
  std::string out;
  return DecodeS2Block(HexStringToBytes(hex), out) ? out : "malformed";
}

TEST(S2Test, DecodesEveryKindOfElement) {
  EXPECT_EQ(BlockOf("02f0016162"), "ab");
  for (const char* copy : {"070461620502", "07046162120200", "070461621302000000"})
    EXPECT_EQ(BlockOf(copy), "abababa");
  EXPECT_EQ(BlockOf("0d006101011100"), std::string(5 + 8, 'a'));
  EXPECT_EQ(BlockOf("0e00610101150001"), std::string(5 + 9, 'a'));
  EXPECT_EQ(BlockOf("8a020061010119000100"), std::string(5 + 261, 'a'));
  EXPECT_EQ(BlockOf("8a8004006101011d00010000"), std::string(5 + 65'541, 'a'));
}

TEST(S2Test, RefusesABlockThatLeavesItsBounds) {
  for (const char* block : {"", "020061", "01046162", "0500610102", "0500610100", "0400610101",
                            "0500610e01", "ffffffff0f", "01fcffffffff61", "808080808000"}) {
    EXPECT_EQ(BlockOf(block), "malformed") << block;
  }
}

TEST(DareTest, OpensBothCiphersAndNothingThatWasChanged) {
  const auto open = [](const std::string& stream) {
    return ReadStream(Decrypted(FromBase64(kCountingKey), StreamOf(stream)), 100).value_or("no");
  };
  for (const char* hex :
       {"20000400800000000000000000000000703fc745b57dd354fcc8e769f58ccc627925571854",
        "20010400800000000000000000000000b4f2ab407ed1ae641ad7eb9a24d6cf1150da714591"}) {
    const std::string stream = HexStringToBytes(hex);
    EXPECT_EQ(open(stream), "hello");
    EXPECT_EQ(open(stream + stream), "no");
    for (size_t i = 1; i < stream.size(); ++i) {
      std::string changed = stream;
      changed[i] ^= 1;
      EXPECT_EQ(open(changed), "no") << i;
      EXPECT_EQ(open(stream.substr(0, i)), "no") << i;
    }
  }
  const char* const not_last =
      "2000040000000000000000000000000066d9d9b2da632a88aa56724ea6815815fe6347cd3a";
  EXPECT_EQ(open(HexStringToBytes(not_last)), "no");
}

// Its key and iv are the test vector of HChaCha20.
TEST(DataKeyTest, OpensTheOlderFormOnlyInItsContext) {
  const std::string sealed =
      R"({"aead":"ChaCha20Poly1305","iv":"AAAACQAAAEoAAAAAMUFZJw==",)"
      R"("nonce":"AAAAAAAAAAAAAAAA",)"
      R"("bytes":"7P025I2UqXa3ige09OnDVc+e2lJfeF4LrWGcLPMHGLxbaJ7IRqs02FjzH2tAvA+M"})";
  const std::string master = absl::StrCat("name:", kCountingKey);
  EXPECT_EQ(OpenDataKey(master, "name", sealed, KeyContext{{"b", "b/k"}}).value_or(""),
            std::string(32, 'd'));
  EXPECT_FALSE(OpenDataKey(master, "name", sealed, KeyContext{{"b", "b/other"}}).ok());
}

TEST(DataKeyTest, TheErrorSaysThatTheKeyIsMissing) {
  EXPECT_EQ(ErrorCodeOf(OpenDataKey("", "k", "sealed", {}).status()), kNeedsMasterKeyCode);
}

TEST(ContentTest, ReadsRangesAndNoticesAWrongSizeOrChecksum) {
  const auto read = [](const std::string& stored, int size, uint64_t offset, uint64_t bytes) {
    const std::string shard = HashOfShard(stored) + stored;
    Version version;
    version.record.coding = {"", 1, 0, 1024, {{1, stored.size()}}, stored.size()};
    version.record.system = {{"compression", "klauspost/compress/s2"},
                             {"actual-size", absl::StrCat(size)}};
    version.shards.push_back({0, "", shard});
    const Content content = DescribeContent(version.record, "b/k", "").value();
    return ReadStream(ReadContent(version, content, offset, bytes), bytes).value_or("no");
  };
  std::string stored = HexStringToBytes(kCompressedLines);
  EXPECT_EQ(read(stored, 5000, 2, 5), "ne\nli");
  EXPECT_EQ(read(stored, 5000, 4995, 5), "line\n");
  EXPECT_EQ(read(stored, 5001, 0, 5001), "no");
  EXPECT_EQ(read(stored + stored, 5000, 0, 5000), "no");
  stored[stored.find("line")] = 'm';
  EXPECT_EQ(read(stored, 5000, 0, 5), "no");
}

TEST(ContentTest, NeverPassesOnBytesThatItCannotDecode) {
  for (const char* field :
       {"compression", "encrypted-multipart", "server-side-encryption-sealed-key"}) {
    Record record;
    record.system[field] = "unknown";
    EXPECT_TRUE(absl::IsUnimplemented(DescribeContent(record, "b/k", "").status())) << field;
  }
}

}  // namespace
}  // namespace ballast::s3::importer::minio
