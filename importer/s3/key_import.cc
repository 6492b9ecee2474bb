// SPDX-License-Identifier: Apache-2.0
#include "importer/s3/key_import.h"

#include <algorithm>
#include <optional>
#include <utility>
#include <vector>

#include "absl/algorithm/container.h"
#include "absl/strings/str_cat.h"
#include "common/base/byte_units.h"
#include "common/base/status_macros.h"
#include "importer/s3/version_copy.h"
#include "replication/transfer/etags.h"
#include "replication/transfer/version_requests.h"

namespace ballast::s3::importer {
namespace {

// Wrong bytes that come twice are wrong in the source.
constexpr uint32_t kDataLossRetries = 1;
// A destination in this process buffers each response.
constexpr uint64_t kCopyReadBytes = MiB(4);

// The destination's codes for a version that it will never accept.
constexpr absl::string_view kRefusalCodes[] = {"EntityTooLarge",  "EntityTooSmall",
                                               "InvalidArgument", "InvalidTag",
                                               "KeyTooLongError", "MetadataTooLarge"};

bool IsDamage(const absl::Status& status) {
  return absl::IsDataLoss(status) || absl::c_linear_search(kRefusalCodes, ErrorCodeOf(status));
}

std::string WithHeldBack(absl::string_view reason, uint64_t versions) {
  return absl::StrCat(reason,
                      versions == 0 ? "" : absl::StrCat("; newer versions held back: ", versions));
}

bool IsVerifiedCopy(const Entry& original, const Entry& copy) {
  if (original.modified_unix_ms != copy.modified_unix_ms) return false;
  if (original.is_marker) return true;
  if (copy.origin_etag != original.etag) return false;
  return original.is_authenticated ||
         (copy.etag == original.etag &&
          ClassifyEtag(original.etag, original.size_bytes, "").is_digest);
}

class KeyImport {
 public:
  KeyImport(const BucketJob& job, KeyWork work) : job_(job), work_(std::move(work)) {}

  KeyOutcome Run() {
    uint32_t attempt = 0;
    while (true) {
      const size_t reached_before = reached_;
      outcome_.status = Attempt();
      if (reached_ > reached_before) attempt = 0;
      work_.must_list_again = true;
      if (job_.destination.AwaitKeyService(outcome_.status)) continue;
      if (!IsWorthRetrying(outcome_.status, attempt) || !job_.source.AwaitRetry(attempt++)) break;
    }
    if (!outcome_.status.ok() && !job_.cancel.cancelled()) {
      Fail(active_version_, WithHeldBack(outcome_.status.message(), waiting_),
           IsDamage(outcome_.status) ? Failure::kFinal : Failure::kTemporary);
    }
    return outcome_;
  }

 private:
  using Failure = Report::Failure;

  bool IsWorthRetrying(const absl::Status& status, uint32_t attempt) const {
    if (IsStorageFull(status)) return job_.options.consume;  // other keys free space
    return absl::IsUnavailable(status) || absl::IsAborted(status) || absl::IsNotFound(status) ||
           (absl::IsDataLoss(status) && attempt < kDataLossRetries);
  }

  void Fail(const std::string& version_id, absl::string_view reason, Failure kind = Failure::kFinal,
            absl::string_view code = "") {
    job_.report.AddFailure(job_.bucket, work_.key, version_id, reason, kind, code);
  }

  absl::Status ListAgain() {
    // A key that the source's listing skipped, and later shows, belongs to that later work.
    const bool only_prunes = work_.source.empty();
    ASSIGN_OR_RETURN(History source,
                     job_.source.ListHistory(job_.bucket, work_.key,
                                             job_.source_versioning != Versioning::kOff));
    if (only_prunes && !source.empty()) {
      work_.destination.clear();
      return absl::OkStatus();
    }
    work_.source = std::move(source);
    is_whole_ = true;
    if (!job_.destination_exists) return absl::OkStatus();
    ASSIGN_OR_RETURN(work_.destination, job_.destination.ListHistory(job_.bucket, work_.key, true));
    return absl::OkStatus();
  }

  // Listings suffice for a key that is up to date. Other versions need their origin.
  absl::StatusOr<KeyPlan> Plan() {
    KeyPlan plan = PlanKey(work_.source, work_.destination, job_.versioning);
    if (work_.source.empty() && !job_.options.prune && !job_.options.consume) return plan;
    std::vector<size_t> unknown = plan.extra;
    for (const auto& [original, copy] : plan.present) {
      // Equal content with another time: another tool's copy, or an outdated one of an import.
      if (job_.options.consume || work_.source[original].modified_unix_ms / 1000 !=
                                      work_.destination[copy].modified_unix_ms / 1000) {
        unknown.push_back(copy);
      }
    }
    if (unknown.empty()) return plan;
    for (const size_t index : unknown) {
      Entry& entry = work_.destination[index];
      if (entry.is_marker || entry.origin_etag.has_value()) continue;
      const auto reply = job_.destination.Call(job_.VersionRequest(work_.key, entry).With("HEAD"));
      if (absl::IsInvalidArgument(reply.status())) continue;  // SSE-C, so not an import's
      RETURN_IF_ERROR(reply.status());
      ApplyOrigin(HeaderOf(reply->headers, kOriginHeader), entry);
    }
    return PlanKey(work_.source, work_.destination, job_.versioning);
  }

  // Reports the missing entries that cannot be copied, and takes them out of the source's history,
  // so that they delay no other until another versioning state. Returns whether there were any.
  bool DropObstacles(const KeyPlan& plan) {
    std::vector<bool> is_present(work_.source.size());
    for (const auto& [original, copy] : plan.present) is_present[original] = true;
    History kept;
    bool holds_back = false;
    for (size_t i = 0; i < work_.source.size(); ++i) {
      const Entry& entry = work_.source[i];
      if (!is_present[i] && !entry.obstacle.ok()) {
        // A later import may be able to read it, but could not insert it below newer entries.
        const bool holds = !holds_back && !job_.options.skip_damaged;
        holds_back |= holds;
        Fail(entry.version_id,
             WithHeldBack(entry.obstacle.message(), holds ? work_.source.size() - i - 1 : 0),
             Failure::kUnconvertible, ErrorCodeOf(entry.obstacle));
      } else if (is_present[i] || !(holds_back || WasSkipped(entry))) {
        kept.push_back(entry);
      }
    }
    if (kept.size() == work_.source.size()) return false;
    outcome_.is_held_back = holds_back;
    is_whole_ = false;
    work_.source = std::move(kept);
    return true;
  }

  bool WasSkipped(const Entry& entry) const {
    return job_.options.skip_damaged && !job_.is_first_pass &&
           job_.report.HasFailure(job_.bucket, work_.key, entry.version_id, Failure::kFinal);
  }

  void CountEarlier(const KeyPlan& plan) {
    outcome_.present = plan.present.size();
    if (!job_.is_first_pass) return;
    for (const auto& [original, copy] : plan.present) {
      job_.report.counts.earlier_versions += work_.source[original].is_marker ? 0 : 1;
      job_.report.counts.earlier_bytes += work_.source[original].size_bytes;
    }
  }

  // What an earlier run has consumed is not foreign to the source.
  uint64_t CountExtra(const KeyPlan& plan) const {
    return absl::c_count_if(plan.extra, [&](size_t i) {
      const Entry& entry = work_.destination[i];
      return !job_.options.consume || !(entry.is_marker || entry.origin_etag.has_value());
    });
  }

  // Removals need the latest listings: a null marker may have no condition to protect it.
  bool Removes(const KeyPlan& plan) const {
    const auto is_imported = [&](size_t i) { return work_.destination[i].origin_etag.has_value(); };
    const auto is_marker = [&](size_t i) { return work_.source[i].is_marker; };
    return (job_.options.prune && std::any_of(plan.extra.begin(), plan.extra.end(), is_imported)) ||
           (job_.versioning.now == Versioning::kSuspended &&
            std::any_of(plan.copy.begin(), plan.copy.end(), is_marker));
  }

  absl::Status Attempt() {
    if (work_.must_list_again) RETURN_IF_ERROR(ListAgain());
    ASSIGN_OR_RETURN(KeyPlan plan, Plan());
    if (!work_.must_list_again && Removes(plan)) {
      RETURN_IF_ERROR(ListAgain());
      ASSIGN_OR_RETURN(plan, Plan());
    }
    if (DropObstacles(plan)) plan = PlanKey(work_.source, work_.destination, job_.versioning);
    if (!std::exchange(planned_, true)) CountEarlier(plan);
    verified_ = absl::c_count_if(plan.present, [&](const auto& pair) {
      return IsVerifiedCopy(work_.source[pair.first], work_.destination[pair.second]);
    });
    copies_ = plan.present.size();
    outcome_.deferred_version =
        plan.deferred.empty() ? "" : work_.source[plan.deferred.front()].version_id;
    // The first write of a null version replaces the destination's.
    if (!plan.copy.empty() && job_.versioning.now != Versioning::kEnabled) {
      std::erase_if(plan.extra, [&](size_t i) { return work_.destination[i].is_null(); });
    }
    outcome_.extra = CountExtra(plan);
    if (!plan.conflict.empty()) Fail(work_.source.back().version_id, plan.conflict);
    for (const size_t index : plan.too_old) ReportTooOld(work_.source[index]);
    RETURN_IF_ERROR(Copy(plan));
    RETURN_IF_ERROR(Refresh(plan));
    if (job_.consume != nullptr && plan.conflict.empty()) Consume(plan);
    return job_.options.prune && plan.deferred.empty() ? Prune(plan) : absl::OkStatus();
  }

  // The destination verifies the checksums of what it serves.
  absl::Status ReadCopy(const Entry& copy) {
    StoreRequest request = job_.VersionRequest(work_.key, copy);
    for (uint64_t first = 0; first < copy.size_bytes; first += kCopyReadBytes) {
      SetRange(first, kCopyReadBytes, request);
      RETURN_IF_ERROR(job_.destination.CallWithRetries(request).status());
    }
    return absl::OkStatus();
  }

  // Since an earlier run, a copy can have been damaged, and tags can have changed on either side.
  absl::Status ConsumeIfUnchanged(const KeyPlan& plan) {
    for (const auto& [original, copy] : plan.present) {
      const Entry& entry = work_.source[original];
      if (entry.is_marker) continue;
      ASSIGN_OR_RETURN(const std::optional<StoreRequest> update,
                       PlanTags(job_, work_.key, entry, work_.destination[copy]));
      if (update.has_value()) {
        return absl::FailedPreconditionError(
            "its copy has other tags; --refresh-tags replaces them");
      }
      const absl::Status read = ReadCopy(work_.destination[copy]);
      if (read.ok()) continue;
      const std::string reason = absl::StrCat("its copy cannot be read: ", read.message());
      // Only the source may have this version, so the import is not complete.
      if (!job_.cancel.cancelled()) Fail(entry.version_id, reason, Failure::kTemporary);
      return absl::Status(read.code(), reason);
    }
    return job_.consume(work_.source);
  }

  void Consume(const KeyPlan& plan) {
    if (!is_whole_ || work_.source.empty() || copies_ != work_.source.size()) return;
    if (job_.source_locks && !job_.destination_locks) return;  // a later pass copies the locks
    const absl::Status status =
        verified_ == copies_
            ? ConsumeIfUnchanged(plan)
            : absl::FailedPreconditionError("no digest proves that an import has copied it");
    if (status.ok()) {
      ++job_.report.counts.consumed;
    } else {
      job_.report.AddNote(job_.bucket, work_.key, absl::StrCat("not deleted: ", status.message()));
    }
  }

  void ReportTooOld(const Entry& entry) {
    const absl::Status probe = ProbeEntry(job_, work_.key, entry);
    if (absl::IsNotFound(probe)) return;
    Fail(entry.version_id, NeedsCustomerKey(probe)
                               ? probe.message()
                               : "the destination lacks it but has a newer version, and versions "
                                 "cannot be inserted");
  }

  absl::Status Copy(const KeyPlan& plan) {
    std::optional<Entry> current;
    if (!work_.destination.empty()) current = work_.destination.back();
    for (const size_t index : plan.copy) {
      const Entry& entry = work_.source[index];
      active_version_ = entry.version_id;
      waiting_ = work_.source.size() - index - 1;
      reached_ = std::max(reached_, index);
      absl::StatusOr<Entry> copy =
          CopyEntry(job_, work_.key, entry, current.has_value() ? &*current : nullptr);
      if (NeedsCustomerKey(copy.status()) ||
          (job_.options.skip_damaged && IsDamage(copy.status()))) {
        Fail(entry.version_id, copy.status().message());  // no later run could copy it either
        continue;
      }
      ASSIGN_OR_RETURN(current, std::move(copy));
      ++copies_;
      verified_ += IsVerifiedCopy(entry, *current) ? 1 : 0;
      job_.report.RemoveFailure(job_.bucket, work_.key, entry.version_id);
    }
    return absl::OkStatus();
  }

  absl::Status Refresh(const KeyPlan& plan) {
    for (const auto& [original, copy] : plan.present) {
      const Entry& entry = work_.source[original];
      if (entry.is_marker) continue;
      active_version_ = entry.version_id;
      waiting_ = 0;
      ASSIGN_OR_RETURN(const bool changed,
                       RefreshAttributes(job_, work_.key, entry, work_.destination[copy]));
      if (changed) ++job_.report.counts.updated;
    }
    return absl::OkStatus();
  }

  // A key that MinIO hides and that ends with a delete marker responds only to a version's id.
  absl::Status CheckGoneFromSource() {
    if (!work_.source.empty() || job_.source_versioning == Versioning::kOff)
      return absl::OkStatus();
    for (const Entry& entry : work_.destination) {
      if (!entry.origin_etag.has_value()) continue;
      absl::Status served =
          job_.source.Call(job_.VersionRequest(work_.key, entry).With("HEAD")).status();
      if (absl::IsUnavailable(served)) return served;
      if (!served.ok()) continue;
      return absl::FailedPreconditionError(
          "the source serves a version of it but does not list it, so its copy is kept");
    }
    return absl::OkStatus();
  }

  absl::Status Prune(const KeyPlan& plan) {
    RETURN_IF_ERROR(CheckGoneFromSource());
    for (const size_t index : plan.extra) {
      const Entry& entry = work_.destination[index];
      if (!entry.origin_etag.has_value()) continue;
      StoreRequest request = job_.VersionRequest(work_.key, entry).With("DELETE");
      request.headers["if-match"] = absl::StrCat("\"", entry.etag, "\"");
      const absl::Status status =
          job_.options.dry_run ? absl::OkStatus() : job_.destination.Call(request).status();
      if (absl::IsPermissionDenied(status)) {
        job_.report.AddNote(job_.bucket, absl::StrCat("removal of ", work_.key),
                            std::string(status.message()));
        continue;
      }
      RETURN_IF_ERROR(status);
      ++job_.report.counts.pruned;
      --outcome_.extra;
    }
    return absl::OkStatus();
  }

  const BucketJob& job_;
  KeyWork work_;
  KeyOutcome outcome_;
  bool planned_ = false;
  bool is_whole_ = true;        // no entry was dropped from the source's history
  size_t copies_ = 0;           // of its entries that the destination has
  size_t verified_ = 0;         // of `copies_`
  size_t reached_ = 0;          // the newest source entry tried; each entry has its own retries
  std::string active_version_;  // to which a failure is attributed
  uint64_t waiting_ = 0;        // versions that are newer than that one
};

}  // namespace

KeyOutcome ImportKey(const BucketJob& job, KeyWork work) {
  return KeyImport(job, std::move(work)).Run();
}

}  // namespace ballast::s3::importer
