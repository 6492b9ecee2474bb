// SPDX-License-Identifier: Apache-2.0
#include "tests/unit/services/master/versions/version_fixture.h"

namespace ballast::master {
namespace {

class VersionListingTest : public VersionFixture {
 protected:
  void SetUp() override {
    Enable();
    Store("a");
    Remove();
    Suspend();
    Store("n");
    Enable();
    Store("c");
    Store("d", "b/k/deep");
    Remove({}, "b/k/deep");
    Store("e", "b/l");
  }

  // Pages of one entry, continued as an S3 client does.
  std::string Walk(const std::string& delimiter, bool deletes) {
    v1::ListVersionsRequest request;
    request.set_prefix("b/");
    request.set_delimiter(delimiter);
    std::string text;
    for (bool more = true; more && text.size() < 200;) {
      const ListPage page = ListVersions(machine, request, 1);
      if (page.entries.empty()) break;
      more = page.more;
      const ObjectRecord* const record = page.entries[0].object;
      absl::StrAppend(&text, text.empty() ? "" : " ", Describe(page.entries[0]));
      request.set_start_after(std::string(record != nullptr ? record->key() : page.entries[0].key));
      request.set_after_version_id(record != nullptr ? record->version_id() : 0);
      if (deletes) Remove(request.after_version_id(), request.start_after());
    }
    return text;
  }
};

TEST_F(VersionListingTest, VersionsAndMarkersAreOneSequenceInLogOrder) {
  wall_ms = 5;  // the clock was set back
  Store("f");
  EXPECT_EQ(History(), "f* c n0 x a x* d e*");
}

TEST_F(VersionListingTest, PagesOfOneEntryRepeatAndSkipNothing) {
  EXPECT_EQ(Walk("", false), History());
  EXPECT_EQ(Walk("/", false), "c* n0 x a b/k/ e*");
}

TEST_F(VersionListingTest, PagingSurvivesTheDeletionOfTheEntryThatItEndedOn) {
  EXPECT_EQ(Walk("", true), "c* n0* x* a* x* d* e*");
  EXPECT_EQ(History(), "");
}

TEST_F(VersionListingTest, AKeyMarkerAloneResumesAfterTheKey) {
  v1::ListVersionsRequest request;
  request.set_start_after("b/k");
  EXPECT_EQ(History(request), "x* d e*");
  request.set_prefix("b/k");
  request.set_after_version_id(0);
  EXPECT_EQ(History(request), "x a x* d");
}

TEST_F(VersionListingTest, ADelimiterIsNeverFoundInAGeneration) {
  for (int i = 0; i < 300; ++i) Store("v", "c/k");
  for (int i = 0; i < 300; ++i) Store("v", "b/m");
  v1::ListVersionsRequest request;
  request.set_prefix("b/m");
  request.set_delimiter("/");
  EXPECT_EQ(ListVersions(machine, request, 1000).entries.size(), 300u);
}

TEST_F(VersionListingTest, ObjectListingsHideWhatIsUnderAMarker) {
  const ListPage page = machine.List({.prefix = "b/", .delimiter = "/", .limit = 10});
  ASSERT_EQ(page.entries.size(), 2u);
  EXPECT_EQ(page.entries[0].key, "b/k");
  EXPECT_EQ(page.entries[1].key, "b/l");
}

}  // namespace
}  // namespace ballast::master
