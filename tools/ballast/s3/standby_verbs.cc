// SPDX-License-Identifier: Apache-2.0
#include <memory>
#include <string>

#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "common/base/printable.h"
#include "common/base/status_macros.h"
#include "protos/admin_standby.pb.h"
#include "tools/ballast/command.h"
#include "tools/ballast/s3/verbs.h"
#include "tools/ballast/verbs.h"

namespace ballast::s3 {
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
      .Add("replicate promote", "At a copy: put the source's keys and bucket settings in force",
           [dry_run](client::Command& command) { return RunPromote(command, *dry_run); })
      .Bool("--dry-run", dry_run.get(), "Only list the changes")
      .Environment("")
      .Footer("Example: ballast replicate promote --dry-run");
  verbs
      .Add("replicate demote", "Let another store replace this store's users, keys and policies",
           RunDemote)
      .Footer("Example: ballast replicate demote");
}

}  // namespace ballast::s3
