// SPDX-License-Identifier: Apache-2.0
#include <filesystem>
#include <memory>
#include <string>

#include <vector>
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "client/admin/findings.h"
#include "client/admin/machines.h"
#include "common/base/printable.h"
#include "common/base/status_macros.h"
#include "common/cli/disk_arguments.h"
#include "common/rpc/own_address.h"
#include "protos/admin_cluster.pb.h"
#include "protos/node_service.pb.h"
#include "protos/shardctl_service.pb.h"
#include "tools/ballast/cluster/server_arguments.h"
#include "tools/ballast/command.h"
#include "tools/ballast/machines/verbs.h"
#include "tools/ballast/output/text_output.h"
#include "tools/ballast/verbs.h"

namespace ballast::client {
namespace {

// Other machines may have a disk at the same path.
std::string NameOfOwnDisk(Command& command, const std::string& path) {
  const v1::Registry registry = FetchRegistry(command).value_or(v1::Registry());
  for (const v1::RegisteredServer& server : registry.servers()) {
    if (server.name() == path && IsOwnHost(server.address()))
      return QualifiedName(registry, server);
  }
  return path;
}

std::string AddedText(Command& command, const v1::AddDiskResponse& added) {
  const std::string path = PrintableText(added.path());
  switch (added.outcome()) {
    case v1::AddDiskResponse::OUTCOME_REPLACED:
      if (added.server_id().empty()) return path + ": replaces the previous metadata directory\n";
      return absl::StrCat(path,
                          ": replaces the previous disk; when 'ballast status --check' passes, run "
                          "'ballast disk remove ",
                          ShellWord(NameOfOwnDisk(command, added.path())),
                          "' to forget that one\n");
    case v1::AddDiskResponse::OUTCOME_RETURNED:
      return absl::StrCat(path, ": in use again, with its data\n");
    case v1::AddDiskResponse::OUTCOME_UNCHANGED:
      return absl::StrCat(path, ": already in use\n");
    default:
      return absl::StrCat(path, ": added\n");
  }
}

absl::StatusOr<v1::AddDiskResponse> CallAddDisk(Command& command, const std::string& directory) {
  if (command.endpoint != nullptr) {
    return absl::FailedPreconditionError(
        "run this on the machine that has the disk, as root or the user of ballastd");
  }
  std::error_code error;
  api::AddDiskRequest request;
  request.set_path(std::filesystem::absolute(directory, error).string());
  request.set_force(command.options.force);
  return command.Call<v1::AddDiskResponse>(request);
}

absl::Status RunDiskAdd(Command& command, const std::vector<std::string>& arguments) {
  ASSIGN_OR_RETURN(const std::vector<std::string> directories,
                   ExpandDisks(arguments, [](const std::string&) { return false; }));
  for (const std::string& directory : directories) {
    const size_t slash = directory.find('/');
    if (slash == 0 || slash == std::string::npos || directory[slash - 1] != ':') continue;
    return absl::InvalidArgumentError(
        absl::StrCat("run this on ", directory.substr(0, slash - 1), ", with the path alone"));
  }
  const auto before = command.Call<v1::Settings>(api::GetSettingsRequest());
  bool unnamed = false;
  bool grown = false;
  for (const std::string& directory : directories) {
    ASSIGN_OR_RETURN(const v1::AddDiskResponse added, CallAddDisk(command, directory));
    RETURN_IF_ERROR(PrintEither(command, added, AddedText(command, added)));
    unnamed |= !added.named();
    grown |= added.outcome() == v1::AddDiskResponse::OUTCOME_ADDED;
  }
  if (command.options.quiet || command.options.json) return absl::OkStatus();
  if (unnamed) {
    Note(
        "ballastd remembers added disks; also add them to its command line or config file, so that "
        "they are found if the other disks are lost");
  }
  const auto settings = command.Call<v1::Settings>(api::GetSettingsRequest());
  if (!grown || !settings.ok() || !before.ok()) return absl::OkStatus();
  if (const uint32_t copies = settings->default_replicas(); copies > before->default_replicas()) {
    Note(absl::StrCat("the store is now set to survive the loss of ",
                      Quantity(copies - 1, "disk", "disks"),
                      "; 'ballast protection --survive N' changes that"));
  } else if (copies == 1) {
    Note(
        "objects still have one copy; to survive the loss of a disk, run 'ballast protection "
        "--survive 1'");
  }
  return absl::OkStatus();
}

}  // namespace

void AddDiskVerbs(Verbs& verbs) {
  verbs.Add("disk", "List, add, replace, drain and remove disks");
  const auto directories = std::make_shared<std::vector<std::string>>();
  verbs
      .Add("disk add", "Add disks, or replace failed ones, without a restart",
           [directories](Command& command) { return RunDiskAdd(command, *directories); })
      .Positionals("DISK", directories.get(), "One directory per disk, created if it is missing")
      .Bool("--force", &verbs.options.force,
            "Add a directory that shares a device with another disk, or is on the root file system")
      .Environment("")
      .Footer(
          "Run it on the machine that has the disks, as root or as the user of ballastd. To "
          "replace a disk, mount an empty one at the same path first.\nExample: ballast disk add "
          "/srv/disk3");
  AddDiskStateVerbs(verbs);
}

}  // namespace ballast::client
