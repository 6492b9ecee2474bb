// SPDX-License-Identifier: Apache-2.0
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <random>
#include <string>

#include "replication/transfer/key_plan.h"

namespace ballast::s3::importer {
namespace {

using testing::ElementsAre;
using testing::HasSubstr;
using testing::IsEmpty;

constexpr PlanOptions kPlain{Versioning::kOff, Versioning::kOff};
constexpr PlanOptions kVersioned{Versioning::kEnabled, Versioning::kEnabled};

Entry Version(const std::string& id, int64_t unix_ms, const std::string& etag = "e") {
  return {id, false, unix_ms, 5, etag, std::nullopt};
}
Entry Marker(const std::string& id, int64_t unix_ms) {
  return {id, true, unix_ms, 0, "", std::nullopt};
}
Entry Imported(const Entry& source, const std::string& id) {
  Entry copy = source;
  copy.version_id = id;
  if (!copy.is_marker) ApplyOrigin(OriginOf(source), copy);
  return copy;
}

TEST(ImportPlanTest, ContinuesAfterTheNewestCopy) {
  const History source = {Version("a", 1000), Marker("b", 2000), Version("c", 3000)};
  EXPECT_THAT(PlanKey(source, {}, kVersioned).copy, ElementsAre(0, 1, 2));
  EXPECT_THAT(PlanKey(source, {Imported(source[0], "1")}, kVersioned).copy, ElementsAre(1, 2));
}

TEST(ImportPlanTest, CountsEqualVersionsOfOneMillisecond) {
  const History source = {Version("a", 1000), Version("b", 1000), Version("c", 1000)};
  const History copies = {Imported(source[0], "1"), Imported(source[1], "2")};
  EXPECT_THAT(PlanKey(source, copies, kVersioned).copy, ElementsAre(2));
}

TEST(ImportPlanTest, RecognizesANullVersionListedInWholeSeconds) {
  const KeyPlan plan = PlanKey({Version("null", 1234)}, {Version("null", 1000)}, kPlain);
  EXPECT_EQ(plan.present.size(), 1);
  EXPECT_THAT(plan.copy, IsEmpty());
}

TEST(ImportPlanTest, RecognizesACopyWithAnotherEtagByItsOrigin) {
  const Entry source = Version("a", 1234, "opaque");
  Entry copy = Version("1", 1234, "md5");
  ApplyOrigin(OriginOf(source), copy);
  EXPECT_EQ(PlanKey({source}, {copy}, kVersioned).present.size(), 1);
}

TEST(ImportPlanTest, ReplacesOnlyWhatAnImportWrote) {
  const Entry old = Version("null", 1100, "old");
  const History source = {Version("null", 9000, "new")};
  EXPECT_THAT(PlanKey(source, {Imported(old, "null")}, kPlain).copy, ElementsAre(0));
  Entry copied_by_a_client = Version("null", 5000, "old");
  ApplyOrigin(OriginOf(old), copied_by_a_client);
  for (const Entry& foreign : {old, copied_by_a_client}) {
    for (const PlanOptions& options : {kPlain, kVersioned}) {
      const KeyPlan plan = PlanKey(source, {foreign}, options);
      EXPECT_THAT(plan.conflict, HasSubstr("not imported"));
      EXPECT_THAT(plan.copy, IsEmpty());
    }
  }
}

TEST(ImportPlanTest, ProtectsAForeignNullVersionBelowTheCurrentOne) {
  const History source = {Version("a", 2000), Marker("null", 3000)};
  const History found = {Version("null", 1000, "foreign"), Imported(source[0], "1")};
  const KeyPlan plan = PlanKey(source, found, {Versioning::kSuspended, Versioning::kSuspended});
  EXPECT_THAT(plan.conflict, HasSubstr("null version"));
  EXPECT_THAT(plan.copy, IsEmpty());
}

TEST(ImportPlanTest, AcceptsTheSameContentFromAnotherTool) {
  const KeyPlan plan = PlanKey({Version("null", 1000)}, {Version("null", 7000)}, kPlain);
  EXPECT_EQ(plan.present.size(), 1);
  EXPECT_EQ(plan.conflict, "");
}

TEST(ImportPlanTest, LeavesANewerForeignVersionOfAnUnchangedKey) {
  const History source = {Version("a", 1000)};
  const KeyPlan plan =
      PlanKey(source, {Imported(source[0], "1"), Version("2", 2000, "foreign")}, kVersioned);
  EXPECT_EQ(plan.conflict, "");
  EXPECT_THAT(plan.extra, ElementsAre(1));
}

TEST(ImportPlanTest, OnlyALaterWriteOutranksAnUnknownMarker) {
  const Entry first = Version("a", 1000);
  const History found = {Imported(first, "1"), Marker("2", 3000)};
  EXPECT_THAT(PlanKey({first}, found, kVersioned).conflict, HasSubstr("delete marker"));
  EXPECT_THAT(PlanKey({first, Version("b", 2000)}, found, kVersioned).copy, IsEmpty());
  EXPECT_THAT(PlanKey({first, Version("b", 4000)}, found, kVersioned).copy, ElementsAre(1));
}

TEST(ImportPlanTest, NeverPutsAnOlderVersionOnTop) {
  const History source = {Version("a", 1000), Version("b", 2000)};
  const KeyPlan plan = PlanKey(source, {Imported(source[1], "1")}, kVersioned);
  EXPECT_THAT(plan.too_old, ElementsAre(0));
  EXPECT_THAT(plan.copy, IsEmpty());
}

TEST(ImportPlanTest, WritesNullVersionsWhileVersioningIsNotEnabled) {
  const History first = {Version("null", 1000), Version("a", 2000)};
  KeyPlan plan = PlanKey(first, {}, {Versioning::kOff, Versioning::kEnabled});
  EXPECT_THAT(plan.copy, ElementsAre(0));
  EXPECT_THAT(plan.deferred, ElementsAre(1));
  const History last = {Version("a", 1000), Version("null", 2000)};
  plan = PlanKey(last, {}, {Versioning::kEnabled, Versioning::kSuspended});
  EXPECT_THAT(plan.copy, ElementsAre(0));
  EXPECT_THAT(plan.deferred, ElementsAre(1));
  EXPECT_THAT(PlanKey(last, {}, kVersioned).copy, ElementsAre(0, 1));
}

TEST(ImportPlanTest, ConvergesWhenInterruptedAfterEveryWrite) {
  for (unsigned seed = 0; seed < 300; ++seed) {
    SCOPED_TRACE(seed);
    std::minstd_rand random(seed + 1);
    History source;
    const size_t null_at = random() % 8;
    for (int64_t time = 1000; source.size() < 6; time += static_cast<int64_t>(random() % 2) * 500) {
      const std::string id = source.size() == null_at ? "null" : std::to_string(source.size());
      source.push_back(random() % 3 == 0 ? Marker(id, time) : Version(id, time));
    }
    History found;
    for (const Versioning now : {Versioning::kOff, Versioning::kEnabled, Versioning::kSuspended}) {
      while (found.size() <= source.size()) {
        const KeyPlan plan = PlanKey(source, found, {now, Versioning::kSuspended});
        ASSERT_EQ(plan.conflict, "");
        if (plan.copy.empty()) break;
        ASSERT_EQ(plan.copy.front(), found.size());
        found.push_back(Imported(source[found.size()], now == Versioning::kEnabled ? "1" : "null"));
      }
    }
    EXPECT_EQ(found.size(), source.size());
  }
}

}  // namespace
}  // namespace ballast::s3::importer
