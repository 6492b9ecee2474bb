// SPDX-License-Identifier: Apache-2.0
#include <string>
#include <vector>

#include "absl/strings/str_cat.h"
#include "catalog/documents/object_lock.h"
#include "catalog/objects/expiry_planner.h"
#include "catalog/objects/restore_planners.h"
#include "catalog/protocol/xml.h"
#include "gtest/gtest.h"

namespace ballast::s3 {
namespace {

constexpr uint64_t kDayMs = 86'400'000;

// Entries of one key, newest first: each was created at noon of its day, which is also its id.
// A negative day is a delete marker.
std::vector<v1::ObjectInfo> Entries(const std::vector<int>& days) {
  std::vector<v1::ObjectInfo> entries;
  uint64_t successor_ms = 0;
  for (const int day : days) {
    v1::ObjectInfo& entry = entries.emplace_back();
    entry.set_key("b/k");
    entry.set_generation(std::abs(day));
    entry.set_version_id(entry.generation());
    entry.set_is_delete_marker(day < 0);
    entry.set_size_bytes(day < 0 ? 0 : day);
    entry.set_modified_unix_ms(entry.generation() * kDayMs + kDayMs / 2);
    entry.set_noncurrent_unix_ms(std::exchange(successor_ms, entry.modified_unix_ms()));
  }
  return entries;
}

std::string Document(const std::string& rule) {
  return "<LifecycleConfiguration><Rule><Status>Enabled</Status>" + rule +
         "</Rule></LifecycleConfiguration>";
}

// What the rule deletes at the midnight that begins `day`.
std::string Expire(const std::string& rule, const std::vector<v1::ObjectInfo>& entries, int day) {
  pugi::xml_document document;
  const absl::Status valid =
      CheckLifecycle(*ParseRoot(document, Document(rule), "LifecycleConfiguration"));
  if (!valid.ok()) return ErrorOf(valid).name;
  const std::vector<LifecycleRule> rules = ParseLifecycle(Document(rule));
  ExpiryPlanner planner(rules, absl::FromUnixMillis(day * static_cast<int64_t>(kDayMs)));
  std::vector<client::Deletion> deletions;
  for (const v1::ObjectInfo& entry : entries) planner.Add(entry, deletions);
  planner.Finish(deletions);
  std::string text;
  for (const client::Deletion& deletion : deletions) {
    absl::StrAppend(&text, text.empty() ? "" : " ", deletion.version_id.has_value() ? "" : "hide ",
                    *deletion.if_generation_match,
                    deletion.expiry.value_or(v1::ExpiryCondition()).sole_entry() ? " if sole" : "");
  }
  return text;
}

std::string Noncurrent(const std::string& content) {
  return "<NoncurrentVersionExpiration>" + content + "</NoncurrentVersionExpiration>";
}

constexpr char kOneDay[] = "<Expiration><Days>1</Days></Expiration>";
constexpr char kSoleMarkers[] =
    "<Expiration><ExpiredObjectDeleteMarker>true</ExpiredObjectDeleteMarker></Expiration>";

// The transitions at the midnight that begins `day`, of entries that have 128 KiB and `more_bytes`.
std::string Transitions(const std::string& rule, std::vector<v1::ObjectInfo> entries, int day,
                        int more_bytes = 0) {
  ExpiryPlanner planner(ParseLifecycle(Document(rule)),
                        absl::FromUnixMillis(day * static_cast<int64_t>(kDayMs)));
  std::vector<client::Deletion> deletions;
  for (v1::ObjectInfo& entry : entries) {
    entry.set_size_bytes((128 << 10) + more_bytes);
    planner.Add(entry, deletions);
  }
  std::string text;
  for (const ExpiryPlanner::ClassChange& change : planner.TakeTransitions()) {
    absl::StrAppend(&text, text.empty() ? "" : " ", change.generation, " to ",
                    StorageClassName(change.to));
  }
  return text;
}

std::string TransitionAfter(int days, const std::string& to) {
  return absl::StrCat("<Transition><Days>", days, "</Days><StorageClass>", to,
                      "</StorageClass></Transition>");
}

TEST(ExpiryPlannerTest, TheColdestDueTransitionAppliesUnlessADeletionIsDue) {
  const std::string rule = TransitionAfter(9, "GLACIER") + TransitionAfter(1, "STANDARD_IA");
  EXPECT_EQ(Transitions(rule, Entries({5, 1}), 6), "");
  EXPECT_EQ(Transitions(rule, Entries({5, 1}), 7), "5 to STANDARD_IA");
  EXPECT_EQ(Transitions(rule, Entries({5, 1}), 15), "5 to GLACIER");
  EXPECT_EQ(Transitions(rule, Entries({-5, 1}), 15), "");
  EXPECT_EQ(Transitions(rule + kOneDay, Entries({5}), 15), "");
  std::vector<v1::ObjectInfo> archived = Entries({5});
  v1::UserMetadata& entry = *archived[0].add_metadata();
  entry.set_name(kStorageClassEntry);
  entry.set_value("GLACIER_IR");
  EXPECT_EQ(Transitions(rule, archived, 7), "");
  EXPECT_EQ(Expire(TransitionAfter(1, "STANDARD"), {}, 1), "InvalidStorageClass");
}

TEST(ExpiryPlannerTest, SmallObjectsChangeTheirClassOnlyUnderAFilterBySize) {
  const std::string rule = TransitionAfter(1, "GLACIER");
  const std::string filter = "<Filter><ObjectSizeGreaterThan>1</ObjectSizeGreaterThan></Filter>";
  EXPECT_EQ(Transitions(rule, Entries({1}), 9, -1), "");
  EXPECT_EQ(Transitions(filter + rule, Entries({1}), 9, -1), "1 to GLACIER");
}

TEST(ExpiryPlannerTest, ATransitionOfVersionsSparesTheNewestOnes) {
  const std::string rule =
      "<NoncurrentVersionTransition><NoncurrentDays>2</NoncurrentDays><NewerNoncurrentVersions>1"
      "</NewerNoncurrentVersions><StorageClass>GLACIER</StorageClass></"
      "NoncurrentVersionTransition>";
  EXPECT_EQ(Transitions(rule, Entries({20, 10, 5, 1}), 12), "1 to GLACIER");
  EXPECT_EQ(Transitions(rule, Entries({20, 10, 5, 1}), 30), "5 to GLACIER 1 to GLACIER");
}

TEST(ExpiryPlannerTest, ExpirationOnlyHidesTheCurrentVersion) {
  EXPECT_EQ(Expire(kOneDay, Entries({5, 1}), 6), "");
  EXPECT_EQ(Expire(kOneDay, Entries({5, 1}), 7), "hide 5");
}

TEST(ExpiryPlannerTest, AllVersionsExpireWithTheirObjectButNoneEarly) {
  const std::string rule =
      "<Expiration><Days>1</Days><ExpiredObjectAllVersions>true</ExpiredObjectAllVersions>"
      "</Expiration>";
  EXPECT_EQ(Expire(rule, Entries({5, -3, 1}), 6), "");
  EXPECT_EQ(Expire(rule, Entries({5, -3, 1}), 7), "3 1 5 if sole hide 5");
  EXPECT_EQ(Expire(rule, Entries({-5, 1}), 7), "");
  EXPECT_EQ(Expire(rule, Entries({1, 10}), 10), "1 if sole hide 1");  // backdated
}

TEST(ExpiryPlannerTest, AVersionIsNotNoncurrentBeforeItWasWritten) {
  const std::string rule = Noncurrent("<NoncurrentDays>2</NoncurrentDays>");
  EXPECT_EQ(Expire(rule, Entries({1, 10}), 12), "");
  EXPECT_EQ(Expire(rule, Entries({1, 10}), 13), "10");
}

TEST(RewindPlannerTest, UndoesABackdatedWrite) {
  std::vector<v1::ObjectInfo> entries = Entries({2, 1, 10});
  entries[2].set_noncurrent_unix_ms(20 * kDayMs);  // when the other two arrived
  entries[1].set_generation(11);
  entries[0].set_generation(12);
  for (const uint64_t day : {15, 25}) {
    RewindPlanner planner(day * kDayMs);
    for (const v1::ObjectInfo& entry : entries) planner.AddEntry(entry);
    const RewindStep step = planner.Finish("b/k");
    EXPECT_EQ(step.kind, day == 15 ? RewindStep::Kind::kRestore : RewindStep::Kind::kUnchanged);
    EXPECT_EQ(step.version.version_id(), day == 15 ? 10 : 0);
  }
}

TEST(ExpiryPlannerTest, NoncurrentDaysCountFromTheSuccessor) {
  const std::string rule = Noncurrent("<NoncurrentDays>2</NoncurrentDays>");
  EXPECT_EQ(Expire(rule, Entries({20, 10, 1}), 12), "");
  EXPECT_EQ(Expire(rule, Entries({20, 10, 1}), 13), "1");
  std::vector<v1::ObjectInfo> with_null = Entries({20, 10});
  with_null[1].set_version_id(0);
  EXPECT_EQ(Expire(rule, with_null, 23), "10");
}

TEST(ExpiryPlannerTest, CountAndAgeMustBothBeExceeded) {
  const std::string rule = Noncurrent(
      "<NoncurrentDays>2</NoncurrentDays><NewerNoncurrentVersions>1</NewerNoncurrentVersions>");
  EXPECT_EQ(Expire(rule, Entries({9, 8, 2, 1}), 10), "1");
  EXPECT_EQ(Expire(rule, Entries({9, 8, 2, 1}), 99), "2 1");
}

TEST(ExpiryPlannerTest, AMarkerGoesOnlyWhenNothingIsLeftBehindIt) {
  EXPECT_EQ(Expire(kSoleMarkers, Entries({-5, 1}), 99), "");
  EXPECT_EQ(Expire(kSoleMarkers, Entries({-5}), 6), "5 if sole");
  EXPECT_EQ(Expire(kOneDay, Entries({-5}), 6), "");
  EXPECT_EQ(Expire(kOneDay, Entries({-5}), 7), "5 if sole");
  EXPECT_EQ(
      Expire(kSoleMarkers + Noncurrent("<NoncurrentDays>1</NoncurrentDays>"), Entries({-5, 1}), 7),
      "1 5 if sole");
}

TEST(ExpiryPlannerTest, EveryConditionOfAFilterMustHold) {
  const std::string rule =
      "<Filter><And><Prefix>k</Prefix><Tag><Key>a</Key><Value>1 2</Value></Tag>"
      "<ObjectSizeGreaterThan>3</ObjectSizeGreaterThan><ObjectSizeLessThan>5</ObjectSizeLessThan></"
      "And></Filter>";
  const auto tagged = [](int size, const std::string& tags) {
    std::vector<v1::ObjectInfo> entries = Entries({size});
    client::AddMetadata({{"x-amz-tagging", tags}}, entries[0]);
    return entries;
  };
  EXPECT_EQ(Expire(rule + kOneDay, tagged(4, "a=1%202&b=2"), 99), "hide 4");
  EXPECT_EQ(Expire(rule + kOneDay, tagged(4, "a=1"), 99), "");
  EXPECT_EQ(Expire(rule + kOneDay, tagged(3, "a=1%202"), 99), "");
  EXPECT_EQ(Expire(rule + kOneDay, tagged(5, "a=1%202"), 99), "");
  EXPECT_EQ(Expire(rule + kSoleMarkers, {}, 99), "InvalidRequest");
}

constexpr char kNextRule[] = "</Rule><Rule><Status>Enabled</Status>";

TEST(ExpiryPlannerTest, SeveralRulesDeleteAnEntryOnce) {
  const std::string old = Noncurrent("<NoncurrentDays>1</NoncurrentDays>");
  EXPECT_EQ(Expire(absl::StrCat(kOneDay, kNextRule, kOneDay), Entries({5, 1}), 99), "hide 5");
  EXPECT_EQ(Expire(old + kNextRule + old, Entries({5, 1}), 99), "1");
  EXPECT_EQ(Expire(kSoleMarkers + (kNextRule + old), Entries({-5, 1}), 99), "1 5 if sole");
}

TEST(ExpiryPlannerTest, ARuleDoesNotCountVersionsThatAnotherDeletes) {
  const std::string keeps_one = Noncurrent(
      "<NoncurrentDays>1</NoncurrentDays><NewerNoncurrentVersions>1</NewerNoncurrentVersions>");
  const std::string large = "<Filter><ObjectSizeGreaterThan>3</ObjectSizeGreaterThan></Filter>" +
                            Noncurrent("<NoncurrentDays>1</NoncurrentDays>");
  EXPECT_EQ(Expire("<Filter/>" + keeps_one + kNextRule + large, Entries({5, 4, 2, 1}), 99), "4 1");
}

TEST(ExpiryPlannerTest, NestedPrefixesAreListedOnce) {
  const std::vector<LifecycleRule> rules = {
      {.prefix = "b/c"}, {.prefix = "a"}, {.prefix = "b/"}, {.prefix = "a"}, {.prefix = "c"}};
  EXPECT_EQ(OutermostPrefixes(rules), (std::vector<std::string>{"a", "b/", "c"}));
}

TEST(ExpiryPlannerTest, WhatIsNotUnderstoodIsRefused) {
  EXPECT_EQ(Expire("<Filter><Owner>me</Owner></Filter>" + std::string(kOneDay), {}, 1),
            "MalformedXML");
  EXPECT_EQ(
      Expire("<Filter><ObjectSizeLessThan>x</ObjectSizeLessThan></Filter>" + std::string(kOneDay),
             {}, 1),
      "InvalidArgument");
  EXPECT_EQ(Expire(Noncurrent("<NoncurrentDays>0</NoncurrentDays>"), {}, 1), "InvalidArgument");
  EXPECT_EQ(Expire(Noncurrent("<NewerNoncurrentVersions>101</NewerNoncurrentVersions>"), {}, 1),
            "InvalidArgument");
}

std::string RewindTo(int day, const std::vector<v1::ObjectInfo>& entries) {
  RewindPlanner planner(day * kDayMs);
  for (const v1::ObjectInfo& entry : entries) planner.AddEntry(entry);
  const RewindStep step = planner.Finish("b/k");
  constexpr const char* kNames[] = {"unchanged", "restore", "delete", "lost"};
  return absl::StrCat(kNames[static_cast<int>(step.kind)], " ", step.version.version_id(), " over ",
                      step.current_generation);
}

TEST(RewindPlannerTest, EachKeyGetsTheStateThatItHad) {
  EXPECT_EQ(RewindTo(4, Entries({9, 3, 1})), "restore 3 over 9");
  EXPECT_EQ(RewindTo(4, Entries({-9, 3})), "restore 3 over 0");
  EXPECT_EQ(RewindTo(4, Entries({9, -3, 1})), "delete 0 over 9");
  EXPECT_EQ(RewindTo(4, Entries({9})), "delete 0 over 9");
  EXPECT_EQ(RewindTo(4, Entries({-9, 8})), "unchanged 0 over 0");
  EXPECT_EQ(RewindTo(4, Entries({3, 1})), "unchanged 0 over 3");
}

TEST(RewindPlannerTest, AnOlderVersionDoesNotStandInForOneThatIsGone) {
  std::vector<v1::ObjectInfo> entries = Entries({9, 3, 1});
  entries.erase(entries.begin() + 1);
  EXPECT_EQ(RewindTo(4, entries), "lost 0 over 9");
}

TEST(RewindPlannerTest, TimesAreAbsoluteLocalOrRelative) {
  const absl::Time now = absl::FromUnixSeconds(10 * 86400);
  const auto hours = [&](const char* text) {
    const auto time = ParseRewindTime(text, now, absl::FixedTimeZone(3600));
    return time.ok() ? absl::ToUnixSeconds(*time) / 3600 : -1;
  };
  EXPECT_EQ(hours("1970-01-02T03:00:00Z"), 27);
  EXPECT_EQ(hours("1970-01-02 03:00:00 UTC"), 27);
  EXPECT_EQ(hours("1970-01-02 03:00"), 26);
  EXPECT_EQ(hours("1970-01-02"), 23);
  EXPECT_EQ(hours("2d"), 192);
  EXPECT_EQ(hours("120m"), 238);
  for (const char* bad : {"", "5", "-1h", "11d", "inf", "infinite-past", "1971-01-01", "yesterday"})
    EXPECT_EQ(hours(bad), -1) << bad;
}

TEST(ObjectLockTest, YearsAreNeverShorterThanOnTheCalendar) {
  const auto days = [](const std::string& period) {
    const auto rules =
        RulesOf("Enabled",
                "<ObjectLockConfiguration><ObjectLockEnabled>Enabled</ObjectLockEnabled><Rule>"
                "<DefaultRetention><Mode>COMPLIANCE</Mode>" +
                    period + "</DefaultRetention></Rule></ObjectLockConfiguration>");
    return rules.ok() ? absl::StrCat(rules->default_retention_ms() / kDayMs)
                      : ErrorOf(rules.status()).name;
  };
  EXPECT_EQ(days("<Years>1</Years>"), "366");
  EXPECT_EQ(days("<Years>100</Years>"), "36525");
  EXPECT_EQ(days("<Years>101</Years>"), "InvalidRetentionPeriod");
  EXPECT_EQ(days("<Days>1</Days><Years>1</Years>"), "MalformedXML");
}

}  // namespace
}  // namespace ballast::s3
