// SPDX-License-Identifier: Apache-2.0
#include <atomic>
#include <deque>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "absl/base/thread_annotations.h"
#include "absl/synchronization/mutex.h"
#include "client/master/master_api.h"
#include "client/outcome.h"
#include "common/env/semaphore.h"

namespace ballast::client {
namespace {

using google::protobuf::Descriptor;
using google::protobuf::FieldDescriptor;
using google::protobuf::Message;
using Operation = v1::BatchRequest::Operation;
using Outcome = v1::BatchResponse::Outcome;

// Calls under way to one master before others begin to wait: one is being answered while the next
// one is read.
constexpr int kUnderWayMax = 2;
// But only one while batches have so many calls: two would be half as long, and cost the group twice the messages
// and syncs.
constexpr size_t kCrowd = 8;
// A longer Batch of the caller's own has nothing to gain.
constexpr int kOperationsMax = 16;
// Smaller writes gain more from sharing calls than they lose by waiting.
constexpr uint32_t kGatheredBeginBytesMax = 1 << 20;

// The field that holds messages of this type; null if there is none.
const FieldDescriptor* FieldOf(const Descriptor& holder, const Descriptor& type) {
  for (int i = 0; i < holder.field_count(); ++i) {
    if (holder.field(i)->message_type() == &type) {
      return holder.field(i);
    }
  }
  return nullptr;
}

// One call that waits. Shared, since its caller may leave while it is under way.
struct Waiting {
  enum class State {
    kQueued,
    kSends,  // its own thread sends it, and all that is queued
    kDone,
  };
  std::atomic<State> state = State::kQueued;  // what is answered is set before kDone
  v1::BatchRequest request;                   // moved away when it is sent
  absl::Status status;                        // of the whole batch that it went with
  v1::BatchResponse response;
  std::shared_ptr<void> turn;  // its share of the turn in which it was answered
  Semaphore woken;             // by another state, or by its cancellation
};

class GatheringMasterApi final : public MasterApi {
 public:
  explicit GatheringMasterApi(std::unique_ptr<MasterApi> one_by_one)
      : inner_(std::move(one_by_one)) {}

  absl::Status Run(const std::string& address, const CallContext& context,
                   const MethodCall& call) override {
    if (!CanGather(call.request)) {
      return inner_->Run(address, context, call);
    }
    Lane& lane = LaneTo(address);
    if (TryBegin(lane)) {
      const absl::Status status = inner_->Run(address, context, call);
      EndTurn(lane);
      return status;
    }
    const auto own = std::make_shared<Waiting>();
    AddOperations(call.request, own->request);
    if (!Await(lane, own, context)) {
      const bool cancelled = context.cancel != nullptr && context.cancel->cancelled();
      return cancelled
                 ? absl::CancelledError("cancelled")
                 : absl::DeadlineExceededError("earlier calls to this master have not completed");
    }
    if (own->state == Waiting::State::kSends) {
      SendAll(lane, own, address, context);
    }
    own->turn.reset();
    return Take(*own, address, context, call);
  }

 private:
  struct Lane {
    absl::Mutex mu;
    int under_way ABSL_GUARDED_BY(mu) = 0;
    int under_way_max ABSL_GUARDED_BY(mu) = kUnderWayMax;
    std::deque<std::shared_ptr<Waiting>> queue ABSL_GUARDED_BY(mu);
  };

  static bool CanGather(const Message& request) {
    const Descriptor* const type = request.GetDescriptor();
    // With a spare it needs no log entry, but would wait for those of the other calls.
    if (type == v1::BeginWriteRequest::descriptor()) {
      const auto& begin = static_cast<const v1::BeginWriteRequest&>(request);
      if (begin.accepts_spare() && begin.chunk_bytes() > kGatheredBeginBytesMax) return false;
      if (begin.preferred_size() > kOperationsMax) return false;  // a few would fill a batch
    }
    return type == v1::BatchRequest::descriptor()
               ? static_cast<const v1::BatchRequest&>(request).operations_size() <= kOperationsMax
               : FieldOf(*Operation::descriptor(), *type) != nullptr;
  }

  static void AddOperations(const Message& request, v1::BatchRequest& batch) {
    if (request.GetDescriptor() == v1::BatchRequest::descriptor()) {
      batch.CopyFrom(request);
      return;
    }
    Operation& operation = *batch.add_operations();
    operation.GetReflection()
        ->MutableMessage(&operation, FieldOf(*Operation::descriptor(), *request.GetDescriptor()))
        ->CopyFrom(request);
  }

  Lane& LaneTo(const std::string& address) {
    absl::MutexLock lock(&mu_);
    return lanes_[address];
  }

  static bool TryBegin(Lane& lane) {
    absl::MutexLock lock(&lane.mu);
    if (lane.under_way >= lane.under_way_max) {
      return false;
    }
    ++lane.under_way;
    return true;
  }

  // The call that has waited longest goes next, with all that it can take along.
  static void EndTurn(Lane& lane) {
    std::shared_ptr<Waiting> next;
    {
      absl::MutexLock lock(&lane.mu);
      if (lane.queue.empty() || lane.under_way > lane.under_way_max) {
        --lane.under_way;
        return;
      }
      // Out of the queue: the next turn to end must find another one.
      next = std::move(lane.queue.front());
      lane.queue.pop_front();
      next->state = Waiting::State::kSends;
    }
    next->woken.Post();
  }

  // Until it is done, or to be sent by this thread; false: the caller has no more time for it.
  static bool Await(Lane& lane, const std::shared_ptr<Waiting>& own, const CallContext& context) {
    {
      absl::MutexLock lock(&lane.mu);
      if (lane.under_way < lane.under_way_max) {
        ++lane.under_way;
        own->state = Waiting::State::kSends;
        return true;
      }
      lane.queue.push_back(own);
    }
    const Cancellation::Hook hook(context.cancel, [&] { own->woken.Post(); });
    own->woken.WaitFor(context.timeout);
    if (own->state == Waiting::State::kQueued) {
      absl::MutexLock lock(&lane.mu);
      std::erase(lane.queue, own);  // from now on it gets no turn
    }
    return own->state != Waiting::State::kQueued;
  }

  // Sends this thread's own call with what is queued.
  void SendAll(Lane& lane, const std::shared_ptr<Waiting>& own, const std::string& address,
               const CallContext& context) {
    std::vector<std::shared_ptr<Waiting>> parts;
    v1::BatchRequest request;
    {
      absl::MutexLock lock(&lane.mu);
      lane.queue.push_front(own);
      BatchSize size;
      while (!lane.queue.empty() && size.TryAddAll(lane.queue.front()->request)) {
        std::shared_ptr<Waiting>& part = parts.emplace_back(std::move(lane.queue.front()));
        lane.queue.pop_front();
        for (Operation& operation : *part->request.mutable_operations()) {
          *request.add_operations() = std::move(operation);
        }
      }
      lane.under_way_max = parts.size() >= kCrowd ? 1 : kUnderWayMax;
    }
    v1::BatchResponse response;
    absl::Status status =
        inner_->Call(address, CallContext{context.timeout, nullptr, context.leave_if_silent},
                     request, &response);
    if (status.ok() && response.outcomes_size() != request.operations_size()) {
      status = absl::InternalError("the master returned the wrong number of operation results");
    }
    // The turn ends when the last caller has woken: those who ask again at once then fill the next batch.
    const std::shared_ptr<Lane> turn(&lane, [](Lane* ended) { EndTurn(*ended); });
    int next = 0;
    for (const std::shared_ptr<Waiting>& part : parts) {
      part->status = status;
      for (int i = 0; status.ok() && i < part->request.operations_size(); ++i) {
        part->response.add_outcomes()->Swap(response.mutable_outcomes(next++));
      }
      part->turn = turn;
      part->state = Waiting::State::kDone;
      part->woken.Post();
    }
  }

  // The call's own answer out of the batch's.
  absl::Status Take(Waiting& own, const std::string& address, const CallContext& context,
                    const MethodCall& call) {
    if (absl::IsInvalidArgument(own.status)) {
      return inner_->Run(address, context, call);  // something is wrong with one of them
    }
    if (!own.status.ok()) {
      return own.status;
    }
    if (call.request.GetDescriptor() == v1::BatchRequest::descriptor()) {
      call.response->GetReflection()->Swap(call.response, &own.response);
      return absl::OkStatus();
    }
    Outcome& outcome = *own.response.mutable_outcomes(0);
    const absl::Status status = StatusOf(outcome);
    if (ReasonOf(status) == v1::REASON_OVERLOADED) {
      return inner_->Run(address, context, call);  // perhaps only the batch's answer was full
    }
    if (status.ok()) {
      Message* const reply = outcome.GetReflection()->MutableMessage(
          &outcome, FieldOf(*Outcome::descriptor(), *call.response->GetDescriptor()));
      call.response->GetReflection()->Swap(call.response, reply);
    }
    return status;
  }

  const std::unique_ptr<MasterApi> inner_;
  absl::Mutex mu_;
  std::map<std::string, Lane> lanes_ ABSL_GUARDED_BY(mu_);
};

}  // namespace

std::unique_ptr<MasterApi> MakeGatheringMasterApi(std::unique_ptr<MasterApi> one_by_one) {
  return std::make_unique<GatheringMasterApi>(std::move(one_by_one));
}

}  // namespace ballast::client
