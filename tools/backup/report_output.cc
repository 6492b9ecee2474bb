// SPDX-License-Identifier: Apache-2.0
#include "tools/backup/report_output.h"

#include <nlohmann/json.hpp>

#include <vector>
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "client/records/kinds.h"
#include "common/base/byte_units.h"
#include "common/base/printable.h"
#include "common/types/restore_record.h"
#include "tools/backup/disk_survey.h"

namespace ballast::backup {
namespace {

using Json = nlohmann::ordered_json;

constexpr size_t kKeysShownMax = 20;

std::string Counted(uint64_t count, absl::string_view noun) {
  return absl::StrCat(count, " ", noun, count == 1 ? "" : "s");
}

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
  std::string text =
      absl::StrCat("it lacks the content of ", Counted(header.lost_object_count(), "object"),
                   ", lost with a damaged block of the metadata database:\n");
  for (const std::string& name : header.lost_objects()) {
    absl::StrAppend(&text, "  ", PrintableKey(name), "\n");
  }
  return text;
}

std::string Dump(const Json& json) {
  return json.dump(-1, ' ', false, Json::error_handler_t::replace);
}

absl::string_view MissingAdvice(const RestoreReport& report, const RestoreOptions& options) {
  if (options.drop_missing && !options.dry_run) {
    return "these objects were left out; their remaining chunks stay in quarantine until 'ballast "
           "fsck --purge all'";
  }
  if (report.has_other_machines) {
    return "these objects may be intact on the other machines: join those again with their disks "
           "(docs/operations/backup.md) before you delete anything";
  }
  if (!report.absent_servers.empty()) {
    return "these objects may be intact on an absent disk: mount it and restore with all disks";
  }
  return "these objects are listed but unreadable: delete them, or restore with --drop-missing. If "
         "a disk was added after the backup and is not among these, first restore again with it";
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
  return absl::StrCat("the data of ", Counted(keys.size(), "object"),
                      " is not on these disks (deleted, replaced or converted after "
                      "the backup, or on another disk):\n",
                      FirstKeysText(keys), advice, "\n");
}

std::string RevivedAccessText(const RestoreReport& report) {
  return absl::StrCat(
      "all temporary sessions and console logins have ended\nthe backup has ",
      Counted(report.access_keys.size(), "access key"), report.access_keys.empty() ? "\n" : ":\n",
      FirstKeysText(report.access_keys), kRevivedAccessWarning,
      "\nthe store sends no replicas and no events until you run '", kConfirmCopyCommand, "'\n");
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
    return absl::StrCat("the restored store has no room to record ",
                        Counted(report.unrecorded_revocations, "revocation"),
                        " that these disks know of; run 'ballast secure --rotate' to lock those "
                        "credentials out on all machines\n");
  }
  if (!report.secured || report.knows_revocations) return "";
  return "these disks know of no revocations; revoke again the credentials that were revoked "
         "after the backup\n";
}

}  // namespace

std::string SavedText(const SavedBackup& saved, const std::string& path) {
  return absl::StrCat("saved the metadata of store ", saved.header.cluster_id(), " to ",
                      PrintableKey(path), " (", FormatBytes(saved.size_bytes), ")\n",
                      SealingKeyText(saved.header), LostText(saved.header));
}

std::string SavedJson(const SavedBackup& saved, const std::string& path) {
  Json json = HeaderJson(saved.header);
  json["file"] = path;
  json["size_bytes"] = saved.size_bytes;
  return Dump(json);
}

std::string RestoreText(const RestoreReport& report, const RestoreOptions& options) {
  const absl::Time created =
      absl::FromUnixMillis(static_cast<int64_t>(report.header.created_unix_ms()));
  std::string text =
      absl::StrCat(options.dry_run ? "verified" : "restored", " the backup of store ",
                   report.header.cluster_id(),
                   absl::FormatTime(" from %Y-%m-%d %H:%M:%S UTC: ", created, absl::UTCTimeZone()),
                   Counted(report.objects, "object"), "\n", SealingKeyText(report.header));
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
  if (!options.dry_run) text += RevivedAccessText(report);
  if (!options.dry_run) text += CredentialsText(report) + RevocationsText(report);
  if (options.dry_run && report.new_authority) {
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
        &text, Counted(report.newer_chunks, "chunk"),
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
  return Dump(json);
}

}  // namespace ballast::backup
