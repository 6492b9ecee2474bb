// SPDX-License-Identifier: Apache-2.0
#include "s3/api/objects/encryption.h"

#include <algorithm>
#include <nlohmann/json.hpp>
#include <utility>

#include "absl/algorithm/container.h"
#include "absl/strings/escaping.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "absl/time/clock.h"
#include "catalog/documents/encryption_setting.h"
#include "catalog/protocol/errors.h"
#include "catalog/protocol/xml.h"
#include "client/master/cache_age.h"
#include "common/base/byte_units.h"
#include "common/base/json_syntax.h"
#include "common/base/log.h"
#include "common/base/status_macros.h"
#include "common/types/cluster/nodes.h"
#include "s3/api/handlers.h"
#include "s3/api/objects/put.h"

namespace ballast::s3 {
namespace {

using crypto::Envelope;

constexpr char kAes256[] = "AES256";
constexpr size_t kKmsContextBytesMax = 4096;
constexpr ErrorCode kKmsKeyNotFound{"kms:KeyNotFound", 404};
constexpr ErrorCode kInvalidAlgorithm{"InvalidEncryptionAlgorithmError", 400};

struct CustomerHeaders {
  const Parameter& algorithm;
  const Parameter& key;
  const Parameter& md5;
};
constexpr CustomerHeaders kTargetHeaders{param::kSseCustomerAlgorithm, param::kSseCustomerKey,
                                         param::kSseCustomerKeyMd5};
constexpr CustomerHeaders kSourceHeaders{param::kSseSourceAlgorithm, param::kSseSourceKey,
                                         param::kSseSourceKeyMd5};

absl::Status BadHeader(const Parameter& parameter, absl::string_view problem) {
  return WithElement(MakeError(kInvalidArgument, absl::StrCat(parameter.name, " ", problem)),
                     "ArgumentName", parameter.name);
}

absl::Status RefuseKmsHeaders(const Arguments& given) {
  for (const Parameter* parameter : {&param::kSseKmsKey, &param::kSseKmsContext}) {
    if (given.Has(*parameter)) return BadHeader(*parameter, "is only valid with aws:kms");
  }
  return absl::OkStatus();
}

// Trying again does not help in a store that has no master key.
template <typename Value>
absl::StatusOr<Value> ExplainRing(absl::StatusOr<Value> result) {
  if (!absl::IsUnimplemented(result.status())) return result;
  return MakeError(kNotImplemented, result.status().message());
}

// The rule protects the sender's own key, so the sender's X-Forwarded-Proto is good enough.
bool IsPrivateConnection(const Call& call) {
  return absl::StartsWith(call.origin, "https://") ||
         IsLoopbackAddress(std::string(call.request.peer)) ||
         absl::StartsWith(call.request.peer, "[::ffff:127.");
}

absl::StatusOr<std::optional<crypto::Key>> CustomerKey(const Call& call,
                                                       const CustomerHeaders& headers) {
  const Arguments& given = call.arguments;
  if (!given.Has(headers.algorithm) && !given.Has(headers.key) && !given.Has(headers.md5)) {
    return std::nullopt;
  }
  if (!IsPrivateConnection(call)) {
    return MakeError(kInvalidArgument, "a request with an SSE-C key must use HTTPS");
  }
  for (const Parameter* parameter : {&headers.algorithm, &headers.key, &headers.md5}) {
    if (!given.Has(*parameter)) return BadHeader(*parameter, "is required for SSE-C");
  }
  if (given.Text(headers.algorithm) != kAes256) {
    return MakeError(kInvalidAlgorithm, absl::StrCat(headers.algorithm.name, " must be AES256"));
  }
  std::string bytes;
  if (!absl::Base64Unescape(given.Text(headers.key), &bytes) || bytes.size() != crypto::kKeyBytes) {
    return BadHeader(headers.key, "must be 32 bytes in base64");
  }
  if (given.Text(headers.md5) != absl::Base64Escape(ComputeChecksum(ChecksumKind::kMd5, bytes))) {
    return BadHeader(headers.md5, "is not the MD5 of the key");
  }
  return crypto::Key::FromBytes(bytes);
}

const char* AlgorithmOf(const std::optional<crypto::KmsChoice>& kms) {
  return kms.has_value() ? kSseKmsAlgorithm : kSseS3Algorithm;
}

// Clients repeat the headers on the later requests of an upload, but a read must not have them.
absl::Status CheckRepeatedHeader(const Call& call, const std::optional<Envelope>& stored) {
  if (!call.arguments.Has(param::kSse)) return RefuseKmsHeaders(call.arguments);
  if (call.request.method == "GET" || call.request.method == "HEAD") {
    return BadHeader(param::kSse, "is not valid on a read");
  }
  return stored.has_value() && !stored->is_customer() &&
                 call.arguments.Text(param::kSse) == AlgorithmOf(stored->kms())
             ? absl::OkStatus()
             : BadHeader(param::kSse, "differs from the request that created the upload");
}

absl::StatusOr<std::string> KmsContextOf(const Arguments& given) {
  const absl::string_view text = given.Text(param::kSseKmsContext);
  if (text.empty()) return "";
  std::string decoded;
  if (text.size() <= kKmsContextBytesMax && absl::Base64Unescape(text, &decoded)) {
    const auto json = nlohmann::json::parse(decoded, nullptr, /*allow_exceptions=*/false);
    if (json.is_discarded()) {
      return BadHeader(param::kSseKmsContext, InvalidJsonText("has content that", decoded));
    }
    if (json.is_null()) return "";
    const auto is_text = [](const nlohmann::json& value) { return value.is_string(); };
    if (json.is_object() && absl::c_all_of(json, is_text)) return absl::Base64Escape(decoded);
  }
  return BadHeader(param::kSseKmsContext,
                   "must be a JSON object of strings, in up to 4 KiB of base64");
}

absl::StatusOr<DataKey> WrappedByKms(KeyRingStore& ring, const crypto::Key& key,
                                     crypto::KmsChoice choice) {
  const auto named = ring.named_keys().CurrentKey(choice.name());
  if (absl::IsNotFound(named.status())) return MakeError(kKmsKeyNotFound, named.status().message());
  RETURN_IF_ERROR(ExplainRing(named).status());
  if (choice.name().empty()) choice.key_id = absl::StrCat(crypto::kKmsArnPrefix, named->name);
  return DataKey{key, /*is_customer=*/false, Envelope::ForKms(key, choice, named->key).Encode()};
}

absl::StatusOr<DataKey> WrappedByRing(KeyRingStore& ring, const crypto::Key& key) {
  ASSIGN_OR_RETURN(const crypto::RingKey outer, ExplainRing(ring.CurrentKey()));
  return DataKey{key, /*is_customer=*/false, Envelope::ForRing(key, outer.id, outer.key).Encode()};
}

absl::StatusOr<DataKey> DataKeyOfSetting(KeyRingStore& ring, const EncryptionSetting& setting) {
  const crypto::Key key = crypto::Key::Random();
  return setting.uses_kms ? WrappedByKms(ring, key, {setting.key_id}) : WrappedByRing(ring, key);
}

}  // namespace

Parameters EncryptionParameters(absl::string_view operation) {
  using namespace param;
  const bool copies = operation == "CopyObject" || operation == "UploadPartCopy";
  constexpr absl::string_view kOthers[] = {"GetObject",  "HeadObject", "GetObjectAttributes",
                                           "PutObject",  "PostObject", "CreateMultipartUpload",
                                           "UploadPart", "ListParts",  "CompleteMultipartUpload"};
  if (!copies && !absl::c_linear_search(kOthers, operation)) return {};
  Parameters all = {&kSse,
                    &kSseKmsKey,
                    &kSseKmsContext,
                    &kSseBucketKey,
                    &kSseCustomerAlgorithm,
                    &kSseCustomerKey,
                    &kSseCustomerKeyMd5};
  if (copies) all.insert(all.end(), {&kSseSourceAlgorithm, &kSseSourceKey, &kSseSourceKeyMd5});
  return all;
}

KeyFiles KeyFilesOf(const EndpointOptions& options) {
  const std::string& path = options.encryption_key_file;
  const absl::Status usable = path.empty() ? absl::OkStatus() : KeyFiles(path, "").Keys().status();
  if (!usable.ok()) LogWarning("s3.key_file_unusable", {{"error", usable.message()}});
  return KeyFiles(path, options.kms_secret_key);
}

absl::StatusOr<std::optional<DataKey>> NewDataKey(Call& call) {
  const Arguments& given = call.arguments;
  ASSIGN_OR_RETURN(const std::optional<crypto::Key> customer, CustomerKey(call, kTargetHeaders));
  const bool named = given.Has(param::kSse);
  if (named && customer.has_value()) return BadHeader(param::kSse, "cannot be used with SSE-C");
  const absl::string_view algorithm = given.Text(param::kSse);
  RETURN_IF_ERROR(CheckSingleLayer(algorithm));
  const EncryptionSetting setting = EncryptionSetting::Load(call.bucket.encryption);
  if (algorithm == kSseKmsAlgorithm) {
    const std::string id(given.Text(param::kSseKmsKey));
    // It would select the default key under a spelling that no policy lists.
    if (id == crypto::kKmsArnPrefix) return BadHeader(param::kSseKmsKey, "has no key name");
    ASSIGN_OR_RETURN(const std::string context, KmsContextOf(given));
    return WrappedByKms(call.key_ring, crypto::Key::Random(),
                        {id.empty() ? setting.key_id : id, context});
  }
  if (named && algorithm != kAes256) return BadHeader(param::kSse, "must be AES256 or aws:kms");
  RETURN_IF_ERROR(RefuseKmsHeaders(given));
  if (customer.has_value()) {
    if (setting.blocks_customer_keys) {
      return MakeError(kAccessDenied, "access denied: the bucket blocks SSE-C");
    }
    const crypto::Key key = crypto::Key::Random();
    return DataKey{key, /*is_customer=*/true, Envelope::ForCustomer(key, *customer).Encode()};
  }
  if (!named && call.bucket.encryption.empty()) return std::nullopt;
  return DataKeyOfSetting(call.key_ring, named ? EncryptionSetting() : setting);
}

absl::StatusOr<DataKey> NewDataKeyOfBucket(KeyRingStore& ring, const Bucket& bucket) {
  return DataKeyOfSetting(ring, EncryptionSetting::Load(bucket.encryption));
}

bool MayShareDataKey(const DataKey& source, const DataKey& copy) {
  return !source.is_customer && !copy.is_customer &&
         Envelope::KmsOf(source.envelope) == Envelope::KmsOf(copy.envelope);
}

absl::StatusOr<DataKey> SharedDataKey(Call& call, const DataKey& source) {
  if (Envelope::KmsOf(source.envelope).has_value()) return source;
  return WrappedByRing(call.key_ring, source.key);
}

absl::StatusOr<std::optional<DataKey>> OpenDataKey(Call& call, absl::string_view envelope,
                                                   KeyUse use) {
  const bool of_source = use == KeyUse::kCopySource;
  const CustomerHeaders& headers = of_source ? kSourceHeaders : kTargetHeaders;
  ASSIGN_OR_RETURN(std::optional<crypto::Key> outer, CustomerKey(call, headers));
  std::optional<Envelope> parsed;
  if (!envelope.empty()) {
    ASSIGN_OR_RETURN(parsed, Envelope::Parse(envelope));
  }
  const bool is_customer = parsed.has_value() && parsed->is_customer();
  if (!of_source) RETURN_IF_ERROR(CheckRepeatedHeader(call, parsed));
  if (outer.has_value() && !is_customer) {
    return MakeError(
        kInvalidRequest,
        absl::StrCat(headers.key.name, " was given, but the object does not use SSE-C"));
  }
  if (!outer.has_value()) {
    if (!parsed.has_value() || use == KeyUse::kIfGiven) return std::nullopt;
    if (is_customer) {
      return MakeError(kInvalidRequest, absl::StrCat("the object uses SSE-C, so ", headers.key.name,
                                                     " is required"));
    }
    if (use == KeyUse::kMetadata) return std::nullopt;
    ASSIGN_OR_RETURN(const crypto::Key opened, call.key_ring.OpenEnvelope(*parsed));
    return DataKey{opened, is_customer, std::string(envelope)};
  }
  const std::optional<crypto::Key> key = parsed->Open(*outer);
  if (key.has_value()) return DataKey{*key, is_customer, std::string(envelope)};
  return MakeError(kInvalidRequest, absl::StrCat(headers.key.name, " is not the object's key"));
}

client::MetadataPairs EncryptionHeaders(absl::string_view envelope) {
  client::MetadataPairs headers;
  if (envelope.empty()) return headers;
  const std::optional<crypto::KmsChoice> kms = Envelope::KmsOf(envelope);
  const Parameter& mode =
      Envelope::IsCustomer(envelope) ? param::kSseCustomerAlgorithm : param::kSse;
  headers.emplace_back(mode.name, AlgorithmOf(kms));
  if (!kms.has_value()) return headers;
  headers.emplace_back(param::kSseKmsKey.name, kms->key_id);
  if (!kms->context.empty()) headers.emplace_back(param::kSseKmsContext.name, kms->context);
  return headers;
}

void DescribeEncryption(Call& call, absl::string_view envelope) {
  for (const auto& [name, value] : EncryptionHeaders(envelope))
    call.response.AddHeader(name, value);
  if (!Envelope::IsCustomer(envelope)) return;
  if (const absl::string_view md5 = call.arguments.Text(param::kSseCustomerKeyMd5); !md5.empty()) {
    call.response.AddHeader(param::kSseCustomerKeyMd5.name, md5);
  }
}

client::WriteGuard GuardOfContent(Call& call, bool encrypted) {
  if (encrypted) return GuardOf(call);
  return [&call](uint64_t epoch_min) -> absl::StatusOr<uint64_t> {
    ASSIGN_OR_RETURN(const uint64_t epoch, GuardOf(call)(epoch_min));
    ASSIGN_OR_RETURN(const Bucket bucket, call.buckets.Find(call.bucket.name, epoch));
    if (bucket.encryption.empty()) return epoch;
    return MakeError(
        kServiceUnavailable,
        "the bucket's default encryption was enabled during the request; send it again");
  };
}

absl::StatusOr<std::optional<DataKey>> OpenPartKey(Call& call, const v1::UploadInfo& upload) {
  RETURN_IF_ERROR(CheckUploadEncryption(call, upload));
  return OpenDataKey(call, MetadataOf(upload, kEncryptionName), KeyUse::kContent);
}

absl::Status CheckUploadEncryption(const Call& call, const v1::UploadInfo& upload) {
  if (call.bucket.encryption.empty() || IsEncrypted(upload)) return absl::OkStatus();
  return MakeError(kInvalidRequest,
                   "the upload began before the bucket's default encryption was enabled; abort it "
                   "and start again");
}

absl::Status PutBucketEncryption(Call& call) {
  ASSIGN_OR_RETURN(const auto document, ReadXml(call, "ServerSideEncryptionConfiguration"));
  RETURN_IF_ERROR(CheckEncryptionSetting(document.document_element()));
  const std::string text = ToText(document);
  // Without a key, the default would make every write to the bucket fail.
  absl::Status usable = DataKeyOfSetting(call.key_ring, EncryptionSetting::Load(text)).status();
  if (!usable.ok() && (!call.options.accepts_unavailable_keys ||
                       ErrorOf(ToS3(usable)).http_status != kServiceUnavailable.http_status)) {
    return usable;
  }
  RETURN_IF_ERROR(StoreSetting(call, &Bucket::encryption, text));
  RETURN_IF_ERROR(call.buckets.InvalidateReads());
  // The guard now refuses plaintext, but only after its chunks were written. After this wait, no
  // endpoint starts such a write.
  client::CacheAge::AwaitExpiry();
  return call.response.Send(200);
}

namespace {

constexpr absl::string_view kChecksumsPurpose = "checksums";
constexpr uint64_t kStoredPieceBytes = MiB(1);

absl::Status ReadExactly(client::Source& source, uint64_t offset, std::string& out) {
  const client::Cancellation never;
  ASSIGN_OR_RETURN(const size_t got, source.ReadAt(offset, out.data(), out.size(), never));
  return got == out.size() ? absl::OkStatus() : absl::DataLossError("the object ended early");
}

class EncryptingSource final : public client::Source {
 public:
  EncryptingSource(std::unique_ptr<client::Source> plain, const DataKey& key, uint32_t part_number)
      : plain_(std::move(plain)), encryptor_(key.key, crypto::NewFrameHeader(part_number)) {}

  bool rereadable() const override { return false; }
  std::optional<uint64_t> size_bytes() const override {
    const std::optional<uint64_t> size = plain_->size_bytes();
    // A declared length may be any number, and must not wrap around.
    if (!size.has_value() || *size > UINT64_MAX / 2) return size;
    return crypto::SegmentStoredBytes(*size);
  }
  absl::StatusOr<size_t> ReadAt(uint64_t, char* out, size_t bytes,
                                const client::Cancellation& stop) override {
    const auto read = [&](char* into, size_t wanted) {
      absl::StatusOr<size_t> got = plain_->ReadAt(plain_offset_, into, wanted, stop);
      plain_offset_ += got.value_or(0);
      return got;
    };
    return encryptor_.Read(read, out, bytes);
  }
  absl::Status CheckUnchanged() override { return plain_->CheckUnchanged(); }

 private:
  const std::unique_ptr<client::Source> plain_;
  crypto::Encryptor encryptor_;
  uint64_t plain_offset_ = 0;
};

class PlaintextReader final : public BodyReader {
 public:
  // `decryptor` is null if the stored bytes are the plaintext.
  PlaintextReader(std::unique_ptr<client::Source> stored,
                  std::unique_ptr<crypto::Decryptor> decryptor)
      : stored_(std::move(stored)), decryptor_(std::move(decryptor)) {}

  absl::StatusOr<size_t> Read(absl::Span<char> into) override {
    while (unread_.empty() && offset_ < *stored_->size_bytes()) RETURN_IF_ERROR(Fill());
    const size_t copied = unread_.copy(into.data(), into.size());
    unread_.remove_prefix(copied);
    return copied;
  }

 private:
  absl::Status Fill() {
    piece_.resize(std::min(kStoredPieceBytes, *stored_->size_bytes() - offset_));
    RETURN_IF_ERROR(ReadExactly(*stored_, offset_, piece_));
    offset_ += piece_.size();
    if (decryptor_ == nullptr) {
      unread_ = piece_;
      return absl::OkStatus();
    }
    decrypted_.clear();
    RETURN_IF_ERROR(decryptor_->Add(piece_, [&](absl::string_view plain) {
      decrypted_.append(plain.data(), plain.size());
      return absl::OkStatus();
    }));
    unread_ = decrypted_;
    return absl::OkStatus();
  }

  const std::unique_ptr<client::Source> stored_;
  const std::unique_ptr<crypto::Decryptor> decryptor_;
  uint64_t offset_ = 0;
  std::string piece_;
  std::string decrypted_;
  absl::string_view unread_;  // of one of the two
};

absl::StatusOr<crypto::SegmentMap> SegmentsOf(client::Client& client,
                                              const v1::ObjectInfo& object) {
  if (MetadataOf(object, kPlainSizeName).empty()) {
    return crypto::SegmentMap::OfSizes({PlainSizeOf(object)});
  }
  const absl::string_view groups = MetadataOf(object, kPartGroupsName);
  if (groups.empty()) return crypto::SegmentMap::OfSizes(PartSizesOf(object));
  ASSIGN_OR_RETURN(const std::shared_ptr<client::Source> stored, client.OpenSource(object));
  return crypto::SegmentMap::OfGroups(groups,
                                      [stored](uint64_t offset) -> absl::StatusOr<std::string> {
                                        std::string trailer(crypto::kTrailerBytes, '\0');
                                        RETURN_IF_ERROR(ReadExactly(*stored, offset, trailer));
                                        return trailer;
                                      });
}

}  // namespace

std::unique_ptr<client::Source> MakeEncryptingSource(std::unique_ptr<client::Source> plain,
                                                     const DataKey& key, uint32_t part_number) {
  return std::make_unique<EncryptingSource>(std::move(plain), key, part_number);
}

absl::StatusOr<std::unique_ptr<crypto::Decryptor>> OpenDecryptor(client::Client& client,
                                                                 const v1::ObjectInfo& object,
                                                                 const DataKey& key,
                                                                 const client::ByteRange& range) {
  ASSIGN_OR_RETURN(crypto::SegmentMap segments, SegmentsOf(client, object));
  const uint64_t size = PlainSizeOf(object);
  if (object.size_bytes() == 0 || segments.stored_bytes() != object.size_bytes() ||
      segments.plain_bytes() != size) {
    return absl::DataLossError("the size of the encrypted object does not match its metadata");
  }
  return crypto::Decryptor::Open(key.key, std::move(segments), range.offset_bytes,
                                 range.length_bytes.value_or(size - range.offset_bytes));
}

absl::StatusOr<std::unique_ptr<BodyReader>> OpenPlaintext(client::Client& client,
                                                          const v1::ObjectInfo& object,
                                                          const std::optional<DataKey>& key,
                                                          const client::ByteRange& range) {
  std::unique_ptr<crypto::Decryptor> decryptor;
  client::ByteRange stored_range = range;
  if (key.has_value()) {
    ASSIGN_OR_RETURN(decryptor, OpenDecryptor(client, object, *key, range));
    stored_range = {decryptor->stored_offset(), decryptor->stored_bytes()};
  }
  ASSIGN_OR_RETURN(auto stored, client.OpenSource(object, stored_range));
  return std::make_unique<PlaintextReader>(std::move(stored), std::move(decryptor));
}

std::string EtagOfMd5(absl::string_view md5, const std::optional<DataKey>& key) {
  if (!key.has_value() || !key->is_customer) return absl::BytesToHexString(md5);
  return absl::BytesToHexString(key->key.Derive("etag", md5).Reveal().substr(0, md5.size()));
}

void SealChecksums(const std::optional<DataKey>& key, client::MetadataPairs& metadata) {
  if (!key.has_value() || !key->is_customer) return;
  const auto is_digest = [](const auto& entry) {
    return IsChecksumName(entry.first) || entry.first == kPartChecksumsName;
  };
  std::string lines;
  for (const auto& entry : metadata) {
    if (is_digest(entry)) absl::StrAppend(&lines, entry.first, " ", entry.second, "\n");
  }
  if (lines.empty()) return;
  std::erase_if(metadata, is_digest);
  metadata.emplace_back(kSealedChecksumsName,
                        absl::Base64Escape(crypto::Wrap(key->key, kChecksumsPurpose, lines)));
}

absl::StatusOr<client::MetadataPairs> UnsealChecksums(const std::optional<DataKey>& key,
                                                      absl::string_view sealed) {
  client::MetadataPairs entries;
  if (!key.has_value() || sealed.empty()) return entries;
  std::optional<std::string> lines;
  if (std::string wrapped; absl::Base64Unescape(sealed, &wrapped)) {
    lines = crypto::Unwrap(key->key, kChecksumsPurpose, wrapped);
  }
  if (!lines.has_value()) return absl::DataLossError("the encrypted checksums are damaged");
  for (const absl::string_view line : absl::StrSplit(*lines, '\n', absl::SkipEmpty())) {
    const std::pair<std::string, std::string> entry = absl::StrSplit(line, ' ');
    entries.push_back(entry);
  }
  return entries;
}

}  // namespace ballast::s3
