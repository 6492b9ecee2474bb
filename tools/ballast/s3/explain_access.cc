// SPDX-License-Identifier: Apache-2.0
#include "tools/ballast/s3/explain_access.h"

#include <memory>
#include <string>
#include <vector>

#include <set>
#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "common/base/printable.h"
#include "common/base/status_macros.h"
#include "gateway/admin/methods/explain_access.h"
#include "protos/admin_s3.pb.h"
#include "tools/ballast/command.h"

namespace ballast::s3 {
namespace {

struct AccessFlags {
  std::string operation;
  std::string resource;
  client::FlagText user;
  client::FlagText access_key;
  std::string token;
  client::FlagText version;
  std::vector<std::string> conditions;
};

api::ExplainAccessRequest AccessRequestOf(const AccessFlags& flags) {
  api::ExplainAccessRequest request;
  request.set_action(flags.operation);
  request.set_resource(flags.resource);
  if (flags.user.has_value()) request.set_user(*flags.user);
  if (flags.access_key.has_value()) request.set_key(*flags.access_key);
  request.set_session_token(flags.token);
  if (flags.version.has_value()) request.set_version_id(*flags.version);
  request.mutable_context()->Add(flags.conditions.begin(), flags.conditions.end());
  return request;
}

absl::Status RunExplainAccess(client::Command& command, const AccessFlags& flags) {
  ASSIGN_OR_RETURN(const auto decision,
                   command.Call<api::ExplainAccessResponse>(AccessRequestOf(flags)));
  return PrintEither(
      command, decision,
      absl::StrCat(
          decision.allowed() ? "allowed: " : "denied: ", PrintableText(decision.reason()),
          "\n  principal  ", decision.principal(), "\n  action     ", decision.action(),
          "\n  resource   ", PrintableText(decision.resource()),
          decision.object_missing() ? " (does not exist; judged without an ACL or tags)" : "",
          "\n"));
}

}  // namespace

void AddExplainAccessVerb(client::Verbs& verbs) {
  const auto question = std::make_shared<AccessFlags>();
  verbs
      .Add(
          "explain access", "Name the statement or grant that allows or denies an S3 request",
          [question](client::Command& command) { return RunExplainAccess(command, *question); },
          [question](const std::set<std::string>&) {
            return admin::CheckAccessQuestion(AccessRequestOf(*question));
          })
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
