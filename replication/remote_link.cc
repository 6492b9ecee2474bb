// SPDX-License-Identifier: Apache-2.0
#include "replication/remote_link.h"

#include <memory>
#include <utility>

#include "absl/status/status.h"
#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_replace.h"
#include "absl/time/time.h"
#include "catalog/documents/object_lock.h"
#include "catalog/documents/setting_table.h"
#include "catalog/objects/replicas.h"
#include "catalog/protocol/xml.h"
#include "client/object/uploads.h"
#include "common/base/crc.h"
#include "common/base/status_macros.h"
#include "common/base/uuid.h"
#include "common/types/objects/buckets.h"
#include "replication/transfer/listing_page.h"

namespace ballast::replication {
namespace {

using s3::importer::ErrorCodeOf;
using s3::importer::HeaderOf;
using s3::importer::RootText;
using s3::importer::StoreReply;
using s3::importer::StoreRequest;

constexpr uint32_t kRetries = 2;  // of parts and pages
constexpr absl::Duration kSilenceMax = absl::Seconds(30);
constexpr char kEncryptionHeader[] = "x-amz-server-side-encryption";

void ReadOrigin(const s3::importer::Headers& headers, const RemoteTraits& traits,
                const std::string& source_id, const std::string& key, RemoteEntry& entry) {
  if (traits.is_ballast()) {
    entry.origin = ReplicaOrigin::Parse(HeaderOf(headers, s3::kReplicaHeader));
    entry.is_foreign = HeaderOf(headers, s3::kForeignHeader) != "false";
    if (headers.contains(s3::kEntriesHeader)) entry.access = HeaderOf(headers, s3::kEntriesHeader);
    return;
  }
  const std::string text = HeaderOf(headers, kOriginMetadata);
  const std::optional<ReplicaOrigin> origin = ReplicaOrigin::Parse(text.substr(0, text.find('/')));
  if (origin.has_value() && OriginMetadata(*origin, key) == text) entry.origin = origin;
  entry.is_foreign = !entry.origin.has_value() || !entry.origin->CameFrom(source_id);
  entry.has_opaque_etag = headers.contains(kEncryptionHeader);
}

}  // namespace

std::string OriginMetadata(const ReplicaOrigin& origin, const std::string& key) {
  return absl::StrCat(origin.Text(), "/", absl::Hex(ComputeCrc32c(key).value, absl::kZeroPad8));
}

std::string UnbucketedId(const std::string& id, const std::string& key) {
  const size_t half = id.size() / 2;  // the first is the cluster's
  return id.substr(0, half) + BucketIdOf("", BucketOfKey(key)).substr(half, half);
}

RemoteLink::RemoteLink(const s3::Destination& destination, std::string bucket,
                       std::string source_id, const client::Cancellation& cancel)
    : store_(s3::StoreOptionsOf(destination), kRetries, cancel),
      limitations_(destination, bucket),
      bucket_(std::move(bucket)),
      source_id_(std::move(source_id)),
      predecessors_(destination.predecessors),
      over_tls_(absl::StartsWith(destination.url, "https://")),
      allows_plaintext_(destination.allow_plaintext) {}

StoreRequest RemoteLink::Request(const std::string& key, const std::string& version_id) const {
  StoreRequest request{.bucket = bucket(), .key = key, .silence_max = kSilenceMax};
  if (!source_id_.empty()) request.headers[s3::kReplicationHeader] = source_id_;
  if (!version_id.empty()) request.query = {{"versionId", version_id}};
  return request;
}

StoreRequest RemoteLink::RetainRequest(const std::string& key, const RemoteEntry& entry,
                                       bool by_id) const {
  StoreRequest request =
      Request(key, by_id ? entry.version_id : "").With("POST", {{s3::kRetainSubresource, ""}});
  request.headers[s3::kPeerHeader] = SenderOf(key, entry);
  if (entry.origin.has_value()) request.headers[s3::kReplicaHeader] = entry.origin->Text();
  return request;
}

std::string RemoteLink::SenderOf(const std::string& key, const RemoteEntry& entry) const {
  std::string own = bucket_ == kUnbucketed ? UnbucketedId(source_id_, key) : source_id_;
  const size_t half = own.size() / 2;
  for (const std::string& cluster : predecessors_) {
    std::string former = BucketIdOf(cluster, "").substr(0, half) + own.substr(half);
    if (entry.origin.has_value() && entry.origin->CameFrom(former)) return former;
  }
  return own;
}

std::string RemoteLink::bucket() const {
  return unbucketed_ == Support::kNo ? "ballast-unbucketed-" + source_id_ : bucket_;
}

std::string RemoteLink::NameOf(const std::string& key) const {
  return bucket_ == kUnbucketed ? key : key.substr(key.find('/') + 1);
}

absl::Status RemoteLink::LocateUnbucketed() {
  if (bucket_ != kUnbucketed || unbucketed_ != Support::kUnknown) return absl::OkStatus();
  ASSIGN_OR_RETURN(const auto response, store_.Send(Request("").With("GET", {{"versioning", ""}})));
  const int status = response->status();
  if (response->headers().contains(s3::kEntriesHeader)) {
    unbucketed_ = Support::kYes;
    return absl::OkStatus();
  }
  ASSIGN_OR_RETURN(const std::string body, s3::importer::ReadWholeBody(*response));
  absl::Status refusal = s3::importer::RefusalOf("destination", status, body);
  if (absl::IsUnavailable(refusal)) return refusal;
  if (HeaderOf(response->headers(), "server") != "Ballast") {
    unbucketed_ = Support::kNo;
    return absl::OkStatus();
  }
  return refusal;
}

absl::StatusOr<RemoteTraits> RemoteLink::ReadTraits() {
  RETURN_IF_ERROR(LocateUnbucketed());
  const absl::StatusOr<StoreReply> reply = ReadVersioning(store_, Request(""));
  if (absl::IsUnimplemented(reply.status()) && !ErrorCodeOf(reply.status()).empty())
    return RemoteTraits{};
  RETURN_IF_ERROR(reply.status());
  // Taking a versioned bucket for one without versioning would drop versions.
  if (!absl::StrContains(reply->body, "VersioningConfiguration")) {
    return absl::UnavailableError("the destination does not respond like an S3 store");
  }
  RemoteTraits traits;
  const std::string status = RootText(reply->body, "Status");
  traits.versioned = status == s3::kVersioningEnabled;
  traits.suspended = status == s3::kVersioningSuspended;
  if (std::string id = HeaderOf(reply->headers, s3::kBucketIdHeader); IsBucketId(id)) {
    // It would drop the ACLs, and so could publish private objects.
    if (!reply->headers.contains(s3::kEntriesHeader)) {
      return absl::FailedPreconditionError(
          "the destination must be upgraded to version 1.1 or later");
    }
    traits.bucket_id = std::move(id);
    to_ballast_ = true;
    traits.takes_ciphertext = reply->headers.contains(s3::kCiphertextHeader);
  }
  return traits;
}

absl::StatusOr<bool> RemoteLink::HasObjectLock() {
  if (locks_) return true;
  const absl::StatusOr<StoreReply> reply =
      store_.Call(Request("").With("GET", {{"object-lock", ""}}));
  if (reply.ok()) return locks_ = RootText(reply->body, "ObjectLockEnabled") == "Enabled";
  if (absl::IsUnimplemented(reply.status()) || absl::IsNotFound(reply.status())) return false;
  if (absl::IsPermissionDenied(reply.status())) return true;  // the write will show
  return reply.status();
}

s3::importer::KeyLister RemoteLink::Lister(const RemoteTraits& traits, const std::string& prefix,
                                           size_t page_entries) {
  s3::importer::KeyLister lister(store_, bucket(), prefix, traits.versioned, page_entries);
  lister.set_merge_by_time(!traits.is_ballast());
  if (traits.is_ballast()) lister.AddHeader(s3::kPeerHeader, source_id_);
  return lister;
}

absl::StatusOr<std::optional<RemoteEntry>> RemoteLink::Head(const RemoteTraits& traits,
                                                            const std::string& key,
                                                            const std::string& version_id) {
  StoreRequest request = Request(key, version_id).With("HEAD");
  const std::string peer = SenderOf(key, {});
  if (traits.is_ballast()) request.headers[s3::kPeerHeader] = peer;
  ASSIGN_OR_RETURN(const std::unique_ptr<s3::importer::HttpResponse> response,
                   store_.Send(request));
  const s3::importer::Headers& headers = response->headers();
  RemoteEntry entry{.is_described = true};
  if (std::string id = HeaderOf(headers, "x-amz-version-id"); !id.empty()) {
    entry.version_id = std::move(id);
  }
  if (response->status() == 200) {
    entry.etag = s3::importer::BareEtag(HeaderOf(headers, "etag"));
    if (!absl::SimpleAtoi(HeaderOf(headers, "content-length"), &entry.size_bytes))
      entry.size_bytes = 0;
    ReadOrigin(headers, traits, peer, key, entry);
    if (SenderOf(key, entry) != peer) entry.is_foreign = false;
    return entry;
  }
  entry.is_marker = HeaderOf(headers, "x-amz-delete-marker") == "true";
  if (entry.is_marker) return entry;
  if (response->status() == 404) {
    // The response of some stores is the same whether or not a delete marker is current.
    const std::string server = HeaderOf(headers, "server");
    if (!version_id.empty() || !traits.versioned || traits.is_ballast() || server == "AmazonS3" ||
        server == "MinIO") {
      return std::nullopt;
    }
    ASSIGN_OR_RETURN(const std::vector<RemoteEntry> listed, List(traits, key));
    if (listed.empty()) return std::nullopt;
    if (!listed.back().is_marker)
      return absl::AbortedError("the destination lists a current version that HEAD does not find");
    return listed.back();
  }
  if (response->status() != 400 && response->status() != 403) {
    return s3::importer::RefusalOf("destination", response->status(), "");
  }
  // Only the response to GET says why.
  const absl::Status refusal = store_.Open(Request(key, version_id)).status();
  if (s3::importer::AsksForCustomerKey(refusal)) return entry;  // so it is foreign
  return refusal.ok() || ErrorCodeOf(refusal) == "NoSuchKey"
             ? s3::importer::RefusalOf("destination", response->status(), "")
             : refusal;
}

absl::StatusOr<std::vector<RemoteEntry>> RemoteLink::List(const RemoteTraits& traits,
                                                          const std::string& key) {
  ASSIGN_OR_RETURN(const s3::importer::History history,
                   Lister(traits, key, /*page_entries=*/100).First(key));
  return RemoteEntriesOf(history);
}

absl::Status RemoteLink::AddEncryption(const std::string& key, const s3::importer::Headers& mode,
                                       s3::importer::Headers& headers) {
  if (!over_tls_ && !allows_plaintext_) {
    return absl::FailedPreconditionError(
        "it is encrypted, and the destination uses plain HTTP; use https:// or "
        "--allow-plaintext");
  }
  absl::Status kept = kms_.AddEncryption(store_, Request(key), mode, headers);
  // A Ballast without a master key refuses the object itself, and says what it needs.
  if (to_ballast_ ||
      (kept.ok() ? headers[kEncryptionHeader] != "AES256" : !s3::importer::IsMissingKmsKey(kept))) {
    return kept;
  }
  ASSIGN_OR_RETURN(const s3::importer::Headers preset, DefaultKmsHeaders(key));
  for (const auto& [name, value] : preset) headers[name] = value;
  if (!preset.empty()) return absl::OkStatus();
  if (encryption_ == Support::kUnknown) {
    ASSIGN_OR_RETURN(const bool encrypts, TestEncryption(key));
    encryption_ = encrypts ? Support::kYes : Support::kNo;
  }
  if (encryption_ == Support::kYes) return kept;
  headers.erase(kEncryptionHeader);
  return allows_plaintext_
             ? absl::OkStatus()
             : absl::FailedPreconditionError(
                   "it is encrypted, and the destination cannot encrypt; see --allow-plaintext");
}

// They are sent with each object, so that it is encrypted even if the default is removed meanwhile.
absl::StatusOr<s3::importer::Headers> RemoteLink::DefaultKmsHeaders(const std::string& key) {
  {
    const absl::MutexLock lock(&mu_);
    if (default_kms_.has_value()) return *default_kms_;
  }
  const auto preset = s3::importer::TryEncryptedUpload(store_, Request(key), {});
  // A policy may demand the header.
  if (absl::IsPermissionDenied(preset.status())) return s3::importer::Headers();
  RETURN_IF_ERROR(preset.status());
  const bool is_kms = absl::StartsWith(HeaderOf(*preset, kEncryptionHeader), "aws:kms");
  const absl::MutexLock lock(&mu_);
  return default_kms_.emplace(is_kms ? *preset : s3::importer::Headers());
}

absl::StatusOr<bool> RemoteLink::TestEncryption(const std::string& key) {
  const auto confirmed =
      s3::importer::TryEncryptedUpload(store_, Request(key), {{kEncryptionHeader, "AES256"}});
  if (IsUnsupported(confirmed.status())) return false;
  RETURN_IF_ERROR(confirmed.status());
  return confirmed->contains(kEncryptionHeader);
}

std::vector<RemoteEntry> RemoteEntriesOf(const s3::importer::History& history) {
  std::vector<RemoteEntry> entries;
  for (const s3::importer::Entry& entry : history) {
    entries.push_back({entry.version_id, entry.is_marker,
                       static_cast<uint64_t>(entry.modified_unix_ms), entry.size_bytes,
                       entry.etag});
    entries.back().access = entry.access;
  }
  return entries;
}

}  // namespace ballast::replication

namespace ballast::s3 {
namespace {

using importer::StoreRequest;

constexpr absl::Duration kPreparationSilenceMax = absl::Seconds(20);

StoreRequest WithDocument(StoreRequest request, const char* root, const char* element,
                          const std::string& text) {
  pugi::xml_document document;
  AddText(AddRoot(document, root), element, text);
  request.document = ToText(document);
  return request;
}

// Empty if the bucket or the store has no such setting.
absl::StatusOr<std::string> ReadRemoteSetting(importer::Store& remote, const StoreRequest& bucket,
                                              const char* subresource, const char* element) {
  const auto reply = remote.CallWithRetries(bucket.With("GET", {{subresource, ""}}));
  if (reply.ok()) return importer::RootText(reply->body, element);
  const absl::Status& status = reply.status();
  const bool has_no_versions =
      absl::IsPermissionDenied(status) &&
      absl::IsUnimplemented(replication::ReadVersioning(remote, bucket).status());
  if (absl::IsUnimplemented(status) || has_no_versions ||
      (absl::IsNotFound(status) && importer::ErrorCodeOf(status) != "NoSuchBucket")) {
    return "";
  }
  return status;
}

// At most providers, all accounts share the names of buckets.
absl::Status HintAtOtherName(const absl::Status& status, const std::string& name) {
  const std::string code = importer::ErrorCodeOf(status);
  if (code != "BucketAlreadyExists" && code != "AccessDenied") return status;
  const std::string text =
      absl::StrCat(status.message(), "; if another account owns '", name,
                   "', name another remote bucket, or use --remote-prefix with --all");
  return importer::WithErrorCode(absl::Status(status.code(), text), code);
}

absl::Status CreateRemoteBucket(importer::Store& remote, const StoreRequest& bucket,
                                const std::string& region, bool locks) {
  StoreRequest create = bucket.With("PUT");
  if (!region.empty() && region != "us-east-1") {
    create =
        WithDocument(std::move(create), "CreateBucketConfiguration", "LocationConstraint", region);
  }
  if (locks) create.headers["x-amz-bucket-object-lock-enabled"] = "true";
  absl::Status status = remote.CallWithRetries(create).status();
  if (locks && absl::IsUnimplemented(status))
    return CreateRemoteBucket(remote, bucket, region, false);
  return importer::ErrorCodeOf(status) == "BucketAlreadyOwnedByYou" ? absl::OkStatus() : status;
}

// An upload that is begun there and can be seen here shows that both are one bucket, also behind a proxy.
absl::Status CheckWritableAndForeign(client::Client& client, importer::Store& remote,
                                     StoreRequest probe, const Bucket& source,
                                     RemoteBucket& result) {
  probe.key = absl::StrCat(".ballast-probe-", absl::Hex(MakeSeed(), absl::kZeroPad16));
  ASSIGN_OR_RETURN(const importer::StoreReply begun,
                   remote.CallWithRetries(probe.With("POST", {{"uploads", ""}})));
  const std::string id = importer::RootText(begun.body, "UploadId");
  if (id.empty())
    return absl::FailedPreconditionError("the destination does not respond like an S3 store");
  const auto local = client.uploads().List(absl::StrCat(source.name, "/", probe.key), "", 0, 1);
  probe.is_cleanup = true;
  if (const absl::Status aborted =
          remote.CallWithRetries(probe.With("DELETE", {{"uploadId", id}})).status();
      !aborted.ok() && !absl::IsNotFound(aborted)) {
    result.warnings.push_back(
        absl::StrCat("cannot abort uploads in '", probe.bucket, "': ", aborted.message()));
  }
  RETURN_IF_ERROR(local.status());
  return local->uploads.empty()
             ? absl::OkStatus()
             : absl::FailedPreconditionError(absl::StrCat("the destination's '", probe.bucket,
                                                          "' is the source bucket itself"));
}

// False with a warning if the destination refuses.
absl::StatusOr<bool> TryToEnable(importer::Store& remote, const StoreRequest& request,
                                 const char* what, RemoteBucket& result) {
  const absl::Status status = remote.CallWithRetries(request).status();
  if (absl::IsUnavailable(status) || absl::IsCancelled(status)) return status;
  if (!status.ok()) {
    result.warnings.push_back(absl::StrCat("the source has ", what, ", but '", request.bucket,
                                           "' cannot have it: ", status.message()));
  }
  return status.ok();
}

}  // namespace

importer::StoreOptions StoreOptionsOf(const Destination& destination) {
  importer::StoreOptions options;
  options.name = absl::StrCat("destination ", destination.name);
  options.url = destination.url;
  options.region = destination.region;
  options.key_id = destination.key_id;
  options.secret = destination.secret;
  options.certificates = destination.certificates;
  options.replicates = true;
  options.proxy = destination.proxy;
  if (const size_t scheme = options.proxy.find("://");
      scheme != std::string::npos && !destination.proxy_credentials.empty()) {
    options.proxy.insert(scheme + 3,
                         absl::StrReplaceAll(destination.proxy_credentials, {{"%", "%25"}}) + "@");
  }
  return options;
}

absl::StatusOr<RemoteBucket> PrepareRemoteBucket(client::Client& client, importer::Store& remote,
                                                 const Bucket& source, const std::string& name,
                                                 const std::string& region) {
  if (name == kUnbucketed) return RemoteBucket();  // RemoteLink finds its place
  StoreRequest bucket{.bucket = name, .silence_max = kPreparationSilenceMax};
  bucket.headers[kReplicationHeader] = BucketIdOf(client.cluster().cluster_id(), source.name);
  const bool source_locks = !source.object_lock.empty();
  RemoteBucket result;
  // Unlike that of HEAD, the response says why a key is refused.
  const absl::Status listed =
      remote.CallWithRetries(bucket.With("GET", {{"list-type", "2"}, {"max-keys", "1"}})).status();
  result.created = absl::IsNotFound(listed);
  RETURN_IF_ERROR(HintAtOtherName(
      result.created ? CreateRemoteBucket(remote, bucket, region, source_locks) : listed, name));
  RETURN_IF_ERROR(CheckWritableAndForeign(client, remote, bucket, source, result));

  for (const setting::Row& row : setting::Rows()) {
    if (!row.replication.how.has_value()) continue;
    const auto [root, element] = *row.replication.how;
    const std::string& own = source.*row.text();
    const bool wanted = (row.root == nullptr ? own : importer::RootText(own, element)) == "Enabled";
    const bool is_versioning = row.text() == &Bucket::versioning;
    const auto found = ReadRemoteSetting(remote, bucket, row.subresource, element);
    if (wanted || is_versioning) RETURN_IF_ERROR(found.status());
    bool enabled = found.value_or("") == "Enabled";
    if (wanted && !enabled) {
      const StoreRequest enable =
          WithDocument(bucket.With("PUT", {{row.subresource, ""}}), root, element, "Enabled");
      ASSIGN_OR_RETURN(enabled, TryToEnable(remote, enable, row.name, result));
    }
    if (is_versioning) result.versioned = enabled;
    if (row.text() == &Bucket::object_lock) result.locks = enabled;
  }
  return result;
}

}  // namespace ballast::s3
