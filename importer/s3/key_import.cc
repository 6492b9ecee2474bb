// SPDX-License-Identifier: Apache-2.0
#include "importer/s3/store_import.h"

#include <algorithm>
#include <memory>
#include <utility>

#include "absl/algorithm/container.h"
#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "catalog/objects/object_facts.h"
#include "catalog/objects/replicas.h"
#include "catalog/protocol/version_ids.h"
#include "common/base/byte_units.h"
#include "common/base/status_macros.h"
#include "common/env/clock.h"
#include "replication/transfer/etags.h"
#include "replication/transfer/object_acls.h"
#include "replication/transfer/verified_upload.h"
#include "s3/body/checksum.h"

namespace ballast::s3::importer {
namespace {

constexpr char kCustomerKeyCode[] = "NeedsCustomerKey";

absl::Status ExplainSourceError(const absl::Status& status) {
  if (!AsksForCustomerKey(status)) return status;
  return WithErrorCode(
      absl::FailedPreconditionError("it is encrypted with a customer's key (SSE-C)"),
      kCustomerKeyCode);
}

StoreRequest PinnedRead(const BucketJob& job, const std::string& key, const Entry& entry) {
  StoreRequest request = job.SourceRequest(key, entry);
  AskForAccess(job, request);
  if (!entry.etag.empty()) request.headers["if-match"] = Quoted(entry.etag);
  return request;
}

// Some stores refuse the header, and a response to HEAD does not say what was refused.
absl::StatusOr<std::unique_ptr<HttpResponse>> OpenWithChecksum(Store& source,
                                                               const StoreRequest& request) {
  StoreRequest asking = request;
  asking.headers["x-amz-checksum-mode"] = "ENABLED";
  auto response = source.Open(asking);
  if (absl::IsInvalidArgument(response.status()) &&
      (request.method == "HEAD" || Mentions(response.status(), RefusalTopic::kChecksumMode))) {
    return source.Open(request);
  }
  return response;
}

absl::StatusOr<Headers> HeadSource(const BucketJob& job, const std::string& key,
                                   const Entry& entry) {
  const StoreRequest request = PinnedRead(job, key, entry);
  const auto reply = OpenWithChecksum(job.source, request.With("HEAD"));
  if (reply.ok()) {
    RETURN_IF_ERROR(ReadWholeBody(**reply).status());
    return (*reply)->headers();
  }
  if (absl::IsInvalidArgument(reply.status())) {
    // Only the response to GET says why.
    RETURN_IF_ERROR(ExplainSourceError(job.source.Open(request).status()));
  }
  return reply.status();
}

// Longer than the clock skew that signatures allow, so the destination sees a future date.
constexpr absl::Duration kPlaceholderRetention = absl::Minutes(20);

absl::Status PutAttribute(const BucketJob& job, const StoreRequest& request) {
  return job.options.dry_run ? absl::OkStatus() : job.destination.Call(request).status();
}

absl::StatusOr<bool> RefreshLock(const BucketJob& job, const StoreRequest& original,
                                 const StoreRequest& copy) {
  ASSIGN_OR_RETURN(const VersionLock wanted, ReadLock(job.source, original));
  ASSIGN_OR_RETURN(const VersionLock found, ReadLock(job.destination, copy));
  if ((found.held && !wanted.held) || found.until > wanted.until) {
    job.report.AddNote(job.bucket, absl::StrCat("lock of ", copy.key),
                       "it is stronger in the destination, and an import never weakens a lock");
  }
  const std::vector<StoreRequest> requests = PlanLock(copy, wanted, found, /*releases_hold=*/false);
  for (const StoreRequest& request : requests) RETURN_IF_ERROR(PutAttribute(job, request));
  return !requests.empty();
}

void NoteOmittedAttributes(const BucketJob& job, const std::string& key, const Headers& described) {
  if (described.contains(kExtractHeader)) {
    job.report.AddNote(job.bucket, absl::StrCat("metadata of ", key),
                       "snowball-auto-extract is a request to extract, and was left out");
  }
  if (described.contains("x-amz-missing-meta")) {
    job.report.AddNote(job.bucket, absl::StrCat("metadata of ", key),
                       "the source cannot send some of it as headers");
  }
  if (const std::string name = HeaderOf(described, "x-amz-storage-class");
      !name.empty() && name != "STANDARD") {
    job.report.AddNote(job.bucket, "storage classes", "imported objects are STANDARD");
  }
}

void NoteNewId(const BucketJob& job, const Entry& entry, const Entry& copy) {
  if (job.source_versioning == Versioning::kOff || copy.version_id.empty()) return;
  if (entry.is_null() ? copy.is_null()
                      : CanKeepVersionId(entry.version_id) && copy.version_id == entry.version_id) {
    return;
  }
  job.report.AddNote(job.bucket, "version ids", "some cannot be kept, and Ballast assigns its own");
}

class VersionCopy {
 public:
  VersionCopy(const BucketJob& job, const std::string& key, const Entry& entry,
              const Entry* current)
      : job_(job), key_(key), entry_(entry), upload_{job.Request(key)} {
    upload_.condition = ConditionOn(current);
    upload_.size_bytes = entry.size_bytes;
    if (job.destination.is_in_process()) upload_.hashing = Upload::Hashing::kNone;
    upload_.admit = [&job](uint64_t bytes) {
      job.report.counts.bytes_read += bytes;
      return absl::OkStatus();
    };
  }

  absl::StatusOr<Entry> Run() {
    const uint32_t parts = ClassifyEtag(entry_.etag, entry_.size_bytes, "").parts;
    RETURN_IF_ERROR(parts == 0 ? PrepareWhole() : PrepareParts(parts));
    RETURN_IF_ERROR(PrepareResumption());
    ASSIGN_OR_RETURN(const Uploaded uploaded, SendUpload(job_.destination, upload_));
    Entry copy = entry_;
    copy.version_id = uploaded.version_id;
    copy.etag = uploaded.etag;
    NoteNewId(job_, entry_, copy);
    Report::Counts& counts = job_.report.counts;
    ++counts.versions;
    counts.bytes += entry_.size_bytes;
    if (upload_.etag.empty() && !upload_.checksum_kind.has_value() && !job_.source.is_on_disks()) {
      ++counts.size_only;
    }
    if (copy.etag != entry_.etag) ++counts.new_etags;
    if (has_placeholder_) {
      RETURN_IF_ERROR(PutAttribute(job_, EndRetentionRequest(job_.VersionRequest(key_, copy))));
    }
    copy.origin_etag = entry_.etag;
    return copy;
  }

 private:
  // `described` are the headers of the source's response to GET or, with `from_head`, to HEAD.
  absl::StatusOr<VersionAttributes> ReadAttributes(const Headers& described, bool from_head) {
    const StoreRequest original = job_.SourceRequest(key_, entry_);
    VersionAttributes attributes;
    for (const auto& [name, value] : described) {
      if (IsCopiedHeader(name)) attributes.description[name] = value;
    }
    attributes.description[kOriginHeader] = OriginOf(entry_);
    if (!HeaderOf(described, "x-amz-server-side-encryption").empty()) {
      attributes.encryption = described;
    }
    // Not every store counts the tags in its response to HEAD.
    if (from_head || described.contains("x-amz-tagging-count")) {
      ASSIGN_OR_RETURN(attributes.tags, ReadTags(job_.source, original));
    }
    RETURN_IF_ERROR(AddObjectAcl(job_, original, described, attributes.access));
    if (job_.source_locks && job_.destination_locks) {
      ASSIGN_OR_RETURN(attributes.lock, ReadLock(job_.source, original));
      // A default that only the destination has is meant for what is imported, too.
      has_placeholder_ = attributes.lock.mode.empty() && job_.destination_retains;
    }
    if (has_placeholder_) {
      attributes.lock.SetRetention("GOVERNANCE", RealClock().WallNow() + kPlaceholderRetention);
    }
    return attributes;
  }

  absl::Status Describe(const Headers& described, bool from_head) {
    NoteOmittedAttributes(job_, key_, described);
    ASSIGN_OR_RETURN(const VersionAttributes attributes, ReadAttributes(described, from_head));
    const auto encrypt = [this](const Headers& mode, Headers& headers) {
      return job_.kms->AddEncryption(job_.destination, upload_.object, mode, headers);
    };
    ASSIGN_OR_RETURN(upload_.attributes, CreationHeaders(attributes, encrypt));
    KeepTimeAndId(entry_.modified_unix_ms, entry_.version_id, upload_.attributes);
    if (!job_.options.ignore_etags &&
        ClassifyEtag(entry_.etag, entry_.size_bytes,
                     HeaderOf(described, "x-amz-server-side-encryption"))
            .is_digest) {
      upload_.etag = entry_.etag;
    }
    return absl::OkStatus();
  }

  absl::Status PrepareWhole() {
    auto response = OpenWithChecksum(job_.source, PinnedRead(job_, key_, entry_));
    RETURN_IF_ERROR(ExplainSourceError(response.status()));
    whole_ = *std::move(response);
    RETURN_IF_ERROR(Describe(whole_->headers(), /*from_head=*/false));
    KeepChecksum(whole_->headers(), /*keeps_parts=*/false, upload_);
    upload_.read = [this](uint64_t /*offset*/, uint64_t /*size*/) { return std::move(whole_); };
    return absl::OkStatus();
  }

  // Empty if the source does not tell.
  absl::StatusOr<std::vector<uint64_t>> ReadPartSizes(uint32_t parts) {
    if (parts == 1) return std::vector<uint64_t>{entry_.size_bytes};
    std::vector<uint64_t> sizes(parts);
    uint64_t left = entry_.size_bytes;
    for (uint32_t i = 0; i < parts && left != 0; ++i) {
      const auto reply = job_.source.CallWithRetries(
          PinnedRead(job_, key_, entry_).With("HEAD", {{"partNumber", absl::StrCat(i + 1)}}));
      const absl::Status& status = reply.status();
      if (!absl::IsInvalidArgument(status) && !absl::IsUnimplemented(status))
        RETURN_IF_ERROR(status);
      // A store that ignores partNumber describes the whole object.
      if (!reply.ok() || !reply->headers.contains("x-amz-mp-parts-count") ||
          !absl::SimpleAtoi(HeaderOf(reply->headers, "content-length"), &sizes[i]) ||
          sizes[i] > left) {
        return std::vector<uint64_t>();
      }
      left -= sizes[i];
    }
    if (left != 0) sizes.clear();
    return sizes;
  }

  absl::Status PrepareParts(uint32_t parts) {
    ASSIGN_OR_RETURN(const Headers described, HeadSource(job_, key_, entry_));
    RETURN_IF_ERROR(Describe(described, /*from_head=*/true));
    ASSIGN_OR_RETURN(upload_.parts, ReadPartSizes(parts));
    const bool keeps_parts = !upload_.parts.empty();
    if (!keeps_parts) {
      upload_.parts = EvenParts(entry_.size_bytes);
      upload_.etag.clear();
    }
    KeepChecksum(described, keeps_parts, upload_);
    // Some stores leave out the suffix of a composite checksum.
    if (!absl::StrContains(upload_.checksum, '-') &&
        HeaderOf(described, "x-amz-checksum-type") != "FULL_OBJECT" &&
        upload_.checksum_kind != ChecksumKind::kCrc64Nvme) {
      upload_.checksum_kind.reset();
    }
    // The object's ETag verifies the destination's MD5s. Only a remote source may be to blame.
    if (!upload_.etag.empty() && job_.source.is_on_disks())
      upload_.hashing = Upload::Hashing::kNone;
    if (job_.source.is_on_disks()) upload_.part_senders_max = job_.options.parallel / 2;
    ReadInRanges();
    return absl::OkStatus();
  }

  void ReadInRanges() {
    upload_.read = [this](uint64_t offset, uint64_t size) {
      StoreRequest get = PinnedRead(job_, key_, entry_);
      SetRange(offset, size, get);
      return job_.source.Open(get);
    };
  }

  // Without an MD5, only a single PUT can verify a checksum that is no CRC.
  bool MaySplit() const {
    return whole_ != nullptr && entry_.size_bytes > kUnsplitBytesMax &&
           !job_.source.is_on_disks() &&
           (!upload_.etag.empty() || !upload_.checksum_kind.has_value() ||
            IsCrc(*upload_.checksum_kind));
  }

  // An import keeps no state, so the destination stores the fingerprint with the upload.
  absl::Status PrepareResumption() {
    // A conversion has no network to fail, and may need the space of the parts.
    if (job_.options.consume || (job_.source.is_on_disks() && job_.destination.is_in_process()) ||
        (!MaySplit() && !IsWorthResuming(upload_))) {
      return absl::OkStatus();
    }
    const auto probe =
        job_.destination.CallWithRetries(job_.Request().With("GET", {{"versioning", ""}}));
    if (absl::IsUnavailable(probe.status())) return probe.status();
    if (!probe.ok() || !probe->headers.contains(kEntriesHeader)) return absl::OkStatus();
    if (MaySplit()) {
      whole_.reset();
      SplitUpload(upload_);
      ReadInRanges();
    }
    if (has_placeholder_) return absl::OkStatus();  // its date differs in each attempt
    const std::string fingerprint = FingerprintOf(upload_);
    const auto found = FindUploadByFingerprint(job_.destination, upload_.object, fingerprint);
    if (!found.ok()) return absl::IsUnavailable(found.status()) ? found.status() : absl::OkStatus();
    upload_.resumed_id = *found;
    upload_.attributes[kFingerprintHeader] = fingerprint;
    upload_.keeps_parts = [](const absl::Status& error) {
      return absl::IsUnavailable(error) || absl::IsCancelled(error);
    };
    return absl::OkStatus();
  }

  const BucketJob& job_;
  const std::string& key_;
  const Entry& entry_;
  Upload upload_;
  std::unique_ptr<HttpResponse> whole_;
  // The version has no retention, but the destination's default would give it one. The upload then
  // asks for a short one instead, which is ended afterwards.
  bool has_placeholder_ = false;
};

absl::StatusOr<Entry> CopyMarker(const BucketJob& job, const std::string& key, const Entry& entry,
                                 const Entry* current) {
  StoreRequest request = job.Request(key).With("DELETE");
  // A conditional delete adds no marker unless a version is current.
  request.at_most_once = current == nullptr || current->is_marker;
  if (!request.at_most_once) request.headers = ConditionOn(current);
  KeepTimeAndId(entry.modified_unix_ms, entry.version_id, request.headers);
  ASSIGN_OR_RETURN(const StoreReply reply, job.destination.Call(request));
  if (HeaderOf(reply.headers, "x-amz-delete-marker") != "true") {
    return absl::AbortedError("the destination added no delete marker");
  }
  ++job.report.counts.markers;
  Entry copy = entry;
  copy.version_id = HeaderOf(reply.headers, kVersionIdHeader);
  NoteNewId(job, entry, copy);
  return copy;
}

// Checks that the source would send the version.
absl::Status ProbeEntry(const BucketJob& job, const std::string& key, const Entry& entry) {
  if (entry.stored != nullptr) return entry.obstacle;
  return entry.is_marker ? absl::OkStatus() : HeadSource(job, key, entry).status();
}

// Streams one version or marker of the source into the destination, counts it, and returns the new
// entry. `current` is the destination's newest entry, or null; the write is conditional on it.
// Bytes that contradict the source's ETag or checksum never become a version.
//
// Errors: those of RemoteStore; DATA_LOSS for wrong bytes; ABORTED or NOT_FOUND if either side has
// changed. After UNAVAILABLE the entry may have been written.
absl::StatusOr<Entry> CopyEntry(const BucketJob& job, const std::string& key, const Entry& entry,
                                const Entry* current) {
  if (!job.options.dry_run) {
    return entry.is_marker ? CopyMarker(job, key, entry, current)
                           : VersionCopy(job, key, entry, current).Run();
  }
  RETURN_IF_ERROR(ProbeEntry(job, key, entry));
  NoteNewId(job, entry, entry);
  ++(entry.is_marker ? job.report.counts.markers : job.report.counts.versions);
  job.report.counts.bytes += entry.size_bytes;
  return entry;
}

// Whether an error of these functions says that the version is encrypted with SSE-C.
bool NeedsCustomerKey(const absl::Status& status) {
  return ErrorCodeOf(status) == kCustomerKeyCode;
}

// Brings the lock of an earlier copy up to the source's, but never weakens it. Replaces its tags if
// the options ask for that. Returns whether anything differed.
absl::StatusOr<bool> RefreshAttributes(const BucketJob& job, const std::string& key,
                                       const Entry& entry, const Entry& copy) {
  const StoreRequest original = job.SourceRequest(key, entry);
  const StoreRequest target = job.VersionRequest(key, copy);
  bool changed = false;
  if (job.source_locks && job.destination_locks) {
    ASSIGN_OR_RETURN(changed, RefreshLock(job, original, target));
  }
  ASSIGN_OR_RETURN(const bool closed, RefreshObjectAcl(job, original, target));
  changed |= closed;
  if (!job.options.refresh_tags) return changed;
  ASSIGN_OR_RETURN(const std::optional<StoreRequest> update, PlanTags(job, key, entry, copy));
  if (!update.has_value()) return changed;
  RETURN_IF_ERROR(PutAttribute(job, *update));
  return true;
}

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

absl::StatusOr<std::optional<StoreRequest>> PlanTags(const BucketJob& job, const std::string& key,
                                                     const Entry& entry, const Entry& copy) {
  const StoreRequest target = job.VersionRequest(key, copy);
  ASSIGN_OR_RETURN(const Tags wanted, ReadTags(job.source, job.SourceRequest(key, entry)));
  ASSIGN_OR_RETURN(const Tags found, ReadTags(job.destination, target));
  if (wanted == found) return std::nullopt;
  return TagsRequest(target, wanted);
}

KeyOutcome ImportKey(const BucketJob& job, KeyWork work) {
  return KeyImport(job, std::move(work)).Run();
}

}  // namespace ballast::s3::importer
