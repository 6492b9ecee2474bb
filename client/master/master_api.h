// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstddef>
#include <memory>
#include <string>

#include "absl/status/status.h"
#include "absl/time/time.h"
#include "client/public/cancellation.h"
#include "common/base/byte_units.h"
#include "common/types/limits.h"
#include "common/types/rpc_method.h"
#include "protos/master_service.pb.h"

namespace ballast::client {

struct CallContext {
  absl::Duration timeout = absl::Seconds(5);
  Cancellation* cancel = nullptr;  // ends the call with CANCELLED
  bool leave_if_silent = false;    // there is another member to ask (common/rpc/peers/peer_watch.h)
};

// A call of the service Master: FooRequest and FooResponse are those of its method Foo.
template <typename Request, typename Response>
MethodCall MasterCall(const Request& request, Response* response) {
  return MakeCall<v1::GetObjectRequest>(request, response);
}

// One try of one metadata call to one master: the seam between the client's logic and gRPC. Which
// call it is follows from the request's type; master_service.proto says what each does. Run also takes a
// call to one shard controller (MakeCall).
//
// Concurrency: thread-safe; a call blocks its thread until the answer or the deadline.
// Failure: the server's status with its ErrorDetail, or the transport's. The response is then
// unspecified.
class MasterApi {
 public:
  virtual ~MasterApi() = default;

  template <typename Request, typename Response>
  absl::Status Call(const std::string& address, const CallContext& context, const Request& request,
                    Response* response) {
    return Run(address, context, MasterCall(request, response));
  }
  virtual absl::Status Run(const std::string& address, const CallContext& context,
                           const MethodCall& call) = 0;
};

// What the operations of one Batch take so far, against the limits of BatchRequest.
class BatchSize {
 public:
  // Takes the operation in if it fits; one that fits nowhere is taken by an empty batch, and refused
  // by the master.
  bool TryAdd(const v1::BatchRequest::Operation& operation) {
    const size_t bytes = operation.ByteSizeLong() + 16;
    const size_t handles = operation.begin_write().chunk_count();
    const size_t placements =
        (operation.begin_write().no_placement() ? 0 : handles) +
        (operation.begin_write().with_stripes() ? handles * kStripePlacementWeight : 0);
    if (count_ > 0 &&
        (count_ == kBatchOperationsMax || bytes_ + bytes > kBytesMax ||
         handles_ + handles > kBatchHandlesMax || placements_ + placements > kBatchPlacementsMax)) {
      return false;
    }
    ++count_;
    bytes_ += bytes;
    handles_ += handles;
    placements_ += placements;
    return true;
  }

  // All or none of them.
  bool TryAddAll(const v1::BatchRequest& batch) {
    BatchSize with = *this;
    for (const auto& operation : batch.operations()) {
      if (!with.TryAdd(operation)) {
        return false;
      }
    }
    *this = with;
    return true;
  }

 private:
  // Below the log's limit of one entry with room for its framing.
  static constexpr size_t kBytesMax = kLogEntryBytesMax - KiB(64);

  size_t count_ = 0;
  size_t bytes_ = 0;
  size_t handles_ = 0;
  size_t placements_ = 0;
};

// Small calls of many threads that come at the same time, sent together: while a few calls are on their
// way to a master, further ones that a Batch can carry wait for one of these to end, and then all go as one
// Batch. Nothing waits for others to come: a thread alone calls as without this.
//
// Guarantees: every call has the outcome that it would have had alone; a call that is refused because of
// others in its batch goes once more, alone. Concurrency and failure: as MasterApi. The thread of the call
// that was waiting for longest sends the batch, and learns of its own cancellation only when it is back.
std::unique_ptr<MasterApi> MakeGatheringMasterApi(std::unique_ptr<MasterApi> one_by_one);

}  // namespace ballast::client
