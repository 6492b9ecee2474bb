// SPDX-License-Identifier: Apache-2.0
#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include <set>
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "common/base/printable.h"
#include "common/base/status_macros.h"
#include "common/env/clock.h"
#include "gateway/admin/message_json.h"
#include "gateway/s3/model/rewind_planner.h"
#include "protos/admin_s3.pb.h"
#include "tools/ballast/command.h"
#include "tools/ballast/output/text_output.h"
#include "tools/ballast/s3/key_failure.h"
#include "tools/ballast/s3/verbs.h"
#include "tools/ballast/verbs.h"

namespace ballast::s3 {
namespace {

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
  return client::PrintEither(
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
  return client::PrintEither(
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
  api::GetBucketRequest get;
  get.set_bucket(flags.target.substr(0, flags.target.find('/')));
  ASSIGN_OR_RETURN(const auto bucket, command.Call<api::Bucket>(get));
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
        if (!command.options.quiet && !command.options.json) {
          client::Note(absl::StrCat(response.progress().examined(), " keys examined, ",
                                    FormatBytes(response.progress().copied_bytes()),
                                    flags.dry_run ? " to copy" : " copied"));
        }
        return absl::OkStatus();
      });
  return absl::IsCancelled(ended)
             ? absl::CancelledError("interrupted; run it again with the same time to continue")
             : ended;
}

}  // namespace

void AddRewindVerb(client::Verbs& verbs) {
  const auto flags = std::make_shared<RewindFlags>();
  const auto check = [flags](const std::set<std::string>& given) -> absl::Status {
    if (absl::StartsWith(flags->target, "s3://")) {
      return absl::InvalidArgumentError("write BUCKET[/PREFIX] without s3://");
    }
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
  verbs
      .Add(
          "rewind", "Restore a bucket to an earlier time or a snapshot",
          [flags](client::Command& command) { return RunRewind(command, *flags); }, check)
      .Positional("BUCKET[/PREFIX]", &flags->target,
                  "The bucket, or the keys in it that start with PREFIX")
      .String("--to", &flags->to,
              "Time: 2026-12-24T18:00:00Z, local '2026-12-24 19:00', or an age such as 90m or 2d")
      .Environment("")
      .String("--snapshot", &flags->snapshot, "A snapshot of the bucket, instead of a time")
      .Environment("")
      .Bool("--dry-run", &flags->dry_run, "List the changes without making them")
      .Environment("")
      .Bool("--force", &flags->force, "Rewind even to a time before the bucket and all its objects")
      .Environment("")
      .Footer(
          "A rewind can be undone by another. Without versioning, the time must be within the "
          "bucket's undo window.\n"
          "Example: ballast rewind photos/2026/ --to 2h --dry-run");
}

}  // namespace ballast::s3
