// SPDX-License-Identifier: Apache-2.0
#include "gateway/admin/methods/explain_access.h"

#include <optional>
#include <string>
#include <utility>
#include "absl/status/statusor.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "absl/strings/string_view.h"
#include "client/object/versions.h"
#include "common/base/status_macros.h"
#include "common/env/clock.h"
#include "common/types/buckets.h"
#include "common/types/error.h"
#include "gateway/admin/methods/call.h"
#include "gateway/s3/api/rights.h"
#include "gateway/s3/model/buckets.h"
#include "gateway/s3/model/stored_access.h"
#include "gateway/s3/model/target.h"
#include "gateway/s3/model/version_ids.h"
#include "gateway/s3/model/views.h"
#include "gateway/s3/operations.h"
#include "gateway/s3/policy/account_ids.h"
#include "gateway/s3/policy/actions.h"
#include "gateway/s3/policy/context.h"
#include "gateway/s3/policy/evaluator.h"
#include "gateway/s3/policy/grants.h"
#include "gateway/s3/policy/policy.h"
#include "protos/errors.pb.h"
#include "protos/master_service.pb.h"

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
