// SPDX-License-Identifier: Apache-2.0
#include "services/master/metadata/event_calls.h"

#include <algorithm>
#include <map>
#include <string>
#include <utility>

#include "common/base/byte_units.h"
#include "common/types/events.h"

namespace ballast::master {
namespace {

constexpr size_t kFetchedBytesMax = MiB(1);

}  // namespace

void FillEvent(ShardId shard, const mlog::QueuedEvent& queued, v1::Event& event) {
  event.set_shard(shard.value());
  event.set_sequence(queued.sequence());
  event.set_type(static_cast<v1::EventType>(queued.type()));
  event.set_subscription_id(queued.subscription_id());
  event.set_key(queued.key());
  event.set_unix_ms(queued.unix_ms());
  event.set_version_id(queued.version_id());
  event.set_generation(queued.generation());
  event.set_size_bytes(queued.size_bytes());
  event.set_crc32c(queued.crc32c());
  for (const mlog::QueuedEvent::Entry& entry : queued.metadata()) {
    v1::UserMetadata& copy = *event.add_metadata();
    copy.set_name(entry.name());
    copy.set_value(entry.value());
  }
  v1::EventOrigin& origin = *event.mutable_origin();
  origin.set_principal(queued.origin().principal());
  origin.set_source_address(queued.origin().source_address());
  origin.set_request_id(queued.origin().request_id());
}

void ReadEventBacklog(const MasterMachine& machine, v1::GetEventBacklogResponse& response) {
  std::map<std::string, v1::GetEventBacklogResponse::Backlog> backlogs;
  machine.ForEachShard([&](const Shard& shard) {
    if (!shard.serving()) return;
    for (const auto& [target, queue] : shard.events().queues()) {
      v1::GetEventBacklogResponse::Backlog& sum = backlogs[target];
      const uint64_t unix_ms = EventQueues::Parse(queue.events.begin()->second).unix_ms();
      sum.set_target(target);
      sum.set_oldest_unix_ms(sum.events() == 0 ? unix_ms : std::min(sum.oldest_unix_ms(), unix_ms));
      sum.set_events(sum.events() + queue.events.size());
      sum.set_full_shards(sum.full_shards() + (queue.full() ? 1 : 0));
    }
  });
  for (auto& [target, backlog] : backlogs) *response.add_backlogs() = std::move(backlog);
}

uint64_t CountHeldEvents(const MasterMachine& machine) {
  uint64_t events = 0;
  machine.ForEachShard([&](const Shard& shard) {
    for (const auto& [target, queue] : shard.events().queues()) events += queue.events.size();
  });
  return events;
}

void ReadEvents(const MasterMachine& machine, const std::string& target,
                v1::FetchEventsResponse& response) {
  std::vector<std::pair<ShardId, const EventQueues::Queue*>> queues;
  machine.ForEachShard([&](const Shard& shard) {
    const EventQueues::Queue* const queue = shard.events().Find(target);
    if (queue != nullptr && shard.serving() && queues.size() < kAcknowledgedEventsMax) {
      queues.emplace_back(shard.id(), queue);
    }
  });
  size_t total_bytes = 0;
  for (const auto& [shard, queue] : queues) {
    size_t count = 0;
    size_t bytes = 0;
    for (const auto& [sequence, stored] : queue->events) {
      FillEvent(shard, EventQueues::Parse(stored), *response.add_events());
      bytes += stored.size();
      if (++count >= kAcknowledgedEventsMax / queues.size() ||
          bytes >= kFetchedBytesMax / queues.size()) {
        break;
      }
    }
    if ((total_bytes += bytes) > 3 * kFetchedBytesMax) return;
  }
}

absl::Status CheckAcknowledgement(const v1::AcknowledgeEventsRequest& request) {
  if (!IsEventTargetName(request.target())) return InvalidArgument("target is not a valid name");
  const auto count = static_cast<size_t>(request.events_size());
  return count == 0 || count > kAcknowledgedEventsMax
             ? InvalidArgument("events: 1 to 1024 are needed")
             : absl::OkStatus();
}

std::vector<mlog::Command> PlanAcknowledgement(const MasterMachine& machine,
                                               const v1::AcknowledgeEventsRequest& request) {
  std::map<uint32_t, std::vector<uint64_t>> by_shard;
  for (const auto& id : request.events()) by_shard[id.shard()].push_back(id.sequence());
  std::vector<mlog::Command> commands;
  for (const auto& [number, sequences] : by_shard) {
    const Shard* const shard = machine.FindShard(ShardId(number));
    if (shard == nullptr || !shard->serving() ||
        shard->events().Find(request.target()) == nullptr) {
      continue;
    }
    mlog::Command& command = commands.emplace_back();
    command.set_shard(number);
    command.mutable_acknowledge_events()->set_target(request.target());
    command.mutable_acknowledge_events()->mutable_sequences()->Add(sequences.begin(),
                                                                   sequences.end());
  }
  return commands;
}

}  // namespace ballast::master
