// SPDX-License-Identifier: Apache-2.0
// The subcommand `protection`.
#include <memory>

#include "absl/algorithm/container.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "client/admin/protection.h"
#include "client/cli/command.h"
#include "client/cli/protection_text.h"
#include "client/cli/s3_names.h"
#include "client/cli/verbs.h"
#include "common/base/printable.h"
#include "common/base/status_macros.h"
#include "common/rpc/shardctl_client.h"
#include "common/types/erasure_profile.h"
#include "common/types/profile_choice.h"

namespace ballast::client {
namespace {

constexpr absl::Duration kConversionPoll = absl::Milliseconds(250);
constexpr int kPollsPerProgressNote = 20;

struct ProtectionFlags {
  std::string bucket;
  FlagText survive;
  FlagText erasure;
  bool inherit = false;
  bool wait = false;

  bool sets() const { return survive.has_value() || erasure.has_value(); }
};

absl::StatusOr<v1::UpdateSettingsRequest> UpdateOf(const ProtectionFlags& flags,
                                                   const v1::Settings& now) {
  const bool stays_compact = flags.bucket.empty() && !now.protections().empty() &&
                             now.protections(0).mode() == v1::ERASURE_MODE_COMPACT;
  ASSIGN_OR_RETURN(v1::Protection protection,
                   ParseErasure(flags.erasure.value_or(stays_compact ? "compact" : "auto")));
  protection.set_bucket(flags.bucket);
  std::optional<uint32_t> failures;
  if (flags.survive.has_value()) {
    ASSIGN_OR_RETURN(const uint64_t count, ParseCount("--survive", *flags.survive));
    failures = static_cast<uint32_t>(std::min<uint64_t>(count, kReplicasMax));
  }
  return PlanProtection(now, std::move(protection), failures);
}

absl::Status CheckProtection(const ProtectionFlags& flags, const std::set<std::string>& given) {
  if (given.contains("BUCKET") && flags.bucket.empty()) return Misuse("BUCKET is empty");
  if (flags.inherit && (flags.bucket.empty() || flags.sets())) {
    return Misuse("--inherit needs a bucket, and excludes --survive and --erasure");
  }
  v1::Settings any;
  any.set_default_replicas(1);
  const absl::Status status = flags.sets() ? UpdateOf(flags, any).status() : absl::OkStatus();
  return status.ok() ? status : Misuse(status.message());
}

// A profile that does not fit must not silently become more replicas than there are now.
absl::Status CheckFit(const v1::Protection& protection, const v1::Registry& registry) {
  const ErasureProfile profile = ErasureProfile::Of(protection);
  const auto disks = absl::c_count_if(registry.servers(), [](const v1::RegisteredServer& server) {
    return server.state() != v1::SERVER_STATE_REMOVED;
  });
  if (protection.mode() != v1::ERASURE_MODE_FIXED || profile.fragments() <= disks ||
      profile.parity < registry.settings().default_replicas()) {
    return absl::OkStatus();
  }
  return absl::FailedPreconditionError(
      absl::StrCat(profile.ToString(), " needs ", profile.fragments(), " disks, and there are ",
                   disks, "; add disks first, or add --survive ", profile.parity, " to keep up to ",
                   profile.parity + 1, " replicas until then"));
}

// Only a warning, because disks may be about to be added.
void WarnOfTooFewDisks(uint32_t failures, const v1::Registry& registry) {
  const auto disks = static_cast<uint32_t>(
      absl::c_count_if(registry.servers(), [](const v1::RegisteredServer& server) {
        return server.state() == v1::SERVER_STATE_ACTIVE;
      }));
  if (disks > failures) return;
  Note(absl::StrCat("warning: that needs ", failures + 1, " disks, and the store has ", disks,
                    disks < failures ? absl::StrCat("; until it has ", failures,
                                                    ", writes of more than a few KiB can fail")
                                     : "",
                    "; add disks with 'ballast disk add'"));
}

absl::Status ChangeProtection(Command& command, const ProtectionFlags& flags) {
  v1::UpdateSettingsRequest request;
  if (flags.inherit) {
    request.set_remove_protection(flags.bucket);
  } else {
    ASSIGN_OR_RETURN(const auto known, command.client->controller().Watch(v1::WatchRequest()));
    ASSIGN_OR_RETURN(request, UpdateOf(flags, known.registry().settings()));
    if (!flags.survive.has_value())
      RETURN_IF_ERROR(CheckFit(request.set_protection(), known.registry()));
    if (uint32_t failures = 0; absl::SimpleAtoi(flags.survive.value_or(""), &failures)) {
      WarnOfTooFewDisks(failures, known.registry());
    }
  }
  return UpdateProtection(*command.client, request);
}

// Only a warning: the rule also covers keys "NAME/..." that are written without S3.
void WarnOfMissingBucket(Command& command, const ProtectionFlags& flags) {
  if (flags.bucket.empty() || flags.inherit || !IsMissingBucket(command, flags.bucket)) return;
  Note(absl::StrCat("warning: there is no bucket '", flags.bucket, "'",
                    flags.sets() ? absl::StrCat("; the rule applies once it is created. To remove "
                                                "the rule, run: ballast protection ",
                                                ShellWord(flags.bucket), " --inherit")
                                 : ""));
}

absl::Status RunProtection(Command& command, const ProtectionFlags& flags) {
  if (flags.sets() || flags.inherit) {
    RETURN_IF_ERROR(ChangeProtection(command, flags));
    if (!command.options.quiet && !command.options.json && flags.survive == "0") {
      Note("with --survive 0, data is lost with any disk");
    }
  }
  WarnOfMissingBucket(command, flags);
  // Objects whose number of replicas is still changing show up as work a moment later.
  constexpr int kIdlePollsNeeded = 3;
  for (int polls = 0, idle = 0;; ++polls) {
    ASSIGN_OR_RETURN(const ProtectionStatus status,
                     GetProtection(*command.client, &command.cancel));
    idle = status.state.converting() ? 0 : idle + 1;
    if (!flags.wait || idle == kIdlePollsNeeded) {
      return PrintEither(command, ProtectionJson(status), ProtectionText(status));
    }
    const std::string progress = ConversionText(status.state);
    if (polls % kPollsPerProgressNote == 0 && !progress.empty() && command.notes_wanted())
      Note(progress);
    if (command.cancel.WaitFor(kConversionPoll)) {
      return absl::CancelledError("stopped waiting; the conversion continues");
    }
  }
}

}  // namespace

void AddProtectionVerb(Verbs& verbs) {
  const auto flags = std::make_shared<ProtectionFlags>();
  verbs
      .Add(
          "protection", "Show or change how many failures data survives, and its erasure coding",
          [flags](Command& command) { return RunProtection(command, *flags); },
          [flags](const std::set<std::string>& given) { return CheckProtection(*flags, given); })
      .Positional("BUCKET", &flags->bucket, "Change this bucket instead of the default", false)
      .String("--survive", &flags->survive,
              "Lost disks or machines to survive, 0 to 4; a compact default stays so, anything "
              "else becomes --erasure auto")
      .Environment("")
      .String("--erasure", &flags->erasure,
              "compact (survive what the metadata does), auto (survive what replicas would), off "
              "(replicas), or K+M such as 4+2")
      .Environment("")
      .Bool("--inherit", &flags->inherit, "Let the bucket follow the default again")
      .Environment("")
      .Bool("--wait", &flags->wait, "Wait until stored data has been converted")
      .Footer(
          "Stored data is converted in the background. Chunks under 1 MiB, and objects with a "
          "requested "
          "number of replicas, stay replicated. Example: ballast protection --survive 2");
}

}  // namespace ballast::client
