// SPDX-License-Identifier: Apache-2.0
#include "gateway/transfer/version_copy.h"

#include <memory>
#include <optional>
#include <utility>
#include <vector>

#include "absl/strings/ascii.h"
#include "absl/strings/escaping.h"
#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "common/base/status_macros.h"
#include "gateway/s3/body/checksum.h"
#include "gateway/s3/model/xml.h"
#include "gateway/transfer/etags.h"
#include "gateway/transfer/version_attributes.h"

namespace ballast::s3::importer {
namespace {

constexpr char kCustomerKeyReason[] = "it is encrypted with a customer's key (SSE-C)";

absl::Status WrongBytes(absl::string_view against) {
  return absl::DataLossError(
      absl::StrCat("the bytes that the source sent do not match its ", against));
}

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
  if (!entry.etag.empty()) request.headers["if-match"] = absl::StrCat("\"", entry.etag, "\"");
  return request;
}

absl::StatusOr<Headers> HeadSource(const BucketJob& job, const std::string& key,
                                   const Entry& entry) {
  StoreRequest request = PinnedRead(job, key, entry);
  request.headers["x-amz-checksum-mode"] = "ENABLED";
  absl::StatusOr<StoreReply> reply = job.source.Call(request.With("HEAD"));
  if (reply.ok()) return std::move(reply->headers);
  if (absl::IsInvalidArgument(reply.status())) {
    // Only the response to GET says why.
    RETURN_IF_ERROR(ExplainSourceError(job.source.Open(request).status()));
  }
  return reply.status();
}

Headers ConditionOn(const Entry* current) {
  if (current == nullptr || current->is_marker) return {{"if-none-match", "*"}};
  return {{"if-match", absl::StrCat("\"", current->etag, "\"")}};
}

class VersionCopy {
 public:
  VersionCopy(const BucketJob& job, const std::string& key, const Entry& entry,
              const Entry* current)
      : job_(job), key_(key), entry_(entry), condition_(ConditionOn(current)), copy_(entry) {}

  absl::StatusOr<Entry> Run() {
    const uint32_t parts = ClassifyEtag(entry_.etag, entry_.size_bytes, "").parts;
    RETURN_IF_ERROR(ExplainRefusal(parts == 0 ? CopyWhole() : CopyInParts(parts)));
    Report::Counts& counts = job_.report.counts;
    ++counts.versions;
    counts.bytes += entry_.size_bytes;
    if (!verifies_etag_ && !checksum_kind_.has_value() && !job_.source.is_on_disks())
      ++counts.size_only;
    if (copy_.etag != entry_.etag) ++counts.new_etags;
    if (attributes_.has_placeholder) RETURN_IF_ERROR(RemovePlaceholder(job_, key_, copy_));
    copy_.origin_etag = entry_.etag;
    return copy_;
  }

 private:
  static absl::Status ExplainRefusal(const absl::Status& status) {
    return ErrorCodeOf(status) == "BadDigest" ? WrongBytes("ETag or checksum") : status;
  }

  absl::Status Describe(const Headers& described, bool from_head) {
    ASSIGN_OR_RETURN(attributes_, ReadAttributes(job_, key_, entry_, described, from_head));
    verifies_etag_ = !job_.options.ignore_etags &&
                     ClassifyEtag(entry_.etag, entry_.size_bytes,
                                  HeaderOf(described, "x-amz-server-side-encryption"))
                         .is_digest;
    for (const auto& [name, value] : described) {
      if (const std::optional<ChecksumKind> kind = ChecksumKindOfHeader(name)) {
        checksum_kind_ = kind;
        checksum_ = value;
      }
    }
    return absl::OkStatus();
  }

  bool ChecksumIsComposite() const { return absl::StrContains(checksum_, '-'); }

  // Sends `response`'s body with `request`. The last bytes are held back until the size is known to
  // be right, so the destination stores neither a short nor a long body. `md5` may be null.
  absl::StatusOr<StoreReply> Pipe(HttpResponse& response, uint64_t size_bytes, StoreRequest request,
                                  Hasher* md5) {
    uint64_t left = size_bytes;
    std::string last;
    const auto expect_end = [&]() -> absl::Status {
      ASSIGN_OR_RETURN(const absl::string_view more, response.Read());
      return more.empty() ? absl::OkStatus() : WrongBytes("size");
    };
    if (size_bytes == 0) RETURN_IF_ERROR(expect_end());
    request.stream_bytes = size_bytes;
    request.stream = [&]() -> absl::StatusOr<absl::string_view> {
      if (left == 0) return absl::string_view();
      ASSIGN_OR_RETURN(const absl::string_view bytes, response.Read());
      if (bytes.empty() || bytes.size() > left) return WrongBytes("size");
      left -= bytes.size();
      job_.report.counts.bytes_read += bytes.size();
      if (md5 != nullptr) md5->Add(bytes);
      if (left != 0) return bytes;
      last = std::string(bytes);
      RETURN_IF_ERROR(expect_end());
      return absl::string_view(last);
    };
    return job_.destination.Call(request);
  }

  void NoteWritten(const StoreReply& reply, absl::string_view etag) {
    const std::string id = HeaderOf(reply.headers, "x-amz-version-id");
    copy_.version_id = id.empty() ? kNullVersion : id;
    copy_.etag = BareEtag(etag);
  }

  absl::Status CopyWhole() {
    StoreRequest get = PinnedRead(job_, key_, entry_);
    get.headers["x-amz-checksum-mode"] = "ENABLED";
    const auto response = job_.source.Open(get);
    RETURN_IF_ERROR(ExplainSourceError(response.status()));
    RETURN_IF_ERROR(Describe((*response)->headers(), /*from_head=*/false));
    StoreRequest put = job_.Request(key_).With("PUT");
    put.headers = attributes_.headers;
    put.headers.insert(condition_.begin(), condition_.end());
    put.at_most_once = entry_.size_bytes == 0 && condition_.contains("if-match");
    if (ChecksumIsComposite()) checksum_kind_.reset();
    if (checksum_kind_.has_value()) put.headers[HeaderOfChecksumKind(*checksum_kind_)] = checksum_;
    std::unique_ptr<Hasher> md5;
    if (verifies_etag_) {
      put.headers["content-md5"] = absl::Base64Escape(absl::HexStringToBytes(entry_.etag));
    } else {
      md5 = MakeHasher(ChecksumKind::kMd5);
    }
    ASSIGN_OR_RETURN(const StoreReply reply, Pipe(**response, entry_.size_bytes, put, md5.get()));
    NoteWritten(reply, HeaderOf(reply.headers, "etag"));
    if (md5 == nullptr || copy_.etag == absl::BytesToHexString(md5->Finish()))
      return absl::OkStatus();
    // Left in place, it would pass for a good copy in the next run.
    StoreRequest remove = job_.VersionRequest(key_, copy_).With("DELETE");
    remove.headers = ConditionOn(&copy_);
    remove.is_cleanup = true;
    const absl::Status removed = job_.destination.CallWithRetries(remove).status();
    return removed.ok()
               ? ChangedOnTheWay()
               : absl::InternalError(absl::StrCat("delete the damaged copy ", copy_.version_id,
                                                  ": ", removed.message()));
  }

  static absl::Status ChangedOnTheWay() {
    return absl::DataLossError("the destination received other bytes than were sent");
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

  absl::Status CopyInParts(uint32_t parts) {
    ASSIGN_OR_RETURN(const Headers described, HeadSource(job_, key_, entry_));
    RETURN_IF_ERROR(Describe(described, /*from_head=*/true));
    ASSIGN_OR_RETURN(std::vector<uint64_t> sizes, ReadPartSizes(parts));
    const bool keeps_parts = !sizes.empty();
    if (!keeps_parts) sizes = EvenParts(entry_.size_bytes);
    verifies_etag_ &= keeps_parts;
    const bool full = HeaderOf(described, "x-amz-checksum-type") == "FULL_OBJECT" ||
                      checksum_kind_ == ChecksumKind::kCrc64Nvme;
    if (checksum_kind_.has_value() &&
        !(ChecksumIsComposite() ? keeps_parts : full && IsCrc(*checksum_kind_))) {
      checksum_kind_.reset();
    }
    StoreRequest create = job_.Request(key_).With("POST", {{"uploads", ""}});
    create.headers = attributes_.headers;
    if (checksum_kind_.has_value()) {
      create.headers["x-amz-checksum-algorithm"] = AlgorithmOfChecksumKind(*checksum_kind_);
      create.headers["x-amz-checksum-type"] = ChecksumIsComposite() ? "COMPOSITE" : "FULL_OBJECT";
    }
    ASSIGN_OR_RETURN(const StoreReply created, job_.destination.Call(create));
    StoreRequest upload =
        job_.Request(key_).With("DELETE", {{"uploadId", RootText(created.body, "UploadId")}});
    absl::Status status = FillUpload(upload, sizes);
    upload.is_cleanup = true;
    if (!status.ok()) job_.destination.Call(upload).IgnoreError();  // else it expires
    return status;
  }

  absl::Status FillUpload(const StoreRequest& upload, const std::vector<uint64_t>& sizes) {
    pugi::xml_document document;
    pugi::xml_node root = AddRoot(document, "CompleteMultipartUpload");
    std::vector<std::string> md5s;
    uint64_t offset = 0;
    for (const uint64_t size : sizes) {
      const StoreRequest put = upload.With("PUT", {{"partNumber", absl::StrCat(md5s.size() + 1)}});
      absl::StatusOr<std::string> md5 = CopyPart(put, offset, size);
      for (uint32_t attempt = 0;
           absl::IsUnavailable(md5.status()) && job_.source.AwaitRetry(attempt); ++attempt) {
        md5 = CopyPart(put, offset, size);
      }
      RETURN_IF_ERROR(md5.status());
      md5s.push_back(*md5);
      const pugi::xml_node part = root.append_child("Part");
      AddNumber(part, "PartNumber", md5s.size());
      AddText(part, "ETag", *md5);
      offset += size;
    }
    if (verifies_etag_ && !absl::EqualsIgnoreCase(EtagOfParts(md5s), entry_.etag)) {
      return WrongBytes("ETag");
    }
    StoreRequest complete = upload.With("POST");
    complete.document = ToText(document);
    complete.headers = condition_;
    if (checksum_kind_.has_value())
      complete.headers[HeaderOfChecksumKind(*checksum_kind_)] = checksum_;
    ASSIGN_OR_RETURN(const StoreReply reply, job_.destination.CallWithRetries(complete));
    NoteWritten(reply, RootText(reply.body, "ETag"));
    return copy_.etag.empty() ? absl::UnavailableError("destination: the upload was not completed")
                              : absl::OkStatus();
  }

  // Returns the part's MD5 in hex.
  absl::StatusOr<std::string> CopyPart(const StoreRequest& put, uint64_t offset, uint64_t size) {
    // The object's ETag verifies the destination's MD5s. Only a remote source may be to blame.
    const std::unique_ptr<Hasher> md5 =
        verifies_etag_ && job_.source.is_on_disks() ? nullptr : MakeHasher(ChecksumKind::kMd5);
    StoreReply reply;
    if (size == 0) {
      ASSIGN_OR_RETURN(reply, job_.destination.Call(put));
    } else {
      StoreRequest get = PinnedRead(job_, key_, entry_);
      get.headers["range"] = absl::StrCat("bytes=", offset, "-", offset + size - 1);
      ASSIGN_OR_RETURN(const auto response, job_.source.Open(get));
      ASSIGN_OR_RETURN(reply, Pipe(*response, size, put, md5.get()));
    }
    std::string hex = BareEtag(HeaderOf(reply.headers, "etag"));
    if (md5 != nullptr && hex != absl::BytesToHexString(md5->Finish())) return ChangedOnTheWay();
    return hex;
  }

  const BucketJob& job_;
  const std::string& key_;
  const Entry& entry_;
  const Headers condition_;
  Entry copy_;
  NewAttributes attributes_;
  bool verifies_etag_ = false;
  std::optional<ChecksumKind> checksum_kind_;  // the destination verifies and keeps `checksum_`
  std::string checksum_;
};

absl::StatusOr<Entry> CopyMarker(const BucketJob& job, const std::string& key, const Entry& entry,
                                 const Entry* current) {
  StoreRequest request = job.Request(key).With("DELETE");
  // A conditional delete adds no marker unless a version is current.
  request.at_most_once = current == nullptr || current->is_marker;
  if (!request.at_most_once) request.headers = ConditionOn(current);
  request.headers["x-amz-ballast-modified-ms"] = absl::StrCat(entry.modified_unix_ms);
  ASSIGN_OR_RETURN(const StoreReply reply, job.destination.Call(request));
  if (HeaderOf(reply.headers, "x-amz-delete-marker") != "true") {
    return absl::AbortedError("the destination added no delete marker");
  }
  ++job.report.counts.markers;
  Entry copy = entry;
  copy.version_id = HeaderOf(reply.headers, "x-amz-version-id");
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

}  // namespace ballast::s3::importer
