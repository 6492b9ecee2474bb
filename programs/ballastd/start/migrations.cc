// SPDX-License-Identifier: Apache-2.0
#include "programs/ballastd/start/migrations.h"

#include <sys/stat.h>

#include "absl/algorithm/container.h"
#include "absl/strings/ascii.h"
#include "absl/time/time.h"
#include "common/base/status_macros.h"
#include "common/env/files/file_system.h"
#include "common/types/migrations.h"
#include "importer/minio/skipped_data.h"
#include "programs/ballastd/minio/root_key.h"

namespace ballast::standalone {
namespace {

// From formatting the disks to creating the first key.
constexpr absl::Duration kFirstStartMax = absl::Seconds(30);
constexpr size_t kGeneratedIdLength = 20;

bool IsUnrestricted(const client::AccessKey& key) {
  return key.user.empty() && !key.read_only && key.buckets.empty() && key.policy.empty() &&
         key.expires_unix_ms == 0;
}

bool LooksGenerated(const std::string& id) {
  return id.size() == kGeneratedIdLength && absl::c_all_of(id, [](char c) {
           return absl::ascii_isupper(c) || (c >= '2' && c <= '7');
         });
}

// The key that the store's first start created; null if it was removed, or if that is not known.
const client::AccessKey* FindFirstKey(const std::vector<client::AccessKey>& keys,
                                      const std::vector<std::string>& disks) {
  const auto oldest = absl::c_min_element(keys, [](const auto& one, const auto& other) {
    return one.created_unix_ms < other.created_unix_ms;
  });
  if (oldest == keys.end() || !IsUnrestricted(*oldest)) return nullptr;
  const absl::Time created = absl::FromUnixMillis(static_cast<int64_t>(oldest->created_unix_ms));
  const auto was_formatted_then = [created](const std::string& disk) {
    struct stat info = {};
    return stat(JoinPath(disk, "chunkserver/identity").c_str(), &info) == 0 &&
           absl::AbsDuration(created - absl::TimeFromTimespec(info.st_mtim)) <= kFirstStartMax;
  };
  return absl::c_any_of(disks, was_formatted_then) ? &*oldest : nullptr;
}

}  // namespace

std::optional<std::string> InferPreviousRootKey(const std::vector<client::AccessKey>& stored,
                                                const client::AccessKey& root,
                                                const std::vector<std::string>& disks) {
  if (stored.empty()) return "";
  if (const client::AccessKey* const first = FindFirstKey(stored, disks)) {
    return !LooksGenerated(first->id) || first->secret == root.secret ? first->id : "";
  }
  const auto renamed = absl::c_find_if(stored, [&](const client::AccessKey& key) {
    return IsUnrestricted(key) && key.secret == root.secret;
  });
  if (renamed == stored.end()) return std::nullopt;
  return renamed->id;
}

absl::Status SkippedDataMigration::Run(client::Client& client,
                                       const s3::importer::MinioDisks& disks,
                                       client::Cancellation& stop) {
  if (!survey_.has_value()) survey_ = s3::importer::SurveyAsVersion1(disks, stop);
  RETURN_IF_ERROR(survey_->status());
  RETURN_IF_ERROR(RecordSkippedData(client, SkipOrigin::kSurvey, (*survey_)->skipped));
  LogMigrationFinished(MigrationId::kSkippedDataRecord);
  return absl::OkStatus();
}

}  // namespace ballast::standalone
