// SPDX-License-Identifier: Apache-2.0
#include "catalog/policy/pattern.h"

#include <string>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "catalog/policy/evaluator.h"
#include "gtest/gtest.h"

namespace ballast::s3::iam {
namespace {

class WorkBudgetTest : public ::testing::Test {
 protected:
  static std::string Repeated(absl::string_view text, int count) {
    std::string all;
    while (count-- > 0) absl::StrAppend(&all, text);
    return all;
  }

  // Everything is allowed unless the referer matches.
  void DenyReferers(absl::string_view patterns) {
    constexpr char kAll[] = R"("Principal": "*", "Action": "s3:*", "Resource": "*")";
    bucket_.owner = "owner";
    bucket_.policy = LoadPolicy(
        absl::StrCat(R"({"Version": "2012-10-17", "Statement": [{"Effect": "Allow", )", kAll,
                     R"(}, {"Effect": "Deny", )", kAll,
                     R"(, "Condition": {"StringLike": {"aws:Referer": [)", patterns, "]}}}]}"),
        "b");
  }

  // "allowed", "refused" for the budget, or the reason.
  std::string Outcome(size_t referer_bytes, absl::string_view action = "s3:GetObject") const {
    AccessRequest request{caller_, *FindAction(action), bucket_, "b", "k"};
    request.context["aws:referer"] = {std::string(referer_bytes, 'a')};
    const Decision decision = Evaluate(request);
    if (decision.allowed) return "allowed";
    const std::string reason = DescribeDenial(decision);
    return absl::StrContains(reason, "too much work") && decision.forbidden() ? "refused" : reason;
  }

  Principal caller_;
  BucketAccess bucket_;
};

TEST_F(WorkBudgetTest, ARequestIsRefusedIfItsPatternsTakeTooLong) {
  for (const std::string& patterns :
       {absl::StrCat("\"*", Repeated("?a", 7500), "b*\""), Repeated(R"("*b*",)", 3000) + "\"b\"",
        Repeated(R"("${aws:Referer}b",)", 1000) + "\"b\""}) {
    DenyReferers(patterns);
    EXPECT_EQ(Outcome(30'000), "refused");
    EXPECT_EQ(Outcome(100), "allowed");
  }
}

TEST_F(WorkBudgetTest, TheOwnerCanRemoveSuchAPolicy) {
  DenyReferers(Repeated(R"("${aws:Referer}b",)", 1000) + "\"b\"");
  caller_.account = "owner";
  EXPECT_EQ(Outcome(30'000, "s3:DeleteBucketPolicy"), "allowed");
}

TEST_F(WorkBudgetTest, TheDecisionsOfARequestShareOneBudgetButCheapOnesNeedNone) {
  DenyReferers(Repeated(R"("*b*",)", 100) + "\"b\"");
  const RequestBudget budget;
  int decided = 0;
  while (decided < 10 && Outcome(30'000) == "allowed") ++decided;
  EXPECT_EQ(decided, 3);
  EXPECT_EQ(Outcome(30'000), "refused");
  EXPECT_EQ(Outcome(50), "allowed");
}

}  // namespace
}  // namespace ballast::s3::iam
