// SPDX-License-Identifier: Apache-2.0
#include "s3/api/objects/put.h"

#include <algorithm>

#include "absl/algorithm/container.h"
#include "absl/strings/escaping.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/types/span.h"
#include "catalog/documents/tags.h"
#include "catalog/objects/object_facts.h"
#include "catalog/protocol/errors.h"
#include "catalog/protocol/media_types.h"
#include "catalog/protocol/uri_coding.h"
#include "catalog/protocol/xml.h"
#include "client/public/source.h"
#include "common/base/status_macros.h"
#include "common/types/error.h"
#include "s3/api/access/permissions.h"
#include "s3/api/buckets/settings.h"
#include "s3/api/handlers.h"
#include "s3/api/objects/replicas.h"
#include "s3/api/objects/versions.h"

namespace ballast::s3 {
namespace {

absl::Status Conflict() {
  return MakeError(kConditionConflict, "the object was changed by a concurrent request; try again");
}

// The status of a write that cannot be repeated. If its Pin no longer held: the condition that fails now, or
// else ConditionalRequestConflict.
absl::Status ExplainConflict(Call& call, const absl::Status& status) {
  if (ReasonOf(status) != v1::REASON_GENERATION_MISMATCH) return status;
  RETURN_IF_ERROR(CheckWriteConditions(call).status());
  return Conflict();
}

// An import has just listed the key. The commit enforces its condition, so a small body is not worth a lookup.
absl::StatusOr<Pin> PinOfPut(Call& call) {
  const Arguments& given = call.arguments;
  if (given.Has(param::kImportedTime) && given.Text(param::kIfNoneMatch) == "*" &&
      !given.Has(param::kIfMatch) && !given.Has(param::kIfNewest) &&
      call.request.content_length.value_or(UINT64_MAX) <= kBlockBytes) {
    return Pin{0, std::nullopt};
  }
  return CheckWriteConditions(call);
}

// Stores the request's content. Adds the response's headers, and returns the quoted ETag.
absl::StatusOr<std::string> StoreObject(Call& call, const ObjectName& name) {
  RETURN_IF_ERROR(CheckKey(name));
  client::PutOptions put;
  ASSIGN_OR_RETURN(const std::optional<DataKey> key, PrepareNewObject(call, name.key, put));
  ASSIGN_OR_RETURN(Content content, Content::Open(call, {key}));
  ASSIGN_OR_RETURN(const Pin pin, PinOfPut(call));
  pin.ApplyTo(put);
  if (!call.arguments.Has(param::kCiphertext)) {
    put.metadata_at_end = [&content] { return content.Metadata(); };
  }
  const auto stored = call.client.Put(KeyPrefixOf(name.bucket) + name.key, content.source(), put);
  RETURN_IF_ERROR(ExplainConflict(call, stored.status()));
  AddVersionId(call, stored->version_id);
  if (key.has_value()) DescribeEncryption(call, key->envelope);
  if (!call.bucket.rules->empty()) {
    if (key.has_value()) put.metadata.emplace_back(kEncryptionName, key->envelope);
    AddExpiration(call, name.key,
                  WrittenObject(put.metadata, stored->size_bytes, stored->version_id));
  }
  if (content.has_checksum()) call.response.AddHeader(kChecksumTypeName, kFullObject);
  return content.Describe(call.response);
}

absl::Status SendFormResponse(Call& call, const ObjectName& name, const std::string& etag) {
  absl::string_view redirect = call.arguments.Text(param::kFormRedirect);
  if (redirect.empty()) redirect = call.arguments.Text(param::kFormOldRedirect);
  if (!redirect.empty()) {
    const size_t fragment = std::min(redirect.find('#'), redirect.size());
    const absl::string_view url = redirect.substr(0, fragment);
    call.response.AddHeader(
        "Location", absl::StrCat(url, absl::StrContains(url, '?') ? "&" : "?",
                                 "bucket=", UriEncode(name.bucket, Slash::kEncoded),
                                 "&key=", UriEncode(name.key, Slash::kEncoded), "&etag=",
                                 UriEncode(etag, Slash::kEncoded), redirect.substr(fragment)));
    return call.response.Send(303);
  }
  const std::string url = UrlOf(call, name.key);
  call.response.AddHeader("Location", url);
  const absl::string_view status = call.arguments.Text(param::kFormStatus);
  if (status != "201") return call.response.Send(status == "200" ? 200 : 204);
  pugi::xml_document document;
  pugi::xml_node root = AddRoot(document, "PostResponse");
  root.remove_attribute("xmlns");  // Amazon sends none here
  AddText(root, "Location", url);
  AddText(root, "Bucket", name.bucket);
  AddText(root, "Key", name.key);
  AddText(root, "ETag", etag);
  return SendXml(call, ToText(document), 201);
}

// A request's body as what a Put reads. `length` if it is known. The body's end, which says that its checksums are
// right, is read before the source ends: so nothing is stored of a body that is wrong.
class BodySource final : public client::Source {
 public:
  BodySource(BodyReader& body, std::optional<uint64_t> length, BodyLimits limits)
      : body_(body), length_(length), limits_(std::move(limits)) {}

  bool rereadable() const override { return false; }
  std::optional<uint64_t> size_bytes() const override { return length_; }
  absl::StatusOr<size_t> ReadAt(uint64_t, char* out, size_t bytes,
                                const client::Cancellation&) override {
    size_t filled = 0;
    while (filled < bytes && !ended_) {
      ASSIGN_OR_RETURN(const size_t got, body_.Read(absl::MakeSpan(out + filled, bytes - filled)));
      ended_ = got == 0;
      filled += got;
      read_ += got;
      if (read_ > length_.value_or(limits_.bytes_max) || read_ > limits_.bytes_max) {
        return MakeError(length_.has_value() ? kInvalidRequest : kEntityTooLarge,
                         "the body is longer than allowed or declared");
      }
    }
    if (limits_.admit) RETURN_IF_ERROR(limits_.admit(read_));
    return filled;
  }
  // A length that was told may have been reached without a look at the end.
  absl::Status CheckUnchanged() override {
    char more = 0;
    while (!ended_) {
      ASSIGN_OR_RETURN(const size_t got, body_.Read(absl::MakeSpan(&more, 1)));
      ended_ = got == 0;
      if (!ended_) return MakeError(kInvalidRequest, "the body is longer than declared");
    }
    return read_ < limits_.bytes_min
               ? MakeError(kEntityTooSmall, "the body is shorter than allowed")
               : absl::OkStatus();
  }

 private:
  BodyReader& body_;
  const std::optional<uint64_t> length_;
  const BodyLimits limits_;
  uint64_t read_ = 0;
  bool ended_ = false;
};

constexpr size_t kS3KeyBytesMax = 1024;
constexpr int kReplacedMax = 20;

}  // namespace

absl::StatusOr<std::optional<DataKey>> PrepareNewObject(Call& call, absl::string_view name,
                                                        client::PutOptions& put) {
  ASSIGN_OR_RETURN(put.metadata, NewObjectMetadata(call));
  ASSIGN_OR_RETURN(put.new_version, NewVersionOf(call, name));
  AddEventOrigin(call, put.new_version,
                 call.file != nullptr ? v1::EVENT_TYPE_POST : v1::EVENT_TYPE_UNSPECIFIED);
  ASSIGN_OR_RETURN(const client::MetadataPairs received, ReceivedCiphertextEntries(call));
  put.metadata.insert(put.metadata.end(), received.begin(), received.end());
  std::optional<DataKey> key;
  if (received.empty()) {
    ASSIGN_OR_RETURN(key, NewDataKey(call));
  }
  const bool encrypted = key.has_value() || !received.empty();
  put.replicas = call.options.replicas;
  put.guard = GuardOfContent(call, encrypted);
  put.may_compress = !encrypted;
  return key;
}

absl::Status PutObject(Call& call) {
  RETURN_IF_ERROR(StoreObject(call, call.name).status());
  return call.response.Send(200);
}

absl::Status PostObject(Call& call) {
  const ObjectName name{call.name.bucket, std::string(call.arguments.Text(param::kFormKey))};
  if (name.key.empty()) return MakeError(kInvalidArgument, "the form has no field 'key'");
  if (call.arguments.Has(param::kFormBucket) &&
      call.arguments.Text(param::kFormBucket) != name.bucket) {
    return MakeError(kInvalidArgument, "the field 'bucket' names another bucket than the URL");
  }
  ASSIGN_OR_RETURN(const std::string etag, StoreObject(call, name));
  return SendFormResponse(call, name, etag);
}

absl::Status CheckKey(const ObjectName& name) {
  return name.key.size() > kS3KeyBytesMax && name.bucket != kUnbucketed
             ? TooLarge(kKeyTooLong, absl::StrCat("a key has at most ", kS3KeyBytesMax, " bytes"),
                        name.key.size(), kS3KeyBytesMax)
             : absl::OkStatus();
}

void SetEntry(client::MetadataPairs& metadata, absl::string_view name, absl::string_view value) {
  std::erase_if(metadata, [&](const auto& entry) { return entry.first == name; });
  if (!value.empty()) metadata.emplace_back(name, value);
}

absl::StatusOr<client::MetadataPairs> NewObjectMetadata(Call& call) {
  ASSIGN_OR_RETURN(Tags tags, ParseTagHeader(call.arguments.Text(param::kTagging)));
  if (const absl::string_view field = call.arguments.Text(param::kFormTagging); !field.empty()) {
    if (!tags.empty())
      return MakeError(kInvalidArgument, "give tagging or x-amz-tagging, not both");
    ASSIGN_OR_RETURN(const auto document, ParseXml(field, "Tagging"));
    ASSIGN_OR_RETURN(tags, ParseTagging(document.document_element(), kObjectTagsMax));
  }
  const std::string encoded = EncodeTags(tags);
  std::vector<HeaderField> headers = {{kTaggingName, encoded}};
  absl::c_copy_if(call.request.headers, std::back_inserter(headers),
                  [](const HeaderField& header) { return header.name != kTaggingName; });
  Request request;
  request.headers = headers;
  ASSIGN_OR_RETURN(client::MetadataPairs metadata, MetadataOf(request));
  if (call.dialect->guesses_types && call.request.Get("content-type").empty() &&
      (call.file != nullptr || call.received.Find("content-type").has_value())) {
    SetEntry(
        metadata, "content-type",
        MediaTypeOf(call.file != nullptr ? call.arguments.Text(param::kFormKey) : call.name.key));
  }
  // Also STANDARD: without the entry, the masters would give it the class of its bucket.
  const absl::string_view named = call.arguments.Text(param::kStorageClass);
  const bool has_default = StorageClassNamed(call.bucket.storage_class) != StorageClass::kStandard;
  SetEntry(metadata, kStorageClassEntry,
           named.empty() && has_default ? call.bucket.storage_class : named);
  RETURN_IF_ERROR(AddObjectAccess(call, metadata));
  RETURN_IF_ERROR(AddReplicaOrigin(call, metadata));
  ASSIGN_OR_RETURN(const std::string kept_id, RequestedKeptId(call));
  if (!kept_id.empty()) metadata.emplace_back(kKeptIdName, kept_id);
  return metadata;
}

absl::StatusOr<Content> Content::Open(Call& call, Target target) {
  Content content;
  content.target_ = std::move(target);
  ASSIGN_OR_RETURN(content.payload_, call.file != nullptr
                                         ? Payload::Open(*call.file, call.request)
                                         : Payload::Open(call.request, call.caller));
  content.stored_ = content.payload_->declared();
  ASSIGN_OR_RETURN(const std::optional<ChecksumKind> requested, RequestedChecksum(call));
  content.Store(requested);
  RETURN_IF_ERROR(content.OpenSource(call, content.payload_->length()));
  return content;
}

absl::StatusOr<Content> Content::Open(Call& call, Target target, BodyReader& bytes,
                                      uint64_t length) {
  Content content;
  content.target_ = std::move(target);
  ASSIGN_OR_RETURN(content.payload_, Payload::Open(bytes, Request()));
  RETURN_IF_ERROR(content.OpenSource(call, length));
  return content;
}

void Content::Store(std::optional<ChecksumKind> kind) {
  if (!kind.has_value() || absl::c_linear_search(stored_, *kind)) return;
  payload_->Need(*kind);
  stored_.push_back(*kind);
}

absl::Status Content::OpenSource(Call& call, std::optional<uint64_t> length) {
  payload_->Need(ChecksumKind::kMd5);
  Store(target_.checksum);
  claim_ = std::make_unique<Quotas::Claim>(call.quotas, call.bucket);
  RETURN_IF_ERROR(claim_->GrowTo(length.value_or(0)));
  BodyLimits limits = call.file_limits;
  limits.admit = [claim = claim_.get()](uint64_t bytes) { return claim->GrowTo(bytes); };
  source_ = std::make_unique<BodySource>(*payload_, length, std::move(limits));
  if (target_.key.has_value()) {
    source_ = MakeEncryptingSource(std::move(source_), *target_.key, target_.part_number);
  }
  return absl::OkStatus();
}

client::MetadataPairs Content::Metadata() const {
  client::MetadataPairs metadata = Digests();
  if (!target_.key.has_value()) return metadata;
  SealChecksums(target_.key, metadata);
  metadata.emplace_back(kEncryptionName,
                        target_.part_number == 0 ? target_.key->envelope : kEncryptedPart);
  return metadata;
}

client::MetadataPairs Content::Digests() const {
  client::MetadataPairs metadata = {
      {kEtagName, EtagOfMd5(payload_->checksum(ChecksumKind::kMd5), target_.key)}};
  for (const ChecksumKind kind : stored_) {
    metadata.emplace_back(HeaderOfChecksumKind(kind), absl::Base64Escape(payload_->checksum(kind)));
  }
  return metadata;
}

std::string Content::Describe(Response& response) const {
  const client::MetadataPairs metadata = Digests();
  std::string etag = Quoted(metadata.front().second);
  response.AddHeader("ETag", etag);
  for (size_t i = 1; i < metadata.size(); ++i)
    response.AddHeader(metadata[i].first, metadata[i].second);
  return etag;
}

v1::ObjectInfo WrittenObject(const client::MetadataPairs& metadata, uint64_t size_bytes,
                             uint64_t version_id) {
  v1::ObjectInfo object;
  client::AddMetadata(metadata, object);
  object.set_size_bytes(size_bytes);
  object.set_version_id(version_id);
  object.set_modified_unix_ms(NowUnixMs());
  return object;
}

client::WriteGuard GuardOf(Call& call) {
  return [&call](uint64_t epoch_min) {
    return call.buckets.Admit(call.bucket, call.begun_unix_ms, epoch_min);
  };
}

bool HasWriteConditions(const Call& call) {
  const Arguments& given = call.arguments;
  return given.Has(param::kIfMatch) || given.Has(param::kIfNoneMatch) ||
         given.Has(param::kIfModifiedSince) || given.Has(param::kIfUnmodifiedSince);
}

bool ComparesAttributes(const Call& call) {
  const Arguments& given = call.arguments;
  const auto names_etag = [&](const Parameter& condition) {
    return given.Has(condition) && given.Text(condition) != "*";
  };
  return names_etag(param::kIfMatch) || names_etag(param::kIfNoneMatch) ||
         given.Has(param::kIfModifiedSince) || given.Has(param::kIfUnmodifiedSince);
}

absl::StatusOr<Pin> CheckWriteConditions(Call& call) {
  ASSIGN_OR_RETURN(const Pin newest, CheckNewestEntry(call));
  if (!HasWriteConditions(call)) return newest;
  const auto object = call.client.Stat(call.key());
  if (ReasonOf(object.status()) == v1::REASON_OBJECT_NOT_FOUND &&
      !call.arguments.Has(param::kIfMatch)) {
    return Pin{0, std::nullopt, newest.newest};
  }
  RETURN_IF_ERROR(object.status());
  if (ComparesAttributes(call)) {
    RETURN_IF_ERROR(
        AuthorizeComparison(call, {call.bucket, call.name.key, std::nullopt, &*object}));
  }
  RETURN_IF_ERROR(CheckConditions(call.request, *object, /*is_read=*/false));
  // The ETag is fixed within a generation; the date is not.
  const bool by_date = call.arguments.Has(param::kIfUnmodifiedSince);
  return Pin{object->generation(),
             by_date ? std::optional(object->modified_unix_ms()) : std::nullopt, newest.newest};
}

absl::Status AgainIfReplaced(Call& call, const std::function<absl::Status()>& attempt) {
  for (int tries = 1;; ++tries) {
    absl::Status status = attempt();
    const v1::Reason reason = ReasonOf(status);
    const bool replaced =
        reason == v1::REASON_GENERATION_GONE || reason == v1::REASON_GENERATION_MISMATCH;
    if (!replaced || call.response.begun()) return status;
    if (tries == kReplacedMax) return reason == v1::REASON_GENERATION_GONE ? status : Conflict();
  }
}

client::MetadataPairs UpdatedMetadata(const v1::ObjectInfo& object,
                                      const client::MetadataUpdate& update) {
  client::MetadataPairs metadata = update.metadata;
  for (const v1::UserMetadata& entry : object.metadata()) {
    const auto removes = [&](const std::string& prefix) {
      return absl::StartsWith(entry.name(), prefix);
    };
    const auto replaces = [&](const auto& other) { return other.first == entry.name(); };
    if (absl::c_none_of(update.remove_prefixes, removes) &&
        absl::c_none_of(update.metadata, replaces)) {
      metadata.emplace_back(entry.name(), entry.value());
    }
  }
  return metadata;
}

}  // namespace ballast::s3
