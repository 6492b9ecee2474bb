// SPDX-License-Identifier: Apache-2.0
#include "tools/apply/apply_verb.h"

#include <memory>
#include <nlohmann/json.hpp>
#include <set>
#include <string>
#include <utility>

#include "absl/algorithm/container.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "common/base/printable.h"
#include "common/base/status_macros.h"
#include "gateway/s3/model/key_files.h"
#include "tools/apply/endpoint_buckets.h"
#include "tools/apply/provision.h"
#include "tools/ballast/command.h"

namespace ballast::apply {
namespace {

struct ApplyFlags {
  std::string file;
  bool dry_run = false;
  client::FlagText key_file;
};

absl::Status PrintReport(const client::Command& command, const Report& report, bool dry_run) {
  for (const std::string& warning : report.warnings) client::Note("warning: " + warning);
  nlohmann::ordered_json json = {{"dry_run", dry_run},
                                 {"changes", nlohmann::ordered_json::array()},
                                 {"unchanged", report.unchanged}};
  std::string text;
  for (const Report::Change& change : report.changes) {
    const char* const action = change.created ? "create" : "update";
    json["changes"].push_back({{"action", action},
                               {"kind", change.kind},
                               {"name", change.name},
                               {"settings", change.settings}});
    absl::StrAppend(&text, dry_run ? "would " : "", action, dry_run ? " " : "d ", change.kind, " ",
                    PrintableKey(change.name), change.settings.empty() ? "" : ": ",
                    absl::StrJoin(change.settings, ", "), "\n");
  }
  absl::StrAppend(&text, dry_run ? "dry run, nothing was changed: " : "", Summary(report), "\n");
  return client::PrintEither(command, json.dump(), text);
}

// Only the servers know whether they have a key file.
absl::Status WarnOfNewKeyRing(client::Command& command, const Report& report) {
  if (absl::c_none_of(report.changes, [](const Report::Change& change) {
        return absl::c_linear_search(change.settings, "encryption");
      }))
    return absl::OkStatus();
  ASSIGN_OR_RETURN(const auto ring, command.Call<api::KeyRing>(api::GetEncryptionRequest()));
  if (ring.master_key().source() == "sealing_key") {
    client::Note(
        "the sealing key wraps the key ring; if the servers have --encryption-key-file, see "
        "'ballast encryption rotate --help'");
  }
  return absl::OkStatus();
}

// The servers may not have this shell's key, so it only opens a ring and never creates one.
absl::StatusOr<std::string> SecretKeyOfRing(client::Command& command) {
  const std::string key = s3::KmsSecretKeyOfEnvironment().value_or("");
  if (key.empty() || command.endpoint != nullptr) return "";
  ASSIGN_OR_RETURN(const auto ring, command.Call<api::KeyRing>(api::GetEncryptionRequest()));
  return ring.has_master_key() ? key : "";
}

absl::Status ApplyFile(client::Command& command, const ApplyFlags& flags) {
  ASSIGN_OR_RETURN(const auto document,
                   ReadDocument(flags.file == "-" ? "/dev/stdin" : flags.file));
  ASSIGN_OR_RETURN(const std::string secret_key, SecretKeyOfRing(command));
  const std::unique_ptr<BucketApi> buckets =
      command.endpoint != nullptr
          ? MakeEndpointBuckets(command)
          : MakeLocalBuckets(*command.client, flags.key_file.value_or(""), secret_key);
  const AdminCall admin = [&](const admin::Message& request, admin::Message& response) {
    return command.CallInto(request, response);
  };
  ASSIGN_OR_RETURN(const Report report, Apply(*document, *buckets, admin, flags.dry_run));
  RETURN_IF_ERROR(PrintReport(command, report, flags.dry_run));
  return command.endpoint == nullptr && !flags.key_file.has_value()
             ? WarnOfNewKeyRing(command, report)
             : absl::OkStatus();
}

absl::Status RunApply(client::Command& command, const ApplyFlags& flags) {
  absl::Status status = ApplyFile(command, flags);
  if (!absl::IsInvalidArgument(status) || command.options.json) return status;
  client::Complain(absl::StrCat(status.message(), "\n"));
  return absl::InvalidArgumentError("nothing was changed");
}

}  // namespace

void AddApplyVerb(client::Verbs& verbs) {
  const auto flags = std::make_shared<ApplyFlags>();
  verbs
      .Add(
          "apply", "Create and update buckets, users, keys, policies and integrations from a file",
          [flags](client::Command& command) { return RunApply(command, *flags); },
          [flags](const std::set<std::string>&) {
            return flags->key_file == "" ? client::Misuse("--encryption-key-file must not be empty")
                                         : absl::OkStatus();
          })
      .Positional("FILE", &flags->file, "YAML or JSON; - is standard input")
      .Bool("--dry-run", &flags->dry_run, "Check the file and show the changes, but make none")
      .String("--encryption-key-file", &flags->key_file,
              "The servers' key file, if they have one; not used with --endpoint")
      .Footer(
          "It deletes nothing, and can be repeated.\n\nExample: ballast apply store.yaml "
          "--dry-run");
}

}  // namespace ballast::apply
