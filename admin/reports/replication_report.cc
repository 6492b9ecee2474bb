// SPDX-License-Identifier: Apache-2.0
#include "admin/reports/replication_report.h"

#include <cstdint>
#include <set>

#include "absl/algorithm/container.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "admin/views.h"
#include "catalog/config/integration_rules.h"
#include "catalog/objects/object_facts.h"
#include "common/base/byte_units.h"
#include "protos/findings.pb.h"

namespace ballast::admin {
namespace {

using v1::Finding;

bool CopyDiffers(const api::ReplicationProgress& target) {
  return target.state() == "differs" || target.check().differing_keys() > 0;
}

template <typename Progress>
std::string DescribeProgress(const Progress& progress, bool differs) {
  std::string text = progress.has_complete_unix_ms()
                         ? absl::StrCat("complete up to ", s3::XmlDate(progress.complete_unix_ms()))
                     : differs ? "not complete, because the copy differs or awaits a check"
                     : progress.failing_keys() > 0
                         ? "not complete while keys fail"
                         : "not complete until a first copy or a repair ends";
  if (progress.pending_keys() > 0) {
    absl::StrAppend(&text, "; ", client::Quantity(progress.pending_keys(), "key", "keys"), " and ",
                    FormatBytes(progress.pending_bytes()), " pending");
  }
  if (progress.failing_keys() > 0)
    absl::StrAppend(&text, "; ", progress.failing_keys(), " failing");
  return text;
}

std::string CopySourceText(const api::CopySource& source) {
  return absl::StrCat(
      source.bucket().empty() ? "all buckets" : source.bucket(), " <- ", source.name(),
      source.bucket().empty() ? "" : "/", source.source_bucket(), ": ",
      source.has_complete_unix_ms() ? "complete up to " + s3::XmlDate(source.complete_unix_ms())
                                    : "not complete",
      source.partial() ? "; its rules leave out some objects" : "",
      source.state() == "ended" ? "; its rule was removed" : "",
      source.state() == "silent" ? "; no report since " + s3::XmlDate(source.reported_unix_ms())
                                 : "");
}

// One for each store.
void AddSilentSources(const api::ReplicationStatus& status, client::Findings& findings) {
  std::set<std::string> seen;
  for (const api::CopySource& source : status.sources()) {
    if (source.state() != "silent" || !seen.insert(source.cluster_id()).second) continue;
    findings.push_back(client::MakeFinding(
        Finding::CODE_SOURCE_SILENT, Finding::SEVERITY_WARNING, {},
        "the source of this copy is silent: " + CopySourceText(source),
        source.bucket().empty()
            ? client::Remedy{"check the source; if it is lost, take over",
                             "ballast replicate takeover --dry-run"}
            : client::Remedy{"check the source; if it no longer replicates here, forget it",
                             "ballast replicate forget " + source.cluster_id()}));
  }
}

constexpr uint64_t kCheckFailuresMin = 3;  // for a finding

// Empty for none.
std::string KeysText(uint64_t count, const char* what) {
  return count == 0 ? "" : absl::StrCat(client::Quantity(count, "key", "keys"), " ", what);
}

std::string DifferingText(const api::CopyCheck& check) {
  return KeysText(check.differing_keys(), "missing or different, and not repaired");
}

std::string RepairedText(const api::CopyCheck& check) {
  return check.lost_bucket() ? "the remote bucket was gone, so the copy started again"
                             : KeysText(check.repaired_keys(), "lost or damaged, and sent again");
}

std::string ExpiredText(const api::CopyCheck& check) {
  return KeysText(check.expired_keys(), "removed by the destination's lifecycle rules");
}

std::string CheckFailureText(const api::CopyCheck& check) {
  return check.failures() < kCheckFailuresMin ? "" : "it keeps failing: " + check.error();
}

// At most one of each kind, however many targets it concerns.
client::Findings CheckFindings(const api::ReplicationStatus& status) {
  client::Findings findings;
  const auto add = [&](std::string (*text)(const api::CopyCheck&), v1::Finding::Code code,
                       const client::Remedy& remedy) {
    const auto applies = [text](const auto& target) { return !text(target.check()).empty(); };
    const auto count = absl::c_count_if(status.targets(), applies);
    if (count == 0) return;
    const api::ReplicationProgress& first = *absl::c_find_if(status.targets(), applies);
    findings.push_back(client::MakeFinding(
        code, remedy.text.empty() ? v1::Finding::SEVERITY_NOTICE : v1::Finding::SEVERITY_WARNING,
        {},
        absl::StrCat("check of ", TargetName(first),
                     count == 1 ? "" : absl::StrCat(" (and ", count - 1, " more)"), ": ",
                     text(first.check())),
        remedy));
  };
  add(DifferingText, v1::Finding::CODE_COPY_DIFFERS,
      {"see why, and run it again after the fix", "ballast replicate verify --repair"});
  add(RepairedText, v1::Finding::CODE_COPY_DIFFERS,
      {"look for the cause at the destination; the next clean check ends this warning",
       "ballast replicate verify"});
  add(CheckFailureText, v1::Finding::CODE_REPLICATION_FAILING,
      {"fix the destination, then run", "ballast replicate verify"});
  add(ExpiredText, v1::Finding::CODE_COPY_LIMITED, {});
  return findings;
}

// One finding of each kind, which names the worst target, so that an outage of a thousand buckets is one line.
client::Findings ReplicationFindings(const api::ReplicationStatus& status) {
  using Targets = std::vector<const api::ReplicationProgress*>;
  const uint64_t lag_ms = absl::ToInt64Milliseconds(kReplicationLagMax);
  Targets behind;
  Targets failing;
  Targets first;
  Targets lost;
  Targets unreachable;
  Targets limited;
  std::set<std::string> omitted;
  for (const api::ReplicationProgress& target : status.targets()) {
    if (!target.has_complete_unix_ms()) {
      if (target.check().differing_keys() == 0)
        (CopyDiffers(target) ? lost : first).push_back(&target);
    } else if (target.pending_keys() > 0 && target.complete_unix_ms() + lag_ms < status.unix_ms()) {
      behind.push_back(&target);
    }
    if (!target.destination_error().empty()) unreachable.push_back(&target);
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
  client::Findings findings = CheckFindings(status);
  const auto warn = [&](Finding::Code code, const std::string& text, const client::Remedy& advice) {
    findings.push_back(client::MakeFinding(code, Finding::SEVERITY_WARNING, {}, text, advice));
  };
  const auto note = [&](Finding::Code code, const std::string& text) {
    findings.push_back(client::MakeFinding(code, Finding::SEVERITY_NOTICE, {}, text));
  };
  AddSilentSources(status, findings);
  if (!lost.empty()) {
    warn(Finding::CODE_COPY_DIFFERS,
         absl::StrCat(
             subject(lost),
             ": the destination has lost its bucket or its key, or this store was restored"),
         {"repair the destination if necessary; the next check compares it, and so does",
          "ballast replicate verify"});
  }
  if (!unreachable.empty()) {
    warn(Finding::CODE_REPLICATION_FAILING,
         absl::StrCat(subject(unreachable), ": ", unreachable.front()->destination_error()),
         remedy);
  }
  if (!behind.empty()) {
    warn(Finding::CODE_REPLICATION_BEHIND,
         absl::StrCat(subject(behind), " is complete only up to ",
                      s3::XmlDate(behind.front()->complete_unix_ms())),
         remedy);
  }
  if (!failing.empty()) {
    warn(Finding::CODE_REPLICATION_FAILING,
         absl::StrCat(subject(failing), " fails for ",
                      client::Quantity(status.failing_keys(), "key", "keys")),
         remedy);
  }
  for (const api::SettingsProgress& settings : status.settings()) {
    for (const std::string& warning : settings.warnings()) {
      if (!absl::StrContains(warning, s3::config::kLacksIntegrations)) continue;
      note(Finding::CODE_COPY_LIMITED, settings.destination() + ": " + warning);
    }
    if (settings.description_state() == "unsupported") {
      note(Finding::CODE_COPY_LIMITED,
           absl::StrCat("'ballast replicate restore' cannot use the copy at ",
                        settings.destination(), ": ", settings.description_error()));
    }
    if (settings.state() != "failing" && settings.description_state() != "failing") continue;
    warn(Finding::CODE_REPLICATION_FAILING, absl::StrCat("replication of ", ProgressText(settings)),
         remedy);
  }
  if (!limited.empty()) {
    note(Finding::CODE_COPY_LIMITED,
         absl::StrCat(subject(limited), " has left out ", absl::StrJoin(omitted, ", ")));
  }
  if (!first.empty()) {
    note(Finding::CODE_REPLICATION_BEHIND,
         absl::StrCat(subject(first), " has not completed its first copy or a repair"));
  }
  return findings;
}

}  // namespace

std::string ProgressText(const api::ReplicationProgress& target) {
  return absl::StrCat(target.state() == "paused" ? "paused; " : "",
                      DescribeProgress(target, CopyDiffers(target)));
}

std::string ProgressText(const api::ReplicationStatus& status) {
  if (status.targets().empty()) return "no replication rules";
  return absl::StrCat(client::Quantity(status.targets_size(), "target", "targets"), ": ",
                      DescribeProgress(status, absl::c_any_of(status.targets(), CopyDiffers)));
}

std::string ProgressText(const api::SettingsProgress& settings) {
  std::string text = absl::StrCat("keys and settings -> ", settings.destination(), ": ",
                                  settings.state() == "unsupported"
                                      ? "no standby, because it has no admin API of Ballast"
                                      : settings.state(),
                                  settings.error().empty() ? "" : ": ", settings.error());
  if (settings.description_state() == "complete") {
    absl::StrAppend(&text, "; restorable up to ", s3::XmlDate(settings.description_unix_ms()));
  } else if (!settings.description_state().empty()) {
    absl::StrAppend(&text, "; the description for a restore is ", settings.description_state(),
                    settings.description_error().empty() ? "" : ": ", settings.description_error());
  }
  return text;
}

std::vector<std::string> CopyLines(const api::ReplicationStatus& status) {
  std::vector<std::string> lines;
  lines.reserve(status.sources().size() + 1);
  for (const api::CopySource& source : status.sources()) lines.push_back(CopySourceText(source));
  if (status.retained_objects() > 0) {
    lines.push_back(
        absl::StrCat("retains ", client::Quantity(status.retained_objects(), "object", "objects"),
                     " (", FormatBytes(status.retained_bytes()), ") deleted at the source"));
  }
  return lines;
}

void AddReplicationStatus(const api::ReplicationStatus& replication,
                          api::GetStatusResponse& status) {
  *status.mutable_replication() = replication;
  for (const Finding& finding : ReplicationFindings(replication)) {
    *status.add_findings() = finding;
    if (finding.has_remedy())
      status.mutable_redundancy()->add_warnings(client::FindingLine(finding));
  }
  SortFindings(status);
}

std::string CheckText(const api::CopyCheck& check) {
  std::string text = "not finished yet";
  if (check.finished_unix_ms() != 0) {
    const absl::Time time = absl::FromUnixMillis(static_cast<int64_t>(check.finished_unix_ms()));
    text = absl::StrCat(absl::FormatTime("%Y-%m-%dT%H:%M:%SZ", time, absl::UTCTimeZone()), ": ",
                        client::Quantity(check.keys(), "key", "keys"), " compared, ",
                        FormatBytes(check.read_bytes()), " read");
  }
  for (const std::string& part :
       {DifferingText(check), RepairedText(check), ExpiredText(check),
        KeysText(check.unread_keys(),
                 "could not be read (if archived, thaw them before a restore)"),
        KeysText(check.running_keys(), "compared in the running pass")}) {
    if (!part.empty()) absl::StrAppend(&text, "; ", part);
  }
  if (!check.error().empty()) absl::StrAppend(&text, "; the last attempt failed: ", check.error());
  return text;
}

}  // namespace ballast::admin
