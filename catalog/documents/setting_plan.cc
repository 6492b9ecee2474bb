// SPDX-License-Identifier: Apache-2.0
#include "catalog/documents/setting_plan.h"

#include <algorithm>
#include <nlohmann/json.hpp>
#include <utility>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "catalog/documents/acl.h"
#include "catalog/documents/interim_policy.h"
#include "catalog/policy/grants.h"
#include "catalog/policy/policy.h"
#include "catalog/protocol/xml.h"

namespace ballast::s3::setting {
namespace {

constexpr int kComparedDepthMax = 16;

std::string SortedList(std::vector<std::string> items) {
  std::sort(items.begin(), items.end());
  return absl::StrCat("(", absl::StrJoin(items, ","), ")");
}

std::string CanonicalXml(pugi::xml_node node, int depth) {
  if (depth > kComparedDepthMax) return "";
  std::vector<std::string> children;
  for (const pugi::xml_node child : node) children.push_back(CanonicalXml(child, depth + 1));
  const absl::string_view text = node.value();
  return absl::StrCat(node.name(), text.size(), ":", text, SortedList(std::move(children)));
}

std::string CanonicalJson(const nlohmann::json& value, int depth) {
  if (depth > kComparedDepthMax) return "";
  if (!value.is_structured()) return value.dump();
  std::vector<std::string> children;
  for (auto child = value.begin(); child != value.end(); ++child) {
    children.push_back(
        absl::StrCat(value.is_object() ? child.key() : "", CanonicalJson(*child, depth + 1)));
  }
  return SortedList(std::move(children));
}

std::string WithoutLayout(const std::string& text) {
  pugi::xml_document document;
  document.load_string(text.c_str(), pugi::parse_default | pugi::parse_ws_pcdata_single);
  return absl::StartsWith(text, "<") && document.document_element() ? ToText(document) : text;
}

// One public statement then disables all Allows, also those that name a user.
bool HasDisabledAllows(const Bucket& bucket) {
  return LoadPublicAccessBlock(bucket.public_access_block).restrict_policy &&
         !bucket.policy.empty() && iam::LoadPolicy(bucket.policy, bucket.name)->is_public;
}

std::string StricterBlock(const std::string& present, const std::string& wanted) {
  if (present == wanted) return wanted;
  const iam::PublicAccessBlock a = LoadPublicAccessBlock(present);
  const iam::PublicAccessBlock b = LoadPublicAccessBlock(wanted);
  return PublicAccessBlockDocument({.block_acls = a.block_acls || b.block_acls,
                                    .ignore_acls = a.ignore_acls || b.ignore_acls,
                                    .block_policy = a.block_policy || b.block_policy,
                                    .restrict_policy = a.restrict_policy || b.restrict_policy});
}

// The wanted settings, but with the present owners, and only the access that both give.
Bucket Restricted(const Bucket& present, const Bucket& wanted) {
  Bucket both = wanted;
  both.owner = present.owner;
  both.ownership = present.ownership;
  both.public_access_block = StricterBlock(present.public_access_block, wanted.public_access_block);
  if (present.acl != wanted.acl || present.public_read != wanted.public_read) {
    both.acl = iam::EncodeGrants({});
    both.public_read = present.public_read && wanted.public_read;
  }
  // The wanted policy comes first, so that its Version holds if both have variables.
  Bucket first = both;
  if (RowOf("policy").Copy(present, both)) RestrictPolicy(std::move(first), both);
  return both;
}

}  // namespace

std::vector<const Row*> Differences(Bucket present, const Bucket& wanted) {
  std::vector<const Row*> rows;
  for (const Row& row : Rows()) {
    if (row.Copy(wanted, present)) rows.push_back(&row);
  }
  return rows;
}

bool IsSameDocument(const std::string& a, const std::string& b) {
  return WithoutLayout(a) == WithoutLayout(b);
}

std::string CanonicalForm(absl::string_view text) {
  const auto json = nlohmann::json::parse(text.begin(), text.end(), nullptr, false);
  if (!json.is_discarded()) return CanonicalJson(json, 0);
  pugi::xml_document document;
  return document.load_buffer(text.data(), text.size()) ? CanonicalXml(document, 0)
                                                        : std::string(text);
}

bool IsEquivalent(absl::string_view a, absl::string_view b) {
  return CanonicalForm(a) == CanonicalForm(b);
}

void RestrictPolicy(Bucket other, Bucket& bucket) {
  const bool has_disabled_allows = HasDisabledAllows(other) || HasDisabledAllows(bucket);
  if (bucket.policy_for_anonymous != other.policy_for_anonymous) {
    // One scope holds for the whole policy, and a wider one must not widen its Allows.
    bucket.policy_for_anonymous =
        !MayDeny(other.policy_for_anonymous ? bucket.policy : other.policy);
    if (!bucket.policy_for_anonymous) other.policy = Intersection("", other.policy);
  }
  bucket.policy = Intersection(other.policy, bucket.policy);
  if (has_disabled_allows && !HasDisabledAllows(bucket))
    bucket.policy = Intersection("", bucket.policy);
}

std::vector<Step> PlanSteps(const Bucket& present, const Bucket& wanted) {
  std::vector<Step> steps;
  Bucket state = present;
  const auto advance = [&](Phase phase, const Bucket& goal) {
    for (const Row* const row : Differences(state, goal)) {
      row->Copy(goal, state);
      steps.push_back({phase, row, state});
    }
  };
  Bucket goal = Restricted(present, wanted);
  advance(Phase::kRestrict, goal);
  // It gives all objects to the bucket's owner, so it must never meet the owner of the other end.
  if (ParseOwnership(wanted.ownership) != iam::Ownership::kBucketOwnerEnforced)
    goal.ownership = wanted.ownership;
  goal.owner = wanted.owner;
  advance(Phase::kHandOver, goal);
  goal.ownership = wanted.ownership;
  advance(Phase::kHandOver, goal);
  advance(Phase::kOpen, wanted);
  return steps;
}

}  // namespace ballast::s3::setting
