// SPDX-License-Identifier: Apache-2.0
#include "programs/ballast/objects/s3_names.h"

#include <string>
#include <vector>

#include "absl/algorithm/container.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "common/base/printable.h"
#include "common/base/status_macros.h"
#include "common/types/objects/buckets.h"
#include "common/types/objects/key.h"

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

std::string BucketRecordKey(absl::string_view bucket) {
  return absl::StrCat(kReservedPrefix, "s3/buckets/", bucket);
}

// False also if the lookup fails.
bool IsMissingBucket(Command& command, absl::string_view bucket) {
  return absl::IsNotFound(command.client->Stat(BucketRecordKey(bucket), &command.cancel).status());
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
  RemoveS3Schemes(options);
  return absl::OkStatus();
}

void RemoveS3Schemes(CliOptions& options) {
  for (std::string* name : S3UrlsIn(options)) {
    name->erase(0, kS3Scheme.size());
    if (!name->empty() && !absl::StrContains(*name, '/')) name->push_back('/');
  }
}

std::string KeyInside(const std::string& target, absl::string_view source) {
  const absl::string_view name = source.substr(source.rfind('/') + 1);
  if (absl::EndsWith(target, "/")) return absl::StrCat(target, name);
  const bool is_bucket = absl::StartsWith(target, kS3Scheme) &&
                         !absl::StrContains(target.substr(kS3Scheme.size()), '/');
  return is_bucket ? absl::StrCat(target, "/", name) : target;
}

absl::Status CheckInsideBucket(Command& command, absl::string_view key) {
  if (command.options.no_bucket || IsReservedKey(key) || !IsUsedThroughS3(command))
    return absl::OkStatus();
  const absl::string_view bucket = BucketOfKey(key);
  if (bucket.empty()) {
    if (!command.client->Stat(BucketRecordKey(key), &command.cancel).ok()) return absl::OkStatus();
    return absl::InvalidArgumentError(absl::StrCat(
        ShellWord(key), " is a bucket; name the object too, or end with a slash to keep its name"));
  }
  if (!IsMissingBucket(command, bucket)) return absl::OkStatus();
  const std::string problem = absl::StrCat("there is no bucket ", ShellWord(bucket));
  ASSIGN_OR_RETURN(const bool is_in_use, HasKeyBelow(command, absl::StrCat(bucket, "/")));
  if (!is_in_use) {
    return absl::NotFoundError(problem +
                               "; create it with 'ballast bucket create', or pass --no-bucket to "
                               "store an object that S3 clients do not see");
  }
  if (!command.options.quiet)
    Note(absl::StrCat("warning: ", problem, ", so S3 clients do not see this until it is created"));
  return absl::OkStatus();
}

}  // namespace ballast::client
