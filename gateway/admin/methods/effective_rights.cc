// SPDX-License-Identifier: Apache-2.0
#include "gateway/admin/methods/effective_rights.h"

#include <array>
#include <map>
#include <set>
#include <utility>

#include <nlohmann/json.hpp>
#include "absl/strings/str_cat.h"
#include "absl/strings/str_replace.h"
#include "absl/strings/string_view.h"
#include "absl/strings/strip.h"
#include "gateway/s3/model/stored_access.h"
#include "gateway/s3/policy/actions.h"
#include "gateway/s3/policy/context.h"
#include "gateway/s3/policy/policy.h"
#include "protos/master_service.pb.h"

namespace ballast::s3 {
namespace {

constexpr std::array<std::pair<const char*, const char*>, 4> kSummarizedActions = {
    {{"list", "s3:ListBucket"},
     {"read", "s3:GetObject"},
     {"write", "s3:PutObject"},
     {"delete", "s3:DeleteObject"}}};
// Stands for the keys that no policy names.
constexpr char kUnnamedKey[] = "\x01";

// One BUCKET or BUCKET/KEY that matches each resource of the policy.
std::vector<std::string> SampleResources(const std::string& policy, const std::string& account) {
  const auto document = nlohmann::json::parse(policy, nullptr, /*allow_exceptions=*/false);
  std::vector<std::string> samples;
  if (!document.is_object()) return samples;
  for (const nlohmann::json& value : document.flatten()) {
    if (!value.is_string()) continue;
    absl::string_view resource = value.get_ref<const std::string&>();
    if (!absl::ConsumePrefix(&resource, iam::kArnPrefix)) continue;
    samples.push_back(absl::StrReplaceAll(
        resource,
        {{"${aws:username}", account}, {"${aws:userid}", account}, {"*", "x"}, {"?", "x"}}));
  }
  return samples;
}

void AddSampleKeys(const std::string& policy, const std::string& account,
                   std::set<std::string>& keys) {
  for (const std::string& resource : SampleResources(policy, account)) {
    const size_t slash = resource.find('/');
    if (slash != std::string::npos) keys.insert(resource.substr(slash + 1));
  }
}

iam::Context PlainRequestContext(absl::Time now) {
  iam::Context context = {{"aws:securetransport", {"false"}}};
  iam::AddTimeKeys(now, context);
  return context;
}

BucketRights RightsIn(const iam::Principal& principal, const Bucket& bucket,
                      std::set<std::string> keys, const iam::Context& context) {
  AddSampleKeys(bucket.policy, principal.account, keys);
  BucketRights rights{bucket.name, {}, {}};
  for (const auto& [word, name] : kSummarizedActions) {
    const iam::Action& action = *iam::FindAction(name);
    size_t allowed = 0;
    for (const std::string& key : keys) {
      iam::AccessRequest request{principal, action, *bucket.access, bucket.name};
      request.context = context;
      if (action.scope != iam::Action::Scope::kBucket) {
        request.key = key;
      } else {
        request.context["s3:prefix"] = {key};
      }
      // An object without an ACL, which a published bucket lets everybody read.
      const iam::ObjectAccess object = AccessOf(*bucket.access, v1::ObjectInfo());
      if (action.scope == iam::Action::Scope::kObject) request.object = &object;
      allowed += iam::Evaluate(std::move(request)).allowed ? 1 : 0;
    }
    if (allowed > 0)
      (allowed == keys.size() ? rights.everywhere : rights.in_part).emplace_back(word);
  }
  return rights;
}

}  // namespace

std::vector<BucketRights> EffectiveRights(const iam::Principal& principal,
                                          const std::string& policy,
                                          const std::vector<Bucket>& buckets, absl::Time now) {
  const iam::Context context = PlainRequestContext(now);
  std::set<std::string> keys = {kUnnamedKey};
  AddSampleKeys(policy, principal.account, keys);
  if (principal.key_policy != nullptr)
    AddSampleKeys(principal.key_policy->text, principal.account, keys);
  for (const iam::AttachedPolicy& one : principal.attached)
    AddSampleKeys(one.policy->text, principal.account, keys);
  std::vector<BucketRights> all;
  for (const Bucket& bucket : buckets) {
    if (bucket.access == nullptr) continue;  // its record is unreadable
    BucketRights rights = RightsIn(principal, bucket, keys, context);
    if (!rights.everywhere.empty() || !rights.in_part.empty()) all.push_back(std::move(rights));
  }
  return all;
}

void AddRightsMessages(const iam::Principal& principal, const std::vector<Bucket>& buckets,
                       absl::Time now,
                       google::protobuf::RepeatedPtrField<v1::admin::BucketRights>& out) {
  const std::string own = principal.policy == nullptr ? "" : principal.policy->text;
  for (const BucketRights& one : EffectiveRights(principal, own, buckets, now)) {
    v1::admin::BucketRights& message = *out.Add();
    message.set_bucket(one.bucket);
    message.mutable_all_keys()->Add(one.everywhere.begin(), one.everywhere.end());
    message.mutable_some_keys()->Add(one.in_part.begin(), one.in_part.end());
  }
}

bool MayCreateBuckets(const iam::Principal& principal, absl::Time now) {
  std::set<std::string> names = {kUnnamedKey};
  const auto add_names = [&](const iam::Policy& policy) {
    for (const std::string& resource : SampleResources(policy.text, principal.account)) {
      names.insert(resource.substr(0, resource.find('/')));
    }
  };
  if (principal.policy != nullptr) add_names(*principal.policy);
  for (const iam::AttachedPolicy& one : principal.attached) add_names(*one.policy);
  const iam::BucketAccess no_bucket;
  for (const std::string& name : names) {
    iam::AccessRequest request{principal, *iam::FindAction("s3:CreateBucket"), no_bucket, name};
    request.context = PlainRequestContext(now);
    if (iam::Evaluate(std::move(request)).allowed) return true;
  }
  return false;
}

bool IsPublicBucket(const Bucket& bucket, absl::Time now) {
  if (bucket.access == nullptr) return false;
  const iam::BucketAccess& access = *bucket.access;
  return (access.policy != nullptr && access.policy->is_public && !access.block.restrict_policy) ||
         !EffectiveRights(iam::Principal(), "", {bucket}, now).empty();
}

}  // namespace ballast::s3
