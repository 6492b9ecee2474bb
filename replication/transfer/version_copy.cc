// SPDX-License-Identifier: Apache-2.0
#include "replication/transfer/version_copy.h"

#include <algorithm>
#include <memory>
#include <optional>
#include <utility>
#include <vector>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "catalog/objects/replicas.h"
#include "catalog/protocol/version_ids.h"
#include "catalog/protocol/xml.h"
#include "common/base/status_macros.h"
#include "common/env/clock.h"
#include "replication/transfer/etags.h"
#include "replication/transfer/object_acls.h"
#include "replication/transfer/remote_store.h"
#include "replication/transfer/verified_upload.h"
#include "replication/transfer/version_attributes.h"
#include "s3/body/checksum.h"

namespace ballast::s3::importer {
namespace {

constexpr char kCustomerKeyReason[] = "it is encrypted with a customer's key (SSE-C)";

// Stores report a missing customer key only in the message of a 400.
absl::Status ExplainSourceError(const absl::Status& status) {
  const std::string text = absl::AsciiStrToLower(status.message());
  return absl::IsInvalidArgument(status) &&
                 (absl::StrContains(text, "encrypt") || absl::StrContains(text, "customer"))
             ? absl::FailedPreconditionError(kCustomerKeyReason)
             : status;
}

StoreRequest PinnedRead(const BucketJob& job, const std::string& key, const Entry& entry) {
  StoreRequest request = job.SourceRequest(key, entry);
  AskForAccess(job, request);
  if (!entry.etag.empty()) request.headers["if-match"] = absl::StrCat("\"", entry.etag, "\"");
  return request;
}

// Some stores refuse the header, and a response to HEAD does not say what was refused.
absl::StatusOr<std::unique_ptr<HttpResponse>> OpenWithChecksum(Store& source,
                                                               const StoreRequest& request) {
  StoreRequest asking = request;
  asking.headers["x-amz-checksum-mode"] = "ENABLED";
  auto response = source.Open(asking);
  if (absl::IsInvalidArgument(response.status()) &&
      (request.method == "HEAD" ||
       absl::StrContains(response.status().message(), "checksum-mode"))) {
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

void AskToKeepId(const Entry& entry, Headers& headers) {
  if (CanKeepVersionId(entry.version_id)) headers[kVersionIdHeader] = entry.version_id;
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
    if (has_placeholder_) RETURN_IF_ERROR(RemovePlaceholder(job_, key_, copy));
    copy.origin_etag = entry_.etag;
    return copy;
  }

 private:
  absl::Status Describe(const Headers& described, bool from_head) {
    ASSIGN_OR_RETURN(NewAttributes attributes,
                     ReadAttributes(job_, key_, entry_, described, from_head));
    upload_.attributes = std::move(attributes.headers);
    AskToKeepId(entry_, upload_.attributes);
    has_placeholder_ = attributes.has_placeholder;
    if (!job_.options.ignore_etags &&
        ClassifyEtag(entry_.etag, entry_.size_bytes,
                     HeaderOf(described, "x-amz-server-side-encryption"))
            .is_digest) {
      upload_.etag = entry_.etag;
    }
    for (const auto& [name, value] : described) {
      if (const std::optional<ChecksumKind> kind = ChecksumKindOfHeader(name)) {
        upload_.checksum_kind = kind;
        upload_.checksum = value;
      }
    }
    return absl::OkStatus();
  }

  bool ChecksumIsComposite() const { return absl::StrContains(upload_.checksum, '-'); }

  absl::Status PrepareWhole() {
    auto response = OpenWithChecksum(job_.source, PinnedRead(job_, key_, entry_));
    RETURN_IF_ERROR(ExplainSourceError(response.status()));
    whole_ = *std::move(response);
    RETURN_IF_ERROR(Describe(whole_->headers(), /*from_head=*/false));
    if (ChecksumIsComposite()) upload_.checksum_kind.reset();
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
    std::optional<ChecksumKind>& kind = upload_.checksum_kind;
    const bool full = HeaderOf(described, "x-amz-checksum-type") == "FULL_OBJECT" ||
                      kind == ChecksumKind::kCrc64Nvme;
    if (kind.has_value() && !(ChecksumIsComposite() ? keeps_parts : full && IsCrc(*kind))) {
      kind.reset();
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
      get.headers["range"] = absl::StrCat("bytes=", offset, "-", offset + size - 1);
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
  bool has_placeholder_ = false;
};

absl::StatusOr<Entry> CopyMarker(const BucketJob& job, const std::string& key, const Entry& entry,
                                 const Entry* current) {
  StoreRequest request = job.Request(key).With("DELETE");
  // A conditional delete adds no marker unless a version is current.
  request.at_most_once = current == nullptr || current->is_marker;
  if (!request.at_most_once) request.headers = ConditionOn(current);
  request.headers["x-amz-ballast-modified-ms"] = absl::StrCat(entry.modified_unix_ms);
  AskToKeepId(entry, request.headers);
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
  return absl::IsFailedPrecondition(status) && status.message() == kCustomerKeyReason;
}

namespace {

constexpr absl::Duration kRetentionMin = absl::Seconds(2);

std::string RetentionDate(absl::Time time) {
  return absl::FormatTime("%Y-%m-%dT%H:%M:%E3SZ", time, absl::UTCTimeZone());
}

absl::StatusOr<std::string> ReadLockDocument(Store& store, const StoreRequest& version,
                                             const char* subresource) {
  absl::StatusOr<StoreReply> reply = store.Call(version.With("GET", {{subresource, ""}}));
  const std::string code = ErrorCodeOf(reply.status());
  // The last two are SeaweedFS's.
  if (code == "NoSuchObjectLockConfiguration" || code == "NoSuchObjectLegalHold" ||
      code == "ObjectLockConfigurationNotFoundError") {
    return "";
  }
  RETURN_IF_ERROR(reply.status());
  return std::move(reply->body);
}

}  // namespace

void VersionLock::SetRetention(std::string new_mode, absl::Time new_until) {
  if (new_until <= RealClock().WallNow() + kRetentionMin) return;
  mode = std::move(new_mode);
  until = absl::FromUnixMillis(absl::ToUnixMillis(new_until));
}

void VersionLock::AddTo(Headers& headers) const {
  if (!mode.empty()) {
    headers["x-amz-object-lock-mode"] = mode;
    headers["x-amz-object-lock-retain-until-date"] = RetentionDate(until);
  }
  if (held) headers["x-amz-object-lock-legal-hold"] = "ON";
}

// Not from the headers of GET, which silently lack the lock if the key may not read it.
absl::StatusOr<VersionLock> ReadLock(Store& store, const StoreRequest& version) {
  ASSIGN_OR_RETURN(const std::string retention, ReadLockDocument(store, version, "retention"));
  ASSIGN_OR_RETURN(const std::string hold, ReadLockDocument(store, version, "legal-hold"));
  VersionLock lock;
  lock.held = RootText(hold, "Status") == "ON";
  const std::string mode = RootText(retention, "Mode");
  if (mode.empty()) return lock;
  absl::Time until;
  if (!absl::ParseTime(absl::RFC3339_full, RootText(retention, "RetainUntilDate"), &until,
                       nullptr)) {
    return absl::InvalidArgumentError("its retention has an invalid date");
  }
  lock.SetRetention(mode, until);
  return lock;
}

absl::StatusOr<Tags> ReadTags(Store& store, const StoreRequest& version) {
  const absl::StatusOr<StoreReply> reply = store.Call(version.With("GET", {{"tagging", ""}}));
  if (absl::IsUnimplemented(reply.status()) || ErrorCodeOf(reply.status()) == "NoSuchTagSet")
    return Tags();
  RETURN_IF_ERROR(reply.status());
  pugi::xml_document document;
  const auto root = ParseRoot(document, reply->body, "Tagging");
  if (!root.ok()) return absl::InvalidArgumentError("its tags are not a Tagging document");
  Tags tags;
  for (const pugi::xml_node tag : root->child("TagSet").children("Tag")) {
    tags[tag.child_value("Key")] = tag.child_value("Value");
  }
  return tags;
}

StoreRequest AttributeRequest(const StoreRequest& version, const char* subresource,
                              std::string document) {
  StoreRequest request = version.With("PUT", {{subresource, ""}});
  request.document = std::move(document);
  return request;
}

StoreRequest LegalHoldRequest(const StoreRequest& version, bool held) {
  return AttributeRequest(
      version, "legal-hold",
      absl::StrCat("<LegalHold><Status>", held ? "ON" : "OFF", "</Status></LegalHold>"));
}

std::optional<StoreRequest> PlanRetention(const StoreRequest& version, const VersionLock& wanted,
                                          const VersionLock& found) {
  const std::string mode = found.mode == "COMPLIANCE" ? found.mode : wanted.mode;
  if (wanted.mode.empty() || (wanted.until <= found.until && mode == found.mode))
    return std::nullopt;
  pugi::xml_document document;
  const pugi::xml_node root = AddRoot(document, "Retention");
  AddText(root, "Mode", mode);
  AddText(root, "RetainUntilDate", RetentionDate(std::max(wanted.until, found.until)));
  StoreRequest request = AttributeRequest(version, "retention", ToText(document));
  if (mode != found.mode) request.headers["x-amz-bypass-governance-retention"] = "true";
  return request;
}

}  // namespace ballast::s3::importer
