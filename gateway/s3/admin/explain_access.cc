// SPDX-License-Identifier: Apache-2.0
#include "gateway/s3/admin/explain_access.h"

#include <memory>
#include <nlohmann/json.hpp>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "client/cli/command.h"
#include "client/object/versions.h"
#include "common/base/printable.h"
#include "common/base/status_macros.h"
#include "common/env/clock.h"
#include "common/types/error.h"
#include "gateway/s3/api/rights.h"
#include "gateway/s3/model/stored_access.h"
#include "gateway/s3/operations.h"

namespace ballast::s3 {
namespace {

struct AccessQuestion {
  // As given.
  std::string operation;
  std::string resource;
  client::FlagText user;
  client::FlagText access_key;
  std::string token;
  client::FlagText version;
  std::vector<std::string> conditions;
  // Set by ParseQuestion.
  const iam::Action* action = nullptr;
  ObjectName name;
  std::optional<uint64_t> version_id;
  iam::Context context;
};

const iam::Action* ActionNamed(absl::string_view name, bool names_version) {
  for (const Operation& operation : Operations()) {
    if (operation.handler && absl::EqualsIgnoreCase(operation.name, name))
      return iam::FindAction(operation.action, names_version);
  }
  return absl::StrContains(name, '*') ? nullptr : iam::FindAction(name, names_version);
}

absl::Status ParseQuestion(AccessQuestion& question) {
  if (question.user.has_value() && question.access_key.has_value())
    return client::Misuse("give --user or --key, not both");
  if (question.user == "" || question.access_key == "")
    return client::Misuse("--user and --key must not be empty");
  if (question.version.has_value()) {
    question.version_id = ParseVersionId(*question.version);
    if (!question.version_id.has_value()) return client::Misuse("--version-id is not a version id");
    question.context["s3:versionid"] = {*question.version};
  }
  question.action = ActionNamed(question.operation, question.version_id.has_value());
  if (question.action == nullptr)
    return client::Misuse(absl::StrCat("unknown operation or action '", question.operation, "'"));
  const std::pair<std::string, std::string> parts =
      absl::StrSplit(question.resource, absl::MaxSplits('/', 1));
  question.name = {parts.first, parts.second};
  const iam::Action::Scope scope = question.action->scope;
  const bool needs_bucket = scope != iam::Action::Scope::kService;
  const bool needs_key = needs_bucket && scope != iam::Action::Scope::kBucket;
  if (parts.first.empty() == needs_bucket || parts.second.empty() == needs_key) {
    return client::Misuse(absl::StrCat(question.action->name, " takes ",
                                       needs_key      ? "BUCKET/KEY"
                                       : needs_bucket ? "a BUCKET without a key"
                                                      : "no RESOURCE"));
  }
  for (const std::string& condition : question.conditions) {
    const size_t equals = condition.find('=');
    if (equals == condition.npos) return client::Misuse("--context must be KEY=VALUE");
    const absl::StatusOr<std::string> key = iam::ParseKey(condition.substr(0, equals));
    if (!key.ok()) return client::Misuse(key.status().message());
    question.context[*key].push_back(condition.substr(equals + 1));
  }
  iam::Context defaults = {{"aws:securetransport", {"false"}}};
  iam::AddTimeKeys(RealClock().WallNow(), defaults);
  question.context.merge(defaults);
  return absl::OkStatus();
}

absl::StatusOr<iam::Principal> PrincipalOf(client::Client& client, const AccessQuestion& question) {
  Rights rights(client);
  if (question.user == iam::kStoreAccount) {
    iam::Principal store;
    store.account = iam::kStoreAccount;
    return store;
  }
  if (question.user.has_value()) return rights.IdentifyUser(*question.user);
  return rights.Identify(question.access_key.value_or(""), question.token, RealClock().WallNow());
}

absl::Status PrintDecision(client::Command& command, const iam::AccessRequest& request,
                           bool object_missing) {
  const iam::Decision decision = iam::Evaluate(request);
  const std::string reason = iam::Describe(decision, /*details=*/true);
  const std::string arn = iam::ResourceArn(request.action, request.bucket, request.key);
  const std::string who = request.principal.anonymous() ? "anonymous" : request.principal.account;
  nlohmann::ordered_json json = {{"allowed", decision.allowed},
                                 {"principal", who},
                                 {"action", std::string(request.action.name)},
                                 {"resource", arn},
                                 {"basis", std::string(iam::BasisName(decision.basis))},
                                 {"reason", reason}};
  if (const iam::Statement* const statement = decision.statement)
    json["statement"] = {{"number", statement->number}, {"sid", statement->sid}};
  if (const iam::Grant* const grant = decision.grant) {
    json["grant"] = {{"grantee", grant->grantee.substr(grant->is_group() ? 1 : 0)},
                     {"permission", std::string(iam::PermissionName(grant->permission))}};
  }
  if (object_missing) json["object_missing"] = true;
  return PrintEither(
      command, json.dump(-1, ' ', false, nlohmann::ordered_json::error_handler_t::replace),
      absl::StrCat(decision.allowed ? "allowed: " : "denied: ", PrintableText(reason),
                   "\n  principal  ", who, "\n  action     ", request.action.name,
                   "\n  resource   ", PrintableText(arn),
                   object_missing ? " (does not exist; judged without an ACL or tags)" : "", "\n"));
}

absl::Status RunExplainAccess(client::Command& command, const AccessQuestion& question) {
  ASSIGN_OR_RETURN(const iam::Principal principal, PrincipalOf(*command.client, question));
  const iam::Action& action = *question.action;
  iam::BucketAccess access;
  if (!question.name.bucket.empty() && action.name != "s3:CreateBucket") {
    ASSIGN_OR_RETURN(const Bucket bucket, Buckets(*command.client).Find(question.name.bucket));
    access = *bucket.access;
  }
  iam::AccessRequest request{principal, action, access, question.name.bucket, question.name.key};
  request.context = question.context;
  iam::ObjectAccess object;
  bool missing = false;
  if (action.scope == iam::Action::Scope::kObject) {
    const auto found =
        client::Versions(*command.client).Stat(question.resource, question.version_id);
    missing = ReasonOf(found.status()) == v1::REASON_OBJECT_NOT_FOUND;
    if (!missing) RETURN_IF_ERROR(found.status());
    object = AccessOf(access, found.value_or(v1::ObjectInfo()));
    request.object = &object;
  }
  return PrintDecision(command, request, missing);
}

}  // namespace

void AddExplainAccessVerb(client::Verbs& verbs) {
  const auto question = std::make_shared<AccessQuestion>();
  verbs
      .Add(
          "explain access", "Name the statement or grant that allows or denies an S3 request",
          [question](client::Command& command) { return RunExplainAccess(command, *question); },
          [question](const std::set<std::string>&) { return ParseQuestion(*question); })
      .Positional("ACTION", &question->operation,
                  "An operation such as HeadObject, or an action such as s3:GetObject")
      .Positional("RESOURCE", &question->resource, "BUCKET or BUCKET/KEY", false)
      .String("--user", &question->user, "The user who asks (default: an anonymous client)")
      .Environment("")
      .String("--key", &question->access_key,
              "The id of the access key that signs, with its limits")
      .Environment("")
      .Secret("--session-token", &question->token, "The token, if --key is that of a session")
      .Environment("")
      .String("--version-id", &question->version, "The version that the request names")
      .Environment("")
      .Texts("--context", &question->conditions,
             "A condition key of the request, as KEY=VALUE; may be repeated")
      .Environment("")
      .Footer(
          "Example: ballast explain access GetObject photos/a.jpg --user alice --context "
          "aws:SourceIp=10.0.0.7");
}

}  // namespace ballast::s3
