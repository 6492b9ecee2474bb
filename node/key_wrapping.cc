// SPDX-License-Identifier: Apache-2.0
#include "node/key_wrapping.h"

#include "absl/algorithm/container.h"
#include "common/base/log.h"
#include "common/base/status_macros.h"
#include "common/security/security_directory.h"
#include "common/security/wrapping_key.h"
#include "node/disk_entries.h"
#include "node/disk_survey.h"
#include "node/start_record.h"
#include "tools/backup/store_directory.h"

namespace ballast::standalone {

void PrepareKeyWrapping(const std::string& kms_secret_key,
                        const std::vector<std::string>& directories, bool several_hosts) {
  security::SetWrappingKey(kms_secret_key);
  const auto is_beside_minio = [](const std::string& path) {
    return !backup::EnclosingDisk(path).empty();
  };
  const bool awaits_check = several_hosts && absl::c_any_of(directories, is_beside_minio);
  if (!awaits_check && absl::c_none_of(directories, IsExistingDisk)) security::StartWrapping();
}

absl::Status SettleKeyWrapping(Store& store, const std::vector<std::string>& directories,
                               bool is_checked, std::vector<std::string>& notes) {
  const std::string id = security::WrappingKeyId();
  ASSIGN_OR_RETURN(StartRecord record, ReadStartRecordOrBlank(store.client(), "wrapping_key"));
  const bool was_wrapping = security::IsWrapping();
  // A node that joined knows nothing about the others' disks.
  const bool decides = !id.empty() && (is_checked || (was_wrapping && !store.joined()));
  if (decides && record.Field("id") != id) {
    record.fields["id"] = id;
    RETURN_IF_ERROR(ReplaceStartRecord(store.client(), record));
  }
  if (record.Field("id").empty()) return absl::OkStatus();
  if (record.Field("id") != id) {
    notes.emplace_back(
        "this node lacks the store's MINIO_KMS_SECRET_KEY, so that key does NOT protect the "
        "secrets on its disks");
    // It may have joined with a mistyped key, and must still start when that is corrected.
    security::SetWrappingKey("");
  }
  security::StartWrapping();
  if (security::IsWrapping() == was_wrapping) return absl::OkStatus();
  // A disk that is away or fails is updated when it returns, like any outdated copy.
  security::SecurityStore& files = store.security_store();
  for (const std::string& disk : directories) {
    const std::string directory =
        JoinPath(AbsolutePath(disk).value_or(disk), security::kSecurityDirectoryName);
    if (!files.IsCurrent(directory, security::SecurityPart::kCredentials)) continue;
    const absl::Status written = files.AddDirectory(directory);
    if (!written.ok()) LogWarning("security.copy_not_written", {{"error", written.message()}});
  }
  return absl::OkStatus();
}

}  // namespace ballast::standalone
