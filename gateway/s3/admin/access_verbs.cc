// SPDX-License-Identifier: Apache-2.0
#include <map>
#include <memory>
#include <nlohmann/json.hpp>
#include <string>
#include <vector>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "client/admin/users.h"
#include "client/cli/command.h"
#include "client/cli/json_output.h"
#include "client/cli/text_output.h"
#include "common/base/status_macros.h"
#include "common/cli/text_file.h"
#include "common/env/clock.h"
#include "gateway/s3/admin/effective_rights.h"
#include "gateway/s3/admin/explain_access.h"
#include "gateway/s3/admin/verbs.h"
#include "gateway/s3/api/rights.h"
#include "gateway/s3/model/buckets.h"
#include "gateway/s3/model/stored_access.h"

// `ballast user`, `ballast policy` and `ballast key list`.

namespace ballast::s3 {
namespace {

nlohmann::ordered_json UserJson(const client::User& user) {
  return {{"name", user.name},
          {"display_name", user.display_name},
          {"email", user.email},
          {"creates_buckets", user.creates_buckets},
          {"has_policy", !user.policy.empty()},
          {"created_unix_ms", user.created_unix_ms}};
}

std::vector<std::string> BucketsOf(const std::vector<Bucket>& buckets, const std::string& user) {
  std::vector<std::string> names;
  for (const Bucket& bucket : buckets) {
    if (OwnerOf(bucket) == user) names.push_back(bucket.name);
  }
  return names;
}

absl::Status RunUserCreate(client::Command& command, const client::User& wanted) {
  ASSIGN_OR_RETURN(const client::User user, client::Users(*command.client).Create(wanted));
  return PrintEither(command, UserJson(user).dump(),
                     absl::StrCat("created user ", user.name, "\n"));
}

std::string KeyExpiryText(const client::AccessKey& key) {
  if (key.expires_unix_ms == 0) return "never";
  const absl::Time time = absl::FromUnixMillis(static_cast<int64_t>(key.expires_unix_ms));
  return absl::StrCat(absl::FormatTime("%Y-%m-%dT%H:%M:%SZ", time, absl::UTCTimeZone()),
                      time <= RealClock().WallNow() ? " (expired)" : "");
}

absl::Status RunKeyList(client::Command& command) {
  ASSIGN_OR_RETURN(const auto keys, client::AccessKeys(*command.client).List());
  ASSIGN_OR_RETURN(const std::vector<client::User> users, client::Users(*command.client).List());
  ASSIGN_OR_RETURN(const std::vector<Bucket> buckets, Buckets(*command.client).List());
  std::map<std::string, std::string> policies;
  for (const client::User& user : users) policies[user.name] = user.policy;
  Rights accounts(*command.client);
  const absl::Time now = RealClock().WallNow();
  client::Table table(std::vector(5, client::Table::Align::kLeft));
  table.Row({"access key", "user", "expires", "limits", "may"});
  auto json = nlohmann::ordered_json::parse(client::AccessKeysJson(keys));
  for (size_t i = 0; i < keys.size(); ++i) {
    const client::AccessKey& key = keys[i];
    const absl::StatusOr<iam::Principal> principal = accounts.IdentifyKey(key, now);
    // An expired key, or one of a removed user, may do nothing.
    if (!principal.ok() && ErrorOf(principal.status()).http_status >= 500)
      return principal.status();
    std::vector<BucketRights> rights;
    if (principal.ok()) rights = EffectiveRights(*principal, policies[key.user], buckets, now);
    json[i]["rights"] = RightsJson(rights);
    std::vector<std::string> limits;
    if (key.read_only) limits.emplace_back("read-only");
    if (!key.buckets.empty()) limits.push_back("only " + absl::StrJoin(key.buckets, " "));
    table.Row({key.id, key.user.empty() ? "-" : key.user, KeyExpiryText(key),
               limits.empty() ? "-" : absl::StrJoin(limits, ", "),
               RightsText(rights, buckets.size())});
  }
  return PrintEither(command, json.dump(), table.ToString());
}

absl::Status RunUserList(client::Command& command) {
  ASSIGN_OR_RETURN(const std::vector<client::User> users, client::Users(*command.client).List());
  ASSIGN_OR_RETURN(const std::vector<Bucket> buckets, Buckets(*command.client).List());
  client::Table table(std::vector(7, client::Table::Align::kLeft));
  table.Row({"user", "display name", "email", "policy", "creates buckets", "owns", "may"});
  Rights accounts(*command.client);
  auto json = nlohmann::ordered_json::array();
  for (const client::User& user : users) {
    const std::vector<std::string> owned = BucketsOf(buckets, user.name);
    const absl::StatusOr<iam::Principal> principal = accounts.IdentifyUser(user.name);
    if (absl::IsNotFound(principal.status())) continue;  // removed meanwhile
    RETURN_IF_ERROR(principal.status());
    const auto rights = EffectiveRights(*principal, user.policy, buckets, RealClock().WallNow());
    json.emplace_back(UserJson(user))["buckets"] = owned;
    json.back()["rights"] = RightsJson(rights);
    table.Row({user.name, user.display_name, user.email.empty() ? "-" : user.email,
               user.policy.empty() ? "no" : "yes", user.creates_buckets ? "yes" : "no",
               owned.empty() ? "-" : absl::StrJoin(owned, " "),
               RightsText(rights, buckets.size())});
  }
  return PrintEither(command, json.dump(), table.ToString());
}

absl::Status RunUserRemove(client::Command& command, const std::string& name) {
  ASSIGN_OR_RETURN(const std::vector<Bucket> buckets, Buckets(*command.client).List());
  client::Users users(*command.client);
  if (const auto owned = BucketsOf(buckets, name); !owned.empty() && users.Find(name).ok()) {
    return absl::FailedPreconditionError(
        absl::StrCat("user '", name, "' owns buckets (", absl::StrJoin(owned, ", "),
                     "); delete them, or run 'ballast user assign ballast BUCKET'"));
  }
  RETURN_IF_ERROR(users.Remove(name));
  return PrintEither(command, nlohmann::json{{"removed", name}}.dump(), "");
}

absl::Status RunUserAssign(client::Command& command, const std::string& name,
                           const std::string& bucket) {
  if (name != iam::kStoreAccount)
    RETURN_IF_ERROR(client::Users(*command.client).Find(name).status());
  bool publishes = false;
  RETURN_IF_ERROR(Buckets(*command.client).Change(bucket, [&](Bucket& one) {
    SetOwner(one, name);
    publishes = one.public_read;
  }));
  if (publishes) {
    client::Note(
        "the bucket is public: anyone can read its objects, new ones too, until its ACL is set to "
        "private");
  }
  return PrintEither(command, nlohmann::json{{"bucket", bucket}, {"owner", name}}.dump(),
                     absl::StrCat(name, " owns ", bucket, "\n"));
}

// Whose policy a subcommand is about. Exactly one of `user` and `bucket` is set.
struct PolicyHolder {
  std::string user;
  std::string bucket;
  std::string file;
};

void NotePolicyWarnings(const PolicyHolder& holder, const std::string& text) {
  for (const std::string& warning : iam::PolicyWarnings(text, holder.bucket))
    client::Note(absl::StrCat("warning: ", warning));
}

// An empty text removes the policy.
absl::Status StorePolicy(client::Command& command, const PolicyHolder& holder,
                         const std::string& text) {
  if (holder.user.empty()) {
    RETURN_IF_ERROR(Buckets(*command.client).TryChange(holder.bucket, [&](Bucket& bucket) {
      return SetPolicy(bucket, text);
    }));
  } else {
    if (!text.empty()) RETURN_IF_ERROR(iam::ParsePolicy(text).status());
    RETURN_IF_ERROR(client::Users(*command.client).SetPolicy(holder.user, text));
  }
  NotePolicyWarnings(holder, text);
  const nlohmann::json json = {
      {holder.user.empty() ? "bucket" : "user", holder.user + holder.bucket},
      {"has_policy", !text.empty()}};
  return PrintEither(command, json.dump(), "");
}

absl::Status RunPolicySet(client::Command& command, const PolicyHolder& holder) {
  absl::StatusOr<std::string> text =
      command.input.has_value()
          ? *command.input
          : cli::ReadTextFile(holder.file == "-" ? "/dev/stdin" : holder.file);
  if (text.ok() && text->empty()) text = absl::InvalidArgumentError("the file is empty");
  if (!text.ok())
    return absl::InvalidArgumentError(absl::StrCat(holder.file, ": ", text.status().message()));
  return StorePolicy(command, holder, *text);
}

absl::Status RunPolicyGet(client::Command& command, const PolicyHolder& holder) {
  std::string text;
  if (holder.user.empty()) {
    ASSIGN_OR_RETURN(const Bucket bucket, Buckets(*command.client).Find(holder.bucket));
    text = bucket.policy;
  } else {
    ASSIGN_OR_RETURN(const client::User user, client::Users(*command.client).Find(holder.user));
    text = user.policy;
  }
  if (text.empty())
    return absl::NotFoundError(absl::StrCat("'", holder.user, holder.bucket, "' has no policy"));
  NotePolicyWarnings(holder, text);
  const auto json = nlohmann::ordered_json::parse(text, nullptr, /*allow_exceptions=*/false);
  return PrintEither(command, json.is_discarded() ? text : json.dump(),
                     absl::EndsWith(text, "\n") ? text : text + "\n");
}

absl::Status RunPolicyRemove(client::Command& command, const PolicyHolder& holder) {
  return StorePolicy(command, holder, "");
}

void AddUserVerbs(client::Verbs& verbs) {
  verbs.Add("user", "Create, list and remove S3 users");
  const auto user = std::make_shared<client::User>();
  verbs
      .Add("user create", "Create a user, who has no rights until some are granted",
           [user](client::Command& command) { return RunUserCreate(command, *user); })
      .Positional("NAME", &user->name, "1 to 128 letters, digits and -_.@+$; also the id in ACLs")
      .String("--display-name", &user->display_name, "Shown in ACLs and listings (default: NAME)")
      .Environment("")
      .String("--email", &user->email, "Address by which ACLs may name the user")
      .Environment("")
      .Bool("--create-buckets", &user->creates_buckets, "Allow the user to create and own buckets")
      .Environment("")
      .Footer("Example: ballast user create alice --create-buckets");
  verbs.Add("user list", "List the users and their buckets", RunUserList)
      .Footer("Example: ballast user list");
  verbs
      .Add("user remove", "Remove a user with all keys and sessions; takes effect within a second",
           [user](client::Command& command) { return RunUserRemove(command, user->name); })
      .Positional("NAME", &user->name, "A user who owns no bucket")
      .Footer("Example: ballast user remove alice");
  const auto bucket = std::make_shared<std::string>();
  verbs
      .Add("user assign", "Make a user the owner of a bucket",
           [user, bucket](client::Command& command) {
             return RunUserAssign(command, user->name, *bucket);
           })
      .Positional("NAME", &user->name, "The new owner; 'ballast' is the store's own account")
      .Positional("BUCKET", bucket.get(), "An existing bucket")
      .Footer("Example: ballast user assign alice photos");
}

void AddPolicyVerbs(client::Verbs& verbs) {
  verbs.Add("policy", "Set, show and remove the policies of S3 users and buckets");
  const auto holder = std::make_shared<PolicyHolder>();
  const auto add = [&](const std::string& name, const std::string& help, auto run) -> FlagSet& {
    return verbs
        .Add(
            name, help, [holder, run](client::Command& command) { return run(command, *holder); },
            [holder](const std::set<std::string>& given) {
              return holder->user.empty() == holder->bucket.empty() ||
                             given.contains("--user") == given.contains("--bucket")
                         ? client::Misuse("give either --user or --bucket")
                         : absl::OkStatus();
            })
        .String("--user", &holder->user, "The user whose policy it is")
        .Environment("")
        .String("--bucket", &holder->bucket, "The bucket whose policy it is")
        .Environment("");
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
  verbs.Add("key list", "List the access keys, without their secrets", RunKeyList)
      .Footer("Example: ballast key list");
  AddUserVerbs(verbs);
  AddPolicyVerbs(verbs);
  AddExplainAccessVerb(verbs);
}

}  // namespace ballast::s3
