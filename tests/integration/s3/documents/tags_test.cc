// SPDX-License-Identifier: Apache-2.0
#include "absl/strings/str_format.h"
#include "absl/strings/str_join.h"
#include "tests/integration/s3/documents/document_case.h"

namespace ballast::harness::documents {
namespace {

class TagDocumentTest : public DocumentCase {
 protected:
  Reply PutTags(const std::string& path, const std::string& body) const {
    return client_.Send("PUT", path + "?tagging", {}, body);
  }
  void ExpectTags(const std::string& path, const Pairs& tags) const {
    Strings expected;
    for (const auto& [key, value] : tags) expected.push_back(absl::StrCat(key, "=", value));
    EXPECT_THAT(client_.Tags(path), ::testing::UnorderedElementsAreArray(expected)) << path;
  }
};

Fields TaggingHeader(const Pairs& tags) {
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
    PutTags(path, body).Must();
    ExpectTags(path, {{"ab", "c+d"}, {"e", " f "}, {"g", ""}});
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
    PutTags(path, TaggingOf(tags)).Must();
    ExpectTags(path, tags);
  }
  client_.Store(object_, "old",
                Joined(TaggingHeader(longest), {{"x-amz-meta-a", Repeated("x", 2000)}}));
  ExpectTags(object_, longest);
}

TEST_F(TagDocumentTest, TagsBeyondTheLimitsAreRefusedOnEveryWrite) {
  const auto writers = client_.Writers(bucket_);
  Write("k", "old");
  const std::map<std::string, Pairs> cases = {{"long key", {{Repeated("k", 129), "v"}}},
                                              {"long value", {{"k", Repeated("v", 257)}}},
                                              {"empty key", {{"", "v"}}},
                                              {"duplicate", {{"k", "1"}, {"k", "2"}}},
                                              {"reserved", {{"aws:k", "v"}}},
                                              {"many", NumberedTags(11)}};
  for (const auto& [name, tags] : cases) {
    SCOPED_TRACE(name);
    ::testing::Matcher<Reply> is_refused = IsS3Error(400, "InvalidTag");
    if (name == "many") is_refused = HasStatus(400);
    EXPECT_THAT(PutTags(object_, TaggingOf(tags)), is_refused);
    EXPECT_THAT(PostForm({.key = "form", .fields = {{"tagging", TaggingOf(tags)}}}),
                HasStatus(400));
    for (const auto& [way, write] : writers) {
      EXPECT_THAT(write(PathOf(way), TaggingHeader(tags)), HasStatus(400)) << way;
    }
    const Pairs of_bucket = name == "many" ? NumberedTags(51) : tags;
    EXPECT_THAT(PutTags(bucket_, TaggingOf(of_bucket)), is_refused);
  }
  EXPECT_EQ(client_.Keys(bucket_), (Strings{"k", "source"}));
  ExpectTags(object_, {});
}

TEST_F(TagDocumentTest, AMalformedTagSetLeavesTheTags) {
  Write("k", "old");
  for (const std::string& path : {object_, bucket_}) {
    for (const char* body :
         {"<Tagging/>", "<Tagging><Tag><Key>b</Key><Value>2</Value></Tag></Tagging>",
          "<Tagging><TagSet><tag><Key>b</Key><Value>2</Value></tag></TagSet></Tagging>",
          "<Tagging><TagSet><Tag><Value>2</Value></Tag></TagSet></Tagging>"}) {
      SCOPED_TRACE(path + " " + body);
      PutTags(path, TaggingOf({{"a", "1"}})).Must();
      EXPECT_THAT(PutTags(path, body), HasStatus(400));
      ExpectTags(path, {{"a", "1"}});
    }
  }
}

}  // namespace
}  // namespace ballast::harness::documents
