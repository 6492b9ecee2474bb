// SPDX-License-Identifier: Apache-2.0
#include <algorithm>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "absl/algorithm/container.h"
#include "absl/status/statusor.h"
#include "absl/strings/escaping.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_split.h"
#include "catalog/buckets/views.h"
#include "catalog/objects/ciphertext_entries.h"
#include "catalog/objects/object_facts.h"
#include "catalog/protocol/errors.h"
#include "catalog/protocol/xml.h"
#include "client/admin/redundancy.h"
#include "client/health/capacity.h"
#include "client/object/versions.h"
#include "common/base/status_macros.h"
#include "common/types/error.h"
#include "s3/api/access/permissions.h"
#include "s3/api/buckets/settings.h"
#include "s3/api/call.h"
#include "s3/api/handlers.h"
#include "s3/api/objects/encryption.h"
#include "s3/api/objects/put.h"
#include "s3/api/objects/replicas.h"
#include "s3/api/objects/versions.h"

namespace ballast::s3 {
namespace {

// The two files of Veeam's Smart Object Storage API, which every bucket appears to have.

constexpr char kVeeamSystem[] = ".system-d26a9498-cb7c-4a87-a44a-8ae204f5ba6c/system.xml";
constexpr char kVeeamCapacity[] = ".system-d26a9498-cb7c-4a87-a44a-8ae204f5ba6c/capacity.xml";

void AddVeeamSystem(pugi::xml_node root) {
  AddText(root, "ProtocolVersion", "\"1.0\"");
  AddText(root, "ModelName", "\"Ballast\"");
  const pugi::xml_node capabilities = root.append_child("ProtocolCapabilities");
  AddText(capabilities, "CapacityInfo", "true");
  AddText(capabilities, "UploadSessions", "false");
  AddText(capabilities, "IAMSTS", "false");
}

absl::Status AddVeeamCapacity(Call& call, pugi::xml_node root) {
  ASSIGN_OR_RETURN(const auto usage, client::Versions(call.client).Usage({call.bucket.name}));
  ASSIGN_OR_RETURN(const client::ClusterStatus status, call.client.Status());
  const v1::Capacity space =
      client::MeasureCapacity(status, client::GetMaintenance(call.client, status, nullptr));
  if (!space.has_usable_bytes()) return absl::UnavailableError("the free space is not known yet");
  const uint64_t used = UsedBytes(usage.front());
  uint64_t capacity = used + space.usable_bytes();
  if (call.bucket.quota_bytes != 0) capacity = std::min(capacity, call.bucket.quota_bytes);
  AddNumber(root, "Capacity", capacity);
  AddNumber(root, "Available", capacity - std::min(capacity, used));
  AddNumber(root, "Used", used);
  return absl::OkStatus();
}

// Whether a read has found no object, names one of them, and is signed by a caller who may list it.
bool IsVeeamFile(const Call& call, const absl::Status& lookup) {
  return ReasonOf(lookup) == v1::REASON_OBJECT_NOT_FOUND && !call.response.begun() &&
         (call.name.key == kVeeamSystem || call.name.key == kVeeamCapacity) &&
         !call.caller.anonymous() && !call.version_id().has_value() &&
         call.bucket.through == nullptr && !call.arguments.Has(param::kPeer) &&
         AuthorizeListing(call, {call.bucket, call.name.key}).ok();
}

// Its content. Requires: IsVeeamFile.
absl::StatusOr<std::string> VeeamFile(Call& call) {
  pugi::xml_document document;
  if (call.name.key == kVeeamSystem) {
    AddVeeamSystem(document.append_child("SystemInfo"));
  } else {
    RETURN_IF_ERROR(AddVeeamCapacity(call, document.append_child("CapacityInfo")));
  }
  return ToText(document);
}

constexpr absl::string_view kOverridable[] = {"cache-control",    "content-disposition",
                                              "content-encoding", "content-language",
                                              "content-type",     "expires"};

void AddValidators(Call& call, const v1::ObjectInfo& object) {
  call.response.AddHeader("ETag", Quoted(EtagOf(object)));
  call.response.AddHeader("Last-Modified", HttpDate(object.modified_unix_ms()));
}

bool IsReversedRange(absl::string_view header) {
  const std::pair<absl::string_view, absl::string_view> ends =
      absl::StrSplit(absl::StripPrefix(header, "bytes="), absl::MaxSplits('-', 1));
  uint64_t first = 0;
  uint64_t last = 0;
  return absl::SimpleAtoi(ends.first, &first) && absl::SimpleAtoi(ends.second, &last) &&
         last < first;
}

absl::Status CheckReadConditions(Call& call, const v1::ObjectInfo& object) {
  absl::Status status = CheckConditions(call.request, object, /*is_read=*/true);
  if (status.ok()) return status;
  AddValidators(call, object);
  if (!call.bucket.versioning.empty())
    call.response.AddHeader(kVersionIdHeader, VersionIdOf(object));
  if (ErrorOf(status).name != kNotModified.name) return status;
  // A cache refreshes its entry from these.
  for (const absl::string_view name : {"cache-control", "expires"}) {
    absl::string_view value = call.arguments.Member(param::kResponseHeaders, name);
    if (value.empty()) value = MetadataOf(object, name);
    if (!value.empty()) call.response.AddHeader(name, value);
  }
  return status;
}

// Checks what depends on the object: its ACL, its key and the request's conditions. Adds the checksums
// that the key protects to `object`.
absl::StatusOr<std::optional<DataKey>> AdmitRead(Call& call, v1::ObjectInfo& object, KeyUse use) {
  RETURN_IF_ERROR(AuthorizeRead(call, object));
  ASSIGN_OR_RETURN(std::optional<DataKey> key,
                   OpenDataKey(call, MetadataOf(object, kEncryptionName), use));
  RETURN_IF_ERROR(CheckReadConditions(call, object));
  RETURN_IF_ERROR(RevealChecksums(key, object));
  return key;
}

// The response to GetObject or HeadObject.
class ObjectResponse {
 public:
  explicit ObjectResponse(Call& call)
      : call_(call), part_(call.arguments.Number(param::kPartNumber)) {}

  absl::Status CheckRequest() const {
    if (part_.has_value() && !call_.arguments.Text(param::kRange).empty()) {
      return MakeError(kInvalidRequest, "give Range or partNumber, not both");
    }
    // Otherwise anybody could have a public object served as a web page.
    for (const absl::string_view name : kOverridable) {
      if (call_.caller.anonymous() &&
          !call_.arguments.Member(param::kResponseHeaders, name).empty()) {
        return MakeError(kInvalidRequest, "response-* parameters require a signed request");
      }
    }
    return absl::OkStatus();
  }

  // Where a later part begins is unknown, so the first lookup asks for as few chunks as possible.
  client::ByteRange LikelyRange() const {
    if (part_.value_or(1) > 1) return {.offset_bytes = 0, .length_bytes = 1};
    return GuessRange(call_.arguments.Text(param::kRange));
  }

  // Chooses the bytes to send of the object that was found.
  absl::Status Select(const v1::ObjectInfo& object, KeyUse use) {
    object_ = object;
    range_.reset();
    size_ = PlainSizeOf(object);
    if (HasCustomerKey(object) && call_.arguments.Has(param::kCiphertext)) {
      RETURN_IF_ERROR(AuthorizePeer(call_, kCiphertextHeader));
      if (part_.has_value() || call_.arguments.Has(param::kSseCustomerKey)) {
        return MakeError(kInvalidRequest, "stored bytes are read without a key or a partNumber");
      }
      size_ = object.size_bytes();
      use = KeyUse::kIfGiven;
    } else if (use == KeyUse::kMetadata && AccessForPeer(call_, call_.name.key, object)) {
      use = KeyUse::kIfGiven;  // the source of a replica does not have its key
    }
    ASSIGN_OR_RETURN(key_, AdmitRead(call_, object_, use));
    if (part_.has_value()) {
      ASSIGN_OR_RETURN(range_, PartRange(object, call_.arguments.Text(param::kPartNumber)));
      is_partial_ = call_.dialect->every_object_has_parts;
    } else if (MatchesIfRange(call_.arguments.Text(param::kIfRange), object)) {
      return SelectRange(call_.arguments.Text(param::kRange));
    }
    return absl::OkStatus();
  }

  // The same, and returns the stored bytes that Write needs.
  absl::StatusOr<client::ByteRange> SelectStored(const v1::ObjectInfo& object) {
    RETURN_IF_ERROR(Select(object, KeyUse::kContent));
    const client::ByteRange range = range_.value_or(client::ByteRange{});
    RETURN_IF_ERROR(call_.AwaitTurn({Work::Kind::kDownload, range.length_bytes.value_or(size_)}));
    decryptor_ = nullptr;
    if (!key_.has_value()) return range;
    ASSIGN_OR_RETURN(decryptor_, OpenDecryptor(call_.client, object, *key_, range));
    return client::ByteRange{decryptor_->stored_offset(), decryptor_->stored_bytes()};
  }

  absl::Status Write(absl::string_view stored) {
    const auto send = [this](absl::string_view plain) {
      RETURN_IF_ERROR(Begin());
      return call_.response.Write(plain);
    };
    return decryptor_ == nullptr ? send(stored) : decryptor_->Add(stored, send);
  }

  // Called when the first bytes have been read, so that a failure before can still be reported.
  absl::Status Begin() {
    Response& response = call_.response;
    if (response.begun()) return absl::OkStatus();
    std::vector<absl::string_view> overridden;
    for (const absl::string_view name : kOverridable) {
      const absl::string_view value = call_.arguments.Member(param::kResponseHeaders, name);
      if (value.empty()) continue;
      response.AddHeader(name, value);
      overridden.push_back(name);
    }
    // Clients verify what they receive, so a range must not carry the object's checksum.
    const bool checksums =
        absl::EqualsIgnoreCase(call_.arguments.Text(param::kChecksumMode), "ENABLED");
    response.RemoveHeader("Accept-Ranges");
    DescribeObject(object_, checksums && !range_.has_value(), overridden, response);
    const ObjectTarget target{call_.bucket, call_.name.key, call_.version_id(), &object_};
    if (!MetadataOf(object_, kTaggingName).empty() &&
        !Authorize(call_, "s3:GetObjectTagging", target).ok()) {
      response.RemoveHeader("x-amz-tagging-count");
    }
    DescribeVersion(call_, object_);
    DescribeReplication(call_, object_);
    DescribeEncryption(call_, MetadataOf(object_, kEncryptionName));
    AddExpiration(call_, call_.name.key, object_);
    DescribeOrigin(call_, object_);
    if (HasCustomerKey(object_) && call_.arguments.Has(param::kCiphertext)) {
      response.AddHeader(kCiphertextHeader, EncodeCiphertextEntries(object_));
    }
    if (part_.has_value()) DescribePart(checksums && range_.has_value());
    if (!range_.has_value() && !is_partial_) return response.Begin(200, size_);
    const uint64_t first = range_.has_value() ? range_->offset_bytes : 0;
    const uint64_t length = range_.has_value() ? *range_->length_bytes : size_;
    response.AddHeader(
        "Content-Range",
        absl::StrCat("bytes ", first, "-", static_cast<int64_t>(first + length) - 1, "/", size_));
    return response.Begin(206, length);
  }

 private:
  absl::Status SelectRange(absl::string_view header) {
    auto parsed = ParseRange(header, size_);
    const Dialect& dialect = *call_.dialect;
    if (dialect.refuses_reversed_ranges && IsReversedRange(header)) {
      parsed = MakeError(kInvalidRange, "the range ends before it begins");
    }
    is_partial_ = dialect.has_suffix_of_empty_objects && size_ == 0 &&
                  absl::StartsWith(header, "bytes=-") &&
                  ParseRange(header, 1).value_or(std::nullopt).has_value();
    if (parsed.ok() || is_partial_) {
      range_ = parsed.value_or(std::nullopt);
      return absl::OkStatus();
    }
    call_.response.AddHeader("Content-Range", absl::StrCat("bytes */", size_));
    AddValidators(call_, object_);
    return WithElement(parsed.status(), "ActualObjectSize", absl::StrCat(size_));
  }

  void DescribePart(bool checksums) {
    if (const absl::string_view parts = MetadataOf(object_, kPartsName); !parts.empty()) {
      call_.response.AddHeader("x-amz-mp-parts-count", parts);
    }
    if (!checksums) return;
    for (const auto& [name, value] : PartChecksumsOf(object_, *part_)) {
      call_.response.AddHeader(name, value);
      call_.response.AddHeader(kChecksumTypeName, ChecksumTypeOf(object_));
    }
  }

  Call& call_;
  const std::optional<uint64_t> part_;
  v1::ObjectInfo object_;
  uint64_t size_ = 0;  // of what is sent, as is range_
  std::optional<client::ByteRange> range_;
  bool is_partial_ = false;  // it is sent as a range even without range_
  std::optional<DataKey> key_;
  std::unique_ptr<crypto::Decryptor> decryptor_;
};

void AddObjectParts(const Call& call, const v1::ObjectInfo& object, pugi::xml_node root) {
  const absl::string_view count = MetadataOf(object, kPartsName);
  if (count.empty() && !call.dialect->every_object_has_parts) return;
  const std::vector<uint64_t> sizes =
      count.empty() ? std::vector{PlainSizeOf(object)} : PartSizesOf(object);
  const uint64_t most = call.dialect->parts_per_page;
  const uint64_t marker = call.arguments.Number(param::kAttributesPartMarker).value_or(0);
  const uint64_t limit =
      std::min(call.arguments.Number(param::kAttributesMaxParts).value_or(most), most);
  const uint64_t begin = std::min<uint64_t>(marker, sizes.size());
  const uint64_t end = std::min<uint64_t>(begin + limit, sizes.size());
  pugi::xml_node parts = root.append_child("ObjectParts");
  AddText(parts, "PartsCount", count.empty() ? "1" : count);
  AddNumber(parts, "PartNumberMarker", marker);
  AddNumber(parts, "NextPartNumberMarker", end);
  AddNumber(parts, "MaxParts", limit);
  AddText(parts, "IsTruncated", end < sizes.size() ? "true" : "false");
  for (uint64_t place = begin + 1; place <= end; ++place) {
    const pugi::xml_node part = parts.append_child("Part");
    AddNumber(part, "PartNumber", place);
    AddNumber(part, "Size", sizes[place - 1]);
    AddChecksums(part, PartChecksumsOf(object, place));
  }
}

absl::Status SendVeeamFile(Call& call, ObjectResponse& response) {
  call.response.RemoveHeader("x-amz-delete-marker");
  ASSIGN_OR_RETURN(const std::string text, VeeamFile(call));
  const std::string etag = absl::BytesToHexString(ComputeChecksum(ChecksumKind::kMd5, text));
  v1::ObjectInfo object;
  object.set_key(call.key());
  object.set_size_bytes(text.size());
  object.set_modified_unix_ms(call.begun_unix_ms);
  client::AddMetadata(client::MetadataPairs{{kEtagName, etag}, {"content-type", "application/xml"}},
                      object);
  ASSIGN_OR_RETURN(const client::ByteRange range, response.SelectStored(object));
  RETURN_IF_ERROR(response.Begin());
  if (call.request.method != "HEAD") {
    RETURN_IF_ERROR(
        response.Write(text.substr(range.offset_bytes, range.length_bytes.value_or(text.size()))));
  }
  return call.response.End();
}

}  // namespace

absl::Status GetObject(Call& call) {
  ObjectResponse response(call);
  RETURN_IF_ERROR(response.CheckRequest());
  client::GetOptions get;
  get.version_id = call.version_id();
  get.as_of = AsOfOf(call.bucket);
  const client::ByteRange likely = response.LikelyRange();
  get.offset_bytes = likely.offset_bytes;
  get.length_bytes = likely.length_bytes;
  get.choose_range = [&](const v1::ObjectInfo& object) { return response.SelectStored(object); };
  const auto sink =
      client::MakeCallbackSink([&](absl::string_view bytes) { return response.Write(bytes); });
  const absl::Status read =
      AgainIfReplaced(call, [&] { return call.client.Get(call.key(), *sink, get).status(); });
  if (IsVeeamFile(call, read)) return SendVeeamFile(call, response);
  RETURN_IF_ERROR(ExplainMissing(call, read));
  RETURN_IF_ERROR(response.Begin());  // of an empty object
  return call.response.End();
}

absl::Status HeadObject(Call& call) {
  ObjectResponse response(call);
  RETURN_IF_ERROR(response.CheckRequest());
  const absl::StatusOr<v1::ObjectInfo> object = StatTarget(call);
  if (IsVeeamFile(call, object.status())) return SendVeeamFile(call, response);
  RETURN_IF_ERROR(object.status());
  RETURN_IF_ERROR(response.Select(*object, KeyUse::kMetadata));
  RETURN_IF_ERROR(response.Begin());
  return call.response.End();
}

absl::Status ListAnnotations(Call& call) {
  ASSIGN_OR_RETURN(const v1::ObjectInfo object, StatTarget(call));
  RETURN_IF_ERROR(AuthorizeChange(call, object));
  if (call.arguments.Has(param::kAnnotationName)) {
    return MakeError({"NoSuchAnnotation", 404}, "the object has no annotations");
  }
  pugi::xml_document document;
  pugi::xml_node root = AddRoot(document, "ListObjectAnnotationsOutput");
  AddText(root, "Bucket", call.name.bucket);
  AddText(root, "Key", call.name.key);
  root.append_child("Annotations");
  AddNumber(root, "AnnotationCount", 0);
  return SendXml(call, ToText(document));
}

absl::Status GetObjectAttributes(Call& call) {
  const std::set<absl::string_view> wanted = absl::StrSplit(
      call.arguments.Text(param::kAttributes), absl::ByAnyChar(", "), absl::SkipEmpty());
  const std::set<absl::string_view> known = {"ETag", "Checksum", "ObjectParts", "StorageClass",
                                             "ObjectSize"};
  if (wanted.empty() || !absl::c_includes(known, wanted)) {
    const absl::Status invalid = MakeError(
        kInvalidArgument,
        absl::StrCat("x-amz-object-attributes must name some of: ", absl::StrJoin(known, ", ")));
    return WithElement(WithElement(invalid, "ArgumentName", param::kAttributes.name),
                       "ArgumentValue", call.arguments.Text(param::kAttributes));
  }
  ASSIGN_OR_RETURN(v1::ObjectInfo object, StatTarget(call));
  RETURN_IF_ERROR(
      AuthorizeAttributes(call, {call.bucket, call.name.key, call.version_id(), &object}));
  RETURN_IF_ERROR(AdmitRead(call, object, KeyUse::kMetadata).status());
  pugi::xml_document document;
  pugi::xml_node root = AddRoot(document, call.dialect->attributes_root);
  if (wanted.contains("ETag")) AddText(root, "ETag", EtagOf(object));
  if (const absl::string_view type = ChecksumTypeOf(object);
      wanted.contains("Checksum") && !type.empty()) {
    AddChecksums(root.append_child("Checksum"), ChecksumsOf(object), type);
  }
  if (wanted.contains("ObjectParts")) AddObjectParts(call, object, root);
  if (wanted.contains("StorageClass")) AddText(root, "StorageClass", StorageClassOf(object));
  if (wanted.contains("ObjectSize")) AddNumber(root, "ObjectSize", PlainSizeOf(object));
  call.response.AddHeader("Last-Modified", HttpDate(object.modified_unix_ms()));
  AddVersionId(call, object.version_id());
  return SendXml(call, ToText(document));
}

}  // namespace ballast::s3
