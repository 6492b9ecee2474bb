// SPDX-License-Identifier: Apache-2.0
#include "gateway/s3/model/notification_rules.h"

#include <bit>
#include <set>
#include <utility>
#include <vector>

#include "absl/algorithm/container.h"
#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "common/base/status_macros.h"
#include "common/types/events.h"
#include "common/types/key.h"
#include "gateway/s3/model/errors.h"
#include "gateway/s3/model/event_targets.h"
#include "gateway/s3/model/xml.h"

namespace ballast::s3 {
namespace {

constexpr size_t kEventFilterBytesMax = 1024;

constexpr absl::string_view kReadOperations[] = {"GetObject", "HeadObject", "GetObjectAttributes",
                                                 "GetObjectRetention", "GetObjectLegalHold"};

constexpr v1::EventType ReadEventType(size_t operation) {
  return static_cast<v1::EventType>(std::bit_width(kChangeEventTypes) + operation);
}

constexpr std::pair<v1::EventType, absl::string_view> kEventNames[] = {
    {v1::EVENT_TYPE_PUT, "s3:ObjectCreated:Put"},
    {v1::EVENT_TYPE_POST, "s3:ObjectCreated:Post"},
    {v1::EVENT_TYPE_COPY, "s3:ObjectCreated:Copy"},
    {v1::EVENT_TYPE_MULTIPART, "s3:ObjectCreated:CompleteMultipartUpload"},
    {v1::EVENT_TYPE_DELETE, "s3:ObjectRemoved:Delete"},
    {v1::EVENT_TYPE_DELETE_MARKER, "s3:ObjectRemoved:DeleteMarkerCreated"},
    {v1::EVENT_TYPE_EXPIRY, "s3:LifecycleExpiration:Delete"},
    {v1::EVENT_TYPE_EXPIRY_MARKER, "s3:LifecycleExpiration:DeleteMarkerCreated"},
    {ReadEventType(0), "s3:ObjectAccessed:Get"},
    {ReadEventType(1), "s3:ObjectAccessed:Head"},
    {ReadEventType(2), "s3:ObjectAccessed:Attributes"},
    {ReadEventType(3), "s3:ObjectAccessed:GetRetention"},
    {ReadEventType(4), "s3:ObjectAccessed:GetLegalHold"},
};

absl::StatusOr<uint32_t> ParseEventTypes(absl::string_view text) {
  const uint32_t types = EventTypesNamed(text);
  if (types != 0) return types;
  return MakeError(
      kInvalidArgument,
      absl::StrCat("the event '", text.substr(0, 100),
                   "' is not supported; use those of s3:ObjectCreated:*, "
                   "s3:ObjectRemoved:*, s3:ObjectAccessed:* and s3:LifecycleExpiration:*"));
}

absl::Status ParseKeyFilter(pugi::xml_node filter, v1::Subscription& subscription) {
  RETURN_IF_ERROR(CheckChildren(filter, {"S3Key/"}));
  RETURN_IF_ERROR(CheckChildren(filter.child("S3Key"), {"*FilterRule/"}));
  std::set<std::string> seen;
  for (const pugi::xml_node rule : filter.child("S3Key").children("FilterRule")) {
    RETURN_IF_ERROR(CheckChildren(rule, {"Name", "Value"}));
    const std::string name = absl::AsciiStrToLower(TextOf(rule, "Name"));
    if ((name != "prefix" && name != "suffix") || !seen.insert(name).second) {
      return MakeError(kInvalidArgument,
                       "a filter has at most one prefix and one suffix rule, and no other");
    }
    const std::string value = rule.child_value("Value");
    if (value.size() > kEventFilterBytesMax || !IsValidUtf8(value) ||
        absl::StrContains(value, '*')) {
      return MakeError(kInvalidArgument,
                       "a filter value is at most 1024 bytes of UTF-8, without wildcards");
    }
    *(name == "prefix" ? subscription.mutable_prefix() : subscription.mutable_suffix()) = value;
  }
  return absl::OkStatus();
}

absl::StatusOr<v1::Subscription> ParseSubscription(pugi::xml_node node) {
  RETURN_IF_ERROR(CheckChildren(node, {"Id", "Queue", "*Event", "Filter/"}));
  v1::Subscription subscription;
  const std::string id = TextOf(node, "Id");
  if (id.size() > kSubscriptionIdBytesMax || !IsValidUtf8(id)) {
    return MakeError(kInvalidArgument, "an Id is at most 255 bytes of UTF-8");
  }
  subscription.set_id(id);
  ASSIGN_OR_RETURN(*subscription.mutable_target(), ParseEventTargetArn(TextOf(node, "Queue")));
  subscription.set_lossless(IsBrokerTarget(subscription.target()));
  for (const pugi::xml_node event : node.children("Event")) {
    ASSIGN_OR_RETURN(const uint32_t types,
                     ParseEventTypes(absl::StripAsciiWhitespace(event.child_value())));
    subscription.set_types(subscription.types() | types);
  }
  if (subscription.types() == 0) {
    return MakeError(kInvalidArgument, "a QueueConfiguration needs at least one Event");
  }
  RETURN_IF_ERROR(ParseKeyFilter(node.child("Filter"), subscription));
  return subscription;
}

// Whether some change would reach one target through both.
bool SubscriptionsOverlap(const v1::Subscription& a, const v1::Subscription& b) {
  return a.target() == b.target() && (a.types() & b.types()) != 0 &&
         (absl::StartsWith(a.prefix(), b.prefix()) || absl::StartsWith(b.prefix(), a.prefix())) &&
         (absl::EndsWith(a.suffix(), b.suffix()) || absl::EndsWith(b.suffix(), a.suffix()));
}

absl::StatusOr<v1::Notifications> ParseSubscriptions(absl::string_view xml, bool is_stored) {
  pugi::xml_document document;
  ASSIGN_OR_RETURN(const pugi::xml_node root,
                   ParseRoot(document, xml, "NotificationConfiguration"));
  for (const char* other :
       {"TopicConfiguration", "CloudFunctionConfiguration", "EventBridgeConfiguration"}) {
    if (root.child(other) && !is_stored) {
      return MakeError(kNotImplemented,
                       absl::StrCat(other, " is not supported; use a QueueConfiguration"));
    }
  }
  RETURN_IF_ERROR(CheckChildren(root, {"*QueueConfiguration/", "EventBridgeConfiguration"}));
  v1::Notifications notifications;
  for (const pugi::xml_node node : root.children("QueueConfiguration")) {
    ASSIGN_OR_RETURN(v1::Subscription next, ParseSubscription(node));
    for (const v1::Subscription& earlier : notifications.subscriptions()) {
      if (is_stored) break;
      if (!next.id().empty() && next.id() == earlier.id()) {
        return MakeError(kInvalidArgument, "two configurations have the same Id");
      }
      if (SubscriptionsOverlap(earlier, next)) {
        return MakeError(kInvalidArgument, absl::StrCat("two configurations for the ",
                                                        DescribeEventTarget(next.target()),
                                                        " overlap in their events and filters"));
      }
    }
    *notifications.add_subscriptions() = std::move(next);
    if (static_cast<size_t>(notifications.subscriptions_size()) > kSubscriptionsMax ||
        notifications.ByteSizeLong() > kNotificationsBytesMax) {
      return MakeError(kInvalidArgument,
                       "a bucket has at most 100 configurations, with 16 KiB of ids and filters");
    }
  }
  return notifications;
}

}  // namespace

absl::StatusOr<v1::Notifications> ParseNotifications(absl::string_view xml) {
  return ParseSubscriptions(xml, /*is_stored=*/false);
}

absl::StatusOr<v1::Notifications> LoadNotifications(absl::string_view xml, uint32_t types) {
  ASSIGN_OR_RETURN(v1::Notifications all, ParseSubscriptions(xml, /*is_stored=*/true));
  v1::Notifications selected;
  for (v1::Subscription& one : *all.mutable_subscriptions()) {
    one.set_types(one.types() & types);
    if (one.types() != 0) *selected.add_subscriptions() = std::move(one);
  }
  return selected;
}

bool NamesReadEvents(absl::string_view xml) { return absl::StrContains(xml, "s3:ObjectAccessed:"); }

bool NamesBrokers(absl::string_view xml) {
  if (xml.empty()) return false;
  const auto rules = ParseSubscriptions(xml, /*is_stored=*/true);
  return rules.ok() && absl::c_any_of(rules->subscriptions(), [](const v1::Subscription& one) {
           return IsBrokerTarget(one.target());
         });
}

v1::EventType ReadEventOf(absl::string_view operation) {
  for (size_t i = 0; i < std::size(kReadOperations); ++i) {
    if (kReadOperations[i] == operation) return ReadEventType(i);
  }
  return v1::EVENT_TYPE_UNSPECIFIED;
}

uint32_t EventTypesNamed(absl::string_view text) {
  uint32_t types = 0;
  for (const auto& [type, name] : kEventNames) {
    if (text == name || text == absl::StrCat(name.substr(0, name.rfind(':')), ":*")) {
      types |= EventBit(type);
    }
  }
  return types;
}

absl::string_view EventName(v1::EventType type) {
  for (const auto& [known, name] : kEventNames) {
    if (known == type) return name;
  }
  return "";
}

std::string WebhookArn(absl::string_view name) { return EventTargetArn(name); }

}  // namespace ballast::s3
