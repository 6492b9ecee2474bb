// SPDX-License-Identifier: Apache-2.0
#include <cstdint>
#include <memory>
#include <string>

#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "admin/message_json.h"
#include "catalog/objects/object_facts.h"
#include "common/base/printable.h"
#include "common/base/status_macros.h"
#include "common/cli/command_line.h"
#include "programs/ballast/command.h"
#include "programs/ballast/s3/flag_file.h"
#include "programs/ballast/s3/verbs.h"
#include "programs/ballast/verbs.h"
#include "protos/admin_standby.pb.h"
#include "protos/admin_switch.pb.h"

namespace ballast::s3 {
namespace {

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
      .Bool("--dry-run", &flags.dry_run, "Only check, and list the steps")
      .Bool("--cancel", &flags.cancel, "End an unfinished run; writes stay where they were");
}

}  // namespace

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
      .Bool("--dry-run", &flags->dry_run, "Only check, and list the changes")
      .Footer("If it is interrupted, run it again.\nExample: ballast replicate takeover --dry-run");
  AddSwitchFlags(verbs.Add("replicate return",
                           "At the original source: move the writes back from the standby", back),
                 *flags)
      .Footer(
          "If it is interrupted, run it again.\nExample: ballast replicate return --key ID "
          "--secret-file FILE");
}

namespace {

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
  return client::PrintEither(command, response, text);
}

absl::Status RunDemote(client::Command& command) {
  ASSIGN_OR_RETURN(const auto response,
                   command.Call<api::DemoteCopyResponse>(api::DemoteCopyRequest()));
  return client::PrintEither(command, response,
                             "demoted: keys and bucket settings stay in force until another store "
                             "replicates to this one with --all\n");
}

}  // namespace

void AddStandbyVerbs(client::Verbs& verbs) {
  const auto dry_run = std::make_shared<bool>(false);
  verbs
      .Add("replicate promote",
           "At a standby: activate the source's access keys and bucket settings",
           WithFlags(RunPromote, dry_run))
      .Bool("--dry-run", dry_run.get(), "Only list the changes")
      .Environment("")
      .Footer("Example: ballast replicate promote --dry-run");
  verbs
      .Add("replicate demote", "Let another store replace this store's users, keys and policies",
           RunDemote)
      .Footer("Example: ballast replicate demote");
}

}  // namespace ballast::s3
