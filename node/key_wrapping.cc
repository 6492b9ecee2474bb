// SPDX-License-Identifier: Apache-2.0
#include "node/key_wrapping.h"

#include "absl/algorithm/container.h"
#include "common/base/log.h"
#include "common/base/status_macros.h"
#include "common/security/security_directory.h"
#include "common/security/wrapping_key.h"
#include "node/disk_entries.h"
#include "node/start_record.h"

namespace ballast::standalone {

void PrepareKeyWrapping(const std::string& kms_secret_key,
                        const std::vector<std::string>& directories, bool awaits_check) {
  security::SetWrappingKey(kms_secret_key);
  if (!awaits_check && absl::c_none_of(directories, IsExistingDisk)) security::StartWrapping();
}

absl::Status SettleKeyWrapping(Store& store, const std::vector<std::string>& directories,
                               bool is_checked) {
  const std::string id = security::WrappingKeyId();
  if (id.empty()) return absl::OkStatus();
  ASSIGN_OR_RETURN(StartRecord record, ReadStartRecordOrBlank(store.client(), "wrapping_key"));
  if (record.Field("id") != id) {
    // A node that joined knows nothing about the others' disks.
    if (!is_checked && (!security::IsWrapping() || store.joined())) return absl::OkStatus();
    record.fields["id"] = id;
    RETURN_IF_ERROR(ReplaceStartRecord(store.client(), record));
  }
  security::StartWrapping();
  // A disk that is away or fails is updated when it returns, like any outdated copy.
  security::SecurityStore& files = store.security_store();
  for (const std::string& disk : directories) {
    const std::string directory = JoinPath(disk, security::kSecurityDirectoryName);
    if (!files.IsCurrent(directory, security::SecurityPart::kCredentials)) continue;
    const absl::Status written = files.AddDirectory(directory);
    if (!written.ok()) LogWarning("security.copy_not_written", {{"error", written.message()}});
  }
  return absl::OkStatus();
}

}  // namespace ballast::standalone
