// SPDX-License-Identifier: Apache-2.0
#include <fnmatch.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <set>
#include <string>
#include <vector>

#include "common/base/byte_units.h"
#include "importer/minio/difference_plan.h"
#include "importer/minio/downtime.h"
#include "importer/s3/hidden_patterns.h"

namespace ballast::s3::importer {
namespace {

// A letter is an id and a time. "n" is the null version, "N" its copy with an id, "!" unconvertible.
History Lettered(const std::string& letters) {
  History history;
  for (const char letter : letters) {
    Entry& entry = history.emplace_back();
    if (letter != 'n') entry.version_id = std::string(1, letter);
    entry.modified_unix_ms = 1000 * (letter == 'N' ? 'n' : letter) + 1;
    if (letter == '!') entry.obstacle = absl::DataLossError("damaged");
  }
  return history;
}

std::string Removed(const std::string& source, const std::string& destination,
                    Versioning versioning = Versioning::kEnabled) {
  const History history = Lettered(source);
  std::string removed;
  for (const size_t i :
       PlanRemovals(history, FindOriginals(history, Lettered(destination), versioning))) {
    removed += destination[i];
  }
  return removed;
}

TEST(DifferencePlanTest, RemovesOnlyWhatTheSourceHasDeleted) {
  EXPECT_EQ(Removed("abc", "ab"), "");
  EXPECT_EQ(Removed("bde", "abcd"), "ac");
  EXPECT_EQ(Removed("", "ab"), "ab");
  EXPECT_EQ(Removed("a!b", "ab"), "");
  EXPECT_EQ(Removed("a!b", "a!b"), "!");
}

TEST(DifferencePlanTest, RemovesTheCopiesAboveAMissingVersion) {
  EXPECT_EQ(Removed("abcd", "acd"), "cd");
  EXPECT_EQ(Removed("ab", "ba"), "b");
}

TEST(DifferencePlanTest, ANullVersionHasAnIdOnlyWhereAConversionGivesItOne) {
  EXPECT_EQ(Removed("anb", "aNb"), "");
  EXPECT_EQ(Removed("an", "aN"), "");
  EXPECT_EQ(Removed("an", "aN", Versioning::kSuspended), "N");
  EXPECT_EQ(Removed("nb", "Nb"), "Nb");
}

TEST(HiddenPatternsTest, MatchEveryRunAndNothingAroundIt) {
  const std::set<std::string> sorted = {"*",    "*x",    "-",     "[a",   "\\",  "]",    "^",
                                        "a",    "a-b/c", "a-b/d", "a.b",  "a0",  "b*/x", "b/c/d",
                                        "b/ce", "b/cf",  "b/d",   "bb/e", "c?d", "cxd"};
  const std::vector<std::string> keys(sorted.begin(), sorted.end());
  for (size_t begin = 0; begin < keys.size(); ++begin) {
    KeyRun run{"", begin == 0 ? "" : keys[begin - 1]};
    const auto depth = std::ranges::count(keys[begin], '/');
    for (size_t last = begin; last < keys.size() && std::ranges::count(keys[last], '/') == depth;
         ++last) {
      run.keys.push_back(keys[last]);
      run.after = last + 1 == keys.size() ? "" : keys[last + 1];
      std::vector<std::string> matched;
      for (const std::string& key : keys) {
        for (const std::string& pattern : PatternsOfRun(run)) {
          EXPECT_EQ(pattern.find("**"), std::string::npos);
          if (fnmatch(pattern.c_str(), key.c_str(), FNM_PATHNAME | FNM_LEADING_DIR) == 0)
            matched.push_back(key);
        }
      }
      EXPECT_EQ(matched, run.keys);
    }
  }
}

TEST(HiddenPatternsTest, AreFewAndStayWithinThePrefix) {
  using Patterns = std::vector<std::string>;
  EXPECT_EQ(PatternsOfRun({"", "", {"a/1", "b/2", "c/"}}), Patterns{"*/*"});
  EXPECT_EQ(PatternsOfRun({"a/", "", {"a/1", "a/2"}}), Patterns{"a/*"});
  EXPECT_EQ(PatternsOfRun({"", "ä/x", {"ö", "ü"}}), Patterns{"[öü]*"});
}

TEST(DowntimeTest, OnlyAnUnpreparedSwitchDependsOnTheBytes) {
  DowntimeBasis basis{.versions = 1000, .bytes = GiB(1), .survey = absl::Seconds(1)};
  const Downtime little = EstimateDowntime(basis);
  basis.bytes = GiB(100);
  const Downtime much = EstimateDowntime(basis);
  EXPECT_GT(much.unprepared, 10 * little.unprepared);
  EXPECT_EQ(much.prepared, little.prepared);
  basis.read_bytes_per_second = MiB(100);
  EXPECT_GT(EstimateDowntime(basis).unprepared, absl::Seconds(2048));
  basis.locked_versions = basis.versions;
  EXPECT_GT(EstimateDowntime(basis).prepared, little.prepared);
}

}  // namespace
}  // namespace ballast::s3::importer
