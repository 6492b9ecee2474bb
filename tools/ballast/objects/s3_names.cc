// SPDX-License-Identifier: Apache-2.0
#include "tools/ballast/objects/s3_names.h"

#include <string>
#include <vector>

#include "absl/algorithm/container.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "common/base/printable.h"
#include "common/base/status_macros.h"
#include "common/types/buckets.h"
#include "common/types/reserved_keys.h"

namespace ballast::client {
namespace {

constexpr absl::string_view kS3Scheme = "s3://";
constexpr absl::string_view kObjectSubcommands[] = {"cp",       "get", "ls",  "put",
                                                    "replicas", "rm",  "stat"};

absl::StatusOr<bool> HasKeyBelow(Command& command, absl::string_view prefix) {
  ListOptions list;
  list.prefix = std::string(prefix);
  list.limit = 1;
  list.cancel = &command.cancel;
  ASSIGN_OR_RETURN(const ListResult page, command.client->List(list));
  return !page.objects.empty();
}

bool IsUsedThroughS3(Command& command) {
  return HasKeyBelow(command, absl::StrCat(kReservedPrefix, "s3/")).value_or(false) ||
         HasKeyBelow(command, kAccessKeysPrefix).value_or(false);
}

}  // namespace

std::vector<std::string*> S3UrlsIn(CliOptions& options) {
  std::vector<std::string*> names = {&options.key, &options.target_key, &options.prefix};
  for (std::string& key : options.keys) names.push_back(&key);
  std::erase_if(names, [](const std::string* name) {
    return !absl::StartsWith(*name, kS3Scheme) || IsReservedKey(name->substr(kS3Scheme.size()));
  });
  return names;
}

bool IsObjectSubcommand(absl::string_view name) {
  return absl::c_linear_search(kObjectSubcommands, name);
}

absl::Status ResolveS3Urls(Command& command, CliOptions& options) {
  if (!IsObjectSubcommand(options.verb) || S3UrlsIn(options).empty()) return absl::OkStatus();
  ASSIGN_OR_RETURN(const bool literal, HasKeyBelow(command, kS3Scheme));
  if (literal) {
    Note("warning: the store has keys that start with s3://, so that is taken as part of the key");
    return absl::OkStatus();
  }
  return RemoveS3Schemes(options);
}

absl::Status RemoveS3Schemes(CliOptions& options) {
  for (std::string* name : S3UrlsIn(options)) {
    name->erase(0, kS3Scheme.size());
    if (!name->empty() && !absl::StrContains(*name, '/')) name->push_back('/');
    const bool stores = options.verb == "put" ? !options.recursive : name == &options.target_key;
    if (stores && absl::EndsWith(*name, "/"))
      return absl::InvalidArgumentError("name the object too, as in s3://BUCKET/KEY");
  }
  return absl::OkStatus();
}

bool IsMissingBucket(Command& command, absl::string_view bucket) {
  const std::string record = absl::StrCat(kReservedPrefix, "s3/buckets/", bucket);
  return absl::IsNotFound(command.client->Stat(record, &command.cancel).status());
}

void WarnIfOutsideBuckets(Command& command, absl::string_view key) {
  const absl::string_view bucket = BucketOfKey(key);
  if (command.options.quiet || bucket.empty() || IsReservedKey(key) ||
      !IsMissingBucket(command, bucket) || !IsUsedThroughS3(command)) {
    return;
  }
  Note(absl::StrCat("warning: there is no bucket ", ShellWord(bucket),
                    ", so S3 clients do not see this until it is created"));
}

}  // namespace ballast::client
