// SPDX-License-Identifier: Apache-2.0
#include "tools/ballast/objects/endpoint_client.h"

#include <algorithm>
#include <deque>
#include <future>
#include <memory>
#include <utility>

#include "absl/algorithm/container.h"
#include "absl/strings/ascii.h"
#include "absl/strings/escaping.h"
#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/strip.h"
#include "common/base/byte_units.h"
#include "common/base/status_macros.h"
#include "common/types/buckets.h"
#include "common/types/error.h"
#include "common/types/limits.h"
#include "common/types/reserved_keys.h"
#include "gateway/s3/body/checksum.h"
#include "gateway/s3/http/uri_coding.h"
#include "gateway/s3/model/object_facts.h"
#include "gateway/s3/model/tags.h"
#include "gateway/s3/model/version_ids.h"
#include "gateway/s3/model/xml.h"

namespace ballast::client {
namespace {

using s3::importer::HeaderOf;
using s3::importer::Headers;
using s3::importer::RootText;
using s3::importer::StoreReply;

constexpr char kMetaPrefix[] = "x-amz-meta-";
constexpr uint64_t kPieceBytes = KiB(256);
constexpr uint64_t kPartBytes = MiB(16);
// The parts of a pipe are held in memory. They double in size, so that 10,000 hold nearly 1 TiB.
constexpr uint32_t kPartsPerDoubling = 2000;
constexpr uint64_t kSingleCopyBytesMax = GiB(5);
constexpr uint64_t kCopiedPartBytes = MiB(256);
constexpr absl::Duration kDefaultRetryTime = absl::Seconds(8);

// The number of RemoteStore's pauses that fit into the timeout.
uint32_t RetriesOf(const CliOptions& options) {
  absl::Duration left = options.timeout_given ? options.timeout : kDefaultRetryTime;
  uint32_t retries = 0;
  for (absl::Duration pause = absl::Milliseconds(250); pause <= left && retries < 1000; ++retries) {
    left -= pause;
    pause = std::min(pause * 2, absl::Seconds(16));
  }
  return retries;
}

absl::Status WithReason(const absl::Status& status) {
  const std::string code = s3::importer::ErrorCodeOf(status);
  if (code == "NoSuchKey") return MakeError(v1::REASON_OBJECT_NOT_FOUND, "no such object");
  if (code == "NoSuchVersion") return MakeError(v1::REASON_OBJECT_NOT_FOUND, "no such version");
  if (code == "InvalidRange") return MakeError(v1::REASON_OUT_OF_RANGE, status.message());
  return status;
}

absl::Status InvalidResponse(absl::string_view what) {
  return absl::DataLossError(absl::StrCat("the endpoint's response has no valid ", what));
}

uint64_t VersionOf(const Headers& headers) {
  return ParseVersionId(HeaderOf(headers, "x-amz-version-id")).value_or(0);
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

}  // namespace

EndpointClient::EndpointClient(const Command& command)
    : options_(command.options),
      cancel_(command.cancel),
      store_(*command.endpoint, RetriesOf(command.options), command.cancel) {}

absl::StatusOr<EndpointClient::Request> EndpointClient::RequestFor(const std::string& key) const {
  Request request;
  request.bucket = std::string(BucketOfKey(key));
  // Without a key, the request would create or delete the bucket.
  if (request.bucket.empty() || request.bucket.size() + 1 == key.size())
    return InvalidArgument("at an endpoint, a key has the form BUCKET/KEY");
  if (IsReservedKey(key)) return InvalidArgument("system objects need --cluster");
  request.key = key.substr(request.bucket.size() + 1);
  if (options_.version_id.has_value()) {
    const std::string& kept = options_.kept_version_id;
    request.query = {{"versionId", kept.empty() ? VersionIdText(*options_.version_id) : kept}};
  }
  request.silence_max = std::clamp(options_.timeout, absl::Seconds(1), request.silence_max);
  return request;
}

absl::StatusOr<std::string> EndpointClient::ReadListing(const std::string& bucket,
                                                        s3::importer::QueryPairs query) {
  Request request;
  request.bucket = bucket;
  request.query = std::move(query);
  request.silence_max = std::clamp(options_.timeout, absl::Seconds(1), request.silence_max);
  ASSIGN_OR_RETURN(StoreReply reply, store_.CallWithRetries(request));
  return std::move(reply.body);
}

EndpointClient::Reply EndpointClient::Head(const Request& request) {
  Reply reply = store_.CallWithRetries(request.With("HEAD"));
  if (reply.ok() || absl::IsUnavailable(reply.status())) return reply;
  // Only the response to GET says why.
  const absl::Status why = store_.Open(request).status();
  return why.code() == reply.status().code() ? WithReason(why) : reply.status();
}

absl::StatusOr<v1::ObjectInfo> EndpointClient::Stat(const std::string& key) {
  ASSIGN_OR_RETURN(const Request request, RequestFor(key));
  ASSIGN_OR_RETURN(const StoreReply reply, Head(request));
  return ObjectOf(key, reply.headers);
}

absl::StatusOr<GetResult> EndpointClient::Get(const std::string& key, Sink& sink,
                                              Progress& progress) {
  ASSIGN_OR_RETURN(Request request, RequestFor(key));
  const uint64_t offset = options_.offset_bytes;
  uint64_t wanted = std::min(options_.length_bytes.value_or(UINT64_MAX), UINT64_MAX - offset);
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
    absl::Status status = read(offset + done > 0 || options_.length_bytes.has_value());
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

EndpointClient::Reply EndpointClient::Write(const Request& request,
                                            const std::function<void()>& before_attempt) {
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

// Reads the range twice, because Content-MD5 precedes the body.
EndpointClient::Reply EndpointClient::WriteRange(Request request, Source& source, uint64_t offset,
                                                 uint64_t size_bytes, Progress& progress) {
  std::string piece;
  uint64_t done = 0;
  const auto read = [&]() -> absl::StatusOr<absl::string_view> {
    piece.resize(std::min(kPieceBytes, size_bytes - done));
    if (piece.empty()) return absl::string_view();
    ASSIGN_OR_RETURN(const size_t got,
                     source.ReadAt(offset + done, piece.data(), piece.size(), cancel_));
    if (got < piece.size())
      return absl::FailedPreconditionError("the file shrank while being read");
    done += got;
    return absl::string_view(piece);
  };
  const std::unique_ptr<s3::Hasher> md5 = s3::MakeHasher(s3::ChecksumKind::kMd5);
  while (done < size_bytes) {
    ASSIGN_OR_RETURN(const absl::string_view bytes, read());
    md5->Add(bytes);
  }
  RETURN_IF_ERROR(source.CheckUnchanged());
  done = 0;
  request.headers["content-md5"] = absl::Base64Escape(md5->Finish());
  request.stream_bytes = size_bytes;
  request.stream = [&] {
    absl::StatusOr<absl::string_view> bytes = read();
    if (bytes.ok()) progress.bytes_done += bytes->size();
    return bytes;
  };
  return Write(request, [&] { progress.bytes_done -= std::exchange(done, 0); });
}

EndpointClient::Reply EndpointClient::WriteInParts(Request request, const NextPart& next) {
  ASSIGN_OR_RETURN(const StoreReply created,
                   store_.CallWithRetries(request.With("POST", {{"uploads", ""}})));
  const std::string id = RootText(created.body, "UploadId");
  if (id.empty()) return InvalidResponse("upload id");
  request.query = {{"uploadId", id}};
  request.headers.clear();
  Reply reply = FillUpload(request, next);
  if (reply.ok()) return reply;
  request.is_cleanup = true;
  const absl::Status aborted = store_.Call(request.With("DELETE")).status();
  if (!aborted.ok() && !absl::IsNotFound(aborted)) {
    Note(
        absl::StrCat("warning: the upload ", id, " remains until it expires: ", aborted.message()));
  }
  return reply;
}

EndpointClient::Reply EndpointClient::FillUpload(const Request& upload, const NextPart& next) {
  pugi::xml_document document;
  pugi::xml_node root = s3::AddRoot(document, "CompleteMultipartUpload");
  // Their destructors wait, so no part is in flight when the upload is aborted.
  std::deque<std::future<absl::StatusOr<std::string>>> in_flight;
  uint32_t stored = 0;
  for (bool more = true; more || !in_flight.empty();) {
    if (more && in_flight.size() < options_.parallel) {
      ASSIGN_OR_RETURN(SendPart send, next());
      more = send != nullptr;
      if (!more) continue;
      const size_t number = stored + in_flight.size() + 1;
      if (number > kUploadPartsMax) return InvalidArgument("the input is too large for one upload");
      in_flight.push_back(std::async(std::launch::async, std::move(send),
                                     upload.With("PUT", {{"partNumber", absl::StrCat(number)}})));
      continue;
    }
    ASSIGN_OR_RETURN(const std::string etag, in_flight.front().get());
    in_flight.pop_front();
    const pugi::xml_node part = root.append_child("Part");
    s3::AddNumber(part, "PartNumber", ++stored);
    s3::AddText(part, "ETag", etag);
  }
  Request complete = upload.With("POST");
  complete.document = s3::ToText(document);
  if (options_.if_generation_match.has_value()) complete.headers["if-none-match"] = "*";
  return Write(complete);
}

absl::StatusOr<PutResult> EndpointClient::Put(const std::string& key, Source& source,
                                              Progress& progress) {
  ASSIGN_OR_RETURN(Request request, RequestFor(key));
  RETURN_IF_ERROR(AddMetadataHeaders(options_.metadata, request.headers));
  progress.bytes_total = source.size_bytes().value_or(0);
  uint64_t taken = 0;
  uint32_t parts = 0;
  bool at_end = false;
  // The next bytes of the source, in a form that can be sent repeatedly.
  const auto take = [&]() -> absl::StatusOr<std::function<Reply(Request)>> {
    const uint64_t offset = taken;
    if (source.rereadable()) {
      const uint64_t total = *source.size_bytes();
      taken = std::min(total, offset + std::max(kPartBytes, CeilDiv(total, kUploadPartsMax)));
      at_end = taken == total;
      return [this, &source, &progress, offset, size = taken - offset](Request put) {
        return WriteRange(std::move(put), source, offset, size, progress);
      };
    }
    const auto bytes =
        std::make_shared<std::string>(kPartBytes << (parts++ / kPartsPerDoubling), 0);
    ASSIGN_OR_RETURN(const size_t got,
                     source.ReadAt(offset, bytes->data(), bytes->size(), cancel_));
    taken += got;
    at_end = got < bytes->size();
    return [this, &progress, bytes, got](Request put) {
      return WriteRange(std::move(put), *MakeStringSource(*bytes), 0, got, progress);
    };
  };
  ASSIGN_OR_RETURN(auto first, take());
  if (at_end) {
    if (options_.if_generation_match.has_value()) request.headers["if-none-match"] = "*";
    return StoredAs(first(request.With("PUT")), taken);
  }
  const Reply reply = WriteInParts(request, [&]() -> absl::StatusOr<SendPart> {
    auto send = std::exchange(first, nullptr);
    if (send == nullptr) {
      const uint64_t before = taken;
      if (at_end) return SendPart();
      ASSIGN_OR_RETURN(send, take());
      if (taken == before) return SendPart();
    }
    return [send](Request put) -> absl::StatusOr<std::string> {
      ASSIGN_OR_RETURN(const StoreReply part, send(std::move(put)));
      return EtagOfReply(part);
    };
  });
  return StoredAs(reply, taken);
}

absl::StatusOr<PutResult> EndpointClient::Copy(const std::string& from, const std::string& to,
                                               Progress& progress) {
  ASSIGN_OR_RETURN(const Request source, RequestFor(from));
  ASSIGN_OR_RETURN(Request copy, RequestFor(to));
  ASSIGN_OR_RETURN(const StoreReply head, Head(source));
  ASSIGN_OR_RETURN(const v1::ObjectInfo object, ObjectOf(from, head.headers));
  const uint64_t size_bytes = progress.bytes_total = object.size_bytes();
  copy.headers = {{"x-amz-copy-source", s3::UriEncode(from, s3::Slash::kKept)},
                  {"x-amz-copy-source-if-match", HeaderOf(head.headers, "etag")}};
  // The endpoint is silent while it copies.
  copy.silence_max = std::max(copy.silence_max, options_.timeout);
  if (size_bytes > kSingleCopyBytesMax)
    return StoredAs(CopyInParts(source, head.headers, size_bytes, copy, progress), size_bytes);
  if (options_.if_generation_match.has_value()) copy.headers["if-none-match"] = "*";
  return StoredAs(Write(copy.With("PUT")), size_bytes);
}

EndpointClient::Reply EndpointClient::CopyInParts(const Request& source, const Headers& described,
                                                  uint64_t size_bytes, Request copy,
                                                  Progress& progress) {
  const Headers of_parts = std::exchange(copy.headers, described);
  // Unlike CopyObject, an upload inherits neither metadata nor tags.
  std::erase_if(copy.headers, [](const auto& header) { return !s3::IsStoredHeader(header.first); });
  if (described.contains("x-amz-tagging-count")) {
    ASSIGN_OR_RETURN(const StoreReply reply,
                     store_.CallWithRetries(source.With("GET", {{"tagging", ""}})));
    pugi::xml_document document;
    ASSIGN_OR_RETURN(const pugi::xml_node root, s3::ParseRoot(document, reply.body, "Tagging"));
    ASSIGN_OR_RETURN(const s3::Tags tags, s3::ParseTagging(root, s3::kObjectTagsMax));
    copy.headers[s3::kTaggingName] = s3::EncodeTags(tags);
  }
  const uint64_t part_bytes = std::max(kCopiedPartBytes, CeilDiv(size_bytes, kUploadPartsMax));
  uint64_t end = 0;
  return WriteInParts(copy, [&]() -> absl::StatusOr<SendPart> {
    if (end == size_bytes) return SendPart();
    const uint64_t begin = std::exchange(end, std::min(size_bytes, end + part_bytes));
    return [this, &of_parts, &progress, begin, end](Request put) -> absl::StatusOr<std::string> {
      put.headers = of_parts;
      put.headers["x-amz-copy-source-range"] = absl::StrCat("bytes=", begin, "-", end - 1);
      ASSIGN_OR_RETURN(const StoreReply part, Write(put));
      progress.bytes_done += end - begin;
      return EtagOfReply(part);
    };
  });
}

absl::StatusOr<std::optional<uint64_t>> EndpointClient::Remove(const std::string& key) {
  ASSIGN_OR_RETURN(Request request, RequestFor(key));
  // DELETE succeeds for a missing object. A caller who may not read the object may still delete it.
  const absl::Status found = Head(request).status();
  if (absl::IsNotFound(found) || absl::IsUnavailable(found)) return found;
  if (options_.bypass_governance) request.headers["x-amz-bypass-governance-retention"] = "true";
  ASSIGN_OR_RETURN(const StoreReply reply, store_.CallWithRetries(request.With("DELETE")));
  if (options_.version_id.has_value() || HeaderOf(reply.headers, "x-amz-delete-marker") != "true")
    return std::nullopt;
  return VersionOf(reply.headers);
}

}  // namespace ballast::client
