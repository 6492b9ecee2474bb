// SPDX-License-Identifier: Apache-2.0
#include "services/master/migrations/event_queues.h"

#include <utility>

#include "common/base/check.h"
#include "common/types/objects/events.h"

namespace ballast::master {

namespace mlog = v1::master_log;

const EventQueues::Queue* EventQueues::Find(absl::string_view target) const {
  const auto it = queues_.find(target);
  return it == queues_.end() ? nullptr : &it->second;
}

void EventQueues::Add(const mlog::QueuedEvent& event) {
  Queue& queue = queues_[event.target()];
  std::string bytes = event.SerializeAsString();
  queue.bytes += bytes.size();
  queue.events.emplace_hint(queue.events.end(), event.sequence(), std::move(bytes));
}

void EventQueues::Acknowledge(const mlog::AcknowledgeEvents& op) {
  const auto it = queues_.find(op.target());
  if (it == queues_.end()) return;
  Queue& queue = it->second;
  for (const uint64_t sequence : op.sequences()) {
    if (const auto event = queue.events.extract(sequence)) queue.bytes -= event.mapped().size();
  }
  if (queue.events.empty() || op.discard_all()) queues_.erase(it);
}

mlog::QueuedEvent EventQueues::TakeNewest() {
  mlog::QueuedEvent event = Parse(queues_.begin()->second.events.rbegin()->second);
  mlog::AcknowledgeEvents removal;
  removal.set_target(event.target());
  removal.add_sequences(event.sequence());
  Acknowledge(removal);
  return event;
}

bool EventQueues::Import(const mlog::QueuedEvent& event, uint64_t last_sequence) {
  if (!IsEventTargetName(event.target()) || event.sequence() == 0 ||
      event.sequence() > last_sequence || event.type() == mlog::EVENT_TYPE_UNSPECIFIED ||
      !mlog::EventType_IsValid(event.type())) {
    return false;
  }
  if (!queues_.empty()) {
    const auto& [target, queue] = *queues_.rbegin();
    const bool follows = event.target() == target
                             ? !queue.full() && event.sequence() > queue.events.rbegin()->first
                             : event.target() > target && queues_.size() < kQueuesMax;
    if (!follows) return false;
  }
  Add(event);
  return true;
}

mlog::QueuedEvent EventQueues::Parse(const std::string& bytes) {
  mlog::QueuedEvent event;
  CHECK(event.ParseFromString(bytes));
  return event;
}

}  // namespace ballast::master
