// SPDX-License-Identifier: Apache-2.0
#include "tools/backup/verbs.h"

#include <grp.h>
#include <sys/stat.h>
#include <unistd.h>

#include <csignal>
#include <filesystem>
#include <memory>

#include "absl/algorithm/container.h"
#include "absl/strings/str_cat.h"
#include "common/base/status_macros.h"
#include "common/cli/disk_arguments.h"
#include "common/env/clock.h"
#include "common/mirror/metadata_directories.h"
#include "common/security/wrapping_key.h"
#include "protos/admin_s3.pb.h"
#include "tools/backup/added_disks.h"
#include "tools/backup/report_output.h"
#include "tools/backup/store_directory.h"
#include "tools/ballast/command.h"
#include "tools/keys/vault_wrapping.h"

namespace ballast::backup {
namespace {

// The metadata holds secret keys.
constexpr mode_t kPrivateUmask = 0077;

absl::Status CheckBackupPath(const std::string& path, const std::filesystem::file_status& status) {
  if (path.empty() || path == "-" || (exists(status) && !is_regular_file(status))) {
    return client::Misuse(absl::StrCat("FILE must be a regular file, and '", path, "' is not"));
  }
  return absl::OkStatus();
}

absl::Status RunBackup(client::Command& command) {
  ::umask(kPrivateUmask);
  SavedBackup saved;
  const std::string& path = command.options.file;
  RETURN_IF_ERROR(ReplaceBackupFile(PosixFileSystem(), path, [&](File& file) {
    uint64_t written = 0;
    RETURN_IF_ERROR(command.Follow<api::BackupResponse>(
        api::BackupRequest(), [&](const api::BackupResponse& piece) {
          if (piece.has_size_bytes()) {
            saved.size_bytes = piece.size_bytes();
            saved.header.set_cluster_id(piece.cluster_id());
            saved.header.set_shard_count(piece.shard_count());
            saved.header.set_created_unix_ms(piece.created_unix_ms());
            *saved.header.mutable_sealing_key_ids() = piece.sealing_key_ids();
            return absl::OkStatus();
          }
          if (ComputeCrc32c(piece.data()).value != piece.crc32c() ||
              (piece.offset_bytes() != 0 && piece.offset_bytes() != written)) {
            return absl::DataLossError("a piece of the backup arrived damaged");
          }
          written = piece.offset_bytes() + piece.data().size();
          return file.WriteAt(piece.offset_bytes(), piece.data());
        }));
    if (written == 0 || written != saved.size_bytes)
      return absl::DataLossError("the backup arrived incomplete");
    RETURN_IF_ERROR(file.Truncate(written));
    return file.Sync();
  }));
  saved.header = ReadBackupHeader(PosixFileSystem(), path).value_or(saved.header);
  return PrintEither(command, SavedJson(saved, path), SavedText(saved, path));
}

absl::StatusOr<std::vector<std::string>> ResolveDisks(const std::vector<std::string>& arguments) {
  const auto exists = [](const std::string& path) { return ::access(path.c_str(), F_OK) == 0; };
  ASSIGN_OR_RETURN(const auto expanded, ExpandDisks(arguments, exists));
  std::vector<std::string> disks;
  for (const std::string& named : expanded) {
    const std::string argument = StoreDirectory(named);
    if (argument != named && !exists(argument)) {
      return absl::InvalidArgumentError(
          absl::StrCat("'", named, "' holds MinIO's data and no store; leave it out, or create ",
                       argument, " to restore there"));
    }
    std::error_code error;
    const std::string disk = std::filesystem::canonical(argument, error).string();
    if (error || !std::filesystem::is_directory(disk, error)) {
      return absl::InvalidArgumentError(
          absl::StrCat("'", argument, "': ", error ? error.message() : "not a directory"));
    }
    if (absl::c_linear_search(disks, disk)) {
      return absl::InvalidArgumentError(absl::StrCat(disk, " is given twice"));
    }
    disks.push_back(disk);
  }
  return disks;
}

// Files that root creates would be unreadable for a store that runs as a service user.
absl::Status BecomeStoreOwner(const std::vector<std::string>& disks) {
  const bool has_chunks = absl::c_any_of(disks, [](const std::string& disk) {
    return ::access(JoinPath(disk, "chunkserver").c_str(), F_OK) == 0;
  });
  for (const std::string& disk : disks) {
    const std::string owned = has_chunks ? JoinPath(disk, "chunkserver") : disk;
    struct stat owner = {};
    if (::geteuid() != 0 || ::stat(owned.c_str(), &owner) != 0 || owner.st_uid == 0) {
      continue;
    }
    if (::setgroups(0, nullptr) != 0 || ::setgid(owner.st_gid) != 0 ||
        ::setuid(owner.st_uid) != 0) {
      return absl::PermissionDeniedError(
          absl::StrCat("run the restore as user ", owner.st_uid, ", who owns ", disk));
    }
  }
  return absl::OkStatus();
}

absl::Status RunRestore(client::Command& command, RestoreOptions options) {
  ::umask(kPrivateUmask);
  // A restore is safe to kill at any step, so an interrupt need not wait for it.
  const client::Cancellation::Hook interrupt(&command.cancel, [] { ::_exit(128 + SIGINT); });
  FileSystem& fs = PosixFileSystem();
  ASSIGN_OR_RETURN(const auto file, fs.Open(command.options.file, OpenMode::kRead));
  ASSIGN_OR_RETURN(options.disks, ResolveDisks(options.disks));
  for (const std::string& disk : FindAddedDisks(fs, options.disks)) {
    if (!command.options.quiet)
      client::Note(absl::StrCat("including ", disk, ", which 'ballast disk add' added"));
    options.disks.push_back(disk);
  }
  // Their metadata may be newer than the backup, and would conflict with it at the next start.
  ASSIGN_OR_RETURN(const auto directories,
                   mirror::ChooseMetadataDirectories(fs, options.disks, std::vector<std::string>(),
                                                     /*degraded=*/true));
  for (const mirror::MetadataDirectory& directory : directories) {
    const std::string& path = directory.place.path;
    if (!command.options.quiet) client::Note("including the metadata directory " + path);
    options.disks.push_back(path);
  }
  security::WrappingKeyId();  // loads the key, whose file the store's owner may be unable to read
  std::vector<security::WrappedFile> wrapped;
  for (const std::string& disk : options.disks) {
    const auto files = security::ListWrappedFiles(fs, JoinPath(disk, "security"));
    wrapped.insert(wrapped.end(), files.begin(), files.end());
  }
  RETURN_IF_ERROR(keys::UnlockFromEnvironment(wrapped));
  RETURN_IF_ERROR(BecomeStoreOwner(options.disks));
  options.now = RealClock().WallNow();
  ASSIGN_OR_RETURN(const RestoreReport report, Restore(fs, *file, options));
  RETURN_IF_ERROR(PrintEither(command, RestoreJson(report), RestoreText(report, options)));
  const auto has_sealing_key = [&fs](const std::string& disk) {
    return fs.Exists(JoinPath(disk, "security/sealing.key")).value_or(false);
  };
  if (!options.disks.empty() && !options.separate &&
      absl::c_none_of(options.disks, has_sealing_key)) {
    const std::vector<std::string>& ids = report.missing_sealing_keys;
    client::Note(absl::StrCat(
        "no disk has security/sealing.key. ",
        ids.empty() ? "If the store had one" : "The backup needs the key " + ids.back(),
        ids.empty() ? "," : ";",
        " put your copy there before the first start: access keys and SSE-S3 objects need it"));
  } else if (!options.disks.empty() && !options.separate && !report.missing_sealing_keys.empty()) {
    client::Note(absl::StrCat("no disk has the sealing key ", report.missing_sealing_keys.front(),
                              ", which a restore needs"));
  }
  return absl::OkStatus();
}

absl::Status RunRecordReset(client::Command& command, const std::string& key) {
  api::ResetRecordRequest request;
  request.set_key(key);
  ASSIGN_OR_RETURN(const auto response, command.Call<api::ResetRecordResponse>(request));
  return client::PrintEither(command, response, response.outcome() + "\n");
}

void AddRecordVerbs(client::Verbs& verbs) {
  const auto key = std::make_shared<std::string>();
  verbs.Add("record", "Repair the store's own records of buckets, users and other settings");
  verbs
      .Add("record reset", "Give up an unreadable record, without granting access",
           [key](client::Command& command) { return RunRecordReset(command, *key); })
      .Positional("KEY", key.get(), "The record, as 'ballast status' names it")
      .Footer("Example: ballast record reset .ballast/s3/buckets/photos");
}

}  // namespace

void AddBackupVerbs(client::Verbs& verbs) {
  AddRecordVerbs(verbs);
  client::CliOptions& cli = verbs.options;
  const auto check_backup = [&cli](const std::set<std::string>&) {
    std::error_code ignored;
    return CheckBackupPath(cli.file, std::filesystem::symlink_status(cli.file, ignored));
  };
  verbs.Add("backup", "Save the metadata of the running store to a file", RunBackup, check_backup)
      .Positional("FILE", &cli.file,
                  "Backup file: all names and small objects, but not the data of large objects")
      .Footer("Example: ballast backup /var/backups/ballast.backup");

  const auto options = std::make_shared<RestoreOptions>();
  const auto restore = [options](client::Command& command) {
    return RunRestore(command, *options);
  };
  const auto check_restore = [&cli, options](const std::set<std::string>&) -> absl::Status {
    cli.offline = true;
    std::error_code ignored;
    RETURN_IF_ERROR(CheckBackupPath(cli.file, std::filesystem::status(cli.file, ignored)));
    return ValidateRestoreOptions(*options);
  };
  verbs
      .Add("restore", "Recreate the metadata of a stopped store from a backup", restore,
           check_restore)
      .Positional("FILE", &cli.file, "Backup file")
      .Positionals("DISK", &options->disks, "All disks of the store; disk{1...4} expands to four",
                   /*required=*/false)
      .Bool("--dry-run", &options->dry_run,
            "Verify the file and compare it with the disks, if given; change nothing")
      .Environment("")
      .Bool("--force", &options->force,
            "Move existing metadata aside; accept disks that are all empty")
      .Environment("")
      .Bool("--drop-missing", &options->drop_missing,
            "Omit objects whose data is not on these disks")
      .Environment("")
      .Bool("--new-authority", &options->new_authority,
            "Replace the backup's certificate authority even if the disks show no later rotation")
      .Environment("")
      .Bool("--separate", &options->separate,
            "For a cluster of the separate programs: write a directory for each group into DISK")
      .Environment("")
      .Footer("Example: ballast restore /var/backups/ballast.backup /srv/disk1 /srv/disk2");
}

}  // namespace ballast::backup
