// SPDX-License-Identifier: Apache-2.0
#include "gateway/admin/switchover/takeover.h"

#include <algorithm>
#include <optional>
#include <set>
#include <string>

#include "absl/strings/str_cat.h"
#include "client/admin/write_fence.h"
#include "common/base/printable.h"
#include "common/env/clock.h"
#include "gateway/admin/standby/entry_records.h"
#include "gateway/admin/standby/receiver.h"
#include "gateway/admin/switchover/link.h"
#include "gateway/admin/switchover/steps.h"
#include "gateway/replication/progress.h"
#include "gateway/s3/model/standby_role.h"

namespace ballast::admin::switchover {
namespace {

// A running source reports every 10 seconds.
constexpr absl::Duration kRecentReportAge = absl::Seconds(30);

void WarnOfRunningSources(const api::ReplicationStatus& status, api::SwitchProgress& progress) {
  for (const api::CopySource& source : status.sources()) {
    const absl::Duration age =
        RealClock().WallNow() -
        absl::FromUnixMillis(static_cast<int64_t>(source.reported_unix_ms()));
    if (!source.bucket().empty() || source.state() != "receiving" || age > kRecentReportAge)
      continue;
    progress.add_warnings(absl::StrCat(
        "the source ", PrintableText(source.name()), " reported ",
        std::max<int64_t>(absl::ToInt64Seconds(age), 0),
        " s ago; if it is still running, 'ballast replicate switch' there loses no write"));
  }
}

// The record with which the takeover begins.
absl::StatusOr<Record> PlanTakeover(const api::SwitchState& state, const standby::Entries& entries,
                                    const api::ReplicationStatus& status, bool is_fenced,
                                    bool allow_incomplete) {
  Record record = state.record();
  if (record.command() == kTakeover) return record;
  if (record.command() == kSwitch && HoldsWrites(record)) {
    return absl::FailedPreconditionError(
        "this store is still the source; run 'ballast replicate switch --cancel'");
  }
  std::set<std::string> sources;
  std::optional<uint64_t> complete;  // 0: a source has no such time
  for (const auto& source : status.sources()) {
    if (!source.bucket().empty()) continue;
    sources.insert(source.cluster_id());
    complete = std::min(complete.value_or(UINT64_MAX), source.complete_unix_ms());
  }
  for (const auto& [name, entry] : entries) {
    if (!entry.is_own() && !entry.source.empty()) sources.insert(entry.source);
  }
  const Record::Phase phase = record.phase();
  if (phase != Record::PHASE_UNSPECIFIED) sources.insert(record.peer());
  if (sources.empty() && !is_fenced) {
    return absl::FailedPreconditionError(
        "this store is not the destination of 'replicate add --all'. Copies of single buckets "
        "accept writes as they are, "
        "and 'ballast replicate status' shows how complete they are");
  }
  // In these phases, the other store has accepted no write that this one lacks.
  const bool has_all = phase == Record::PHASE_READY || phase == Record::PHASE_PAUSED ||
                       phase == Record::PHASE_RELEASED || phase == Record::PHASE_PROMOTING;
  if (!has_all && !allow_incomplete && (complete.value_or(0) == 0 || entries.empty())) {
    return absl::FailedPreconditionError(absl::StrCat(
        complete.value_or(0) == 0
            ? "the copy is incomplete, or its source has not reported that it is complete"
            : "the copy is incomplete: it has the objects, but has received no users, keys or "
              "bucket settings, which need its admin API",
        "; nothing was changed. To continue with what is here, add --allow-incomplete"));
  }
  record.clear_complete_unix_ms();
  if (complete.value_or(0) != 0) record.set_complete_unix_ms(*complete);
  record.clear_replaced();
  record.mutable_replaced()->Add(sources.begin(), sources.end());
  if (state.promoted()) return record;
  record.clear_own_buckets();
  for (const std::string& bucket : state.buckets()) {
    if (sources.size() > 1 || !entries.contains({standby::Kind::kBucket, bucket}))
      record.add_own_buckets(bucket);
  }
  return record;
}

// PromoteCopy refuses a store that has received no settings.
absl::Status MarkPromoted(Call& call) {
  return standby::WithState(call, [&call](standby::Lease& state) -> absl::Status {
    RETURN_IF_ERROR(standby::Receiver(call, state).Settle(/*dry_run=*/false).status());
    state.content()["promoted"] = true;
    return absl::OkStatus();
  });
}

// Completes the committed transfers. Returns a warning for each that is, or would be, abandoned instead.
absl::StatusOr<api::SwitchProgress> SettleTransfers(Call& call, bool dry_run,
                                                    bool allow_incomplete) {
  api::SwitchProgress progress;
  standby::Lease seen(call.client, s3::kStandbyDirectory, "state");
  RETURN_IF_ERROR(seen.Read(&call.cancel));
  if (standby::StagedTransfers(call.client, seen).CommittedSources().empty()) return progress;
  const auto settle = [&](standby::Lease& state) -> absl::Status {
    ASSIGN_OR_RETURN(const auto warnings,
                     standby::Receiver(call, state).Settle(dry_run, allow_incomplete));
    progress.mutable_warnings()->Add(warnings.begin(), warnings.end());
    return absl::OkStatus();
  };
  RETURN_IF_ERROR(standby::WithState(call, settle));
  return progress;
}

}  // namespace

absl::Status TakeOver(Call& call, const api::TakeOverRequest& request, Report report) {
  ASSIGN_OR_RETURN(const api::SwitchState state, ReadState(call, {}));
  ASSIGN_OR_RETURN(api::SwitchProgress abandoned,
                   SettleTransfers(call, /*dry_run=*/true, request.allow_incomplete()));
  ASSIGN_OR_RETURN(standby::Entries entries, standby::ReadEntries(call.client));
  ASSIGN_OR_RETURN(const v1::WriteFence fence, client::ReadWriteFence(call.client, &call.cancel));
  const bool is_fenced = fence.state() != v1::WriteFence::STATE_UNSPECIFIED;
  api::ReplicationStatus status;
  RETURN_IF_ERROR(s3::AddCopySources(call.client, status, &call.cancel));
  Record record = state.record();
  const bool is_done =
      state.promoted() && record.phase() == Record::PHASE_UNSPECIFIED && !is_fenced;
  if (!is_done) {
    ASSIGN_OR_RETURN(record,
                     PlanTakeover(state, entries, status, is_fenced, request.allow_incomplete()));
  }
  api::SwitchProgress progress;
  const auto promote = [&]() -> absl::Status {
    if (!abandoned.warnings().empty()) {
      if (request.dry_run()) return report(abandoned);  // the entries do not show the outcome yet
      ASSIGN_OR_RETURN(abandoned,
                       SettleTransfers(call, /*dry_run=*/false, request.allow_incomplete()));
      RETURN_IF_ERROR(report(abandoned));
      ASSIGN_OR_RETURN(entries, standby::ReadEntries(call.client));
    }
    if (entries.empty()) return absl::OkStatus();
    ASSIGN_OR_RETURN(progress, PromoteHere(call, request.dry_run()));
    return absl::OkStatus();
  };
  const auto take_over = [&](Session& session) -> absl::Status {
    session.record = record;
    session.record.set_phase(Record::PHASE_PROMOTING);
    session.record.set_command(kTakeover);
    RETURN_IF_ERROR(session.Save());
    RETURN_IF_ERROR(StopRule(session));
    RETURN_IF_ERROR(promote());
    if (entries.empty()) RETURN_IF_ERROR(MarkPromoted(call));
    RETURN_IF_ERROR(session.lease.Renew());
    session.record.clear_phase();
    session.record.clear_command();
    return client::SetWriteFence(call.client, {});
  };
  RETURN_IF_ERROR(is_done || request.dry_run()
                      ? promote()
                      : WithSession(call, record.revision(), report, take_over));
  for (const api::CopySource& source : status.sources()) {
    if (!source.bucket().empty() || !source.partial()) continue;
    progress.add_warnings("the source's rule left out some buckets or older objects");
  }
  if (request.dry_run()) WarnOfRunningSources(status, progress);
  if (record.replaced_size() > 1) {
    progress.add_warnings(
        absl::StrCat("this store replaces all of its ", record.replaced_size(), " sources"));
  }
  if (record.has_complete_unix_ms()) progress.set_complete_unix_ms(record.complete_unix_ms());
  progress.set_result(request.dry_run() ? "dry_run" : "done");
  return report(progress);
}

}  // namespace ballast::admin::switchover
