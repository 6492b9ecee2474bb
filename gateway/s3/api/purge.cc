// SPDX-License-Identifier: Apache-2.0
#include "gateway/s3/api/purge.h"

#include <vector>

#include "absl/algorithm/container.h"
#include "absl/functional/function_ref.h"
#include "absl/strings/match.h"
#include "client/object/versions.h"
#include "common/base/status_macros.h"
#include "common/types/error.h"
#include "common/types/limits.h"
#include "gateway/s3/api/kept_ids.h"
#include "gateway/s3/api/notifications.h"
#include "gateway/s3/api/object_writes.h"
#include "gateway/s3/api/permissions.h"
#include "gateway/s3/model/errors.h"
#include "gateway/s3/model/snapshots.h"
#include "gateway/s3/policy/work_budget.h"

namespace ballast::s3 {
namespace {

using PurgedEntries = std::vector<v1::ObjectInfo>;

absl::Status ForEachPurgedPage(Call& call,
                               absl::FunctionRef<absl::Status(const PurgedEntries&)> visit) {
  const std::string key = call.key();
  const std::string directory = absl::EndsWith(key, "/") ? key : key + "/";
  return client::Versions(call.client).ForEachPage(key, [&](PurgedEntries& page) {
    std::erase_if(page, [&](const v1::ObjectInfo& entry) {
      return entry.key() != key && !absl::StartsWith(entry.key(), directory);
    });
    return visit(page);
  });
}

absl::Status AuthorizePurge(Call& call, const Bucket& bucket, const PurgedEntries& entries) {
  const iam::RequestBudget of_page;
  for (const v1::ObjectInfo& entry : entries) {
    ObjectTarget target{bucket, absl::string_view(entry.key()).substr(bucket.name.size() + 1)};
    if (!bucket.versioning.empty()) target.version_id = RememberVersionId(call, VersionIdOf(entry));
    RETURN_IF_ERROR(Authorize(call, "s3:DeleteObject", target));
    call.kept_ids.clear();  // a purge has no bound
  }
  return absl::OkStatus();
}

absl::Status DeletePurged(Call& call, const PurgedEntries& entries) {
  std::vector<client::Deletion> deletions;
  for (const v1::ObjectInfo& entry : entries) {
    client::Deletion& deletion = deletions.emplace_back();
    deletion.key = entry.key();
    deletion.version_id = entry.version_id();
    AddEventOrigin(call, deletion.new_version);
  }
  // Oldest first, so that no earlier version of the page becomes current for a moment.
  absl::c_reverse(deletions);
  for (const auto& result : client::Versions(call.client).DeleteAll(deletions, GuardOf(call))) {
    if (ReasonOf(result.status()) != v1::REASON_OBJECT_NOT_FOUND) RETURN_IF_ERROR(result.status());
  }
  return absl::OkStatus();
}

}  // namespace

absl::Status PurgePrefix(Call& call) {
  ASSIGN_OR_RETURN(const Bucket bucket, call.buckets.FindCurrent(call.name.bucket));
  if (!bucket.object_lock.empty())
    return MakeError(kInvalidRequest, "a bucket with object lock cannot be purged");
  RETURN_IF_ERROR(CheckNoSnapshots(bucket, "it cannot be purged"));
  const auto authorize = [&](const PurgedEntries& page) {
    return AuthorizePurge(call, bucket, page);
  };
  RETURN_IF_ERROR(ForEachPurgedPage(call, authorize));
  RETURN_IF_ERROR(ForEachPurgedPage(call, [&](const PurgedEntries& page) -> absl::Status {
    RETURN_IF_ERROR(authorize(page));  // it may have new keys
    return DeletePurged(call, page);
  }));
  return call.response.Send(204);
}

}  // namespace ballast::s3
