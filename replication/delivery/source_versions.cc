// SPDX-License-Identifier: Apache-2.0
#include "replication/delivery/source_versions.h"

#include <algorithm>
#include <cstddef>
#include <iterator>
#include <map>
#include <utility>

#include "absl/algorithm/container.h"
#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "catalog/buckets/stored_access.h"
#include "catalog/documents/object_lock.h"
#include "catalog/documents/tags.h"
#include "catalog/keys/envelope.h"
#include "catalog/objects/ciphertext_entries.h"
#include "catalog/objects/object_facts.h"
#include "catalog/objects/replicas.h"
#include "catalog/objects/unbucketed_objects.h"
#include "catalog/protocol/request.h"
#include "client/client.h"
#include "common/base/byte_units.h"
#include "common/base/status_macros.h"
#include "common/env/clock.h"
#include "common/types/error.h"
#include "common/types/objects/history.h"
#include "common/types/objects/key.h"
#include "protos/replication.pb.h"
#include "replication/transfer/etags.h"
#include "replication/transfer/key_plan.h"
#include "s3/api/objects/encryption.h"

namespace ballast::replication {
namespace {

using s3::importer::Headers;
using s3::importer::Upload;

constexpr char kGoneCode[] = "GoneFromSource";
// Amazon's limits.
constexpr uint64_t kWholeBytesMax = GiB(5);
constexpr uint64_t kPartBytesMin = MiB(5);

Selection SelectionOf(s3::ReplicationTarget::Selection selection) {
  using From = s3::ReplicationTarget::Selection;
  if (selection == From::kSend) return Selection::kSend;
  return selection == From::kSkip ? Selection::kSkip : Selection::kPaused;
}

bool IsSinglePut(const v1::ObjectInfo& version) {
  return s3::MetadataOf(version, s3::kPartsName).empty();
}

void PlanSplit(const v1::ObjectInfo& version, const RemoteTraits& remote, Upload& upload) {
  s3::importer::SplitUpload(upload);
  if (!remote.is_ballast()) upload.whole_digests.clear();
  if (upload.whole_digests.empty() || s3::IsEncrypted(version)) return;
  // The destination verifies the CRC from the original write, so the source has nothing to hash.
  s3::importer::VerifyByCrc32c(version.crc32c(), upload);
  upload.etag.clear();
  upload.hashing = Upload::Hashing::kNone;
}

// Other clients of the cluster store any names and values. This sends what a GET of the source shows.
void AddMetadataHeader(const v1::UserMetadata& entry, Headers& headers) {
  const std::string name = s3::HeaderOfEntry(entry.name());
  const auto is_token = [](char c) {
    return absl::ascii_isalnum(c) || absl::StrContains("!#$%&'*+-.^_`|~", c);
  };
  if (entry.name().empty() || !absl::c_all_of(name, is_token) || !IsValidUtf8(entry.value()))
    return;
  std::string value = entry.value();
  absl::c_replace_if(
      value, [](char c) { return absl::ascii_iscntrl(c); }, ' ');
  headers[name] = std::string(absl::StripAsciiWhitespace(value));
}

s3::importer::VersionAttributes AttributesOf(const v1::ObjectInfo& version,
                                             const RemoteTraits& remote) {
  const auto path = remote.is_ballast() ? s3::ObjectPath::kToBallast : s3::ObjectPath::kToOther;
  // An unknown ACL must not arrive as the default.
  const bool sends_entries = remote.is_ballast() && !s3::HasUnknownAccess(version);
  s3::importer::VersionAttributes attributes;
  Headers& description = attributes.description;
  for (const v1::UserMetadata& entry : version.metadata()) {
    const s3::ObjectAttribute& row = s3::AttributeOf(entry.name());
    if (row.PassesAsIs(path) || (!sends_entries && row.is_foreign()))
      AddMetadataHeader(entry, description);
  }
  description.erase(kOriginMetadata);
  description.erase(s3::kTaggingName);
  // Stores differ in their default.
  if (!remote.is_ballast()) description.try_emplace("content-type", "binary/octet-stream");
  attributes.tags = s3::DecodeTags(s3::MetadataOf(version, s3::kTaggingName));
  if (sends_entries) {
    attributes.access[s3::kEntriesHeader] = s3::EncodeEntries(version, path);
  } else if (s3::IsPrivate(version)) {
    attributes.access[s3::kAclName] = s3::kPrivate;
  }
  attributes.lock = LockOf(version);
  if (!s3::HasCustomerKey(version)) {  // whose bytes are sent as they are stored
    const auto mode = s3::EncryptionHeaders(s3::MetadataOf(version, s3::kEncryptionName));
    attributes.encryption.insert(mode.begin(), mode.end());
  }
  return attributes;
}

// Returns whether they are the version's own.
bool PlanParts(const v1::ObjectInfo& version, Upload& upload) {
  upload.parts = s3::PartSizesOf(version);
  const auto is_small = [](uint64_t size) { return size < kPartBytesMin; };
  if (!upload.parts.empty() && absl::c_accumulate(upload.parts, uint64_t{0}) == upload.size_bytes &&
      (upload.to_ballast || (std::none_of(upload.parts.begin(), upload.parts.end() - 1, is_small) &&
                             *absl::c_max_element(upload.parts) <= kWholeBytesMax))) {
    return true;
  }
  upload.parts = s3::importer::EvenParts(upload.size_bytes);
  return false;
}

// The stored bytes of an SSE-C version. Its own digests are of the plaintext, so each request is
// verified by its MD5.
void PlanCiphertext(const v1::ObjectInfo& version, Upload& upload) {
  upload.attributes[s3::kCiphertextHeader] = s3::EncodeCiphertextEntries(version);
  upload.size_bytes = version.size_bytes();
  if (upload.size_bytes > s3::importer::kUnsplitBytesMax) s3::importer::SplitUpload(upload);
}

class SourceRange final : public s3::importer::HttpResponse {
 public:
  SourceRange(std::unique_ptr<s3::BodyReader> reader, uint64_t piece_bytes)
      : reader_(std::move(reader)), piece_(piece_bytes, '\0') {}

  int status() const override { return 200; }
  const Headers& headers() const override { return headers_; }
  absl::StatusOr<absl::string_view> Read() override {
    const absl::StatusOr<size_t> size = reader_->Read(absl::MakeSpan(piece_));
    RETURN_IF_ERROR(SourceError(size.status()));
    return absl::string_view(piece_).substr(0, *size);
  }

 private:
  const std::unique_ptr<s3::BodyReader> reader_;
  const Headers headers_;
  std::string piece_;
};

absl::StatusOr<std::optional<s3::DataKey>> DataKeyOf(s3::KeyRingStore& ring,
                                                     const v1::ObjectInfo& version) {
  const absl::string_view text = s3::MetadataOf(version, s3::kEncryptionName);
  if (text.empty() || s3::HasCustomerKey(version)) return std::nullopt;
  ASSIGN_OR_RETURN(const s3::crypto::Envelope envelope, s3::crypto::Envelope::Parse(text));
  ASSIGN_OR_RETURN(const s3::crypto::Key key, ring.OpenEnvelope(envelope));
  return s3::DataKey{key, /*is_customer=*/false, std::string(text)};
}

absl::Status AcknowledgeKey(client::Client& client, uint64_t target,
                            v1::AcknowledgePendingKeysRequest::Key key,
                            client::Cancellation& cancel) {
  ASSIGN_OR_RETURN(const ShardId shard, client.metadata().ShardOfKey(key.key()));
  v1::AcknowledgePendingKeysRequest request;
  request.set_target(target);
  *request.add_keys() = std::move(key);
  return client.metadata()
      .Ask<v1::AcknowledgePendingKeysResponse>(client::Target(shard), request, {&cancel, {}})
      .status();
}

}  // namespace

KeyRules RulesOfKey(const std::string& key, const s3::ReplicationTarget& target,
                    const std::string& source_id, const RemoteTraits& remote) {
  std::string name = key.substr(key.find('/') + 1);
  KeyRules rules{.target = target.id,
                 .since_unix_ms = target.since_unix_ms,
                 .now_unix_ms = static_cast<uint64_t>(absl::ToUnixMillis(RealClock().WallNow())),
                 .source_id = source_id,
                 .remote_id = remote.bucket_id,
                 .remote_versioned = remote.versioned,
                 .deletions = SelectionOf(target.SelectDeletion(name)),
                 .permanent_deletes = target.SendsPermanentDeletes(name)};
  rules.retains =
      remote.is_ballast() && !rules.permanent_deletes && rules.deletions != Selection::kSkip;
  if (target.remote_bucket == kUnbucketed) {
    rules.source_id = UnbucketedId(source_id, key);
    rules.remote_id = UnbucketedId(remote.bucket_id, key);
  }
  const uint64_t same_etag_bytes_max =
      remote.is_ballast() ? kWholeBytesMax : s3::importer::kUnsplitBytesMax;
  rules.describe = [&target, same_etag_bytes_max, takes_ciphertext = remote.takes_ciphertext,
                    name = std::move(name)](const v1::ObjectInfo& object) {
    SourceVersion version;
    version.selection = SelectionOf(
        target.SelectVersion(name, s3::DecodeTags(s3::MetadataOf(object, s3::kTaggingName))));
    version.origin = s3::ReplicaOriginOf(object);
    version.size_bytes = s3::PlainSizeOf(object);
    version.etag = s3::EtagOf(object);
    version.keeps_etag = s3::IsMd5Etag(version.etag) && IsSinglePut(object) &&
                         version.size_bytes <= same_etag_bytes_max;
    if (!s3::HasUnknownAccess(object)) {
      version.access = s3::EncodeEntries(object, s3::ObjectPath::kVerify);
    }
    version.is_imported = !s3::MetadataOf(object, s3::importer::kOriginHeader).empty();
    if (s3::HasCustomerKey(object) && !takes_ciphertext) {
      version.obstacle =
          "it is encrypted with a customer's key (SSE-C), which only a Ballast after 1.1 takes";
    }
    return version;
  };
  return rules;
}

absl::StatusOr<std::vector<v1::ObjectInfo>> ListSourceKey(client::Client& client,
                                                          const std::string& key,
                                                          client::Cancellation& cancel) {
  std::vector<v1::ObjectInfo> entries;
  // A key sorts before all others that start with it.
  client::ListOptions list{.prefix = key, .start_after = "", .delimiter = "", .limit = 16};
  for (std::optional<uint64_t> after;; list.limit = 1000) {
    ASSIGN_OR_RETURN(client::ListResult page, client::Versions(client, &cancel).List(list, after));
    const bool more = page.more && !page.objects.empty() && page.objects.back().key() == key;
    for (v1::ObjectInfo& object : page.objects) {
      if (object.key() == key) entries.push_back(std::move(object));
    }
    if (!more) break;
    list.start_after = key;
    after = entries.back().generation();
  }
  absl::c_reverse(entries);
  return entries;
}

s3::importer::VersionLock LockOf(const v1::ObjectInfo& version) {
  s3::importer::VersionLock lock;
  lock.held = version.lock().legal_hold() == v1::LEGAL_HOLD_ON;
  const v1::Retention& retention = version.lock().retention();
  if (retention.mode() != v1::RETENTION_MODE_UNSPECIFIED) {
    lock.SetRetention(std::string(s3::ModeText(retention.mode())),
                      absl::FromUnixMillis(static_cast<int64_t>(retention.until_unix_ms())));
  }
  return lock;
}

absl::StatusOr<Upload> PlanUpload(const v1::ObjectInfo& version, const RemoteTraits& remote,
                                  s3::importer::Encrypt encrypt) {
  const bool to_ballast = remote.is_ballast();
  Upload upload;
  ASSIGN_OR_RETURN(upload.attributes,
                   s3::importer::CreationHeaders(AttributesOf(version, remote), encrypt));
  upload.size_bytes = s3::PlainSizeOf(version);
  upload.to_ballast = to_ballast;
  // Other stores need Content-MD5 for a bucket with object lock.
  upload.hashing = Upload::Hashing::kBeforeSending;
  if (s3::HasCustomerKey(version)) {
    PlanCiphertext(version, upload);
    return upload;
  }
  const std::string etag = s3::EtagOf(version);
  bool keeps_parts = false;
  if (IsSinglePut(version)) {
    if (s3::IsMd5Etag(etag)) upload.etag = etag;
  } else {
    keeps_parts = PlanParts(version, upload);
    const s3::importer::EtagForm form = s3::importer::ClassifyEtag(etag, upload.size_bytes, "");
    if (to_ballast && keeps_parts && form.is_digest && form.parts == upload.parts.size()) {
      upload.etag = etag;
      upload.hashing = Upload::Hashing::kNone;
    }
  }
  const client::MetadataPairs checksums = s3::ChecksumsOf(version);
  s3::importer::KeepChecksum(Headers(checksums.begin(), checksums.end()), keeps_parts, upload);
  if (upload.parts.empty() && upload.size_bytes > s3::importer::kUnsplitBytesMax)
    PlanSplit(version, remote, upload);
  return upload;
}

absl::Status SourceError(const absl::Status& status) {
  if (status.ok() || absl::IsCancelled(status)) return status;
  const v1::Reason reason = ReasonOf(status);
  return s3::importer::WithErrorCode(
      absl::FailedPreconditionError(
          absl::StrCat("cannot read it in the source: ", status.message())),
      reason == v1::REASON_GENERATION_GONE || reason == v1::REASON_OBJECT_NOT_FOUND ? kGoneCode
                                                                                    : "");
}

bool IsGoneFromSource(const absl::Status& status) {
  return absl::IsFailedPrecondition(status) && s3::importer::ErrorCodeOf(status) == kGoneCode;
}

absl::StatusOr<std::unique_ptr<s3::importer::HttpResponse>> OpenSourceRange(
    client::Client& client, s3::KeyRingStore& ring, const v1::ObjectInfo& version, uint64_t offset,
    uint64_t size, uint64_t piece_bytes) {
  const absl::StatusOr<std::optional<s3::DataKey>> key = DataKeyOf(ring, version);
  // Not as it is, so that a missing key ring cannot pass for a deleted version.
  if (!key.ok()) return SourceError(absl::InternalError(key.status().message()));
  const bool whole = size == (key->has_value() ? s3::PlainSizeOf(version) : version.size_bytes());
  auto reader = s3::OpenPlaintext(client, version, *key,
                                  whole ? client::ByteRange{} : client::ByteRange{offset, size});
  RETURN_IF_ERROR(SourceError(reader.status()));
  return std::make_unique<SourceRange>(*std::move(reader),
                                       std::clamp<uint64_t>(size, 1, piece_bytes));
}

absl::StatusOr<std::vector<v1::ObjectInfo>> SourceKeys::Next() {
  while (more_ && (listed_.empty() || listed_.front().key() == listed_.back().key())) {
    ASSIGN_OR_RETURN(client::ListResult page, list_.prefix.empty()
                                                  ? s3::ListUnbucketed(client_, list_)
                                                  : versions_.List(list_, after_));
    more_ = page.more && !page.objects.empty();
    if (page.objects.empty()) break;
    list_.start_after = page.objects.back().key();
    after_ = page.objects.back().generation();
    absl::c_move(page.objects, std::back_inserter(listed_));
  }
  std::vector<v1::ObjectInfo> entries;
  while (!listed_.empty() && (entries.empty() || listed_.front().key() == entries.back().key())) {
    entries.push_back(std::move(listed_.front()));
    listed_.pop_front();
  }
  absl::c_reverse(entries);
  return entries;
}

absl::StatusOr<bool> IsKeyPending(client::Client& client, uint64_t target, const std::string& key,
                                  client::Cancellation& cancel) {
  ASSIGN_OR_RETURN(const ShardId shard, client.metadata().ShardOfKey(key));
  v1::FetchPendingKeysRequest request;
  request.set_target(target);
  request.set_only_key(key);
  ASSIGN_OR_RETURN(const auto response, client.metadata().Ask<v1::FetchPendingKeysResponse>(
                                            client::Target(shard), request, {&cancel, {}}));
  return !response.keys().empty();
}

// The oldest first, because a worker may fetch the key between two calls.
absl::Status ResendEntries(client::Client& client, uint64_t target, const std::string& key,
                           const std::vector<uint64_t>& generations, client::Cancellation& cancel,
                           ResendMode mode) {
  for (size_t next = 0; next < generations.size();) {
    v1::AcknowledgePendingKeysRequest::Key one;
    one.set_key(key);
    one.set_counts_repair(mode.counts_repair);
    one.set_damaged(mode.damaged);
    const size_t end = std::min(next + kPendingEntriesMax, generations.size());
    for (; next < end; ++next) one.add_resend(generations[next]);
    RETURN_IF_ERROR(AcknowledgeKey(client, target, std::move(one), cancel));
  }
  return absl::OkStatus();
}

absl::Status RecordUpload(client::Client& client, uint64_t target, const std::string& key,
                          const std::string& upload, client::Cancellation& cancel) {
  v1::AcknowledgePendingKeysRequest::Key one;
  one.set_key(key);
  one.set_begun_upload(upload);
  return AcknowledgeKey(client, target, std::move(one), cancel);
}

absl::Status RetryFailingKeys(client::Client& client, GroupId group, uint64_t target,
                              client::Cancellation& cancel) {
  v1::FetchPendingKeysRequest fetch;
  fetch.set_target(target);
  fetch.set_selection(v1::FetchPendingKeysRequest::SELECTION_FAILING);
  fetch.set_limit(256);
  std::map<uint32_t, std::pair<uint64_t, std::string>> reached;  // by shard
  while (true) {
    const auto page = client.metadata().Ask<v1::FetchPendingKeysResponse>(client::Target(group),
                                                                          fetch, {&cancel, {}});
    RETURN_IF_ERROR(page.status());
    // Repeating a key's error without a delay changes nothing else but its count of failures.
    v1::AcknowledgePendingKeysRequest retry;
    retry.set_target(target);
    for (const v1::PendingKey& key : page->keys()) {
      std::pair<uint64_t, std::string> position(key.since_unix_ms(), key.key());
      if (position <= reached[key.shard()] || key.error().empty()) continue;
      reached[key.shard()] = std::move(position);
      v1::AcknowledgePendingKeysRequest::Key& one = *retry.add_keys();
      one.set_key(key.key());
      one.set_error(key.error());
    }
    if (retry.keys().empty()) return absl::OkStatus();
    RETURN_IF_ERROR(
        client.metadata()
            .Ask<v1::AcknowledgePendingKeysResponse>(client::Target(group), retry, {&cancel, {}})
            .status());
    fetch.clear_cursors();
    for (const auto& [shard, position] : reached) {
      v1::FetchPendingKeysRequest::Cursor& cursor = *fetch.add_cursors();
      cursor.set_shard(shard);
      cursor.set_unix_ms(position.first);
      cursor.set_key(position.second);
    }
  }
}

}  // namespace ballast::replication
