// SPDX-License-Identifier: Apache-2.0
#include "programs/ballast/objects/endpoint_objects.h"

#include <unistd.h>

#include <algorithm>
#include <cstdint>
#include <deque>
#include <functional>
#include <future>
#include <memory>
#include <optional>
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
#include "absl/strings/str_split.h"
#include "absl/strings/strip.h"
#include "admin/message_json.h"
#include "catalog/documents/tags.h"
#include "catalog/objects/object_facts.h"
#include "catalog/protocol/uri_coding.h"
#include "catalog/protocol/version_ids.h"
#include "catalog/protocol/xml.h"
#include "common/base/byte_units.h"
#include "common/base/printable.h"
#include "common/base/status_macros.h"
#include "common/rpc/retry_policy.h"
#include "common/types/error.h"
#include "common/types/limits.h"
#include "common/types/objects/buckets.h"
#include "common/types/objects/key.h"
#include "programs/ballast/command.h"
#include "programs/ballast/objects/folder_transfer.h"
#include "programs/ballast/objects/s3_names.h"
#include "programs/ballast/output/json_output.h"
#include "programs/ballast/output/progress_bar.h"
#include "programs/ballast/output/text_output.h"
#include "replication/transfer/listing_page.h"
#include "replication/transfer/remote_store.h"
#include "s3/body/checksum.h"

namespace ballast::client {
namespace {

// Operations on single objects through S3, as the command's options describe them. Keys are
// BUCKET/KEY. Results have only the fields that S3 exposes. Thread-safe.
//
// Errors: those of RemoteStore, but with Ballast's reason where a cluster would give one.
class EndpointClient {
 public:
  explicit EndpointClient(const Command& command);

  absl::StatusOr<v1::ObjectInfo> Stat(const std::string& key);
  // Finishes `sink` only after it has received the whole range of one object.
  absl::StatusOr<GetResult> Get(const std::string& key, Sink& sink, Progress& progress);
  // These two abort their multipart upload if they fail.
  absl::StatusOr<PutResult> Put(const std::string& key, Source& source, Progress& progress);
  absl::StatusOr<PutResult> Copy(const std::string& from, const std::string& to,
                                 Progress& progress);
  // Returns the id of the delete marker, if it added one.
  absl::StatusOr<std::optional<uint64_t>> Remove(const std::string& key);

  // A GET of a bucket, or of the list of buckets.
  absl::StatusOr<std::string> ReadListing(const std::string& bucket,
                                          s3::importer::QueryPairs query);

 private:
  using Request = s3::importer::StoreRequest;
  using Reply = absl::StatusOr<s3::importer::StoreReply>;
  // Sends a part with the given request, on a thread of its own, and returns its ETag.
  using SendPart = std::function<absl::StatusOr<std::string>(Request)>;
  // Returns null after the last part.
  using NextPart = std::function<absl::StatusOr<SendPart>()>;

  absl::StatusOr<Request> RequestFor(const std::string& key) const;
  Reply Head(const Request& request);
  // `before_attempt` may be null.
  Reply Write(const Request& request, const std::function<void()>& before_attempt = nullptr);
  Reply WriteRange(Request request, Source& source, uint64_t offset, uint64_t size_bytes,
                   Progress& progress);
  Reply WriteInParts(Request request, const NextPart& next);
  Reply FillUpload(const Request& upload, const NextPart& next);
  Reply CopyInParts(const Request& source, const s3::importer::Headers& described,
                    uint64_t size_bytes, Request copy, Progress& progress);

  const CliOptions& options_;
  const Cancellation& cancel_;
  s3::importer::RemoteStore store_;
};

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
  Backoff backoff(absl::Milliseconds(250), absl::Seconds(16));
  while (retries < 1000 && (left -= backoff.Next()) >= absl::ZeroDuration()) ++retries;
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

using VisitPage = std::function<absl::Status(const std::vector<v1::ObjectInfo>&)>;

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
  JoinedListing(const CliOptions& options, EndpointClient& client, const std::string& prefix,
                const VisitPage& visit)
      : options_(options),
        client_(client),
        prefix_(prefix),
        visit_(visit),
        left_(options.limit == 0 ? UINT64_MAX : options.limit) {
    last_.set_key(options.start_after);
  }

  // `root` is the bucket's name and a slash.
  absl::Status AddBucket(const std::string& root) {
    const std::string& after = options_.start_after;
    const bool starts_inside = absl::StartsWith(after, root);
    if (!starts_inside && root < after) return absl::OkStatus();
    const bool versions = options_.versions;
    // One entry shows whether such a bucket is listed.
    const bool is_in_folder = !FolderOf(root).empty();
    for (QueryPairs next; left_ > 0;) {
      QueryPairs query = {
          {versions ? "versions" : "list-type", versions ? "" : "2"},
          {"encoding-type", "url"},
          {"prefix", prefix_.substr(std::min(root.size(), prefix_.size()))},
          {"max-keys", absl::StrCat(is_in_folder ? 1 : std::min<uint64_t>(left_, kListPageMax))}};
      if (!options_.delimiter.empty()) query.emplace_back("delimiter", options_.delimiter);
      if (next.empty() && starts_inside && after != root)
        query.emplace_back(versions ? "key-marker" : "start-after", after.substr(root.size()));
      query.insert(query.end(), next.begin(), next.end());
      ASSIGN_OR_RETURN(const std::string xml,
                       client_.ReadListing(root.substr(0, root.size() - 1), std::move(query)));
      ASSIGN_OR_RETURN(ListingPage page, ParsePageWithFolders(xml, versions));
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
    const std::string& delimiter = options_.delimiter;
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
      object.set_is_delete_marker(listed.entry.is_marker);
      // A version becomes noncurrent when its successor is created.
      if (key == last_.key()) object.set_noncurrent_unix_ms(last_.modified_unix_ms());
    }
    last_ = std::move(object);
    return true;
  }

  const CliOptions& options_;
  EndpointClient& client_;
  const std::string& prefix_;
  const VisitPage& visit_;
  uint64_t left_;
  v1::ObjectInfo last_;
};

// Lists the keys BUCKET/KEY that start with `prefix` as a cluster does, with the command's
// --start-after, --delimiter, --limit and --versions. If the prefix spans buckets, one that the caller
// may not list is reported, sets command.failed and is skipped.
absl::Status ListAtEndpoint(Command& command, EndpointClient& client, const std::string& prefix,
                            const VisitPage& visit) {
  if (IsReservedKey(prefix)) return InvalidArgument("system objects need --cluster");
  JoinedListing listing(command.options, client, prefix, visit);
  if (const size_t slash = prefix.find('/'); slash != prefix.npos) {
    return slash == 0 ? InvalidArgument("at an endpoint, a prefix starts with a bucket's name")
                      : listing.AddBucket(prefix.substr(0, slash + 1));
  }
  ASSIGN_OR_RETURN(const std::string xml, client.ReadListing("", {}));
  pugi::xml_document document;
  ASSIGN_OR_RETURN(const pugi::xml_node all,
                   s3::ParseRoot(document, xml, "ListAllMyBucketsResult"));
  std::set<std::string> roots;  // "a-b/" sorts before "a/"
  for (const pugi::xml_node bucket : all.child("Buckets"))
    roots.insert(s3::TextOf(bucket, "Name") + "/");
  for (const std::string& root : roots) {
    if (!absl::StartsWith(root, prefix)) continue;
    const absl::Status status = listing.AddBucket(root);
    const std::string code = s3::importer::ErrorCodeOf(status);
    if (code == "AccessDenied") {
      Complain(ErrorText(absl::StrCat(command.options.verb, " ", root), status));
      command.failed = true;
    } else if (code != "NoSuchBucket") {
      RETURN_IF_ERROR(status);
    }
  }
  return absl::OkStatus();
}

// Removes the fields that S3 does not expose. Its listings also lack the metadata.
std::string ExposedJson(const std::string& text, bool listed = false) {
  admin::Json json = admin::Json::parse(text, nullptr, /*allow_exceptions=*/false);
  for (const char* field : {"generation", "source_generation", "crc32c", "inline", "chunk_count",
                            "wanted_replicas", "least_replicas"}) {
    json.erase(field);
  }
  if (listed) json.erase("metadata");
  return admin::JsonText(json);
}

std::string ExposedText(const v1::ObjectInfo& object) {
  const std::string all = ObjectText(object);
  std::string text;
  for (const absl::string_view row : absl::StrSplit(all, '\n', absl::SkipEmpty())) {
    const absl::string_view name = row.substr(0, row.find(' '));
    if (name != "generation" && name != "crc32c" && name != "stored")
      absl::StrAppend(&text, row, "\n");
  }
  return text;
}

// A dash stands for the generation, so that the columns keep their numbers.
std::string ExposedLine(const v1::ObjectInfo& object, const std::string& name) {
  std::string line = ObjectLine(object, name);
  if (!object.is_folder()) line.replace(line.find("  0  "), 3, "  -");
  return line;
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

// Runs one transfer with a progress bar. `done` starts the note about it; empty: none.
absl::Status ShowTransfer(Command& command, const std::string& key, bool with_bar,
                          const std::string& done,
                          absl::FunctionRef<absl::StatusOr<std::string>(Progress*)> transfer) {
  Progress progress;
  const SteadyTime begin = RealClock().SteadyNow();
  std::string json;
  {
    const ProgressBar bar(with_bar && command.notes_wanted(), key, progress);
    ASSIGN_OR_RETURN(json, transfer(&progress));
  }
  if (command.notes_wanted() && !done.empty())
    Note(absl::StrCat(done, ": ", RateText(progress.bytes_done, RealClock().SteadyNow() - begin)));
  return PrintEither(command, json, "");
}

absl::Status PutAtEndpoint(Command& command, EndpointClient& client) {
  const CliOptions& options = command.options;
  const auto put = [&](const std::string& key, Source& source,
                       Progress* progress) -> absl::StatusOr<std::string> {
    const SteadyTime begin = RealClock().SteadyNow();
    ASSIGN_OR_RETURN(const PutResult result, client.Put(key, source, *progress));
    return ExposedJson(PutJson(key, result, RealClock().SteadyNow() - begin));
  };
  if (options.recursive) return PutFolder(command, put);
  ASSIGN_OR_RETURN(const std::unique_ptr<Source> source,
                   options.file == "-" ? MakeDescriptorSource(STDIN_FILENO, "standard input")
                                       : OpenFileSource(options.file));
  return ShowTransfer(command, options.key, true, "stored " + PrintableKey(options.key),
                      [&](Progress* progress) { return put(options.key, *source, progress); });
}

absl::Status GetAtEndpoint(Command& command, EndpointClient& client) {
  const CliOptions& options = command.options;
  const auto get = [&](const std::string& key, const std::string& file, Sink& sink,
                       Progress* progress) -> absl::StatusOr<std::string> {
    const SteadyTime begin = RealClock().SteadyNow();
    ASSIGN_OR_RETURN(const GetResult result, client.Get(key, sink, *progress));
    return ExposedJson(GetJson(result, file, RealClock().SteadyNow() - begin));
  };
  const auto list = [&](const std::string& prefix, const VisitObject& visit) {
    return ListAtEndpoint(command, client, prefix, [&](const auto& page) -> absl::Status {
      for (const v1::ObjectInfo& object : page) RETURN_IF_ERROR(visit(object));
      return absl::OkStatus();
    });
  };
  if (options.recursive) return GetFolder(command, list, get);
  std::unique_ptr<Sink> sink;
  std::string done;
  if (options.file == "-") {
    sink = MakeDescriptorSink(STDOUT_FILENO, "standard output");
  } else {
    ASSIGN_OR_RETURN(sink, CreateFileSink(options.file));
    done = absl::StrCat("read ", PrintableKey(options.key), " into ", options.file);
  }
  const bool to_terminal = options.file == "-" && ::isatty(STDOUT_FILENO) != 0;
  return ShowTransfer(command, options.key, !to_terminal, done, [&](Progress* progress) {
    return get(options.key, options.file, *sink, progress);
  });
}

absl::Status CpAtEndpoint(Command& command, EndpointClient& client) {
  const std::string& from = command.options.key;
  const std::string& to = command.options.target_key;
  if (from == to) return InvalidArgument("an object cannot be copied onto itself");
  const auto copy = [&](Progress* progress) -> absl::StatusOr<std::string> {
    const SteadyTime begin = RealClock().SteadyNow();
    CopyResult result;
    ASSIGN_OR_RETURN(result.put, client.Copy(from, to, *progress));
    progress->bytes_done = result.put.size_bytes;
    return ExposedJson(CopyJson(from, to, result, RealClock().SteadyNow() - begin));
  };
  return ShowTransfer(command, to, true, "copied to " + PrintableKey(to), copy);
}

absl::Status LsAtEndpoint(Command& command, EndpointClient& client) {
  const CliOptions& options = command.options;
  const auto shown = ::isatty(STDOUT_FILENO) != 0 ? ShellWord : PrintableKey;
  const auto line = [&](const v1::ObjectInfo& object) {
    if (options.null) return object.key() + '\0';
    if (options.json) return ExposedJson(ObjectJson(object), /*listed=*/true) + "\n";
    if (options.versions) return VersionLine(object);
    const std::string name = shown(object.key());
    return options.long_form ? ExposedLine(object, name) : name + "\n";
  };
  return ListAtEndpoint(command, client, options.prefix, [&](const auto& page) {
    std::string text;
    for (const v1::ObjectInfo& object : page) text += line(object);
    return options.null ? PrintBytes(text) : Print(text);
  });
}

absl::Status RmAtEndpoint(Command& command, EndpointClient& client) {
  constexpr size_t kRemovalsInFlight = 8;
  const std::vector<std::string>& keys = command.options.keys;
  std::deque<std::future<absl::StatusOr<std::optional<uint64_t>>>> in_flight;
  for (auto oldest = keys.begin(), next = oldest; oldest != keys.end(); ++oldest) {
    // A key that is named twice waits for its first removal.
    for (; next != keys.end() && in_flight.size() < kRemovalsInFlight &&
           std::find(oldest, next, *next) == next && !command.cancel.cancelled();
         ++next) {
      in_flight.push_back(std::async(std::launch::async | std::launch::deferred,
                                     [&client, next] { return client.Remove(*next); }));
    }
    if (in_flight.empty()) return absl::CancelledError("interrupted");
    const std::string& key = *oldest;
    const absl::StatusOr<std::optional<uint64_t>> marker = in_flight.front().get();
    in_flight.pop_front();
    if (command.options.json) {
      RETURN_IF_ERROR(Print(ExposedJson(RemovedJson(key, 0, marker.status())) + "\n"));
    } else if (!marker.ok()) {
      Complain(ErrorText("rm " + PrintableKey(key), marker.status()));
    } else if (marker->has_value() && command.notes_wanted()) {
      Note(absl::StrCat(PrintableKey(key), ": added the delete marker ", VersionIdText(**marker),
                        "; 'ballast ls --versions' shows what is kept"));
    }
    command.failed |= !marker.ok();
  }
  return absl::OkStatus();
}

}  // namespace

absl::Status RunAtEndpoint(Command& command, CliOptions& options, const VerbCode& direct) {
  RemoveS3Schemes(options);
  if (options.verb == "replicas") return direct(command);
  RETURN_IF_ERROR(CheckEndpointFlags(options));
  EndpointClient client(command);
  if (options.verb == "put") return PutAtEndpoint(command, client);
  if (options.verb == "get") return GetAtEndpoint(command, client);
  if (options.verb == "cp") return CpAtEndpoint(command, client);
  if (options.verb == "ls") return LsAtEndpoint(command, client);
  if (options.verb == "rm") return RmAtEndpoint(command, client);
  ASSIGN_OR_RETURN(const v1::ObjectInfo object, client.Stat(options.key));
  return PrintEither(command, ExposedJson(ObjectJson(object)), ExposedText(object));
}

}  // namespace ballast::client
