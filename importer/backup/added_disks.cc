// SPDX-License-Identifier: Apache-2.0
#include "importer/backup/added_disks.h"

#include <filesystem>
#include <set>
#include <utility>

#include "absl/algorithm/container.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "common/base/byte_units.h"
#include "common/base/status_macros.h"
#include "common/base/uuid.h"
#include "common/mirror/record.h"
#include "services/chunkserver/store/server_identity.h"

namespace ballast::backup {
namespace {

std::string ServerOn(FileSystem& fs, const std::string& disk) {
  return chunkserver::ServerIdentity::Peek(fs, JoinPath(disk, "chunkserver")).server_id;
}

// Whether `disk` was last used together with another directory that has the server of a named one.
bool BelongsToOriginal(FileSystem& fs, const std::string& disk,
                       const std::map<std::string, std::string>& named_by_server) {
  const mirror::StoredRecord stored = mirror::ReadRecord(fs, disk).value_or(mirror::StoredRecord());
  // Other places are not touched unless the disks have moved: one may have been left out as it hangs.
  const auto is_listed = [&stored](const auto& named) {
    std::error_code error;
    const std::string path = std::filesystem::weakly_canonical(named.second, error).string();
    return absl::c_any_of(stored.record.places,
                          [&path](const mirror::Place& place) { return place.path == path; });
  };
  if (absl::c_any_of(named_by_server, is_listed)) return false;
  return absl::c_any_of(stored.record.places, [&](const mirror::Place& place) {
    const auto named = named_by_server.find(ServerOn(fs, place.path));
    std::error_code error;
    return named != named_by_server.end() &&
           !std::filesystem::equivalent(named->second, place.path, error);
  });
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
  std::map<std::string, std::string> named_by_server;
  for (const std::string& disk : named) {
    const std::string server_id = ServerOn(fs, disk);
    added.erase(server_id);
    if (!server_id.empty()) named_by_server[server_id] = disk;
  }
  std::set<std::string> found;
  for (const auto& [server_id, path] : added) {
    if (ServerOn(fs, path) == server_id && !BelongsToOriginal(fs, path, named_by_server)) {
      found.insert(path);
    }
  }
  return {found.begin(), found.end()};
}

}  // namespace ballast::backup
