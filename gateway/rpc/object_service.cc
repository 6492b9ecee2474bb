// SPDX-License-Identifier: Apache-2.0
#include "gateway/rpc/object_service.h"

#include <optional>
#include <string>
#include <utility>
#include "absl/algorithm/container.h"
#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/string_view.h"
#include "absl/time/time.h"
#include "client/master/metadata_client.h"
#include "client/object/object_lister.h"
#include "client/public/cancellation.h"
#include "client/public/operations.h"
#include "client/public/sink.h"
#include "common/base/byte_units.h"
#include "common/base/check.h"
#include "common/base/crc32c.h"
#include "common/base/status_macros.h"
#include "common/rpc/shardctl_client.h"
#include "common/types/encryption_names.h"
#include "common/types/error.h"
#include "common/types/limits.h"
#include "common/types/reserved_keys.h"
#include "protos/cluster_service.pb.h"
#include "protos/common.pb.h"
#include "protos/errors.pb.h"
#include "protos/master_service.pb.h"
#include "protos/object_service.pb.h"

namespace ballast::gateway_rpc {
namespace {

namespace wire = v1::objects;

constexpr size_t kPieceBytes = MiB(1);
constexpr uint32_t kPageEntriesMax = 1000;
constexpr absl::Duration kListNodesTimeout = absl::Seconds(2);

// The client here has a node's rights, which no caller gets through this service.
absl::Status CheckNotReserved(const std::string& key) {
  return IsReservedKey(key) ? absl::PermissionDeniedError(absl::StrCat(
                                  "keys below ", kReservedPrefix, " are the store's own"))
                            : absl::OkStatus();
}

wire::Object ObjectMessage(const v1::ObjectInfo& info) {
  wire::Object object;
  object.set_key(info.key());
  object.set_generation(info.generation());
  object.set_size_bytes(info.size_bytes());
  object.set_crc32c(info.crc32c());
  object.set_modified_unix_ms(info.modified_unix_ms());
  for (const v1::UserMetadata& entry : info.metadata()) {
    wire::Metadata& out = *object.add_metadata();
    out.set_name(entry.name());
    out.set_value(entry.value());
  }
  return object;
}

// The content of a Put. It withholds its last bytes until the stream has been verified to its end.
class RequestSource final : public client::Source {
 public:
  RequestSource(BlockingCall& call, wire::PutRequest first)
      : call_(call), message_(std::move(first)) {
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
      const size_t piece = unread_.copy(out + copied, bytes - copied);
      unread_.remove_prefix(piece);
      copied += piece;
      RETURN_IF_ERROR(Refill(&stop));
    }
    return copied;
  }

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
  wire::PutRequest message_;
  absl::string_view unread_;  // of message_
  std::optional<uint64_t> size_;
  uint64_t received_ = 0;
  Crc32c crc_;
  std::optional<uint32_t> expected_crc_;
};

absl::Status HandlePut(client::Client& client, BlockingCall& call, ObjectCallSummary& summary) {
  summary.method = "PUT";
  summary.operation = "PutObject";
  wire::PutRequest first;
  RETURN_IF_ERROR(call.ReadOnly(first, kMessageBytesMax));
  const std::string key = first.key();
  summary.key = key;
  RETURN_IF_ERROR(CheckNotReserved(key));
  client::PutOptions put;
  put.replicas = first.replicas();
  put.cancel = &call.cancel();
  if (first.has_if_generation_match()) put.if_generation_match = first.if_generation_match();
  for (const wire::Metadata& entry : first.metadata())
    put.metadata.emplace_back(entry.name(), entry.value());
  RequestSource source(call, std::move(first));
  RETURN_IF_ERROR(source.Begin());
  ASSIGN_OR_RETURN(const client::PutResult stored, client.Put(key, source, put));
  summary.received_bytes = stored.size_bytes;
  wire::PutResponse response;
  response.set_generation(stored.generation);
  response.set_size_bytes(stored.size_bytes);
  response.set_crc32c(stored.crc32c.value);
  return call.Write(response);
}

absl::Status CheckReadable(const wire::GetRequest& request, const v1::ObjectInfo& object) {
  if (request.has_if_generation_match() && request.if_generation_match() != object.generation()) {
    return MakeError(v1::REASON_GENERATION_MISMATCH,
                     absl::StrCat("the object has generation ", object.generation()));
  }
  const auto marks_encryption = [](const v1::UserMetadata& entry) {
    return entry.name() == kEncryptionEntry;
  };
  return absl::c_any_of(object.metadata(), marks_encryption)
             ? absl::FailedPreconditionError("the object is encrypted; read it through S3")
             : absl::OkStatus();
}

absl::Status HandleGet(client::Client& client, BlockingCall& call, ObjectCallSummary& summary) {
  summary.method = "GET";
  summary.operation = "GetObject";
  wire::GetRequest request;
  RETURN_IF_ERROR(call.ReadOnly(request, kMessageBytesMax));
  summary.key = request.key();
  RETURN_IF_ERROR(CheckNotReserved(request.key()));
  wire::GetResponse response;
  client::GetOptions get;
  get.offset_bytes = request.offset_bytes();
  get.cancel = &call.cancel();
  get.choose_range = [&](const v1::ObjectInfo& object) -> absl::StatusOr<client::ByteRange> {
    RETURN_IF_ERROR(CheckReadable(request, object));
    *response.mutable_object() = ObjectMessage(object);
    client::ByteRange range{request.offset_bytes(), std::nullopt};
    if (request.has_length_bytes()) range.length_bytes = request.length_bytes();
    return range;
  };
  std::string data;
  const auto flush = [&] {
    summary.sent_bytes += data.size();
    absl::Status sent =
        call.WriteWithData(response, wire::GetResponse::kDataFieldNumber, std::exchange(data, {}));
    response.Clear();
    return sent;
  };
  const auto sink = client::MakeCallbackSink([&](absl::string_view bytes) {
    while (!bytes.empty()) {
      const absl::string_view piece = bytes.substr(0, kPieceBytes - data.size());
      if (data.empty() && (summary.sent_bytes > 0 || response.object().size_bytes() > kPieceBytes))
        data.reserve(kPieceBytes);
      data.append(piece.data(), piece.size());
      bytes.remove_prefix(piece.size());
      if (data.size() == kPieceBytes) RETURN_IF_ERROR(flush());
    }
    return absl::OkStatus();
  });
  RETURN_IF_ERROR(client.Get(request.key(), *sink, get).status());
  return response.has_object() || !data.empty() ? flush() : absl::OkStatus();
}

absl::Status HandleStat(client::Client& client, BlockingCall& call, ObjectCallSummary& summary) {
  summary.method = "HEAD";
  summary.operation = "HeadObject";
  wire::StatRequest request;
  RETURN_IF_ERROR(call.ReadOnly(request, kMessageBytesMax));
  summary.key = request.key();
  RETURN_IF_ERROR(CheckNotReserved(request.key()));
  ASSIGN_OR_RETURN(const v1::ObjectInfo object, client.Stat(request.key(), &call.cancel()));
  return call.Write(ObjectMessage(object));
}

absl::Status HandleList(client::Client& client, BlockingCall& call, ObjectCallSummary& summary) {
  summary.method = "GET";
  summary.operation = "ListObjectsV2";
  wire::ListRequest request;
  RETURN_IF_ERROR(call.ReadOnly(request, kMessageBytesMax));
  summary.key = request.prefix();
  RETURN_IF_ERROR(CheckNotReserved(request.prefix()));
  if (request.limit() > kPageEntriesMax) return InvalidArgument("'limit' must be at most 1000");
  const size_t limit = request.limit() == 0 ? kPageEntriesMax : request.limit();
  client::ObjectLister lister = client.Lister({.prefix = request.prefix(),
                                               .start_after = request.start_after(),
                                               .delimiter = request.delimiter(),
                                               .cancel = &call.cancel()});
  wire::ListResponse response;
  size_t entries = 0;
  size_t bytes = 0;
  std::string last;
  do {
    ASSIGN_OR_RETURN(const auto page, lister.Next(entries == 0 && !last.empty() ? kPageEntriesMax
                                                                                : limit - entries));
    for (const v1::ObjectInfo& entry : page) {
      if (entries == limit || bytes > kReplyBytesTarget) {
        response.set_next_start_after(last);
        return call.Write(response);
      }
      last = entry.key();
      if (IsReservedKey(entry.key())) continue;
      ++entries;
      bytes += entry.ByteSizeLong();
      if (entry.is_folder()) {
        response.add_prefixes(entry.key());
      } else {
        *response.add_objects() = ObjectMessage(entry);
      }
    }
    if (page.empty()) return call.Write(response);
  } while (entries < limit && lister.MayHaveMore());
  if (lister.MayHaveMore()) response.set_next_start_after(last);
  return call.Write(response);
}

absl::Status HandleDelete(client::Client& client, BlockingCall& call, ObjectCallSummary& summary) {
  summary.method = "DELETE";
  summary.operation = "DeleteObject";
  wire::DeleteRequest request;
  RETURN_IF_ERROR(call.ReadOnly(request, kMessageBytesMax));
  summary.key = request.key();
  RETURN_IF_ERROR(CheckNotReserved(request.key()));
  client::DeleteOptions options;
  options.cancel = &call.cancel();
  if (request.has_if_generation_match())
    options.if_generation_match = request.if_generation_match();
  ASSIGN_OR_RETURN(const uint64_t generation, client.Delete(request.key(), options));
  wire::DeleteResponse response;
  response.set_generation(generation);
  return call.Write(response);
}

absl::Status HandleListEndpoints(client::Client& client, BlockingCall& call) {
  wire::ListEndpointsRequest request;
  RETURN_IF_ERROR(call.ReadOnly(request, kMessageBytesMax));
  v1::ListNodesRequest list;
  list.set_stale_ok(true);
  ASSIGN_OR_RETURN(const auto cluster,
                   client.controller().Call<v1::ListNodesResponse>(list, kListNodesTimeout));
  wire::ListEndpointsResponse response;
  response.set_cluster_id(client.cluster().cluster_id());
  for (const v1::Node& node : cluster.nodes()) {
    if (node.state() != v1::NODE_STATE_REMOVED) response.add_endpoints(node.address());
  }
  return call.Write(response);
}

}  // namespace

const google::protobuf::ServiceDescriptor& ObjectServiceDescriptor() {
  return *wire::PutRequest::descriptor()->file()->service(0);
}

absl::Status HandleObjectCall(client::Client& client, BlockingCall& call,
                              ObjectCallSummary& summary) {
  const std::string name(call.method().name());
  if (name == "Put") return HandlePut(client, call, summary);
  if (name == "Get") return HandleGet(client, call, summary);
  if (name == "Stat") return HandleStat(client, call, summary);
  if (name == "List") return HandleList(client, call, summary);
  if (name == "Delete") return HandleDelete(client, call, summary);
  CHECK(name == "ListEndpoints") << name;
  return HandleListEndpoints(client, call);
}

}  // namespace ballast::gateway_rpc
