// SPDX-License-Identifier: Apache-2.0
#include "admin/objects/object_service.h"

#include <algorithm>
#include <functional>
#include <memory>
#include <optional>
#include <utility>
#include <vector>

#include "absl/algorithm/container.h"
#include "absl/strings/cord.h"
#include "absl/strings/escaping.h"
#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "catalog/buckets/views.h"
#include "catalog/keys/envelope.h"
#include "catalog/objects/ciphertext_entries.h"
#include "catalog/objects/object_facts.h"
#include "catalog/protocol/errors.h"
#include "catalog/protocol/s3_error.h"
#include "catalog/protocol/uri_coding.h"
#include "client/master/retry_loop.h"
#include "client/object/object_lister.h"
#include "client/object/versions.h"
#include "common/base/check.h"
#include "common/base/crc.h"
#include "common/base/printable.h"
#include "common/base/status_macros.h"
#include "common/env/clock.h"
#include "common/rpc/peers/shardctl_client.h"
#include "common/rpc/trust/process_security.h"
#include "common/types/error.h"
#include "common/types/limits.h"
#include "common/types/objects/key.h"
#include "common/types/objects/object_call_names.h"
#include "protos/cluster_service.pb.h"
#include "protos/object_service.pb.h"
#include "s3/api/access/permissions.h"
#include "s3/api/buckets/settings.h"
#include "s3/api/handlers.h"
#include "s3/api/objects/encryption.h"
#include "s3/api/objects/put.h"
#include "s3/auth/signature_v4.h"
#include "s3/http/forwarded.h"
#include "s3/router.h"

namespace ballast::gateway_rpc {
namespace {

// What a Put into a bucket does with a metadata entry.
enum class EntryUse {
  kStored,
  kS3Header,  // is validated and authorized like that header of PutObject
  kComputed,  // describes the content, so the endpoint's own value replaces it
  kRefused,
};

EntryUse UseOfEntry(absl::string_view name, bool is_signed) {
  if (!is_signed) {
    if (name == s3::kEtagName || s3::IsChecksumName(name)) return EntryUse::kComputed;
    const bool of_ciphertext = name == s3::kEncryptionName || name == s3::kPlainSizeName ||
                               name == s3::kPartGroupsName || name == s3::kSealedChecksumsName;
    return of_ciphertext ? EntryUse::kRefused : EntryUse::kStored;
  }
  if (name == s3::kTaggingName || name == s3::kRedirectName || name == s3::param::kSse.name ||
      name == s3::param::kSseKmsKey.name || name == s3::param::kSseKmsContext.name) {
    return EntryUse::kS3Header;
  }
  const bool of_s3 = absl::StartsWithIgnoreCase(name, "x-amz-") &&
                     !absl::StartsWithIgnoreCase(name, "x-amz-meta-");
  return of_s3 || s3::IsInternalName(name) ? EntryUse::kRefused : EntryUse::kStored;
}

// Whether responses have the entry. A Put refuses none that the same caller is shown.
bool IsShownEntry(absl::string_view name, bool is_signed) {
  // Reading tags is a right of its own.
  return UseOfEntry(name, is_signed) != EntryUse::kRefused &&
         !(is_signed && name == s3::kTaggingName);
}

namespace wire = v1::objects;

// The S3 request that a call stands for.
struct S3Equivalent {
  std::vector<s3::HeaderField> headers = {};
  std::string query = "";
  s3::BufferedReader* body = nullptr;
  std::optional<uint64_t> body_bytes = 0;
  bool names_bucket = false;  // a signed call always does
};

constexpr char kSubjectMetadata[] = "ballast-subject";

absl::StatusOr<s3::Caller> VerifySignature(BlockingCall& rpc, s3::Rights& rights, absl::Time now) {
  s3::Caller caller;
  caller.access_key_id = rpc.Header(kAccessKeyMetadata);
  caller.session_token = rpc.Header("ballast-session-token");
  const std::string time = rpc.Header("ballast-time");
  int64_t seconds = 0;
  if (caller.anonymous() || !absl::SimpleAtoi(time, &seconds)) {
    return s3::MakeError(
        s3::kSignatureDoesNotMatch,
        "a signed call needs ballast-access-key, and ballast-time in Unix seconds");
  }
  caller.signed_at = absl::FromUnixSeconds(seconds);
  if (absl::AbsDuration(caller.signed_at - now) > s3::AuthenticatorOptions().skew_max) {
    return s3::MakeError(
        s3::kRequestTimeTooSkewed,
        absl::StrCat("ballast-time is too far from the server time, ", absl::ToUnixSeconds(now)));
  }
  const absl::StatusOr<std::string> secret =
      rights.SecretOf(caller.access_key_id, caller.session_token);
  if (absl::IsNotFound(secret.status())) {
    return s3::MakeError(s3::kInvalidAccessKeyId, "the access key does not exist");
  }
  RETURN_IF_ERROR(secret.status());
  const std::string text = absl::StrCat("BALLAST1\n", rpc.method().name(), "\n", time, "\n",
                                        rpc.Header(kSubjectMetadata));
  if (!s3::EqualSecrets(absl::BytesToHexString(s3::HmacSha256(*secret, text)),
                        rpc.Header("ballast-signature"))) {
    return s3::MakeError(s3::kSignatureDoesNotMatch,
                         "the signature does not match; check the secret key");
  }
  return caller;
}

// One call of the service Objects: who makes it, and its way through the S3 router.
class ObjectCall {
 public:
  ObjectCall(client::Client& client_in, s3::Router& router_in, BlockingCall& rpc_in,
             ObjectCallSummary& summary_in)
      : client(client_in), router(router_in), rpc(rpc_in), summary(summary_in) {}

  // Needs only the call's metadata, and must come first.
  absl::Status Authenticate() {
    if (!IsSignedCall(rpc.context())) {
      if (CallerOf(rpc.context()).role == Role::kNone) {
        return absl::PermissionDeniedError("the caller's certificate is no longer accepted");
      }
      summary.principal.account = s3::iam::kStoreAccount;
      return absl::OkStatus();
    }
    summary.requester.account.clear();
    const absl::Time now = RealClock().WallNow();
    ASSIGN_OR_RETURN(caller_, VerifySignature(rpc, router.rights(), now));
    summary.requester.access_key_id = caller_->access_key_id;
    ASSIGN_OR_RETURN(summary.principal,
                     router.rights().Identify(caller_->access_key_id, caller_->session_token, now));
    summary.requester.account = summary.principal.account;
    AdmitSignedCall(rpc.context());
    return absl::OkStatus();
  }

  bool is_signed() const { return caller_.has_value(); }

  // Takes the request's key, prefix or bucket, which must be the signed one and not reserved.
  absl::Status SetSubject(const std::string& subject) {
    summary.key = subject;
    if (is_signed() &&
        absl::BytesToHexString(s3::Sha256(subject)) != rpc.Header(kSubjectMetadata)) {
      return s3::MakeError(
          s3::kSignatureDoesNotMatch,
          "ballast-subject is not the SHA-256 of the request's key, prefix or bucket");
    }
    // The client here has a node's rights, which no caller gets through this service.
    if (IsReservedKey(subject)) {
      return absl::PermissionDeniedError(
          absl::StrCat("keys below ", kReservedPrefix, " are the store's own"));
    }
    if (summary.operation == "CreateBucket") {
      name_.bucket = subject;
      return absl::OkStatus();
    }
    const std::pair<std::string, std::string> parts =
        absl::StrSplit(subject, absl::MaxSplits('/', 1));
    const bool lists = summary.operation == "ListObjectsV2";
    name_ = {parts.first, lists ? "" : parts.second};
    if (is_signed() && (lists ? !absl::StrContains(subject, '/') : name_.key.empty())) {
      return InvalidArgument(lists ? "with an access key, the prefix must start with BUCKET/"
                                   : "with an access key, the key must be BUCKET/KEY");
    }
    return absl::OkStatus();
  }

  const s3::ObjectName& name() const { return name_; }

  // Runs `handler` if the caller may perform the summary's operation on the subject.
  absl::Status Serve(S3Equivalent equivalent, std::function<absl::Status(s3::Call&)> handler) {
    // These are for the conditions of policies.
    for (const auto& [key, value] : rpc.context().client_metadata()) {
      const s3::HeaderField header{{key.data(), key.size()}, {value.data(), value.size()}};
      if (absl::c_linear_search(s3::kForwardingHeaders, header.name))
        equivalent.headers.push_back(header);
    }
    const std::string agent = rpc.Header("user-agent");
    equivalent.headers.push_back({"user-agent", agent});
    equivalent.headers.push_back({"authorization", "BALLAST1"});
    return router.Delegate({.operation = summary.operation,
                            .request_id = summary.requester.request_id,
                            .request = {.method = summary.method,
                                        .target = equivalent.query,
                                        .headers = equivalent.headers,
                                        .peer = summary.requester.peer,
                                        .over_tls = IsTlsCall(rpc.context()),
                                        .content_length = equivalent.body_bytes,
                                        .body = equivalent.body},
                            .name = name_,
                            .caller = is_signed() ? &*caller_ : nullptr,
                            .names_bucket = is_signed() || equivalent.names_bucket,
                            .ticket = &ticket,
                            .found_bucket = &summary.found_bucket},
                           std::move(handler));
  }

  client::Client& client;
  s3::Router& router;
  BlockingCall& rpc;
  ObjectCallSummary& summary;
  s3::AdmissionTicket ticket{router.admission(), [this] { return rpc.cancel().cancelled(); }};

 private:
  std::optional<s3::Caller> caller_;
  s3::ObjectName name_;
};

// Get, Stat and List.

constexpr size_t kPieceBytes = MiB(1);
constexpr uint32_t kPageEntriesMax = 1000;

// The keys of a view are stored under its bucket's name.
std::string StoredKey(const s3::Call& call, const std::string& key) {
  return call.bucket.through == nullptr ? key
                                        : call.bucket.name + key.substr(call.name.bucket.size());
}
std::string ShownKey(const s3::Call& call, const std::string& key) {
  return call.bucket.through == nullptr ? key
                                        : call.name.bucket + key.substr(call.bucket.name.size());
}

wire::Object ObjectMessage(const s3::Call& call, const v1::ObjectInfo& info) {
  wire::Object object;
  object.set_key(ShownKey(call, info.key()));
  object.set_generation(info.generation());
  object.set_size_bytes(s3::PlainSizeOf(info));
  const std::optional<uint32_t> crc = s3::PlainCrc32cOf(info);
  object.set_crc32c(crc.value_or(0));
  object.set_crc32c_unknown(!crc.has_value());
  object.set_encrypted(s3::IsEncrypted(info));
  object.set_modified_unix_ms(info.modified_unix_ms());
  for (const v1::UserMetadata& entry : info.metadata()) {
    if (!IsShownEntry(entry.name(), !call.caller.anonymous())) continue;
    wire::Metadata& out = *object.add_metadata();
    out.set_name(entry.name());
    out.set_value(entry.value());
  }
  return object;
}

absl::Status RefuseCustomerKey(const v1::ObjectInfo& object) {
  return s3::crypto::Envelope::IsCustomer(s3::MetadataOf(object, s3::kEncryptionName))
             ? absl::FailedPreconditionError(
                   "the object is encrypted with a customer's key (SSE-C); read it through S3 with "
                   "that key")
             : absl::OkStatus();
}

// The responses of a Get.
class Download {
 public:
  Download(ObjectCall& call, s3::Call& admitted, const wire::GetRequest& request,
           std::optional<uint64_t> version_id)
      : call_(call), admitted_(admitted), request_(request) {
    get_.version_id = version_id;
    get_.as_of = s3::AsOfOf(admitted.bucket);
    get_.offset_bytes = request.offset_bytes();
    if (request.has_length_bytes()) get_.length_bytes = request.length_bytes();
    get_.cancel = &call.rpc.cancel();
    get_.choose_range = [this](const v1::ObjectInfo& object) { return Select(object); };
  }

  absl::Status Run() {
    const auto sink = client::MakeCallbackSink([this](absl::string_view stored) {
      if (decryptor_ == nullptr) return Add(stored);
      return decryptor_->Add(stored, [this](absl::string_view plain) { return Add(plain); });
    });
    for (int pass = 0; pass < kPassesMax; ++pass) {
      RETURN_IF_ERROR(call_.client.Get(StoredKey(admitted_, request_.key()), *sink, get_).status());
      if (!summing_) return response_.has_object() || !data_.empty() ? Flush() : absl::OkStatus();
      response_.mutable_object()->set_crc32c(crc_.value);
      response_.mutable_object()->set_crc32c_unknown(false);
      if (IsOnePiece()) return Flush();
    }
    return MakeError(v1::REASON_GENERATION_GONE,
                     "the object keeps being replaced while it is read");
  }

 private:
  static constexpr int kPassesMax = 5;

  bool IsOnePiece() const { return size_ < kPieceBytes; }

  // Returns the stored bytes to read.
  absl::StatusOr<client::ByteRange> Select(const v1::ObjectInfo& object) {
    RETURN_IF_ERROR(s3::AuthorizeRead(admitted_, object));
    if (request_.has_if_generation_match() &&
        request_.if_generation_match() != object.generation()) {
      return MakeError(v1::REASON_GENERATION_MISMATCH,
                       absl::StrCat("the object has generation ", object.generation()));
    }
    RETURN_IF_ERROR(RefuseCustomerKey(object));
    if (response_.object().generation() != object.generation()) {
      *response_.mutable_object() = ObjectMessage(admitted_, object);
    }
    size_ = s3::PlainSizeOf(object);
    const uint64_t offset = request_.offset_bytes();
    if (offset > 0 && offset >= size_) {
      return MakeError(v1::REASON_OUT_OF_RANGE,
                       absl::StrCat("the range begins at byte ", offset, ", '", request_.key(),
                                    "' has ", size_));
    }
    const uint64_t length = std::min<uint64_t>(
        request_.has_length_bytes() ? request_.length_bytes() : size_, size_ - offset);
    RETURN_IF_ERROR(admitted_.AwaitTurn({s3::Work::Kind::kDownload, length}));
    summing_ = response_.object().crc32c_unknown() && length == size_ &&
               (IsOnePiece() || call_.rpc.Header(kCrc32cMetadata) != kCrc32cOptional);
    crc_ = {};
    decryptor_ = nullptr;
    const client::ByteRange range{offset, length};
    ASSIGN_OR_RETURN(const std::optional<s3::DataKey> key,
                     s3::OpenDataKey(admitted_, s3::MetadataOf(object, s3::kEncryptionName),
                                     s3::KeyUse::kContent));
    if (!key.has_value() || (length == 0 && size_ > 0)) return range;
    ASSIGN_OR_RETURN(decryptor_, s3::OpenDecryptor(call_.client, object, *key, range));
    return client::ByteRange{decryptor_->stored_offset(), decryptor_->stored_bytes()};
  }

  absl::Status Add(absl::string_view bytes) {
    if (summing_) crc_ = ExtendCrc32c(crc_, bytes);
    if (summing_ && !IsOnePiece()) return absl::OkStatus();
    while (!bytes.empty()) {
      const size_t full = summing_
                              ? kPieceBytes
                              : std::clamp(call_.ticket.PieceBytesMax(), data_.size(), kPieceBytes);
      const absl::string_view piece = bytes.substr(0, full - data_.size());
      if (data_.empty() && !IsOnePiece()) data_.reserve(full);
      data_.append(piece.data(), piece.size());
      bytes.remove_prefix(piece.size());
      if (data_.size() == full) RETURN_IF_ERROR(Flush());
    }
    return absl::OkStatus();
  }

  absl::Status Flush() {
    // This keeps the router from running the handler again.
    if (!admitted_.response.begun()) RETURN_IF_ERROR(admitted_.response.Send(200));
    const size_t bytes = data_.size();
    call_.summary.sent_bytes += bytes;
    call_.ticket.OnClientWait();
    absl::Status sent = call_.rpc.WriteWithData(response_, wire::GetResponse::kDataFieldNumber,
                                                std::exchange(data_, {}));
    call_.ticket.OnClientDone(sent.ok() ? bytes : 0);
    response_.Clear();
    return sent;
  }

  ObjectCall& call_;
  s3::Call& admitted_;
  const wire::GetRequest& request_;
  client::GetOptions get_;
  wire::GetResponse response_;  // the next one, with data_
  std::string data_;
  uint64_t size_ = 0;  // of the plaintext
  // This pass sends nothing, and computes the CRC32C that the first response must have.
  bool summing_ = false;
  Crc32c crc_;
  std::unique_ptr<s3::crypto::Decryptor> decryptor_;
};

absl::StatusOr<wire::ListResponse> ReadPage(ObjectCall& call, const s3::Call& admitted,
                                            const wire::ListRequest& request) {
  wire::ListResponse response;
  std::string after = request.start_after();
  if (admitted.bucket.through != nullptr) {
    const bool within = absl::StartsWith(after, request.prefix());
    if (!within && after > request.prefix()) return response;
    after = within ? StoredKey(admitted, after) : "";
  }
  const size_t limit = request.limit() == 0 ? kPageEntriesMax : request.limit();
  client::ObjectLister lister = call.client.Lister({.prefix = StoredKey(admitted, request.prefix()),
                                                    .start_after = after,
                                                    .delimiter = request.delimiter(),
                                                    .cancel = &call.rpc.cancel(),
                                                    .as_of = s3::AsOfOf(admitted.bucket)});
  size_t entries = 0;
  size_t bytes = 0;
  std::string last;
  do {
    ASSIGN_OR_RETURN(
        const auto page,
        lister.NextPage(entries == 0 && !last.empty() ? kPageEntriesMax : limit - entries));
    for (const v1::ObjectInfo& entry : page) {
      if (entries == limit || bytes > kReplyBytesTarget) {
        response.set_next_start_after(last);
        return response;
      }
      last = ShownKey(admitted, entry.key());
      if (IsReservedKey(entry.key())) continue;
      ++entries;
      bytes += entry.ByteSizeLong();
      if (entry.is_folder()) {
        response.add_prefixes(last);
      } else {
        wire::Object& object = *response.add_objects() = ObjectMessage(admitted, entry);
        if (call.is_signed()) object.clear_metadata();  // which needs the right to read
      }
    }
    if (page.empty()) return response;
  } while (entries < limit && lister.MayHaveMore());
  if (lister.MayHaveMore()) response.set_next_start_after(last);
  return response;
}

absl::Status HandleGet(ObjectCall& call) {
  wire::GetRequest request;
  RETURN_IF_ERROR(call.rpc.ReadOnly(request, kMessageBytesMax));
  RETURN_IF_ERROR(call.SetSubject(request.key()));
  const std::string version = call.rpc.Header(kVersionIdMetadata);
  const std::optional<uint64_t> version_id = ParseVersionId(version);
  if (!version.empty() && (call.is_signed() || !version_id.has_value())) {
    return InvalidArgument("ballast-version-id takes a version id, and no access key");
  }
  return call.Serve(
      {.names_bucket = !call.rpc.Header(kViewMetadata).empty()},
      [&](s3::Call& admitted) { return Download(call, admitted, request, version_id).Run(); });
}

absl::Status HandleStat(ObjectCall& call) {
  wire::StatRequest request;
  RETURN_IF_ERROR(call.rpc.ReadOnly(request, kMessageBytesMax));
  RETURN_IF_ERROR(call.SetSubject(request.key()));
  return call.Serve({}, [&](s3::Call& admitted) -> absl::Status {
    ASSIGN_OR_RETURN(
        const v1::ObjectInfo object,
        client::Versions(call.client, &call.rpc.cancel())
            .Stat(StoredKey(admitted, request.key()), std::nullopt, s3::AsOfOf(admitted.bucket)));
    RETURN_IF_ERROR(s3::AuthorizeRead(admitted, object));
    if (call.is_signed()) RETURN_IF_ERROR(RefuseCustomerKey(object));
    return call.rpc.Write(ObjectMessage(admitted, object));
  });
}

absl::Status HandleList(ObjectCall& call) {
  wire::ListRequest request;
  RETURN_IF_ERROR(call.rpc.ReadOnly(request, kMessageBytesMax));
  RETURN_IF_ERROR(call.SetSubject(request.prefix()));
  if (request.limit() > kPageEntriesMax) return InvalidArgument("'limit' must be at most 1000");
  const std::string prefix = request.prefix().substr(request.prefix().find('/') + 1);
  std::string query = "list-type=2&prefix=" + s3::UriEncode(prefix, s3::Slash::kEncoded);
  if (!request.delimiter().empty()) {
    absl::StrAppend(&query, "&delimiter=", s3::UriEncode(request.delimiter(), s3::Slash::kEncoded));
  }
  if (request.limit() != 0) absl::StrAppend(&query, "&max-keys=", request.limit());
  return call.Serve({.query = query}, [&](s3::Call& admitted) -> absl::Status {
    ASSIGN_OR_RETURN(const wire::ListResponse response, ReadPage(call, admitted, request));
    return call.rpc.Write(response);
  });
}

// Put, Delete and CreateBucket.

// As over S3, the rest is for the endpoint's own entries.
constexpr size_t kSignedMetadataBytesMax = kUserMetadataBytesMax - KiB(2);

// The content of a Put. It withholds its last bytes until the stream has been verified to its end.
class RequestSource final : public client::Source, public s3::BufferedReader {
 public:
  RequestSource(ObjectCall& call, wire::PutRequest first)
      : call_(call.rpc), observer_(call.ticket), message_(std::move(first)) {
    if (message_.last()) size_ = message_.data().size();
    if (message_.has_size_bytes()) size_ = message_.size_bytes();
  }

  absl::Status Begin() {
    RETURN_IF_ERROR(Accept());
    return Refill(nullptr);
  }

  bool rereadable() const override { return false; }
  std::optional<uint64_t> size_bytes() const override { return size_; }

  absl::StatusOr<size_t> ReadAt(uint64_t /*offset*/, char* out, size_t bytes,
                                const client::Cancellation& stop) override {
    size_t copied = 0;
    while (copied < bytes && !unread_.empty()) {
      const size_t piece =
          unread_.copy(out + copied, std::min(bytes - copied, observer_.PieceBytesMax()));
      unread_.remove_prefix(piece);
      copied += piece;
      observer_.OnClientWait();
      const absl::Status refilled = Refill(&stop);
      observer_.OnClientDone(refilled.ok() ? piece : 0);
      RETURN_IF_ERROR(refilled);
    }
    return copied;
  }

  absl::StatusOr<size_t> Read(absl::Span<char> into) override {
    return ReadAt(0, into.data(), into.size(), call_.cancel());
  }
  absl::StatusOr<absl::string_view> Peek() override {
    RETURN_IF_ERROR(Refill(nullptr));
    return unread_;
  }
  void Skip(size_t bytes) override { unread_.remove_prefix(bytes); }

  uint64_t received_bytes() const { return received_; }
  Crc32c crc32c() const { return crc_; }

 private:
  // Afterwards there are unread bytes, or the content is complete and right.
  absl::Status Refill(const client::Cancellation* stop) {
    while (unread_.empty() && !message_.last()) {
      ASSIGN_OR_RETURN(const bool more, call_.Read(message_, kMessageBytesMax, stop));
      if (!more && !size_.has_value()) {
        return InvalidArgument(
            "the stream ended without 'last' or 'size_bytes'; nothing was stored");
      }
      if (!more) {
        message_.Clear();
        message_.set_last(true);
      } else if (!message_.key().empty() || message_.has_size_bytes() ||
                 message_.has_if_generation_match() || !message_.metadata().empty() ||
                 message_.replicas() != 0) {
        return InvalidArgument("only the first message may describe the object");
      }
      RETURN_IF_ERROR(Accept());
    }
    if (!unread_.empty()) return absl::OkStatus();
    wire::PutRequest surplus;
    ASSIGN_OR_RETURN(const bool more, call_.Read(surplus, kMessageBytesMax, stop));
    return more ? InvalidArgument("a message follows the one with 'last'; nothing was stored")
                : absl::OkStatus();
  }

  absl::Status Accept() {
    unread_ = message_.data();
    received_ += unread_.size();
    crc_ = ExtendCrc32c(crc_, unread_);
    if (message_.has_crc32c()) expected_crc_ = message_.crc32c();
    if (size_.has_value() && (received_ > *size_ || (message_.last() && received_ < *size_))) {
      return InvalidArgument(absl::StrCat("'size_bytes' is ", *size_, ", but ", received_,
                                          " bytes were sent; nothing was stored"));
    }
    if (message_.last() && expected_crc_.value_or(crc_.value) != crc_.value) {
      return MakeError(v1::REASON_CHECKSUM_MISMATCH,
                       "the content does not match 'crc32c'; nothing was stored");
    }
    return absl::OkStatus();
  }

  BlockingCall& call_;
  s3::ClientObserver& observer_;
  wire::PutRequest message_;
  absl::string_view unread_;  // of message_
  std::optional<uint64_t> size_;
  uint64_t received_ = 0;
  Crc32c crc_;
  std::optional<uint32_t> expected_crc_;
};

size_t BytesOf(const client::MetadataPairs& metadata) {
  size_t bytes = 0;
  for (const auto& [name, value] : metadata) bytes += name.size() + value.size();
  return bytes;
}

// A missing bucket is not cached, because a new one may be encrypted from its start.
absl::StatusOr<bool> IsInBucket(ObjectCall& call) {
  if (call.is_signed()) return true;
  if (call.summary.key == call.name().bucket || !s3::CheckBucketName(call.name().bucket).ok())
    return false;
  const auto record = call.router.buckets().FindRecord(call.name().bucket, s3::Freshness::kRecent);
  if (s3::ErrorOf(record.status()).name == s3::kNoSuchBucket.name) return false;
  RETURN_IF_ERROR(record.status());
  return record->view.empty();
}

// `given` has what the caller has asked for.
absl::StatusOr<client::PutResult> StoreInBucket(s3::Call& call, const client::PutOptions& given) {
  if (given.if_generation_match.value_or(0) != 0) {
    RETURN_IF_ERROR(s3::AuthorizeComparison(call, {call.bucket, call.name.key}));
  }
  client::PutOptions put = given;
  s3::Content::Target target;
  ASSIGN_OR_RETURN(target.key, s3::PrepareNewObject(call, call.name.key, put));
  put.metadata.insert(put.metadata.end(), given.metadata.begin(), given.metadata.end());
  put.replicas = given.replicas;
  if (given.new_version.has_value()) {
    if (!put.new_version.has_value()) put.new_version.emplace();
    put.new_version->MergeFrom(*given.new_version);
  }
  // The masters know only the CRC32C of the ciphertext.
  if (target.key.has_value()) target.checksum = s3::ChecksumKind::kCrc32c;
  ASSIGN_OR_RETURN(s3::Content content, s3::Content::Open(call, target));
  put.metadata_at_end = [&] {
    client::MetadataPairs entries = content.Metadata();
    // A certificate's metadata may take all the space; the ETag is then derived.
    if (!target.key.has_value() && BytesOf(entries) + BytesOf(put.metadata) > kUserMetadataBytesMax)
      entries.clear();
    return entries;
  };
  return call.client.Put(call.key(), content.source(), put);
}

absl::StatusOr<client::PutResult> PutIntoBucket(ObjectCall& call, RequestSource& source,
                                                client::PutOptions put) {
  S3Equivalent equivalent{.body = &source, .body_bytes = source.size_bytes(), .names_bucket = true};
  const client::MetadataPairs given = std::exchange(put.metadata, {});
  for (const auto& [name, value] : given) {
    const EntryUse use = UseOfEntry(name, call.is_signed());
    if (use == EntryUse::kRefused) {
      return InvalidArgument(absl::StrCat("the metadata name '", name, "' is reserved"));
    }
    if (use == EntryUse::kStored) put.metadata.emplace_back(name, value);
    if (use == EntryUse::kS3Header) equivalent.headers.push_back({name, value});
  }
  if (call.is_signed()) {
    RETURN_IF_ERROR(s3::CheckKey(call.name()));
    if (BytesOf(given) > kSignedMetadataBytesMax) {
      return s3::MakeError(
          s3::kMetadataTooLarge,
          absl::StrCat("metadata may have at most ", kSignedMetadataBytesMax, " bytes in all"));
    }
  }
  // For policies that require conditional writes.
  if (put.if_generation_match.has_value()) {
    equivalent.headers.push_back(
        {*put.if_generation_match == 0 ? "if-none-match" : "if-match", "*"});
  }
  absl::StatusOr<client::PutResult> stored;
  RETURN_IF_ERROR(call.Serve(std::move(equivalent), [&](s3::Call& admitted) {
    stored = StoreInBucket(admitted, put);
    return stored.status();
  }));
  return stored;
}

// As over S3, the right to delete does not reveal whether the object existed.
absl::StatusOr<uint64_t> DeleteWithKey(s3::Call& call, client::Deletion deletion,
                                       client::Cancellation& cancel) {
  const s3::ObjectTarget target{call.bucket, call.name.key};
  absl::Status may_learn = s3::AuthorizeListing(call, target);
  if (!may_learn.ok()) may_learn = s3::AuthorizeComparison(call, target);
  if (deletion.if_generation_match.has_value()) RETURN_IF_ERROR(may_learn);
  s3::AddEventOrigin(call, deletion.new_version);
  const auto deleted = client::Versions(call.client, &cancel).Delete(deletion, s3::GuardOf(call));
  if (!may_learn.ok() &&
      (deleted.ok() || ReasonOf(deleted.status()) == v1::REASON_OBJECT_NOT_FOUND)) {
    return uint64_t{0};
  }
  RETURN_IF_ERROR(deleted.status());
  return deleted->generation();
}

absl::Status HandlePut(ObjectCall& call) {
  wire::PutRequest first;
  RETURN_IF_ERROR(call.rpc.ReadOnly(first, kMessageBytesMax));
  RETURN_IF_ERROR(call.SetSubject(first.key()));
  client::PutOptions put;
  put.replicas = first.replicas();
  put.cancel = &call.rpc.cancel();
  if (first.has_if_generation_match()) put.if_generation_match = first.if_generation_match();
  if (const std::string text = call.rpc.Header(kIfChecksumMetadata); !text.empty()) {
    uint32_t checksum = 0;
    // It covers entries that an access key may not read.
    if (call.is_signed() || !absl::SimpleAtoi(text, &checksum)) {
      return InvalidArgument(
          absl::StrCat(kIfChecksumMetadata, " must be a number, in a call without an access key"));
    }
    put.new_version.emplace().set_if_metadata_checksum(checksum);
  }
  for (const wire::Metadata& entry : first.metadata())
    put.metadata.emplace_back(entry.name(), entry.value());
  RequestSource source(call, std::move(first));
  RETURN_IF_ERROR(source.Begin());
  bool in_bucket = false;
  RETURN_IF_ERROR(call.ticket.Repeat([&]() -> absl::Status {
    ASSIGN_OR_RETURN(in_bucket, IsInBucket(call));
    if (!in_bucket) return call.ticket.Enter({s3::Work::Kind::kUpload, source.size_bytes()});
    call.ticket.Finish(/*succeeded=*/false);  // the router admits it
    return absl::OkStatus();
  }));
  ASSIGN_OR_RETURN(const client::PutResult stored,
                   in_bucket ? PutIntoBucket(call, source, put)
                             : call.client.Put(call.summary.key, source, put));
  call.summary.received_bytes = source.received_bytes();
  wire::PutResponse response;
  response.set_generation(stored.generation);
  response.set_size_bytes(source.received_bytes());
  response.set_crc32c(source.crc32c().value);
  return call.rpc.Write(response);
}

absl::Status HandleDelete(ObjectCall& call) {
  wire::DeleteRequest request;
  RETURN_IF_ERROR(call.rpc.ReadOnly(request, kMessageBytesMax));
  RETURN_IF_ERROR(call.SetSubject(request.key()));
  S3Equivalent equivalent;
  client::DeleteOptions options;
  options.cancel = &call.rpc.cancel();
  if (request.has_if_generation_match()) {
    options.if_generation_match = request.if_generation_match();
    equivalent.headers.push_back({"if-match", "*"});
  }
  return call.Serve(std::move(equivalent), [&](s3::Call& admitted) -> absl::Status {
    const client::Deletion deletion{.key = request.key(),
                                    .if_generation_match = options.if_generation_match};
    ASSIGN_OR_RETURN(const uint64_t generation,
                     call.is_signed() ? DeleteWithKey(admitted, deletion, call.rpc.cancel())
                                      : call.client.Delete(request.key(), options));
    wire::DeleteResponse response;
    response.set_generation(generation);
    return call.rpc.Write(response);
  });
}

absl::Status HandleCreateBucket(ObjectCall& call) {
  wire::CreateBucketRequest request;
  RETURN_IF_ERROR(call.rpc.ReadOnly(request, kMessageBytesMax));
  RETURN_IF_ERROR(call.SetSubject(request.bucket()));
  RETURN_IF_ERROR(s3::CheckBucketName(request.bucket()));
  RequestSource empty(call, wire::PutRequest());
  return call.Serve({.body = &empty}, [&](s3::Call& admitted) -> absl::Status {
    wire::CreateBucketResponse response;
    response.set_created(!admitted.buckets.FindCurrent(request.bucket()).ok());
    RETURN_IF_ERROR(s3::CreateBucket(admitted));
    return call.rpc.Write(response);
  });
}

constexpr absl::Duration kListNodesTimeout = absl::Seconds(2);

absl::Status HandleListEndpoints(ObjectCall& call) {
  call.rpc.context().AddTrailingMetadata(kEncryptsTrailer, "1");
  wire::ListEndpointsRequest request;
  RETURN_IF_ERROR(call.rpc.ReadOnly(request, kMessageBytesMax));
  v1::ListNodesRequest list;
  list.set_stale_ok(true);
  ASSIGN_OR_RETURN(const auto cluster,
                   call.client.controller().Call<v1::ListNodesResponse>(list, kListNodesTimeout));
  wire::ListEndpointsResponse response;
  response.set_cluster_id(call.client.cluster().cluster_id());
  for (const v1::Node& node : cluster.nodes()) {
    if (node.state() != v1::NODE_STATE_REMOVED) response.add_endpoints(node.address());
  }
  return call.rpc.Write(response);
}

struct ObjectMethod {
  absl::string_view name;
  absl::string_view s3_method;
  absl::string_view s3_operation;
  absl::Status (*handler)(ObjectCall&);
};
constexpr ObjectMethod kObjectMethods[] = {
    {"Put", "PUT", "PutObject", HandlePut},
    {"Get", "GET", "GetObject", HandleGet},
    {"Stat", "HEAD", "HeadObject", HandleStat},
    {"List", "GET", "ListObjectsV2", HandleList},
    {"Delete", "DELETE", "DeleteObject", HandleDelete},
    {"CreateBucket", "PUT", "CreateBucket", HandleCreateBucket},
    {"ListEndpoints", "", "", HandleListEndpoints},
};

constexpr absl::string_view kCredentialErrors[] = {"InvalidAccessKeyId", "SignatureDoesNotMatch",
                                                   "RequestTimeTooSkewed", "InvalidToken",
                                                   "ExpiredToken"};

// An error travels in trailers, which clients limit to 8 KiB.
std::string KeyForError(const std::string& key) {
  constexpr size_t kShownBytesMax = 256;
  return PrintableKey(key.size() > kShownBytesMax ? key.substr(0, kShownBytesMax) + "..." : key);
}

// The code and reason by which a gRPC client knows an S3 error.
absl::Status RpcErrorOf(const s3::S3Error& error, const absl::Status& status) {
  const absl::string_view text = status.message();
  if (absl::c_linear_search(kCredentialErrors, error.name)) return absl::UnauthenticatedError(text);
  if (error.name == s3::kSlowDown.name) return MakeError(v1::REASON_OVERLOADED, text);
  if (error.name == s3::kQuotaExceeded.name) return MakeError(v1::REASON_NO_SPACE, text);
  if (absl::StartsWith(error.name, "BucketAlready")) return absl::AlreadyExistsError(text);
  if (error.name == s3::kOperationAborted.name) return absl::AbortedError(text);
  if (error.http_status == 409 || error.http_status == 501)
    return absl::FailedPreconditionError(text);
  return error.http_status == 400 ? InvalidArgument(text) : status;
}

}  // namespace

const google::protobuf::ServiceDescriptor& ObjectServiceDescriptor() {
  return *wire::PutRequest::descriptor()->file()->service(0);
}

absl::Status HandleObjectCall(client::Client& client, s3::Router& router, BlockingCall& rpc,
                              ObjectCallSummary& summary,
                              absl::FunctionRef<absl::Status()> await_turn) {
  const auto* const method = absl::c_find_if(
      kObjectMethods, [&](const ObjectMethod& one) { return one.name == rpc.method().name(); });
  CHECK(method != std::end(kObjectMethods)) << rpc.method().name();
  summary.method = method->s3_method;
  summary.operation = method->s3_operation;
  ObjectCall call(client, router, rpc, summary);
  absl::Status status = call.Authenticate();
  if (status.ok()) status = await_turn();
  if (status.ok()) status = method->handler(call);
  call.ticket.Finish(status.ok());
  if (ReasonOf(status) == v1::REASON_OBJECT_NOT_FOUND && !summary.key.empty()) {
    status = client::Annotate(status, KeyForError(summary.key) + ": ");
  }
  const s3::S3Error error = s3::ErrorOf(status);
  if (error.http_status == 500) return status;
  rpc.context().AddTrailingMetadata(kS3ErrorTrailer, error.name);
  absl::Status converted = RpcErrorOf(error, status);
  status.ForEachPayload([&](absl::string_view url, const absl::Cord& payload) {
    converted.SetPayload(url, payload);
  });
  return converted;
}

}  // namespace ballast::gateway_rpc
