// SPDX-License-Identifier: Apache-2.0
#include "s3/operations.h"

#include <set>

#include "absl/algorithm/container.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "catalog/documents/lifecycle_rules.h"
#include "catalog/objects/object_facts.h"
#include "gtest/gtest.h"

namespace ballast::s3 {
namespace {

// The operation's name and the headers that its handler sees, or the error's code.
std::string Understand(absl::string_view method, absl::string_view target,
                       const std::vector<HeaderField>& headers = {}) {
  Request request;
  request.method = method;
  request.headers = headers;
  const Query query = *ParseQuery(SplitTarget(target).query);
  const auto operation = Route(request, *ParseObjectName(SplitTarget(target).path, "", {}), query);
  if (!operation.ok()) return ErrorOf(operation.status()).name;
  const auto arguments = Arguments::Parse((*operation)->parameters, request, query,
                                          (*operation)->subresource, /*lists=*/false);
  if (!arguments.ok()) return ErrorOf(arguments.status()).name;
  std::string result((*operation)->name);
  for (const HeaderField& header : arguments->AsHeadersOf(request).headers) {
    absl::StrAppend(&result, " ", header.name, "=", header.value);
  }
  return result;
}

TEST(OperationsTest, NoRequestMatchesTwoRows) {
  std::set<std::string> routes;
  for (const Operation& row : Operations()) {
    const std::string route =
        absl::StrCat(row.method, " ", row.resource, " ?", row.subresource, " ", row.variant);
    EXPECT_TRUE(routes.insert(route).second) << route;
  }
}

TEST(OperationsTest, ExactlyTheSafeMethodsNeedOnlyReadRights) {
  for (const Operation& row : Operations()) {
    const bool reads =
        absl::StartsWith(row.action, "s3:Get") || absl::StartsWith(row.action, "s3:List");
    EXPECT_EQ(reads, row.method == "GET" || row.method == "HEAD") << row.name;
  }
}

TEST(OperationsTest, EveryRowHasAnActionOnTheRightKindOfResource) {
  using Scope = iam::Action::Scope;
  for (const Operation& row : Operations()) {
    const iam::Action* const action = iam::FindAction(row.action);
    ASSERT_NE(action, nullptr) << row.name;
    if (!row.handler) continue;
    const bool keys_in_body = row.body == Operation::Body::kForm || row.subresource == "delete";
    const Resource resource = action->scope == Scope::kService  ? Resource::kService
                              : action->scope == Scope::kBucket ? Resource::kBucket
                                                                : Resource::kObject;
    EXPECT_EQ(resource, keys_in_body ? Resource::kObject : row.resource) << row.name;
    EXPECT_FALSE(absl::StrContains(row.action, '*')) << row.name;
    // Amazon has no separate actions for the lock, restoration or replication of a version.
    if (absl::c_linear_search(row.parameters, &param::kAnyVersionId) &&
        row.subresource != "retention" && row.subresource != "legal-hold" &&
        row.subresource != "restore" && !absl::StartsWith(row.action, "s3:Replicate")) {
      const iam::Action* const for_version = iam::FindAction(row.action, /*names_version=*/true);
      ASSERT_NE(for_version, nullptr) << row.name;
      EXPECT_TRUE(absl::StrContains(for_version->name, "Version")) << row.name;
    }
  }
}

TEST(OperationsTest, EveryActionBelongsToARowOrIsAnAdditionalCheck) {
  std::set<absl::string_view> used = {"s3:BypassGovernanceRetention",
                                      "s3:DeleteBucketCors",
                                      "s3:GetObjectAttributes",
                                      "s3:GetObjectVersionAttributes",
                                      "s3:HeadBucket",
                                      "s3:ReplicateDelete",
                                      "sts:AssumeRoleWithLDAPIdentity",
                                      "sts:AssumeRoleWithWebIdentity",
                                      "sts:TagSession"};
  for (const Operation& row : Operations())
    used.insert({row.action, iam::FindAction(row.action, /*names_version=*/true)->name});
  for (const iam::Action& action : iam::Actions())
    EXPECT_TRUE(used.contains(action.name)) << action.name;
}

TEST(OperationsTest, ASubresourceNeverFallsThroughToTheObject) {
  EXPECT_EQ(Understand("DELETE", "/b/k?x-id=DeleteObject"), "DeleteObject");
  EXPECT_EQ(Understand("DELETE", "/b/k?uploads"), "MethodNotAllowed");
  EXPECT_EQ(Understand("DELETE", "/b/k?tagging&uploadId=1"), "MethodNotAllowed");
  EXPECT_EQ(Understand("DELETE", "/b/k?future"), "NotImplemented");
  EXPECT_EQ(Understand("PUT", "/b/k?partNumber=2"), "InvalidRequest");
  EXPECT_EQ(Understand("GET", "/b/k?v=12"), "GetObject");
}

TEST(OperationsTest, AHandlerSeesItsOwnParametersFromAnyPlace) {
  EXPECT_EQ(Understand("PUT", "/b/k?X-Amz-Meta-A=1", {{"x-amz-mfa", "1"}, {"accept", "*"}}),
            "PutObject x-amz-meta-a=1");
  EXPECT_EQ(Understand("PUT", "/b/k?x-amz-copy-source=b/j&x-amz-metadata-directive=replace"),
            "CopyObject x-amz-copy-source=b/j x-amz-metadata-directive=REPLACE");
  EXPECT_EQ(Understand("PUT", "/b/k?x-amz-meta-a=1", {{"x-amz-meta-a", "2"}}), "InvalidArgument");
  EXPECT_EQ(Understand("PUT", "/b/k?tagging", {{"if-match", "x"}}), "NotImplemented");
  EXPECT_EQ(Understand("PUT", "/b/k", {{"x-amz-future", "1"}}), "PutObject");
  EXPECT_EQ(Understand("PUT", "/b/k", {{"x-amz-if-future", "1"}}), "NotImplemented");
}

TEST(LifecycleExpiryTest, AnAgeRoundsUpToMidnightAndTheEarliestRuleWins) {
  const std::vector<LifecycleRule> rules = {
      {.prefix = "", .object_age = absl::Hours(72), .id = "all"},
      {.prefix = "tmp/",
       .object_age = absl::Hours(24),
       .upload_age = absl::Hours(48),
       .id = "tmp"}};
  const auto text = [](const Expiry& expiry) {
    return absl::StrCat(XmlDate(absl::ToUnixMillis(expiry.time)), " ", expiry.rule_id);
  };
  EXPECT_EQ(text(ObjectExpiry(rules, "a", 1)), "1970-01-05T00:00:00.000Z all");
  EXPECT_EQ(text(ObjectExpiry(rules, "tmp/a", 86'399'999)), "1970-01-03T00:00:00.000Z tmp");
  EXPECT_EQ(text(UploadExpiry(rules, "tmp/a", 1)), "1970-01-04T00:00:00.000Z tmp");
  EXPECT_EQ(UploadExpiry(rules, "a", 1).time, absl::InfiniteFuture());
}

}  // namespace
}  // namespace ballast::s3
