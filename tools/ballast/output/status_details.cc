// SPDX-License-Identifier: Apache-2.0
#include "tools/ballast/output/status_details.h"

#include <algorithm>
#include <cstdint>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "absl/strings/str_join.h"
#include "client/admin/findings.h"
#include "client/admin/machines.h"
#include "client/admin/server_names.h"
#include "common/base/byte_units.h"
#include "common/base/printable.h"
#include "gateway/admin/replication_report.h"
#include "gateway/admin/views.h"
#include "tools/ballast/output/group_text.h"
#include "tools/ballast/output/protection_text.h"
#include "tools/ballast/output/repair_text.h"
#include "tools/ballast/output/status_summary.h"
#include "tools/ballast/output/text_output.h"

namespace ballast::client {
namespace {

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
  std::vector<v1::DrainState> drains(state.drains().begin(), state.drains().end());
  if (!drains.empty()) {
    absl::StrAppend(&text, DrainsText(drains));
  }
  return text;
}

// The summary line shows the severity of all other findings that fail --check.
const char* WarningLabel(const api::GetStatusResponse& status, const std::string& warning) {
  for (const v1::Finding& finding : status.findings()) {
    if (finding.code() != v1::Finding::CODE_EVENT_BACKLOG || !warning.starts_with(finding.text())) {
      continue;
    }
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
    absl::StrAppend(&text, "usable    ", UsableText(status.capacity()), "\n");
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
  std::string text =
      RedundancyText(status) + StatusText(cluster) + MasterGroupsText(status.master_groups());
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

}  // namespace ballast::client
