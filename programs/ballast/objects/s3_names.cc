// SPDX-License-Identifier: Apache-2.0
#include "programs/ballast/objects/s3_names.h"

#include <unistd.h>
#include <string>
#include <vector>

#include "absl/algorithm/container.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "catalog/objects/ciphertext_entries.h"
#include "common/base/printable.h"
#include "common/base/status_macros.h"
#include "common/types/error.h"
#include "common/types/objects/buckets.h"
#include "common/types/objects/key.h"
#include "programs/ballast/objects/object_path.h"
#include "programs/ballast/objects/trees.h"

namespace ballast::client {
namespace {

constexpr absl::string_view kObjectSubcommands[] = {"cat", "cp",   "du",      "find", "get",
                                                    "ls",  "mv",   "presign", "put",  "replicas",
                                                    "rm",  "stat", "sync"};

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

void RemoveS3Schemes(CliOptions& options) {
  for (std::string* name : S3UrlsIn(options)) {
    name->erase(0, kS3Scheme.size());
    if (!name->empty() && !absl::StrContains(*name, '/')) name->push_back('/');
  }
}

StoredKey StoredKeyOf(const Command& command, const std::string& key) {
  const auto view = command.views.find(std::string(BucketOfKey(key)));
  if (view == command.views.end()) return {key};
  return {view->second.key + key.substr(view->first.size()), view->second.as_of};
}

v1::ObjectInfo AsPlaintext(v1::ObjectInfo stored) {
  const uint32_t crc32c = s3::PlainCrc32cOf(stored).value_or(0);
  stored.set_size_bytes(s3::PlainSizeOf(stored));
  stored.set_crc32c(crc32c);
  return stored;
}

std::string KeyInside(const std::string& target, absl::string_view source) {
  const absl::string_view name = source.substr(source.rfind('/') + 1);
  if (absl::EndsWith(target, "/")) return absl::StrCat(target, name);
  const bool is_bucket = absl::StartsWith(target, kS3Scheme) &&
                         !absl::StrContains(target.substr(kS3Scheme.size()), '/');
  return is_bucket ? absl::StrCat(target, "/", name) : target;
}

absl::Status CheckInsideBucket(Command& command, absl::string_view key) {
  if (command.client == nullptr || command.options.no_bucket || IsReservedKey(key) ||
      !IsUsedThroughS3(command)) {
    return absl::OkStatus();
  }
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

absl::Status CheckBucketExists(Command& command, absl::string_view prefix) {
  const std::string bucket(BucketOfKey(prefix));
  if (command.client == nullptr || bucket.empty() || command.views.contains(bucket) ||
      !IsUsedThroughS3(command) || !IsMissingBucket(command, bucket) ||
      HasKeyBelow(command, bucket + "/").value_or(true)) {
    return absl::OkStatus();
  }
  return absl::NotFoundError(absl::StrCat("there is no bucket ", ShellWord(bucket)));
}

absl::Status ExplainMissing(Command& command, const std::string& key, const absl::Status& status) {
  const CliOptions& options = command.options;
  if (options.json || options.version_id.has_value() || options.recursive) return status;
  if (options.verb == "cp" && options.direction == Direction::kInside && !status.ok() &&
      ::access(key.c_str(), F_OK) == 0) {
    return absl::NotFoundError("no such object; to upload the file, write DST as s3://BUCKET/KEY");
  }
  if (ReasonOf(status) != v1::REASON_OBJECT_NOT_FOUND) return status;
  bool is_folder = false;
  const auto note = [&is_folder](const std::vector<v1::ObjectInfo>& page) {
    is_folder |= !page.empty();
    return absl::OkStatus();
  };
  command.objects->List({.prefix = WithSlash(key), .limit = 1}, note).IgnoreError();
  return is_folder ? absl::NotFoundError("no such object; for all in this folder, use -r") : status;
}

}  // namespace ballast::client
