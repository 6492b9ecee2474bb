// SPDX-License-Identifier: Apache-2.0
#include "client/cli/purge_all.h"

#include <set>
#include <string>
#include <utility>

#include "absl/strings/str_cat.h"
#include "client/cli/check_text.h"
#include "client/cli/server_lookup.h"
#include "common/base/status_macros.h"
#include "common/types/error.h"

namespace ballast::client {
namespace {

constexpr absl::Duration kPurgePause = absl::Milliseconds(500);
constexpr int kPurgeIdleRoundsMax = 120;

struct PurgeRound {
  uint64_t replicas = 0;
  uint64_t handle_sum = 0;  // shows progress while fsck truncates its findings
  uint64_t shards_unsettled = 0;
  friend bool operator==(const PurgeRound&, const PurgeRound&) = default;
};

// A master accepts a limited number of deletes at a time, so one round may not be enough.
absl::StatusOr<PurgeRound> RunPurgeRound(Command& command, const std::set<std::string>& servers) {
  MaintenanceClient& maintenance = command.client->maintenance();
  PurgeRound round;
  absl::Status failure;
  const auto purge = [&](const v1::FsckResponse& page) {
    round.shards_unsettled += page.shards_unsettled();
    for (const v1::FsckResponse::Finding& finding : page.findings()) {
      if (!failure.ok() || finding.kind() != v1::FsckResponse::Finding::KIND_QUARANTINED ||
          (!servers.empty() && !servers.contains(finding.server_id()))) {
        continue;
      }
      ++round.replicas;
      round.handle_sum += finding.handle();
      const absl::Status status =
          maintenance.PurgeQuarantined(finding.handle(), finding.server_id(), command.control());
      if (ReasonOf(status) != v1::REASON_CHUNK_NOT_FOUND) failure = status;
    }
  };
  RETURN_IF_ERROR(
      maintenance.Fsck(MaintenanceClient::FsckDepth::kMetadata, purge, command.control()).status());
  RETURN_IF_ERROR(ExplainRefusedPurge(failure));
  return round;
}

}  // namespace

absl::Status PurgeAllQuarantined(Command& command, const v1::Registry& registry) {
  std::set<std::string> servers;
  for (const std::string& name : command.options.servers) {
    ASSIGN_OR_RETURN(const v1::RegisteredServer server, LookUpServer(command, registry, name));
    servers.insert(server.server_id());
  }
  PurgeRound previous;
  for (int idle = 0; idle < kPurgeIdleRoundsMax;) {
    ASSIGN_OR_RETURN(const PurgeRound round, RunPurgeRound(command, servers));
    if (round == PurgeRound())
      return PrintEither(command, "{}", "no quarantined replicas remain\n");
    idle = std::exchange(previous, round) == round ? idle + 1 : 0;
    if (command.cancel.WaitFor(kPurgePause)) return absl::CancelledError("cancelled");
  }
  return absl::UnavailableError(
      absl::StrCat("the purge is unfinished, with ", previous.replicas,
                   " left in quarantine; 'ballast status' shows which disks do not respond"));
}

}  // namespace ballast::client
