// SPDX-License-Identifier: Apache-2.0
#include "importer/s3/version_copy.h"

#include <memory>
#include <optional>
#include <utility>
#include <vector>

#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "catalog/objects/object_facts.h"
#include "catalog/objects/replicas.h"
#include "catalog/protocol/version_ids.h"
#include "common/base/status_macros.h"
#include "common/env/clock.h"
#include "replication/transfer/etags.h"
#include "replication/transfer/object_acls.h"
#include "replication/transfer/remote_store.h"
#include "replication/transfer/verified_upload.h"
#include "replication/transfer/version_requests.h"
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

}  // namespace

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

absl::Status ProbeEntry(const BucketJob& job, const std::string& key, const Entry& entry) {
  if (entry.stored != nullptr) return entry.obstacle;
  return entry.is_marker ? absl::OkStatus() : HeadSource(job, key, entry).status();
}

bool NeedsCustomerKey(const absl::Status& status) {
  return ErrorCodeOf(status) == kCustomerKeyCode;
}

absl::StatusOr<std::optional<StoreRequest>> PlanTags(const BucketJob& job, const std::string& key,
                                                     const Entry& entry, const Entry& copy) {
  const StoreRequest target = job.VersionRequest(key, copy);
  ASSIGN_OR_RETURN(const Tags wanted, ReadTags(job.source, job.SourceRequest(key, entry)));
  ASSIGN_OR_RETURN(const Tags found, ReadTags(job.destination, target));
  if (wanted == found) return std::nullopt;
  return TagsRequest(target, wanted);
}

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

}  // namespace ballast::s3::importer
