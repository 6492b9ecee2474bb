// SPDX-License-Identifier: Apache-2.0
#include "programs/ballast/objects/view_urls.h"

#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "catalog/buckets/buckets.h"
#include "catalog/buckets/views.h"
#include "common/base/status_macros.h"
#include "programs/ballast/objects/s3_names.h"

namespace ballast::client {

absl::Status ResolveS3UrlsAndViews(Command& command, CliOptions& options) {
  if (!IsObjectSubcommand(options.verb)) return absl::OkStatus();
  const std::vector<std::string*> urls = S3UrlsIn(options);
  RETURN_IF_ERROR(ResolveS3Urls(command, options));
  if (!S3UrlsIn(options).empty()) return absl::OkStatus();  // they are literal keys
  s3::Buckets buckets(*command.client);
  for (std::string* const key : urls) {
    const std::string name = key->substr(0, key->find('/'));
    const absl::StatusOr<s3::Bucket> record = buckets.FindRecord(name, s3::Freshness::kRecent);
    if (record.ok() ? record->view.empty() : !s3::ParseViewName(name).has_value()) continue;
    if (options.verb != "ls" && options.verb != "get" && options.verb != "stat") {
      return absl::FailedPreconditionError(
          absl::StrCat("'", name, "' is a read-only view; only ls, get and stat take one"));
    }
    if (options.versions)
      return absl::InvalidArgumentError("a view has one version of each key; omit --versions");
    ASSIGN_OR_RETURN(const s3::Bucket source,
                     s3::FindReadable(buckets, name, s3::Freshness::kCurrent));
    command.view = name;
    command.as_of = s3::AsOfOf(source);
    key->replace(0, name.size(), source.name);
    if (absl::StartsWith(options.start_after, name + "/"))
      options.start_after.replace(0, name.size(), source.name);
  }
  return absl::OkStatus();
}

}  // namespace ballast::client
