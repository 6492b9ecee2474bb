// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "absl/container/flat_hash_set.h"
#include "absl/status/statusor.h"
#include "absl/synchronization/mutex.h"
#include "absl/time/time.h"
#include "common/base/byte_units.h"
#include "common/base/steady_time.h"
#include "common/env/clock.h"
#include "common/env/steady_condition.h"
#include "gateway/cluster_backend.h"
#include "gateway/protocol/request.h"

namespace ballast::gateway {

// Carries out one message after the other and writes their replies. Keeps what belongs to the
// session: the node's id and peers from `init`, and the number of the next reply.
//
// One thread. Handle blocks as long as the cluster takes. Failures of the cluster become replies of
// type "error"; nothing else can fail.
class Dispatcher {
 public:
  // Returns the cluster when it is needed; may wait. An error: there is none.
  using BackendSource = std::function<absl::StatusOr<ClusterBackend*>()>;

  // `clock` must outlive it.
  Dispatcher(BackendSource backend, Clock& clock);

  // The reply, a line. `read_at`: when the message was read.
  std::string Handle(const Message& message, SteadyTime read_at);

 private:
  std::string Reply(const Message& message, absl::string_view type, ReplyFields fields);
  std::string ErrorReply(const Message& message, ErrorCode code, absl::string_view text);

  const BackendSource backend_;
  Clock& clock_;
  std::string node_id_;
  absl::flat_hash_set<std::string> peers_;  // init's node_ids
  uint64_t next_reply_ = 0;
};

// Whether carrying it out may need the cluster, and so take long.
bool NeedsCluster(const Request& request);

// The error code of a request that failed with `status`. Codes 0 and 13 leave open whether it
// happened, the others say that it did not.
ErrorCode ErrorCodeOf(const absl::Status& status, const Request& request);

struct QueueLimits {
  // Bytes of text of the waiting messages and the current one. A single message of any size fits,
  // but alone.
  size_t bytes_max = MiB(4);
  size_t count_max = 20000;
  // When the current message counts as slow.
  absl::Duration slow_after = absl::Milliseconds(500);
};

struct QueuedMessage {
  Message message;
  SteadyTime read_at;
  size_t bytes = 0;  // of its text
};

// The messages that were read and wait for their turn, in order and bounded. One thread reads and
// puts them in, another one takes them out and works on one at a time.
//
// While the current message is slow, the masters must know that the servers are alive whose
// heartbeats wait behind it: TakeDelayedServers names them, once for each heartbeat. Not if it is
// quick, so that messages before a heartbeat see nothing of it.
//
// Thread-safe; blocks only where it says so. Takes times as arguments.
class MessageQueue {
 public:
  explicit MessageQueue(const QueueLimits& limits = {}) : limits_(limits) {}

  // --- the thread that reads ---------------------------------------------------------------------
  // Waits until `bytes` more fit. False: they still do not after `timeout`.
  bool WaitForRoom(size_t bytes, absl::Duration timeout) const;
  // After WaitForRoom. Drops the message if the queue is stopped.
  void Put(QueuedMessage message);
  // No more messages will come; those in the queue are still handled.
  void Close();
  std::vector<std::string> TakeDelayedServers(SteadyTime now);
  // No message waits, and there is no current one.
  bool IsIdle() const;

  // --- the thread that handles messages ----------------------------------------------------------
  // Waits for the next message, which becomes the current one. Null: closed and empty, or stopped.
  std::optional<QueuedMessage> Take();
  // Work on the current message begins, and has ended.
  void Begin(SteadyTime now);
  void Done();
  bool HasWaiting() const;

  // --- any thread --------------------------------------------------------------------------------
  // Drops what waits; Take returns null from now on.
  void Stop();

 private:
  bool Fits(size_t bytes) const ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);

  const QueueLimits limits_;
  mutable absl::Mutex mutex_;
  mutable SteadyCondition room_;  // there is more of it, or stopped_ is set
  std::deque<QueuedMessage> waiting_ ABSL_GUARDED_BY(mutex_);
  // So many of waiting_, from the front, TakeDelayedServers has looked at.
  size_t checked_ ABSL_GUARDED_BY(mutex_) = 0;
  size_t bytes_ ABSL_GUARDED_BY(mutex_) = 0;  // of waiting_ and the current message
  bool has_current_ ABSL_GUARDED_BY(mutex_) = false;
  size_t current_bytes_ ABSL_GUARDED_BY(mutex_) = 0;
  std::optional<SteadyTime> begun_at_ ABSL_GUARDED_BY(mutex_);
  bool closed_ ABSL_GUARDED_BY(mutex_) = false;
  bool stopped_ ABSL_GUARDED_BY(mutex_) = false;
};

}  // namespace ballast::gateway
