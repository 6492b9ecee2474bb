// SPDX-License-Identifier: Apache-2.0
#include <atomic>
#include <memory>
#include <nlohmann/json.hpp>
#include <string>
#include <thread>
#include <vector>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "client/cli/command.h"
#include "client/cli/text_output.h"
#include "client/object/versions.h"
#include "common/base/printable.h"
#include "common/base/status_macros.h"
#include "common/types/buckets.h"
#include "gateway/s3/admin/verbs.h"
#include "gateway/s3/model/buckets.h"
#include "gateway/s3/model/object_lock.h"
#include "gateway/s3/model/rewind_planner.h"
#include "gateway/s3/model/stored_access.h"

namespace ballast::s3 {
namespace {

constexpr size_t kRewindThreads = 8;
constexpr absl::Duration kRewindProgressInterval = absl::Seconds(2);

struct RewindFlags {
  std::string target;
  std::string to;
  bool dry_run = false;
  absl::Time time;
};

bool HasPublicAcl(const v1::ObjectInfo& version) {
  const auto grants = iam::DecodeGrants(MetadataOf(version, kObjectGrantsName));
  return grants.has_value() && iam::HasPublicGrant(*grants);
}

class Rewind {
 public:
  Rewind(client::Command& command, const RewindFlags& flags)
      : command_(command), flags_(flags), versions_(*command.client, &command.cancel) {}

  absl::Status Run() {
    const size_t slash = flags_.target.find('/');
    const std::string prefix = slash == std::string::npos ? flags_.target + "/" : flags_.target;
    ASSIGN_OR_RETURN(const Bucket bucket,
                     Buckets(*command_.client).SettleRules(flags_.target.substr(0, slash)));
    if (bucket.versioning != kVersioningEnabled) {
      return absl::FailedPreconditionError(
          bucket.versioning.empty() ? "the bucket is not versioned, so it keeps no earlier state"
                                    : "versioning is suspended, so a rewind would replace objects "
                                      "permanently; enable it first");
    }
    blocks_public_acls_ = ParseAccess(bucket).block.block_acls;
    RewindPlanner planner(absl::ToUnixMillis(flags_.time));
    std::vector<RewindStep> steps;
    const auto add = [&](std::optional<RewindStep> step) {
      if (step.has_value()) steps.push_back(*std::move(step));
    };
    RETURN_IF_ERROR(versions_.ForEachPage(prefix, [&](const std::vector<v1::ObjectInfo>& page) {
      for (const v1::ObjectInfo& entry : page) add(planner.Add(entry));
      return Perform(std::exchange(steps, {}));
    }));
    add(planner.Finish());
    RETURN_IF_ERROR(Perform(steps));
    return Summarize();
  }

 private:
  using Kind = RewindStep::Kind;

  // Fails if somebody has changed the key since it was listed.
  absl::Status Perform(const RewindStep& step) {
    if (step.kind == Kind::kLost) {
      return absl::NotFoundError(
          "its version of that time has been deleted permanently; left unchanged");
    }
    if (step.kind == Kind::kRestore && blocks_public_acls_ && HasPublicAcl(step.version)) {
      return absl::PermissionDeniedError(absl::StrCat(
          "version ", VersionIdText(step.version.version_id()),
          " has a public ACL and the bucket has BlockPublicAcls; make that version private first"));
    }
    if (flags_.dry_run || step.kind == Kind::kUnchanged) return absl::OkStatus();
    if (step.kind == Kind::kDelete) {
      return versions_.Delete({.key = step.key, .if_generation_match = step.current_generation})
          .status();
    }
    client::PutOptions put;
    put.if_generation_match = step.current_generation;
    put.replicas = step.version.explicit_replicas() ? step.version.wanted_replicas() : 0;
    put.cancel = &command_.cancel;
    for (const v1::UserMetadata& entry : step.version.metadata()) {
      put.metadata.emplace_back(entry.name(), entry.value());
    }
    ASSIGN_OR_RETURN(const auto source,
                     command_.client->OpenSource(step.version, {}, &command_.cancel));
    return command_.client->Put(step.key, *source, put).status();
  }

  // Works in parallel, and reports in order.
  absl::Status Perform(const std::vector<RewindStep>& steps) {
    std::vector<absl::Status> results(steps.size());
    std::atomic<size_t> next = 0;
    const auto work = [&](bool reports) {
      for (size_t i = next++; i < steps.size() && !command_.cancel.cancelled(); i = next++) {
        results[i] = Perform(steps[i]);
        ++keys_;
        if (results[i].ok()) bytes_ += steps[i].version.size_bytes();
        if (reports) ReportProgress();
      }
    };
    {
      std::vector<std::jthread> threads;
      for (size_t i = 1; i < std::min(kRewindThreads, steps.size()); ++i)
        threads.emplace_back(work, false);
      work(true);
    }
    if (command_.cancel.cancelled())
      return absl::CancelledError("interrupted; run it again with the same time to continue");
    for (size_t i = 0; i < steps.size(); ++i) RETURN_IF_ERROR(Report(steps[i], results[i]));
    return absl::OkStatus();
  }

  void ReportProgress() {
    const SteadyTime now = RealClock().SteadyNow();
    if (now < next_progress_ || command_.options.quiet || command_.options.json) return;
    next_progress_ = now + kRewindProgressInterval;
    client::Note(absl::StrCat(keys_.load(), " keys examined, ", FormatBytes(bytes_),
                              flags_.dry_run ? " to copy" : " copied"));
  }

  absl::Status Report(const RewindStep& step, const absl::Status& status) {
    if (step.kind == Kind::kUnchanged) return absl::OkStatus();
    const bool restores = step.kind == Kind::kRestore;
    const std::string version = VersionIdText(step.version.version_id());
    nlohmann::json json = {{"key", step.key}};
    ++(!status.ok() ? failed_ : restores ? restored_ : deleted_);
    if (!status.ok()) {
      command_.failed = true;
      json["error"] = std::string(status.message());
      if (command_.options.json) return client::Print(json.dump() + "\n");
      client::Complain(client::ErrorText(absl::StrCat("rewind ", PrintableKey(step.key)), status));
      return absl::OkStatus();
    }
    json["action"] = restores ? "restore" : "delete";
    if (restores) json["version_id"] = version;
    return client::PrintEither(command_, json.dump(),
                               restores ? absl::StrCat("restore  ", PrintableKey(step.key),
                                                       "  from version ", version, "\n")
                                        : absl::StrCat("delete   ", PrintableKey(step.key), "\n"));
  }

  absl::Status Summarize() {
    const std::string time =
        absl::FormatTime("%Y-%m-%dT%H:%M:%E3SZ", flags_.time, absl::UTCTimeZone());
    const uint64_t unchanged = keys_ - restored_ - deleted_ - failed_;
    const nlohmann::json json = {{"to", time},
                                 {"dry_run", flags_.dry_run},
                                 {"restored", restored_},
                                 {"deleted", deleted_},
                                 {"unchanged", unchanged},
                                 {"failed", failed_},
                                 {"copied_bytes", bytes_.load()}};
    return client::PrintEither(
        command_, json.dump(),
        absl::StrCat(flags_.dry_run ? "dry run to " : "rewound to ", time, ": ", restored_,
                     " restored (", FormatBytes(bytes_), "), ", deleted_, " deleted, ", unchanged,
                     " unchanged, ", failed_, " failed",
                     flags_.dry_run ? "; nothing was changed\n" : "\n"));
  }

  client::Command& command_;
  const RewindFlags& flags_;
  client::Versions versions_;
  bool blocks_public_acls_ = false;
  std::atomic<uint64_t> keys_ = 0;
  std::atomic<uint64_t> bytes_ = 0;
  uint64_t restored_ = 0;
  uint64_t deleted_ = 0;
  uint64_t failed_ = 0;
  SteadyTime next_progress_ = RealClock().SteadyNow() + kRewindProgressInterval;
};

}  // namespace

void AddRewindVerb(client::Verbs& verbs) {
  const auto flags = std::make_shared<RewindFlags>();
  const auto check = [flags](const std::set<std::string>&) -> absl::Status {
    if (absl::StartsWith(flags->target, "s3://")) {
      return absl::InvalidArgumentError("write BUCKET[/PREFIX] without s3://");
    }
    ASSIGN_OR_RETURN(flags->time,
                     ParseRewindTime(flags->to, RealClock().WallNow(), absl::LocalTimeZone()));
    return absl::OkStatus();
  };
  verbs
      .Add(
          "rewind", "Restore a versioned bucket to an earlier time, as new versions",
          [flags](client::Command& command) { return Rewind(command, *flags).Run(); }, check)
      .Positional("BUCKET[/PREFIX]", &flags->target,
                  "The bucket, or the keys in it that start with PREFIX")
      .String("--to", &flags->to,
              "Time: 2026-12-24T18:00:00Z, local '2026-12-24 19:00', or an age such as 90m or 2d")
      .Environment("")
      .Required()
      .Bool("--dry-run", &flags->dry_run, "List the changes without making them")
      .Environment("")
      .Footer(
          "No version is removed, so a rewind can be undone by another.\n"
          "Example: ballast rewind photos/2026/ --to 2h --dry-run");
}

}  // namespace ballast::s3
