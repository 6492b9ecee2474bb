// SPDX-License-Identifier: Apache-2.0
#include "importer/minio/disk_store.h"

#include <algorithm>
#include <optional>
#include <set>

#include "absl/algorithm/container.h"
#include "absl/strings/ascii.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "absl/strings/strip.h"
#include "catalog/buckets/bucket.h"
#include "catalog/documents/tags.h"
#include "catalog/protocol/response.h"
#include "catalog/protocol/xml.h"
#include "common/base/check.h"
#include "common/base/status_macros.h"
#include "common/types/limits.h"
#include "common/types/objects/key.h"
#include "importer/minio/disks/disk_files.h"
#include "importer/minio/disks/key_walker.h"
#include "replication/transfer/verified_upload.h"

namespace ballast::s3::importer {
namespace {

std::string SettingsKey(const std::string& bucket) {
  return "buckets/" + bucket + "/.metadata.bin";
}

constexpr int kReloadsMax = 10;
constexpr int kDamagedKeysAwaitedMax = 20;

// A bucket that mkdir has made has no settings. A deleted one remains on at most half of a set.
absl::StatusOr<bool> IsEmptyOnMostDisks(const minio::Deployment& deployment,
                                        const std::string& name) {
  const auto is_hidden = [](const std::string& file) { return file.starts_with('.'); };
  for (const minio::ErasureSet& set : deployment.sets) {
    size_t empty = 0;
    for (const std::string& disk : set.disks) {
      const minio::FileResult found =
          minio::RunStep(deployment.files, {minio::FileStep::kList, JoinPath(disk, name)});
      if (!minio::IsDiskFault(found.status)) RETURN_IF_ERROR(found.status);
      empty += found.status.ok() && found.directory.subdirectories.empty() &&
               absl::c_all_of(found.directory.files, is_hidden);
    }
    if (2 * empty <= set.size) return false;
  }
  return true;
}

absl::Status CheckDiskBucketName(absl::string_view name) {
  if (CheckBucketName(name).ok() && CheckNewBucketName(name).ok()) return absl::OkStatus();
  return Unconvertible("a bucket cannot have this name in Ballast");
}

void KeepSafest(const minio::Record& record, ErasureProfile& safest) {
  // MinIO adds parity in place of disks that are offline.
  if (!record.has_bytes() || record.system.contains("erasure-upgraded")) return;
  const ErasureProfile own{record.coding.data_shards, record.coding.parity_shards};
  if (std::pair(own.parity, own.data) > std::pair(safest.parity, safest.data)) safest = own;
}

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

// Responds to GET or HEAD of `request.stored`: the version, a range or a part of it, its tags, its
// retention, its legal hold or its ACL.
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

}  // namespace

class DiskStore::Keys final : public KeyStream {
 public:
  Keys(DiskStore& store, const std::string& bucket, const std::string& prefix)
      : store_(store), bucket_(bucket), walker_(store.deployment_, bucket, prefix) {}

  absl::StatusOr<std::optional<KeyHistory>> Next() override {
    while (!store_.cancel().cancelled()) {
      ASSIGN_OR_RETURN(const std::shared_ptr<const minio::StoredKey> stored, NextSettled());
      if (stored == nullptr) return std::nullopt;
      for (const std::string& note : stored->notes) Note(stored->key, note);
      if (stored->is_consumed && store_.options_.consume && !store_.options_.dry_run) {
        const absl::Status removed = minio::RemoveKey(*stored);
        if (!removed.ok()) Note(stored->key, absl::StrCat("not deleted: ", removed.message()));
      }
      if (stored->versions.empty()) continue;
      if (stored->key.empty() && stored->files.empty()) return stored->versions.front().problem;
      if (stored->key.empty()) continue;  // a file xl.meta in the bucket's own directory
      for (const minio::Version& version : stored->versions)
        KeepSafest(version.record, store_.shards_);
      return KeyHistory{stored->key, HistoryOf(stored, store_.master_key_)};
    }
    return absl::CancelledError("interrupted");
  }

 private:
  // A key that MinIO is writing looks damaged for a moment.
  absl::StatusOr<std::shared_ptr<const minio::StoredKey>> NextSettled() {
    ASSIGN_OR_RETURN(std::shared_ptr<const minio::StoredKey> stored, walker_.Next());
    if (stored == nullptr || stored->key.empty() || !store_.options_.source_is_live) return stored;
    const auto is_damaged = [](const minio::Version& one) { return absl::IsDataLoss(one.problem); };
    for (int attempt = 0; damaged_keys_ < kDamagedKeysAwaitedMax; ++attempt) {
      if (absl::c_none_of(stored->versions, is_damaged)) break;
      if (attempt == kReloadsMax || store_.cancel().WaitFor(absl::Milliseconds(1 << attempt))) {
        ++damaged_keys_;
        break;
      }
      ASSIGN_OR_RETURN(stored, minio::LoadKey(store_.deployment_, bucket_, stored->key));
    }
    return stored;
  }

  void Note(const std::string& key, const std::string& text) {
    store_.report_.AddNote(bucket_, key.empty() ? "its directory" : key, text);
  }

  DiskStore& store_;
  const std::string bucket_;
  minio::KeyWalker walker_;
  int damaged_keys_ = 0;
};

DiskStore::DiskStore(const minio::Deployment& deployment, const ImportOptions& options,
                     Report& report, const client::Cancellation& cancel, std::string master_key)
    : Store(options.retries, cancel),
      deployment_(deployment),
      options_(options),
      report_(report),
      master_key_(std::move(master_key)) {}

absl::StatusOr<bool> DiskStore::HasObjects(const std::string& bucket) const {
  minio::KeyWalker walker(deployment_, bucket, "");
  while (!cancel().cancelled()) {
    ASSIGN_OR_RETURN(const auto stored, walker.Next());
    if (stored == nullptr) return false;
    if (!std::ranges::all_of(stored->versions, &minio::Version::is_dangling)) return true;
  }
  return absl::CancelledError("interrupted");
}

absl::StatusOr<Selection> DiskStore::SelectAllBuckets() {
  ASSIGN_OR_RETURN(const std::set<std::string> names, minio::ListTopDirectories(deployment_));
  Selection selection;
  for (const std::string& name : names) {
    bool is_bucket = true;
    ASSIGN_OR_RETURN(const auto settings,
                     minio::LoadKey(deployment_, minio::kSystemBucket, SettingsKey(name)));
    // A disk that was away may still have a deleted bucket.
    if (settings->versions.empty() || settings->versions.back().is_dangling) {
      ASSIGN_OR_RETURN(is_bucket, HasObjects(name));
    }
    if (!is_bucket && CheckDiskBucketName(name).ok()) {
      ASSIGN_OR_RETURN(is_bucket, IsEmptyOnMostDisks(deployment_, name));
    }
    if (is_bucket) {
      selection[name] = {""};
    } else {
      report_.AddNote(name, "its directory", "it has neither objects nor the settings of a bucket");
    }
  }
  return selection;
}

absl::StatusOr<minio::BucketSettings> DiskStore::ReadSettings(const std::string& bucket) const {
  ASSIGN_OR_RETURN(const std::string file,
                   minio::ReadSystemObject(deployment_, SettingsKey(bucket)));
  return minio::ParseBucketSettings(file);
}

absl::StatusOr<std::string> DiskStore::ReadSetting(const std::string& bucket,
                                                   const std::string& name) const {
  RETURN_IF_ERROR(CheckDiskBucketName(bucket));
  const absl::StatusOr<minio::BucketSettings> settings = ReadSettings(bucket);
  const absl::Status& status = settings.status();
  if (minio::IsDiskFault(status) && !absl::IsNotFound(status)) {
    return Unconvertible(absl::StrCat("the bucket's settings cannot be read: ", status.message()));
  }
  RETURN_IF_ERROR(status);
  if (!settings->contains(name)) return absl::NotFoundError("the bucket has no such setting");
  return settings->at(name);
}

absl::StatusOr<std::unique_ptr<HttpResponse>> DiskStore::Open(const StoreRequest& request) {
  if (cancel().cancelled()) return absl::CancelledError("interrupted");
  if (request.stored != nullptr) return OpenVersion(request);
  CHECK(request.key.empty() && request.query.size() == 1);
  const auto& [name, value] = request.query.front();
  ASSIGN_OR_RETURN(std::string document, request.admin_route == kQuotaRoute
                                             ? ReadSetting(value, "quota")
                                             : ReadSetting(request.bucket, name));
  return DocumentResponse(std::move(document), {{"server", "MinIO"}});
}

std::unique_ptr<KeyStream> DiskStore::ListKeys(const std::string& bucket, const std::string& prefix,
                                               bool /*versions*/) {
  if (before_listing_ != nullptr) before_listing_(bucket);
  return std::make_unique<Keys>(*this, bucket, prefix);
}

absl::StatusOr<History> DiskStore::ListHistory(const std::string& bucket, const std::string& key,
                                               bool /*versions*/) {
  ASSIGN_OR_RETURN(const auto stored, minio::LoadKey(deployment_, bucket, key));
  return HistoryOf(stored, master_key_);
}

History HistoryOf(const std::shared_ptr<const minio::StoredKey>& key,
                  const std::string& master_key) {
  const std::string path = absl::StrCat(key->bucket, "/", key->key);
  History history;
  for (const minio::Version& version : key->versions) {
    const minio::Record& record = version.record;
    Entry& entry = history.emplace_back();
    entry.version_id = record.id;
    entry.is_marker = record.is_marker;
    // The destination takes no time before 1970.
    entry.modified_unix_ms = std::max<int64_t>(record.modified_unix_ns / 1'000'000, 1000);
    absl::StatusOr<minio::Content> content = minio::DescribeContent(record, path, master_key);
    entry.size_bytes = content.ok() ? content->size_bytes : record.coding.size_bytes;
    if (content.ok()) entry.etag = BareEtag(content->etag);
    entry.is_authenticated = content.ok() && !content->key.empty();
    const absl::Status problem = version.problem.ok() ? content.status() : version.problem;
    entry.obstacle = absl::IsUnimplemented(problem)
                         ? WithErrorCode(Unconvertible(problem.message()), ErrorCodeOf(problem))
                         : problem;
    if (problem.ok()) entry.obstacle = CheckStorable(key->key, record, entry);
    entry.stored = std::make_shared<const StoredVersion>(
        StoredVersion{key, version, std::move(content).value_or(minio::Content())});
  }
  return history;
}

}  // namespace ballast::s3::importer
