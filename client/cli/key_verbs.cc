// SPDX-License-Identifier: Apache-2.0
#include <memory>
#include <string>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "client/access_keys.h"
#include "client/cli/command.h"
#include "client/cli/json_output.h"
#include "client/cli/text_output.h"
#include "client/cli/verbs.h"
#include "common/base/status_macros.h"

// The verbs about access keys of the S3 endpoint.

namespace ballast::client {
namespace {

absl::Status RunKeyCreate(Command& command, const AccessKey& wanted) {
  ASSIGN_OR_RETURN(AccessKey key, AccessKeys(*command.client).Create(wanted));
  if (!wanted.secret.empty()) {
    key.secret.clear();  // a supplied secret is never printed
    return PrintEither(command, AccessKeyJson(key), absl::StrCat("access key  ", key.id, "\n"));
  }
  RETURN_IF_ERROR(
      PrintEither(command, AccessKeyJson(key),
                  absl::StrCat("access key  ", key.id, "\nsecret      ", key.secret, "\n")));
  if (command.notes_wanted()) {
    Note("the secret is not shown again");
  }
  return absl::OkStatus();
}

absl::Status RunKeyList(Command& command) {
  ASSIGN_OR_RETURN(const std::vector<AccessKey> keys, AccessKeys(*command.client).List());
  Table table({Table::Align::kLeft, Table::Align::kLeft, Table::Align::kLeft});
  table.Row({"access key", "may", "buckets"});
  for (const AccessKey& key : keys) {
    table.Row({key.id, key.read_only ? "read" : "read and write",
               key.buckets.empty() ? "all" : absl::StrJoin(key.buckets, " ")});
  }
  return PrintEither(command, AccessKeysJson(keys), table.ToString());
}

}  // namespace

void AddKeyVerbs(Verbs& verbs) {
  verbs.Add("key", "Create, list and remove S3 access keys");
  const auto wanted = std::make_shared<AccessKey>();
  verbs
      .Add("key create", "Create an access key; a generated secret is shown once",
           [wanted](Command& command) { return RunKeyCreate(command, *wanted); })
      .Bool("--read-only", &wanted->read_only, "Allow only read access")
      .Environment("")
      .Texts("--bucket", &wanted->buckets,
             "Restrict the key to this bucket; may be repeated (default: all buckets, including "
             "new ones)")
      .Environment("")
      .String("--id", &wanted->id, "3 to 128 letters, digits and -_.@+ (default: generated)")
      .Environment("")
      .Secret("--secret", &wanted->secret,
              "8 to 128 printable characters without spaces; never printed (default: generated)")
      .Footer("Example: ballast key create --read-only --bucket films");
  verbs.Add("key list", "List the access keys, without their secrets", RunKeyList)
      .Footer("Example: ballast key list");
  const auto id = std::make_shared<std::string>();
  verbs
      .Add("key remove", "Remove an access key; takes effect within a second",
           [id](Command& command) { return AccessKeys(*command.client).Remove(*id); })
      .Positional("ID", id.get(), "Access key id, as shown by 'key list'")
      .Footer("Example: ballast key remove GZ3KQ5XN7M2DPA4RWT6B");
}

}  // namespace ballast::client
