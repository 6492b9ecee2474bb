// SPDX-License-Identifier: Apache-2.0

#include <algorithm>
#include <optional>
#include <string>
#include <vector>

#include "absl/algorithm/container.h"
#include "absl/functional/function_ref.h"
#include "absl/strings/escaping.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "catalog/buckets/expiry_clock.h"
#include "catalog/buckets/stored_access.h"
#include "catalog/buckets/views.h"
#include "catalog/documents/acl.h"
#include "catalog/documents/object_lock.h"
#include "catalog/objects/object_attributes.h"
#include "catalog/objects/object_facts.h"
#include "catalog/protocol/errors.h"
#include "catalog/protocol/xml.h"
#include "client/object/versions.h"
#include "common/base/byte_units.h"
#include "common/base/status_macros.h"
#include "common/types/metadata_checksum.h"
#include "s3/admission/rate_limiter.h"
#include "s3/api/access/permissions.h"
#include "s3/api/buckets/settings.h"
#include "s3/api/handlers.h"
#include "s3/api/objects/encryption.h"
#include "s3/api/objects/multipart.h"
#include "s3/api/objects/put.h"
#include "s3/api/objects/replicas.h"
#include "s3/api/objects/versions.h"
#include "s3/body/md5.h"

namespace ballast::s3 {

// Chunk servers link or copy the bytes. The endpoint reads them only to compute a checksum, or the MD5 of a short copy
// or of a part of the source for which none is recorded.
// If the copy has another data key than its source, the endpoint decrypts and encrypts them instead.

namespace {

// Real digests need the bytes in the endpoint, which a copy otherwise avoids. So a longer copy is
// read only if it needs a checksum, or if its range is one of the source's parts.
constexpr uint64_t kHashedCopyBytesMax = MiB(1);

bool IsDescription(absl::string_view name) {
  return AttributeOf(name).kind == ObjectAttribute::Kind::kDescription;
}

struct CopySource {
  Bucket bucket;
  std::string name;  // within the bucket
  std::optional<uint64_t> version_id;

  std::string key() const { return absl::StrCat(bucket.name, "/", name); }
};

absl::StatusOr<CopySource> AuthorizeSource(Call& call) {
  CopySource source;
  ASSIGN_OR_RETURN(const ObjectName name,
                   ParseCopySource(call.arguments.Text(param::kCopySource), &source.version_id));
  ASSIGN_OR_RETURN(source.bucket, FindReadable(call.buckets, name.bucket, Freshness::kRecent));
  if (ShowsSnapshot(source.bucket)) {  // which may just have been removed
    ASSIGN_OR_RETURN(source.bucket, FindReadable(call.buckets, name.bucket, Freshness::kCurrent));
  }
  ASSIGN_OR_RETURN(source.name, ResolveKey(*call.dialect, call.client, source.bucket, name.key));
  RETURN_IF_ERROR(Authorize(call, "s3:GetObject", {source.bucket, source.name, source.version_id}));
  RETURN_IF_ERROR(CheckExpectedOwner(call.arguments, param::kExpectedSourceOwner, source.bucket));
  return source;
}

// The state of a source that is copied.
struct FoundSource {
  v1::ObjectInfo object;
  std::optional<DataKey> key;
  uint32_t stored_metadata_checksum = 0;  // `object` has the decrypted checksums instead
};

absl::Status ExplainMissingSource(Call& call, const CopySource& source,
                                  const absl::Status& status) {
  const bool is_marker = client::DeleteMarkerOf(status).has_value();
  if (is_marker && source.bucket.through == nullptr) {
    call.response.AddHeader("x-amz-delete-marker", "true");
    if (!source.version_id.has_value()) FindCurrentMarker(call, source.key());
    AddVersionId(call, *client::DeleteMarkerOf(status));
  }
  if (!source.version_id.has_value()) return ToS3(status);
  if (is_marker) {
    return WithCause(MakeError(kInvalidRequest, "the source of a copy must not be a delete marker"),
                     "source is a marker");
  }
  if (NamesObjectItself(call, source.bucket, *source.version_id)) return ToS3(status);
  return MakeError(kNoSuchVersion, "the version of the source does not exist");
}

absl::StatusOr<FoundSource> FindSource(Call& call, const CopySource& source) {
  auto object =
      client::Versions(call.client).Stat(source.key(), source.version_id, AsOfOf(source.bucket));
  if (ReasonOf(object.status()) == v1::REASON_OBJECT_NOT_FOUND) {
    const absl::Status missing = ExplainMissingSource(call, source, object.status());
    return WithElement(WithElement(missing, "Key", source.name), "BucketName",
                       RequestedNameOf(source.bucket));
  }
  RETURN_IF_ERROR(object.status());
  RETURN_IF_ERROR(
      Authorize(call, "s3:GetObject", {source.bucket, source.name, source.version_id, &*object}));
  ASSIGN_OR_RETURN(std::optional<DataKey> key,
                   OpenDataKey(call, MetadataOf(*object, kEncryptionName), KeyUse::kCopySource));
  RETURN_IF_ERROR(CheckConditions(call.request, *object, /*is_read=*/false, "x-amz-copy-source-"));
  const uint32_t stored = MetadataChecksum(object->metadata());
  RETURN_IF_ERROR(RevealChecksums(key, *object));
  return FoundSource{*std::move(object), std::move(key), stored};
}

// Whether the source's stored bytes are also those of a whole copy with this key: both are
// unencrypted, or they can share the source's data key.
bool KeepsStoredBytes(const FoundSource& source, const std::optional<DataKey>& key) {
  if (source.key.has_value() != key.has_value()) return false;
  return !key.has_value() || MayShareDataKey(*source.key, *key);
}

void AddSourceVersionId(Call& call, const v1::ObjectInfo& source) {
  if (source.version_id() == 0 &&
      VersionOfCopySource(call.arguments.Text(param::kCopySource)).empty())
    return;
  call.response.AddHeader("x-amz-copy-source-version-id", VersionIdOf(source));
}

// Reads a range, and returns its ETag and its checksum of this kind.
absl::StatusOr<client::MetadataPairs> HashRange(Call& call, const FoundSource& source,
                                                const client::ByteRange& range,
                                                std::optional<ChecksumKind> kind) {
  ASSIGN_OR_RETURN(const auto plain, OpenPlaintext(call.client, source.object, source.key, range));
  const auto md5 = InBackground(MakeHasher(ChecksumKind::kMd5));
  const auto checksum = kind.has_value() ? MakeHasher(*kind) : nullptr;
  std::string buffer(KiB(64), '\0');
  while (true) {
    ASSIGN_OR_RETURN(const size_t got, plain->Read(absl::MakeSpan(buffer)));
    if (got == 0) break;
    md5->Add({buffer.data(), got});
    if (checksum != nullptr) checksum->Add({buffer.data(), got});
  }
  client::MetadataPairs digests = {{kEtagName, absl::BytesToHexString(md5->Finish())}};
  if (checksum != nullptr) {
    digests.emplace_back(HeaderOfChecksumKind(*kind), absl::Base64Escape(checksum->Finish()));
  }
  return digests;
}

// The index of the part that is exactly this range.
std::optional<uint32_t> FindPart(const v1::ObjectInfo& object, uint64_t offset, uint64_t length) {
  uint64_t begin = 0;
  for (uint32_t index = 0; const uint64_t size : PartSizesOf(object)) {
    if (begin == offset && size == length) return index;
    begin += size;
    ++index;
  }
  return std::nullopt;
}

// `part`: the source's part that the range is, if any.
absl::StatusOr<std::string> Md5OfRange(Call& call, const FoundSource& source,
                                       const client::ByteRange& range,
                                       std::optional<uint32_t> part) {
  if (part.has_value()) {
    ASSIGN_OR_RETURN(const std::string recorded,
                     client::Versions(call.client).PartDigest(source.object, *part));
    if (!recorded.empty()) return absl::BytesToHexString(recorded);
  }
  ASSIGN_OR_RETURN(const auto digests, HashRange(call, source, range, std::nullopt));
  return digests.front().second;
}

// The ETag, first, and the checksums of a copy. Without `kind` it keeps the source's, if they apply.
absl::StatusOr<client::MetadataPairs> DigestsOfCopy(Call& call, const FoundSource& source,
                                                    const client::ByteRange& range,
                                                    std::optional<ChecksumKind> kind,
                                                    bool to_part = false) {
  const v1::ObjectInfo& object = source.object;
  const uint64_t length = range.length_bytes.value_or(PlainSizeOf(object));
  const bool whole = length == PlainSizeOf(object);
  client::MetadataPairs known;
  if (whole && ChecksumTypeOf(object) == kFullObject) known = ChecksumsOf(object);
  if (!kind.has_value() && whole && length <= kHashedCopyBytesMax &&
      ChecksumTypeOf(object) == kComposite) {
    kind = ChecksumKindOfHeader(ChecksumsOf(object).front().first);
  }
  if (kind.has_value()) {
    std::erase_if(known,
                  [&](const auto& entry) { return entry.first != HeaderOfChecksumKind(*kind); });
    if (known.empty()) return HashRange(call, source, range, kind);
  }
  std::string etag = EtagOf(object);
  // Copying an object along its parts must give its ETag again, which needs the MD5 of each.
  const std::optional<uint32_t> part =
      to_part ? FindPart(object, range.offset_bytes, length) : std::nullopt;
  if (!(whole && IsMd5Etag(etag)) && (length <= kHashedCopyBytesMax || part.has_value())) {
    ASSIGN_OR_RETURN(etag, Md5OfRange(call, source, range, part));
  } else if (!whole) {
    // The same for the same bytes, and in a form that no client takes for an MD5.
    const std::string identity = absl::StrCat(etag, " ", range.offset_bytes, " ", length);
    etag = absl::BytesToHexString(ComputeChecksum(ChecksumKind::kMd5, identity)) + "-1";
  }
  known.emplace(known.begin(), kEtagName, etag);
  return known;
}

// The request's x-amz-checksum-* values, except those that describe its own empty body.
absl::StatusOr<std::vector<Checksum>> ClaimsOfCopy(const Call& call) {
  std::vector<Checksum> claims;
  for (const HeaderField& header : call.request.headers) {
    if (!IsChecksumName(header.name)) continue;
    const std::optional<ChecksumKind> kind = ChecksumKindOfHeader(header.name);
    std::string value;
    if (!kind.has_value() || !absl::Base64Unescape(header.value, &value) ||
        value.size() != ChecksumBytes(*kind)) {
      return MakeError(kInvalidRequest, absl::StrCat(header.name, " is not a valid checksum"));
    }
    if (value != ComputeChecksum(*kind, "")) claims.push_back({*kind, std::move(value)});
  }
  return claims;
}

absl::Status VerifyClaimsOfCopy(Call& call, const FoundSource& source,
                                const client::ByteRange& range,
                                const std::vector<Checksum>& claims) {
  for (const Checksum& claim : claims) {
    ASSIGN_OR_RETURN(const auto digests, DigestsOfCopy(call, source, range, claim.kind));
    if (digests.back().second != absl::Base64Escape(claim.value)) {
      return MakeError(kBadDigest, absl::StrCat("the source does not match the ",
                                                AlgorithmOfChecksumKind(claim.kind), " checksum"));
    }
  }
  return absl::OkStatus();
}

// `object` has the copy's ETag and checksums.
absl::Status SendCopyResult(Call& call, const char* element, const v1::ObjectInfo& object,
                            bool with_type) {
  pugi::xml_document document;
  const pugi::xml_node root = AddRoot(document, element);
  call.response.AddHeader("ETag", Quoted(EtagOf(object)));
  AddText(root, "ETag", Quoted(EtagOf(object)));
  AddText(root, "LastModified", ListedDate(NowUnixMs()));
  AddChecksums(root, ChecksumsOf(object), with_type ? ChecksumTypeOf(object) : "");
  return SendXml(call, ToText(document));
}

// What a request changes in the metadata of its source.
absl::StatusOr<client::MetadataUpdate> RequestedChanges(Call& call) {
  const bool new_metadata = call.arguments.Text(param::kMetadataDirective) == "REPLACE";
  const bool new_tags = call.arguments.Text(param::kTaggingDirective) == "REPLACE";
  client::MetadataUpdate update;
  for (const ObjectAttribute& row : ObjectAttributes()) {
    if (new_metadata && IsDescription(row.name)) update.remove_prefixes.emplace_back(row.name);
  }
  if (new_tags) update.remove_prefixes.emplace_back(kTaggingName);
  ASSIGN_OR_RETURN(update.metadata, NewObjectMetadata(call));
  std::erase_if(update.metadata, [&](const auto& entry) {
    if (entry.first == kTaggingName) return !new_tags;
    return !new_metadata && IsDescription(entry.first) && entry.first != kRedirectName;
  });
  return update;
}

// Returns the object with its new ETag and checksums.
absl::StatusOr<v1::ObjectInfo> CopyOntoItself(Call& call, const FoundSource& source,
                                              client::MetadataUpdate update,
                                              std::optional<ChecksumKind> kind) {
  v1::ObjectInfo object = source.object;
  RETURN_IF_ERROR(CheckConditions(call.request, object, /*is_read=*/false));
  update.touch = true;
  // It loses what any other copy would not inherit.
  for (const ObjectAttribute& row : ObjectAttributes()) {
    if (row.On(ObjectPath::kCopy) == AttributeRule::How::kExcluded && !row.is_prefix &&
        row.kind != ObjectAttribute::Kind::kField) {
      update.remove_prefixes.emplace_back(row.name);
    }
  }
  update.if_generation_match = object.generation();
  if (call.arguments.Has(param::kIfUnmodifiedSince) ||
      call.arguments.Has(param::kCopyIfUnmodified)) {
    update.if_modified_unix_ms = object.modified_unix_ms();
  }
  if (kind.has_value()) {
    ASSIGN_OR_RETURN(client::MetadataPairs digests, DigestsOfCopy(call, source, {}, kind));
    update.remove_prefixes.insert(update.remove_prefixes.end(),
                                  {kChecksumPrefix, kPartChecksumsName});
    update.metadata.push_back(digests.back());
    digests.front().second = EtagOf(object);  // it is fixed within a generation
    for (const char* name : {kTaggingName, kEncryptionName, kPlainSizeName})
      SetEntry(digests, name, MetadataOf(object, name));
    object.clear_metadata();
    client::AddMetadata(digests, object);
  }
  RETURN_IF_ERROR(call.client.UpdateMetadata(call.key(), update));
  return WrittenObject(UpdatedMetadata(object, update), object.size_bytes(), object.version_id());
}

// Stores a copy as an object or a part.
using StoreCopy = absl::FunctionRef<absl::Status(client::Source&, const client::PutOptions&)>;

// Passes the plaintext through the endpoint. Adds the copy's digests and encryption entry to `put`.
absl::Status CopyThroughEndpoint(Call& call, const FoundSource& source,
                                 const client::ByteRange& range, const Content::Target& target,
                                 client::PutOptions& put, StoreCopy store) {
  ASSIGN_OR_RETURN(const auto plain, OpenPlaintext(call.client, source.object, source.key, range));
  const uint64_t length = range.length_bytes.value_or(PlainSizeOf(source.object));
  ASSIGN_OR_RETURN(Content content, Content::Open(call, target, *plain, length));
  client::PutOptions streamed = put;
  streamed.metadata_at_end = [&content] { return content.Metadata(); };
  RETURN_IF_ERROR(store(content.source(), streamed));
  absl::c_move(content.Digests(), std::back_inserter(put.metadata));
  if (target.key.has_value()) put.metadata.emplace_back(kEncryptionName, target.key->envelope);
  return absl::OkStatus();
}

// The same by the chunk servers. Requires: the source is not encrypted, or is copied whole and shares its key.
absl::Status CopyStoredBytes(Call& call, const FoundSource& source, const client::ByteRange& range,
                             const Content::Target& target, client::PutOptions& put,
                             StoreCopy store) {
  Quotas::Claim claim(call.quotas, call.bucket);
  RETURN_IF_ERROR(claim.GrowTo(range.length_bytes.value_or(source.object.size_bytes())));
  ASSIGN_OR_RETURN(client::MetadataPairs digests,
                   DigestsOfCopy(call, source, range, target.checksum, target.part_number != 0));
  if (target.part_number != 0 && !target.checksum.has_value()) digests.resize(1);
  absl::c_move(digests, std::back_inserter(put.metadata));
  if (source.key.has_value()) {
    ASSIGN_OR_RETURN(const DataKey key, SharedDataKey(call, *source.key));
    SetEntry(put.metadata, kEncryptionName, key.envelope);
    for (const char* name : {kPlainSizeName, kPartSizesName, kPartGroupsName}) {
      SetEntry(put.metadata, name, MetadataOf(source.object, name));
    }
  }
  ASSIGN_OR_RETURN(const auto stored, call.client.OpenSource(source.object, range));
  return store(*stored, put);
}

// Returns the copy. It has chunks of its own, also if it is a new version of its source.
// With `replaces_source`, a write that came after the source was found is not overwritten.
absl::StatusOr<v1::ObjectInfo> CopyToNewObject(Call& call, const FoundSource& source,
                                               const client::MetadataUpdate& changes,
                                               Content::Target target, bool replaces_source) {
  const v1::ObjectInfo& object = source.object;
  ASSIGN_OR_RETURN(const Pin pin, CheckWriteConditions(call));
  client::PutOptions put;
  put.replicas = call.options.replicas;
  put.guard = GuardOfContent(call, target.key.has_value());
  put.may_compress = !target.key.has_value();
  ASSIGN_OR_RETURN(put.new_version, NewVersionOf(call, call.name.key));
  pin.ApplyTo(put);
  if (replaces_source) {
    put.if_generation_match = pin.generation.value_or(object.generation());
    if (!put.new_version.has_value()) put.new_version.emplace();
    put.new_version->set_if_metadata_checksum(source.stored_metadata_checksum);
  }
  AddEventOrigin(call, put.new_version, v1::EVENT_TYPE_COPY);
  v1::ObjectInfo inherited;
  for (const v1::UserMetadata& entry : object.metadata()) {
    if (AttributeOf(entry.name()).PassesAsIs(ObjectPath::kCopy)) *inherited.add_metadata() = entry;
  }
  put.metadata = UpdatedMetadata(inherited, changes);
  client::PutResult stored;
  const auto store = [&](client::Source& bytes, const client::PutOptions& options) {
    ASSIGN_OR_RETURN(stored, call.client.Put(call.key(), bytes, options));
    return absl::OkStatus();
  };
  if (KeepsStoredBytes(source, target.key)) {
    RETURN_IF_ERROR(CopyStoredBytes(call, source, {}, target, put, store));
  } else {
    if (const auto known = ChecksumsOf(object); !target.checksum.has_value() && !known.empty()) {
      target.checksum = ChecksumKindOfHeader(known.front().first);
    }
    RETURN_IF_ERROR(CopyThroughEndpoint(call, source, {}, target, put, store));
  }
  return WrittenObject(put.metadata, stored.size_bytes, stored.version_id);
}

absl::StatusOr<client::ByteRange> CopyRange(absl::string_view header, uint64_t size) {
  if (header.empty()) return client::ByteRange{};
  const auto parsed = ParseRange(header, size);
  const bool is_open = absl::EndsWith(header, "-") || absl::StartsWith(header, "bytes=-");
  if (!parsed.ok()) {
    return WithCause(WithElement(parsed.status(), "ActualObjectSize", absl::StrCat(size)),
                     is_open ? "end of range" : "");
  }
  const std::optional<client::ByteRange>& range = *parsed;
  // A reader's range is cut at the end of the object; here that would silently lose bytes.
  if (!range.has_value() ||
      header != absl::StrCat("bytes=", range->offset_bytes, "-",
                             range->offset_bytes + *range->length_bytes - 1)) {
    const bool beyond =
        range.has_value() && range->offset_bytes + *range->length_bytes == size && !is_open;
    return WithCause(MakeError(beyond ? ErrorCode{kInvalidRange.name, 400} : kInvalidArgument,
                               "the range must be bytes=FIRST-LAST, within the source"),
                     "end of range");
  }
  return *range;
}

// Does nothing without the header. Otherwise `metadata` gets the access entries of `version` instead of its own.
// InvalidRequest; AccessDenied without s3:PutObjectAcl if that changes them, or for a blocked public ACL.
absl::Status KeepAcl(Call& call, const v1::ObjectInfo& version, client::MetadataPairs& metadata) {
  if (!call.arguments.Has(param::kKeepAcl)) return absl::OkStatus();
  ASSIGN_OR_RETURN(const std::optional<RequestedAcl> acl, ParseAclHeaders(call.request));
  if (version.key() != call.key() || acl.has_value()) {
    return MakeError(kInvalidRequest,
                     "x-amz-ballast-keep-acl needs a version of the same key, and excludes an ACL");
  }
  const iam::BucketAccess& bucket = *call.bucket.access;
  if (bucket.ownership == iam::Ownership::kBucketOwnerEnforced) return absl::OkStatus();
  const auto is_access = [](absl::string_view name) {
    return AttributeOf(name).kind == ObjectAttribute::Kind::kAccess;
  };
  const auto grants = iam::DecodeGrants(
      AccessEntry(call.bucket.promoted, version, kObjectGrantsName, kSentGrantsName));
  if (grants.has_value()) RETURN_IF_ERROR(CheckPublicGrants(bucket, *grants));
  client::MetadataPairs kept;
  for (const v1::UserMetadata& entry : version.metadata()) {
    // Every copy inherits the entry kAclName.
    if (is_access(entry.name()) && entry.name() != kAclName)
      kept.emplace_back(entry.name(), entry.value());
  }
  client::MetadataPairs own;
  std::ranges::copy_if(metadata, std::back_inserter(own),
                       [&](const auto& entry) { return is_access(entry.first); });
  if (std::ranges::is_permutation(kept, own)) return absl::OkStatus();
  RETURN_IF_ERROR(Authorize(call, "s3:PutObjectAcl", {call.bucket, call.name.key}));
  std::erase_if(metadata, [&](const auto& entry) { return is_access(entry.first); });
  metadata.insert(metadata.end(), kept.begin(), kept.end());
  return absl::OkStatus();
}

absl::Status AwaitCopy(const Call& call, uint64_t bytes) {
  if (call.throttle != nullptr) RETURN_IF_ERROR(call.throttle->AdmitCopy(bytes));
  return call.AwaitTurn({Work::Kind::kCopy, bytes});
}

}  // namespace

absl::Status CopyObject(Call& call) {
  RETURN_IF_ERROR(CheckKey(call.name));
  ASSIGN_OR_RETURN(const CopySource from, AuthorizeSource(call));
  ASSIGN_OR_RETURN(std::optional<ChecksumKind> kind, RequestedChecksum(call));
  ASSIGN_OR_RETURN(const std::vector<Checksum> claims, ClaimsOfCopy(call));
  if (!kind.has_value() && !claims.empty()) kind = claims.front().kind;
  ASSIGN_OR_RETURN(const client::MetadataUpdate requested, RequestedChanges(call));
  ASSIGN_OR_RETURN(const std::optional<DataKey> key, NewDataKey(call));
  const bool unversioned = call.bucket.versioning.empty();
  const bool locks = call.arguments.Has(param::kLockMode) ||
                     call.arguments.Has(param::kLockUntil) || call.arguments.Has(param::kLegalHold);
  // Otherwise a copy to the same key is a new version, which is how an old one is restored.
  const bool onto_itself = from.key() == call.key() && from.bucket.through == nullptr && !locks &&
                           call.bucket.versioning != kVersioningEnabled &&
                           (!from.version_id.has_value() || (unversioned && *from.version_id == 0));
  ASSIGN_OR_RETURN(const std::optional<RequestedAcl> acl, InitialAcl(call));
  const bool names_acl = acl.has_value();
  // rclone asks for the storage class that the object has.
  if (onto_itself && unversioned && !from.version_id.has_value() &&
      requested.remove_prefixes.empty() && requested.metadata.empty() && !kind.has_value() &&
      !key.has_value() && !call.arguments.Has(param::kSseSourceKey) && !names_acl &&
      !call.arguments.Has(param::kStorageClass)) {
    return MakeError(kInvalidRequest, "a copy of an object onto itself must change its metadata");
  }
  return AgainIfReplaced(call, [&]() -> absl::Status {
    ASSIGN_OR_RETURN(const FoundSource source, FindSource(call, from));
    if (call.arguments.Text(param::kTaggingDirective) != "REPLACE") {
      RETURN_IF_ERROR(
          AuthorizeCopiedTags(call, {from.bucket, from.name, from.version_id, &source.object}));
    }
    client::MetadataUpdate changes = requested;
    RETURN_IF_ERROR(KeepAcl(call, source.object, changes.metadata));
    if (const absl::string_view kept = MetadataOf(source.object, kStorageClassEntry);
        call.dialect->copies_storage_class && !kept.empty() &&
        !call.arguments.Has(param::kStorageClass) && call.bucket.storage_class.empty() &&
        call.arguments.Text(param::kMetadataDirective) != "REPLACE") {
      SetEntry(changes.metadata, kStorageClassEntry, kept);
    }
    if (StaysPrivate(from.bucket.promoted, source.object) &&
        absl::c_none_of(changes.metadata, [](const auto& one) { return one.first == kAclName; })) {
      changes.metadata.emplace_back(kAclName, kPrivate);
    }
    // A change in place never lowers the time, so it would keep that of a clock that was ahead.
    const bool postdated =
        source.object.modified_unix_ms() > NowUnixMs() + absl::ToInt64Milliseconds(kClockTolerance);
    const bool in_place = onto_itself && !postdated && KeepsStoredBytes(source, key);
    if (!in_place || kind.has_value()) {
      RETURN_IF_ERROR(AwaitCopy(call, source.object.size_bytes()));
    }
    RETURN_IF_ERROR(VerifyClaimsOfCopy(call, source, {}, claims));
    absl::StatusOr<v1::ObjectInfo> copy;
    if (in_place) copy = CopyOntoItself(call, source, changes, kind);
    if (!in_place || ReasonOf(copy.status()) == v1::REASON_VERSION_IMMUTABLE) {
      copy = CopyToNewObject(call, source, changes, {key, kind}, onto_itself);
    }
    RETURN_IF_ERROR(copy.status());
    AddSourceVersionId(call, source.object);
    AddVersionId(call, copy->version_id());
    if (key.has_value()) DescribeEncryption(call, key->envelope);
    AddExpiration(call, call.name.key, *copy);
    return SendCopyResult(call, "CopyObjectResult", *copy, /*with_type=*/true);
  });
}

absl::Status UploadPartCopy(Call& call) {
  ASSIGN_OR_RETURN(const CopySource from, AuthorizeSource(call));
  ASSIGN_OR_RETURN(const PartTarget target, FindPartTarget(call));
  ASSIGN_OR_RETURN(const std::vector<Checksum> claims, ClaimsOfCopy(call));
  ASSIGN_OR_RETURN(const std::optional<DataKey> key, OpenPartKey(call, target.upload));
  return AgainIfReplaced(call, [&]() -> absl::Status {
    ASSIGN_OR_RETURN(const FoundSource source, FindSource(call, from));
    const v1::ObjectInfo& object = source.object;
    ASSIGN_OR_RETURN(const client::ByteRange range,
                     CopyRange(call.arguments.Text(param::kCopyRange), PlainSizeOf(object)));
    RETURN_IF_ERROR(AwaitCopy(call, range.length_bytes.value_or(object.size_bytes())));
    RETURN_IF_ERROR(VerifyClaimsOfCopy(call, source, range, claims));
    client::PutOptions put;
    put.may_compress = !key.has_value();
    if (StaysPrivate(from.bucket.promoted, object)) SetEntry(put.metadata, kAclName, kPrivate);
    const auto store = [&](client::Source& bytes, const client::PutOptions& options) {
      return call.client.uploads()
          .PutPart(call.key(), target.upload_id, target.number, bytes, options)
          .status();
    };
    const auto copy =
        source.key.has_value() || key.has_value() ? CopyThroughEndpoint : CopyStoredBytes;
    RETURN_IF_ERROR(copy(call, source, range, {key, target.checksum, target.number}, put, store));
    AddSourceVersionId(call, object);
    if (key.has_value()) DescribeEncryption(call, key->envelope);
    v1::ObjectInfo part;
    client::AddMetadata(put.metadata, part);
    return SendCopyResult(call, "CopyPartResult", part, /*with_type=*/false);
  });
}

}  // namespace ballast::s3
