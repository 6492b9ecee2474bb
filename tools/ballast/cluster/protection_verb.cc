// SPDX-License-Identifier: Apache-2.0
// The subcommand `protection`.
#include <memory>

#include <algorithm>
#include <set>
#include <string>
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "client/admin/protection.h"
#include "common/base/status_macros.h"
#include "common/types/erasure_profile.h"
#include "gateway/admin/request_checks.h"
#include "protos/admin_cluster.pb.h"
#include "tools/ballast/command.h"
#include "tools/ballast/output/protection_text.h"
#include "tools/ballast/verbs.h"

namespace ballast::client {
namespace {

constexpr int kPollsPerProgressNote = 20;

struct ProtectionFlags {
  std::string bucket;
  FlagText survive;
  FlagText erasure;
  bool inherit = false;
  bool wait = false;

  bool sets() const { return survive.has_value() || erasure.has_value(); }
};

absl::StatusOr<api::SetProtectionRequest> RequestOf(const ProtectionFlags& flags) {
  api::SetProtectionRequest request;
  if (!flags.bucket.empty()) request.set_bucket(flags.bucket);
  if (flags.erasure.has_value()) request.set_erasure(*flags.erasure);
  if (flags.survive.has_value()) {
    ASSIGN_OR_RETURN(const uint64_t count, ParseCount("--survive", *flags.survive));
    request.set_survive(std::min<uint64_t>(count, UINT32_MAX));
  }
  request.set_inherit(flags.inherit);
  return request;
}

absl::Status CheckProtection(const ProtectionFlags& flags, const std::set<std::string>& given) {
  if (given.contains("BUCKET") && flags.bucket.empty()) return Misuse("BUCKET is empty");
  ASSIGN_OR_RETURN(const api::SetProtectionRequest request, RequestOf(flags));
  return flags.sets() || flags.inherit ? admin::CheckProtectionRequest(request) : absl::OkStatus();
}

absl::StatusOr<api::ProtectionReport> GetOrSetProtection(Command& command,
                                                         const ProtectionFlags& flags) {
  if (!flags.sets() && !flags.inherit) {
    api::GetProtectionRequest request;
    request.set_bucket(flags.bucket);
    return command.Call<api::ProtectionReport>(request);
  }
  ASSIGN_OR_RETURN(const api::SetProtectionRequest request, RequestOf(flags));
  return command.Call<api::ProtectionReport>(request);
}

// The settings do not record who chose the number of copies. Only a profile K+M limits it.
bool RisesWithMachines(const ProtectionFlags& flags) {
  return flags.bucket.empty() && (flags.survive == "0" || flags.survive == "1") &&
         !ErasureProfile::Parse(flags.erasure.value_or("")).has_value();
}

absl::Status RunProtection(Command& command, const ProtectionFlags& flags) {
  ASSIGN_OR_RETURN(api::ProtectionReport report, GetOrSetProtection(command, flags));
  if (!command.options.quiet && !command.options.json && flags.survive == "0") {
    Note(
        "with --survive 0, data is lost with any disk, and 'ballast machine may-stop' refuses a "
        "machine that holds some of it");
  }
  if (!command.options.quiet && !command.options.json && RisesWithMachines(flags)) {
    Note(
        "as machines join, ballastd raises this to 1 with two machines and to 2 with three or "
        "more, unless it runs with --replicas");
  }
  if (flags.wait) {
    int polls = 0;
    const absl::Status ended = command.Follow<api::ProtectionReport>(
        api::WatchProtectionRequest(), [&](const api::ProtectionReport& latest) {
          report = latest;
          const std::string progress = ConversionText(report.state());
          if (polls++ % kPollsPerProgressNote == 0 && !progress.empty() && command.notes_wanted())
            Note(progress);
          return absl::OkStatus();
        });
    if (absl::IsCancelled(ended))
      return absl::CancelledError("stopped waiting; the conversion continues");
    RETURN_IF_ERROR(ended);
  }
  return PrintEither(command, report, ProtectionText({report.settings(), report.state()}));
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
              "Lost disks to survive, 0 to 4; without --erasure, the setting becomes auto unless "
              "it is compact and that gives this number")
      .Environment("")
      .String("--erasure", &flags->erasure,
              "compact (survive as many machines as the metadata), auto (as many as replicas "
              "would), off (replicas), or K+M such as 4+2")
      .Environment("")
      .Bool("--inherit", &flags->inherit, "Let the bucket follow the default again")
      .Environment("")
      .Bool("--wait", &flags->wait, "Wait until stored data has been converted")
      .Footer(
          "Stored data is converted in the background. Objects with a requested "
          "number of replicas stay replicated. Example: ballast protection --survive 2");
}

}  // namespace ballast::client
