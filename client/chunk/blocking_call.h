// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <grpcpp/client_context.h>
#include <grpcpp/completion_queue.h>
#include <grpcpp/generic/generic_stub.h>

#include <memory>
#include <optional>
#include <string>

#include "absl/strings/str_cat.h"
#include "absl/types/span.h"
#include "client/chunk/server_error.h"
#include "common/base/check.h"
#include "common/rpc/channel_pool.h"
#include "common/rpc/deadline.h"
#include "common/rpc/patience.h"
#include "common/rpc/peer_watch.h"
#include "common/rpc/status_bridge.h"

namespace ballast::client {

// One streaming call on the calling thread, which does the connection's work while it waits.
// Every operation is waited for at most `stall_timeout`; then the call is cancelled and all that
// follow fail. The same happens if one of the `watched` servers, which outlive it, falls silent.
class BlockingCall {
 public:
  BlockingCall(const std::shared_ptr<grpc::Channel>& channel, const char* method,
               absl::string_view cluster_id, absl::Duration timeout, absl::Duration stall_timeout,
               absl::Span<const std::string> watched)
      : stall_timeout_(AdaptedTimeout(stall_timeout)), watched_(watched), stub_(channel) {
    PrepareContext(context_, cluster_id, timeout);
    stream_ = stub_.PrepareCall(&context_, method, &queue_);
  }

  // A call that was not finished is cancelled.
  ~BlockingCall() {
    if (!finished_) {
      context_.TryCancel();
      Finish().IgnoreError();
    }
    queue_.Shutdown();
    void* tag = nullptr;
    bool ok = false;
    while (queue_.Next(&tag, &ok)) {
    }
  }

  // False: the call has ended or is unusable; Finish tells why.
  bool Start() {
    stream_->StartCall(this);
    return Wait();
  }
  bool Write(const grpc::ByteBuffer& message, bool last) {
    if (last) {
      stream_->WriteLast(message, grpc::WriteOptions(), this);
    } else {
      stream_->Write(message, this);
    }
    return Wait();
  }
  bool Read(grpc::ByteBuffer* message) {
    stream_->Read(message, this);
    return Wait();
  }
  // The call's end; once. Cancels nothing: without it, waits for the server's status.
  absl::Status Finish() {
    CHECK(!finished_);
    finished_ = true;
    grpc::Status status;
    stream_->Finish(&status, this);
    Wait();
    if (stalled_) {
      return absl::DeadlineExceededError(
          absl::StrCat("no progress for ", absl::FormatDuration(stall_timeout_)));
    }
    if (silent_.has_value() && !status.ok()) {
      return disk_stalled_ ? DiskStalled() : AsSilence(absl::DeadlineExceededError("no response"));
    }
    return FromGrpc(status);
  }
  // The position of the watched server that was silent, or whose disk has stalled.
  std::optional<size_t> silent() const { return silent_; }

 private:
  bool Wait() {
    const auto leave = [this](size_t position) {
      silent_ = position;
      context_.TryCancel();
    };
    const PeerWatch watch(watched_, leave, [this, &leave](size_t position) {
      disk_stalled_ = true;
      leave(position);
    });
    void* tag = nullptr;
    bool ok = false;
    const gpr_timespec patience = GrpcDeadline(stall_timeout_);
    switch (queue_.AsyncNext(&tag, &ok, patience)) {
      case grpc::CompletionQueue::GOT_EVENT:
        return ok;
      case grpc::CompletionQueue::TIMEOUT:
        stalled_ = true;
        context_.TryCancel();  // ends the operation that is awaited
        CHECK(queue_.Next(&tag, &ok));
        return false;
      case grpc::CompletionQueue::SHUTDOWN:
        break;
    }
    CHECK(false) << "a call's queue was shut down under it";
    return false;
  }

  const absl::Duration stall_timeout_;
  const absl::Span<const std::string> watched_;
  std::optional<size_t> silent_;  // written by another thread, but only during Wait
  bool disk_stalled_ = false;     // likewise
  grpc::ClientContext context_;
  grpc::CompletionQueue queue_;
  grpc::TemplatedGenericStub<grpc::ByteBuffer, grpc::ByteBuffer> stub_;
  std::unique_ptr<grpc::ClientAsyncReaderWriter<grpc::ByteBuffer, grpc::ByteBuffer>> stream_;
  bool stalled_ = false;
  bool finished_ = false;
};

}  // namespace ballast::client
