// SPDX-License-Identifier: Apache-2.0
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "common/base/status_macros.h"
#include "gateway/admin/rate_limits.h"
#include "protos/admin_s3.pb.h"
#include "tools/ballast/command.h"
#include "tools/ballast/output/text_output.h"
#include "tools/ballast/policy_file.h"
#include "tools/ballast/s3/identity_text.h"
#include "tools/ballast/s3/verbs.h"
#include "tools/ballast/verbs.h"

// `show`, `set`, `disable` and `enable` of `ballast user`, and the last three of `ballast key`.

namespace ballast::s3 {
namespace {

struct ChangeFlags {
  std::string target;  // a user's name or a key's id
  std::string secret;
  client::FlagText name;
  client::FlagText description;
  client::FlagText policy;
  client::FlagText expires;
  client::FlagText create_buckets;
  client::FlagText manage_keys;
  client::FlagText minio_rules;
  bool keep_created = false;
};

absl::Status CheckChangeFlags(const ChangeFlags& flags, const std::set<std::string>& given) {
  if (given.contains("--secret") && flags.secret.empty())
    return client::Misuse("--secret must not be empty");
  bool any =
      !flags.secret.empty() || flags.name || flags.description || flags.policy || flags.expires;
  for (const client::FlagText& answer :
       {flags.create_buckets, flags.manage_keys, flags.minio_rules}) {
    if (answer.has_value() && answer != "yes" && answer != "no")
      return client::Misuse(absl::StrCat("'", *answer, "' is neither yes nor no"));
    any |= answer.has_value();
  }
  return any ? absl::OkStatus() : client::Misuse("name something to change");
}

std::string UserText(const api::User& user) {
  const auto answer = [](bool value) { return value ? "yes" : "no"; };
  client::Table table(std::vector(2, client::Table::Align::kLeft));
  table.Row({"user", user.name()});
  table.Row({"display name", user.display_name()});
  table.Row({"email", user.email().empty() ? "-" : user.email()});
  table.Row({"state", user.disabled() ? "disabled" : "enabled"});
  table.Row({"own policy", answer(user.has_policy())});
  table.Row({"policies", NamesText(user.policies())});
  table.Row({"groups", NamesText(user.groups())});
  table.Row({"creates buckets", CreatesBucketsText(user)});
  table.Row({"manages keys", answer(user.manages_keys())});
  table.Row({"MinIO's rules", answer(user.minio_rules())});
  table.Row({"owns", NamesText(user.buckets())});
  if (user.has_limits()) table.Row({"limits", admin::LimitsText(user.limits())});
  if (user.has_provider())
    table.Row({"provider", absl::StrCat(user.provider(), ", subject ", user.subject())});
  return table.ToString();
}

absl::Status RunUserShow(client::Command& command, const std::string& name) {
  api::GetUserRequest request;
  request.set_name(name);
  ASSIGN_OR_RETURN(const auto user, command.Call<api::User>(request));
  return PrintEither(command, user, UserText(user));
}

absl::Status RunUserSet(client::Command& command, const ChangeFlags& flags,
                        api::UpdateUserRequest request) {
  request.set_name(flags.target);
  if (!flags.secret.empty()) request.set_secret(flags.secret);
  if (flags.name.has_value()) request.set_display_name(*flags.name);
  if (flags.create_buckets.has_value()) request.set_create_buckets(flags.create_buckets == "yes");
  if (flags.manage_keys.has_value()) request.set_manage_keys(flags.manage_keys == "yes");
  if (flags.minio_rules.has_value()) request.set_minio_rules(flags.minio_rules == "yes");
  ASSIGN_OR_RETURN(const auto user, command.Call<api::User>(request));
  return PrintEither(command, user, "");
}

absl::Status RunKeySet(client::Command& command, const ChangeFlags& flags,
                       api::UpdateKeyRequest request) {
  request.set_id(flags.target);
  if (!flags.secret.empty()) request.set_secret(flags.secret);
  if (flags.name.has_value()) request.set_name(*flags.name);
  if (flags.description.has_value()) request.set_description(*flags.description);
  if (flags.expires.has_value()) request.set_expires(*flags.expires);
  if (flags.policy == "none") {
    request.set_policy("");
  } else if (flags.policy.has_value()) {
    ASSIGN_OR_RETURN(*request.mutable_policy(), client::ReadPolicyFile(*flags.policy));
  }
  if (flags.keep_created) request.set_disable_created(false);
  ASSIGN_OR_RETURN(const auto key, command.Call<api::AccessKey>(request));
  return PrintEither(command, key, DisabledKeysText(key.created()));
}

// Adds NOUN disable, enable and set, and returns the flags of the last.
template <typename Request>
FlagSet& AddChanges(client::Verbs& verbs, const std::string& noun,
                    const std::shared_ptr<ChangeFlags>& flags,
                    absl::Status (*run)(client::Command&, const ChangeFlags&, Request)) {
  const bool of_user = noun == "user";
  const std::string placeholder = of_user ? "NAME" : "ID";
  const std::string about = of_user ? "The user" : "Access key id, as shown by 'key list'";
  for (const bool disabled : {true, false}) {
    Request request;
    request.set_disabled(disabled);
    const std::string name = noun + (disabled ? " disable" : " enable");
    FlagSet& verb = verbs
                        .Add(name,
                             disabled ? absl::StrCat("Refuse all requests of a ", noun,
                                                     of_user ? "" : " and of those that it created",
                                                     "; takes effect within a second")
                                      : absl::StrCat("Accept the requests of a ", noun, " again"),
                             [flags, run, request](client::Command& command) {
                               return run(command, *flags, request);
                             })
                        .Positional(placeholder, &flags->target, about)
                        .Footer(absl::StrCat("Example: ballast ", name,
                                             of_user ? " alice" : " GZ3KQ5XN7M2DPA4RWT6B"));
    if (disabled && !of_user)
      verb.Bool("--keep-created", &flags->keep_created, kKeepCreatedHelp).Environment("");
  }
  return verbs
      .Add(
          noun + " set", absl::StrCat("Change a ", noun, "; what no flag names stays as it is"),
          [flags, run](client::Command& command) { return run(command, *flags, Request()); },
          [flags](const std::set<std::string>& given) { return CheckChangeFlags(*flags, given); })
      .Positional(placeholder, &flags->target, about);
}

}  // namespace

void AddIdentityChangeVerbs(client::Verbs& verbs) {
  const auto user = std::make_shared<ChangeFlags>();
  verbs
      .Add("user show", "Show a user",
           [user](client::Command& command) { return RunUserShow(command, user->target); })
      .Positional("NAME", &user->target, "The user")
      .Footer("Example: ballast user show alice");
  AddChanges(verbs, "user", user, RunUserSet)
      .String("--display-name", &user->name, "Shown in ACLs and listings")
      .Environment("")
      .Secret("--secret", &user->secret,
              "Of the access key whose id is NAME, which is created if missing")
      .Environment("")
      .String("--create-buckets", &user->create_buckets, "yes or no: may create and own buckets")
      .Environment("")
      .String("--manage-keys", &user->manage_keys, "yes or no: may manage access keys of their own")
      .Environment("")
      .String("--minio-rules", &user->minio_rules, "yes or no: requests are decided as MinIO does")
      .Environment("")
      .Footer("Example: ballast user set alice --manage-keys yes");
  const auto key = std::make_shared<ChangeFlags>();
  AddChanges(verbs, "key", key, RunKeySet)
      .String("--name", &key->name, "A name for people")
      .Environment("")
      .String("--description", &key->description, "What the key is for")
      .Environment("")
      .String("--policy", &key->policy, "File with a policy that narrows the key; none removes it")
      .Environment("")
      .String("--expires", &key->expires,
              "A duration such as 12h or 90d, a date, an RFC 3339 time, or never")
      .Environment("")
      .Secret("--secret", &key->secret, "A new secret, which also ends the key's sessions")
      .Environment("")
      .Footer("Example: ballast key set GZ3KQ5XN7M2DPA4RWT6B --expires 90d");
}

}  // namespace ballast::s3
