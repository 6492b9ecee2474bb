// SPDX-License-Identifier: Apache-2.0
#include "importer/s3/hidden_keys.h"

#include <algorithm>
#include <optional>

#include "absl/algorithm/container.h"
#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/strip.h"
#include "admin/minio/encrypted_body.h"
#include "admin/minio/iam_archive.h"
#include "common/base/status_macros.h"
#include "importer/minio/disks/stored_key.h"
#include "importer/s3/hidden_patterns.h"

namespace ballast::s3::importer {
namespace {

constexpr size_t kRunKeysMax = 5000;
// Each search makes MinIO query all its machines, so a listing has a budget for them.
constexpr uint64_t kFreeSearches = 5000;
constexpr uint64_t kKeysPerSearch = 10;
constexpr size_t kInspectionKeyBytes = 32;
constexpr size_t kInspectionNonceBytes = 8;
constexpr int64_t kInspectedFilesMax = 200'000;
constexpr char kHiddenKeysRemedy[] = "; 'ballast import --from-disks' copies them";

using EntriesById = std::map<std::string, Entry>;

// The response is a byte 1, a key, and a ZIP file that is encrypted with it.
absl::StatusOr<admin::minio::ArchiveFiles> InspectFiles(Store& source, const std::string& bucket,
                                                        const std::string& pattern) {
  StoreRequest request;
  request.admin_route = "inspect-data";
  request.query = {{"file", absl::StrCat(pattern, "/", minio::kMetaFile)}, {"volume", bucket}};
  ASSIGN_OR_RETURN(const std::unique_ptr<HttpResponse> response, source.Open(request));
  // The archive is unpacked in memory, so a search fails if it finds more than this reads (32 MiB).
  const absl::StatusOr<std::string> read = ReadWholeBody(*response);
  if (absl::IsInvalidArgument(read.status()))
    return absl::ResourceExhaustedError(read.status().message());
  RETURN_IF_ERROR(read.status());
  absl::string_view body = *read;
  if (!absl::ConsumePrefix(&body, "\1") || body.size() < kInspectionKeyBytes)
    return absl::UnimplementedError("the response has an unknown format");
  ASSIGN_OR_RETURN(const std::string zip,
                   admin::minio::DecryptFragments(body.substr(0, kInspectionKeyBytes),
                                                  std::string(kInspectionNonceBytes, '\0'),
                                                  admin::minio::BodyCipher::kArgon2idAesGcm,
                                                  body.substr(kInspectionKeyBytes)));
  auto files = admin::minio::UnzipFiles(zip, "", "", kInspectedFilesMax);
  if (!files.ok()) return absl::ResourceExhaustedError(files.status().message());
  return files;
}

// By key, the versions that any disk has. The disks are known by their format.json.
std::map<std::string, EntriesById> EntriesOfFiles(const admin::minio::ArchiveFiles& files,
                                                  const std::string& bucket) {
  std::map<std::string, EntriesById> found;
  for (const auto& [name, unused] : files) {
    absl::string_view disk = name;
    if (!absl::ConsumeSuffix(&disk, ".minio.sys/format.json")) continue;
    const std::string top = absl::StrCat(disk, bucket, "/");
    for (auto file = files.lower_bound(top); file != files.end(); ++file) {
      absl::string_view path = file->first;
      if (!absl::ConsumePrefix(&path, top)) break;
      const auto records = minio::ParseXlMeta(file->second);
      if (!records.ok() || !absl::ConsumeSuffix(&path, "/xl.meta")) continue;
      for (const minio::Record& record : *records) {
        Entry& entry = found[minio::KeyOfPath(path)][record.id];
        const int64_t time = std::max<int64_t>(record.modified_unix_ns / 1'000'000, 1000);
        if (time <= entry.modified_unix_ms) continue;
        entry.version_id = record.id;
        entry.is_marker = record.is_marker;
        entry.modified_unix_ms = time;
      }
    }
  }
  return found;
}

// Those that MinIO serves, with the sizes and ETags that clients see.
absl::StatusOr<History> ConfirmEntries(Store& source, StoreRequest head, EntriesById& entries,
                                       bool versions) {
  History history;
  for (auto& [id, entry] : entries) {
    if (versions) head.query = {{"versionId", id}};
    const absl::StatusOr<StoreReply> reply = source.CallWithRetries(head);
    if (absl::IsNotFound(reply.status())) continue;
    if (reply.ok()) {
      entry.is_marker = false;
      entry.etag = BareEtag(HeaderOf(reply->headers, "etag"));
      if (!absl::SimpleAtoi(HeaderOf(reply->headers, "content-length"), &entry.size_bytes))
        return absl::InvalidArgumentError("an object has no size");
    } else if (absl::IsUnavailable(reply.status()) || absl::IsCancelled(reply.status())) {
      return reply.status();  // a marker has status 405, and the copy reports other refusals
    }
    history.push_back(entry);
  }
  std::ranges::stable_sort(history, {}, &Entry::modified_unix_ms);
  return history;
}

}  // namespace

class StoreWithHiddenKeys::Keys final : public KeyStream {
 public:
  Keys(StoreWithHiddenKeys& store, const std::string& bucket, const std::string& prefix,
       bool versions)
      : store_(store),
        bucket_(bucket),
        versions_(versions),
        listed_(store.source_.ListKeys(bucket, prefix, versions)),
        run_{prefix, ""} {}

  absl::StatusOr<std::optional<KeyHistory>> Next() override {
    if (!std::exchange(started_, true)) {
      if (!store_.searches_) GiveUp("", "--no-hidden-keys is given");
      ASSIGN_OR_RETURN(next_, listed_->Next());
      // The prefix itself may be below an object.
      if (!next_.has_value() && absl::StrContains(run_.prefix, '/'))
        RETURN_IF_ERROR(Search(LiteralPattern(run_.prefix) + "*/**"));
    }
    while (next_.has_value() && (ready_.empty() || ready_.begin()->first >= next_->key))
      RETURN_IF_ERROR(ReadRun());
    if (ready_.empty()) return std::nullopt;
    auto first = ready_.extract(ready_.begin());
    return KeyHistory{std::move(first.key()), std::move(first.mapped())};
  }

 private:
  absl::Status ReadRun() {
    if (!run_.keys.empty()) run_.before = run_.keys.back();
    run_.keys.clear();
    const auto depth = absl::c_count(next_->key, '/');
    while (next_.has_value() && absl::c_count(next_->key, '/') == depth &&
           run_.keys.size() < kRunKeysMax) {
      run_.keys.push_back(next_->key);
      ready_[next_->key] = std::move(next_->history);
      ASSIGN_OR_RETURN(next_, listed_->Next());
    }
    run_.after = next_.has_value() ? next_->key : "";
    keys_ += run_.keys.size();
    for (const std::string& pattern : PatternsOfRun(run_))
      RETURN_IF_ERROR(Search(pattern + "/*/**"));
    return absl::OkStatus();
  }

  absl::Status Search(const std::string& pattern) {
    if (!gave_up_ && ++searches_ > kFreeSearches + keys_ / kKeysPerSearch)
      GiveUp(bucket_, "it would take too many requests after " + run_.before);
    if (gave_up_) return absl::OkStatus();
    auto found = store_.Find(bucket_, pattern, versions_);
    for (uint32_t i = 0; absl::IsUnavailable(found.status()) && store_.AwaitRetry(i); ++i)
      found = store_.Find(bucket_, pattern, versions_);
    if (absl::IsCancelled(found.status())) return found.status();
    if (found.ok()) {
      found->erase(found->begin(), found->upper_bound(run_.before));  // written meanwhile
      ready_.merge(*found);
    } else if (absl::IsResourceExhausted(found.status())) {
      store_.report_.AddFailure(
          bucket_, pattern, "",
          absl::StrCat("MinIO's listing hides too many such keys", kHiddenKeysRemedy),
          Report::Failure::kUnconvertible);
    } else if (absl::IsPermissionDenied(found.status())) {
      GiveUp("", "the source's key lacks admin:InspectData");
    } else {
      GiveUp(bucket_, found.status().message());
    }
    return absl::OkStatus();
  }

  void GiveUp(const std::string& bucket, absl::string_view why) {
    gave_up_ = true;
    const std::string text = absl::StrCat(
        "MinIO does not list a key such as a/b while a is an object, and such keys were not "
        "searched for (",
        why, ")", kHiddenKeysRemedy);
    if (!store_.searches_) return store_.report_.AddNote(bucket, "hidden keys", text);
    store_.report_.AddFailure(bucket, "hidden keys", "",
                              text + ", and --no-hidden-keys goes without them",
                              Report::Failure::kUnconvertible);
  }

  StoreWithHiddenKeys& store_;
  const std::string bucket_;
  const bool versions_;
  const std::unique_ptr<KeyStream> listed_;
  KeyRun run_;
  std::optional<KeyHistory> next_;  // of the listing; it follows the run
  std::map<std::string, History> ready_;
  uint64_t keys_ = 0;
  uint64_t searches_ = 0;
  bool started_ = false;
  bool gave_up_ = false;
};

absl::StatusOr<std::unique_ptr<HttpResponse>> StoreWithHiddenKeys::Open(
    const StoreRequest& request) {
  ASSIGN_OR_RETURN(std::unique_ptr<HttpResponse> response, source_.Open(request));
  // A proxy may replace the server's name. MinIO always sends the other header too.
  if (absl::StartsWith(HeaderOf(response->headers(), "server"), "MinIO") ||
      response->headers().contains("x-xss-protection")) {
    is_minio_ = true;
  }
  return response;
}

std::unique_ptr<KeyStream> StoreWithHiddenKeys::ListKeys(const std::string& bucket,
                                                         const std::string& prefix, bool versions) {
  if (!is_minio_) return source_.ListKeys(bucket, prefix, versions);
  return std::make_unique<Keys>(*this, bucket, prefix, versions);
}

absl::StatusOr<History> StoreWithHiddenKeys::ListHistory(const std::string& bucket,
                                                         const std::string& key, bool versions) {
  ASSIGN_OR_RETURN(History history, source_.ListHistory(bucket, key, versions));
  if (!history.empty() || !is_minio_ || !absl::StrContains(key, '/')) return history;
  bool was_found = false;
  {
    const absl::MutexLock lock(&mu_);
    was_found = found_.contains({bucket, key});
  }
  if (was_found) {
    const std::string path = key.ends_with('/') ? key.substr(0, key.size() - 1) + "__XLDIR__" : key;
    ASSIGN_OR_RETURN(auto found, Find(bucket, LiteralPattern(path), versions));
    return found[key];
  }
  StoreRequest request;
  request.bucket = bucket;
  request.key = key;
  const absl::Status served = source_.CallWithRetries(request.With("HEAD")).status();
  if (absl::IsNotFound(served) || absl::IsInvalidArgument(served)) return history;
  RETURN_IF_ERROR(served);
  return absl::FailedPreconditionError(
      "MinIO serves it but does not list it, so its copy is kept and may be outdated");
}

absl::StatusOr<std::map<std::string, History>> StoreWithHiddenKeys::Find(const std::string& bucket,
                                                                         const std::string& pattern,
                                                                         bool versions) {
  ASSIGN_OR_RETURN(const auto files, InspectFiles(source_, bucket, pattern));
  std::map<std::string, History> histories;
  StoreRequest request;
  request.bucket = bucket;
  for (auto& [key, entries] : EntriesOfFiles(files, bucket)) {
    request.key = key;
    ASSIGN_OR_RETURN(History history,
                     ConfirmEntries(source_, request.With("HEAD"), entries, versions));
    if (history.empty()) continue;
    histories[key] = std::move(history);
    report_.AddNote(bucket, "hiding of keys below an object",
                    "MinIO does not list a key such as a/b while a is an object; this bucket has "
                    "such keys, which are included, and Ballast lists them");
    const absl::MutexLock lock(&mu_);
    found_.emplace(bucket, key);
  }
  return histories;
}

}  // namespace ballast::s3::importer
