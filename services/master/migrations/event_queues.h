// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <string>

#include "absl/strings/string_view.h"
#include "protos/internal/master_log.pb.h"

namespace ballast::master {

// The undelivered events of one shard as logs and images below level 12 have them: in memory, in a queue for
// each target. They are delivered once kStoredEvents has moved them.
//
// Invariant: no queue is empty. Concurrency: none.
class EventQueues {
 public:
  // Part of what the log means: never to be changed.
  static constexpr size_t kQueueBytesMax = size_t{256} << 10;
  static constexpr size_t kQueuesMax = 64;

  struct Queue {
    std::map<uint64_t, std::string> events;  // serialized QueuedEvent, by sequence
    size_t bytes = 0;                        // of those

    // The event that fills a queue may exceed the limit.
    bool full() const { return bytes >= kQueueBytesMax; }
  };
  using ByTarget = std::map<std::string, Queue, std::less<>>;

  const ByTarget& queues() const { return queues_; }
  // Null if it is empty.
  const Queue* Find(absl::string_view target) const;

  // Requires: its sequence is the highest in its queue.
  void Add(const v1::master_log::QueuedEvent& event);
  void Acknowledge(const v1::master_log::AcknowledgeEvents& op);
  // Removes the newest event of some queue. Requires: there is one.
  v1::master_log::QueuedEvent TakeNewest();
  // False if the event is invalid, out of order or over a limit.
  bool Import(const v1::master_log::QueuedEvent& event, uint64_t last_sequence);

  // Requires: the bytes are those of a Queue.
  static v1::master_log::QueuedEvent Parse(const std::string& bytes);

 private:
  ByTarget queues_;
};

}  // namespace ballast::master
