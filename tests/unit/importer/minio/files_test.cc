// SPDX-License-Identifier: Apache-2.0
#include <xxhash.h>

#include <nlohmann/json.hpp>
#include <string>

#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_replace.h"
#include "gtest/gtest.h"
#include "importer/minio/disks/content.h"
#include "importer/minio/disks/deployment.h"
#include "importer/minio/disks/stored_key.h"

namespace ballast::s3::importer::minio {
namespace {

using namespace std::string_literals;

// The example of importer/minio/FORMATS.md, as MinIO wrote it.
std::string HelloFile() {
  return absl::HexStringToBytes(
      "584c322001000300c600000160030301c42697c41000000000000000000000000000000000d318f5a1e1c7c0"
      "e029c40420a3761301060001c5013283a45479706501a556324f626ade0011a24944c4100000000000000000"
      "0000000000000000a444446972c410a7eaffeb23b64f85aca8be2e7d420515a64563416c676f01a345634d01"
      "a345634e00a745634253697a65d200100000a74563496e64657801a64563446973749101a84353756d416c67"
      "6f01a8506172744e756d739101a9506172744554616773c0a95061727453697a65739105aa50617274415369"
      "7a65739105a453697a6505a54d54696d65d318f5a1e1c7c0e029a74d65746153797381bc782d6d696e696f2d"
      "696e7465726e616c2d696e6c696e652d64617461c40474727565a74d65746155737282ac636f6e74656e742d"
      "74797065aa746578742f706c61696ea465746167d92035643431343032616263346232613736623937313964"
      "39313130313763353932a17600ce4200a85d0181a46e756c6cc4257ca89f8fe6fe306d589992f0526c4b36c4"
      "684f43f7c7383da2ed0bc599b7595f68656c6c6f");
}

// With one change in its versions that keeps their length, and the right checksum.
std::string ChangedHello(const std::string& from, const std::string& to) {
  constexpr size_t kStart = 13;
  constexpr size_t kBytes = 0x160;
  std::string file = absl::StrReplaceAll(HelloFile(), {{from, to}});
  EXPECT_NE(file, HelloFile());
  const uint64_t checksum = XXH64(file.data() + kStart, kBytes, 0);
  for (size_t i = 0; i < 4; ++i)
    file[kStart + kBytes + 4 - i] = static_cast<char>(checksum >> 8 * i);
  return file;
}

TEST(XlMetaTest, ReadsAnInlineObjectThatMinioWrote) {
  const std::string file = HelloFile();
  const DiskCopy copy{"", {}, ParseXlMeta(file)};
  ASSERT_TRUE(copy.records.ok());
  ASSERT_EQ(copy.records->size(), 1);
  const Record& record = copy.records->front();
  EXPECT_EQ(record.id, "null");
  EXPECT_EQ(record.modified_unix_ns, 0x18f5a1e1c7c0e029);
  EXPECT_EQ(record.coding,
            (Coding{"a7eaffeb-23b6-4f85-aca8-be2e7d420515", 1, 0, MiB(1), {{1, 5}}, 5}));
  EXPECT_EQ(record.user, (Metadata{{"content-type", "text/plain"},
                                   {"etag", "5d41402abc4b2a76b9719d911017c592"}}));
  EXPECT_EQ(record.system, (Metadata{{"inline-data", "true"}}));
  EXPECT_EQ(ReadVersion(ResolveSet({&copy}, 1, 0).versions.at(0), 5).value_or(""), "hello");
}

TEST(XlMetaTest, NoChangedOrTruncatedFileGivesOtherBytes) {
  const std::string whole = HelloFile();
  for (size_t i = 0; i < whole.size(); ++i) {
    std::string changed = whole;
    changed[i] ^= 0x11;
    for (const std::string& file : {changed, whole.substr(0, i)}) {
      const DiskCopy copy{"", {}, ParseXlMeta(file)};
      const Versions found = ResolveSet({&copy}, 1, 0);
      ASSERT_EQ(found.versions.size(), 1) << i;
      EXPECT_EQ(ReadVersion(found.versions[0], 100).value_or("hello"), "hello") << i;
    }
  }
}

TEST(XlMetaTest, TellsOtherFormatsFromDamage) {
  for (const std::string& version : {"1   "s, "\1\0\2\0"s, "\1\0\4\0"s, "\2\0\0\0"s}) {
    EXPECT_TRUE(absl::IsUnimplemented(ParseXlMeta(HelloFile().replace(4, 4, version)).status()));
  }
  EXPECT_TRUE(
      absl::IsUnimplemented(ParseXlMeta(ChangedHello("\3\3\1\xc4", "\3\4\1\xc4")).status()));
  EXPECT_TRUE(absl::IsDataLoss(ParseXlMeta(ChangedHello("\3\3\1\xc4", "\3\3\2\xc4")).status()));
  EXPECT_TRUE(absl::IsDataLoss(ParseXlMeta("").status()));
}

TEST(XlMetaTest, NamesAVersionWithNumbersOutOfRange) {
  const std::pair<std::string, std::string> changes[] = {{"EcM\1", "EcM\0"s},
                                                         {"EcN\0"s, "EcN\x7f"},
                                                         {"EcIndex\1", "EcIndex\2"},
                                                         {"EcBSize\xd2\0"s, "EcBSize\xd2\x7f"},
                                                         {"CSumAlgo\1", "CSumAlgo\2"},
                                                         {"\xa4Size\5", "\xa4Size\6"},
                                                         {"Sizes\x91\5", "Sizes\x91\xff"},
                                                         {"Type\1", "Type\3"}};
  for (const auto& [from, to] : changes) {
    const auto records = ParseXlMeta(ChangedHello(from, to));
    ASSERT_TRUE(records.ok()) << from;
    EXPECT_NE(records->at(0).unsupported, "") << from;
  }
}

TEST(XlMetaTest, SkipsInternalEntries) {
  EXPECT_EQ(ParseXlMeta(ChangedHello("\x13\1\6", "\x13\1\7")).value().size(), 0);
}

TEST(PackedTest, RefusesCountsAndDepthsBeyondTheInput) {
  for (const std::string& bytes :
       {"\xdd\xff\xff\xff\xff"s, "\xdf\xff\xff\xff\xff"s, "\xc6\xff\xff\xff\xff"s, "\xc1"s,
        std::string(100'000, '\x91') + "\1"}) {
    EXPECT_TRUE(PackedReader(bytes).Next().is_nil());
  }
}

TEST(VersionHeadersTest, DecodesChecksums) {
  const auto decode = [](const std::string& crc) {
    Record record;
    record.system["crc"] = crc;
    Metadata headers = ChecksumHeaders(record);
    return absl::StrCat(headers["x-amz-checksum-crc32"], " ", headers["x-amz-checksum-type"]);
  };
  EXPECT_EQ(decode("\x08\x36\x10\xa6\x86"), "NhCmhg== FULL_OBJECT");
  EXPECT_EQ(decode("\xc8\x01\x36\x10\xa6\x86\x02"), "NhCmhg==-2 COMPOSITE");
  EXPECT_EQ(decode("\xc8\x05\x36\x10\xa6\x86\x02"), "NhCmhg== FULL_OBJECT");
  EXPECT_EQ(decode("\x08\x36"), " ");
}

TEST(SystemFilesTest, ReadsOnlyADiskThatIsInItsOwnSets) {
  const auto parse = [](const char* sets) {
    return ParseDiskFormat(
        absl::StrCat(R"({"format":"xl","id":"d","xl":{"this":"b","sets":)", sets, "}}"));
  };
  EXPECT_EQ(parse(R"([["a","b"],["c","d"]])").value().sets.size(), 2);
  for (const char* sets : {R"([["a"]])", R"([["b","b"]])", R"([["b"],[]])", R"([["b",1]])", "7"}) {
    EXPECT_TRUE(absl::IsDataLoss(parse(sets).status())) << sets;
  }
  EXPECT_TRUE(absl::IsUnimplemented(ParseDiskFormat(R"({"format":"fs"})").status()));
}

TEST(SystemFilesTest, DoesNotCountADecommissionedPool) {
  const std::string pool =
      "\x81\xa3"
      "dec\x81\xa3"
      "cmp";
  EXPECT_EQ(CountActivePools("\1\0\1\0\x81\xa3pls\x92"s + pool + "\xc3" + pool + "\xc2").value(),
            1);
}

TEST(SystemFilesTest, TheOldLockFlagImpliesVersioning) {
  const BucketSettings settings = ParseBucketSettings("\1\0\1\0\x81\xabLockEnabled\xc3"s).value();
  EXPECT_TRUE(settings.contains("object-lock") && settings.contains("versioning"));
}

TEST(IdentityFilesTest, RefusesAServiceAccountWhosePolicyIsUnknown) {
  IdentityFiles files;
  const auto add = [&files](const std::string& name, const std::string& claims) {
    const nlohmann::json credentials = {
        {"parentUser", "alice"}, {"sessionToken", "x." + absl::WebSafeBase64Escape(claims) + ".y"}};
    return files
        .Add(absl::StrCat(kIdentityPrefix, "service-accounts/", name, "/identity.json"),
             nlohmann::json{{"credentials", credentials}}.dump())
        .ok();
  };
  EXPECT_TRUE(add("narrow", R"({"sa-policy":"embedded-policy","sessionPolicy":"e30="})"));
  EXPECT_TRUE(add("wide", R"({"sa-policy":"inherited-policy"})"));
  EXPECT_FALSE(add("lacking", R"({"sa-policy":"embedded-policy"})"));
  EXPECT_FALSE(add("silent", "{}"));
  EXPECT_FALSE(add("garbled", "{"));
  const auto accounts = nlohmann::json::parse(files.Archive().at("svcaccts"));
  EXPECT_EQ(accounts.size(), 2);
  EXPECT_EQ(accounts["narrow"]["claims"]["sessionPolicy"], "e30=");
  EXPECT_EQ(accounts["narrow"]["parent"], "alice");
}

}  // namespace
}  // namespace ballast::s3::importer::minio
