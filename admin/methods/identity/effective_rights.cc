// SPDX-License-Identifier: Apache-2.0
#include "admin/methods/identity/effective_rights.h"

#include <algorithm>
#include <array>
#include <nlohmann/json.hpp>
#include <optional>
#include <set>
#include <string>
#include <utility>

#include "absl/status/statusor.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_replace.h"
#include "absl/strings/str_split.h"
#include "absl/strings/string_view.h"
#include "absl/strings/strip.h"
#include "admin/methods/call.h"
#include "catalog/buckets/stored_access.h"
#include "catalog/buckets/views.h"
#include "catalog/policy/actions.h"
#include "catalog/policy/context.h"
#include "catalog/policy/grants.h"
#include "catalog/policy/policy.h"
#include "catalog/protocol/target.h"
#include "catalog/protocol/version_ids.h"
#include "client/object/versions.h"
#include "common/base/status_macros.h"
#include "common/env/clock.h"
#include "common/types/error.h"
#include "protos/errors.pb.h"
#include "s3/api/access/rights.h"
#include "s3/operations.h"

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
  std::vector<std::string> samples;
  if (policy.empty()) return samples;  // the parser would take long to describe the error
  const auto document = nlohmann::json::parse(policy, nullptr, /*allow_exceptions=*/false);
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

// The same for all policies of the principal.
std::vector<std::string> SampleResources(const iam::Principal& principal) {
  std::vector<std::string> all;
  const auto add = [&](const iam::Policy* policy) {
    if (policy != nullptr) all.append_range(SampleResources(policy->text, principal.account));
  };
  add(principal.policy.get());
  add(principal.key_policy.get());
  for (const iam::AttachedPolicy& one : principal.attached) add(one.policy.get());
  return all;
}

void AddSampleKeys(const std::vector<std::string>& resources, std::set<std::string>& keys) {
  for (const std::string& resource : resources) {
    const size_t slash = resource.find('/');
    if (slash != std::string::npos) keys.insert(resource.substr(slash + 1));
  }
}

iam::Context PlainRequestContext(absl::Time now, iam::Context context) {
  context.insert({"aws:securetransport", {"false"}});
  iam::AddTimeKeys(now, context);
  return context;
}

size_t CountAllowedKeys(const iam::Principal& principal, const iam::Action& action,
                        const Bucket& bucket, const std::set<std::string>& keys,
                        const iam::Context& context) {
  // An object without an ACL, which a published bucket lets everybody read.
  const iam::ObjectAccess object = AccessOf(*bucket.access, v1::ObjectInfo());
  return std::ranges::count_if(keys, [&](const std::string& key) {
    iam::AccessRequest request{principal, action, *bucket.access, bucket.name};
    request.context = context;
    if (action.scope != iam::Action::Scope::kBucket) {
      request.key = key;
    } else {
      request.context["s3:prefix"] = {key};
    }
    if (action.scope == iam::Action::Scope::kObject) request.object = &object;
    return iam::Evaluate(std::move(request)).allowed;
  });
}

v1::admin::BucketRights RightsIn(const iam::Principal& principal, const Bucket& bucket,
                                 std::set<std::string> keys, const iam::Context& context) {
  AddSampleKeys(SampleResources(bucket.policy, principal.account), keys);
  v1::admin::BucketRights rights;
  rights.set_bucket(bucket.name);
  for (const auto& [word, name] : kSummarizedActions) {
    const size_t allowed =
        CountAllowedKeys(principal, *iam::FindAction(name), bucket, keys, context);
    if (allowed > 0)
      *(allowed == keys.size() ? rights.add_all_keys() : rights.add_some_keys()) = word;
  }
  return rights;
}

}  // namespace

google::protobuf::RepeatedPtrField<v1::admin::BucketRights> EffectiveRights(
    const iam::Principal& principal, const std::vector<Bucket>& buckets, absl::Time now,
    const iam::Context& known) {
  const iam::Context context = PlainRequestContext(now, known);
  std::set<std::string> keys = {kUnnamedKey};
  AddSampleKeys(SampleResources(principal), keys);
  const iam::BucketSieve sieve(principal);
  google::protobuf::RepeatedPtrField<v1::admin::BucketRights> all;
  for (const Bucket& bucket : buckets) {
    if (bucket.access == nullptr) continue;  // its record is unreadable
    if (!sieve.Passes(bucket.name, *bucket.access)) continue;
    v1::admin::BucketRights rights = RightsIn(principal, bucket, keys, context);
    if (!rights.all_keys().empty() || !rights.some_keys().empty()) all.Add(std::move(rights));
  }
  return all;
}

std::vector<std::string> AllowedChanges(const iam::Principal& principal, const Bucket& bucket,
                                        absl::Time now, const iam::Context& known) {
  if (bucket.access == nullptr) return {};
  const iam::Context context = PlainRequestContext(now, known);
  std::set<std::string> keys = {kUnnamedKey};
  AddSampleKeys(SampleResources(principal), keys);
  AddSampleKeys(SampleResources(bucket.policy, principal.account), keys);
  std::vector<std::string> names;
  for (const iam::Action& action : iam::Actions()) {
    if (action.scope != iam::Action::Scope::kService && !action.reads() &&
        CountAllowedKeys(principal, action, bucket, keys, context) > 0) {
      names.emplace_back(action.name);
    }
  }
  return names;
}

bool MayCreateBuckets(const iam::Principal& principal, absl::Time now, const iam::Context& known) {
  std::set<std::string> names = {kUnnamedKey};
  for (const std::string& resource : SampleResources(principal))
    names.insert(resource.substr(0, resource.find('/')));
  const iam::BucketAccess no_bucket;
  for (const std::string& name : names) {
    iam::AccessRequest request{principal, *iam::FindAction("s3:CreateBucket"), no_bucket, name};
    request.context = PlainRequestContext(now, known);
    if (iam::Evaluate(std::move(request)).allowed) return true;
  }
  return false;
}

bool IsPublicBucket(const Bucket& bucket, absl::Time now) {
  if (bucket.access == nullptr) return false;
  const iam::BucketAccess& access = *bucket.access;
  if (access.policy != nullptr && access.policy->is_public && !access.block.restrict_policy)
    return true;
  const iam::Principal anonymous;
  return iam::BucketSieve(anonymous).Passes(bucket.name, access) &&
         !EffectiveRights(anonymous, {bucket}, now).empty();
}

}  // namespace ballast::s3

namespace ballast::admin {
namespace {

struct AccessQuestion {
  std::optional<s3::iam::Action> action;  // its name may point into the request
  s3::ObjectName name;
  std::optional<uint64_t> version_id;
  s3::iam::Context context;
};

std::optional<s3::iam::Action> ActionNamed(absl::string_view name, bool names_version) {
  if (absl::StrContains(name, '*')) return std::nullopt;
  if (s3::iam::IsAdminAction(name)) return s3::iam::Action{name, s3::iam::Action::Scope::kService};
  for (const s3::Operation& operation : s3::Operations()) {
    if (operation.handler && absl::EqualsIgnoreCase(operation.name, name))
      return *s3::iam::FindAction(operation.action, names_version);
  }
  const s3::iam::Action* const action = s3::iam::FindAction(name, names_version);
  return action == nullptr ? std::nullopt : std::optional(*action);
}

absl::StatusOr<AccessQuestion> ParseQuestion(const api::ExplainAccessRequest& request) {
  AccessQuestion question;
  if (request.has_user() && request.has_key())
    return absl::InvalidArgumentError("give --user or --key, not both");
  if ((request.has_user() && request.user().empty()) ||
      (request.has_key() && request.key().empty()))
    return absl::InvalidArgumentError("--user and --key must not be empty");
  if (request.has_version_id()) {
    question.version_id = s3::ReadVersionId(request.version_id());
    if (!question.version_id.has_value())
      return absl::InvalidArgumentError("--version-id is not a version id");
    question.context["s3:versionid"] = {request.version_id()};
  }
  question.action = ActionNamed(request.action(), question.version_id.has_value());
  if (!question.action.has_value()) {
    return absl::InvalidArgumentError(
        absl::StrCat("unknown operation or action '", request.action(), "'"));
  }
  const std::pair<std::string, std::string> parts =
      absl::StrSplit(request.resource(), absl::MaxSplits('/', 1));
  question.name = {parts.first, parts.second};
  if (!parts.first.empty() && s3::iam::IsAdminActionOnBucket(request.action()))
    question.action->scope = s3::iam::Action::Scope::kBucket;
  const s3::iam::Action::Scope scope = question.action->scope;
  const bool needs_bucket = scope != s3::iam::Action::Scope::kService;
  const bool needs_key = needs_bucket && scope != s3::iam::Action::Scope::kBucket;
  if (parts.first.empty() == needs_bucket || parts.second.empty() == needs_key) {
    return absl::InvalidArgumentError(absl::StrCat(question.action->name, " takes ",
                                                   needs_key      ? "BUCKET/KEY"
                                                   : needs_bucket ? "a BUCKET without a key"
                                                                  : "no RESOURCE"));
  }
  for (const std::string& condition : request.context()) {
    const size_t equals = condition.find('=');
    if (equals == condition.npos) return absl::InvalidArgumentError("--context must be KEY=VALUE");
    const absl::StatusOr<std::string> key = s3::iam::ParseKey(condition.substr(0, equals));
    if (!key.ok()) return absl::InvalidArgumentError(key.status().message());
    question.context[*key].push_back(condition.substr(equals + 1));
  }
  s3::iam::Context defaults = {{"aws:securetransport", {"false"}}};
  s3::iam::AddTimeKeys(RealClock().WallNow(), defaults);
  question.context.merge(defaults);
  return question;
}

absl::StatusOr<s3::iam::Principal> PrincipalOf(Call& call,
                                               const api::ExplainAccessRequest& request) {
  s3::Rights rights(call.client);
  if (request.user() == s3::iam::kStoreAccount) {
    s3::iam::Principal store;
    store.account = s3::iam::kStoreAccount;
    return store;
  }
  if (request.has_user()) return rights.IdentifyUser(request.user());
  return rights.Identify(request.key(), request.session_token(), RealClock().WallNow());
}

api::ExplainAccessResponse Decide(const s3::iam::AccessRequest& request) {
  const bool of_admin = s3::iam::IsAdminAction(request.action.name);
  const s3::iam::Decision decision =
      !of_admin ? s3::iam::Evaluate(request)
      : KeyOf(request.principal) == api::Access::KEY_UNRESTRICTED
          ? s3::iam::Decision{true, s3::iam::Decision::Basis::kStore}
          : s3::iam::EvaluateAdminOn(request.principal, request.action.name, request.bucket,
                                     request.context);
  api::ExplainAccessResponse response;
  response.set_allowed(decision.allowed);
  response.set_principal(request.principal.anonymous() ? "anonymous" : request.principal.account);
  response.set_action(std::string(request.action.name));
  response.set_resource(s3::iam::ResourceArn(request.action, request.bucket, request.key));
  response.set_basis(std::string(s3::iam::BasisName(decision.basis)));
  response.set_reason(s3::iam::Describe(decision, /*details=*/true));
  if (const s3::iam::Statement* const statement = decision.statement) {
    response.mutable_statement()->set_number(statement->number);
    response.mutable_statement()->set_sid(statement->sid);
  }
  if (const s3::iam::AttachedPolicy* const attached = decision.attached) {
    if (!attached->name.empty()) response.set_policy(attached->name);
    if (!attached->group.empty()) response.set_group(attached->group);
  }
  if (const s3::iam::Grant* const grant = decision.grant) {
    response.mutable_grant()->set_grantee(
        std::string(s3::iam::NameOfAccount(grant->grantee).substr(grant->is_group() ? 1 : 0)));
    response.mutable_grant()->set_permission(
        std::string(s3::iam::PermissionName(grant->permission)));
  }
  return response;
}

absl::StatusOr<api::ExplainAccessResponse> ExplainAccess(Call& call,
                                                         const api::ExplainAccessRequest& wanted) {
  ASSIGN_OR_RETURN(const AccessQuestion question, ParseQuestion(wanted));
  ASSIGN_OR_RETURN(const s3::iam::Principal principal, PrincipalOf(call, wanted));
  s3::Bucket bucket;
  bucket.name = question.name.bucket;
  if (!bucket.name.empty() && question.action->name != "s3:CreateBucket" &&
      !s3::iam::IsAdminActionOnBucket(question.action->name)) {
    s3::Buckets buckets(call.client);
    ASSIGN_OR_RETURN(bucket,
                     s3::FindReadable(buckets, question.name.bucket, s3::Freshness::kCurrent));
  }
  const bool in_view = bucket.through != nullptr;
  const s3::iam::Action& action =
      in_view ? *s3::iam::FindAction(question.action->name, /*names_version=*/true)
              : *question.action;
  if (in_view && !action.reads() && (!bucket.through->listed || action.name != "s3:DeleteBucket")) {
    return absl::InvalidArgumentError(
        absl::StrCat("'", question.name.bucket, "' is a read-only view"));
  }
  const s3::iam::BucketAccess access =
      bucket.access == nullptr ? s3::iam::BucketAccess() : *bucket.access;
  s3::iam::AccessRequest request{principal, action, access, bucket.name, question.name.key};
  request.context = question.context;
  request.in_view = in_view;
  if (action.scope != s3::iam::Action::Scope::kObject) return Decide(request);
  const auto found = client::Versions(call.client)
                         .Stat(absl::StrCat(bucket.name, "/", question.name.key),
                               question.version_id, s3::AsOfOf(bucket));
  const bool missing = ReasonOf(found.status()) == v1::REASON_OBJECT_NOT_FOUND;
  if (!missing) RETURN_IF_ERROR(found.status());
  s3::iam::ObjectAccess object = s3::AccessOf(access, found.value_or(v1::ObjectInfo()));
  object.noncurrent |= in_view;
  if (in_view && !missing) request.context["s3:versionid"] = {s3::VersionIdOf(*found)};
  request.object = &object;
  api::ExplainAccessResponse response = Decide(request);
  if (missing) response.set_object_missing(true);
  return response;
}

}  // namespace

absl::Status CheckAccessQuestion(const api::ExplainAccessRequest& request) {
  return ParseQuestion(request).status();
}

void AddExplainAccessMethod(Handlers& handlers) { handlers.Add(ExplainAccess); }

}  // namespace ballast::admin
