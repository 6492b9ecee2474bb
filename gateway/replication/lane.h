// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <array>
#include <atomic>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <list>
#include <memory>
#include <optional>
#include <thread>
#include <vector>

#include "absl/base/thread_annotations.h"
#include "absl/status/status.h"
#include "absl/synchronization/mutex.h"
#include "absl/time/time.h"
#include "client/public/cancellation.h"
#include "common/base/steady_time.h"
#include "common/env/steady_condition.h"
#include "common/types/ids.h"
#include "gateway/replication/core/fetch_cursors.h"
#include "gateway/replication/core/reservation.h"
#include "gateway/replication/key_sender.h"
#include "gateway/s3/model/buckets.h"
#include "gateway/s3/model/destinations.h"
#include "protos/replication.pb.h"

namespace ballast::replication {

// Delivers the pending keys that one master group has for one target. Its own thread fetches and acknowledges
// them in batches and renews the reservation, while other threads send them. Large keys and keys that have
// failed have threads of their own, so they delay no others.
//
// Guarantees: a key is sent under rules that were read after it was fetched, and by one thread at a time. No write
// is begun or continued unless the reservation was renewed in the last seconds.
class Lane {
 public:
  // Everything outlives the lane.
  struct Context {
    KeySender::Context sender;
    s3::Buckets& buckets;
    GroupId group;
    uint64_t caller;
    bool retries_at_once = false;  // the destination has changed since keys may have failed
  };

  Lane(const Context& context, const s3::Destination& destination, Binding binding);

  // Once. Returns when there has been nothing to do for a while, another endpoint has the reservation, the
  // destination has to be left alone, the settings have changed too much, or after Cancel.
  void Run();
  // From any thread.
  void Cancel();

 private:
  struct Task {
    v1::PendingKey key;
    std::shared_ptr<const Binding> binding;
  };
  // Of small or large keys, at their first attempt or a later one.
  struct Queue {
    std::deque<Task> tasks;
    size_t senders = 0;
  };
  struct Sender {
    std::thread thread;
    std::atomic<bool> done = false;
  };
  struct Finished {
    v1::PendingKey key;
    std::shared_ptr<const Binding> binding;  // that it was sent under
    std::optional<KeySender::Acknowledgement> acknowledgement;
  };

  // False if the lane has to end.
  bool Fetch(size_t limit);
  QueueLengths CountQueued();
  bool RefreshBinding();
  size_t FetchLimit(bool may_begin_keys);
  // Returns whether any key had finished.
  bool Acknowledge(client::Cancellation* cancel);
  void StartSenders();
  size_t SendersMax(size_t queue) const;
  void RunSender(size_t queue);
  absl::Status AwaitReservation();
  bool IsTargetRemoved();
  void End();

  const Context context_;
  const uint64_t destination_generation_;
  client::Cancellation cancel_;
  KeySender sender_;

  // Of the lane's own thread.
  std::shared_ptr<const Binding> binding_;
  Reservation reservation_;  // with the keys that are not yet acknowledged
  FetchCursors cursors_;
  std::list<Sender> senders_;
  SteadyTime refreshed_;
  std::optional<SteadyTime> fetched_keys_;

  absl::Mutex mu_;
  SteadyCondition progressed_;
  SteadyCondition reserved_;
  std::array<Queue, 4> queues_ ABSL_GUARDED_BY(mu_);
  std::vector<Finished> finished_ ABSL_GUARDED_BY(mu_);
  bool finished_large_ ABSL_GUARDED_BY(mu_) = false;  // such a key is worth a batch of its own
  SteadyTime writable_until_ ABSL_GUARDED_BY(mu_);
  std::atomic<bool> interrupted_ = false;  // a request may still be in flight
};

}  // namespace ballast::replication
