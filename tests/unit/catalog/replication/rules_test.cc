// SPDX-License-Identifier: Apache-2.0
#include <cstdint>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_replace.h"
#include "catalog/documents/replication_rules.h"
#include "catalog/protocol/s3_error.h"
#include "catalog/protocol/xml.h"
#include "catalog/records/envelope.h"
#include "common/base/rng.h"
#include "gtest/gtest.h"
#include "tests/support/hex_example.h"

namespace ballast::s3 {
namespace {

using Selection = ReplicationTarget::Selection;

constexpr char kToCopy[] = "<Destination><Bucket>arn:aws:s3:::copy</Bucket></Destination>";

Replication BoundToCopy() {
  return {{{.uuid = "u", .destination = "far", .remote_bucket = "copy"}}};
}

std::string RuleWith(const std::string& elements) {
  return absl::StrCat("<Rule><Status>Enabled</Status>", kToCopy, elements, "</Rule>");
}

// The error code, or "".
std::string ApplyText(const std::string& text, Replication& replication) {
  pugi::xml_document document;
  const absl::Status status = ApplyReplicationDocument(
      ParseRoot(document, text, "ReplicationConfiguration").value(), replication);
  return status.ok() ? "" : ErrorOf(status).name;
}

std::string ApplyRules(const std::string& rules, Replication& replication) {
  return ApplyText("<ReplicationConfiguration>" + rules + "</ReplicationConfiguration>",
                   replication);
}

TEST(ReplicationRulesTest, ReadsTheDocumentedRecord) {
  const auto example = [](const char* name) {
    return testing::MarkedBlock("replication/FORMATS.md", "json", name);
  };
  const Replication read = ParseReplication(example("targets")).value();
  ASSERT_EQ(read.targets.size(), 1u);
  EXPECT_EQ(read.targets[0].id, 7301948822213519571u);
  EXPECT_EQ(read.targets[0].rules.at(0),
            (ReplicationRule{
                .id = "offsite-1", .priority = 1, .prefix = "2026/", .tags = {{"keep", "yes"}}}));
  EXPECT_EQ(ParseReplication(EncodeReplication(read)).value(), read);
  const std::vector<StoreRule> rules = ParseStoreRules(example("all-buckets")).value();
  EXPECT_EQ(rules.at(0).destination, "offsite");
  EXPECT_EQ(ParseStoreRules(EncodeStoreRules(rules)).value(), rules);
}

TEST(ReplicationRulesTest, AnEndpointThatIgnoresExclusionsCannotReadThem) {
  const auto level = [](const StoreRule& rule) {
    const client::RecordKind& kind = *client::KindOfRecord(".ballast/s3/replicate_all");
    return client::PlanRecord(kind, EncodeStoreRules({rule}), {}).level;
  };
  EXPECT_LE(level({.destination = "offsite"}), 13u);
  EXPECT_EQ(level({.destination = "offsite", .excluded = {"private"}}), 14u);
}

TEST(ReplicationRulesTest, ADamagedRecordIsAnErrorAndAnEmptyOneHasNoTargets) {
  Replication replication = BoundToCopy();
  replication.targets[0].rules = {{.tags = {{"a", "b"}}}};
  const std::string good = EncodeReplication(replication);
  for (const std::string& text : std::vector<std::string>{
           "{", "[]", "{}", "7", R"({"targets":{}})", R"({"targets":[1]})", R"({"targets":[{}]})",
           absl::StrReplaceAll(good, {{"\"id\":0", "\"id\":-1"}}),
           absl::StrReplaceAll(good, {{"\"b\"", "2"}}),
           absl::StrReplaceAll(good, {{"true", "\"true\""}})}) {
    EXPECT_TRUE(absl::IsDataLoss(ParseReplication(text).status())) << text;
  }
  EXPECT_TRUE(ParseReplication("").value().targets.empty());
  EXPECT_TRUE(ParseReplication(EncodeReplication({})).value().targets.empty());
}

TEST(ReplicationRulesTest, TheEnabledRuleWithTheHighestPriorityApplies) {
  const ReplicationTarget target{.rules = {{.priority = 1, .prefix = "a"},
                                           {.priority = 2, .prefix = "ab", .delete_markers = false},
                                           {.enabled = false, .priority = 3, .prefix = "abc"},
                                           {.enabled = false, .prefix = "p"},
                                           {.prefix = "t", .tags = {{"k", "v"}}}}};
  EXPECT_EQ(target.SelectDeletion("a1"), Selection::kSend);
  EXPECT_EQ(target.SelectDeletion("abc"), Selection::kSkip);
  EXPECT_EQ(target.SelectVersion("abc", {}), Selection::kSend);
  EXPECT_EQ(target.SelectVersion("p", {}), Selection::kPaused);
  EXPECT_EQ(target.SelectDeletion("p"), Selection::kPaused);
  EXPECT_EQ(target.SelectVersion("t", {{"a", "b"}, {"k", "v"}}), Selection::kSend);
  EXPECT_EQ(target.SelectVersion("t", {{"k", "other"}}), Selection::kSkip);
  EXPECT_EQ(target.SelectDeletion("t"), Selection::kSkip);
  EXPECT_EQ(target.SelectVersion("z", {}), Selection::kSkip);
  EXPECT_FALSE(target.paused());
}

TEST(ReplicationRulesTest, PermanentDeletesNeedTheRuleAndTheConsent) {
  for (const bool consent : {false, true}) {
    for (const bool requested : {false, true}) {
      Replication replication = BoundToCopy();
      ReplicationTarget& target = replication.targets[0];
      target.allows_permanent_deletes = consent;
      ASSERT_EQ(
          ApplyRules(
              RuleWith(requested ? "<DeleteReplication><Status>Enabled</Status></DeleteReplication>"
                                 : ""),
              replication),
          "");
      EXPECT_EQ(target.SendsPermanentDeletes("k"), consent && requested);
      EXPECT_EQ(ShardTargetsOf(replication)->targets(0).permanent_deletes(), consent && requested);
    }
  }
}

TEST(ReplicationRulesTest, ShardsGetThePrefixesOfDisabledRulesToo) {
  Replication replication = BoundToCopy();
  EXPECT_EQ(ShardTargetsOf(replication)->targets_size(), 0);
  std::vector<ReplicationRule>& rules = replication.targets[0].rules;
  rules = {{.enabled = false, .prefix = "b", .existing_objects = false},
           {.prefix = "a", .existing_objects = false}};
  EXPECT_EQ(ShardTargetsOf(replication)->targets(0).prefixes_size(), 2);
  EXPECT_TRUE(ShardTargetsOf(replication)->targets(0).only_new());
  rules.emplace_back();
  EXPECT_EQ(ShardTargetsOf(replication)->targets(0).prefixes_size(), 0);
  EXPECT_FALSE(ShardTargetsOf(replication)->targets(0).only_new());
  replication.targets.resize(9);
  EXPECT_FALSE(ShardTargetsOf(replication).ok());
}

TEST(ReplicationRulesTest, AnIdLastsAsLongAsTheRulesAndTheArnLonger) {
  Rng rng(1);
  Replication replication{{{.remote_bucket = "copy"}}};
  ReplicationTarget& target = replication.targets[0];
  std::set<uint64_t> ids;
  std::set<std::string> arns;
  for (const bool has_rules : {true, true, false, true}) {
    target.rules.resize(has_rules ? 1 : 0);
    AssignTargetIds(rng, 1, replication);
    EXPECT_EQ(target.id != 0, has_rules);
    ids.insert(target.id);
    arns.insert(target.Arn());
  }
  EXPECT_EQ(ids.size(), 3u);
  EXPECT_EQ(arns.size(), 1u);
}

TEST(ReplicationRulesTest, StoreRulesTakeOverKeepExclusionsAndLeaveOtherTargets) {
  Replication replication{
      {{.id = 5, .destination = "far", .remote_bucket = "b", .rules = {{.prefix = "p"}}},
       {.id = 6, .destination = "far", .remote_bucket = "other", .rules = {{}}},
       {.destination = "near", .remote_bucket = "b", .from_all = true}}};
  FollowStoreRules({{"far", true}, {"near"}, {"new"}}, "b", replication);
  ASSERT_EQ(replication.targets.size(), 4u);
  EXPECT_EQ(replication.targets[0].id, 5u);
  EXPECT_TRUE(replication.targets[0].SendsPermanentDeletes("any"));
  EXPECT_TRUE(replication.targets[2].rules.empty());
  EXPECT_FALSE(replication.targets[3].SendsPermanentDeletes("any"));
  FollowStoreRules({}, "b", replication);
  EXPECT_EQ(replication.Ids(), std::vector<uint64_t>{6});
}

TEST(ReplicationDocumentTest, ReturnsWhatWasStored) {
  Replication replication = BoundToCopy();
  ASSERT_EQ(
      ApplyRules(
          RuleWith("<Filter><Prefix/><And/><Tag><Key/><Value/></Tag></Filter>") +
              RuleWith("<ID>rule-1</ID><Priority>4</Priority><Prefix> &lt;old </Prefix>") +
              RuleWith(
                  "<Filter><And><Prefix>p</Prefix><Tag><Key>k</Key><Value/></Tag></And></Filter>"),
          replication),
      "");
  EXPECT_EQ(replication.targets[0].rules,
            (std::vector<ReplicationRule>{
                {.id = "rule-2", .delete_markers = false},
                {.id = "rule-1", .priority = 4, .prefix = " <old "},
                {.id = "rule-3", .prefix = "p", .tags = {{"k", ""}}, .delete_markers = false}}));
  Replication again = BoundToCopy();
  ASSERT_EQ(ApplyText(ReplicationDocument(replication), again), "");
  EXPECT_EQ(again, replication);
}

TEST(ReplicationDocumentTest, RefusesWhatItCannotHonor) {
  std::string many;
  for (int i = 0; i < 101; ++i) many += RuleWith("");
  for (const auto& [rules, code] : std::vector<std::pair<std::string, std::string>>{
           {"", "MalformedXML"},
           {absl::StrCat("<Rule>", kToCopy, "</Rule>"), "MalformedXML"},
           {RuleWith("<Other/>"), "MalformedXML"},
           {RuleWith("<Priority>-1</Priority>"), "MalformedXML"},
           {RuleWith("<Prefix>a</Prefix><Filter><Prefix>b</Prefix></Filter>"), "MalformedXML"},
           {RuleWith("<DeleteReplication><Status>on</Status></DeleteReplication>"), "MalformedXML"},
           {RuleWith("<Filter><Tag><Key/><Value>v</Value></Tag></Filter>"), "InvalidTag"},
           {RuleWith("<Prefix>\xff</Prefix>"), "InvalidRequest"},
           {RuleWith("<Prefix>" + std::string(1025, 'p') + "</Prefix>"), "InvalidRequest"},
           {RuleWith("<ID>a</ID>") + RuleWith("<ID>a</ID>"), "InvalidRequest"},
           {many, "InvalidRequest"},
           {"<Rule><Status>Enabled</Status></Rule>", kNoSuchTarget.name}}) {
    Replication replication = BoundToCopy();
    EXPECT_EQ(ApplyRules(rules, replication), code) << rules;
  }
}

TEST(ReplicationDocumentTest, NeitherShowsNorChangesTheRuleForAllBuckets) {
  Replication replication;
  FollowStoreRules({{"far"}}, "copy", replication);
  const Replication before = replication;
  EXPECT_EQ(ReplicationDocument(replication), "");
  EXPECT_EQ(ApplyRules(RuleWith(""), replication), kNoSuchTarget.name);
  EXPECT_TRUE(ApplyReplicationDocument({}, replication).ok());
  EXPECT_EQ(replication, before);
}

TEST(ReplicationDocumentTest, ANameThatTwoTargetsHaveNeedsTheArn) {
  Replication replication = BoundToCopy();
  replication.targets.push_back({.uuid = "v", .destination = "near", .remote_bucket = "copy"});
  EXPECT_EQ(ApplyRules(RuleWith(""), replication), kNoSuchTarget.name);
  EXPECT_EQ(ApplyRules(absl::StrReplaceAll(RuleWith(""),
                                           {{"arn:aws:s3:::copy", replication.targets[1].Arn()}}),
                       replication),
            "");
  EXPECT_EQ(replication.targets[1].rules.size(), 1u);
}

}  // namespace
}  // namespace ballast::s3
