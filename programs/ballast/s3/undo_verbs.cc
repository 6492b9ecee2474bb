// SPDX-License-Identifier: Apache-2.0
#include <cstdint>
#include <utility>

#include "absl/status/status.h"
#include "absl/strings/match.h"
#include "absl/strings/str_format.h"
#include "absl/strings/str_join.h"
#include "absl/strings/strip.h"
#include "absl/time/time.h"
#include "admin/message_json.h"
#include "catalog/buckets/deleted_buckets.h"
#include "catalog/buckets/views.h"
#include "catalog/objects/object_facts.h"
#include "catalog/objects/restore_planners.h"
#include "common/base/byte_units.h"
#include "common/base/printable.h"
#include "common/base/status_macros.h"
#include "common/env/clock.h"
#include "programs/ballast/objects/s3_names.h"
#include "programs/ballast/output/text_output.h"
#include "programs/ballast/s3/verbs.h"
#include "protos/admin_cluster.pb.h"
#include "protos/admin_undo.pb.h"
#include "protos/admin_views.pb.h"

namespace ballast::s3 {
namespace {

constexpr char kMomentHelp[] =
    "Time: 2026-12-24T18:00:00Z, local '2026-12-24 19:00', or an age such as 90m or 2d";

// Reports that `subcommand` failed for one of its keys, and makes the command fail at its end.
absl::Status PrintKeyFailure(client::Command& command, const std::string& subcommand,
                             const std::string& key, const api::Error& error) {
  command.failed = true;
  if (command.options.json)
    return client::Print(admin::JsonText({{"key", key}, {"error", error.text()}}) + "\n");
  client::Complain(
      client::ErrorText(subcommand + " " + PrintableKey(key), admin::FromError(error)));
  return absl::OkStatus();
}

struct UndoFlags {
  std::string target;
  std::string window;
  std::string since;
  std::string id;
  std::string bucket_id;
  bool last = false;
  bool recursive = false;
  bool overwrite = false;
  bool expired = false;
  bool all_versions = false;
  bool dry_run = false;
  uint64_t since_unix_ms = 0;
};

absl::Status RunBucketUndo(client::Command& command, const UndoFlags& flags) {
  api::UndoState undo;
  if (flags.window.empty()) {
    ASSIGN_OR_RETURN(const auto bucket, command.GetBucket(flags.target));
    if (!bucket.has_undo()) {
      return absl::FailedPreconditionError("undo needs feature level 9");
    }
    undo = bucket.undo();
  } else {
    api::SetUndoWindowRequest set;
    set.set_bucket(flags.target);
    set.set_window(flags.window);
    ASSIGN_OR_RETURN(undo, command.Call<api::UndoState>(set));
  }
  return PrintEither(
      command, undo,
      absl::StrCat(flags.target, ": undo window ", UndoWindowText(undo.window_ms()),
                   undo.is_default() ? " (default)" : "",
                   undo.window_ms() == 0
                       ? "; deleted and replaced objects are erased at once\n"
                       : absl::StrCat("; reaches back to ", XmlDate(undo.complete_from_unix_ms()),
                                      "; holds ", undo.deleted_objects(),
                                      undo.deleted_objects() == 1 ? " object (" : " objects (",
                                      FormatBytes(undo.deleted_bytes()), ")\n")));
}

absl::Status PrintDeletedBuckets(client::Command& command, const UndoFlags& flags) {
  ASSIGN_OR_RETURN(auto response,
                   command.Call<api::ListDeletedBucketsResponse>(api::ListDeletedBucketsRequest()));
  auto table = client::Table::Of({"bucket", "id", "owner", "deleted", "kept until"});
  api::ListDeletedBucketsResponse shown;
  for (const api::DeletedBucket& bucket : response.buckets()) {
    if (bucket.deleted_unix_ms() < flags.since_unix_ms) continue;
    *shown.add_buckets() = bucket;
    table.Row({bucket.name(), bucket.id(), bucket.owner(), XmlDate(bucket.deleted_unix_ms()),
               absl::StrCat(bucket.retained() ? "'ballast free --retained'"
                                              : XmlDate(bucket.expires_unix_ms()),
                            bucket.name_taken() ? "  name taken" : "")});
  }
  return PrintEither(command, shown,
                     shown.buckets().empty()
                         ? "no deleted buckets; 'ballast deleted BUCKET' lists deleted objects\n"
                         : table.ToString());
}

absl::Status RunDeleted(client::Command& command, const UndoFlags& flags) {
  if (flags.target.empty()) return PrintDeletedBuckets(command, flags);
  api::ListDeletedObjectsRequest request;
  request.set_target(flags.target);
  request.set_since_unix_ms(flags.since_unix_ms);
  request.set_bucket_id(flags.bucket_id);
  bool needs_header = !command.options.json;
  do {
    ASSIGN_OR_RETURN(const auto page, command.Call<api::ListDeletedObjectsResponse>(request));
    if (!page.objects().empty() && std::exchange(needs_header, false)) {
      RETURN_IF_ERROR(client::Print(absl::StrFormat("%-24s  %-8s  %-16s  %10s  key\n", "removed",
                                                    "cause", "id (per key)", "size")));
    }
    for (const api::DeletedObject& object : page.objects()) {
      RETURN_IF_ERROR(PrintEither(
          command, object,
          absl::StrFormat("%s  %-8s  %s  %10s  %s%s\n", XmlDate(object.removed_unix_ms()),
                          object.cause(), object.id(), FormatBytes(object.size_bytes()),
                          PrintableKey(object.key()), object.restored() ? "  (restored)" : "")));
    }
    request.set_page_token(page.next_page_token());
  } while (!request.page_token().empty());
  return absl::OkStatus();
}

absl::Status PrintUndeleted(client::Command& command, const api::UndeleteResponse::Change& change) {
  if (change.has_error()) return PrintKeyFailure(command, "undelete", change.key(), change.error());
  const std::string key = PrintableKey(change.key());
  return PrintEither(
      command, change,
      change.action() == "skip"
          ? absl::StrCat("skip     ", key, "  has another object now\n")
          : absl::StrCat("restore  ", key,
                         change.has_version_id() ? "  version " + change.version_id() : "", "\n"));
}

absl::Status PrintUndeleteEvent(client::Command& command, const UndoFlags& flags,
                                const api::UndeleteResponse& response) {
  if (response.has_change()) return PrintUndeleted(command, response.change());
  if (response.has_bucket()) {
    return PrintEither(command, response,
                       absl::StrCat("restore  bucket ", response.bucket().name(), ", deleted at ",
                                    XmlDate(response.bucket().deleted_unix_ms()), "\n"));
  }
  if (response.has_result()) {
    const api::UndeleteResponse::Totals& totals = response.result();
    admin::Json json = {{"dry_run", flags.dry_run}};
    json.update(admin::ToJson(totals));
    return PrintEither(
        command, admin::JsonText(json),
        absl::StrCat(flags.dry_run ? "dry run: " : "", totals.restored(), " restored (",
                     FormatBytes(totals.restored_bytes()), "), ", totals.skipped(), " skipped, ",
                     totals.failed(), " failed", flags.dry_run ? "; nothing was changed\n" : "\n"));
  }
  if (response.has_warning()) {
    client::Note(absl::StrCat("warning: ", response.warning()));
  } else {
    command.Inform(absl::StrCat(response.progress().examined(), " keys examined, ",
                                FormatBytes(response.progress().restored_bytes()),
                                flags.dry_run ? " to restore" : " restored"));
  }
  return absl::OkStatus();
}

absl::Status RunUndelete(client::Command& command, const UndoFlags& flags) {
  api::UndeleteRequest request;
  request.set_target(flags.target);
  request.set_exact(absl::StrContains(flags.target, '/') && !flags.recursive &&
                    (!absl::EndsWith(flags.target, "/") || !flags.id.empty()));
  request.set_since_unix_ms(flags.since_unix_ms);
  request.set_bucket_id(flags.bucket_id);
  request.set_id(flags.last ? "last" : flags.id);
  request.set_overwrite(flags.overwrite);
  request.set_expired(flags.expired);
  request.set_all_versions(flags.all_versions);
  request.set_dry_run(flags.dry_run);
  const absl::Status ended =
      command.Follow<api::UndeleteResponse>(request, [&](const api::UndeleteResponse& response) {
        return PrintUndeleteEvent(command, flags, response);
      });
  return client::IfInterrupted(ended, "interrupted; run it again to continue");
}

absl::Status CheckUndoFlags(UndoFlags& flags, const Given& given) {
  flags.target = std::string(absl::StripPrefix(flags.target, client::kS3Scheme));
  if (flags.target.empty() && (given.contains("BUCKET") || given.contains("BUCKET[/PREFIX]") ||
                               given.contains("BUCKET[/KEY]") || given.contains("--bucket-id"))) {
    return client::Misuse("BUCKET: the name is empty");
  }
  if ((given.contains("--id") && flags.id.empty()) ||
      (given.contains("--bucket-id") && flags.bucket_id.empty())) {
    return client::Misuse("the id is empty");
  }
  if (flags.last && (given.contains("--since") || given.contains("--id")))
    return client::Misuse("--last excludes --since and --id");
  if (given.contains("WINDOW")) RETURN_IF_ERROR(ParseUndoWindow(flags.window).status());
  if (given.contains("--since")) {
    ASSIGN_OR_RETURN(const absl::Time since, ParseRewindTime(flags.since, RealClock().WallNow(),
                                                             absl::LocalTimeZone(), "--since"));
    flags.since_unix_ms = absl::ToUnixMillis(since);
  }
  return absl::OkStatus();
}

struct RewindFlags {
  std::string target;
  std::string to;
  std::string snapshot;
  bool dry_run = false;
  bool force = false;
  absl::Time time;
};

absl::Status PrintChange(client::Command& command, const api::RewindResponse::Change& change) {
  if (change.has_error()) return PrintKeyFailure(command, "rewind", change.key(), change.error());
  return PrintEither(
      command, change,
      absl::StrCat(change.action() == "restore" ? "restore  " : "delete   ",
                   PrintableKey(change.key()),
                   change.has_version_id() ? "  from version " + change.version_id() : "", "\n"));
}

absl::Status PrintRewindResult(client::Command& command, const RewindFlags& flags,
                               const api::RewindResponse::Totals& totals) {
  const std::string time =
      absl::FormatTime("%Y-%m-%dT%H:%M:%E3SZ", flags.time, absl::UTCTimeZone());
  const bool by_time = flags.snapshot.empty();
  admin::Json json = {{by_time ? "to" : "snapshot", by_time ? time : flags.snapshot},
                      {"dry_run", flags.dry_run}};
  json.update(admin::ToJson(totals));
  json.erase("examined");
  return PrintEither(
      command, admin::JsonText(json),
      absl::StrCat(flags.dry_run          ? "dry run to "
                   : totals.failed() == 0 ? "rewound to "
                                          : "incomplete rewind to ",
                   by_time ? time : "snapshot " + flags.snapshot, ": ", totals.restored(),
                   " restored (", FormatBytes(totals.copied_bytes()), "), ", totals.deleted(),
                   " deleted, ", totals.unchanged(), " unchanged, ", totals.failed(), " failed",
                   flags.dry_run ? "; nothing was changed\n" : "\n"));
}

// The server refuses a time before the bucket and all its objects. The bucket was as empty when it was created.
absl::StatusOr<absl::Time> ForcedTime(client::Command& command, const RewindFlags& flags) {
  ASSIGN_OR_RETURN(const auto bucket,
                   command.GetBucket(flags.target.substr(0, flags.target.find('/'))));
  const absl::Time created = absl::FromUnixMillis(static_cast<int64_t>(bucket.created_unix_ms()));
  if (bucket.versioning() != "enabled" || flags.time >= created) return flags.time;
  api::RewindRequest preview;
  preview.set_target(flags.target);
  preview.set_to_unix_ms(absl::ToUnixMillis(flags.time));
  preview.set_dry_run(true);
  const absl::Status status = command.Follow<api::RewindResponse>(
      preview, [](const api::RewindResponse&) { return absl::OkStatus(); });
  return absl::IsFailedPrecondition(status) ? created : flags.time;
}

absl::Status RunRewind(client::Command& command, RewindFlags flags) {
  if (flags.snapshot.empty() && flags.force) {
    ASSIGN_OR_RETURN(flags.time, ForcedTime(command, flags));
  }
  api::RewindRequest request;
  request.set_target(flags.target);
  request.set_snapshot(flags.snapshot);
  if (flags.snapshot.empty()) request.set_to_unix_ms(absl::ToUnixMillis(flags.time));
  request.set_dry_run(flags.dry_run);
  const absl::Status ended =
      command.Follow<api::RewindResponse>(request, [&](const api::RewindResponse& response) {
        if (response.has_change()) return PrintChange(command, response.change());
        if (response.has_result()) return PrintRewindResult(command, flags, response.result());
        command.Inform(absl::StrCat(response.progress().examined(), " keys examined, ",
                                    FormatBytes(response.progress().copied_bytes()),
                                    flags.dry_run ? " to copy" : " copied"));
        return absl::OkStatus();
      });
  return client::IfInterrupted(ended, "interrupted; run it again with the same time to continue");
}

void AddRewindVerb(client::Verbs& verbs) {
  const auto flags = std::make_shared<RewindFlags>();
  const auto check = [flags](const Given& given) -> absl::Status {
    flags->target = std::string(absl::StripPrefix(flags->target, client::kS3Scheme));
    if (given.contains("--to") == given.contains("--snapshot")) {
      return absl::InvalidArgumentError("either --to or --snapshot is required");
    }
    if (given.contains("--snapshot")) {
      return flags->snapshot.empty() ? absl::InvalidArgumentError("--snapshot: the name is empty")
                                     : absl::OkStatus();
    }
    ASSIGN_OR_RETURN(flags->time,
                     ParseRewindTime(flags->to, RealClock().WallNow(), absl::LocalTimeZone()));
    return absl::OkStatus();
  };
  verbs.Add("rewind", "Restore a bucket to an earlier time or a snapshot", flags, RunRewind, check)
      .Positional("BUCKET[/PREFIX]", &flags->target,
                  "The bucket, or the keys in it that start with PREFIX")
      .NoEnvironment()
      .String("--to", &flags->to, kMomentHelp)
      .String("--snapshot", &flags->snapshot, "A snapshot of the bucket, instead of a time")
      .Bool("-n,--dry-run", &flags->dry_run, "List the changes without making them")
      .Bool("--force", &flags->force, "Rewind even to a time before the bucket and all its objects")
      .Footer(
          "A rewind can be undone by another. Without versioning, the time must be within the "
          "bucket's undo window.\n"
          "Example: ballast rewind photos/2026/ --to 2h --dry-run");
}

// snapshot, view.

struct SnapshotFlags {
  std::string bucket;
  std::string name;
  std::string at;
  std::string snapshot;
  absl::Time time;  // of `at`
  bool enable_versioning = false;
};

std::string MomentText(const api::View& view) {
  return view.has_snapshot() ? "snapshot " + view.snapshot() : XmlDate(view.at_unix_ms());
}

absl::Status RunSnapshotCreate(client::Command& command, const SnapshotFlags& flags) {
  api::CreateSnapshotRequest request;
  request.set_bucket(flags.bucket);
  request.set_name(flags.name);
  ASSIGN_OR_RETURN(const auto snapshot, command.Call<api::Snapshot>(request));
  return PrintEither(command, snapshot,
                     absl::StrCat("created snapshot ", snapshot.name(), " of ", snapshot.bucket(),
                                  "; read it as the bucket ", snapshot.view(), "\n"));
}

absl::Status RunSnapshotList(client::Command& command, const SnapshotFlags& flags) {
  using enum client::Table::Align;
  ASSIGN_OR_RETURN(const auto response, command.Call<api::ListSnapshotsResponse>(
                                            RequestFor<api::ListSnapshotsRequest>(flags.bucket)));
  client::Table table({kLeft, kLeft, kLeft, kRight, kRight, kLeft});
  table.Row({"bucket", "snapshot", "created", "held versions", "held size", "view"});
  for (const api::Snapshot& snapshot : response.snapshots()) {
    table.Row({snapshot.bucket(), snapshot.name(), XmlDate(snapshot.created_unix_ms()),
               absl::StrCat(snapshot.held_versions()), FormatBytes(snapshot.held_bytes()),
               snapshot.has_fork() ? "fork " + snapshot.fork() : snapshot.view()});
  }
  return PrintEither(command, response,
                     response.snapshots().empty()
                         ? "no snapshots; see 'ballast snapshot create --help'\n"
                         : table.ToString());
}

absl::Status RunSnapshotRemove(client::Command& command, const SnapshotFlags& flags) {
  api::RemoveSnapshotRequest request;
  request.set_bucket(flags.bucket);
  request.set_name(flags.name);
  ASSIGN_OR_RETURN(const auto response, command.Call<api::RemoveSnapshotResponse>(request));
  return PrintEither(command, response,
                     absl::StrCat("removed snapshot ", response.removed(), " of ", flags.bucket,
                                  response.removed_views().empty() ? "" : ", and its views: ",
                                  absl::StrJoin(response.removed_views(), " "), "\n"));
}

absl::Status RunViewAdd(client::Command& command, const SnapshotFlags& flags) {
  api::AddViewRequest request;
  request.set_name(flags.name);
  request.set_bucket(flags.bucket);
  if (flags.snapshot.empty()) {
    request.set_at_unix_ms(static_cast<uint64_t>(absl::ToUnixMillis(flags.time)));
  } else {
    request.set_snapshot(flags.snapshot);
  }
  ASSIGN_OR_RETURN(const auto view, command.Call<api::View>(request));
  return PrintEither(command, view,
                     absl::StrCat("added view ", view.name(), " of ", view.bucket(), " at ",
                                  MomentText(view), "\n"));
}

absl::Status RunViewList(client::Command& command, const SnapshotFlags& flags) {
  ASSIGN_OR_RETURN(const auto response, command.Call<api::ListViewsResponse>(
                                            RequestFor<api::ListViewsRequest>(flags.bucket)));
  auto table = client::Table::Of({"view", "bucket", "as of", "state"});
  for (const api::View& view : response.views()) {
    table.Row({view.name(), view.bucket(), MomentText(view), view.orphaned() ? "orphaned" : "ok"});
  }
  return PrintEither(command, response,
                     response.views().empty() ? "no listed views; see 'ballast view add --help'\n"
                                              : table.ToString());
}

absl::Status RunViewRemove(client::Command& command, const SnapshotFlags& flags) {
  ASSIGN_OR_RETURN(const auto response, command.Call<api::RemoveViewResponse>(
                                            RequestFor<api::RemoveViewRequest>(flags.name)));
  return PrintEither(command, response, absl::StrCat("removed view ", response.removed(), "\n"));
}

absl::Status CheckViewMoment(SnapshotFlags& flags) {
  if (flags.at.empty() == flags.snapshot.empty())
    return client::Misuse("give either --at or --snapshot");
  if (flags.at.empty()) return CheckSnapshotName(flags.snapshot);
  ASSIGN_OR_RETURN(flags.time,
                   ParseRewindTime(flags.at, RealClock().WallNow(), absl::LocalTimeZone(), "--at"));
  return absl::OkStatus();
}

absl::Status RunFork(client::Command& command, const SnapshotFlags& flags) {
  api::CreateForkRequest request;
  request.set_name(flags.name);
  request.set_parent(flags.bucket);
  request.set_enable_versioning(flags.enable_versioning);
  if (!flags.snapshot.empty()) request.set_snapshot(flags.snapshot);
  if (!flags.at.empty()) request.set_at_unix_ms(absl::ToUnixMillis(flags.time));
  const auto fork = command.Call<api::Fork>(request);
  if (absl::IsFailedPrecondition(fork.status()) && flags.snapshot.empty() && flags.at.empty()) {
    if (const auto parent = command.GetBucket(flags.bucket);
        parent.ok() && parent->versioning() != "enabled") {
      return absl::FailedPreconditionError(absl::StrCat(
          "'", flags.bucket,
          "' needs versioning first, so that it keeps what is replaced or deleted; add "
          "--enable-versioning to turn that on"));
    }
  }
  RETURN_IF_ERROR(fork.status());
  return PrintEither(
      command, *fork,
      absl::StrCat("bucket ", fork->name(), " is a fork of ", ForkText(*fork), "\n"));
}

absl::Status RunDetach(client::Command& command, const SnapshotFlags& flags) {
  const absl::Status ended = command.Follow<api::DetachForkResponse>(
      RequestFor<api::DetachForkRequest>(flags.bucket), [&](const api::DetachForkResponse& totals) {
        const std::string copied = absl::StrCat("copied ", totals.copied_objects(), " object(s), ",
                                                FormatBytes(totals.copied_bytes()));
        if (totals.done()) {
          return PrintEither(command, totals,
                             absl::StrCat(flags.bucket, " is an ordinary bucket; ", copied, "\n"));
        }
        command.Inform(copied);
        return absl::OkStatus();
      });
  return client::IfInterrupted(ended, "interrupted; run it again to continue");
}

void AddSnapshotVerbs(client::Verbs& verbs) {
  const auto flags = std::make_shared<SnapshotFlags>();
  verbs
      .Add("bucket fork", "Create a writable bucket with the objects of another, without copying",
           flags, RunFork,
           [flags](const Given& given) {
             const bool is_past = given.contains("--at") || given.contains("--snapshot");
             return is_past ? CheckViewMoment(*flags) : absl::OkStatus();
           })
      .Positional("PARENT", &flags->bucket, "The bucket to fork")
      .Positional("NAME", &flags->name, "A bucket name that is not in use")
      .NoEnvironment()
      .String("--at", &flags->at, kMomentHelp)
      .String("--snapshot", &flags->snapshot, "A snapshot of the parent (default: the present)")
      .Bool("--enable-versioning", &flags->enable_versioning,
            "Enable versioning for the parent if it lacks it; this cannot be undone")
      .Footer("The fork is private. Example: ballast bucket fork photos trial");
  verbs
      .Add("bucket detach", "Make a fork an ordinary bucket, by copying what it inherits", flags,
           RunDetach)
      .Positional("FORK", &flags->bucket, "Bucket name")
      .Footer("It can be used meanwhile. Example: ballast bucket detach trial");

  verbs.Add("snapshot", "Keep the present state of a versioned bucket under a name");
  verbs
      .Add("snapshot create", "Take a snapshot, whose versions cannot be deleted or expire", flags,
           RunSnapshotCreate,
           [flags](const Given& given) {
             return given.contains("NAME") ? CheckSnapshotName(flags->name) : absl::OkStatus();
           })
      .Positional("BUCKET", &flags->bucket, "A bucket with versioning enabled")
      .Positional("NAME", &flags->name,
                  "Lower-case letters, digits and hyphens (default: the time)", false)
      .Footer(
          "No data is copied. S3 clients read it as the bucket BUCKET--snap-NAME.\n"
          "Example: ballast snapshot create photos before-cleanup");
  verbs
      .Add("snapshot list", "List the snapshots, with the noncurrent versions that each holds",
           flags, RunSnapshotList)
      .Positional("BUCKET", &flags->bucket, "Bucket name (default: all buckets)", false)
      .Footer("Sizes are those of one copy. Example: ballast snapshot list photos");
  verbs.Add("snapshot remove", "Remove a snapshot and its views", flags, RunSnapshotRemove)
      .Positional("BUCKET", &flags->bucket, "Bucket name")
      .Positional("NAME", &flags->name, "Snapshot name")
      .Footer(
          "Its versions stay until a client or a lifecycle rule deletes them.\n"
          "Example: ballast snapshot remove photos before-cleanup");

  verbs.Add("view", "Show an earlier state of a versioned bucket as a read-only bucket");
  verbs
      .Add("view add", "Add a view that S3 clients find in their list of buckets", flags,
           RunViewAdd, CheckViewMoment)
      .Positional("NAME", &flags->name, "A bucket name that is not in use")
      .NoEnvironment()
      .String("--of", &flags->bucket, "The bucket to show")
      .Required()
      .String("--at", &flags->at, kMomentHelp)
      .String("--snapshot", &flags->snapshot, "A snapshot of the bucket, instead of a time")
      .Footer(
          "The names BUCKET--at-20261224t180000z and BUCKET--snap-NAME work without this.\n"
          "Example: ballast view add photos-yesterday --of photos --at 1d");
  verbs.Add("view list", "List the views that were added", flags, RunViewList)
      .Positional("BUCKET", &flags->bucket, "Only the views of this bucket", false)
      .Footer("Example: ballast view list");
  verbs.Add("view remove", "Remove a view; its bucket and snapshot stay", flags, RunViewRemove)
      .Positional("NAME", &flags->name, "View name")
      .Footer("Example: ballast view remove photos-yesterday");
}

}  // namespace

void AddUndoVerbs(client::Verbs& verbs) {
  AddSnapshotVerbs(verbs);
  AddRewindVerb(verbs);
  const auto flags = std::make_shared<UndoFlags>();
  const char* const since_help =
      "Only what was removed since: 2026-12-24T18:00:00Z, local '2026-12-24 19:00', or an age such "
      "as 10m";
  const char* const bucket_id_help =
      "One of the deleted buckets that had this name, or any (default: the latest bucket)";
  verbs
      .Add("bucket undo", "Show or set how long deleted and replaced objects can be restored",
           flags, RunBucketUndo, CheckUndoFlags)
      .Positional("BUCKET", &flags->target, "Bucket name")
      .Positional("WINDOW", &flags->window,
                  "A duration such as 12h or 7d; 0 erases at once; default follows 'ballast "
                  "settings --grace'",
                  false)
      .Footer(
          "A shorter window also applies to objects that are already deleted. When the disks fill "
          "up, the default window ends early. A bucket's own window does not.\n"
          "Example: ballast bucket undo photos 7d");
  verbs
      .Add("deleted", "List the deleted buckets, or the deleted and replaced objects of a bucket",
           flags, RunDeleted, CheckUndoFlags)
      .Positional("BUCKET[/PREFIX]", &flags->target,
                  "The bucket, or the keys in it that start with PREFIX", false)
      .NoEnvironment()
      .String("--since", &flags->since, since_help)
      .String("--bucket-id", &flags->bucket_id, bucket_id_help)
      .Footer(
          "An id is unique only within one key.\nExample: ballast deleted photos/2026/ --since "
          "10m");
  verbs
      .Add("undelete", "Restore deleted objects, or a deleted bucket with its objects", flags,
           RunUndelete, CheckUndoFlags)
      .Positional("BUCKET[/KEY]", &flags->target, "A bucket, a key, or a prefix that ends with /")
      .NoEnvironment()
      .Bool("-r,--recursive", &flags->recursive, "Treat KEY as a prefix")
      .String("--since", &flags->since, since_help)
      .Bool("--last", &flags->last,
            "Only undo the last deletion, with all versions (default for a deleted bucket)")
      .String("--id", &flags->id, "An earlier content of the key, as listed by 'ballast deleted'")
      .Bool("--overwrite", &flags->overwrite, "Also restore keys that have another object now")
      .Bool("--expired", &flags->expired, "Also restore what lifecycle rules removed")
      .Bool("--all-versions", &flags->all_versions,
            "Restore every version of a key that has lost them all (default: the newest)")
      .String("--bucket-id", &flags->bucket_id, bucket_id_help)
      .Bool("-n,--dry-run", &flags->dry_run, "List the changes without making them")
      .Footer(
          "After an interruption, run it again.\nExample: ballast undelete photos/2026/ --since "
          "10m --dry-run");
}

}  // namespace ballast::s3
