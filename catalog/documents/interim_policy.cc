// SPDX-License-Identifier: Apache-2.0
#include "catalog/documents/interim_policy.h"

#include <nlohmann/json.hpp>
#include <utility>

#include "absl/algorithm/container.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "catalog/policy/policy.h"

namespace ballast::s3 {
namespace {

using nlohmann::json;

json::array_t StatementsOf(const std::string& policy) {
  json document = json::parse(policy, nullptr, /*allow_exceptions=*/false);
  json::array_t statements;
  if (!document.contains("Statement")) return statements;
  json& given = document["Statement"];
  if (given.is_array()) return std::move(given.get_ref<json::array_t&>());
  statements.push_back(std::move(given));
  return statements;
}

std::string WithStatements(const std::string& policy, const json::array_t& statements) {
  if (statements.empty()) return "";
  json document = json::parse(policy, nullptr, /*allow_exceptions=*/false);
  if (!document.is_object()) document = {{"Version", "2012-10-17"}};
  document["Statement"] = statements;
  return document.dump();
}

bool IsAllow(const json& statement) {
  return statement.contains("Effect") && statement["Effect"] == "Allow";
}

}  // namespace

bool MayDeny(const std::string& policy) {
  return !policy.empty() &&
         (!json::accept(policy) || !absl::c_all_of(StatementsOf(policy), IsAllow));
}

std::string WithBarrier(const std::string& policy, absl::string_view bucket, const std::string& sid,
                        const std::vector<std::string>& accounts) {
  const std::string arn = absl::StrCat(iam::kArnPrefix, bucket);
  json barrier = {{"Sid", sid},
                  {"Effect", "Deny"},
                  {"Principal", "*"},
                  {"NotAction", "s3:*BucketPolicy"},
                  {"Resource", json::array({arn, arn + "/*"})}};
  if (accounts.empty()) {
    barrier["Condition"]["StringEquals"]["aws:PrincipalType"] = "Anonymous";
  } else {
    barrier["Condition"]["StringNotEquals"]["aws:userid"] = accounts;
  }
  json::array_t statements = StatementsOf(WithoutStatement(policy, sid));
  statements.push_back(std::move(barrier));
  return WithStatements(policy, statements);
}

std::string WithBarrierFor(const std::string& policy, absl::string_view bucket,
                           const std::string& sid, const std::vector<std::string>& users) {
  json::array_t statements = StatementsOf(policy);
  json& barrier = statements.emplace_back(StatementsOf(WithBarrier("", bucket, sid)).front());
  const bool has_pattern = absl::c_linear_search(users, kAnyDirectoryUser);
  barrier["Condition"].clear();
  barrier["Condition"][has_pattern ? "StringLike" : "StringEquals"] = {{"aws:userid", users}};
  barrier.erase("NotAction");
  barrier["Action"] = "s3:*";
  return WithStatements(policy, statements);
}

std::string WithDenies(const std::string& policy, const std::string& other, const std::string& sid,
                       const std::vector<std::string>& accounts) {
  json::array_t statements = StatementsOf(WithoutStatement(policy, sid));
  for (json& statement : StatementsOf(other)) {
    if (IsAllow(statement)) continue;
    statement["Sid"] = sid;
    for (const std::string& account : accounts) {
      json& exempt = statement["Condition"]["StringNotEquals"]["aws:userid"];
      if (!exempt.is_null() && !exempt.is_array()) exempt = json::array({exempt});
      exempt.push_back(account);
    }
    statements.push_back(std::move(statement));
  }
  // Its Version decides whether the Denies have variables.
  return WithStatements(absl::StrContains(other, "${") || policy.empty() ? other : policy,
                        statements);
}

std::string WithoutStatement(const std::string& policy, const std::string& sid) {
  json::array_t statements = StatementsOf(policy);
  const auto has_sid = [&](const json& one) { return one.contains("Sid") && one["Sid"] == sid; };
  return std::erase_if(statements, has_sid) == 0 ? policy : WithStatements(policy, statements);
}

std::string Intersection(const std::string& first, const std::string& second) {
  // The result has the Version of `after`, which decides whether there are variables.
  const bool keeps_first_version = absl::StrContains(first, "${");
  const std::string& before = keeps_first_version ? second : first;
  const std::string& after = keeps_first_version ? first : second;
  const json::array_t earlier = StatementsOf(before);
  const json::array_t later = StatementsOf(after);
  json::array_t both;
  for (const json& one : earlier) {
    if (!IsAllow(one) || absl::c_linear_search(later, one)) both.push_back(one);
  }
  for (const json& one : later) {
    if (!IsAllow(one) && !absl::c_linear_search(earlier, one)) both.push_back(one);
  }
  if (absl::c_is_permutation(both, later)) return after;
  return both == earlier ? before : WithStatements(after.empty() ? before : after, both);
}

}  // namespace ballast::s3
