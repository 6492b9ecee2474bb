// SPDX-License-Identifier: Apache-2.0
#include <memory>
#include <string>
#include <vector>

#include <set>
#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "client/admin/access_keys.h"
#include "client/admin/session_epoch.h"
#include "common/base/status_macros.h"
#include "common/env/clock.h"
#include "gateway/admin/request_checks.h"
#include "protos/admin_ldap.pb.h"
#include "protos/admin_s3.pb.h"
#include "tools/ballast/command.h"
#include "tools/ballast/policy_file.h"
#include "tools/ballast/s3/identity_text.h"
#include "tools/ballast/verbs.h"

// The verbs about access keys of the S3 endpoint.

namespace ballast::client {
namespace {

absl::Status RunKeyCreate(Command& command, const AccessKey& wanted, const FlagText& policy_file,
                          bool for_ldap) {
  api::CreateLdapKeyRequest of_directory;
  of_directory.set_user(wanted.user);
  api::CreateKeyRequest& request = *of_directory.mutable_key();
  if (!wanted.user.empty() && !for_ldap) request.set_user(wanted.user);
  if (wanted.expires_unix_ms != 0) request.set_expires_unix_ms(wanted.expires_unix_ms);
  request.set_read_only(wanted.read_only);
  request.mutable_buckets()->Add(wanted.buckets.begin(), wanted.buckets.end());
  request.set_id(wanted.id);
  request.set_secret(wanted.secret);
  request.set_name(wanted.name);
  request.set_description(wanted.description);
  if (policy_file.has_value()) {
    ASSIGN_OR_RETURN(*request.mutable_policy(), ReadPolicyFile(*policy_file));
  }
  ASSIGN_OR_RETURN(const auto key, for_ldap ? command.Call<api::AccessKey>(of_directory)
                                            : command.Call<api::AccessKey>(request));
  // A supplied secret is never printed.
  if (key.secret().empty())
    return PrintEither(command, key, absl::StrCat("access key  ", key.id(), "\n"));
  RETURN_IF_ERROR(PrintEither(
      command, key, absl::StrCat("access key  ", key.id(), "\nsecret      ", key.secret(), "\n")));
  if (command.notes_wanted()) {
    Note("the secret is not shown again");
  }
  return absl::OkStatus();
}

struct RemovalFlags {
  std::string id;
  bool keep_created = false;
  bool disable_created = false;  // the default; it adds a report if there are none
};

absl::Status RunKeyRemove(Command& command, const RemovalFlags& flags) {
  api::RemoveKeyRequest request;
  request.set_id(flags.id);
  if (flags.keep_created || flags.disable_created) request.set_disable_created(!flags.keep_created);
  ASSIGN_OR_RETURN(const auto response, command.Call<api::RemoveKeyResponse>(request));
  if (!response.has_created()) return absl::OkStatus();
  const std::string text = s3::DisabledKeysText(response.created());
  return PrintEither(command, response,
                     text.empty() ? "no other key names it as a creator\n" : text);
}

absl::Status RunEndSessions(Command& command) {
  if (command.client == nullptr) {
    return absl::FailedPreconditionError(
        "run this on a machine of the store, or with --cluster and an administrator's "
        "--credentials");
  }
  RETURN_IF_ERROR(EndAllSessions(*command.client));
  return PrintEither(command, std::string("{}"),
                     "all temporary sessions and console logins end within a second\n");
}

}  // namespace

void AddCreateKeyVerb(Verbs& verbs, bool for_ldap) {
  const auto wanted = std::make_shared<AccessKey>();
  const auto policy = std::make_shared<FlagText>();
  const auto expires = std::make_shared<FlagText>();
  verbs
      .Add(
          for_ldap ? "ldap create-key" : "key create",
          "Create an access key; a generated secret is shown once",
          [wanted, policy, for_ldap](Command& command) {
            return RunKeyCreate(command, *wanted, *policy, for_ldap);
          },
          [wanted, expires, for_ldap](const std::set<std::string>& given) -> absl::Status {
            if (for_ldap && !given.contains("--user")) return Misuse("--user is required");
            // An unset shell variable must not create a key with all rights.
            if (given.contains("--user") && wanted->user.empty()) {
              return Misuse("--user must not be empty");
            }
            if (!expires->has_value()) return absl::OkStatus();
            ASSIGN_OR_RETURN(wanted->expires_unix_ms,
                             admin::ParseKeyExpiry(**expires, RealClock().WallNow()));
            return absl::OkStatus();
          })
      .String("--user", &wanted->user,
              for_ldap ? "The directory user's DN or login name"
                       : "The user whose rights the key has (default: the store's own account)")
      .Environment("")
      .String("--expires", expires.get(),
              "A duration such as 12h or 90d, a date, or an RFC 3339 time (default: never)")
      .Environment("")
      .Bool("--read-only", &wanted->read_only, "Allow only read access")
      .Environment("")
      .Texts("--bucket", &wanted->buckets,
             "Restrict the key to this bucket; may be repeated (default: all buckets, including "
             "new ones)")
      .Environment("")
      .String("--policy", policy.get(),
              "File with a policy that narrows the key; - for standard input")
      .Environment("")
      .String("--name", &wanted->name, "A name for people")
      .Environment("")
      .String("--description", &wanted->description, "What the key is for")
      .Environment("")
      .String("--id", &wanted->id, "3 to 128 letters, digits and -_.@+ (default: generated)")
      .Environment("")
      .Secret("--secret", &wanted->secret,
              "8 to 128 printable characters without spaces; never printed (default: generated)")
      .Footer(for_ldap ? "Example: ballast ldap create-key --user alice --expires 90d"
                       : "Example: ballast key create --read-only --bucket films");
}

void AddKeyVerbs(Verbs& verbs) {
  verbs.Add("key", "Create, list, change and remove S3 access keys");
  AddCreateKeyVerb(verbs, /*for_ldap=*/false);
  const auto removal = std::make_shared<RemovalFlags>();
  verbs
      .Add(
          "key remove",
          "Remove an access key, and disable those that it created; takes effect within a second",
          [removal](Command& command) { return RunKeyRemove(command, *removal); },
          [removal](const std::set<std::string>&) {
            return removal->keep_created && removal->disable_created
                       ? Misuse("--keep-created excludes --disable-created")
                       : absl::OkStatus();
          })
      .Positional("ID", &removal->id, "Access key id, as shown by 'key list'")
      .Bool("--keep-created", &removal->keep_created, s3::kKeepCreatedHelp)
      .Environment("")
      .Bool("--disable-created", &removal->disable_created,
            "Disable the keys that were created with it, which is the default")
      .Environment("")
      .Footer("Example: ballast key remove GZ3KQ5XN7M2DPA4RWT6B");
  verbs
      .Add("key end-sessions", "End all temporary credentials and console logins; access keys stay",
           RunEndSessions)
      .Footer("Example: ballast key end-sessions");
}

}  // namespace ballast::client
