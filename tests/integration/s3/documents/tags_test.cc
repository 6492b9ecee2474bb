// SPDX-License-Identifier: Apache-2.0
#include "absl/strings/str_format.h"
#include "absl/strings/str_join.h"
#include "tests/integration/s3/documents/document_case.h"

namespace ballast::harness::documents {
namespace {

using TagDocumentTest = DocumentCase;

Headers TaggingHeader(const Pairs& tags) {
  return {{"x-amz-tagging", absl::StrJoin(tags, "&", absl::PairFormatter("="))}};
}

Pairs NumberedTags(int count) {
  Pairs tags(count);
  for (int i = 0; i < count; ++i) tags[i] = {absl::StrCat("k", i), "v"};
  return tags;
}

TEST_F(TagDocumentTest, TagsKeepTheirWholeText) {
  Write("k", "old");
  const std::string body = TaggingOf({{"a<!--x-->b", "c<![CDATA[+d]]>"}, {"e", " f "}, {"g", ""}});
  for (const std::string& path : {object_, bucket_}) {
    root_.Put(path + "?tagging", body).Must();
    EXPECT_EQ(TagsOf(path), (Headers{{"ab", "c+d"}, {"e", " f "}, {"g", ""}})) << path;
  }
}

TEST_F(TagDocumentTest, TagsUpToTheLimitsAreStored) {
  Write("k", "old");
  Pairs longest(10);
  for (int i = 0; i < 10; ++i) longest[i] = {Repeated(absl::StrCat(i), 128), Repeated("v", 256)};
  Pairs most(50);
  for (int i = 0; i < 50; ++i) most[i] = {absl::StrFormat("%0128d", i), Repeated("v", 256)};
  const std::vector<std::pair<std::string, Pairs>> cases = {
      {object_, longest},
      {object_, Pairs(1, {Repeated("ü", 128), Repeated("ü", 256)})},
      {object_, Pairs()},
      {bucket_, most}};
  for (const auto& [path, tags] : cases) {
    SCOPED_TRACE(absl::StrCat(tags.size(), " tags of ", path));
    root_.Put(path + "?tagging", TaggingOf(tags)).Must();
    EXPECT_EQ(TagsOf(path), Headers(tags.begin(), tags.end()));
  }
  const Headers metadata = {{"x-amz-meta-a", Repeated("x", 2000)}};
  root_.Put(object_, "old", Merged(TaggingHeader(longest), metadata)).Must();
  EXPECT_EQ(TagsOf(object_), Headers(longest.begin(), longest.end()));
}

TEST_F(TagDocumentTest, TagsBeyondTheLimitsAreRefusedOnEveryWrite) {
  const auto writers = Writers();
  Write("k", "old");
  const std::map<std::string, Pairs> cases = {{"long key", {{Repeated("k", 129), "v"}}},
                                              {"long value", {{"k", Repeated("v", 257)}}},
                                              {"empty key", {{"", "v"}}},
                                              {"duplicate", {{"k", "1"}, {"k", "2"}}},
                                              {"reserved", {{"aws:k", "v"}}},
                                              {"many", NumberedTags(11)}};
  for (const auto& [name, tags] : cases) {
    SCOPED_TRACE(name);
    const std::string code = name == "many" ? "" : "InvalidTag";
    EXPECT_THAT(root_.Put(object_ + "?tagging", TaggingOf(tags)), IsError(400, code));
    EXPECT_THAT(PostForm({.key = "form", .fields = {{"tagging", TaggingOf(tags)}}}), IsError(400));
    for (const auto& [way, write] : writers) {
      EXPECT_THAT(write(way, TaggingHeader(tags)), IsError(400)) << way;
    }
    const Pairs of_bucket = name == "many" ? NumberedTags(51) : tags;
    EXPECT_THAT(root_.Put(bucket_ + "?tagging", TaggingOf(of_bucket)), IsError(400, code));
  }
  EXPECT_EQ(Keys(), (Strings{"k", "source"}));
  EXPECT_EQ(TagsOf(object_), Headers{});
}

TEST_F(TagDocumentTest, AMalformedTagSetLeavesTheTags) {
  Write("k", "old");
  for (const std::string& path : {object_, bucket_}) {
    for (const char* body :
         {"<Tagging/>", "<Tagging><Tag><Key>b</Key><Value>2</Value></Tag></Tagging>",
          "<Tagging><TagSet><tag><Key>b</Key><Value>2</Value></tag></TagSet></Tagging>",
          "<Tagging><TagSet><Tag><Value>2</Value></Tag></TagSet></Tagging>"}) {
      SCOPED_TRACE(path + " " + body);
      root_.Put(path + "?tagging", TaggingOf({{"a", "1"}})).Must();
      EXPECT_THAT(root_.Put(path + "?tagging", body), IsError(400));
      EXPECT_EQ(TagsOf(path), (Headers{{"a", "1"}}));
    }
  }
}

}  // namespace
}  // namespace ballast::harness::documents
