// SPDX-License-Identifier: Apache-2.0
#include "services/master/metadata/objects/object_table.h"

#include <algorithm>
#include <set>
#include <string>
#include <vector>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "common/base/rng.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"

namespace ballast::master {
namespace {

using ::testing::ElementsAre;

class ObjectListTest : public ::testing::Test {
 protected:
  void Put(size_t table, const std::string& key) {
    tables_.resize(std::max(tables_.size(), table + 1));
    ObjectFacts facts;
    facts.key = key;
    facts.is_inline = true;
    tables_[table].Put(ObjectRecord(facts));
  }
  ListPage List(const ListQuery& query) const {
    std::vector<const ObjectTable*> tables;
    for (const ObjectTable& table : tables_) tables.push_back(&table);
    return ListObjects(tables, query);
  }
  std::vector<std::string> Names(const ListQuery& query) const {
    std::vector<std::string> names;
    for (const ListEntry& entry : List(query).entries) {
      names.push_back(absl::StrCat(entry.key, entry.object == nullptr ? "*" : ""));
    }
    return names;
  }

  std::vector<ObjectTable> tables_;
};

TEST_F(ObjectListTest, WhatHasTheDelimiterBehindThePrefixIsAFolder) {
  for (const char* key : {"a/", "a/x", "a/y/z", "b", "ab/c"}) Put(key[0] % 2, key);
  EXPECT_THAT(Names({.delimiter = "/", .limit = 9}), ElementsAre("a/*", "ab/*", "b"));
  EXPECT_THAT(Names({.prefix = "a/", .delimiter = "/", .limit = 9}),
              ElementsAre("a/", "a/x", "a/y/*"));
  EXPECT_THAT(Names({.prefix = "a", .delimiter = "/", .limit = 9}), ElementsAre("a/*", "ab/*"));
  EXPECT_THAT(Names({.delimiter = "y/", .limit = 9}),
              ElementsAre("a/", "a/x", "a/y/*", "ab/c", "b"));
}

TEST_F(ObjectListTest, AFolderInWhichTheLastPageEndedIsNotListedAgain) {
  for (int i = 0; i < 100; ++i) Put(i % 3, absl::StrCat("a/", i));
  Put(1, "a0");
  for (const char* after : {"a/", "a/5", "a/99", "a/zz"}) {
    EXPECT_THAT(Names({.after = after, .delimiter = "/", .limit = 9}), ElementsAre("a0")) << after;
  }
  EXPECT_THAT(Names({.after = "a", .delimiter = "/", .limit = 1}), ElementsAre("a/*"));
  EXPECT_TRUE(List({.delimiter = "/", .limit = 1}).more);
  EXPECT_FALSE(List({.delimiter = "/", .limit = 2}).more);
}

TEST_F(ObjectListTest, PagesAreWhatEveryKeyByItselfSays) {
  for (uint64_t seed = 1; seed <= 200; ++seed) {
    SCOPED_TRACE(absl::StrCat("seed ", seed));
    Rng rng(seed);
    const auto text = [&rng](uint64_t length_max) {
      std::string out;
      for (uint64_t n = rng.Below(length_max + 1); n > 0; --n) out += "ab/~"[rng.Below(4)];
      return out;
    };
    tables_.clear();
    std::set<std::string> keys;
    for (uint64_t n = rng.Below(300); n > 0; --n) {
      const std::string key = "k" + text(8);
      if (keys.insert(key).second) Put(rng.Below(1 + seed % 9), key);
    }
    const std::string prefix = rng.OneIn(3) ? "" : "k" + text(2);
    const std::string delimiter = rng.OneIn(4) ? "" : rng.OneIn(4) ? "a/" : "/";
    std::string after = rng.OneIn(2) ? "" : "k" + text(4);
    std::set<std::string> wanted;
    for (const std::string& key : keys) {
      if (!absl::StartsWith(key, prefix)) continue;
      const size_t end = delimiter.empty() ? std::string::npos : key.find(delimiter, prefix.size());
      const std::string name =
          end == std::string::npos ? key : key.substr(0, end + delimiter.size());
      if (name > after) wanted.insert(name);
    }
    std::vector<std::string> seen;
    const size_t limit = 1 + rng.Below(10);
    bool more = true;
    while (more) {
      const ListPage page =
          List({.prefix = prefix, .after = after, .delimiter = delimiter, .limit = limit});
      ASSERT_TRUE(page.entries.size() == limit || !page.more);
      for (const ListEntry& entry : page.entries) seen.emplace_back(entry.key);
      more = page.more;
      if (more) after = seen.back();
    }
    ASSERT_EQ(seen, std::vector<std::string>(wanted.begin(), wanted.end()));
  }
}

}  // namespace
}  // namespace ballast::master
