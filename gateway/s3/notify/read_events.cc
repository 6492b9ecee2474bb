// SPDX-License-Identifier: Apache-2.0
#include "gateway/s3/notify/read_events.h"

#include <set>

#include "absl/strings/match.h"
#include "common/types/events.h"
#include "gateway/s3/api/request_context.h"
#include "gateway/s3/model/notification_rules.h"
#include "gateway/s3/notify/event_record.h"

namespace ballast::s3 {
namespace {

v1::Event AccessEvent(const Call& call, v1::EventType type) {
  const v1::ObjectInfo& object = *call.accessed;
  v1::Event event;
  event.set_type(type);
  event.set_key(call.key());
  event.set_unix_ms(call.begun_unix_ms);
  event.set_sequence(object.generation());
  event.set_generation(object.generation());
  event.set_version_id(object.version_id());
  event.set_size_bytes(object.size_bytes());
  event.set_crc32c(object.crc32c());
  *event.mutable_metadata() = object.metadata();
  v1::EventOrigin& origin = *event.mutable_origin();
  origin.set_principal(call.caller.access_key_id);
  origin.set_source_address(std::string(SourceAddressOf(call.received)));
  origin.set_request_id(std::string(call.response.FindHeader("x-amz-request-id")));
  return event;
}

}  // namespace

void ReadEvents::OnAccess(const Call& call, absl::string_view operation) {
  const v1::EventType type = ReadEventOf(operation);
  if (type == v1::EVENT_TYPE_UNSPECIFIED) return;
  const auto rules = LoadNotifications(call.bucket.notification, EventBit(type));
  if (!rules.ok()) return;
  v1::Event event = AccessEvent(call, type);
  std::set<std::string> notified;
  for (const v1::Subscription& rule : rules->subscriptions()) {
    if (absl::StartsWith(call.name.key, rule.prefix()) &&
        absl::EndsWith(call.name.key, rule.suffix()) && notified.insert(rule.target()).second) {
      event.set_subscription_id(rule.id());
      Push(rule.target(), event, call.options.region);
    }
  }
}

// The webhook's format is known only when it is opened, so the queue holds the serialized event.
void ReadEvents::Push(const std::string& target, const v1::Event& event,
                      const std::string& region) {
  const absl::MutexLock lock(&mu_);
  if (!queues_.contains(target)) {
    if (queues_.size() >= 2 * Webhooks::kCountMax)  // some were removed
      std::erase_if(queues_, [](const auto& queue) { return queue.second->IsIdle(); });
    queues_[target] = std::make_unique<PostQueue>(
        "read_events", target, [this, target] { return webhooks_.Open(target); },
        [region](const std::string& message, const Webhook& webhook) {
          v1::Event queued;
          queued.ParseFromString(message);
          return EventBodyFor(webhook, queued, region);
        });
  }
  queues_[target]->Push(event.SerializeAsString());
}

}  // namespace ballast::s3
