// SPDX-License-Identifier: Apache-2.0
#include <cstdint>
#include <memory>
#include <set>
#include <string>
#include <utility>

#include "absl/status/status.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "absl/time/time.h"
#include "common/base/byte_units.h"
#include "common/base/printable.h"
#include "common/base/status_macros.h"
#include "common/env/clock.h"
#include "common/types/limits.h"
#include "gateway/admin/message_json.h"
#include "gateway/s3/model/object_facts.h"
#include "gateway/s3/model/rewind_planner.h"
#include "gateway/s3/model/undo_window.h"
#include "protos/admin_s3.pb.h"
#include "protos/admin_undo.pb.h"
#include "tools/ballast/command.h"
#include "tools/ballast/output/text_output.h"
#include "tools/ballast/s3/key_failure.h"
#include "tools/ballast/s3/verbs.h"
#include "tools/ballast/verbs.h"

namespace ballast::s3 {
namespace {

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
    api::GetBucketRequest get;
    get.set_bucket(flags.target);
    ASSIGN_OR_RETURN(const auto bucket, command.Call<api::Bucket>(get));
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
  return client::PrintEither(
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
  using enum client::Table::Align;
  ASSIGN_OR_RETURN(auto response,
                   command.Call<api::ListDeletedBucketsResponse>(api::ListDeletedBucketsRequest()));
  client::Table table({kLeft, kLeft, kLeft, kLeft, kLeft, kLeft});
  table.Row({"bucket", "id", "owner", "deleted", "kept until"});
  api::ListDeletedBucketsResponse shown;
  for (const api::DeletedBucket& bucket : response.buckets()) {
    if (bucket.deleted_unix_ms() < flags.since_unix_ms) continue;
    *shown.add_buckets() = bucket;
    table.Row({bucket.name(), bucket.id(), bucket.owner(), XmlDate(bucket.deleted_unix_ms()),
               absl::StrCat(bucket.retained() ? "'ballast free --retained'"
                                              : XmlDate(bucket.expires_unix_ms()),
                            bucket.name_taken() ? "  name taken" : "")});
  }
  return client::PrintEither(
      command, shown,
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
      RETURN_IF_ERROR(client::PrintEither(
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
  return client::PrintEither(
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
    return client::PrintEither(
        command, response,
        absl::StrCat("restore  bucket ", response.bucket().name(), ", deleted at ",
                     XmlDate(response.bucket().deleted_unix_ms()), "\n"));
  }
  if (response.has_result()) {
    const api::UndeleteResponse::Totals& totals = response.result();
    admin::Json json = {{"dry_run", flags.dry_run}};
    json.update(admin::ToJson(totals));
    return client::PrintEither(
        command, admin::JsonText(json),
        absl::StrCat(flags.dry_run ? "dry run: " : "", totals.restored(), " restored (",
                     FormatBytes(totals.restored_bytes()), "), ", totals.skipped(), " skipped, ",
                     totals.failed(), " failed", flags.dry_run ? "; nothing was changed\n" : "\n"));
  }
  if (response.has_warning()) {
    client::Note(absl::StrCat("warning: ", response.warning()));
  } else if (!command.options.quiet && !command.options.json) {
    client::Note(absl::StrCat(response.progress().examined(), " keys examined, ",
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
  return absl::IsCancelled(ended) ? absl::CancelledError("interrupted; run it again to continue")
                                  : ended;
}

absl::Status CheckUndoFlags(UndoFlags& flags, const std::set<std::string>& given) {
  if (absl::StartsWith(flags.target, "s3://"))
    return client::Misuse("write the bucket without s3://");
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

}  // namespace

void AddUndoVerbs(client::Verbs& verbs) {
  const auto flags = std::make_shared<UndoFlags>();
  const auto check = [flags](const std::set<std::string>& given) {
    return CheckUndoFlags(*flags, given);
  };
  const char* const since_help =
      "Only what was removed since: 2026-12-24T18:00:00Z, local '2026-12-24 19:00', or an age such "
      "as 10m";
  const char* const bucket_id_help =
      "One of the deleted buckets that had this name, or any (default: the latest bucket)";
  verbs
      .Add(
          "bucket undo", "Show or set how long deleted and replaced objects can be restored",
          [flags](client::Command& command) { return RunBucketUndo(command, *flags); }, check)
      .Positional("BUCKET", &flags->target, "Bucket name")
      .Positional(
          "WINDOW", &flags->window,
          "A duration such as 12h or 7d; 0 erases at once; default follows the setting grace",
          false)
      .Footer(
          "A shorter window also erases what is kept now. Only the default window gives way when "
          "space is needed.\n"
          "Example: ballast bucket undo photos 7d");
  verbs
      .Add(
          "deleted", "List the deleted buckets, or the deleted and replaced objects of a bucket",
          [flags](client::Command& command) { return RunDeleted(command, *flags); }, check)
      .Positional("BUCKET[/PREFIX]", &flags->target,
                  "The bucket, or the keys in it that start with PREFIX", false)
      .String("--since", &flags->since, since_help)
      .Environment("")
      .String("--bucket-id", &flags->bucket_id, bucket_id_help)
      .Environment("")
      .Footer(
          "An id selects among the earlier contents of one key, so different keys can have the "
          "same id.\nExample: ballast deleted photos/2026/ --since 10m");
  verbs
      .Add(
          "undelete", "Restore deleted objects, or a deleted bucket with its objects",
          [flags](client::Command& command) { return RunUndelete(command, *flags); }, check)
      .Positional("BUCKET[/KEY]", &flags->target, "A bucket, a key, or a prefix that ends with /")
      .Bool("-r,--recursive", &flags->recursive, "Treat KEY as a prefix")
      .Environment("")
      .String("--since", &flags->since, since_help)
      .Environment("")
      .Bool("--last", &flags->last,
            "Only undo the last deletion, with all versions (default for a deleted bucket)")
      .Environment("")
      .String("--id", &flags->id, "An earlier content of the key, as listed by 'ballast deleted'")
      .Environment("")
      .Bool("--overwrite", &flags->overwrite, "Also restore keys that have another object now")
      .Environment("")
      .Bool("--expired", &flags->expired, "Also restore what lifecycle rules removed")
      .Environment("")
      .Bool("--all-versions", &flags->all_versions,
            "Restore every version of a key that has lost them all (default: the newest)")
      .Environment("")
      .String("--bucket-id", &flags->bucket_id, bucket_id_help)
      .Environment("")
      .Bool("--dry-run", &flags->dry_run, "List the changes without making them")
      .Environment("")
      .Footer(
          "After an interruption, run it again.\nExample: ballast undelete photos/2026/ --since "
          "10m --dry-run");
}

}  // namespace ballast::s3
