// SPDX-License-Identifier: Apache-2.0
#include <cstdint>
#include <string>
#include <vector>

#include "absl/strings/str_cat.h"
#include "catalog/buckets/deleted_buckets.h"
#include "catalog/objects/restore_planners.h"
#include "gtest/gtest.h"

namespace ballast::s3 {
namespace {

using Live = std::vector<v1::ObjectInfo>;
using Gone = std::vector<v1::DeletedEntry>;

// Its time is also its generation and its size.
v1::ObjectInfo WrittenAt(uint64_t unix_ms, uint64_t noncurrent_unix_ms = 0) {
  v1::ObjectInfo object;
  object.set_key("b/k");
  object.set_generation(unix_ms);
  object.set_size_bytes(unix_ms);
  object.set_modified_unix_ms(unix_ms);
  object.set_noncurrent_unix_ms(noncurrent_unix_ms);
  return object;
}

v1::ObjectInfo MarkerAt(uint64_t unix_ms) {
  v1::ObjectInfo marker = WrittenAt(unix_ms);
  marker.set_is_delete_marker(true);
  return marker;
}

v1::DeletedEntry DeletedAt(uint64_t unix_ms, const v1::ObjectInfo& object, uint64_t became = 0) {
  v1::DeletedEntry entry;
  *entry.mutable_object() = object;
  entry.set_removed_unix_ms(unix_ms);
  entry.set_cause(v1::DeletedEntry::CAUSE_DELETED);
  entry.set_restored_generation(became);
  return entry;
}

v1::DeletedEntry ReplacedAt(uint64_t unix_ms, const v1::ObjectInfo& object, uint64_t became = 0) {
  v1::DeletedEntry entry = DeletedAt(unix_ms, object, became);
  entry.set_cause(v1::DeletedEntry::CAUSE_REPLACED);
  return entry;
}

template <typename Planner>
auto PlanOneKey(Planner planner, const Live& live, const Gone& gone) {
  for (const v1::ObjectInfo& entry : live) planner.AddEntry(entry);
  for (const v1::DeletedEntry& entry : gone) planner.AddDeleted(entry);
  auto step = planner.Finish("b/k");
  EXPECT_EQ(planner.Finish("b/next").kind, decltype(step)().kind);
  return step;
}

std::string RewindTo(uint64_t unix_ms, const Live& live, const Gone& gone) {
  const RewindStep step = PlanOneKey(RewindPlanner(unix_ms), live, gone);
  if (step.kind == RewindStep::Kind::kUnchanged) return "unchanged";
  if (step.kind == RewindStep::Kind::kDelete)
    return absl::StrCat("delete ", step.current_generation);
  EXPECT_EQ(step.kind, RewindStep::Kind::kUndelete);
  return absl::StrCat(step.version.generation(), " over ", step.current_generation);
}

std::string UndeleteWith(const UndeleteOptions& options, const Live& live, const Gone& gone) {
  const UndeleteStep step = PlanOneKey(UndeletePlanner(options), live, gone);
  const char* const kinds[] = {"none", "done", "occupied", "restore", "unhide", "copy"};
  std::string text = kinds[static_cast<int>(step.kind)];
  for (const v1::ObjectInfo& entry : step.entries) absl::StrAppend(&text, " ", entry.generation());
  for (const v1::ObjectInfo& marker : step.markers)
    absl::StrAppend(&text, " -", marker.generation());
  return text;
}

TEST(UnversionedRewindTest, AnEntryIsCurrentFromItsWriteUntilItsRemoval) {
  const Live live = {WrittenAt(40)};
  const Gone gone = {DeletedAt(30, WrittenAt(20)), ReplacedAt(20, WrittenAt(10))};
  EXPECT_EQ(RewindTo(9, live, gone), "delete 40");
  EXPECT_EQ(RewindTo(10, live, gone), "10 over 40");
  EXPECT_EQ(RewindTo(19, live, gone), "10 over 40");
  EXPECT_EQ(RewindTo(20, live, gone), "20 over 40");
  EXPECT_EQ(RewindTo(30, live, gone), "delete 40");
  EXPECT_EQ(RewindTo(40, live, gone), "unchanged");
  EXPECT_EQ(RewindTo(9, {}, gone), "unchanged");
  EXPECT_EQ(RewindTo(29, {}, gone), "20 over 0");
  EXPECT_EQ(RewindTo(30, {}, gone), "unchanged");
}

TEST(UnversionedRewindTest, ALaterChangeOfMetadataDoesNotMakeAnObjectNew) {
  v1::ObjectInfo touched = WrittenAt(10);
  touched.set_first_modified_unix_ms(10);
  touched.set_modified_unix_ms(30);
  EXPECT_EQ(RewindTo(20, {touched}, {}), "unchanged");
  EXPECT_EQ(RewindTo(20, {}, {DeletedAt(40, touched)}), "10 over 0");
}

TEST(UnversionedRewindTest, AnImportThatClaimsAnEarlierTimeIsUndone) {
  v1::ObjectInfo imported = WrittenAt(30);
  imported.set_modified_unix_ms(5);
  EXPECT_EQ(RewindTo(20, {imported}, {ReplacedAt(30, WrittenAt(10))}), "10 over 30");
}

TEST(UnversionedRewindTest, ASecondRewindChangesNothingAndALaterTimeUndoesIt) {
  const Gone gone = {ReplacedAt(30, WrittenAt(20)), ReplacedAt(20, WrittenAt(10), 30)};
  EXPECT_EQ(RewindTo(15, {WrittenAt(30)}, gone), "unchanged");
  EXPECT_EQ(RewindTo(25, {WrittenAt(30)}, gone), "20 over 30");
}

TEST(UndeletePlannerTest, RestoresWhatTheKeyHadLast) {
  const Gone gone = {DeletedAt(30, WrittenAt(20)), ReplacedAt(20, WrittenAt(10))};
  EXPECT_EQ(UndeleteWith({}, {}, gone), "restore 20");
  EXPECT_EQ(UndeleteWith({.since_unix_ms = 30}, {}, gone), "restore 20");
  EXPECT_EQ(UndeleteWith({.since_unix_ms = 31}, {}, gone), "none");
  EXPECT_EQ(UndeleteWith({.generation = 10}, {}, gone), "restore 10");
  EXPECT_EQ(UndeleteWith({.generation = 11}, {}, gone), "none");
  EXPECT_EQ(UndeleteWith({}, {}, {gone[1]}), "none");
}

TEST(UndeletePlannerTest, ReplacesAnObjectOnlyOnRequestAndOnlyOnce) {
  const Gone gone = {ReplacedAt(40, WrittenAt(30)), DeletedAt(20, WrittenAt(10))};
  EXPECT_EQ(UndeleteWith({}, {WrittenAt(40)}, gone), "occupied 10");
  EXPECT_EQ(UndeleteWith({.generation = 30}, {WrittenAt(40)}, gone), "occupied 30");
  EXPECT_EQ(UndeleteWith({.overwrite = true}, {WrittenAt(40)}, gone), "restore 10");
  EXPECT_EQ(UndeleteWith({.overwrite = true}, {WrittenAt(40)}, {gone[0]}), "none");
  EXPECT_EQ(UndeleteWith({.overwrite = true}, {WrittenAt(40)},
                         {gone[0], DeletedAt(20, WrittenAt(10), 40)}),
            "done");
}

TEST(UndeletePlannerTest, LeavesExpiredObjectsUnlessAsked) {
  v1::DeletedEntry expired = DeletedAt(20, WrittenAt(10));
  expired.set_cause(v1::DeletedEntry::CAUSE_EXPIRED);
  EXPECT_EQ(UndeleteWith({}, {}, {expired}), "none");
  EXPECT_EQ(UndeleteWith({.expired = true}, {}, {expired}), "restore 10");
}

TEST(UndeletePlannerTest, UncoversTheVersionThatTheMarkersHid) {
  const Live live = {MarkerAt(50), MarkerAt(40), WrittenAt(10, 20), MarkerAt(5)};
  EXPECT_EQ(UndeleteWith({}, live, {}), "unhide 10 -40 -50");
  EXPECT_EQ(UndeleteWith({.keeps_markers = true}, live, {}), "copy 10 -40 -50");
  EXPECT_EQ(UndeleteWith({.since_unix_ms = 41}, live, {}), "none");
  EXPECT_EQ(UndeleteWith({}, live, {DeletedAt(30, WrittenAt(20))}), "unhide 10 -40 -50");
  EXPECT_EQ(UndeleteWith({}, live, {DeletedAt(60, WrittenAt(20, 40))}), "restore 20");
  EXPECT_EQ(UndeleteWith({}, {MarkerAt(40)}, {ReplacedAt(40, WrittenAt(20))}), "restore 20");
  EXPECT_EQ(UndeleteWith({}, {MarkerAt(40)}, {}), "none");
}

TEST(UndeletePlannerTest, AKeyThatWasDeletedLongBeforeItsPurgeStaysDeleted) {
  const Gone gone = {DeletedAt(90, MarkerAt(20)), DeletedAt(90, WrittenAt(10, 20))};
  EXPECT_EQ(UndeleteWith({.purged_since_unix_ms = 20}, {}, gone), "restore 10");
  EXPECT_EQ(UndeleteWith({.purged_since_unix_ms = 21}, {}, gone), "none");
}

TEST(UndeletePlannerTest, RestoresAllVersionsInOrderAndContinuesAfterAnInterruption) {
  Gone gone = {DeletedAt(90, WrittenAt(30)), DeletedAt(90, WrittenAt(20, 30)),
               DeletedAt(90, WrittenAt(10, 20))};
  EXPECT_EQ(UndeleteWith({}, {}, gone), "restore 30");
  EXPECT_EQ(UndeleteWith({.all_versions = true}, {}, gone), "restore 10 20 30");
  gone[2].set_restored_generation(100);
  EXPECT_EQ(UndeleteWith({.all_versions = true}, {WrittenAt(100)}, gone), "restore 20 30");
  EXPECT_EQ(UndeleteWith({.all_versions = true}, {WrittenAt(101), WrittenAt(100)}, gone),
            "occupied 30");
}

TEST(UndeletePlannerTest, AHiddenKeyReturnsOnlyBehindItsMarker) {
  Gone gone = {DeletedAt(90, MarkerAt(20)), DeletedAt(90, WrittenAt(10))};
  EXPECT_EQ(UndeleteWith({.since_unix_ms = 21, .purged_since_unix_ms = 21}, {}, gone), "none");
  EXPECT_EQ(UndeleteWith({.since_unix_ms = 20, .purged_since_unix_ms = 20}, {}, gone),
            "restore 10");
  const UndeleteOptions all = {
      .since_unix_ms = 21, .purged_since_unix_ms = 21, .all_versions = true};
  EXPECT_EQ(UndeleteWith(all, {}, gone), "restore 10 20");
  gone[1].set_restored_generation(100);
  EXPECT_EQ(UndeleteWith(all, {WrittenAt(100)}, gone), "restore 20");
  gone[0].set_restored_generation(101);
  EXPECT_EQ(UndeleteWith(all, {MarkerAt(101), WrittenAt(100, 101)}, gone), "done");
}

TEST(LastDeletionTest, BeginsAfterTheLastPause) {
  const auto begin = [](const Live& live, const Gone& gone, uint64_t until = UINT64_MAX) {
    LastDeletion last(until);
    for (const v1::ObjectInfo& entry : live) last.AddEntry(entry);
    for (const v1::DeletedEntry& entry : gone) last.AddDeleted(entry);
    last.FinishKey();
    return last.BeginUnixMs().value_or(0);
  };
  const Gone gone = {ReplacedAt(500'000, WrittenAt(4)), DeletedAt(120'000, WrittenAt(3)),
                     DeletedAt(100'000, WrittenAt(2)), DeletedAt(70'000, WrittenAt(1))};
  EXPECT_EQ(begin({WrittenAt(5)}, {}), 0u);
  EXPECT_EQ(begin({}, gone), 100'000u);
  EXPECT_EQ(begin({}, gone, 99'999), 70'000u);
  EXPECT_EQ(begin({MarkerAt(99'000)}, gone), 70'000u);
  EXPECT_EQ(begin({}, {DeletedAt(900'000, MarkerAt(200'000))}), 200'000u);
  EXPECT_EQ(begin({MarkerAt(900'000)}, {DeletedAt(800'000, MarkerAt(200'000), 900'000)}), 200'000u);
}

TEST(UndoWindowTest, AnEntryBelongsToTheBucketThatHadTheName) {
  for (const uint64_t own : {10, 20, 40, 99}) EXPECT_TRUE(IsInPeriods({10, 20, 40}, own)) << own;
  for (const uint64_t other : {9, 21, 39}) EXPECT_FALSE(IsInPeriods({10, 20, 40}, other)) << other;
  EXPECT_FALSE(IsInPeriods({10, 20}, 40));
}

TEST(UndoWindowTest, IsStoredAsItWasGiven) {
  Bucket bucket;
  for (const char* text : {"0", "1ms", "1h30m", "366d"}) {
    bucket.undo = EncodeUndoWindow(ParseUndoWindow(text).value());
    EXPECT_EQ(UndoWindowText(UndoWindowOf(bucket).value().value_or(7)), text);
  }
  bucket.undo = EncodeUndoWindow(ParseUndoWindow("default").value());
  EXPECT_FALSE(UndoWindowOf(bucket).value().has_value());
  for (const char* damaged : {"[", "3", R"({"window_ms": "1"})"}) {
    bucket.undo = damaged;
    EXPECT_FALSE(UndoWindowOf(bucket).ok()) << damaged;
  }
}

}  // namespace
}  // namespace ballast::s3
