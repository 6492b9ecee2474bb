// SPDX-License-Identifier: Apache-2.0
#include "programs/ballast/machines/verbs.h"

#include <grp.h>
#include <sys/stat.h>
#include <unistd.h>

#include <csignal>
#include <filesystem>
#include <memory>
#include <nlohmann/json.hpp>
#include <string>
#include <vector>

#include "absl/algorithm/container.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "admin/message_json.h"
#include "catalog/keys/vault/vault_wrapping.h"
#include "catalog/records/envelope.h"
#include "client/backup/save.h"
#include "client/health/findings.h"
#include "common/base/byte_units.h"
#include "common/base/printable.h"
#include "common/base/status_macros.h"
#include "common/cli/disk_arguments.h"
#include "common/env/clock.h"
#include "common/mirror/metadata_directories.h"
#include "common/security/key_files.h"
#include "common/types/cluster/restore_record.h"
#include "importer/backup/added_disks.h"
#include "importer/backup/disk_survey.h"
#include "importer/backup/install.h"
#include "importer/backup/restore.h"
#include "programs/ballast/output/text_output.h"
#include "protos/admin_s3.pb.h"

namespace ballast::backup {
namespace {

// What the subcommands print. Pure. JSON is one line without its newline.

using admin::Json;

constexpr size_t kKeysShownMax = 20;

Json HeaderJson(const format::Header& header) {
  Json json;
  json["cluster_id"] = header.cluster_id();
  json["shard_count"] = header.shard_count();
  json["created_unix_ms"] = header.created_unix_ms();
  json["sealing_key_ids"] =
      std::vector<std::string>(header.sealing_key_ids().begin(), header.sealing_key_ids().end());
  json["lost_object_count"] = header.lost_object_count();
  json["lost_objects"] =
      std::vector<std::string>(header.lost_objects().begin(), header.lost_objects().end());
  return json;
}

std::string SealingKeyText(const format::Header& header) {
  if (header.sealing_key_ids().empty()) return "";
  return absl::StrCat("its secrets need the sealing key ",
                      PrintableKey(absl::StrJoin(header.sealing_key_ids(), " and ")), "\n");
}

std::string LostText(const format::Header& header) {
  if (header.lost_object_count() == 0) return "";
  std::string text = absl::StrCat("it lacks the content of ",
                                  client::Quantity(header.lost_object_count(), "object", "objects"),
                                  ", lost with a damaged block of the metadata database:\n");
  for (const std::string& name : header.lost_objects()) {
    absl::StrAppend(&text, "  ", PrintableKey(name), "\n");
  }
  return text;
}

absl::string_view MissingAdvice(const RestoreReport& report, const RestoreOptions& options) {
  if (options.drop_missing && !options.dry_run) {
    return "these objects were left out; their remaining chunks stay in quarantine until 'ballast "
           "fsck --purge all'";
  }
  if (report.has_other_machines) {
    return "these objects may be intact on the other machines: join those again with their disks "
           "(docs/recover/backup.md) before you delete anything";
  }
  if (!report.absent_servers.empty()) {
    return "these objects may be intact on an absent disk: mount it and restore with all disks";
  }
  // A node records another machine some seconds after it has joined, when data may have moved to it.
  return "if a disk or a machine was added after the backup, these objects may be intact there: "
         "first restore again with that disk, or join that machine again. Otherwise they are "
         "listed but unreadable: delete them, or restore with --drop-missing";
}

std::string FirstKeysText(const std::set<std::string>& keys) {
  std::string text;
  size_t shown = 0;
  for (const std::string& key : keys) {
    if (shown++ == kKeysShownMax) {
      absl::StrAppend(&text, "  and ", keys.size() - kKeysShownMax,
                      " more; --dry-run --json lists all\n");
      break;
    }
    absl::StrAppend(&text, "  ", PrintableKey(key), "\n");
  }
  return text;
}

std::string MissingText(const std::set<std::string>& keys, absl::string_view advice) {
  if (keys.empty()) return "";
  return absl::StrCat("the data of ", client::Quantity(keys.size(), "object", "objects"),
                      " is not on these disks (deleted, replaced or converted after "
                      "the backup, or on another disk):\n",
                      FirstKeysText(keys), advice, "\n");
}

std::string RevivedAccessText(const RestoreReport& report) {
  return absl::StrCat("all temporary sessions and console logins have ended\nthe backup has ",
                      client::Quantity(report.access_keys.size(), "access key", "access keys"),
                      report.access_keys.empty() ? "\n" : ":\n", FirstKeysText(report.access_keys),
                      kRevivedAccessWarning, "\nreplication and events wait until you run '",
                      kConfirmCopyCommand, "'\n");
}

std::string MissingObjectsAndRecordsText(const RestoreReport& report,
                                         const RestoreOptions& options) {
  std::set<std::string> objects;
  std::string records;
  for (const std::string& key : report.missing_objects) {
    if (client::KindOfRecord(key) == nullptr) {
      objects.insert(key);
    } else {
      absl::StrAppend(&records, "  ", PrintableKey(client::RecordSubject(key)), "\n");
    }
  }
  std::string text = MissingText(objects, MissingAdvice(report, options));
  if (records.empty()) return text;
  return absl::StrCat(text, "neither the backup nor these disks have the settings of:\n", records,
                      "requests that depend on them are refused; after the start, 'ballast status' "
                      "names the remedy\n");
}

std::string CredentialsText(const RestoreReport& report) {
  if (!report.secured) return "";
  if (report.new_authority) {
    return "the store has a new certificate authority, and refuses all earlier credentials and "
           "join "
           "tokens; issue new ones with 'ballast credentials'\n"
           "the sealing key is the backup's; when all machines have joined again, replace it with "
           "'ballast secure --rotate'\n";
  }
  const std::string text = absl::StrCat(
      report.old_keys
          ? "WARNING: the store is back at a certificate authority that a rotation was to retire, "
            "so "
          : "the certificate authority is the backup's; if you rotated the keys after the backup, ",
      "whoever has an old disk is an administrator: before the start, put the sealing key in "
      "DISK/security and restore again with --new-authority\n");
  return text +
         "credentials of any role that the backup's authority issued after the backup work, but "
         "are not listed; 'ballast credentials revoke --force ID' locks out one of them, and "
         "'ballast secure --rotate' all\n";
}

std::string RevocationsText(const RestoreReport& report) {
  if (report.new_authority) return "";
  if (report.unrecorded_revocations > 0) {
    return absl::StrCat(
        "the restored store has no room to record ",
        client::Quantity(report.unrecorded_revocations, "revocation", "revocations"),
        " that these disks know of; run 'ballast secure --rotate' to lock those "
        "credentials out on all machines\n");
  }
  if (!report.secured || report.knows_revocations) return "";
  return "these disks know of no revocations; revoke again the credentials that were revoked "
         "after the backup\n";
}

std::string SavedText(const SavedBackup& saved, const std::string& path) {
  return absl::StrCat("saved the metadata of store ", saved.header.cluster_id(), " to ",
                      PrintableKey(path), " (", FormatBytes(saved.size_bytes), ")\n",
                      SealingKeyText(saved.header), LostText(saved.header));
}

std::string SavedJson(const SavedBackup& saved, const std::string& path) {
  Json json = HeaderJson(saved.header);
  json["file"] = path;
  json["size_bytes"] = saved.size_bytes;
  return admin::JsonText(json);
}

std::string RestoreText(const RestoreReport& report, const RestoreOptions& options) {
  std::string text = absl::StrCat(
      options.dry_run ? "verified" : "restored", " the backup of store ",
      report.header.cluster_id(), " from ", client::TimeText(report.header.created_unix_ms()), ": ",
      client::Quantity(report.objects, "object", "objects"), "\n", SealingKeyText(report.header));
  if (!options.dry_run) {
    for (const format::Group& group : report.groups) {
      absl::StrAppend(&text, "  ",
                      PrintableKey(JoinPath(report.home, GroupDirectoryName(group.group_id()))),
                      ": node ", group.node_id(), " at ", group.address(), "\n");
    }
  }
  for (const std::string& directory : report.moved_aside) {
    absl::StrAppend(&text, "replaced files moved to ", PrintableKey(directory), "\n");
  }
  if (report.unsecured) {
    text +=
        "the store was not secured at the backup, so its certificates were moved there too; after "
        "the start, 'ballast machine add' secures it again, or 'ballast secure' on a network "
        "address\n";
  }
  if (report.has_other_machines && !options.dry_run) {
    text +=
        "keep the other machines stopped, or they may continue as a second cluster; start this one "
        "with --degraded, and then each other one, also those added after the backup, with --join "
        "and a token from 'ballast machine add'\n";
  }
  if (!report.takes_place_of.empty()) {
    absl::StrAppend(&text, "this machine takes the place of ", PrintableKey(report.takes_place_of),
                    "; if its address is not ", report.groups.front().address(),
                    ", start it with --cluster-address\n");
  }
  if (!options.dry_run) {
    text += RevivedAccessText(report) + CredentialsText(report) + RevocationsText(report);
  } else if (report.new_authority) {
    text += "a restore replaces the certificate authority, so clients will need new credentials\n";
  }
  for (const std::string& server : report.absent_places) {
    absl::StrAppend(
        &text, "the disk that was ", PrintableKey(server),
        " is not among these disks; if it is gone for good, remove it after the start as "
        "'ballast status' says\n");
  }
  if (report.newer_chunks > 0) {
    absl::StrAppend(
        &text, client::Quantity(report.newer_chunks, "chunk", "chunks"),
        " written after the backup will be quarantined; after the start, the store adopts the "
        "parity and fragments it needs, and the rest stays until 'ballast fsck --purge all'\n");
  }
  return text + LostText(report.header) + MissingObjectsAndRecordsText(report, options);
}

std::string RestoreJson(const RestoreReport& report) {
  Json json = HeaderJson(report.header);
  json["object_count"] = report.objects;
  json["restored_to"] = report.home;
  json["moved_aside"] = report.moved_aside;
  json["absent_servers"] = report.absent_servers;
  json["newer_chunk_count"] = report.newer_chunks;
  json["missing_sealing_keys"] = report.missing_sealing_keys;
  json["unrecorded_revocation_count"] = report.unrecorded_revocations;
  json["missing_objects"] = report.missing_objects;
  json["new_authority"] = report.new_authority;
  json["access_keys"] = report.access_keys;
  return admin::JsonText(json);
}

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
  ASSIGN_OR_RETURN(const auto response, command.Call<api::ResetRecordResponse>(
                                            client::RequestFor<api::ResetRecordRequest>(key)));
  return PrintEither(command, response, response.outcome() + "\n");
}

void AddRecordVerbs(client::Verbs& verbs) {
  const auto key = std::make_shared<std::string>();
  verbs.Add("record", "Repair the store's own records of buckets, users and other settings");
  verbs
      .Add("record reset", "Replace an unreadable record with one that grants no access", key,
           RunRecordReset)
      .Positional("KEY", key.get(), "The record, as 'ballast status' names it")
      .Footer("Example: ballast record reset .ballast/s3/buckets/photos");
}

}  // namespace

void AddBackupVerbs(client::Verbs& verbs) {
  AddRecordVerbs(verbs);
  client::CliOptions& cli = verbs.options;
  const auto check_backup = [&cli](const client::Given&) {
    std::error_code ignored;
    return CheckBackupPath(cli.file, std::filesystem::symlink_status(cli.file, ignored));
  };
  verbs.Add("backup", "Save the metadata of the running store to a file", RunBackup, check_backup)
      .Positional("FILE", &cli.file,
                  "Backup file: all names and small objects, but not the data of large objects")
      .Footer("Example: ballast backup /var/backups/ballast.backup");

  const auto options = std::make_shared<RestoreOptions>();
  const auto check_restore = [&cli, options](const client::Given&) -> absl::Status {
    cli.offline = true;
    std::error_code ignored;
    RETURN_IF_ERROR(CheckBackupPath(cli.file, std::filesystem::status(cli.file, ignored)));
    return ValidateRestoreOptions(*options);
  };
  verbs
      .Add("restore", "Recreate the metadata of a stopped store from a backup", options, RunRestore,
           check_restore)
      .Positional("FILE", &cli.file, "Backup file")
      .Positionals("DISK", &options->disks, "All disks of the store; disk{1...4} expands to four",
                   /*required=*/false)
      .NoEnvironment()
      .Bool("-n,--dry-run", &options->dry_run,
            "Verify the file and compare it with the disks, if given; change nothing")
      .Bool("--force", &options->force,
            "Move existing metadata aside; accept disks that are all empty")
      .Bool("--drop-missing", &options->drop_missing,
            "Omit objects whose data is not on these disks")
      .Bool("--new-authority", &options->new_authority,
            "Replace the backup's certificate authority even if the disks show no later rotation")
      .Bool("--separate", &options->separate,
            "For a cluster of the separate programs: write a directory for each group into DISK")
      .Footer("Example: ballast restore /var/backups/ballast.backup /srv/disk1 /srv/disk2");
}

}  // namespace ballast::backup
