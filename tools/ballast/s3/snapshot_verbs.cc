// SPDX-License-Identifier: Apache-2.0
#include <cstdint>
#include <memory>
#include <set>
#include <string>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/strip.h"
#include "absl/time/time.h"
#include "common/base/byte_units.h"
#include "common/base/status_macros.h"
#include "common/env/clock.h"
#include "gateway/s3/model/rewind_planner.h"
#include "gateway/s3/model/view_name.h"
#include "protos/admin_views.pb.h"
#include "tools/ballast/command.h"
#include "tools/ballast/output/text_output.h"
#include "tools/ballast/s3/verbs.h"
#include "tools/ballast/verbs.h"

// snapshot, view.

namespace ballast::s3 {
namespace {

struct SnapshotFlags {
  std::string bucket;
  std::string name;
  std::string at;
  std::string snapshot;
  absl::Time time;  // of `at`
};

std::string MomentTime(uint64_t unix_ms) {
  return absl::FormatTime("%Y-%m-%dT%H:%M:%E3SZ",
                          absl::FromUnixMillis(static_cast<int64_t>(unix_ms)), absl::UTCTimeZone());
}

std::string MomentText(const api::View& view) {
  return view.has_snapshot() ? "snapshot " + view.snapshot() : MomentTime(view.at_unix_ms());
}

absl::Status RunSnapshotCreate(client::Command& command, const SnapshotFlags& flags) {
  api::CreateSnapshotRequest request;
  request.set_bucket(flags.bucket);
  request.set_name(flags.name);
  ASSIGN_OR_RETURN(const auto snapshot, command.Call<api::Snapshot>(request));
  return client::PrintEither(
      command, snapshot,
      absl::StrCat("created snapshot ", snapshot.name(), " of ", snapshot.bucket(),
                   "; read it as the bucket ", snapshot.view(), "\n"));
}

absl::Status RunSnapshotList(client::Command& command, const SnapshotFlags& flags) {
  using enum client::Table::Align;
  api::ListSnapshotsRequest request;
  request.set_bucket(flags.bucket);
  ASSIGN_OR_RETURN(const auto response, command.Call<api::ListSnapshotsResponse>(request));
  client::Table table({kLeft, kLeft, kLeft, kRight, kRight, kLeft});
  table.Row({"bucket", "snapshot", "created", "held versions", "held size", "view"});
  for (const api::Snapshot& snapshot : response.snapshots()) {
    table.Row({snapshot.bucket(), snapshot.name(), MomentTime(snapshot.created_unix_ms()),
               absl::StrCat(snapshot.held_versions()), FormatBytes(snapshot.held_bytes()),
               snapshot.view()});
  }
  return client::PrintEither(command, response,
                             response.snapshots().empty()
                                 ? "no snapshots; see 'ballast snapshot create --help'\n"
                                 : table.ToString());
}

absl::Status RunSnapshotRemove(client::Command& command, const SnapshotFlags& flags) {
  api::RemoveSnapshotRequest request;
  request.set_bucket(flags.bucket);
  request.set_name(flags.name);
  ASSIGN_OR_RETURN(const auto response, command.Call<api::RemoveSnapshotResponse>(request));
  return client::PrintEither(
      command, response,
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
  return client::PrintEither(command, view,
                             absl::StrCat("added view ", view.name(), " of ", view.bucket(), " at ",
                                          MomentText(view), "\n"));
}

absl::Status RunViewList(client::Command& command, const SnapshotFlags& flags) {
  using enum client::Table::Align;
  api::ListViewsRequest request;
  request.set_bucket(flags.bucket);
  ASSIGN_OR_RETURN(const auto response, command.Call<api::ListViewsResponse>(request));
  client::Table table({kLeft, kLeft, kLeft, kLeft});
  table.Row({"view", "bucket", "as of", "state"});
  for (const api::View& view : response.views()) {
    table.Row({view.name(), view.bucket(), MomentText(view), view.orphaned() ? "orphaned" : "ok"});
  }
  return client::PrintEither(command, response,
                             response.views().empty()
                                 ? "no listed views; see 'ballast view add --help'\n"
                                 : table.ToString());
}

absl::Status RunViewRemove(client::Command& command, const SnapshotFlags& flags) {
  api::RemoveViewRequest request;
  request.set_name(flags.name);
  ASSIGN_OR_RETURN(const auto response, command.Call<api::RemoveViewResponse>(request));
  return client::PrintEither(command, response,
                             absl::StrCat("removed view ", response.removed(), "\n"));
}

absl::Status CheckViewMoment(SnapshotFlags& flags) {
  if (flags.at.empty() == flags.snapshot.empty())
    return client::Misuse("give either --at or --snapshot");
  if (flags.at.empty()) return CheckSnapshotName(flags.snapshot);
  const absl::StatusOr<absl::Time> time =
      ParseRewindTime(flags.at, RealClock().WallNow(), absl::LocalTimeZone());
  if (!time.ok())
    return client::Misuse(absl::StrCat("--at", absl::StripPrefix(time.status().message(), "--to")));
  flags.time = *time;
  return absl::OkStatus();
}

}  // namespace

void AddSnapshotVerbs(client::Verbs& verbs) {
  const auto flags = std::make_shared<SnapshotFlags>();
  const auto with_flags = [flags](auto run) {
    return [flags, run](client::Command& command) { return run(command, *flags); };
  };
  verbs.Add("snapshot", "Keep the present state of a versioned bucket under a name");
  verbs
      .Add("snapshot create", "Take a snapshot, whose versions cannot be deleted or expire",
           with_flags(RunSnapshotCreate),
           [flags](const std::set<std::string>& given) {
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
           with_flags(RunSnapshotList))
      .Positional("BUCKET", &flags->bucket, "Bucket name (default: all buckets)", false)
      .Footer("Sizes are those of one copy. Example: ballast snapshot list photos");
  verbs.Add("snapshot remove", "Remove a snapshot and its views", with_flags(RunSnapshotRemove))
      .Positional("BUCKET", &flags->bucket, "Bucket name")
      .Positional("NAME", &flags->name, "Snapshot name")
      .Footer(
          "Its versions stay until a client or a lifecycle rule deletes them.\n"
          "Example: ballast snapshot remove photos before-cleanup");

  verbs.Add("view", "Show an earlier state of a versioned bucket as a read-only bucket");
  verbs
      .Add("view add", "Add a view that S3 clients find in their list of buckets",
           with_flags(RunViewAdd),
           [flags](const std::set<std::string>&) { return CheckViewMoment(*flags); })
      .Positional("NAME", &flags->name, "A bucket name that is not in use")
      .String("--of", &flags->bucket, "The bucket to show")
      .Environment("")
      .Required()
      .String("--at", &flags->at,
              "Time: 2026-12-24T18:00:00Z, local '2026-12-24 19:00', or an age such as 90m or 2d")
      .Environment("")
      .String("--snapshot", &flags->snapshot, "A snapshot of the bucket, instead of a time")
      .Environment("")
      .Footer(
          "The names BUCKET--at-20261224t180000z and BUCKET--snap-NAME work without this.\n"
          "Example: ballast view add photos-yesterday --of photos --at 1d");
  verbs.Add("view list", "List the views that were added", with_flags(RunViewList))
      .Positional("BUCKET", &flags->bucket, "Only the views of this bucket", false)
      .Footer("Example: ballast view list");
  verbs.Add("view remove", "Remove a view; its bucket and snapshot stay", with_flags(RunViewRemove))
      .Positional("NAME", &flags->name, "View name")
      .Footer("Example: ballast view remove photos-yesterday");
}

}  // namespace ballast::s3
