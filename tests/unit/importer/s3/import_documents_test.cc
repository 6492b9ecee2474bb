// SPDX-License-Identifier: Apache-2.0
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <numeric>
#include <string>

#include "absl/strings/str_cat.h"
#include "common/base/byte_units.h"
#include "importer/s3/selection.h"
#include "replication/transfer/etags.h"
#include "replication/transfer/listing_page.h"
#include "replication/transfer/setting_documents.h"

namespace ballast::s3::importer {
namespace {

using testing::ElementsAre;
using testing::HasSubstr;
using testing::Pair;

std::string Listed(const char* element, const char* key, const char* id, int second) {
  return absl::StrCat("<", element, "><Key>", key, "</Key><VersionId>", id,
                      "</VersionId><LastModified>2020-01-01T00:00:0", second,
                      ".250Z</LastModified><Size>3</Size><ETag>&quot;x&quot;</ETag></", element,
                      ">");
}

absl::StatusOr<ListingPage> Page(const std::string& content, bool merge_by_time = true) {
  return ParseListingPage(absl::StrCat("<ListVersionsResult>", content, "</ListVersionsResult>"),
                          /*versions=*/true, merge_by_time);
}

std::string IdsOf(const ListingPage& page) {
  std::string ids;
  for (const ListedEntry& listed : page.entries) ids += listed.entry.version_id;
  return ids;
}

TEST(ImportListingTest, MergesMarkersThatAreListedApart) {
  const std::string apart = Listed("Version", "a", "3", 3) + Listed("Version", "a", "1", 1) +
                            Listed("Version", "b", "9", 1) + Listed("DeleteMarker", "a", "2", 2);
  EXPECT_EQ(IdsOf(*Page(apart)), "3219");
  EXPECT_EQ(IdsOf(*Page(apart, /*merge_by_time=*/false)), "3129");
}

TEST(ImportListingTest, TrustsAnInterleavedOrderOverTheClock) {
  EXPECT_EQ(IdsOf(*Page(Listed("Version", "a", "3", 1) + Listed("DeleteMarker", "a", "2", 5) +
                        Listed("Version", "a", "1", 3))),
            "321");
}

TEST(ImportListingTest, DecodesKeysOnlyIfTheyAreEncoded) {
  const std::string entry = Listed("Version", "a+b%2B", "1", 1);
  EXPECT_EQ(Page(entry)->entries[0].key, "a+b%2B");
  const auto page = Page(entry +
                         "<EncodingType>url</EncodingType><IsTruncated>true</IsTruncated>"
                         "<NextKeyMarker>a%20</NextKeyMarker>");
  EXPECT_EQ(page->entries[0].key, "a b+");
  EXPECT_EQ(page->entries[0].entry.etag, "x");
  EXPECT_EQ(page->entries[0].entry.modified_unix_ms, 1577836801250);
  EXPECT_THAT(page->next, ElementsAre(Pair("key-marker", "a ")));
}

TEST(ImportListingTest, RefusesWhatWouldLookLikeAShorterListing) {
  EXPECT_FALSE(Page("<IsTruncated>true</IsTruncated>").ok());
  EXPECT_FALSE(Page("<Version><Key>a</Key></Version>").ok());
  EXPECT_FALSE(ParseListingPage("<html/>", true, true).ok());
  EXPECT_FALSE(ParseListingPage("<ListVersionsResult>", true, true).ok());
}

TEST(ImportEtagTest, TellsDigestsFromOtherEtags) {
  const std::string md5 = "900150983cd24fb0d6963f7d28e17f72";
  EXPECT_TRUE(ClassifyEtag(md5, 3, "").is_digest);
  EXPECT_TRUE(ClassifyEtag(md5 + "-12", 3, "AES256").is_digest);
  EXPECT_EQ(ClassifyEtag(md5 + "-12", 3, "aws:kms").parts, 12);
  EXPECT_FALSE(ClassifyEtag(md5, 3, "aws:kms").is_digest);
  EXPECT_FALSE(ClassifyEtag("0000000000000007d6963f7d00000003-1", 3, "").is_digest);
  for (const std::string& etag : {std::string(), md5.substr(1), md5 + "-0", md5 + "-10001"}) {
    EXPECT_FALSE(ClassifyEtag(etag, 3, "").is_digest) << etag;
  }
}

TEST(ImportEtagTest, EvenPartsCoverTheObjectWithinTheLimit) {
  for (const uint64_t size : {uint64_t{0}, MiB(64), MiB(64) + 1, TiB(5) + 1}) {
    const std::vector<uint64_t> parts = EvenParts(size);
    EXPECT_EQ(std::accumulate(parts.begin(), parts.end(), uint64_t{0}), size);
    EXPECT_GE(parts.size(), 1);
    EXPECT_LE(parts.size(), 10'000);
  }
}

TEST(ImportSettingTest, DropsOnlyTheLifecycleActionsThatBallastLacks) {
  const Translation lifecycle = TranslateSetting(
      "lifecycle",
      "<LifecycleConfiguration><Rule><ID>cold</ID><Transition><Days>1</Days></Transition></Rule>"
      "<Rule><ID>old</ID><Filter><Prefix> </Prefix></Filter><Expiration><Days>9</Days></Expiration>"
      "</Rule><ExpiryUpdatedAt>now</ExpiryUpdatedAt></LifecycleConfiguration>");
  EXPECT_THAT(lifecycle.text,
              HasSubstr("<LifecycleConfiguration><Rule><ID>old</ID><Filter><Prefix> </Prefix>"));
  EXPECT_THAT(lifecycle.text, HasSubstr("</Rule></LifecycleConfiguration>"));
  EXPECT_THAT(lifecycle.dropped,
              ElementsAre("rule 'cold': Transition names a class of the source"));
}

TEST(ImportSettingTest, EmptyDocumentsSetNothing) {
  EXPECT_EQ(TranslateSetting("tagging", "<Tagging><TagSet/></Tagging>").text, "");
  EXPECT_EQ(TranslateSetting("notification", "<NotificationConfiguration/>").text, "");
  EXPECT_EQ(TranslateSetting("cors", "<ListBucketResult><Name>b</Name></ListBucketResult>").text,
            "");
}

TEST(ImportSettingTest, AnAclNeverGrantsMoreThanTheSources) {
  const auto acl = [](const char* grantee, const char* permission) {
    return TranslateAcl(absl::StrCat(
        "<AccessControlPolicy><Owner><ID>me</ID></Owner><AccessControlList><Grant><Grantee>",
        grantee, "</Grantee><Permission>", permission,
        "</Permission></Grant></AccessControlList></AccessControlPolicy>"));
  };
  const char* const everybody = "<URI>http://acs.amazonaws.com/groups/global/AllUsers</URI>";
  EXPECT_EQ(acl(everybody, "READ").text, "public-read");
  EXPECT_EQ(acl(everybody, "WRITE").text, "private");
  EXPECT_TRUE(acl("<ID>me</ID>", "FULL_CONTROL").dropped.empty());
  EXPECT_THAT(acl("<ID>you</ID>", "READ").dropped, ElementsAre(HasSubstr("READ for you")));
}

TEST(ImportSelectionTest, SelectsNoKeyTwice) {
  EXPECT_THAT(*ParseSelection({"b/x/y", "a/z", "b/x", "a", "b/w"}),
              ElementsAre(Pair("a", ElementsAre("")), Pair("b", ElementsAre("w", "x"))));
  EXPECT_FALSE(ParseSelection({"/x"}).ok());
}

}  // namespace
}  // namespace ballast::s3::importer
