// SPDX-License-Identifier: Apache-2.0
#include "programs/ballast/objects/endpoint_objects.h"

#include <arpa/inet.h>

#include <algorithm>
#include <cstdint>
#include <cstring>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <ranges>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "absl/algorithm/container.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/ascii.h"
#include "absl/strings/escaping.h"
#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/strip.h"
#include "catalog/documents/tags.h"
#include "catalog/objects/object_facts.h"
#include "catalog/protocol/uri_coding.h"
#include "catalog/protocol/version_ids.h"
#include "catalog/protocol/xml.h"
#include "common/base/byte_units.h"
#include "common/base/status_macros.h"
#include "common/env/optional_thread.h"
#include "common/rpc/retry_policy.h"
#include "common/types/error.h"
#include "common/types/limits.h"
#include "common/types/objects/buckets.h"
#include "common/types/objects/key.h"
#include "programs/ballast/command.h"
#include "programs/ballast/objects/large_files.h"
#include "programs/ballast/objects/local_files.h"
#include "programs/ballast/output/text_output.h"
#include "replication/transfer/listing_page.h"
#include "replication/transfer/remote_store.h"

namespace ballast::client {
namespace {

using s3::importer::HeaderOf;
using s3::importer::Headers;
using s3::importer::RootText;
using s3::importer::StoreReply;
using Request = s3::importer::StoreRequest;
using Reply = absl::StatusOr<StoreReply>;

constexpr char kMetaPrefix[] = "x-amz-meta-";
constexpr uint64_t kPieceBytes = KiB(256);
constexpr uint64_t kPartBytes = MiB(16);
// The parts of a pipe are held in memory. They double in size, so that 10,000 hold nearly 1 TiB.
constexpr uint32_t kPartsPerDoubling = 2000;
constexpr uint64_t kSingleCopyBytesMax = GiB(5);
constexpr uint64_t kCopiedPartBytes = MiB(256);
constexpr size_t kRemovalsInFlight = 8;
constexpr absl::Duration kDefaultRetryTime = absl::Seconds(8);

// The number of RemoteStore's pauses that fit into the timeout.
uint32_t RetriesOf(const CliOptions& options) {
  absl::Duration left = options.timeout_given ? options.timeout : kDefaultRetryTime;
  uint32_t retries = 0;
  Backoff backoff(absl::Milliseconds(250), absl::Seconds(16));
  while (retries < 1000 && (left -= backoff.Next()) >= absl::ZeroDuration()) ++retries;
  return retries;
}

absl::Status WithReason(const std::string& code, const absl::Status& status) {
  if (code == "PreconditionFailed")
    return MakeError(v1::REASON_GENERATION_MISMATCH, status.message());
  if (code == "BadDigest")
    return absl::AbortedError("BadDigest: the content changed while it was sent");
  if (code == "NoSuchKey") return MakeError(v1::REASON_OBJECT_NOT_FOUND, "no such object");
  if (code == "NoSuchVersion") return MakeError(v1::REASON_OBJECT_NOT_FOUND, "no such version");
  if (code == "InvalidRange") return MakeError(v1::REASON_OUT_OF_RANGE, status.message());
  return status;
}

absl::Status WithReason(const absl::Status& status) {
  return WithReason(s3::importer::ErrorCodeOf(status), status);
}

absl::Status InvalidResponse(absl::string_view what) {
  return absl::DataLossError(absl::StrCat("the endpoint's response has no valid ", what));
}

uint64_t VersionOf(const Headers& headers) {
  return ParseVersionId(HeaderOf(headers, "x-amz-version-id")).value_or(0);
}

void SetEtag(const std::string& etag, v1::ObjectInfo& object) {
  v1::UserMetadata& entry = *object.add_metadata();
  entry.set_name(s3::kEtagName);
  entry.set_value(etag);
}

// As in the header x-amz-checksum-crc32c.
std::string EncodeCrc32c(Crc32c crc) {
  const uint32_t big_endian = htonl(crc.value);
  return absl::Base64Escape({reinterpret_cast<const char*>(&big_endian), sizeof(big_endian)});
}

// 0 for any other text.
Crc32c DecodeCrc32c(absl::string_view text) {
  std::string bytes;
  uint32_t big_endian = 0;
  if (absl::Base64Unescape(text, &bytes) && bytes.size() == sizeof(big_endian))
    std::memcpy(&big_endian, bytes.data(), sizeof(big_endian));
  return {ntohl(big_endian)};
}

absl::StatusOr<v1::ObjectInfo> ObjectOf(const std::string& key, const Headers& headers) {
  const std::string range = HeaderOf(headers, "content-range");
  uint64_t size_bytes = 0;
  if (!absl::SimpleAtoi(
          range.empty() ? HeaderOf(headers, "content-length") : range.substr(range.find('/') + 1),
          &size_bytes)) {
    return InvalidResponse("size");
  }
  const auto unix_ms = [&](const char* name) {
    return static_cast<uint64_t>(
        absl::ToUnixMillis(s3::ParseHttpDate(HeaderOf(headers, name)).value_or(absl::UnixEpoch())));
  };
  v1::ObjectInfo object;
  object.set_key(key);
  object.set_size_bytes(size_bytes);
  object.set_modified_unix_ms(unix_ms("last-modified"));
  s3::SetVersionId(HeaderOf(headers, s3::kVersionIdHeader), object);
  SetEtag(s3::importer::BareEtag(HeaderOf(headers, "etag")), object);
  if (const std::string mode = HeaderOf(headers, "x-amz-object-lock-mode"); !mode.empty()) {
    v1::Retention& retention = *object.mutable_lock()->mutable_retention();
    retention.set_mode(mode == "COMPLIANCE" ? v1::RETENTION_MODE_COMPLIANCE
                                            : v1::RETENTION_MODE_GOVERNANCE);
    retention.set_until_unix_ms(unix_ms("x-amz-object-lock-retain-until-date"));
  }
  if (HeaderOf(headers, "x-amz-object-lock-legal-hold") == "ON")
    object.mutable_lock()->set_legal_hold(v1::LEGAL_HOLD_ON);
  for (const auto& [name, value] : headers) {
    const bool is_default = name == "content-type" && value == "binary/octet-stream";
    if (!s3::IsStoredHeader(name) || is_default) continue;
    v1::UserMetadata& entry = *object.add_metadata();
    entry.set_name(std::string(absl::StripPrefix(name, kMetaPrefix)));
    entry.set_value(value);
  }
  return object;
}

// S3 clients see the same headers as after a put with these entries at the cluster.
absl::Status AddMetadataHeaders(const MetadataPairs& metadata, Headers& headers) {
  const auto is_token = [](char c) {
    return absl::ascii_isalnum(c) || absl::StrContains("!#$%&'*+-.^_`|~", c);
  };
  for (const auto& [given, value] : metadata) {
    if (!absl::c_all_of(given, is_token) || absl::c_any_of(value, absl::ascii_iscntrl) ||
        value != absl::StripAsciiWhitespace(value)) {
      return InvalidArgument(absl::StrCat("--meta: '", given, "' does not fit in an HTTP header"));
    }
    const std::string name = absl::AsciiStrToLower(given);
    if (!headers.emplace(s3::IsStoredHeader(name) ? name : kMetaPrefix + name, value).second)
      return InvalidArgument(absl::StrCat("--meta: '", name, "' is given twice"));
  }
  return absl::OkStatus();
}

// S3 gives a copy the bucket's defaults for these, unless the request repeats them.
bool IsKeptByCopy(absl::string_view header) {
  return header == "x-amz-storage-class" ||
         absl::StartsWith(header, "x-amz-server-side-encryption");
}

absl::StatusOr<PutResult> StoredAs(const absl::StatusOr<StoreReply>& reply, uint64_t size_bytes) {
  RETURN_IF_ERROR(reply.status());
  PutResult result;
  result.size_bytes = size_bytes;
  result.version_id = VersionOf(reply->headers);
  return result;
}

// Empty if the write failed after the head of its response was sent.
std::string EtagOfReply(const StoreReply& reply) {
  return reply.body.empty() ? HeaderOf(reply.headers, "etag") : RootText(reply.body, "ETag");
}

class EndpointObjects final : public ObjectPath {
 public:
  explicit EndpointObjects(Command& command)
      : command_(command), store_(*command.endpoint, RetriesOf(command.options), command.cancel) {}

  absl::StatusOr<v1::ObjectInfo> Stat(const std::string& key) override;
  absl::Status List(const ListQuery& query, VisitPage visit) override;
  absl::StatusOr<std::vector<std::string>> Buckets() override;
  absl::StatusOr<PutResult> Put(const std::string& key, Source& source,
                                const PutOptions& put) override;
  // Finishes `sink` only after it has received the whole range of one object.
  absl::StatusOr<GetResult> Get(const std::string& key, Sink& sink,
                                const GetOptions& options) override;
  absl::StatusOr<CopyResult> Copy(const std::string& source, uint64_t size_bytes,
                                  const std::string& etag, const std::string& target,
                                  const CopyOptions& copy) override;
  std::vector<Removed> Remove(absl::Span<const Removal> removals) override;
  uint64_t PartBytes(const std::string& /*key*/, uint64_t size_bytes) override {
    return size_bytes <= kPartBytes ? 0
                                    : std::max(kPartBytes, CeilDiv(size_bytes, kUploadPartsMax));
  }
  absl::StatusOr<std::unique_ptr<Upload>> OpenUpload(const std::string& key, const PutOptions& put,
                                                     const std::string& id) override;

  // A GET of a bucket, or of the list of buckets.
  absl::StatusOr<std::string> ReadListing(const std::string& bucket,
                                          s3::importer::QueryPairs query);

 private:
  class Multipart;

  absl::StatusOr<Request> RequestFor(const std::string& key, const std::string& version = "") const;
  Reply Head(const Request& request);
  // `before_attempt` may be null.
  Reply Write(const Request& request, const std::function<void()>& before_attempt = nullptr);
  Reply WriteBody(Request request, Source& source, Crc32c& crc);
  // Begins it if `id` is empty.
  absl::StatusOr<std::unique_ptr<Multipart>> OpenMultipart(Request request, std::string id = "");
  absl::StatusOr<PutResult> CopyInParts(const Request& original, const StoreReply& head,
                                        uint64_t size_bytes, Request copy, Progress& progress);
  Removed RemoveOne(const Removal& removal);
  absl::Status RemoveTogether(absl::Span<const Removal> removals, std::vector<Removed>& results);

  Command& command_;
  const CliOptions& options_ = command_.options;
  s3::importer::RemoteStore store_;
};

class EndpointObjects::Multipart final : public Upload {
 public:
  // `request` has the upload's id as its query.
  Multipart(EndpointObjects& objects, Request request, bool has_checksums)
      : objects_(objects), request_(std::move(request)), has_checksums_(has_checksums) {}

  std::string id() const override { return request_.query.front().second; }

  absl::StatusOr<std::map<uint32_t, StoredPart>> Parts() override {
    std::map<uint32_t, StoredPart> parts;
    for (size_t before = SIZE_MAX; before != parts.size();) {
      before = parts.size();
      const std::string after = absl::StrCat(parts.empty() ? 0 : parts.rbegin()->first);
      ASSIGN_OR_RETURN(const StoreReply reply, objects_.store_.CallWithRetries(request_.With(
                                                   "GET", {{"part-number-marker", after}})));
      pugi::xml_document document;
      ASSIGN_OR_RETURN(const auto root, s3::ParseRoot(document, reply.body, "ListPartsResult"));
      for (const pugi::xml_node part : root.children("Part")) {
        parts[part.child("PartNumber").text().as_uint()] = {
            part.child("Size").text().as_ullong(), DecodeCrc32c(part.child_value("ChecksumCRC32C")),
            s3::TextOf(part, "ETag")};
      }
      if (s3::TextOf(root, "IsTruncated") != "true") break;
    }
    return parts;
  }

  absl::StatusOr<StoredPart> PutPart(uint32_t number, Source& source) override {
    StoredPart part{source.size_bytes().value_or(0)};
    ASSIGN_OR_RETURN(const StoreReply reply,
                     objects_.WriteBody(PartRequest(number), source, part.crc32c));
    part.id = EtagOfReply(reply);
    return part;
  }

  absl::StatusOr<PutResult> Complete(const std::vector<StoredPart>& parts) override {
    pugi::xml_document document;
    pugi::xml_node root = s3::AddRoot(document, "CompleteMultipartUpload");
    uint64_t size_bytes = 0;
    for (uint32_t number = 0; const StoredPart& part : parts) {
      const pugi::xml_node node = root.append_child("Part");
      s3::AddNumber(node, "PartNumber", ++number);
      s3::AddText(node, "ETag", part.id);
      if (has_checksums_) s3::AddText(node, "ChecksumCRC32C", EncodeCrc32c(part.crc32c));
      size_bytes += part.size_bytes;
    }
    Request complete = request_.With("POST");
    complete.document = s3::ToText(document);
    if (objects_.options_.if_generation_match.has_value()) complete.headers["if-none-match"] = "*";
    return StoredAs(objects_.Write(complete), size_bytes);
  }

  absl::Status Abort() override {
    Request abort = request_.With("DELETE");
    abort.is_cleanup = true;
    return objects_.store_.Call(abort).status();
  }

  Request PartRequest(uint32_t number) const {
    return request_.With("PUT", {{"partNumber", absl::StrCat(number)}});
  }

 private:
  EndpointObjects& objects_;
  const Request request_;
  const bool has_checksums_;
};

absl::StatusOr<Request> EndpointObjects::RequestFor(const std::string& key,
                                                    const std::string& version) const {
  Request request;
  request.bucket = std::string(BucketOfKey(key));
  // Without a key, the request would create or delete the bucket.
  if (request.bucket.empty() || request.bucket.size() + 1 == key.size())
    return InvalidArgument("at an endpoint, a key has the form BUCKET/KEY");
  if (IsReservedKey(key)) return InvalidArgument("system objects need --cluster");
  request.key = key.substr(request.bucket.size() + 1);
  if (!version.empty()) request.query = {{"versionId", version}};
  request.silence_max = std::clamp(options_.timeout, absl::Seconds(1), request.silence_max);
  return request;
}

absl::StatusOr<std::string> EndpointObjects::ReadListing(const std::string& bucket,
                                                         s3::importer::QueryPairs query) {
  Request request;
  request.bucket = bucket;
  request.query = std::move(query);
  request.silence_max = std::clamp(options_.timeout, absl::Seconds(1), request.silence_max);
  ASSIGN_OR_RETURN(StoreReply reply, store_.CallWithRetries(request));
  return std::move(reply.body);
}

Reply EndpointObjects::Head(const Request& request) {
  Reply reply = store_.CallWithRetries(request.With("HEAD"));
  if (reply.ok() || absl::IsUnavailable(reply.status())) return reply;
  // Only the response to GET says why.
  const absl::Status why = store_.Open(request).status();
  return why.code() == reply.status().code() ? WithReason(why) : reply.status();
}

absl::StatusOr<v1::ObjectInfo> EndpointObjects::Stat(const std::string& key) {
  ASSIGN_OR_RETURN(const Request request, RequestFor(key, options_.version_text));
  ASSIGN_OR_RETURN(const StoreReply reply, Head(request));
  return ObjectOf(key, reply.headers);
}

absl::StatusOr<GetResult> EndpointObjects::Get(const std::string& key, Sink& sink,
                                               const GetOptions& options) {
  ASSIGN_OR_RETURN(Request request, RequestFor(key, options_.version_text));
  Progress unseen;
  Progress& progress = options.progress != nullptr ? *options.progress : unseen;
  const uint64_t offset = options.offset_bytes;
  uint64_t wanted = std::min(options.length_bytes.value_or(UINT64_MAX), UINT64_MAX - offset);
  GetResult result;
  uint64_t& done = result.delivered_bytes;
  const auto read = [&](bool ranged) -> absl::Status {
    const std::string first = absl::StrCat(offset + done, "-");
    Request get = request;
    if (ranged) get.headers["range"] = "bytes=" + first;
    if (ranged && wanted < UINT64_MAX - offset)
      absl::StrAppend(&get.headers["range"], offset + std::max<uint64_t>(wanted, 1) - 1);
    ASSIGN_OR_RETURN(const auto response, store_.Open(get));
    const Headers& headers = response->headers();
    if (ranged && !absl::StartsWith(HeaderOf(headers, "content-range"), "bytes " + first))
      return InvalidResponse("range");
    ASSIGN_OR_RETURN(result.object, ObjectOf(key, headers));
    const uint64_t size_bytes = result.object.size_bytes();
    if (offset + done > size_bytes) return InvalidResponse("size");
    const std::string etag = HeaderOf(headers, "etag");
    if (etag.empty() || request.headers.emplace("if-match", etag).first->second != etag)
      return InvalidResponse("ETag");
    progress.bytes_total = wanted = std::min(wanted, size_bytes - offset);
    while (done < wanted) {
      ASSIGN_OR_RETURN(absl::string_view bytes, response->Read());
      if (bytes.empty()) return absl::UnavailableError("the endpoint's response ended early");
      bytes = bytes.substr(0, wanted - done);
      RETURN_IF_ERROR(sink.WriteAt(done, bytes));
      progress.bytes_done = done += bytes.size();
    }
    return absl::OkStatus();
  };
  for (uint32_t attempt = 0;; ++attempt) {
    const uint64_t before = done;
    absl::Status status = read(offset + done > 0 || options.length_bytes.has_value());
    const std::string code = s3::importer::ErrorCodeOf(status);
    // S3 refuses every range of an empty object.
    if (code == "InvalidRange" && offset + done == 0) status = read(false);
    if (status.ok()) break;
    if (code == "PreconditionFailed")
      return MakeError(v1::REASON_GENERATION_GONE, "the object has changed");
    if (done > before) attempt = 0;
    if (!absl::IsUnavailable(status) || !store_.AwaitRetry(attempt)) return WithReason(status);
  }
  RETURN_IF_ERROR(sink.Finish());
  return result;
}

Reply EndpointObjects::Write(const Request& request, const std::function<void()>& before_attempt) {
  bool may_have_happened = false;
  for (uint32_t attempt = 0;; ++attempt) {
    if (before_attempt != nullptr) before_attempt();
    Reply reply = store_.Call(request);
    if (reply.ok() && !EtagOfReply(*reply).empty()) return reply;
    const absl::Status status =
        reply.ok() ? absl::UnavailableError("the endpoint did not complete the write")
                   : reply.status();
    if (s3::importer::ErrorCodeOf(status) == "PreconditionFailed") {
      if (!request.headers.contains("if-none-match"))
        return MakeError(v1::REASON_GENERATION_GONE, "the source has changed");
      if (may_have_happened)
        return MakeError(v1::REASON_OUTCOME_UNKNOWN, "an earlier attempt may have succeeded");
      const bool copies = request.headers.contains("x-amz-copy-source");
      return MakeError(
          v1::REASON_GENERATION_MISMATCH,
          copies ? "the destination exists, or the source has changed" : "the object exists");
    }
    if (!absl::IsUnavailable(status) || !store_.AwaitRetry(attempt)) return WithReason(status);
    may_have_happened |= !s3::importer::WasNotSent(status);
  }
}

// Reads the source twice, because the checksum precedes the body.
Reply EndpointObjects::WriteBody(Request request, Source& source, Crc32c& crc) {
  const uint64_t size_bytes = request.stream_bytes = source.size_bytes().value_or(0);
  ASSIGN_OR_RETURN(crc, Crc32cOfRange(source, 0, size_bytes, command_.cancel));
  RETURN_IF_ERROR(source.CheckUnchanged());
  request.headers["x-amz-checksum-crc32c"] = EncodeCrc32c(crc);
  std::string piece(std::min(kPieceBytes, size_bytes), 0);
  uint64_t done = 0;
  request.stream = [&]() -> absl::StatusOr<absl::string_view> {
    const size_t wanted = std::min<uint64_t>(piece.size(), size_bytes - done);
    ASSIGN_OR_RETURN(const size_t got, source.ReadAt(done, piece.data(), wanted, command_.cancel));
    if (got < wanted) return absl::FailedPreconditionError("the file shrank while being read");
    done += got;
    return absl::string_view(piece.data(), got);
  };
  return Write(request, [&done] { done = 0; });
}

absl::StatusOr<std::unique_ptr<EndpointObjects::Multipart>> EndpointObjects::OpenMultipart(
    Request request, std::string id) {
  if (id.empty()) {
    ASSIGN_OR_RETURN(const StoreReply created,
                     store_.CallWithRetries(request.With("POST", {{"uploads", ""}})));
    id = RootText(created.body, "UploadId");
    if (id.empty()) return InvalidResponse("upload id");
  }
  request.query = {{"uploadId", id}};
  const bool has_checksums = std::exchange(request.headers, {}).contains(s3::kChecksumTypeName);
  return std::make_unique<Multipart>(*this, std::move(request), has_checksums);
}

absl::StatusOr<std::unique_ptr<Upload>> EndpointObjects::OpenUpload(const std::string& key,
                                                                    const PutOptions& put,
                                                                    const std::string& id) {
  ASSIGN_OR_RETURN(Request request, RequestFor(key));
  RETURN_IF_ERROR(AddMetadataHeaders(put.metadata, request.headers));
  request.headers[s3::kChecksumAlgorithmName] = "CRC32C";
  request.headers[s3::kChecksumTypeName] = s3::kFullObject;
  return OpenMultipart(std::move(request), id);
}

absl::StatusOr<PutResult> EndpointObjects::Put(const std::string& key, Source& source,
                                               const PutOptions& put) {
  ASSIGN_OR_RETURN(Request request, RequestFor(key));
  RETURN_IF_ERROR(AddMetadataHeaders(put.metadata, request.headers));
  if (put.if_generation_match.has_value()) request.headers["if-none-match"] = "*";
  const auto put_whole = [&](Source& whole) {
    Crc32c crc;
    return StoredAs(WriteBody(request.With("PUT"), whole, crc), whole.size_bytes().value_or(0));
  };
  if (source.rereadable()) {
    const uint64_t part_bytes = PartBytes(key, source.size_bytes().value_or(0));
    return part_bytes == 0 ? put_whole(source) : PutInParts(command_, key, source, part_bytes, put);
  }
  uint64_t taken = 0;
  uint32_t parts = 0;
  bool at_end = false;
  const auto take = [&]() -> absl::StatusOr<std::shared_ptr<std::string>> {
    const auto bytes = std::make_shared<std::string>();
    const size_t wanted = kPartBytes << (parts++ / kPartsPerDoubling);
    absl::StatusOr<size_t> got;
    bytes->resize_and_overwrite(wanted, [&](char* data, size_t /*size*/) {
      got = source.ReadAt(taken, data, wanted, command_.cancel);
      return got.value_or(0);
    });
    RETURN_IF_ERROR(got.status());
    put.progress->bytes_done = taken += *got;
    at_end = *got < wanted;
    return bytes;
  };
  ASSIGN_OR_RETURN(std::shared_ptr<std::string> first, take());
  if (at_end) return put_whole(*MakeStringSource(*first));
  ASSIGN_OR_RETURN(const std::unique_ptr<Upload> upload, OpenUpload(key, put, ""));
  return FillUpload(command_, *upload, /*may_stay=*/false, [&]() -> absl::StatusOr<SendPart> {
    std::shared_ptr<std::string> bytes = std::exchange(first, nullptr);
    if (bytes == nullptr && !at_end) {
      ASSIGN_OR_RETURN(bytes, take());
    }
    if (bytes == nullptr || bytes->empty()) return SendPart();
    return [&upload, bytes](uint32_t number) {
      return upload->PutPart(number, *MakeStringSource(*bytes));
    };
  });
}

absl::StatusOr<CopyResult> EndpointObjects::Copy(const std::string& source, uint64_t size_bytes,
                                                 const std::string& etag, const std::string& target,
                                                 const CopyOptions& copy) {
  ASSIGN_OR_RETURN(Request request, RequestFor(target));
  request.headers = {{"x-amz-copy-source", s3::UriEncode(source, s3::Slash::kKept)},
                     {"x-amz-copy-source-if-match", s3::Quoted(etag)}};
  ASSIGN_OR_RETURN(const Request original, RequestFor(source));
  ASSIGN_OR_RETURN(const StoreReply head, Head(original));
  // The endpoint is silent while it copies.
  request.silence_max = std::max(request.silence_max, options_.timeout);
  CopyResult result;
  if (size_bytes > kSingleCopyBytesMax) {
    ASSIGN_OR_RETURN(result.put, CopyInParts(original, head, size_bytes, request, *copy.progress));
    return result;
  }
  for (const auto& header : head.headers) {
    if (IsKeptByCopy(header.first)) request.headers.insert(header);
  }
  if (copy.if_generation_match.has_value()) request.headers["if-none-match"] = "*";
  ASSIGN_OR_RETURN(result.put, StoredAs(Write(request.With("PUT")), size_bytes));
  return result;
}

absl::StatusOr<PutResult> EndpointObjects::CopyInParts(const Request& original,
                                                       const StoreReply& head, uint64_t size_bytes,
                                                       Request copy, Progress& progress) {
  const Headers of_parts = std::exchange(copy.headers, head.headers);
  // Unlike CopyObject, an upload inherits neither metadata nor tags.
  std::erase_if(copy.headers, [](const auto& header) {
    return !s3::IsStoredHeader(header.first) && !IsKeptByCopy(header.first);
  });
  if (head.headers.contains("x-amz-tagging-count")) {
    ASSIGN_OR_RETURN(const StoreReply reply,
                     store_.CallWithRetries(original.With("GET", {{"tagging", ""}})));
    pugi::xml_document document;
    ASSIGN_OR_RETURN(const pugi::xml_node root, s3::ParseRoot(document, reply.body, "Tagging"));
    ASSIGN_OR_RETURN(const s3::Tags tags, s3::ParseTagging(root, s3::kObjectTagsMax));
    copy.headers[s3::kTaggingName] = s3::EncodeTags(tags);
  }
  ASSIGN_OR_RETURN(const std::unique_ptr<Multipart> upload, OpenMultipart(std::move(copy)));
  const uint64_t part_bytes = std::max(kCopiedPartBytes, CeilDiv(size_bytes, kUploadPartsMax));
  const SendPart send = [&](uint32_t number) -> absl::StatusOr<StoredPart> {
    const uint64_t begin = (number - 1) * part_bytes;
    const uint64_t end = std::min(size_bytes, begin + part_bytes);
    Request put = upload->PartRequest(number);
    put.headers = of_parts;
    put.headers["x-amz-copy-source-range"] = absl::StrCat("bytes=", begin, "-", end - 1);
    ASSIGN_OR_RETURN(const StoreReply part, Write(put));
    progress.bytes_done += end - begin;
    return StoredPart{.size_bytes = end - begin, .id = EtagOfReply(part)};
  };
  uint64_t left = CeilDiv(size_bytes, part_bytes);
  return FillUpload(command_, *upload, /*may_stay=*/false,
                    [&] { return left-- > 0 ? send : nullptr; });
}

Removed EndpointObjects::RemoveOne(const Removal& removal) {
  ASSIGN_OR_RETURN(Request request, RequestFor(removal.key, removal.version_id));
  // DELETE succeeds for a missing object. A caller who may not read the object may still delete it.
  const absl::Status found = removal.was_listed ? absl::OkStatus() : Head(request).status();
  if (absl::IsNotFound(found) || absl::IsUnavailable(found)) return found;
  if (options_.bypass_governance) request.headers["x-amz-bypass-governance-retention"] = "true";
  if (!removal.etag.empty()) request.headers["if-match"] = s3::Quoted(removal.etag);
  const Reply reply = store_.CallWithRetries(request.With("DELETE"));
  if (!reply.ok()) return WithReason(reply.status());
  v1::DeleteObjectResponse removed;
  removed.set_delete_marker(HeaderOf(reply->headers, "x-amz-delete-marker") == "true");
  removed.set_version_id(VersionOf(reply->headers));
  return removed;
}

// Requires: they are in one bucket, and `results` has a success for each.
absl::Status EndpointObjects::RemoveTogether(absl::Span<const Removal> removals,
                                             std::vector<Removed>& results) {
  ASSIGN_OR_RETURN(Request request, RequestFor(removals.front().key));
  pugi::xml_document document;
  pugi::xml_node root = s3::AddRoot(document, "Delete");
  s3::AddText(root, "Quiet", "true");
  for (const Removal& removal : removals) {
    const pugi::xml_node node = root.append_child("Object");
    s3::AddText(node, "Key", removal.key.substr(request.bucket.size() + 1));
    if (!removal.version_id.empty()) s3::AddText(node, "VersionId", removal.version_id);
    if (!removal.etag.empty()) s3::AddText(node, "ETag", s3::Quoted(removal.etag));
  }
  request.key.clear();
  request.document = s3::ToText(document);
  if (options_.bypass_governance) request.headers["x-amz-bypass-governance-retention"] = "true";
  ASSIGN_OR_RETURN(const StoreReply reply,
                   store_.CallWithRetries(request.With("POST", {{"delete", ""}})));
  ASSIGN_OR_RETURN(root, s3::ParseRoot(document, reply.body, "DeleteResult"));
  for (const pugi::xml_node error : root.children("Error")) {
    const std::string key = absl::StrCat(request.bucket, "/", error.child_value("Key"));
    const auto failed = absl::c_find_if(removals, [&](const Removal& removal) {
      return removal.key == key &&
             (removal.version_id.empty() || removal.version_id == s3::TextOf(error, "VersionId"));
    });
    if (failed == removals.end()) return InvalidResponse("key in an error");
    const std::string code = s3::TextOf(error, "Code");
    results[failed - removals.begin()] = WithReason(
        code, absl::AbortedError(absl::StrCat(code, ": ", s3::TextOf(error, "Message"))));
  }
  return absl::OkStatus();
}

std::vector<Removed> EndpointObjects::Remove(absl::Span<const Removal> removals) {
  std::vector<Removed> results(removals.size(), v1::DeleteObjectResponse());
  // XML cannot carry every key.
  const auto fits_document = [&](const Removal& removal) {
    return removal.was_listed && BucketOfKey(removal.key) == BucketOfKey(removals.front().key) &&
           absl::c_none_of(removal.key, absl::ascii_iscntrl) && !absl::EndsWith(removal.key, " ");
  };
  if (removals.size() > 1 && absl::c_all_of(removals, fits_document)) {
    const absl::Status status = RemoveTogether(removals, results);
    return status.ok() ? results : std::vector<Removed>(removals.size(), status);
  }
  // The removals of one key keep their order.
  std::map<absl::string_view, std::vector<size_t>> by_key;
  for (size_t i = 0; i < removals.size(); ++i) by_key[removals[i].key].push_back(i);
  const auto groups = std::ranges::to<std::vector>(std::views::values(by_key));
  const auto remove = [&](size_t group) {
    for (const size_t i : groups[group]) results[i] = RemoveOne(removals[i]);
  };
  RunInParallel(groups.size(), remove, kRemovalsInFlight);
  return results;
}

using s3::importer::ListedEntry;
using s3::importer::ListingPage;
using s3::importer::QueryPairs;

// With the common prefixes among its entries, which have only a key.
absl::StatusOr<ListingPage> ParsePageWithFolders(const std::string& xml, bool versions) {
  ASSIGN_OR_RETURN(ListingPage page,
                   s3::importer::ParseListingPage(xml, versions, /*merge_by_time=*/false));
  pugi::xml_document document;
  document.load_buffer(xml.data(), xml.size());
  for (const pugi::xml_node node : document.document_element().children("CommonPrefixes")) {
    ASSIGN_OR_RETURN(page.entries.emplace_back().key,
                     s3::UriDecode(node.child_value("Prefix"), s3::Plus::kIsSpace));
  }
  std::stable_sort(page.entries.begin(), page.entries.end(),
                   [](const ListedEntry& a, const ListedEntry& b) { return a.key < b.key; });
  return page;
}

// Joins the listings of buckets, which it must be given in key order.
class JoinedListing {
 public:
  JoinedListing(const ListQuery& query, EndpointObjects& client, VisitPage visit)
      : query_(query), client_(client), visit_(visit) {
    last_.set_key(query.start_after);
  }

  // `root` is the bucket's name and a slash.
  absl::Status AddBucket(const std::string& root) {
    const std::string& after = query_.start_after;
    const bool starts_inside = absl::StartsWith(after, root);
    if (!starts_inside && root < after) return absl::OkStatus();
    const bool versions = query_.versions;
    // One entry shows whether such a bucket is listed.
    const bool is_in_folder = !FolderOf(root).empty();
    for (QueryPairs next; left_ > 0;) {
      QueryPairs query = {
          {versions ? "versions" : "list-type", versions ? "" : "2"},
          {"encoding-type", "url"},
          {"prefix", prefix_.substr(std::min(root.size(), prefix_.size()))},
          {"max-keys", absl::StrCat(is_in_folder ? 1 : std::min<uint64_t>(left_, kListPageMax))}};
      if (!query_.delimiter.empty()) query.emplace_back("delimiter", query_.delimiter);
      if (next.empty() && starts_inside && after != root)
        query.emplace_back(versions ? "key-marker" : "start-after", after.substr(root.size()));
      query.insert(query.end(), next.begin(), next.end());
      ASSIGN_OR_RETURN(const std::string xml,
                       client_.ReadListing(root.substr(0, root.size() - 1), std::move(query)));
      ASSIGN_OR_RETURN(ListingPage page,
                       query_.delimiter.empty()
                           ? s3::importer::ParseListingPage(xml, versions, /*merge_by_time=*/false)
                           : ParsePageWithFolders(xml, versions));
      std::vector<v1::ObjectInfo> objects;
      for (const ListedEntry& listed : page.entries) {
        if (left_ == 0 || !Advance(root + listed.key, listed)) continue;
        objects.push_back(last_);
        --left_;
      }
      RETURN_IF_ERROR(visit_(objects));
      if (page.next.empty() || (is_in_folder && !page.entries.empty())) break;
      if (page.next == next) return absl::DataLossError("the listing does not advance");
      next = std::move(page.next);
    }
    return absl::OkStatus();
  }

 private:
  // Empty if there is none. Unlike in S3, the delimiter may be in the bucket's name.
  std::string FolderOf(const std::string& key) const {
    const std::string& delimiter = query_.delimiter;
    const size_t found = delimiter.empty() ? key.npos : key.find(delimiter, prefix_.size());
    return found == key.npos ? "" : key.substr(0, found + delimiter.size());
  }

  // Makes the entry `last_`, unless it is in a folder that was passed already.
  bool Advance(const std::string& key, const ListedEntry& listed) {
    v1::ObjectInfo object;
    if (const std::string folder = FolderOf(key); !folder.empty()) {
      if (folder <= last_.key()) return false;
      object.set_key(folder);
      object.set_is_folder(true);
    } else {
      object.set_key(key);
      object.set_size_bytes(listed.entry.size_bytes);
      object.set_modified_unix_ms(static_cast<uint64_t>(listed.entry.modified_unix_ms));
      s3::SetVersionId(listed.entry.version_id, object);
      SetEtag(listed.entry.etag, object);
      object.set_is_delete_marker(listed.entry.is_marker);
      // A version becomes noncurrent when its successor is created.
      if (key == last_.key()) object.set_noncurrent_unix_ms(last_.modified_unix_ms());
    }
    last_ = std::move(object);
    return true;
  }

  const ListQuery& query_;
  EndpointObjects& client_;
  const std::string& prefix_ = query_.prefix;
  const VisitPage visit_;
  uint64_t left_ = query_.limit;
  v1::ObjectInfo last_;
};

absl::StatusOr<std::vector<std::string>> EndpointObjects::Buckets() {
  ASSIGN_OR_RETURN(const std::string xml, ReadListing("", {}));
  pugi::xml_document document;
  ASSIGN_OR_RETURN(const pugi::xml_node all,
                   s3::ParseRoot(document, xml, "ListAllMyBucketsResult"));
  std::vector<std::string> names;
  for (const pugi::xml_node bucket : all.child("Buckets"))
    names.push_back(s3::TextOf(bucket, "Name"));
  return names;
}

absl::Status EndpointObjects::List(const ListQuery& query, VisitPage visit) {
  const std::string& prefix = query.prefix;
  if (IsReservedKey(prefix)) return InvalidArgument("system objects need --cluster");
  JoinedListing listing(query, *this, visit);
  if (const size_t slash = prefix.find('/'); slash != prefix.npos) {
    return slash == 0 ? InvalidArgument("at an endpoint, a prefix starts with a bucket's name")
                      : listing.AddBucket(prefix.substr(0, slash + 1));
  }
  ASSIGN_OR_RETURN(const std::vector<std::string> buckets, Buckets());
  std::set<std::string> roots;  // "a-b/" sorts before "a/"
  for (const std::string& bucket : buckets) roots.insert(bucket + "/");
  for (const std::string& root : roots) {
    if (!absl::StartsWith(root, prefix)) continue;
    const absl::Status status = listing.AddBucket(root);
    const std::string code = s3::importer::ErrorCodeOf(status);
    if (code == "AccessDenied") {
      Complain(ErrorText(absl::StrCat(options_.verb, " ", root), status));
      command_.failed = true;
    } else if (code != "NoSuchBucket") {
      RETURN_IF_ERROR(status);
    }
  }
  return absl::OkStatus();
}

absl::Status CheckEndpointFlags(const CliOptions& options) {
  const std::pair<bool, const char*> flags[] = {
      {options.replicas != 0, "--replicas"},
      {options.chunk_bytes != 0, "--chunk-size"},
      {options.spread, "--spread"},
      {options.now, "--now"},
      {options.if_generation_match.has_value() && options.verb == "rm", "--if-generation-match"},
      {options.if_generation_match.value_or(0) != 0, "--if-generation-match other than 0"}};
  for (const auto& [given, flag] : flags) {
    if (given) return InvalidArgument(absl::StrCat(flag, " needs --cluster; S3 has no equivalent"));
  }
  return absl::OkStatus();
}

}  // namespace

absl::StatusOr<std::shared_ptr<ObjectPath>> MakeEndpointObjects(Command& command) {
  if (command.options.verb != "replicas") RETURN_IF_ERROR(CheckEndpointFlags(command.options));
  return std::make_shared<EndpointObjects>(command);
}

}  // namespace ballast::client
