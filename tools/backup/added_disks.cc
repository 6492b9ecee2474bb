// SPDX-License-Identifier: Apache-2.0
#include "tools/backup/added_disks.h"

#include <set>
#include <utility>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "common/base/byte_units.h"
#include "common/base/status_macros.h"
#include "common/base/uuid.h"
#include "services/chunkserver/store/server_identity.h"

namespace ballast::backup {
namespace {

std::string ServerOn(FileSystem& fs, const std::string& disk) {
  return chunkserver::ServerIdentity::Peek(fs, JoinPath(disk, "chunkserver")).server_id;
}

}  // namespace

AddedDisks ReadAddedDisks(FileSystem& fs, const std::vector<std::string>& disks) {
  AddedDisks added;
  for (const std::string& disk : disks) {
    const std::string text = ReadFile(fs, JoinPath(disk, kAddedDisksName), MiB(8)).value_or("");
    for (const absl::string_view line : absl::StrSplit(text, '\n')) {
      const std::pair<std::string, std::string> entry =
          absl::StrSplit(line, absl::MaxSplits(' ', 1));
      if (IsUuid(entry.first) && absl::StartsWith(entry.second, "/")) added.insert(entry);
    }
  }
  return added;
}

absl::Status WriteAddedDisks(FileSystem& fs, const std::string& disk, const AddedDisks& added) {
  if (ReadAddedDisks(fs, {disk}) == added) return absl::OkStatus();
  const std::string file = JoinPath(disk, kAddedDisksName);
  if (added.empty()) {
    RETURN_IF_ERROR(fs.Remove(file));
    return fs.SyncDir(disk);
  }
  std::string text;
  for (const auto& [server_id, path] : added) absl::StrAppend(&text, server_id, " ", path, "\n");
  return WriteFileAtomically(fs, file, text);
}

std::vector<std::string> FindAddedDisks(FileSystem& fs, const std::vector<std::string>& named) {
  AddedDisks added = ReadAddedDisks(fs, named);
  for (const std::string& disk : named) added.erase(ServerOn(fs, disk));
  std::set<std::string> found;
  for (const auto& [server_id, path] : added) {
    if (ServerOn(fs, path) == server_id) found.insert(path);
  }
  return {found.begin(), found.end()};
}

}  // namespace ballast::backup
