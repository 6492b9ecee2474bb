// SPDX-License-Identifier: Apache-2.0
#include "admin/objects/blocking_service.h"

#include <google/protobuf/io/coded_stream.h>
#include <google/protobuf/io/zero_copy_stream_impl_lite.h>
#include <google/protobuf/wire_format_lite.h>
#include <grpcpp/impl/codegen/proto_utils.h>
#include <grpcpp/impl/codegen/server_callback_handlers.h>

#include <array>
#include <atomic>
#include <utility>

#include "absl/strings/str_cat.h"
#include "admin/contract.h"
#include "admin/message_json.h"
#include "admin/service.h"
#include "catalog/protocol/s3_error.h"
#include "common/base/byte_units.h"
#include "common/base/status_macros.h"
#include "common/base/steady_time.h"
#include "common/env/clock.h"
#include "common/env/optional_thread.h"
#include "common/rpc/status_bridge.h"
#include "common/types/error.h"
#include "protos/errors.pb.h"

namespace ballast::gateway_rpc {
namespace {

constexpr absl::Duration kCallerSilenceMax = absl::Minutes(10);
constexpr absl::Duration kStopPoll = absl::Milliseconds(100);

using Bytes = grpc::ByteBuffer;
using Traits = grpc::SerializationTraits<google::protobuf::Message>;

grpc::Slice SliceOf(std::string bytes) {
  if (bytes.empty()) return {};
  auto* const owner = new std::string(std::move(bytes));
  return {owner->data(), owner->size(),
          [](void* string) { delete static_cast<std::string*>(string); }, owner};
}

// Takes one from `left` for each field, also of embedded messages. False if there are more, or the
// encoding is invalid.
bool CountFields(google::protobuf::io::CodedInputStream& in,
                 const google::protobuf::Descriptor& type, size_t& left) {
  using Wire = google::protobuf::internal::WireFormatLite;
  while (const uint32_t tag = in.ReadTag()) {
    const Wire::WireType wire_type = Wire::GetTagWireType(tag);
    if (left == 0 || wire_type == Wire::WIRETYPE_START_GROUP) return false;
    --left;
    const auto* const field = type.FindFieldByNumber(Wire::GetTagFieldNumber(tag));
    if (field == nullptr || field->message_type() == nullptr ||
        wire_type != Wire::WIRETYPE_LENGTH_DELIMITED) {
      if (!Wire::SkipField(&in, tag)) return false;
      continue;
    }
    int length = 0;
    if (!in.ReadVarintSizeAsInt(&length)) return false;
    const auto [limit, depth_left] = in.IncrementRecursionDepthAndPushLimit(length);
    if (depth_left < 0 || !CountFields(in, *field->message_type(), left) ||
        !in.DecrementRecursionDepthAndPopLimit(limit)) {
      return false;
    }
  }
  return true;
}

// Two bytes on the wire can become a message of hundreds.
bool HasTooManyFields(Bytes& bytes, const google::protobuf::Descriptor& type) {
  size_t left = admin::kRequestValuesMax;
  if (bytes.Length() <= 2 * left) return false;
  grpc::ProtoBufferReader reader(&bytes);
  google::protobuf::io::CodedInputStream in(&reader);
  return !CountFields(in, type, left);
}

}  // namespace

absl::Status BlockingCall::ReadOnly(google::protobuf::Message& message, size_t bytes_max) {
  ASSIGN_OR_RETURN(const bool received, Read(message, bytes_max, nullptr));
  return received ? absl::OkStatus() : InvalidArgument("the call has no request");
}

std::string BlockingCall::Header(const char* name) {
  const auto& metadata = context().client_metadata();
  const auto found = metadata.find(name);
  return found == metadata.end() ? "" : std::string(found->second.data(), found->second.size());
}

// Every kind of method looks like a bidirectional stream on the wire. Deletes itself after Finish.
class BlockingService::Reactor final : public grpc::ServerBidiReactor<Bytes, Bytes>,
                                       public BlockingCall {
 public:
  Reactor(const google::protobuf::MethodDescriptor& method, grpc::CallbackServerContext& context)
      : method_(method), context_(context) {}

  const google::protobuf::MethodDescriptor& method() const override { return method_; }
  grpc::CallbackServerContext& context() override { return context_; }
  client::Cancellation& cancel() override { return cancel_; }

  absl::StatusOr<bool> Read(google::protobuf::Message& message, size_t bytes_max,
                            const client::Cancellation* stop) override {
    if (!std::exchange(read_started_, true)) BeginRead();
    RETURN_IF_ERROR(AwaitCleared(reading_, stop));
    if (at_end_) return false;
    Bytes bytes;
    bytes.Swap(&received_);
    read_started_ = method_.client_streaming();
    if (read_started_) BeginRead();  // the next message arrives while this one is handled
    if (bytes.Length() > bytes_max)
      return InvalidArgument(absl::StrCat("the request is larger than ", FormatBytes(bytes_max)));
    if (HasTooManyFields(bytes, *message.GetDescriptor())) {
      return InvalidArgument(absl::StrCat("the request is not a valid ", message.GetTypeName(),
                                          " of at most ", admin::kRequestValuesMax, " values"));
    }
    if (!Traits::Deserialize(&bytes, &message).ok())
      return InvalidArgument(absl::StrCat("the request is not a valid ", message.GetTypeName()));
    RETURN_IF_ERROR(admin::CheckKnownFields(message));
    return true;
  }

  absl::Status WriteWithData(const google::protobuf::Message& message, int data_field,
                             std::string data) override {
    constexpr uint32_t kLengthDelimited = 2;
    std::string head = message.SerializeAsString();
    if (!data.empty()) {
      google::protobuf::io::StringOutputStream stream(&head);
      google::protobuf::io::CodedOutputStream out(&stream);
      out.WriteTag(static_cast<uint32_t>(data_field) << 3 | kLengthDelimited);
      out.WriteVarint64(data.size());
    }
    const std::array<grpc::Slice, 2> slices = {SliceOf(std::move(head)), SliceOf(std::move(data))};
    Bytes bytes(slices.data(), slices.size());
    RETURN_IF_ERROR(AwaitCleared(writing_, nullptr));
    if (write_failed_) return absl::CancelledError("the caller has left");
    unsent_.Swap(&bytes);
    writing_ = true;
    StartWrite(&unsent_);
    return absl::OkStatus();
  }

  // Makes sure that no write is in flight, as Finish requires.
  void Flush() {
    if (AwaitCleared(writing_, nullptr).ok()) return;
    context_.TryCancel();
    const absl::MutexLock lock(&mu_);
    changed_.WaitFor(mu_, absl::InfiniteDuration(), [this] { return !writing_; });
  }

  void OnReadDone(bool ok) override {
    at_end_ = !ok;
    Clear(reading_);
  }
  void OnWriteDone(bool ok) override {
    write_failed_ = !ok;
    Clear(writing_);
  }
  void OnCancel() override { cancel_.Cancel(); }
  void OnDone() override { delete this; }

 private:
  void BeginRead() {
    reading_ = true;
    StartRead(&received_);
  }

  void Clear(std::atomic<bool>& flag) {
    const absl::MutexLock lock(&mu_);
    flag = false;
    changed_.NotifyAll();
  }

  absl::Status AwaitCleared(const std::atomic<bool>& flag, const client::Cancellation* stop) {
    const SteadyTime deadline = RealClock().SteadyNow() + kCallerSilenceMax;
    while (true) {
      {
        const absl::MutexLock lock(&mu_);
        if (changed_.WaitFor(mu_, kStopPoll, [&flag] { return !flag; })) return absl::OkStatus();
      }
      if (cancel_.cancelled() || (stop != nullptr && stop->cancelled()))
        return absl::CancelledError("cancelled");
      if (RealClock().SteadyNow() > deadline)
        return absl::DeadlineExceededError("the caller has been silent for too long");
    }
  }

  const google::protobuf::MethodDescriptor& method_;
  grpc::CallbackServerContext& context_;
  client::Cancellation cancel_;
  absl::Mutex mu_;
  SteadyCondition changed_;  // `reading_` or `writing_` was cleared
  // Each flag, while it is set, gives the fields below it to gRPC.
  std::atomic<bool> reading_ = false;
  Bytes received_;
  bool at_end_ = false;
  std::atomic<bool> writing_ = false;
  Bytes unsent_;
  bool write_failed_ = false;
  bool read_started_ = false;  // of the reader
};

BlockingService::BlockingService(const google::protobuf::ServiceDescriptor& descriptor,
                                 size_t calls_max)
    : calls_max_(calls_max) {
  // As the code that protoc generates for raw callback methods does.
  for (int i = 0; i < descriptor.method_count(); ++i) {
    const google::protobuf::MethodDescriptor& method = *descriptor.method(i);
    const std::string& path =
        paths_.emplace_back(absl::StrCat("/", descriptor.full_name(), "/", method.name()));
    AddMethod(new grpc::internal::RpcServiceMethod(
        path.c_str(), grpc::internal::RpcMethod::BIDI_STREAMING, nullptr));
    MarkMethodRawCallback(i, new grpc::internal::CallbackBidiHandler<Bytes, Bytes>(
                                 [this, &method](grpc::CallbackServerContext* context) {
                                   return Begin(method, *context);
                                 }));
  }
}

BlockingService::Reactor* BlockingService::Begin(const google::protobuf::MethodDescriptor& method,
                                                 grpc::CallbackServerContext& context) {
  auto* const reactor = new Reactor(method, context);
  Handler handler;
  absl::Status refusal;
  {
    const absl::MutexLock lock(&mu_);
    handler = handler_;
    if (handler == nullptr) {
      refusal = NotReadyError("the server is starting or stopping", kStopPoll);
    } else if (running_.size() >= calls_max_) {
      refusal = MakeError(v1::REASON_OVERLOADED, "too many calls are running; retry later");
    } else {
      running_.insert(reactor);
    }
  }
  if (!refusal.ok()) {
    reactor->Finish(ToGrpc(refusal));
    return reactor;
  }
  const auto end = [this, reactor](absl::Status status) {
    if (absl::IsCancelled(status)) {
      status =
          absl::UnavailableError("the server is stopping");  // a caller who cancelled never sees it
    } else if (absl::IsUnauthenticated(status) && s3::ErrorOf(status).http_status == 500) {
      // Only an S3 error is about the caller's credentials.
      status = admin::BlameServer(status);
    } else {
      reactor->context().AddTrailingMetadata(admin::kServedTrailer, "1");
    }
    reactor->Flush();
    {
      const absl::MutexLock lock(&mu_);
      running_.erase(reactor);
      ended_.NotifyAll();
    }
    reactor->Finish(ToGrpc(status));
  };
  if (!TryStartDetached([end, reactor, handler = std::move(handler)] { end(handler(*reactor)); })) {
    end(MakeError(v1::REASON_OVERLOADED, "the server cannot start a thread; retry later"));
  }
  return reactor;
}

void BlockingService::Start(Handler handler) {
  const absl::MutexLock lock(&mu_);
  handler_ = std::move(handler);
}

bool BlockingService::StopAccepting() {
  const absl::MutexLock lock(&mu_);
  handler_ = nullptr;
  return true;
}

size_t BlockingService::CountInFlight() {
  const absl::MutexLock lock(&mu_);
  return running_.size();
}

void BlockingService::Stop(absl::Duration grace) {
  const absl::MutexLock lock(&mu_);
  handler_ = nullptr;
  if (ended_.WaitFor(mu_, grace, [this]() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_) { return IsIdle(); }))
    return;
  for (Reactor* const reactor : running_) reactor->cancel().Cancel();
  mu_.Await(absl::Condition(this, &BlockingService::IsIdle));
}

}  // namespace ballast::gateway_rpc
