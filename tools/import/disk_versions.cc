// SPDX-License-Identifier: Apache-2.0
#include "tools/import/disk_versions.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "absl/strings/strip.h"
#include "common/base/check.h"
#include "common/base/status_macros.h"
#include "common/types/key.h"
#include "common/types/limits.h"
#include "gateway/s3/http/response.h"
#include "gateway/s3/model/tags.h"
#include "gateway/s3/model/xml.h"
#include "gateway/transfer/version_attributes.h"
#include "tools/import/minio/directory.h"
#include "tools/import/minio/version_headers.h"

namespace ballast::s3::importer {
namespace {

// What the S3 endpoint accepts.
constexpr size_t kStorableKeyBytesMax = 1024;
constexpr size_t kStorableMetadataBytesMax = kUserMetadataBytesMax - KiB(2);

class DiskResponse final : public HttpResponse {
 public:
  DiskResponse(Headers headers, std::shared_ptr<const StoredVersion> stored, uint64_t offset,
               uint64_t size_bytes)
      : headers_(std::move(headers)),
        stored_(std::move(stored)),
        read_(minio::ReadContent(stored_->version, stored_->content, offset, size_bytes)) {}

  int status() const override { return 200; }
  const Headers& headers() const override { return headers_; }
  absl::StatusOr<absl::string_view> Read() override {
    absl::StatusOr<absl::string_view> bytes = read_();
    RETURN_IF_ERROR(minio::ExplainAccess(bytes.status()));
    return bytes;
  }

 private:
  const Headers headers_;
  const std::shared_ptr<const StoredVersion> stored_;
  const minio::ByteStream read_;
};

absl::Status CheckStorable(const std::string& key, const minio::Record& record,
                           const Entry& entry) {
  if (key.size() > kStorableKeyBytesMax || !IsValidUtf8(key)) {
    return Unconvertible("a key must be UTF-8 of at most 1024 bytes");
  }
  if (record.is_marker) return absl::OkStatus();
  if (entry.size_bytes > kObjectBytesMax) return Unconvertible("it is larger than 4 TiB");
  const absl::StatusOr<Tags> tags = ParseTagHeader(minio::ValueOf(record.user, "x-amz-tagging"));
  if (!tags.ok()) return Unconvertible(absl::StrCat("its tags: ", tags.status().message()));
  size_t bytes = absl::StrCat(kOriginHeader, OriginOf(entry)).size();
  bytes += minio::ValueOf(record.system, "server-side-encryption-context").size();
  if (!tags->empty()) bytes += absl::StrCat("x-amz-tagging", EncodeTags(*tags)).size();
  for (const auto& [name, value] : record.user) {
    if (!IsCopiedHeader(name)) continue;
    bytes += name.size() + value.size();
    if (!IsHeaderName(name) || value.find_first_of(std::string("\0\r\n", 3)) != value.npos) {
      return Unconvertible("its metadata cannot be written as HTTP headers");
    }
  }
  if (bytes <= kStorableMetadataBytesMax) return absl::OkStatus();
  return Unconvertible(
      absl::StrCat("its metadata and tags are larger than ", kStorableMetadataBytesMax, " bytes"));
}

Headers HeadersOfVersion(const StoredVersion& stored) {
  const minio::Record& record = stored.version.record;
  Headers headers = stored.content.headers;
  for (const auto& [name, value] : record.user) {
    if (IsCopiedHeader(name) || name == "x-amz-storage-class") {
      headers[name] = std::string(absl::StripAsciiWhitespace(value));
    }
  }
  if (!minio::ValueOf(record.user, "x-amz-tagging").empty()) headers["x-amz-tagging-count"] = "";
  return headers;
}

// Absent if `name` is no subresource.
std::optional<std::string> DocumentOfRecord(const minio::Record& record, absl::string_view name) {
  const auto value = [&](const char* header) { return minio::ValueOf(record.user, header); };
  if (name == "tagging") return TaggingDocument(DecodeTags(value("x-amz-tagging")));
  if (name != "retention" && name != "legal-hold" && name != "acl") return std::nullopt;
  pugi::xml_document document;
  if (name == "retention") {
    const pugi::xml_node root = AddRoot(document, "Retention");
    AddText(root, "Mode", absl::AsciiStrToUpper(value("x-amz-object-lock-mode")));
    AddText(root, "RetainUntilDate", value("x-amz-object-lock-retain-until-date"));
  } else if (name == "legal-hold") {
    AddText(AddRoot(document, "LegalHold"), "Status",
            absl::AsciiStrToUpper(value("x-amz-object-lock-legal-hold")));
  } else {
    AddRoot(document, "AccessControlPolicy");  // MinIO stores none
  }
  return ToText(document);
}

}  // namespace

History HistoryOf(const std::shared_ptr<const minio::StoredKey>& key) { return HistoryOf(key, ""); }

History HistoryOf(const std::shared_ptr<const minio::StoredKey>& key,
                  const minio::MasterKeys& master_keys) {
  const std::string path = absl::StrCat(key->bucket, "/", key->key);
  History history;
  for (const minio::Version& version : key->versions) {
    const minio::Record& record = version.record;
    Entry& entry = history.emplace_back();
    entry.version_id = record.id;
    entry.is_marker = record.is_marker;
    // The destination takes no time before 1970.
    entry.modified_unix_ms = std::max<int64_t>(record.modified_unix_ns / 1'000'000, 1000);
    absl::StatusOr<minio::Content> content = minio::DescribeContent(record, path, master_keys);
    entry.size_bytes = content.ok() ? content->size_bytes : record.coding.size_bytes;
    if (content.ok()) entry.etag = BareEtag(content->etag);
    entry.is_authenticated = content.ok() && !content->key.empty();
    const absl::Status problem = version.problem.ok() ? content.status() : version.problem;
    entry.obstacle = absl::IsUnimplemented(problem) ? Unconvertible(problem.message()) : problem;
    if (problem.ok()) entry.obstacle = CheckStorable(key->key, record, entry);
    entry.stored = std::make_shared<const StoredVersion>(
        StoredVersion{key, version, std::move(content).value_or(minio::Content())});
  }
  return history;
}

absl::StatusOr<std::unique_ptr<HttpResponse>> OpenVersion(const StoreRequest& request) {
  const minio::Record& record = request.stored->version.record;
  const minio::Content& content = request.stored->content;
  for (const auto& [name, value] : request.query) {
    if (std::optional<std::string> document = DocumentOfRecord(record, name)) {
      return DocumentResponse(*std::move(document));
    }
    if (name != "partNumber") continue;
    size_t number = 0;
    if (!absl::SimpleAtoi(value, &number) || number < 1 || number > content.parts.size()) {
      return absl::InvalidArgumentError("it has no such part");
    }
    return DocumentResponse("", {{"content-length", absl::StrCat(content.parts[number - 1])},
                                 {"x-amz-mp-parts-count", absl::StrCat(content.parts.size())}});
  }
  if (request.method == "HEAD") return DocumentResponse("", HeadersOfVersion(*request.stored));
  RETURN_IF_ERROR(request.stored->version.problem);
  uint64_t first = 0;
  uint64_t size = content.size_bytes;
  if (const std::string range = HeaderOf(request.headers, "range"); !range.empty()) {
    const std::pair<absl::string_view, absl::string_view> ends =
        absl::StrSplit(absl::StripPrefix(range, "bytes="), '-');
    uint64_t last = 0;
    const bool parsed =
        absl::SimpleAtoi(ends.first, &first) && absl::SimpleAtoi(ends.second, &last);
    CHECK(parsed && first <= last && last < size);
    size = last - first + 1;
  }
  return std::make_unique<DiskResponse>(HeadersOfVersion(*request.stored), request.stored, first,
                                        size);
}

}  // namespace ballast::s3::importer
