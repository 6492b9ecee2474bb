// SPDX-License-Identifier: Apache-2.0
#include <algorithm>
#include <memory>
#include <optional>
#include <string>
#include <utility>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "client/object/object_lister.h"
#include "client/object/versions.h"
#include "common/base/crc32c.h"
#include "common/base/status_macros.h"
#include "common/types/error.h"
#include "common/types/limits.h"
#include "common/types/object_call_names.h"
#include "common/types/reserved_keys.h"
#include "gateway/rpc/metadata_rules.h"
#include "gateway/rpc/object_call.h"
#include "gateway/s3/api/encrypted_content.h"
#include "gateway/s3/api/permissions.h"
#include "gateway/s3/crypto/envelope.h"
#include "gateway/s3/http/uri_coding.h"
#include "gateway/s3/model/plain_attributes.h"
#include "gateway/s3/model/views.h"

// Get, Stat and List.

namespace ballast::gateway_rpc {
namespace {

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

}  // namespace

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

}  // namespace ballast::gateway_rpc
