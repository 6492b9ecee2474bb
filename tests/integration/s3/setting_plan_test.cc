// SPDX-License-Identifier: Apache-2.0
#include "catalog/documents/setting_plan.h"

#include <gtest/gtest.h>

#include <initializer_list>
#include <nlohmann/json.hpp>
#include <set>
#include <string>
#include <vector>

#include "absl/algorithm/container.h"
#include "absl/strings/str_cat.h"
#include "catalog/buckets/stored_access.h"
#include "catalog/documents/acl.h"
#include "catalog/documents/interim_policy.h"
#include "catalog/policy/evaluator.h"
#include "common/base/rng.h"

namespace ballast::s3::setting {
namespace {

using nlohmann::json;
using Rights = std::set<std::string>;

json Statement(const char* effect, const char* principal, const char* keys) {
  return {{"Effect", effect},
          {"Principal", {{"AWS", principal}}},
          {"Action", "s3:GetObject"},
          {"Resource", absl::StrCat("arn:aws:s3:::b/", keys)}};
}

std::string PolicyOf(const json::array_t& statements) {
  return statements.empty() ? ""
                            : json{{"Version", "2012-10-17"}, {"Statement", statements}}.dump();
}

const char* OneOf(Rng& rng, std::initializer_list<const char*> values) {
  return values.begin()[rng.Below(values.size())];
}

Bucket RandomBucket(Rng& rng) {
  Bucket bucket;
  bucket.name = "b";
  bucket.quota_bytes = rng.Below(2);
  bucket.owner = OneOf(rng, {"", "alice", "bob"});
  bucket.ownership = OneOf(rng, {"", "ObjectWriter", "BucketOwnerEnforced"});
  bucket.acl = OneOf(rng, {"", "[*AllUsers=READ]", "[alice=FULL_CONTROL]", "[bob=WRITE]"});
  bucket.public_read = rng.OneIn(3);
  if (!rng.OneIn(3)) {
    bucket.public_access_block =
        PublicAccessBlockDocument({.ignore_acls = rng.OneIn(2), .restrict_policy = rng.OneIn(2)});
  }
  json::array_t statements;
  for (const json& statement :
       {Statement("Allow", "*", "x"), Statement("Allow", "*", "y"), Statement("Allow", "bob", "*"),
        Statement("Deny", "*", "x"), Statement("Deny", "alice", "*")}) {
    if (rng.OneIn(2)) statements.push_back(statement);
  }
  bucket.policy = PolicyOf(statements);
  bucket.policy_for_anonymous = rng.OneIn(4);
  return bucket;
}

// The key "x" has the defaults, "y" is carol's and public, and "z" is alice's.
v1::ObjectInfo ObjectAt(const std::string& key) {
  v1::ObjectInfo object;
  const auto add = [&object](const char* name, const char* value) {
    v1::UserMetadata& entry = *object.add_metadata();
    entry.set_name(name);
    entry.set_value(value);
  };
  if (key != "x") add(kObjectOwnerName, key == "y" ? "carol" : "alice");
  if (key == "y") add(kObjectGrantsName, "[*AllUsers=READ]");
  return object;
}

Rights RightsIn(const Bucket& bucket) {
  const iam::BucketAccess access = ParseAccess(bucket);
  Rights rights;
  for (const char* const key : {"x", "y", "z"}) {
    const iam::ObjectAccess object = AccessOf(access, ObjectAt(key));
    for (const char* const account : {"", "alice", "bob", "carol"}) {
      iam::Principal principal;
      principal.account = account;
      for (const char* const action : {"s3:GetObject", "s3:PutObject", "s3:ListBucket"}) {
        if (iam::Evaluate({principal, *iam::FindAction(action), access, "b", key, &object}).allowed)
          rights.insert(absl::StrCat(account, " ", action, " ", key));
      }
    }
  }
  return rights;
}

TEST(SettingPlanTest, NoStepAllowsWhatBothEndsRefuse) {
  for (uint64_t seed = 1; seed <= 500; ++seed) {
    SCOPED_TRACE(absl::StrCat("seed ", seed));
    Rng rng(seed);
    const Bucket present = RandomBucket(rng);
    const Bucket wanted = RandomBucket(rng);
    ASSERT_TRUE(PlanSteps(present, present).empty());
    const Rights before = RightsIn(present);
    const Rights after = RightsIn(wanted);
    Rights either = before;
    either.insert(after.begin(), after.end());
    Bucket state = present;
    Phase phase = Phase::kRestrict;
    for (const Step& step : PlanSteps(present, wanted)) {
      ASSERT_GE(step.phase, phase);
      ASSERT_EQ(Differences(state, step.result), std::vector<const Row*>{step.row});
      phase = step.phase;
      state = step.result;
      const Rights& end = phase == Phase::kRestrict ? before : after;
      ASSERT_TRUE(absl::c_includes(phase == Phase::kHandOver ? either : end, RightsIn(state)))
          << step.row->name;
    }
    ASSERT_TRUE(Differences(state, wanted).empty());
  }
}

TEST(SettingPlanTest, AnAllowThatBothBlocksDisableStaysWithoutEffect) {
  Bucket bucket;
  bucket.name = "b";
  bucket.public_access_block = PublicAccessBlockDocument({.restrict_policy = true});
  Bucket other = bucket;
  bucket.policy = PolicyOf({Statement("Allow", "bob", "*"), Statement("Allow", "*", "x")});
  other.policy = PolicyOf({Statement("Allow", "bob", "*"), Statement("Allow", "*", "y")});
  RestrictPolicy(other, bucket);
  EXPECT_EQ(bucket.policy, "");
}

TEST(SettingPlanTest, ADenyKeepsItsVariablesBesideAPolicyOfTheOlderVersion) {
  const auto older = [](const char* keys) {
    return json{{"Version", "2008-10-17"}, {"Statement", Statement("Deny", "bob", keys)}}.dump();
  };
  const std::string variable = PolicyOf({Statement("Deny", "*", "${aws:username}")});
  EXPECT_EQ(json::parse(Intersection(variable, older("x")))["Version"], "2012-10-17");
  EXPECT_EQ(json::parse(Intersection(older("x"), variable))["Version"], "2012-10-17");

  Bucket present;
  present.name = "b";
  Bucket wanted = present;
  present.policy = older("${aws:userid}");
  wanted.policy = variable;
  EXPECT_EQ(json::parse(PlanSteps(present, wanted).at(0).result.policy)["Version"], "2012-10-17");
}

TEST(SettingPlanTest, OnlyEquivalenceIgnoresOrder) {
  EXPECT_TRUE(IsSameDocument("<A><B>1</B> <C>2</C></A>", "<A><B>1</B><C>2</C></A>"));
  EXPECT_FALSE(IsSameDocument("<A><B>1</B><C>2</C></A>", "<A><C>2</C><B>1</B></A>"));
  EXPECT_TRUE(IsEquivalent(R"({"Action": ["a", "b"]})", R"({"Action":["b","a"]})"));
  EXPECT_FALSE(IsEquivalent(R"({"Action": ["a"]})", R"({"NotAction": ["a"]})"));
  EXPECT_TRUE(IsEquivalent("<A xmlns='x'><B>1</B> <C>2</C></A>", "<A><C>2</C><B>1</B></A>"));
  EXPECT_FALSE(IsEquivalent("<A><B>1</B></A>", "<A><B>2</B></A>"));
  EXPECT_FALSE(IsEquivalent("<A/>", ""));
}

}  // namespace
}  // namespace ballast::s3::setting
