// SPDX-License-Identifier: Apache-2.0
#include <cerrno>
#include <cstring>
#include <filesystem>
#include <memory>
#include <nlohmann/json.hpp>
#include <set>
#include <string>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "client/admin/sealing_key_copies.h"
#include "client/admin/sealing_keys.h"
#include "common/base/byte_units.h"
#include "common/base/status_macros.h"
#include "common/env/device_id.h"
#include "common/env/file_system.h"
#include "common/security/crypto.h"
#include "common/security/security_directory.h"
#include "tools/ballast/machines/verbs.h"
#include "tools/keys/vault_wrapping.h"

namespace ballast::client {
namespace {

// False for a file on a device of the store. It is written, because it is often moved elsewhere next.
absl::StatusOr<bool> IsOnOtherStorage(Command& command, const std::string& path) {
  ASSIGN_OR_RETURN(const ClusterStatus status, command.client->Status(&command.cancel));
  const uint64_t device = DeviceIdOfDirectory(PosixFileSystem(), ParentPath(path));
  std::error_code error;
  const std::string resolved =
      std::filesystem::weakly_canonical(std::filesystem::absolute(path, error), error).string();
  std::string neighbor;
  for (const MemberStatus& member : status.members) {
    if (!member.status.ok()) continue;
    for (const v1::NodeStorageStatus::Disk& disk : member.status->node_storage().disks()) {
      if (device == 0 || disk.device_id() != device) continue;
      neighbor = disk.path();
      if (absl::StartsWith(resolved, neighbor + "/")) {
        return absl::FailedPreconditionError(
            absl::StrCat(path, " is on the store's disk ", neighbor, "; choose other storage"));
      }
    }
  }
  if (neighbor.empty()) return true;
  Note(absl::StrCat(path, " is on the same device as ", neighbor,
                    "; move it to other storage. 'ballast status' advises a copy until you export "
                    "to other storage, or to -"));
  return false;
}

// A copy that another program wrote may still be only in the page cache. A file system that is
// never written, such as ISO 9660, refuses the sync with EINVAL. EROFS means an aborted journal.
absl::Status SyncExistingCopy(FileSystem& fs, const std::string& path) {
  ASSIGN_OR_RETURN(const std::unique_ptr<File> file, fs.Open(path, OpenMode::kRead));
  const absl::Status synced = file->Sync();
  if (!synced.ok() && !absl::EndsWith(synced.message(), std::strerror(EINVAL))) return synced;
  return fs.SyncDir(ParentPath(path));
}

// A file that exists may be the only copy of an earlier key.
absl::Status WriteSealingKeyFile(FileSystem& fs, const std::string& path, const std::string& text) {
  const auto file = fs.Open(path, OpenMode::kCreateExclusive);
  if (absl::IsAlreadyExists(file.status())) {
    std::error_code error;
    const std::string found = std::filesystem::is_regular_file(path, error)
                                  ? ReadFile(fs, path, KiB(64)).value_or("")
                                  : "";
    ASSIGN_OR_RETURN(const std::string key, keys::OpenSealingKey(path, found));
    if (security::EncodeSealingKey(key) == text) return SyncExistingCopy(fs, path);
    return absl::FailedPreconditionError(
        path + " exists and does not hold the current sealing key; choose another name");
  }
  RETURN_IF_ERROR(file.status());
  absl::Status status = (*file)->WriteAt(0, text);
  if (status.ok()) status = (*file)->Sync();
  if (status.ok()) return fs.SyncDir(ParentPath(path));
  fs.Remove(path).IgnoreError();
  return status;
}

absl::Status RunSealingKeyExport(Command& command, std::string path) {
  if (command.client == nullptr) {
    return absl::FailedPreconditionError(
        "an S3 endpoint does not reveal the sealing key; run this on a machine of the store, or "
        "with --cluster and an administrator's --credentials");
  }
  ASSIGN_OR_RETURN(const SealingKeys::Keys keys, SealingKeys(*command.client).Fetch());
  if (keys.current.empty()) {
    return absl::FailedPreconditionError(
        "the cluster has no sealing key; 'ballast secure' creates one");
  }
  const std::string id = security::SealingKeyId(keys.current);
  const std::string text = security::EncodeSealingKey(keys.current);
  if (path == "-") {
    RETURN_IF_ERROR(PrintBytes(text));
    return RecordSealingKeyCopy(*command.client, id);
  }
  FileSystem& fs = PosixFileSystem();
  if (path.ends_with("/") || fs.List(path).ok())
    path = JoinPath(path, security::SealingKeyFileName(id));
  ASSIGN_OR_RETURN(const bool elsewhere, IsOnOtherStorage(command, path));
  RETURN_IF_ERROR(WriteSealingKeyFile(fs, path, text));
  if (elsewhere) RETURN_IF_ERROR(RecordSealingKeyCopy(*command.client, id));
  const nlohmann::json json = {{"sealing_key_id", id}, {"path", path}};
  return PrintEither(
      command, json.dump(-1, ' ', false, nlohmann::json::error_handler_t::replace),
      absl::StrCat("the sealing key ", id, " is in ", path, "; keep it apart from the backups\n"));
}

}  // namespace

void AddSealingKeyVerbs(Verbs& verbs) {
  const auto path = std::make_shared<std::string>();
  verbs.Add("sealing-key", "Copy the key that encrypts the store's secrets");
  verbs
      .Add(
          "sealing-key export", "Write the sealing key to a file, or verify an existing copy",
          [path](Command& command) { return RunSealingKeyExport(command, *path); },
          [path](const std::set<std::string>&) {
            return path->empty() ? Misuse("FILE is empty") : absl::OkStatus();
          })
      .Positional("FILE", path.get(), "A file, a directory, or - for standard output")
      .Footer("Example: ballast sealing-key export /mnt/usb");
}

}  // namespace ballast::client
