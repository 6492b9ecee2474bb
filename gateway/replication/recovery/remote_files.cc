// SPDX-License-Identifier: Apache-2.0
#include "gateway/replication/recovery/remote_files.h"

#include <optional>
#include <utility>

#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/strip.h"
#include "common/base/byte_units.h"
#include "common/base/status_macros.h"
#include "common/security/crypto.h"
#include "common/types/unbucketed.h"
#include "gateway/s3/model/replicas.h"
#include "gateway/s3/model/unbucketed_objects.h"
#include "gateway/s3/model/version_ids.h"
#include "gateway/s3/model/xml.h"
#include "gateway/transfer/key_lister.h"

namespace ballast::recovery {
namespace {

constexpr absl::string_view kBucketStem = "ballast-recovery-";
constexpr size_t kSourceNameDigits = 16;
constexpr size_t kFileBytesMax = MiB(32);  // Store::Call reads no more
constexpr absl::Duration kFileSilenceMax = absl::Seconds(30);

}  // namespace

absl::StatusOr<bool> KeepsFilesHidden(s3::importer::Store& store) {
  s3::importer::StoreRequest request;
  request.silence_max = kFileSilenceMax;
  ASSIGN_OR_RETURN(const auto buckets, store.CallWithRetries(request));
  if (s3::importer::HeaderOf(buckets.headers, "server") != "Ballast") return false;
  request.bucket = kUnbucketed;
  ASSIGN_OR_RETURN(const auto reply,
                   store.CallWithRetries(request.With("GET", {{"versioning", ""}})));
  return reply.headers.contains(s3::kEntriesHeader);
}

RemoteFiles::RemoteFiles(s3::importer::Store& store, std::string bucket, std::string source)
    : store_(&store), bucket_(std::move(bucket)), source_(std::move(source)) {}

std::string RemoteFiles::SourceName(const std::string& cluster_id) {
  return absl::BytesToHexString(security::Sha256(cluster_id)).substr(0, kSourceNameDigits);
}

std::string RemoteFiles::BucketName(const std::string& remote_prefix, const std::string& source) {
  return absl::StrCat(remote_prefix, kBucketStem, source);
}

absl::StatusOr<std::vector<RemoteFiles>> RemoteFiles::FindAll(s3::importer::Store& store) {
  ASSIGN_OR_RETURN(const auto reply, store.CallWithRetries({}));
  pugi::xml_document document;
  const auto root = s3::ParseRoot(document, reply.body, "ListAllMyBucketsResult");
  if (!root.ok()) return absl::InvalidArgumentError("the copy does not respond like an S3 store");
  std::vector<RemoteFiles> all;
  for (const pugi::xml_node bucket : root->child("Buckets").children("Bucket")) {
    const std::string name = bucket.child_value("Name");
    const size_t stem = name.rfind(std::string(kBucketStem));
    if (stem != name.npos) all.emplace_back(store, name, name.substr(stem + kBucketStem.size()));
  }
  ASSIGN_OR_RETURN(const bool hidden, KeepsFilesHidden(store));
  if (!hidden) return all;
  s3::importer::StoreRequest list;
  list.bucket = kUnbucketed;
  list.query = {{"list-type", "2"}, {"prefix", s3::kRecoveryFilesPrefix}, {"delimiter", "/"}};
  ASSIGN_OR_RETURN(const auto listing, store.CallWithRetries(list));
  ASSIGN_OR_RETURN(const pugi::xml_node page,
                   s3::ParseRoot(document, listing.body, "ListBucketResult"));
  for (const pugi::xml_node one : page.children("CommonPrefixes")) {
    const absl::string_view name =
        absl::StripPrefix(one.child_value("Prefix"), s3::kRecoveryFilesPrefix);
    all.emplace_back(store, kUnbucketed, std::string(absl::StripSuffix(name, "/")));
  }
  return all;
}

s3::importer::StoreRequest RemoteFiles::Request(const std::string& name) const {
  s3::importer::StoreRequest request;
  request.bucket = bucket_;
  request.key =
      bucket_ == kUnbucketed ? absl::StrCat(s3::kRecoveryFilesPrefix, source_, "/", name) : name;
  request.silence_max = kFileSilenceMax;
  return request;
}

absl::StatusOr<FileSizes> RemoteFiles::List(const std::string& prefix) const {
  const std::string top = Request("").key;
  s3::importer::KeyLister lister(*store_, bucket_, top + prefix, /*versions=*/false);
  FileSizes files;
  while (true) {
    ASSIGN_OR_RETURN(const std::optional<s3::importer::KeyHistory> file, lister.Next());
    if (!file.has_value()) return files;
    files.emplace(absl::StripPrefix(file->key, top), file->history.back().size_bytes);
  }
}

absl::Status RemoteFiles::Write(const std::string& key, const std::string& name,
                                const google::protobuf::MessageLite& content) const {
  s3::importer::StoreRequest put = Request(name).With("PUT");
  put.headers["content-type"] = "application/octet-stream";
  ASSIGN_OR_RETURN(put.document, SealFile(key, absl::StrCat(source_, "/", name), content));
  if (put.document.size() > kFileBytesMax) {
    return absl::FailedPreconditionError(name + " would exceed 32 MiB");
  }
  return store_->CallWithRetries(put).status();
}

absl::Status RemoteFiles::Read(const std::string& key, const std::string& name,
                               google::protobuf::MessageLite& content) const {
  ASSIGN_OR_RETURN(const auto reply, store_->CallWithRetries(Request(name)));
  return OpenFile(key, absl::StrCat(source_, "/", name), reply.body, content);
}

// Some stores version every bucket, and would keep a file that is deleted without its id.
absl::Status RemoteFiles::Remove(const std::string& name) const {
  const s3::importer::StoreRequest file = Request(name);
  ASSIGN_OR_RETURN(const auto head, store_->Call(file.With("HEAD")));
  const std::string id = s3::importer::HeaderOf(head.headers, s3::kVersionIdHeader);
  if (!id.empty() && store_->Call(file.With("DELETE", {{"versionId", id}})).ok())
    return absl::OkStatus();
  return store_->Call(file.With("DELETE")).status();
}

}  // namespace ballast::recovery
