// SPDX-License-Identifier: Apache-2.0
#include "client/health/findings.h"

#include <algorithm>
#include <array>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "client/admin/disk_states.h"
#include "client/admin/member_status.h"
#include "client/master/retry_loop.h"
#include "common/base/printable.h"
#include "common/types/chunks/stripe.h"
#include "common/types/error.h"
#include "protos/errors.pb.h"

namespace ballast::client {

v1::Finding MakeFinding(v1::Finding::Code code, v1::Finding::Severity severity,
                        const Subject& subject, absl::string_view text, const Remedy& remedy) {
  v1::Finding finding;
  finding.set_code(code);
  finding.set_severity(severity);
  finding.set_text(PrintableText(text));
  finding.mutable_subject()->set_kind(subject.kind);
  finding.mutable_subject()->set_name(PrintableText(subject.name));
  finding.mutable_subject()->set_server_id(subject.server_id);
  finding.mutable_subject()->set_address(PrintableText(subject.address));
  if (!remedy.text.empty()) {
    finding.mutable_remedy()->set_text(PrintableText(remedy.text));
    finding.mutable_remedy()->set_command(PrintableText(remedy.command));
    finding.mutable_remedy()->set_destructive(remedy.destructive);
  }
  return finding;
}

std::string FindingLine(const v1::Finding& finding) {
  const v1::Finding::Remedy& remedy = finding.remedy();
  return absl::StrCat(finding.text(), remedy.text().empty() ? "" : "; ", remedy.text(),
                      remedy.command().empty() ? "" : ": ", remedy.command());
}

v1::Finding::Severity WorstSeverity(const Findings& findings) {
  v1::Finding::Severity worst = v1::Finding::SEVERITY_UNSPECIFIED;
  for (const v1::Finding& finding : findings) worst = std::max(worst, finding.severity());
  return worst;
}

std::string Quantity(uint64_t count, absl::string_view one, absl::string_view many) {
  return absl::StrCat(count, " ", count == 1 ? one : many);
}

namespace {

struct CopyWording {
  const char* standing_prefix;
  bool healthy;
  const char* text;
};

constexpr std::array kCopyWordings = {
    CopyWording{"counts, verified", true, "ok, verified"},
    CopyWording{"counts, not verified", true, "ok"},
    CopyWording{"just written", true, "ok, just written"},
    CopyWording{"counts, though", false, "does not respond"},
    CopyWording{"being trimmed", false, "no longer needed; will be deleted"},
    CopyWording{"damaged", false, "damaged; never served"},
    CopyWording{"missing", false, "missing"},
    CopyWording{"not confirmed", false, "waiting for the disk to report"},
    CopyWording{"on a server that was not heard", false, "waiting for the disk to report"},
    CopyWording{"on a server whose disk has failed", false, "the disk has failed"},
    CopyWording{"on a dead server", false, "does not respond"},
    CopyWording{"does not count", false, "unavailable"},
};

}  // namespace

absl::string_view LivenessName(v1::Liveness liveness) {
  switch (liveness) {
    case v1::LIVENESS_ALIVE:
      return "alive";
    case v1::LIVENESS_SUSPECT:
      return "suspect";
    case v1::LIVENESS_DEAD:
      return "dead";
    default:
      return "unknown";
  }
}

absl::string_view StateName(v1::ServerState state) {
  switch (state) {
    case v1::SERVER_STATE_ACTIVE:
      return "active";
    case v1::SERVER_STATE_DRAINING:
      return "draining";
    case v1::SERVER_STATE_REMOVED:
      return "removed";
    default:
      return "unknown";
  }
}

std::vector<ServerView> JoinServers(const ClusterStatus& status, bool with_removed) {
  auto by_id = ReportedServers(status);
  std::vector<ServerView> views;
  for (const v1::RegisteredServer& registered : status.registry.servers()) {
    if (registered.state() == v1::SERVER_STATE_REMOVED && !with_removed) {
      continue;
    }
    views.push_back({&registered, by_id[registered.server_id()]});
  }
  return views;
}

bool SomeAnswer(absl::Span<const ControllerStatus> controllers) {
  return std::ranges::any_of(controllers, [](const auto& one) { return one.status.ok(); });
}

absl::Status CheckServing(const ClusterStatus& status) {
  for (const absl::Span<const MemberStatus> group : ByGroup(status.members)) {
    if (LeaderOf(group) == nullptr) {
      std::vector<std::string> silent;
      for (const MemberStatus& member : group) {
        if (!member.status.ok()) {
          silent.push_back(member.address);
        }
      }
      return absl::UnavailableError(
          absl::StrCat("group ", group.front().group,
                       " has no leader: its objects can be neither read nor written",
                       silent.empty() ? "" : "; no response from ", absl::StrJoin(silent, ", ")));
    }
  }
  if (status.controller.ok()) {
    return absl::OkStatus();
  }
  return Annotate(status.controller, SomeAnswer(status.controllers)
                                         ? "the shard controllers have no leader: "
                                         : "no shard controller responds: ");
}

CopyState StateOfCopy(const std::string& standing) {
  for (const CopyWording& wording : kCopyWordings) {
    if (absl::StartsWith(standing, wording.standing_prefix)) return {wording.healthy, wording.text};
  }
  return {false, PrintableText(standing)};
}

absl::Status ExplainRefusedPurge(const absl::Status& status) {
  if (ReasonOf(status) != v1::REASON_UNSAFE_CHANGE) return status;
  if (MentionsParitySearch(status.message())) {
    return MakeError(v1::REASON_UNSAFE_CHANGE,
                     absl::StrCat("the purge was refused: ", status.message()));
  }
  return MakeError(v1::REASON_UNSAFE_CHANGE,
                   absl::StrCat("the purge was refused: ", status.message(),
                                "; 'ballast fsck' lists the objects that cannot be read: bring "
                                "back their disks, restore a newer backup, or delete them first"));
}

}  // namespace ballast::client
