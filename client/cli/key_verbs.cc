// SPDX-License-Identifier: Apache-2.0
#include <memory>
#include <string>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/strings/strip.h"
#include "client/admin/access_keys.h"
#include "client/admin/users.h"
#include "client/cli/command.h"
#include "client/cli/json_output.h"
#include "client/cli/verbs.h"
#include "common/base/status_macros.h"

// The verbs about access keys of the S3 endpoint.

namespace ballast::client {
namespace {

// "90d", "12h", "2027-01-31" (midnight UTC) or RFC 3339.
absl::StatusOr<uint64_t> ParseKeyExpiry(absl::string_view text, absl::Time now) {
  constexpr uint64_t kDaysMax = 100 * 366;
  absl::Time time;
  absl::Duration span;
  uint64_t days = 0;
  if (absl::string_view number = text;
      absl::ConsumeSuffix(&number, "d") && ParseNumber(number, &days)) {
    time = now + absl::Hours(24) * static_cast<double>(days);
  } else if (ParseTimeSpan(text, absl::Seconds(1), &span)) {
    time = now + span;
  } else if (!absl::ParseTime(absl::RFC3339_full, text, &time, nullptr) &&
             !absl::ParseTime("%Y-%m-%d", text, &time, nullptr)) {
    return Misuse("--expires must be a duration such as 12h or 90d, a date, or an RFC 3339 time");
  }
  if (time <= now || time > now + absl::Hours(24 * kDaysMax)) {
    return Misuse("--expires must be in the future, within 100 years");
  }
  return static_cast<uint64_t>(absl::ToUnixMillis(time));
}

absl::Status RunKeyCreate(Command& command, const AccessKey& wanted) {
  if (!wanted.user.empty()) RETURN_IF_ERROR(Users(*command.client).Find(wanted.user).status());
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

}  // namespace

void AddKeyVerbs(Verbs& verbs) {
  verbs.Add("key", "Create, list and remove S3 access keys");
  const auto wanted = std::make_shared<AccessKey>();
  const auto expires = std::make_shared<FlagText>();
  verbs
      .Add(
          "key create", "Create an access key; a generated secret is shown once",
          [wanted](Command& command) { return RunKeyCreate(command, *wanted); },
          [wanted, expires](const std::set<std::string>& given) -> absl::Status {
            // An unset shell variable must not create a key with all rights.
            if (given.contains("--user") && wanted->user.empty()) {
              return Misuse("--user must not be empty");
            }
            if (!expires->has_value()) return absl::OkStatus();
            ASSIGN_OR_RETURN(wanted->expires_unix_ms,
                             ParseKeyExpiry(**expires, RealClock().WallNow()));
            return absl::OkStatus();
          })
      .String("--user", &wanted->user,
              "The user whose rights the key has (default: the store's own account)")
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
      .String("--id", &wanted->id, "3 to 128 letters, digits and -_.@+ (default: generated)")
      .Environment("")
      .Secret("--secret", &wanted->secret,
              "8 to 128 printable characters without spaces; never printed (default: generated)")
      .Footer("Example: ballast key create --read-only --bucket films");
  const auto id = std::make_shared<std::string>();
  verbs
      .Add("key remove", "Remove an access key; takes effect within a second",
           [id](Command& command) { return AccessKeys(*command.client).Remove(*id); })
      .Positional("ID", id.get(), "Access key id, as shown by 'key list'")
      .Footer("Example: ballast key remove GZ3KQ5XN7M2DPA4RWT6B");
}

}  // namespace ballast::client
