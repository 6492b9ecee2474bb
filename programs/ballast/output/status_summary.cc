// SPDX-License-Identifier: Apache-2.0
#include "programs/ballast/output/status_summary.h"

#include <algorithm>
#include <cstdint>
#include <map>
#include <set>
#include <tuple>
#include <utility>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "absl/strings/str_join.h"
#include "absl/strings/strip.h"
#include "admin/reports/replication_report.h"
#include "admin/views.h"
#include "client/admin/server_names.h"
#include "client/health/findings.h"
#include "common/base/byte_units.h"
#include "common/base/printable.h"
#include "programs/ballast/output/text_output.h"

namespace ballast::client {
namespace {

constexpr size_t kFindingLinesMax = 5;

// These follow from how the store was set up, and can stay for years.
bool IsStandingAdvice(const v1::Finding& finding) {
  switch (finding.code()) {
    case v1::Finding::CODE_NOT_REDUNDANT:
    case v1::Finding::CODE_TWO_MACHINES:
    case v1::Finding::CODE_SPACE_SAVINGS:
    case v1::Finding::CODE_BACKUPS_ON_DATA_DISKS:
    case v1::Finding::CODE_SEALING_KEY_NOT_COPIED:
      return finding.severity() <= v1::Finding::SEVERITY_NOTICE;
    default:
      return false;
  }
}

// A cause has a remedy, and its consequences have none.
bool IsMoreUrgent(const v1::Finding& a, const v1::Finding& b) {
  const auto urgency = [](const v1::Finding& finding) {
    return std::tuple(finding.severity(), !IsStandingAdvice(finding), finding.has_remedy());
  };
  return urgency(a) > urgency(b);
}

// It starts with capitals exactly if --check fails.
std::string VerdictLine(const Findings& findings, const std::string& headline) {
  const v1::Finding::Severity worst = WorstSeverity(findings);
  const absl::string_view reason = absl::StripPrefix(headline, "redundancy unknown: ");
  if (worst >= v1::Finding::SEVERITY_CRITICAL) {
    return absl::StrCat("FAILING", headline.starts_with("survives") ? ", but " : ": ", reason);
  }
  if (worst == v1::Finding::SEVERITY_DEGRADED) return "DEGRADED: " + headline;
  if (worst == v1::Finding::SEVERITY_UNKNOWN) return absl::StrCat("UNKNOWN: ", reason);
  if (worst == v1::Finding::SEVERITY_WARNING) {
    // A warning leaves the redundancy as configured, so the headline is not its reason.
    return absl::StrCat("needs attention: ", std::ranges::min(findings, IsMoreUrgent).text(), "; ",
                        headline.starts_with("the store") ? "" : "the store ", headline);
  }
  return absl::StrCat("healthy", headline.starts_with("survives") ? ": " : ", but ", headline);
}

// Keeps the first finding of each code and severity, which then counts the others.
Findings FoldSimilarFindings(const Findings& findings) {
  std::map<std::pair<int, int>, size_t> counts;
  Findings folded;
  for (const v1::Finding& finding : findings) {
    if (++counts[{finding.code(), finding.severity()}] == 1) folded.push_back(finding);
  }
  for (v1::Finding& finding : folded) {
    const size_t others = counts[{finding.code(), finding.severity()}] - 1;
    if (others > 0) absl::StrAppend(finding.mutable_text(), " (and ", others, " similar)");
  }
  return folded;
}

std::string LabeledFindingLine(const v1::Finding& finding) {
  const v1::Finding::Severity severity = finding.severity();
  const char* const label = severity >= v1::Finding::SEVERITY_CRITICAL  ? "critical  "
                            : severity >= v1::Finding::SEVERITY_UNKNOWN ? "problem   "
                            : severity == v1::Finding::SEVERITY_WARNING ? "warning   "
                            : IsStandingAdvice(finding)                 ? "advice    "
                                                                        : "notice    ";
  return absl::StrCat(label, FindingLine(finding), "\n");
}

std::string StoredLine(const api::GetStatusResponse& status) {
  if (!status.has_space()) return "stored    not known now\n";
  const api::Space& space = status.space();
  std::string text = "stored    ";
  if (space.buckets() > 0) {
    absl::StrAppend(&text, Quantity(space.buckets(), "bucket", "buckets"), ", ");
  }
  text += Quantity(space.objects(), "object", "objects");
  if (space.objects() > space.unsized_objects() || space.object_bytes() > 0) {
    absl::StrAppend(&text, " (", space.unsized_objects() > 0 ? "at least " : "",
                    FormatBytes(space.object_bytes()), ")");
  }
  const auto add = [&text](const char* name, uint64_t bytes) {
    if (bytes > 0) absl::StrAppend(&text, ", ", name, " (", FormatBytes(bytes), ")");
  };
  add("old versions", space.noncurrent_bytes());
  add("undo", space.undo_bytes());
  add("open uploads", space.upload_bytes());
  if (space.has_disks()) {
    absl::StrAppend(&text, "; takes ", FormatBytes(space.disks().store_bytes()),
                    space.disks().missing_disks() > 0 ? " on the disks that respond"
                                                      : " with redundancy and metadata");
  }
  return text + "\n";
}

// Explains why more objects are `affected` by a problem than are stored; otherwise empty.
std::string AffectedCountNote(const api::GetStatusResponse& status, uint64_t affected) {
  if (!status.has_space() || affected <= status.space().objects()) return "";
  return "          old versions and unfinished writes also count as affected objects\n";
}

// "7.4 GiB at most for new objects, with 3 copies". Requires: has_usable_bytes().
std::string UsableText(const api::GetStatusResponse& status) {
  const v1::Capacity& capacity = status.capacity();
  const uint32_t parity = capacity.parity_fragments();
  return absl::StrCat(FormatBytes(capacity.usable_bytes()), " at most for new objects, with ",
                      capacity.data_fragments() > 1
                          ? absl::StrCat(capacity.data_fragments(), "+", parity, " erasure coding")
                          : Quantity(parity + 1, "copy", "copies"),
                      status.settings().classes().empty()
                          ? ""
                          : ", on the disks of all classes; for each: ballast class list");
}

std::string MostUrgentFindingLines(Findings findings) {
  const bool fails_check = WorstSeverity(findings) >= v1::Finding::SEVERITY_UNKNOWN;
  std::erase_if(findings, [fails_check](const v1::Finding& finding) {
    return finding.code() == v1::Finding::CODE_REDUNDANCY_UNKNOWN ||  // it is the headline
           (fails_check && IsStandingAdvice(finding));
  });
  std::ranges::stable_sort(findings, IsMoreUrgent);
  const size_t all = findings.size();
  if (all > kFindingLinesMax) findings = FoldSimilarFindings(findings);
  findings.resize(std::min(findings.size(), kFindingLinesMax));
  std::string text;
  for (const v1::Finding& finding : findings) text += LabeledFindingLine(finding);
  if (all > findings.size()) {
    absl::StrAppend(&text, "more      'ballast status --verbose' lists ",
                    Quantity(all - findings.size(), "more finding", "more findings"), "\n");
  }
  return text;
}

// One kind of background work, which all groups do at the same time.
class RemainingWork {
 public:
  // `eta_ms` < 0: unknown.
  void Add(uint64_t bytes, int64_t eta_ms) {
    any_ = true;
    bytes_ += bytes;
    eta_ms_ = eta_ms < 0 || eta_ms_ < 0 ? -1 : std::max(eta_ms_, eta_ms);
  }
  void AppendTo(std::vector<std::string>& parts, const std::string& name) const {
    if (!any_) return;
    parts.push_back(absl::StrCat(name, " (", FormatBytes(bytes_), " left",
                                 eta_ms_ > 0 ? ", " + EtaText(eta_ms_) : "", ")"));
  }

 private:
  bool any_ = false;
  uint64_t bytes_ = 0;
  int64_t eta_ms_ = 0;
};

// A drain that is done or blocked is a finding.
void AppendRunningDrains(const api::GetStatusResponse& status, const v1::Registry& registry,
                         std::vector<std::string>& parts) {
  RemainingWork work;
  std::set<std::string> disks;
  for (const api::GroupMaintenance& group : status.maintenance()) {
    for (const v1::DrainState& drain : group.state().drains()) {
      if (drain.done() || !drain.blocked().empty()) continue;
      disks.insert(drain.server_id());
      work.Add(drain.bytes_left(), drain.eta_ms());
    }
  }
  work.AppendTo(parts,
                "draining " + (disks.size() == 1 ? PrintableText(NamesOf(registry)(*disks.begin()))
                                                 : Quantity(disks.size(), "disk", "disks")));
}

std::string ActivityLine(const api::GetStatusResponse& status) {
  RemainingWork repairs;
  RemainingWork moves;
  bool converts = false;
  bool conversion_waits = false;
  for (const api::GroupMaintenance& group : status.maintenance()) {
    const v1::RepairState& repair = group.state().repair();
    const bool held = !repair.blocked().empty() || repair.only_last_copies();  // also a finding
    if (repair.copies_under_way() > 0 || (repair.bytes_short() > 0 && !held)) {
      repairs.Add(repair.bytes_short(), repair.eta_ms());
    }
    const v1::RebalanceState& balance = group.state().rebalance();
    if (balance.phase() == v1::RebalanceState::PHASE_MOVING &&
        balance.bytes_planned() > balance.bytes_moved()) {
      moves.Add(balance.bytes_planned() - balance.bytes_moved(), balance.eta_ms());
    }
    const v1::ProtectionState& protection = group.state().protection();
    if (!ConversionText(protection).empty()) {
      (protection.waiting_for().empty() ? converts : conversion_waits) = true;
    }
  }
  const ClusterStatus cluster = admin::StatusOf(status);
  std::vector<std::string> parts;
  repairs.AppendTo(parts, "repairing");
  AppendRunningDrains(status, cluster.registry, parts);
  moves.AppendTo(parts, "rebalancing");
  if (converts || conversion_waits) {
    parts.push_back(absl::StrCat(converts ? "converting objects" : "a conversion is waiting",
                                 " (see 'ballast protection')"));
  }
  if (!status.master_groups().steps().empty()) parts.emplace_back("redistributing the metadata");
  if (!UpgradeText(cluster.controllers, cluster.members).empty()) {
    parts.emplace_back("an upgrade is unfinished (see --verbose)");
  }
  return parts.empty() ? "" : absl::StrCat("activity  ", absl::StrJoin(parts, "; "), "\n");
}

// Empty while all machines that respond have one release.
std::string ReleaseLines(const api::GetStatusResponse& status) {
  std::map<std::string, std::vector<std::string>> machines;
  for (const auto& one : status.releases()) machines[one.release()].push_back(one.machine());
  if (machines.size() - machines.count("") < 2) return "";
  std::string text;
  for (const auto& [release, names] : machines) {
    absl::StrAppend(&text, "release   ", release.empty() ? "not known" : release, " on ",
                    absl::StrJoin(names, ", "), "\n");
  }
  return text;
}

std::string ReplicationSummaryLines(const api::ReplicationStatus& replication) {
  std::string text;
  if (const int sources = replication.sources_size(); sources > 0) {
    absl::StrAppend(&text, "copy      ", PrintableText(admin::CopyLines(replication).front()));
    if (sources > 1) {
      absl::StrAppend(&text, "; 'ballast replicate status' lists ", sources - 1, " more");
    }
    text += "\n";
  }
  if (!replication.targets().empty()) {
    absl::StrAppend(&text, "remote    ", admin::ProgressText(replication), "\n");
  }
  return text;
}

// From two days on, rounded up to hours: "7d", "2d5h".
std::string DaysOrWaitText(int64_t ms) {
  constexpr int64_t kMsPerHour = 3'600'000;
  const int64_t hours = (ms + kMsPerHour - 1) / kMsPerHour;
  if (hours < 48) return WaitText(ms);
  return absl::StrCat(hours / 24, "d", hours % 24 == 0 ? "" : absl::StrCat(hours % 24, "h"));
}

std::string MaintenanceText(const v1::GetMaintenanceResponse& state) {
  const v1::RepairState& repair = state.repair();
  std::string text;
  const uint64_t short_chunks =
      repair.chunks_one_left() + repair.chunks_two_left() + repair.chunks_more_left();
  if (repair.chunks_lost() > 0) {
    absl::StrAppend(&text, "lost      ", Quantity(repair.chunks_lost(), "piece", "pieces"),
                    " of data cannot be read or rebuilt now; 'ballast fsck' names the objects\n");
  }
  if (short_chunks > 0 || repair.copies_under_way() > 0) {
    absl::StrAppendFormat(&text, "repair    %s copies (%d with one left), %s to copy, %s\n",
                          Quantity(short_chunks, "chunk lacks", "chunks lack"),
                          repair.chunks_one_left(), FormatBytes(repair.bytes_short()),
                          RepairPaceText(repair));
  } else if (repair.shards_unsettled() == 0) {
    absl::StrAppend(&text, "repair    nothing to do\n");
  } else {
    absl::StrAppend(&text, "repair    waiting for disks to report\n");
  }
  if (repair.chunks_damaged() > 0) {
    absl::StrAppend(&text, "          ",
                    Quantity(repair.chunks_damaged(), "damaged copy is", "damaged copies are"),
                    " no longer needed and will be deleted\n");
  }
  if (repair.chunks_misplaced() > 0) {
    absl::StrAppend(&text, "          ",
                    Quantity(repair.chunks_misplaced(), "chunk is", "chunks are"),
                    " being spread over more machines\n");
  }
  if (repair.only_last_copies()) {
    absl::StrAppend(
        &text,
        "          many disks stopped responding at once: only last copies are repaired "
        "('ballast repair all' ends that)\n");
  }
  for (const std::string& blocked : repair.blocked()) {
    absl::StrAppend(&text, "          ", blocked, "\n");
  }
  absl::StrAppend(&text, "balance   ", RebalanceProgressText(state.rebalance()), "\n");
  if (const std::string conversion = ConversionText(state.protection()); !conversion.empty()) {
    absl::StrAppend(&text, "erasure   ", conversion, "\n");
  }
  if (state.doomed_bytes() > 0) {
    const std::string first = DaysOrWaitText(state.doomed_first_ms());
    const std::string last = DaysOrWaitText(state.doomed_last_ms());
    absl::StrAppend(&text, "deleted   ", FormatBytes(state.doomed_bytes()), " become free in ",
                    first == last ? first : absl::StrCat(first, " to ", last),
                    "; 'ballast free' erases them now, and ends their undo\n");
  }
  return text + DrainsText({state.drains().begin(), state.drains().end()});
}

// A finding that fails --check shows its severity here, unless the summary line already does.
const char* WarningLabel(const api::GetStatusResponse& status, const std::string& warning) {
  const bool looks_sound = status.redundancy().known() && !status.redundancy().degraded();
  for (const v1::Finding& finding : status.findings()) {
    if (!looks_sound && finding.code() != v1::Finding::CODE_EVENT_BACKLOG) continue;
    if (!warning.starts_with(finding.text())) continue;
    if (finding.severity() == v1::Finding::SEVERITY_CRITICAL) return "critical  ";
    if (finding.severity() == v1::Finding::SEVERITY_DEGRADED) return "degraded  ";
  }
  return "warning   ";
}

std::string RedundancyText(const api::GetStatusResponse& status) {
  const api::Redundancy& redundancy = status.redundancy();
  std::string text = redundancy.summary() + "\n";
  if (!redundancy.two_machines().empty()) {
    absl::StrAppend(&text, "machines  ", redundancy.two_machines(), "\n");
  }
  for (const std::string& warning : redundancy.warnings()) {
    absl::StrAppend(&text, WarningLabel(status, warning), warning, "\n");
  }
  if (!status.security().warning().empty()) {
    absl::StrAppend(&text, "security  ", status.security().warning(), "\n");
  }
  const uint64_t affected =
      std::max({redundancy.objects_below_wanted(), redundancy.objects_unavailable(),
                redundancy.objects_on_one_machine(), redundancy.objects_with_one_copy()});
  absl::StrAppend(&text, StoredLine(status), AffectedCountNote(status, affected));
  if (status.capacity().has_usable_bytes()) {
    absl::StrAppend(&text, "usable    ", UsableText(status), "\n");
  }
  for (const v1::Finding& finding : status.findings()) {
    if (finding.code() == v1::Finding::CODE_BACKUPS_ON_DATA_DISKS ||
        finding.code() == v1::Finding::CODE_SEALING_KEY_NOT_COPIED) {
      absl::StrAppend(&text, "advice    ", FindingLine(finding), "\n");
    }
    if (finding.code() == v1::Finding::CODE_COPY_LIMITED) {
      absl::StrAppend(&text, "notice    ", FindingLine(finding), "\n");
    }
    if (finding.code() == v1::Finding::CODE_FILES_HELD) {
      absl::StrAppend(&text, "hold      ", FindingLine(finding), "\n");
    }
    if (finding.code() != v1::Finding::CODE_SPACE_SAVINGS) continue;
    absl::StrAppend(&text, "savings   ", FindingLine(finding), "\n");
  }
  for (const api::BucketSnapshots& sum : status.snapshots()) {
    const api::Snapshot& largest = sum.largest();
    absl::StrAppend(
        &text, "snapshots ", sum.bucket(), ": ", sum.count(),
        sum.count() == 1 ? "; " : "; the largest, ", largest.name(), sum.count() == 1 ? "" : ",",
        " holds ", FormatBytes(largest.held_bytes()), " in ",
        Quantity(largest.held_versions(), "noncurrent version", "noncurrent versions"), "\n");
  }
  const std::vector<std::string> as_copy = admin::CopyLines(status.replication());
  for (const std::string& line : as_copy) absl::StrAppend(&text, "copy      ", line, "\n");
  if (status.has_replication() && (as_copy.empty() || !status.replication().targets().empty())) {
    absl::StrAppend(&text, "remote    ", admin::ProgressText(status.replication()), "\n");
  }
  if (!redundancy.metadata_disks().empty()) {
    absl::StrAppend(&text, "metadata  on ",
                    PrintableText(absl::StrJoin(redundancy.metadata_disks(), ", ")), "\n");
  }
  return text;
}

}  // namespace

std::string StatusSummaryText(const api::GetStatusResponse& status) {
  const Findings findings(status.findings().begin(), status.findings().end());
  const api::Redundancy& redundancy = status.redundancy();
  const v1::Capacity& capacity = status.capacity();
  const bool lacks_groups = status.config_version() == 0 && !status.has_controller_error();
  return absl::StrCat(
      VerdictLine(findings, redundancy.headline()), "\n", StoredLine(status),
      AffectedCountNote(
          status, std::max({redundancy.objects_below_wanted(), redundancy.objects_unavailable(),
                            redundancy.objects_on_one_machine()})),
      "usable    ", capacity.has_usable_bytes() ? UsableText(status) : "not known now", "\n",
      ReplicationSummaryLines(status.replication()), ReleaseLines(status), ActivityLine(status),
      lacks_groups ? "problem   no master has joined yet; run: ballast group join 1 HOST:PORT\n"
                   : "",
      MostUrgentFindingLines(findings));
}

std::string DrainsText(const std::vector<v1::DrainState>& drains) {
  std::string text;
  for (const v1::DrainState& drain : drains) {
    const std::string name = NameOr(drain.name(), drain.server_id());
    if (drain.done()) {
      absl::StrAppend(&text, "drain     ", name, ": done, it can be taken away\n");
    } else {
      absl::StrAppendFormat(
          &text, "drain     %s: %.0f %%, %s, %s left, %s\n", name, drain.progress_pct(),
          Quantity(drain.chunks_left(), "chunk", "chunks"), FormatBytes(drain.bytes_left()),
          drain.blocked().empty() ? EtaText(drain.eta_ms())
                                  : absl::StrCat("cannot end now: ", drain.blocked()));
    }
  }
  return text;
}

std::string StatusDetailsText(const api::GetStatusResponse& status) {
  const ClusterStatus cluster = admin::StatusOf(status);
  std::string text = RedundancyText(status) + StatusText(cluster) + ReleaseLines(status) +
                     MasterGroupsText(status.master_groups());
  for (api::GroupMaintenance group : status.maintenance()) {
    if (status.maintenance_size() > 1) {
      absl::StrAppend(&text, "maintenance of group ", group.group(), ":\n");
    }
    for (v1::DrainState& drain : *group.mutable_state()->mutable_drains()) {
      if (!drain.name().empty()) drain.set_name(NamesOf(cluster.registry)(drain.server_id()));
    }
    absl::StrAppend(&text, MaintenanceText(group.state()));
  }
  std::string others;
  for (const v1::Finding& finding : status.findings()) {
    if (!absl::StrContains(text, finding.text())) others += LabeledFindingLine(finding);
  }
  return text + others;
}

std::string RepairPaceText(const v1::RepairState& repair) {
  const bool held = !repair.blocked().empty() || repair.only_last_copies();
  if (held && repair.copies_under_way() == 0) return "waiting";
  return absl::StrCat(FormatBytes(repair.bytes_per_second()), "/s, ", EtaText(repair.eta_ms()));
}

}  // namespace ballast::client
