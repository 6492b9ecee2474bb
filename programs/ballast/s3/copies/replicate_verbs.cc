// SPDX-License-Identifier: Apache-2.0
#include <algorithm>
#include <cstdint>
#include <tuple>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/strings/str_format.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_split.h"
#include "absl/time/time.h"
#include "admin/message_json.h"
#include "admin/reports/replication_report.h"
#include "catalog/objects/object_facts.h"
#include "common/base/byte_units.h"
#include "common/base/printable.h"
#include "common/base/status_macros.h"
#include "common/base/steady_time.h"
#include "common/cli/command_line.h"
#include "common/env/clock.h"
#include "programs/ballast/s3/verbs.h"
#include "protos/admin_replication.pb.h"
#include "protos/admin_standby.pb.h"
#include "protos/admin_switch.pb.h"

namespace ballast::s3 {
namespace {

constexpr absl::Duration kWaitPerCall = absl::Seconds(5);

struct ReplicateFlags {
  std::string bucket;
  std::string destination;
  std::string remote_bucket;
  std::string remote_prefix;
  std::vector<std::string> prefixes;
  std::vector<std::string> excluded;
  absl::Duration limit = absl::ZeroDuration();
  bool all = false;
  bool only_new = false;
  bool permanent_deletes = false;
  bool bind_only = false;
  bool repair = false;
  bool dry_run = false;
  std::string source;
  bool read_data = false;
};

// With --all, the only argument is the destination.
absl::Status SplitReplicateArguments(ReplicateFlags& flags, bool needs_destination) {
  if (flags.all) {
    if (!flags.destination.empty()) return client::Misuse("give either a bucket or --all");
    flags.destination = std::exchange(flags.bucket, "");
  } else if (flags.bucket.empty()) {
    return client::Misuse("give a bucket or --all");
  }
  const std::pair<std::string, std::string> parts =
      absl::StrSplit(flags.destination, absl::MaxSplits('/', 1));
  if (parts.first.empty() && (needs_destination || !flags.destination.empty())) {
    return client::Misuse("name a destination");
  }
  std::tie(flags.destination, flags.remote_bucket) = parts;
  return absl::OkStatus();
}

template <typename Request>
Request SelectingRequest(const ReplicateFlags& flags) {
  Request request;
  request.set_bucket(flags.bucket);
  request.set_destination(flags.destination);
  return request;
}

std::string ReplicationRuleText(const api::ReplicationTarget::Rule& rule, bool permanent_deletes) {
  std::vector<std::string> parts;
  if (!rule.enabled()) parts.emplace_back("disabled");
  parts.push_back(rule.prefix().empty() ? "all keys" : "prefix " + ShellWord(rule.prefix()));
  for (const std::string& tag : rule.tags()) parts.push_back("tag " + ShellWord(tag));
  if (!rule.existing_objects()) parts.emplace_back("only new objects");
  if (!rule.delete_markers() || !rule.tags().empty()) parts.emplace_back("no delete markers");
  parts.emplace_back(rule.version_deletes() && permanent_deletes ? "permanent deletes"
                                                                 : "no permanent deletes");
  return absl::StrCat("  rule ", PrintableKey(rule.id()), ": ", absl::StrJoin(parts, ", "), "\n");
}

std::string ReplicationTargetText(const api::ReplicationTarget& target) {
  std::string text = admin::TargetName(target);
  if (target.all())
    return text + (target.rules().empty() ? ": excluded from --all\n" : ": by --all\n");
  absl::StrAppend(&text, "\n  ", target.arn(), "\n");
  if (target.rules().empty())
    absl::StrAppend(&text, "  no rules, so nothing is sent; PutBucketReplication adds them\n");
  for (const auto& rule : target.rules())
    absl::StrAppend(&text, ReplicationRuleText(rule, target.permanent_deletes()));
  return text;
}

// A line for each reason why the target does not become complete.
std::string ObstaclesText(const api::ReplicationProgress& target) {
  std::string text;
  if (!target.destination_error().empty())
    absl::StrAppend(&text, "  error    ", target.destination_error(), "\n");
  for (const auto& failure : target.failures()) {
    absl::StrAppend(&text, "  failing  ", PrintableKey(failure.key()), ": ", failure.error(), "\n");
  }
  for (const auto& difference : target.check().differences()) {
    absl::StrAppend(&text, "  differs  ", PrintableKey(difference.key()), ": ", difference.detail(),
                    "\n");
  }
  if (target.state() == "paused") absl::StrAppend(&text, "  paused   all its rules are disabled\n");
  return text;
}

std::string ReplicationStatusText(const api::ReplicationStatus& status) {
  std::string text;
  for (const api::ReplicationProgress& target : status.targets()) {
    absl::StrAppend(&text, admin::TargetName(target), ": ", admin::ProgressText(target), "\n");
    for (const api::CopyLimitation& one : target.limitations()) {
      if (one.affects_objects())
        absl::StrAppend(&text, "  without  ", one.feature(), ": ", one.consequence(), "\n");
    }
    if (target.has_check())
      absl::StrAppend(&text, "  checked  ", admin::CheckText(target.check()), "\n");
    absl::StrAppend(&text, ObstaclesText(target));
  }
  for (const api::SettingsProgress& settings : status.settings()) {
    absl::StrAppend(&text, admin::ProgressText(settings), "\n");
    for (const std::string& warning : settings.warnings())
      absl::StrAppend(&text, "  warning  ", warning, "\n");
  }
  if (status.targets_size() > 1 || (status.targets().empty() && status.sources().empty()))
    absl::StrAppend(&text, admin::ProgressText(status), "\n");
  for (const std::string& line : admin::CopyLines(status)) absl::StrAppend(&text, line, "\n");
  return text;
}

absl::Status RunReplicateAdd(client::Command& command, const ReplicateFlags& flags) {
  auto request = SelectingRequest<api::AddReplicationRequest>(flags);
  request.set_all(flags.all);
  request.set_remote_bucket(flags.remote_bucket);
  request.mutable_prefixes()->Add(flags.prefixes.begin(), flags.prefixes.end());
  request.set_only_new(flags.only_new);
  request.set_permanent_deletes(flags.permanent_deletes);
  request.set_bind_only(flags.bind_only);
  request.mutable_excluded()->Add(flags.excluded.begin(), flags.excluded.end());
  request.set_remote_prefix(flags.remote_prefix);
  ASSIGN_OR_RETURN(const auto response, command.Call<api::AddReplicationResponse>(request));
  std::string text;
  for (const std::string& bucket : response.created_buckets()) {
    absl::StrAppend(&text, "created ", flags.destination, "/", bucket, "\n");
  }
  if (flags.all) absl::StrAppend(&text, "all buckets -> ", flags.destination, "\n");
  for (const api::ReplicationTarget& target : response.targets())
    absl::StrAppend(&text, ReplicationTargetText(target));
  return PrintEither(command, response, text);
}

absl::Status RunReplicateRemove(client::Command& command, const ReplicateFlags& flags) {
  auto request = SelectingRequest<api::RemoveReplicationRequest>(flags);
  request.set_all(flags.all);
  request.set_remote_bucket(flags.remote_bucket);
  ASSIGN_OR_RETURN(const auto response, command.Call<api::RemoveReplicationResponse>(request));
  std::string text = flags.all ? "removed the rule for all buckets\n" : "";
  for (const api::ReplicationTarget& target : response.removed()) {
    absl::StrAppend(&text, "removed ", admin::TargetName(target), "\n");
  }
  return PrintEither(command, response, text);
}

absl::Status RunReplicateList(client::Command& command, const ReplicateFlags& flags) {
  ASSIGN_OR_RETURN(const auto response, command.Call<api::ListReplicationResponse>(
                                            RequestFor<api::ListReplicationRequest>(flags.bucket)));
  std::string text;
  for (const api::StoreReplicationRule& rule : response.store_rules()) {
    absl::StrAppend(
        &text, "all buckets -> ", rule.destination(), ": ",
        rule.remote_prefix().empty() ? "" : "remote prefix " + rule.remote_prefix() + ", ",
        rule.only_new() ? "only new objects, " : "", rule.permanent_deletes() ? "" : "no ",
        "permanent deletes\n");
  }
  for (const api::ReplicationTarget& target : response.targets())
    absl::StrAppend(&text, ReplicationTargetText(target));
  return PrintEither(command, response,
                     text.empty() ? "no rules; see 'ballast replicate add --help'\n" : text);
}

absl::Status RunReplicateStatus(client::Command& command, const ReplicateFlags& flags) {
  auto request = SelectingRequest<api::GetReplicationRequest>(flags);
  request.set_with_errors(true);
  ASSIGN_OR_RETURN(const auto response, command.Call<api::ReplicationStatus>(request));
  return PrintEither(command, response, ReplicationStatusText(response));
}

// Adds the errors to the target that is worst off, and returns them. Asking for all would make a request to the
// destination for each bucket.
std::string AddObstacles(client::Command& command, api::ReplicationStatus& status) {
  const auto rank = [](const api::ReplicationProgress& target) {
    return std::tuple(target.failing_keys() + target.check().differing_keys() == 0,
                      target.pending_keys() == 0, target.oldest_unix_ms());
  };
  if (status.targets().empty()) return "";
  api::ReplicationProgress& worst =
      *std::min_element(status.mutable_targets()->begin(), status.mutable_targets()->end(),
                        [&](const auto& a, const auto& b) { return rank(a) < rank(b); });
  api::GetReplicationRequest request;
  request.set_bucket(worst.bucket());
  request.set_destination(worst.destination());
  request.set_with_errors(true);
  const auto detailed =
      command.Call<api::ReplicationStatus>(request).value_or(api::ReplicationStatus());
  for (const api::ReplicationProgress& target : detailed.targets()) {
    if (target.remote_bucket() == worst.remote_bucket()) worst = target;
  }
  std::string text = ObstaclesText(worst);
  if (text.empty()) return status.warnings().empty() ? "" : "; " + status.warnings(0);
  text.pop_back();
  return absl::StrCat("\n", admin::TargetName(worst), ":\n", text);
}

absl::Status RunReplicateWait(client::Command& command, const ReplicateFlags& flags) {
  auto request = SelectingRequest<api::WaitForReplicationRequest>(flags);
  const SteadyTime begun = RealClock().SteadyNow();
  const auto remaining = [&] {
    return flags.limit == absl::ZeroDuration() ? kWaitPerCall
                                               : flags.limit - (RealClock().SteadyNow() - begun);
  };
  for (std::string noted; !command.cancel.cancelled();) {
    request.set_wait_ms(static_cast<uint32_t>(
        absl::ToInt64Milliseconds(std::clamp(remaining(), absl::ZeroDuration(), kWaitPerCall))));
    ASSIGN_OR_RETURN(auto response, command.Call<api::WaitForReplicationResponse>(request));
    const std::string obstacles =
        response.complete() ? "" : AddObstacles(command, *response.mutable_status());
    if (response.complete() || remaining() <= absl::ZeroDuration()) {
      RETURN_IF_ERROR(PrintEither(command, response, ReplicationStatusText(response.status())));
      return response.complete()
                 ? absl::OkStatus()
                 : absl::FailedPreconditionError(
                       "not everything has arrived within --limit; see 'ballast replicate status'");
    }
    request.set_unix_ms(response.unix_ms());
    std::string progress = admin::ProgressText(response.status());
    for (const api::SettingsProgress& settings : response.status().settings()) {
      absl::StrAppend(&progress, "; ", admin::ProgressText(settings));
    }
    progress += obstacles;
    if (std::exchange(noted, progress) == progress) continue;
    for (const absl::string_view line : absl::StrSplit("waiting: " + progress, '\n'))
      command.Inform(line);
  }
  return absl::CancelledError("interrupted");
}

uint64_t UnrepairedKeys(const api::VerifyReplicationResponse& result) {
  return result.missing_keys() + result.different_keys() - result.repaired_keys();
}

std::string VerificationText(const api::VerifyReplicationResponse& result, bool repair) {
  std::string text =
      absl::StrCat(admin::TargetName(result), ": ", result.keys(), " compared, ",
                   result.pending_keys(), " pending, ", result.missing_keys(), " missing, ",
                   result.different_keys(), " different, ", result.extra_keys(), " extra");
  if (result.read_bytes() != 0)
    absl::StrAppend(&text, "; ", FormatBytes(result.read_bytes()), " read");
  if (result.unread_keys() != 0) {
    absl::StrAppend(&text, "; the data of ", result.unread_keys(), " could not be compared");
  }
  if (result.repaired_keys() != 0) {
    absl::StrAppend(&text, "; ", result.repaired_keys(), " will be sent again");
  }
  if (repair && UnrepairedKeys(result) != 0) {
    absl::StrAppend(&text, "; ", UnrepairedKeys(result), " cannot be repaired from here");
  }
  return text + "\n";
}

absl::Status RunReplicateVerify(client::Command& command, const ReplicateFlags& flags) {
  auto request = SelectingRequest<api::VerifyReplicationRequest>(flags);
  request.set_repair(flags.repair);
  request.set_read_data(flags.read_data);
  admin::Json targets = admin::Json::array();
  api::VerifyReplicationResponse collected;  // only for JSON, which is one document
  const absl::Status ended = command.Follow<api::VerifyReplicationResponse>(
      request, [&](const api::VerifyReplicationResponse& response) {
        if (response.done() && UnrepairedKeys(response) + response.unread_keys() != 0)
          command.failed = true;
        if (command.options.json) {
          if (admin::TargetName(collected) != admin::TargetName(response)) collected.Clear();
          collected.MergeFrom(response);
          if (response.done()) targets.push_back(admin::ToJson(collected));
          return absl::OkStatus();
        }
        std::string text;
        for (const auto& difference : response.differences()) {
          absl::StrAppend(&text, absl::StrFormat("%-10s", difference.kind()),
                          PrintableKey(absl::StrCat(response.bucket(), "/", difference.key())),
                          difference.detail().empty() ? "" : ": ", difference.detail(), "\n");
        }
        return client::Print(response.done() ? text + VerificationText(response, flags.repair)
                                             : text);
      });
  if (command.options.json && !targets.empty())
    RETURN_IF_ERROR(client::Print(admin::JsonText({{"targets", targets}}) + "\n"));
  return ended;
}

absl::Status RunReplicatePrune(client::Command& command, const ReplicateFlags& flags) {
  auto request = SelectingRequest<api::PruneCopyRequest>(flags);
  request.set_dry_run(flags.dry_run);
  return command.Follow<api::PruneCopyResponse>(
      request, [&](const api::PruneCopyResponse& response) {
        std::string text;
        for (const std::string& key : response.keys()) {
          absl::StrAppend(&text, "prune  ", PrintableKey(absl::StrCat(response.bucket(), "/", key)),
                          "\n");
        }
        if (response.done()) {
          absl::StrAppend(&text, response.bucket(), " -> ", response.destination(), ": ",
                          response.deleted_bucket()
                              ? "the bucket"
                              : absl::StrCat(response.pruned_keys(), " key(s)"),
                          flags.dry_run               ? " would be"
                          : response.deleted_bucket() ? " will be"
                                                      : "",
                          " pruned",
                          response.locked_keys() == 0
                              ? ""
                              : absl::StrCat(", ", response.locked_keys(), " locked there"),
                          "\n");
        }
        return PrintEither(command, response, text);
      });
}

absl::Status RunReplicateForget(client::Command& command, const ReplicateFlags& flags) {
  return command.CallAndPrint(RequestFor<api::ForgetSourceRequest>(flags.source),
                              absl::StrCat("forgot ", flags.source, "; its objects stay\n"));
}

FlagSet& AddSelection(FlagSet& set, ReplicateFlags& flags) {
  return set.Positional("BUCKET", &flags.bucket, "Only this bucket", /*required=*/false)
      .Positional("DESTINATION", &flags.destination, "Only this destination", /*required=*/false);
}

struct SwitchFlags {
  std::string destination;
  std::string key;
  std::string secret_file;
  std::string url;
  std::string ca_file;
  bool dry_run = false;
  bool cancel = false;
  bool allow_incomplete = false;
};

std::string SwitchProgressText(const api::SwitchProgress& progress, bool lists_changes,
                               const char* done) {
  std::string text;
  for (const std::string& step : progress.steps()) absl::StrAppend(&text, step, "\n");
  for (const std::string& change : progress.changes()) {
    if (lists_changes) absl::StrAppend(&text, PrintableKey(change), "\n");
  }
  for (const auto& write : progress.unsent()) {
    absl::StrAppend(&text, "  unsent  ", PrintableKey(write.key()),
                    write.id().empty() ? "  stays, because it is locked" : "  id ", write.id(),
                    "\n");
  }
  if (progress.unsent_writes() != 0) {
    absl::StrAppend(&text, progress.unsent_writes(),
                    " unsent write(s) are kept; to restore one, run: ballast undelete BUCKET/KEY "
                    "--id ID --overwrite\n");
  }
  if (progress.has_complete_unix_ms()) {
    absl::StrAppend(&text, "complete up to ", XmlDate(progress.complete_unix_ms()), "\n");
  }
  if (progress.refused_ms() != 0)
    absl::StrAppend(&text, "writes were refused for ", progress.refused_ms(), " ms\n");
  if (progress.result() == "done") absl::StrAppend(&text, "done: ", done, "\n");
  if (progress.result() == "dry_run") absl::StrAppend(&text, "dry run: nothing was changed\n");
  if (progress.result() == "cancelled") absl::StrAppend(&text, "no switch is in progress now\n");
  return text;
}

absl::Status FollowSwitch(client::Command& command, const admin::Message& request,
                          const SwitchFlags& flags, const char* done) {
  api::SwitchProgress all;  // only for JSON, which is one document
  absl::Status status =
      command.Follow<api::SwitchProgress>(request, [&](const api::SwitchProgress& progress) {
        for (const std::string& warning : progress.warnings()) client::Note("warning: " + warning);
        if (!command.options.json)
          return client::Print(SwitchProgressText(progress, flags.dry_run, done));
        all.MergeFrom(progress);
        return absl::OkStatus();
      });
  if (command.options.json && (status.ok() || !all.unsent().empty())) {
    status.Update(client::Print(admin::JsonText(admin::ToJson(all)) + "\n"));
  }
  return status;
}

template <typename Request>
absl::Status RunSwitch(client::Command& command, const SwitchFlags& flags, const char* done) {
  Request request;
  api::SwitchOptions& options = *request.mutable_options();
  options.set_destination(flags.destination);
  options.set_access_key_id(flags.key);
  options.set_url(flags.url);
  options.set_dry_run(flags.dry_run);
  options.set_cancel(flags.cancel);
  if (!flags.secret_file.empty()) {
    ASSIGN_OR_RETURN(*options.mutable_secret_access_key(),
                     ReadFlagFile("--secret-file", flags.secret_file));
  }
  if (!flags.ca_file.empty()) {
    ASSIGN_OR_RETURN(*options.mutable_authorities(), ReadFlagFile("--ca-file", flags.ca_file));
  }
  return FollowSwitch(command, request, flags, done);
}

FlagSet& AddSwitchFlags(FlagSet& set, SwitchFlags& flags) {
  return set
      .Positional("DESTINATION", &flags.destination, "The copy, if there are several",
                  /*required=*/false)
      .NoEnvironment()
      .String("--key", &flags.key, "An administrator's access key id at the copy; not stored")
      .String("--secret-file", &flags.secret_file, "File with the secret of that key")
      .String("--url", &flags.url, "S3 address at which the copy reaches this store; remembered")
      .String("--ca-file", &flags.ca_file, "PEM certificates that the copy trusts for --url")
      .Bool("-n,--dry-run", &flags.dry_run, "Only check, and list the steps")
      .Bool("--cancel", &flags.cancel, "End an unfinished run; writes stay where they were");
}

void AddSwitchVerbs(client::Verbs& verbs) {
  const auto flags = std::make_shared<SwitchFlags>();
  static constexpr char kHere[] = "this store accepts the writes; point the applications at it";
  const auto over = [flags](client::Command& command) {
    return RunSwitch<api::SwitchToCopyRequest>(
        command, *flags, "the other store accepts the writes; point the applications at it");
  };
  const auto back = [flags](client::Command& command) {
    return RunSwitch<api::ReturnFromCopyRequest>(command, *flags, kHere);
  };
  const auto take_over = [flags](client::Command& command) {
    api::TakeOverRequest request;
    request.set_dry_run(flags->dry_run);
    request.set_allow_incomplete(flags->allow_incomplete);
    return FollowSwitch(command, request, *flags, kHere);
  };
  AddSwitchFlags(verbs.Add("replicate switch",
                           "At the source: move the writes to the standby without loss", over),
                 *flags)
      .Footer(
          "If it is interrupted, run it again.\n"
          "Example: ballast replicate switch --key ID --secret-file FILE --url "
          "https://home.example.net");
  verbs.Add("replicate takeover", "At the standby: replace a source that is lost", take_over)
      .NoEnvironment()
      .Bool("--allow-incomplete", &flags->allow_incomplete,
            "Continue although the standby may be incomplete")
      .Bool("-n,--dry-run", &flags->dry_run, "Only check, and list the changes")
      .Footer("If it is interrupted, run it again.\nExample: ballast replicate takeover --dry-run");
  AddSwitchFlags(verbs.Add("replicate return",
                           "At the original source: move the writes back from the standby", back),
                 *flags)
      .Footer(
          "If it is interrupted, run it again.\nExample: ballast replicate return --key ID "
          "--secret-file FILE");
}

absl::Status RunPromote(client::Command& command, bool dry_run) {
  api::PromoteCopyRequest request;
  request.set_dry_run(dry_run);
  ASSIGN_OR_RETURN(const auto response, command.Call<api::PromoteCopyResponse>(request));
  std::string text;
  for (const api::StandbyEntry& change : response.changes()) {
    absl::StrAppend(
        &text, PrintableKey(absl::StrCat(change.kind(), " ", change.name(), " ", change.detail())),
        "\n");
  }
  absl::StrAppend(&text, dry_run
                             ? "dry run: nothing was changed\n"
                             : "promoted: this store no longer accepts settings from its source\n");
  return PrintEither(command, response, text);
}

absl::Status RunDemote(client::Command& command) {
  return command.CallAndPrint(api::DemoteCopyRequest(),
                              "demoted: keys and bucket settings stay in force until another store "
                              "replicates to this one with --all\n");
}

void AddStandbyVerbs(client::Verbs& verbs) {
  const auto dry_run = std::make_shared<bool>(false);
  verbs
      .Add("replicate promote",
           "At a standby: activate the source's access keys and bucket settings", dry_run,
           RunPromote)
      .Bool("-n,--dry-run", dry_run.get(), "Only list the changes")
      .Environment("")
      .Footer("Example: ballast replicate promote --dry-run");
  verbs.AddPlain("replicate demote",
                 "Let another store replace this store's users, keys and policies", RunDemote);
}

}  // namespace

void AddReplicateVerbs(client::Verbs& verbs) {
  const auto flags = std::make_shared<ReplicateFlags>();
  const auto split = [flags](bool needs_destination) {
    return [flags, needs_destination](const Given&) {
      return SplitReplicateArguments(*flags, needs_destination);
    };
  };
  verbs.Add("replicate", "Keep a copy of buckets in another store")
      .Footer("For the number of copies within this store, see 'ballast protection'.");
  verbs
      .Add("replicate add", "Replicate a bucket, or all, to a destination", flags, RunReplicateAdd,
           split(true))
      .Positional("BUCKET", &flags->bucket, "The source; omitted with --all", /*required=*/false)
      .Positional("DESTINATION[/BUCKET]", &flags->destination,
                  "The copy, by default of the same name; created if it is missing",
                  /*required=*/false)
      .NoEnvironment()
      .Bool("--all", &flags->all, "Every bucket, also later ones")
      .Texts("--exclude", &flags->excluded, "With --all: not this bucket; may be repeated")
      .String("--remote-prefix", &flags->remote_prefix,
              "With --all: put this before the names of the remote buckets")
      .Texts("--prefix", &flags->prefixes, "Only keys with this prefix; may be repeated")
      .Bool("--only-new", &flags->only_new, "Do not copy existing objects")
      .Bool("--permanent-deletes", &flags->permanent_deletes,
            "Also send deletions that destroy data at the destination")
      .Bool("--bind-only", &flags->bind_only,
            "Set no rule, and let PutBucketReplication use the printed ARN")
      .Footer(
          "Running it again replaces the rule; pending changes stay pending.\n"
          "Example: ballast replicate add photos offsite/photos-copy");
  verbs
      .Add("replicate remove", "Stop replicating; the destination keeps its objects", flags,
           RunReplicateRemove, split(false))
      .Positional("BUCKET", &flags->bucket, "The source; omitted with --all", /*required=*/false)
      .Positional("DESTINATION[/BUCKET]", &flags->destination, "Only this copy", /*required=*/false)
      .Bool("--all", &flags->all, "Remove the rule for all buckets")
      .Environment("")
      .Footer(
          "Pending changes are discarded; run 'ballast replicate wait' first.\n"
          "Example: ballast replicate remove photos offsite");
  verbs.Add("replicate list", "List the rules", flags, RunReplicateList)
      .Positional("BUCKET", &flags->bucket, "Only this bucket", /*required=*/false)
      .Footer("Example: ballast replicate list");
  AddSelection(
      verbs.Add("replicate status", "Show up to what time each copy is complete, and what fails",
                flags, RunReplicateStatus),
      *flags)
      .Footer("Example: ballast replicate status");
  AddSelection(
      verbs.Add("replicate wait", "Wait until all changes before this command have arrived", flags,
                RunReplicateWait),
      *flags)
      .Duration("--limit", &flags->limit, "Fail after this time; 0s: never")
      .Environment("")
      .Footer("Example: ballast replicate wait photos --limit 10m");
  AddSelection(verbs.Add("replicate verify", "Compare the listings of buckets and their copies",
                         flags, RunReplicateVerify),
               *flags)
      .NoEnvironment()
      .Bool("--read-data", &flags->read_data, "Also download every version and compare its data")
      .Bool("--repair", &flags->repair, "Send again what is missing or differs; nothing is deleted")
      .Footer(
          "Exits with 1 if keys are missing or differ, and were not repaired.\n"
          "Example: ballast replicate verify photos --repair");
  AddSelection(verbs.Add("replicate prune",
                         "Delete objects at a Ballast destination that this store no longer has",
                         flags, RunReplicatePrune),
               *flags)
      .Bool("-n,--dry-run", &flags->dry_run, "List the keys without deleting them")
      .Environment("")
      .Footer("Example: ballast replicate prune --dry-run");
  verbs
      .Add("replicate forget",
           "At a destination: stop showing a source that no longer replicates here", flags,
           RunReplicateForget)
      .Positional("SOURCE", &flags->source, "Its name or cluster id")
      .Footer("Example: ballast replicate forget node1");
  AddStandbyVerbs(verbs);
  AddRestoreCopyVerb(verbs);
  AddSwitchVerbs(verbs);
}

}  // namespace ballast::s3
