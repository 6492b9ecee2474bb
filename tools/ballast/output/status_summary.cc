// SPDX-License-Identifier: Apache-2.0
#include "tools/ballast/output/status_summary.h"

#include <algorithm>
#include <cstdint>
#include <map>
#include <set>
#include <tuple>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/strip.h"
#include "client/admin/findings.h"
#include "client/admin/machines.h"
#include "client/admin/server_names.h"
#include "common/base/byte_units.h"
#include "common/base/printable.h"
#include "gateway/admin/replication_report.h"
#include "gateway/admin/views.h"
#include "tools/ballast/output/protection_text.h"
#include "tools/ballast/output/text_output.h"
#include "tools/ballast/output/upgrade_text.h"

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

// It starts with capitals exactly if --check fails.
std::string VerdictLine(v1::Finding::Severity worst, const std::string& headline) {
  const absl::string_view reason = absl::StripPrefix(headline, "redundancy unknown: ");
  if (worst >= v1::Finding::SEVERITY_CRITICAL) {
    return absl::StrCat("FAILING", headline.starts_with("survives") ? ", but " : ": ", reason);
  }
  if (worst == v1::Finding::SEVERITY_DEGRADED) return "DEGRADED: " + headline;
  if (worst == v1::Finding::SEVERITY_UNKNOWN) return absl::StrCat("UNKNOWN: ", reason);
  if (worst == v1::Finding::SEVERITY_WARNING) return "needs attention: " + headline;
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

std::string MostUrgentFindingLines(Findings findings) {
  const bool fails_check = WorstSeverity(findings) >= v1::Finding::SEVERITY_UNKNOWN;
  std::erase_if(findings, [fails_check](const v1::Finding& finding) {
    return finding.code() == v1::Finding::CODE_REDUNDANCY_UNKNOWN ||  // it is the headline
           (fails_check && IsStandingAdvice(finding));
  });
  // A cause has a remedy, and its consequences have none.
  const auto urgency = [](const v1::Finding& finding) {
    return std::tuple(finding.severity(), !IsStandingAdvice(finding), finding.has_remedy());
  };
  std::stable_sort(findings.begin(), findings.end(),
                   [&](const auto& a, const auto& b) { return urgency(a) > urgency(b); });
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

}  // namespace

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

std::string AffectedCountNote(const api::GetStatusResponse& status, uint64_t affected) {
  if (!status.has_space() || affected <= status.space().objects()) return "";
  return "          old versions and unfinished writes also count as affected objects\n";
}

std::string UsableText(const v1::Capacity& capacity) {
  const uint32_t parity = capacity.parity_fragments();
  return absl::StrCat(FormatBytes(capacity.usable_bytes()), " at most for new objects, with ",
                      capacity.data_fragments() > 1
                          ? absl::StrCat(capacity.data_fragments(), "+", parity, " erasure coding")
                          : Quantity(parity + 1, "copy", "copies"));
}

std::string StatusSummaryText(const api::GetStatusResponse& status) {
  const Findings findings(status.findings().begin(), status.findings().end());
  const api::Redundancy& redundancy = status.redundancy();
  const v1::Capacity& capacity = status.capacity();
  const bool lacks_groups = status.config_version() == 0 && !status.has_controller_error();
  return absl::StrCat(
      VerdictLine(WorstSeverity(findings), redundancy.headline()), "\n", StoredLine(status),
      AffectedCountNote(
          status, std::max({redundancy.objects_below_wanted(), redundancy.objects_unavailable(),
                            redundancy.objects_on_one_machine()})),
      "usable    ", capacity.has_usable_bytes() ? UsableText(capacity) : "not known now", "\n",
      ReplicationSummaryLines(status.replication()), ActivityLine(status),
      lacks_groups ? "problem   no master has joined yet; run: ballast group join 1 HOST:PORT\n"
                   : "",
      MostUrgentFindingLines(findings));
}

}  // namespace ballast::client
