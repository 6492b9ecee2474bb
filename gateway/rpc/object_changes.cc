// SPDX-License-Identifier: Apache-2.0
#include <optional>
#include <string>
#include <utility>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "client/object/versions.h"
#include "common/base/crc32c.h"
#include "common/base/status_macros.h"
#include "common/types/error.h"
#include "common/types/limits.h"
#include "common/types/object_call_names.h"
#include "gateway/rpc/metadata_rules.h"
#include "gateway/rpc/object_call.h"
#include "gateway/s3/api/handlers.h"
#include "gateway/s3/api/notifications.h"
#include "gateway/s3/api/object_writes.h"
#include "gateway/s3/api/permissions.h"
#include "gateway/s3/api/put.h"
#include "gateway/s3/model/bucket_name.h"
#include "gateway/s3/model/errors.h"

// Put, Delete and CreateBucket.

namespace ballast::gateway_rpc {
namespace {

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

}  // namespace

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

}  // namespace ballast::gateway_rpc
