// SPDX-License-Identifier: Apache-2.0
#include "gateway/admin/replication_report.h"

#include <algorithm>
#include <cstdint>
#include <set>
#include <vector>

#include "absl/algorithm/container.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "client/admin/findings.h"
#include "common/base/byte_units.h"
#include "protos/findings.pb.h"

namespace ballast::admin {
namespace {

using v1::Finding;

// In a form that `ballast rewind --to` accepts.
std::string CompleteTimeText(uint64_t unix_ms) {
  return absl::FormatTime("%Y-%m-%dT%H:%M:%E3SZ",
                          absl::FromUnixMillis(static_cast<int64_t>(unix_ms)), absl::UTCTimeZone());
}

template <typename Progress>
std::string DescribeProgress(const Progress& progress) {
  std::string text =
      progress.has_complete_unix_ms()
          ? absl::StrCat("complete up to ", CompleteTimeText(progress.complete_unix_ms()))
          : "not complete until a first copy or a repair ends";
  if (progress.pending_keys() > 0) {
    absl::StrAppend(&text, "; ", client::Quantity(progress.pending_keys(), "key", "keys"), " and ",
                    FormatBytes(progress.pending_bytes()), " pending");
  }
  if (progress.failing_keys() > 0)
    absl::StrAppend(&text, "; ", progress.failing_keys(), " failing");
  return text;
}

// One finding of each kind, which names the worst target, so that an outage of a thousand buckets is one line.
client::Findings ReplicationFindings(const api::ReplicationStatus& status) {
  using Targets = std::vector<const api::ReplicationProgress*>;
  const uint64_t lag_ms = absl::ToInt64Milliseconds(kReplicationLagMax);
  Targets behind;
  Targets failing;
  Targets first;
  Targets limited;
  std::set<std::string> omitted;
  for (const api::ReplicationProgress& target : status.targets()) {
    if (!target.has_complete_unix_ms()) {
      first.push_back(&target);
    } else if (target.pending_keys() > 0 && target.complete_unix_ms() + lag_ms < status.unix_ms()) {
      behind.push_back(&target);
    }
    if (target.failing_keys() > 0) failing.push_back(&target);
    for (const api::CopyLimitation& limitation : target.limitations()) {
      if (!limitation.affects_objects()) continue;
      omitted.insert(limitation.feature());
      if (limited.empty() || limited.back() != &target) limited.push_back(&target);
    }
  }
  absl::c_stable_sort(
      behind, [](auto* a, auto* b) { return a->complete_unix_ms() < b->complete_unix_ms(); });
  const auto subject = [](const Targets& targets) {
    return absl::StrCat(
        "replication of ", TargetName(*targets.front()),
        targets.size() == 1 ? "" : absl::StrCat(" (and ", targets.size() - 1, " more)"));
  };
  const client::Remedy remedy{"see why", "ballast replicate status"};
  client::Findings findings;
  if (!behind.empty()) {
    findings.push_back(
        client::MakeFinding(Finding::CODE_REPLICATION_BEHIND, Finding::SEVERITY_WARNING, {},
                            absl::StrCat(subject(behind), " is complete only up to ",
                                         CompleteTimeText(behind.front()->complete_unix_ms())),
                            remedy));
  }
  if (!failing.empty()) {
    findings.push_back(
        client::MakeFinding(Finding::CODE_REPLICATION_FAILING, Finding::SEVERITY_WARNING, {},
                            absl::StrCat(subject(failing), " fails for ",
                                         client::Quantity(status.failing_keys(), "key", "keys")),
                            remedy));
  }
  for (const api::SettingsProgress& settings : status.settings()) {
    if (settings.state() != "failing") continue;
    findings.push_back(
        client::MakeFinding(Finding::CODE_REPLICATION_FAILING, Finding::SEVERITY_WARNING, {},
                            absl::StrCat("replication of ", ProgressText(settings)), remedy));
  }
  if (!limited.empty()) {
    findings.push_back(client::MakeFinding(
        Finding::CODE_COPY_LIMITED, Finding::SEVERITY_NOTICE, {},
        absl::StrCat(subject(limited), " has left out ", absl::StrJoin(omitted, ", "))));
  }
  if (!first.empty()) {
    findings.push_back(client::MakeFinding(
        Finding::CODE_REPLICATION_BEHIND, Finding::SEVERITY_NOTICE, {},
        absl::StrCat(subject(first), " has not completed its first copy or a repair")));
  }
  return findings;
}

}  // namespace

std::string ProgressText(const api::ReplicationProgress& target) {
  return absl::StrCat(target.state() == "paused" ? "paused; " : "", DescribeProgress(target));
}

std::string ProgressText(const api::ReplicationStatus& status) {
  if (status.targets().empty()) return "no replication rules";
  return absl::StrCat(client::Quantity(status.targets_size(), "target", "targets"), ": ",
                      DescribeProgress(status));
}

std::string ProgressText(const api::SettingsProgress& settings) {
  return absl::StrCat("keys and settings -> ", settings.destination(), ": ",
                      settings.state() == "unsupported"
                          ? "not sent, because it has no admin API of Ballast"
                          : settings.state(),
                      settings.error().empty() ? "" : ": ", settings.error());
}

void AddReplicationStatus(const api::ReplicationStatus& replication,
                          api::GetStatusResponse& status) {
  *status.mutable_replication() = replication;
  for (const Finding& finding : ReplicationFindings(replication)) {
    *status.add_findings() = finding;
    if (finding.has_remedy())
      status.mutable_redundancy()->add_warnings(client::FindingLine(finding));
  }
  std::stable_sort(status.mutable_findings()->begin(), status.mutable_findings()->end(),
                   [](const Finding& a, const Finding& b) { return a.severity() > b.severity(); });
}

}  // namespace ballast::admin
