// SPDX-License-Identifier: Apache-2.0
#include <map>
#include <vector>

#include "absl/status/status.h"
#include "absl/strings/str_join.h"
#include "absl/strings/strip.h"
#include "absl/time/time.h"
#include "admin/methods/identity/effective_rights.h"
#include "catalog/identity/users.h"
#include "catalog/protocol/request.h"
#include "common/base/printable.h"
#include "common/base/status_macros.h"
#include "common/cli/command_line.h"
#include "common/env/clock.h"
#include "programs/ballast/output/text_output.h"
#include "programs/ballast/policy_file.h"
#include "programs/ballast/s3/identity/identity_text.h"
#include "programs/ballast/s3/verbs.h"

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

// `ballast explain access`: puts a described request to the endpoint's evaluator.
void AddExplainAccessVerb(client::Verbs& verbs) {
  const auto question = std::make_shared<AccessFlags>();
  verbs
      .Add("explain access", "Name the statement or grant that allows or denies an S3 request",
           question, RunExplainAccess,
           [question](const Given&) {
             return admin::CheckAccessQuestion(AccessRequestOf(*question));
           })
      .Positional("ACTION", &question->operation,
                  "An operation such as HeadObject, or an action such as s3:GetObject")
      .Positional("RESOURCE", &question->resource, "BUCKET or BUCKET/KEY", false)
      .NoEnvironment()
      .String("--user", &question->user, "The user who asks (default: an anonymous client)")
      .String("--key", &question->access_key,
              "The id of the access key that signs, with its limits")
      .Secret("--session-token", &question->token, "The token, if --key is that of a session")
      .String("--version-id", &question->version, "The version that the request names")
      .Texts("--context", &question->conditions,
             "A condition key of the request, as KEY=VALUE; may be repeated")
      .Footer(
          "Example: ballast explain access GetObject photos/a.jpg --user alice --context "
          "aws:SourceIp=10.0.0.7");
}

// `ballast user`, `ballast policy` and `ballast key list`.

// "films, music: list, read; logs: write (some keys)", "all buckets: list, read" or "nothing".
std::string RightsText(const google::protobuf::RepeatedPtrField<api::BucketRights>& rights,
                       size_t all_buckets) {
  std::map<std::string, std::vector<std::string>> buckets_by_rights;
  for (const api::BucketRights& one : rights) {
    std::vector<std::string> words(one.all_keys().begin(), one.all_keys().end());
    for (const std::string& word : one.some_keys()) words.push_back(word + " (some keys)");
    buckets_by_rights[absl::StrJoin(words, ", ")].push_back(one.bucket());
  }
  std::vector<std::string> parts;
  parts.reserve(buckets_by_rights.size());
  for (const auto& [words, buckets] : buckets_by_rights) {
    const bool all = buckets.size() == all_buckets && all_buckets > 1;
    parts.push_back(absl::StrCat(all ? "all buckets" : absl::StrJoin(buckets, ", "), ": ", words));
  }
  if (all_buckets == 0) return "no buckets yet";
  return parts.empty() ? "nothing" : absl::StrJoin(parts, "; ");
}

struct UserFlags : client::User {
  std::string secret;
  std::string bucket;
};

absl::Status RunUserCreate(client::Command& command, const UserFlags& wanted) {
  api::CreateUserRequest request;
  request.set_name(wanted.name);
  request.set_display_name(wanted.display_name);
  request.set_email(wanted.email);
  request.set_create_buckets(wanted.creates_buckets);
  request.set_minio_rules(wanted.minio_rules);
  if (wanted.manages_keys) request.set_manage_keys(true);
  if (!wanted.secret.empty()) request.set_secret(wanted.secret);
  ASSIGN_OR_RETURN(const auto user, command.Call<api::User>(request));
  return PrintEither(command, user, absl::StrCat("created user ", user.name(), "\n"));
}

std::string KeyExpiryText(const api::AccessKey& key) {
  if (key.expires_unix_ms() == 0) return "never";
  const absl::Time time = absl::FromUnixMillis(static_cast<int64_t>(key.expires_unix_ms()));
  return absl::StrCat(absl::FormatTime("%Y-%m-%dT%H:%M:%SZ", time, absl::UTCTimeZone()),
                      time <= RealClock().WallNow() ? " (expired)" : "");
}

absl::Status RunKeyList(client::Command& command, const client::FlagText& user) {
  api::ListKeysRequest request;
  if (user.has_value()) request.set_user(*user);
  ASSIGN_OR_RETURN(const auto response, command.Call<api::ListKeysResponse>(request));
  auto table = client::Table::Of({"access key", "user", "expires", "limits", "may"});
  for (const api::AccessKey& key : response.keys()) {
    std::vector<std::string> limits;
    if (key.disabled()) limits.emplace_back("disabled");
    if (key.has_policy()) limits.emplace_back("policy");
    if (key.read_only()) limits.emplace_back("read-only");
    if (!key.buckets().empty()) limits.push_back("only " + absl::StrJoin(key.buckets(), " "));
    table.Row({key.id(), key.has_user() ? key.user() : "-", KeyExpiryText(key),
               limits.empty() ? "-" : absl::StrJoin(limits, ", "),
               RightsText(key.rights(), response.bucket_count())});
  }
  return PrintEither(command, response, table.ToString());
}

absl::Status RunKeyShow(client::Command& command, const std::string& id) {
  ASSIGN_OR_RETURN(const auto key,
                   command.Call<api::AccessKey>(RequestFor<api::GetKeyRequest>(id)));
  auto table = client::Table::Of({"access key", key.id()});
  table.Row({"user", key.has_user() ? key.user() : "-"});
  table.Row({"name", key.has_name() ? key.name() : "-"});
  table.Row({"description", key.has_description() ? key.description() : "-"});
  table.Row({"state", key.disabled() ? "disabled" : "enabled"});
  table.Row({"expires", KeyExpiryText(key)});
  table.Row({"read-only", key.read_only() ? "yes" : "no"});
  table.Row({"buckets", key.buckets().empty() ? "all" : NamesText(key.buckets())});
  const std::string policy(absl::StripSuffix(key.policy(), "\n"));
  return PrintEither(command, key,
                     table.ToString() + (policy.empty() ? "" : "policy\n" + policy + "\n"));
}

// "yes" stands for the user's own policy.
std::string PoliciesText(const api::User& user) {
  std::vector<std::string> parts;
  if (user.has_policy()) parts.emplace_back("yes");
  parts.insert(parts.end(), user.policies().begin(), user.policies().end());
  for (const std::string& group : user.groups()) parts.push_back("group " + group);
  return parts.empty() ? "no" : absl::StrJoin(parts, ", ");
}

absl::Status RunUserList(client::Command& command) {
  ASSIGN_OR_RETURN(const auto response,
                   command.Call<api::ListUsersResponse>(api::ListUsersRequest()));
  auto table = client::Table::Of(
      {"user", "display name", "email", "policy", "creates buckets", "owns", "may"});
  for (const api::User& user : response.users()) {
    table.Row({user.name(), user.display_name(), user.email().empty() ? "-" : user.email(),
               PoliciesText(user), CreatesBucketsText(user),
               user.buckets().empty() ? "-" : absl::StrJoin(user.buckets(), " "),
               user.disabled() ? "nothing (disabled)"
                               : RightsText(user.rights(), response.bucket_count())});
  }
  return PrintEither(command, response, table.ToString());
}

absl::Status RunUserRemove(client::Command& command, const UserFlags& user) {
  return command.CallAndPrint(RequestFor<api::RemoveUserRequest>(user.name));
}

absl::Status RunUserAssign(client::Command& command, const UserFlags& user) {
  api::AssignBucketRequest request;
  request.set_user(user.name);
  request.set_bucket(user.bucket);
  return command.CallAndPrint(request, absl::StrCat(user.name, " owns ", user.bucket, "\n"));
}

// Whose policy a subcommand is about. Exactly one of `user` and `bucket` is set.
struct PolicyHolder {
  std::string user;
  std::string bucket;
  std::string file;
};

template <typename Request>
Request PolicyRequest(const PolicyHolder& holder) {
  Request request;
  holder.user.empty() ? request.set_bucket(holder.bucket) : request.set_user(holder.user);
  return request;
}

absl::Status RunPolicySet(client::Command& command, const PolicyHolder& holder) {
  ASSIGN_OR_RETURN(const std::string text, client::ReadPolicyFile(holder.file));
  auto request = PolicyRequest<api::SetPolicyRequest>(holder);
  request.set_policy(text);
  const auto changed = command.Call<api::ChangedPolicy>(request);
  return changed.ok() ? PrintEither(command, *changed, "")
                      : client::InFile(changed.status(), holder.file, text);
}

absl::Status RunPolicyGet(client::Command& command, const PolicyHolder& holder) {
  ASSIGN_OR_RETURN(const auto response, command.Call<api::GetPolicyResponse>(
                                            PolicyRequest<api::GetPolicyRequest>(holder)));
  return PrintEither(command, response,
                     absl::StrCat(absl::StripSuffix(response.policy(), "\n"), "\n"));
}

absl::Status RunPolicyRemove(client::Command& command, const PolicyHolder& holder) {
  return command.CallAndPrint(PolicyRequest<api::RemovePolicyRequest>(holder));
}

void AddUserVerbs(client::Verbs& verbs) {
  verbs.Add("user", "Manage S3 users and their groups");
  const auto user = std::make_shared<UserFlags>();
  verbs
      .Add("user create", "Create a user, who has no rights until some are granted", user,
           RunUserCreate,
           [user](const Given& given) {
             return given.contains("--secret") && user->secret.empty()
                        ? client::Misuse("--secret must not be empty")
                        : absl::OkStatus();
           })
      .Positional("NAME", &user->name, "1 to 128 letters, digits and -_.@+$; also the id in ACLs")
      .NoEnvironment()
      .String("--display-name", &user->display_name, "Shown in ACLs and listings (default: NAME)")
      .String("--email", &user->email, "Address by which ACLs may name the user")
      .Bool("--create-buckets", &user->creates_buckets, "Allow the user to create and own buckets")
      .Secret("--secret", &user->secret,
              "Also create an access key with this secret, whose id is NAME")
      .Bool("--manage-keys", &user->manages_keys,
            "Allow the user to manage access keys of their own (default: only with --minio-rules)")
      .Bool("--minio-rules", &user->minio_rules,
            "Decide the user's requests as MinIO does: by the user's policies alone")
      .Footer("Example: ballast user create alice --create-buckets");
  verbs.AddPlain("user list", "List the users and their buckets", RunUserList);
  verbs
      .Add("user remove", "Remove a user with all keys and sessions; takes effect within a second",
           user, RunUserRemove)
      .Positional("NAME", &user->name, "A user who owns no bucket")
      .Footer("Example: ballast user remove alice");
  verbs.Add("user assign", "Make a user the owner of a bucket", user, RunUserAssign)
      .Positional("NAME", &user->name, "The new owner; 'ballast' is the store's own account")
      .Positional("BUCKET", &user->bucket, "An existing bucket")
      .Footer("Example: ballast user assign alice photos");
}

void AddPolicyVerbs(client::Verbs& verbs) {
  verbs.Add("policy", "Manage named policies, and the policies of S3 users and buckets");
  const auto holder = std::make_shared<PolicyHolder>();
  const auto add = [&](const std::string& name, const std::string& help, auto run) -> FlagSet& {
    return verbs
        .Add(name, help, holder, run,
             [holder](const Given& given) {
               return holder->user.empty() == holder->bucket.empty() ||
                              given.contains("--user") == given.contains("--bucket")
                          ? client::Misuse("give either --user or --bucket")
                          : absl::OkStatus();
             })
        .NoEnvironment()
        .String("--user", &holder->user, "The user whose policy it is")
        .String("--bucket", &holder->bucket, "The bucket whose policy it is");
  };
  add("policy set", "Validate and store a policy; takes effect within a second", RunPolicySet)
      .Positional("FILE", &holder->file, "The policy in JSON; - for standard input")
      .Footer("Example: ballast policy set --user alice policy.json");
  add("policy get", "Print a policy", RunPolicyGet)
      .Footer("Example: ballast policy get --bucket photos");
  add("policy remove", "Remove a policy", RunPolicyRemove)
      .Footer("Example: ballast policy remove --user alice");
}

}  // namespace

void AddAccessVerbs(client::Verbs& verbs) {
  const auto user = std::make_shared<client::FlagText>();
  verbs.Add("key list", "List the access keys, without their secrets", user, RunKeyList)
      .String("--user", user.get(), "Only this user's keys; 'ballast' is the store's own account")
      .Environment("")
      .Footer("Example: ballast key list");
  const auto id = std::make_shared<std::string>();
  verbs.Add("key show", "Show an access key and its policy", id, RunKeyShow)
      .Positional("ID", id.get(), "Access key id, as shown by 'key list'")
      .Footer("Example: ballast key show GZ3KQ5XN7M2DPA4RWT6B");
  AddUserVerbs(verbs);
  AddPolicyVerbs(verbs);
  AddIdentityChangeVerbs(verbs);
  AddExplainAccessVerb(verbs);
}

}  // namespace ballast::s3
