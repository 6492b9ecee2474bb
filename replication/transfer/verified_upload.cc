// SPDX-License-Identifier: Apache-2.0
#include "replication/transfer/verified_upload.h"

#include <algorithm>
#include <atomic>
#include <map>
#include <thread>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/escaping.h"
#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "catalog/objects/object_attributes.h"
#include "catalog/objects/object_facts.h"
#include "catalog/objects/replicas.h"
#include "catalog/protocol/version_ids.h"
#include "catalog/protocol/xml.h"
#include "common/base/status_macros.h"
#include "common/env/clock.h"
#include "common/env/optional_thread.h"
#include "common/types/limits.h"
#include "replication/transfer/etags.h"
#include "replication/transfer/key_plan.h"
#include "replication/transfer/listing_page.h"
#include "replication/transfer/remote_store.h"
#include "s3/api/parameters.h"
#include "s3/auth/signature_v4.h"
#include "s3/body/md5.h"

namespace ballast::s3::importer {
namespace {

std::atomic<uint32_t> part_senders = 0;

// The destination will never complete the upload with these parts.
bool RejectsParts(const absl::Status& status) {
  const std::string code = ErrorCodeOf(status);
  return code == "InvalidPart" || code == "InvalidPartOrder" || code == "EntityTooSmall";
}

absl::Status WrongBytes(absl::string_view against) {
  return absl::DataLossError(
      absl::StrCat("the bytes that the source sent do not match its ", against));
}

absl::Status ChangedInTransit() {
  return absl::DataLossError("the destination received other bytes than were sent");
}

struct StoredPart {
  uint64_t size_bytes = 0;
  std::string etag;  // without quotes
};
using StoredParts = std::map<uint64_t, StoredPart>;  // by number

// `upload` has the key and the uploadId.
absl::StatusOr<StoredParts> ListStoredParts(Store& store, const StoreRequest& upload) {
  StoredParts parts;
  for (uint64_t after = 0;; after = parts.rbegin()->first) {
    StoreRequest list = upload.With("GET");
    if (after != 0) list.query.emplace_back("part-number-marker", absl::StrCat(after));
    ASSIGN_OR_RETURN(const StoreReply reply, store.CallWithRetries(list));
    pugi::xml_document document;
    document.load_buffer(reply.body.data(), reply.body.size());
    for (const pugi::xml_node node : document.document_element().children("Part")) {
      uint64_t number = 0;
      uint64_t size = 0;
      if (absl::SimpleAtoi(TextOf(node, "PartNumber"), &number) && number <= kUploadPartsMax &&
          absl::SimpleAtoi(TextOf(node, "Size"), &size)) {
        parts[number] = {size, BareEtag(TextOf(node, "ETag").substr(0, KiB(1)))};
      }
    }
    if (TextOf(document.document_element(), "IsTruncated") != "true" || parts.empty() ||
        parts.rbegin()->first <= after) {
      return parts;
    }
  }
}

class UploadSender {
 public:
  UploadSender(Store& destination, const Upload& upload)
      : destination_(destination), upload_(upload) {
    if (!upload.parts.empty() && !upload.etag.empty() && !EtagIsComposite()) whole_md5_.emplace();
  }

  absl::StatusOr<Uploaded> Run() {
    const absl::Status status = upload_.parts.empty() ? SendWhole() : SendInParts();
    if (ErrorCodeOf(status) == "BadDigest") return WrongBytes("ETag or checksum");
    RETURN_IF_ERROR(status);
    return uploaded_;
  }

 private:
  using Hashing = Upload::Hashing;

  struct Digests {
    std::string md5;       // raw; empty: unknown
    std::string checksum;  // in base64; empty: none
  };
  struct SentPart {
    std::string etag;
    std::string checksum;
  };

  bool ChecksumIsComposite() const { return absl::StrContains(upload_.checksum, '-'); }
  bool EtagIsComposite() const { return absl::StrContains(upload_.etag, '-'); }

  // A part may be hashed several times, and only the last time counts for the object's MD5.
  std::unique_ptr<Hasher> BeginMd5() {
    if (whole_md5_.has_value()) whole_md5_ = md5_before_part_;
    return MakeHasher(ChecksumKind::kMd5);
  }

  void AddBytes(absl::string_view bytes, Hasher& md5) {
    md5.Add(bytes);
    if (whole_md5_.has_value()) whole_md5_->Add(bytes);
  }

  absl::StatusOr<Digests> Hash(uint64_t offset, uint64_t size, std::optional<ChecksumKind> kind) {
    const std::unique_ptr<Hasher> md5 = BeginMd5();
    const std::unique_ptr<Hasher> checksum = kind.has_value() ? MakeHasher(*kind) : nullptr;
    if (size != 0) {
      ASSIGN_OR_RETURN(const std::unique_ptr<HttpResponse> body, upload_.read(offset, size));
      while (true) {
        ASSIGN_OR_RETURN(const absl::string_view bytes, body->Read());
        if (bytes.empty()) break;
        AddBytes(bytes, *md5);
        if (checksum != nullptr) checksum->Add(bytes);
      }
    }
    return Digests{md5->Finish(),
                   checksum == nullptr ? "" : absl::Base64Escape(checksum->Finish())};
  }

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
    if (size_bytes == 0) {
      RETURN_IF_ERROR(expect_end());
      RETURN_IF_ERROR(upload_.admit(0));
    }
    request.stream_bytes = size_bytes;
    request.stream = [&]() -> absl::StatusOr<absl::string_view> {
      if (left == 0) return absl::string_view();
      ASSIGN_OR_RETURN(const absl::string_view bytes, response.Read());
      if (bytes.empty() || bytes.size() > left) return WrongBytes("size");
      left -= bytes.size();
      RETURN_IF_ERROR(upload_.admit(bytes.size()));
      if (md5 != nullptr) AddBytes(bytes, *md5);
      if (left != 0) return bytes;
      last = std::string(bytes);
      RETURN_IF_ERROR(expect_end());
      return absl::string_view(last);
    };
    return destination_.Call(request);
  }

  // Sends a range. `md5` is raw, and is set if it is empty and is to be computed.
  absl::StatusOr<StoreReply> SendRange(StoreRequest put, uint64_t offset, uint64_t size,
                                       std::string& md5) {
    std::unique_ptr<Hasher> hasher;
    if (!md5.empty()) {
      put.headers["content-md5"] = absl::Base64Escape(md5);
    } else if (upload_.hashing != Hashing::kNone || whole_md5_.has_value()) {
      hasher = BeginMd5();
    }
    RETURN_IF_ERROR(destination_.AwaitPause());
    const bool is_empty_part = size == 0 && !upload_.parts.empty();
    ASSIGN_OR_RETURN(const std::unique_ptr<HttpResponse> body,
                     is_empty_part ? DocumentResponse("") : upload_.read(offset, size));
    absl::StatusOr<StoreReply> reply = Pipe(*body, size, std::move(put), hasher.get());
    if (hasher != nullptr) md5 = hasher->Finish();
    return reply;
  }

  bool Confirms(const StoreReply& reply, const std::string& md5) const {
    const std::string etag = BareEtag(HeaderOf(reply.headers, "etag"));
    if (!upload_.to_ballast && reply.headers.contains("x-amz-server-side-encryption")) {
      return !etag.empty();
    }
    return md5.empty() || absl::EqualsIgnoreCase(etag, absl::BytesToHexString(md5));
  }

  void NoteWritten(const StoreReply& reply, absl::string_view etag) {
    const std::string id = HeaderOf(reply.headers, "x-amz-version-id");
    uploaded_ = {id.empty() ? kNullVersion : id, BareEtag(etag)};
  }

  absl::Status SendWhole() {
    StoreRequest put = upload_.object.With("PUT");
    put.headers = upload_.attributes;
    put.headers.insert(upload_.condition.begin(), upload_.condition.end());
    put.at_most_once =
        upload_.size_bytes == 0 && (!upload_.to_ballast || upload_.condition.contains("if-match"));
    if (upload_.checksum_kind.has_value()) {
      put.headers[HeaderOfChecksumKind(*upload_.checksum_kind)] = upload_.checksum;
    }
    Digests digests{absl::HexStringToBytes(upload_.etag), ""};
    if (digests.md5.empty() && upload_.hashing == Hashing::kBeforeSending) {
      ASSIGN_OR_RETURN(digests, Hash(0, upload_.size_bytes, std::nullopt));
    }
    ASSIGN_OR_RETURN(const StoreReply reply, SendRange(put, 0, upload_.size_bytes, digests.md5));
    NoteWritten(reply, HeaderOf(reply.headers, "etag"));
    return Confirms(reply, digests.md5) ? absl::OkStatus() : RemoveDamaged();
  }

  // Left in place, it would pass for a good copy.
  absl::Status RemoveDamaged() {
    const bool is_conditional = upload_.to_ballast && !uploaded_.etag.empty();
    if (uploaded_.version_id == kNullVersion && !is_conditional) return ChangedInTransit();
    StoreRequest remove = upload_.object.With("DELETE", {{"versionId", uploaded_.version_id}});
    if (is_conditional) remove.headers["if-match"] = absl::StrCat("\"", uploaded_.etag, "\"");
    remove.is_cleanup = true;
    const absl::Status removed = destination_.CallWithRetries(remove).status();
    return removed.ok()
               ? ChangedInTransit()
               : absl::InternalError(absl::StrCat("delete the damaged copy ", uploaded_.version_id,
                                                  ": ", removed.message()));
  }

  StoreRequest RequestFor(const std::string& id) const {
    return upload_.object.With("DELETE", {{"uploadId", id}});
  }

  // False if a new upload is needed.
  absl::StatusOr<bool> Resume() {
    if (upload_.resumed_id.empty()) return false;
    absl::StatusOr<StoredParts> listed =
        ListStoredParts(destination_, RequestFor(upload_.resumed_id));
    if (absl::IsUnavailable(listed.status()) || absl::IsCancelled(listed.status()))
      return listed.status();
    if (!listed.ok()) return false;
    stored_ = *std::move(listed);
    has_failed_ = true;
    return true;
  }

  // Returns the id.
  absl::StatusOr<std::string> Create() {
    RETURN_IF_ERROR(destination_.AwaitPause());
    StoreRequest create = upload_.object.With("POST", {{"uploads", ""}});
    create.headers = upload_.attributes;
    if (upload_.checksum_kind.has_value()) {
      create.headers["x-amz-checksum-algorithm"] = AlgorithmOfChecksumKind(*upload_.checksum_kind);
      create.headers["x-amz-checksum-type"] = ChecksumIsComposite() ? "COMPOSITE" : "FULL_OBJECT";
    }
    ASSIGN_OR_RETURN(const StoreReply created, destination_.Call(create));
    std::string id = RootText(created.body, "UploadId");
    // Without it, the requests below would replace and delete the object itself.
    if (id.empty()) return absl::UnavailableError("destination: it began no upload");
    return id;
  }

  absl::Status SendInParts() {
    ASSIGN_OR_RETURN(const bool resumes, Resume());
    std::string id = upload_.resumed_id;
    absl::Status status;
    if (!resumes) {
      ASSIGN_OR_RETURN(id, Create());
      status = Report(id);
    }
    StoreRequest abort = RequestFor(id);
    if (status.ok()) {
      status = FillUpload(abort);
      if (!status.ok() && !RejectsParts(status) && upload_.keeps_parts != nullptr &&
          upload_.keeps_parts(status)) {
        return status;
      }
    }
    abort.is_cleanup = true;
    abort.silence_max = upload_.abort_max;
    if (status.ok() || destination_.Call(abort).ok()) Report("").IgnoreError();
    return status;
  }

  absl::Status Report(const std::string& id) const {
    return upload_.on_upload == nullptr ? absl::OkStatus() : upload_.on_upload(id);
  }

  bool AwaitRetry(const absl::Status& status, uint32_t attempt) {
    if (!absl::IsUnavailable(status)) return false;
    has_failed_ = true;
    return has_parts_ && attempt < upload_.retries_min ? destination_.AwaitBackoff(attempt)
                                                       : destination_.AwaitRetry(attempt);
  }

  // One result for each part. After a failure, later parts may not have been tried.
  std::vector<absl::StatusOr<SentPart>> SendParts(const StoreRequest& upload) {
    const std::vector<uint64_t>& sizes = upload_.parts;
    std::vector<uint64_t> offsets(sizes.size());
    for (size_t i = 1; i < sizes.size(); ++i) offsets[i] = offsets[i - 1] + sizes[i - 1];
    std::vector<absl::StatusOr<SentPart>> sent(sizes.size());
    std::atomic<size_t> next = 0;
    const auto send_next = [&] {
      const size_t i = next++;
      if (i >= sizes.size()) return false;
      uint32_t attempt = 0;
      do {
        sent[i] = ProvidePart(upload, i + 1, offsets[i], sizes[i]);
      } while (AwaitRetry(sent[i].status(), attempt++));
      if (sent[i].ok()) {
        has_parts_ = true;
        if (whole_md5_.has_value()) md5_before_part_ = *whole_md5_;
      } else {
        next = sizes.size();
      }
      return true;
    };
    const auto send_rest = [&send_next] {
      while (send_next()) {
      }
      --part_senders;
    };
    std::vector<std::thread> others;
    ++part_senders;
    do {
      while (!whole_md5_.has_value() && part_senders < upload_.part_senders_max &&
             next + others.size() + 1 < sizes.size()) {
        ++part_senders;
        if (TryStartThread(others, send_rest)) continue;
        --part_senders;
        break;
      }
    } while (send_next());
    --part_senders;
    for (std::thread& other : others) other.join();
    return sent;
  }

  absl::Status FillUpload(const StoreRequest& upload) {
    pugi::xml_document document;
    pugi::xml_node root = AddRoot(document, "CompleteMultipartUpload");
    std::vector<std::string> etags;
    for (const absl::StatusOr<SentPart>& sent : SendParts(upload)) {
      RETURN_IF_ERROR(sent.status());
      etags.push_back(sent->etag);
      const pugi::xml_node part = root.append_child("Part");
      AddNumber(part, "PartNumber", etags.size());
      AddText(part, "ETag", sent->etag);
      if (!sent->checksum.empty()) {
        const std::string element = "Checksum" + AlgorithmOfChecksumKind(*upload_.checksum_kind);
        AddText(part, element.c_str(), sent->checksum);
      }
    }
    if (!upload_.etag.empty()) {
      const std::string etag = whole_md5_.has_value() ? absl::BytesToHexString(whole_md5_->Finish())
                                                      : EtagOfParts(etags);
      if (!absl::EqualsIgnoreCase(etag, upload_.etag)) return WrongBytes("ETag");
    }
    StoreRequest complete = upload.With("POST");
    complete.document = ToText(document);
    complete.headers.insert(upload_.condition.begin(), upload_.condition.end());
    complete.silence_max = HttpRequest().silence_max;
    if (upload_.checksum_kind.has_value() && (upload_.to_ballast || !ChecksumIsComposite())) {
      complete.headers[HeaderOfChecksumKind(*upload_.checksum_kind)] = upload_.checksum;
      if (!upload_.to_ballast) complete.headers["x-amz-checksum-type"] = "FULL_OBJECT";
    }
    if (!upload_.whole_digests.empty())
      complete.headers[kWholeHeader] = EncodeTags(upload_.whole_digests);
    for (uint32_t attempt = 0;; ++attempt) {
      absl::Status status = Complete(complete);
      if (!AwaitRetry(status, attempt)) return status;
    }
  }

  absl::Status Complete(const StoreRequest& request) {
    RETURN_IF_ERROR(destination_.AwaitPause());
    RETURN_IF_ERROR(upload_.admit(0));
    ASSIGN_OR_RETURN(const StoreReply reply, destination_.Call(request));
    NoteWritten(reply, RootText(reply.body, "ETag"));
    if (!uploaded_.etag.empty()) return absl::OkStatus();
    // A store may send the status 200 before it knows the outcome.
    absl::Status refusal = RefusalOf("destination", 200, reply.body);
    if (RejectsParts(refusal)) return refusal;
    return WithErrorCode(
        absl::UnavailableError(absl::StrCat(refusal.message(), "; the upload was not completed")),
        ErrorCodeOf(refusal));
  }

  // Uses the part that the destination has if it is the right one, and otherwise sends it.
  absl::StatusOr<SentPart> ProvidePart(const StoreRequest& upload, uint64_t number, uint64_t offset,
                                       uint64_t size) {
    const auto found = stored_.find(number);
    const std::string etag =
        found != stored_.end() && found->second.size_bytes == size ? found->second.etag : "";
    const bool hashes_first = upload_.hashing == Hashing::kBeforeSending;
    const bool is_verified_at_end =
        EtagIsComposite() || (upload_.checksum_kind.has_value() && !whole_md5_.has_value());
    if (!etag.empty() && !hashes_first && is_verified_at_end) return SentPart{etag, ""};
    Digests digests;
    if (hashes_first || !etag.empty()) {
      ASSIGN_OR_RETURN(digests, Hash(offset, size, upload_.checksum_kind));
    }
    if (!etag.empty() && (IsEtagOf(digests, etag) || (hashes_first && has_opaque_etags_))) {
      return SentPart{etag, digests.checksum};
    }
    // A proxy may accept a whole body before the store refuses it, despite "Expect: 100-continue".
    if (has_failed_ && upload_.keeps_parts != nullptr) {
      absl::Status ready = destination_.Call(upload.With("GET", {{"max-parts", "1"}})).status();
      if (absl::IsUnavailable(ready)) return ready;
    }
    auto sent = SendPart(upload.With("PUT", {{"partNumber", absl::StrCat(number)}}), offset, size,
                         std::move(digests));
    if (sent.ok() && etag.empty() && upload_.on_part != nullptr) upload_.on_part();
    return sent;
  }

  static bool IsEtagOf(const Digests& digests, absl::string_view etag) {
    return absl::EqualsIgnoreCase(etag, absl::BytesToHexString(digests.md5));
  }

  absl::StatusOr<SentPart> SendPart(StoreRequest put, uint64_t offset, uint64_t size,
                                    Digests digests) {
    if (!digests.checksum.empty()) {
      put.headers[HeaderOfChecksumKind(*upload_.checksum_kind)] = digests.checksum;
    }
    ASSIGN_OR_RETURN(const StoreReply reply, SendRange(std::move(put), offset, size, digests.md5));
    if (!Confirms(reply, digests.md5)) return ChangedInTransit();
    SentPart part{BareEtag(HeaderOf(reply.headers, "etag")), digests.checksum};
    has_opaque_etags_ = !IsEtagOf(digests, part.etag);
    return part;
  }

  Store& destination_;
  const Upload& upload_;
  Uploaded uploaded_;
  StoredParts stored_;  // by an earlier attempt
  std::optional<Md5>
      whole_md5_;  // if parts have to give a plain ETag; they are then sent in sequence
  Md5 md5_before_part_;
  std::atomic<bool> has_parts_ = false;
  std::atomic<bool> has_failed_ = false;
  // The destination encrypts, so only its own check of Content-MD5 has verified the stored parts.
  std::atomic<bool> has_opaque_etags_ = false;
};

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

StoreRequest RetentionRequest(const StoreRequest& version, std::string document, bool bypasses) {
  StoreRequest request = AttributeRequest(version, "retention", std::move(document));
  if (bypasses) request.headers["x-amz-bypass-governance-retention"] = "true";
  return request;
}

}  // namespace

absl::StatusOr<Uploaded> SendUpload(Store& destination, const Upload& upload) {
  return UploadSender(destination, upload).Run();
}

Headers ConditionOn(const Entry* current) {
  if (current == nullptr || current->is_marker) return {{"if-none-match", "*"}};
  return {{"if-match", absl::StrCat("\"", current->etag, "\"")}};
}

void SplitUpload(Upload& upload) {
  upload.parts = EvenParts(upload.size_bytes);
  if (upload.to_ballast && !upload.etag.empty()) {
    upload.whole_digests["etag"] = absl::AsciiStrToLower(upload.etag);
    if (upload.checksum_kind.has_value()) {
      upload.whole_digests[HeaderOfChecksumKind(*upload.checksum_kind)] = upload.checksum;
    }
  }
  // Only a CRC can be computed from those of the parts.
  if (upload.checksum_kind.has_value() && !IsCrc(*upload.checksum_kind))
    upload.checksum_kind.reset();
}

bool IsWorthResuming(const Upload& upload) {
  return !upload.parts.empty() && upload.size_bytes >= MiB(1);
}

std::string FingerprintOf(const Upload& upload) {
  Tags fields = upload.attributes;
  fields[":bucket"] = upload.object.bucket;
  fields[":key"] = upload.object.key;
  fields[":parts"] = absl::StrJoin(upload.parts, ",");
  if (upload.checksum_kind.has_value()) {
    fields[HeaderOfChecksumKind(*upload.checksum_kind)] = upload.checksum;
  }
  return absl::BytesToHexString(Sha256(EncodeTags(fields)).substr(0, 16));
}

absl::StatusOr<std::string> FindUploadByFingerprint(Store& store, const StoreRequest& object,
                                                    const std::string& fingerprint) {
  // A key sorts before all others that start with it, so the first page has its uploads.
  StoreRequest list =
      object.With("GET", {{"uploads", ""}, {"prefix", object.key}, {"encoding-type", "url"}});
  list.key.clear();
  ASSIGN_OR_RETURN(const StoreReply reply, store.CallWithRetries(list));
  pugi::xml_document document;
  document.load_buffer(reply.body.data(), reply.body.size());
  for (const pugi::xml_node node : document.document_element().children("Upload")) {
    if (TextOf(node, "BallastFingerprint") == fingerprint) return TextOf(node, "UploadId");
  }
  return "";
}

bool IsCopiedHeader(absl::string_view name) {
  return AttributeOf(name).PassesAsIs(ObjectPath::kImport);
}

void VersionLock::SetRetention(std::string new_mode, absl::Time new_until) {
  if (new_until <= RealClock().WallNow() + kRetentionMin) return;
  mode = std::move(new_mode);
  until = absl::FromUnixMillis(absl::ToUnixMillis(new_until));
}

absl::StatusOr<Headers> CreationHeaders(const VersionAttributes& attributes, Encrypt encrypt) {
  Headers headers = attributes.description;
  headers.erase(kExtractHeader);
  if (!attributes.tags.empty()) headers[kTaggingName] = EncodeTags(attributes.tags);
  for (const auto& [name, value] : attributes.access) headers[name] = value;
  const VersionLock& lock = attributes.lock;
  if (!lock.mode.empty()) {
    headers["x-amz-object-lock-mode"] = lock.mode;
    headers["x-amz-object-lock-retain-until-date"] = RetentionDate(lock.until);
  }
  if (lock.held) headers["x-amz-object-lock-legal-hold"] = "ON";
  if (!attributes.encryption.empty()) RETURN_IF_ERROR(encrypt(attributes.encryption, headers));
  return headers;
}

void KeepTimeAndId(uint64_t modified_unix_ms, const std::string& version_id, Headers& headers) {
  headers[std::string(param::kImportedTime.name)] = absl::StrCat(modified_unix_ms);
  if (CanKeepVersionId(version_id)) headers[kVersionIdHeader] = version_id;
}

void KeepChecksum(const Headers& headers, bool keeps_parts, Upload& upload) {
  for (const auto& [name, value] : headers) {
    const std::optional<ChecksumKind> kind = ChecksumKindOfHeader(name);
    if (!kind.has_value()) continue;
    const bool is_composite = absl::StrContains(value, '-');
    // Only a CRC can be computed from those of the parts.
    if (is_composite ? keeps_parts : upload.parts.empty() || IsCrc(*kind)) {
      upload.checksum_kind = kind;
      upload.checksum = value;
    }
  }
}

void VerifyByCrc32c(uint32_t crc32c, Upload& upload) {
  upload.checksum_kind = ChecksumKind::kCrc32c;
  upload.checksum =
      absl::Base64Escape(absl::HexStringToBytes(absl::StrCat(absl::Hex(crc32c, absl::kZeroPad8))));
}

void SetRange(uint64_t offset, uint64_t size, StoreRequest& get) {
  get.headers["range"] = absl::StrCat("bytes=", offset, "-", offset + size - 1);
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

StoreRequest TagsRequest(const StoreRequest& copy, const Tags& tags) {
  return AttributeRequest(copy, "tagging", TaggingDocument(tags));
}

StoreRequest EndRetentionRequest(const StoreRequest& copy) {
  return RetentionRequest(copy, "<Retention/>", /*bypasses=*/true);
}

std::vector<StoreRequest> PlanLock(const StoreRequest& copy, const VersionLock& wanted,
                                   const VersionLock& found, bool releases_hold) {
  std::vector<StoreRequest> requests;
  const std::string mode = found.mode == "COMPLIANCE" ? found.mode : wanted.mode;
  if (!wanted.mode.empty() && (wanted.until > found.until || mode != found.mode)) {
    pugi::xml_document document;
    const pugi::xml_node root = AddRoot(document, "Retention");
    AddText(root, "Mode", mode);
    AddText(root, "RetainUntilDate", RetentionDate(std::max(wanted.until, found.until)));
    requests.push_back(RetentionRequest(copy, ToText(document), /*bypasses=*/mode != found.mode));
  }
  if (wanted.held != found.held && (wanted.held || releases_hold)) {
    requests.push_back(LegalHoldRequest(copy, wanted.held));
  }
  return requests;
}

}  // namespace ballast::s3::importer
