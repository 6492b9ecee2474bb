// SPDX-License-Identifier: Apache-2.0
#include "catalog/documents/notification_rules.h"

#include <bit>
#include <set>
#include <utility>

#include "absl/algorithm/container.h"
#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_split.h"
#include "absl/strings/strip.h"
#include "catalog/protocol/errors.h"
#include "catalog/protocol/xml.h"
#include "common/base/status_macros.h"
#include "common/types/objects/events.h"
#include "common/types/objects/key.h"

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

using KindAndId = std::pair<absl::string_view, absl::string_view>;

constexpr absl::string_view kReadQueuePrefix = "reads:";
constexpr absl::string_view kAuditTargetPrefix = "audit:";

KindAndId SplitEventTarget(absl::string_view target) {
  if (!absl::StrContains(target, ':')) return {"webhook", target};
  return absl::StrSplit(target, absl::MaxSplits(':', 1));
}

// Empty for an unknown kind.
std::string JoinEventTarget(absl::string_view kind, absl::string_view id) {
  if (kind == "webhook") return std::string(id);
  const std::string target = absl::StrCat(kind, ":", id);
  return IsBrokerTarget(target) ? target : "";
}

std::string DescribeEventRule(pugi::xml_node rule) {
  std::string text = TextOf(rule, "Queue") + TextOf(rule, "Topic") + TextOf(rule, "CloudFunction");
  for (const pugi::xml_node event : rule.children("Event"))
    absl::StrAppend(&text, " ", event.child_value());
  for (const pugi::xml_node filter : rule.child("Filter").child("S3Key").children("FilterRule"))
    absl::StrAppend(&text, " ", TextOf(filter, "Name"), "=", filter.child_value("Value"));
  return text.empty() ? rule.name() : text;
}

// MinIO matches the pattern PREFIX*SUFFIX, in which a further * beside that one changes nothing.
void RemoveRedundantWildcards(pugi::xml_node rule) {
  for (const pugi::xml_node filter : rule.child("Filter").child("S3Key").children("FilterRule")) {
    const absl::string_view value = filter.child_value("Value");
    const std::string plain(TextOf(filter, "Name") == "prefix" ? absl::StripSuffix(value, "*")
                                                               : absl::StripPrefix(value, "*"));
    filter.child("Value").text().set(plain.c_str());
  }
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

bool IsBrokerTarget(absl::string_view target) {
  return absl::StartsWith(target, "kafka:") || absl::StartsWith(target, "amqp:");
}

bool IsAuditTarget(absl::string_view target) {
  return absl::StartsWith(target, kAuditTargetPrefix);
}

std::string AuditTargetOf(absl::string_view webhook) {
  return absl::StrCat(kAuditTargetPrefix, webhook);
}

std::string DescribeEventTarget(absl::string_view target) {
  return absl::StrCat(IsBrokerTarget(target) ? "broker '" : "webhook '", target, "'");
}

std::string EventTargetOfEntry(absl::string_view entry) {
  if (!absl::ConsumePrefix(&entry, "notify_")) return "";
  const KindAndId parts = absl::StrSplit(entry, absl::MaxSplits(':', 1));
  return JoinEventTarget(parts.first, parts.second.empty() ? "_" : parts.second);
}

std::string EntryOfEventTarget(absl::string_view target) {
  const auto [kind, id] = SplitEventTarget(target);
  const std::string subsystem =
      IsAuditTarget(target) ? "audit_webhook" : absl::StrCat("notify_", kind);
  return id == "_" ? subsystem : absl::StrCat(subsystem, ":", id);
}

std::string EventTargetArn(absl::string_view target, absl::string_view region) {
  const auto [kind, id] = SplitEventTarget(target);
  return absl::StrCat("arn:minio:sqs:", region, ":", id, ":", kind);
}

absl::StatusOr<std::string> ParseEventTargetArn(absl::string_view arn) {
  const std::vector<absl::string_view> parts = absl::StrSplit(arn, ':');
  if (parts.size() == 6 && parts[0] == "arn" && parts[2] == "sqs" && IsEventTargetName(parts[5])) {
    if (parts[1] == "aws") return std::string(parts[5]);
    if (parts[1] == "minio" && IsEventTargetName(parts[4])) {
      std::string target = JoinEventTarget(parts[5], parts[4]);
      if (!target.empty()) return target;
      return MakeError(kInvalidArgument,
                       absl::StrCat("targets of the kind '", parts[5],
                                    "' are not supported; use webhook, kafka or amqp"));
    }
  }
  return MakeError(kInvalidArgument,
                   absl::StrCat("Queue must be the ARN of a webhook, ", EventTargetArn("NAME"),
                                ", or the same with kafka or amqp"));
}

std::string ReadQueueOf(absl::string_view target) { return absl::StrCat(kReadQueuePrefix, target); }

std::string TargetOfQueue(absl::string_view queue) {
  return std::string(absl::StripPrefix(queue, kReadQueuePrefix));
}

AdoptedEventRules AdoptEventRules(absl::string_view xml) {
  pugi::xml_document source;
  const auto rules = ParseRoot(source, xml, "NotificationConfiguration");
  if (!rules.ok()) return {"", {std::string(rules.status().message())}};
  AdoptedEventRules adopted;
  pugi::xml_document document;
  pugi::xml_node root = AddRoot(document, "NotificationConfiguration");
  for (const pugi::xml_node original : rules->children()) {
    if (original.type() != pugi::node_element) continue;
    pugi::xml_node rule = root.append_copy(original);
    RemoveRedundantWildcards(rule);
    std::vector<std::string> unknown;
    for (pugi::xml_node next = rule.child("Event"); !next.empty();) {
      const pugi::xml_node event = next;
      next = event.next_sibling("Event");
      if (EventTypesNamed(event.child_value()) != 0) continue;
      unknown.emplace_back(event.child_value());
      rule.remove_child(event);
    }
    const std::string text = ToText(document);
    const absl::Status valid = LoadNotifications(text, kAllEventTypes).status();
    if (valid.ok()) {
      adopted.document = text;
    } else {
      root.remove_child(rule);
    }
    if (valid.ok() && unknown.empty()) continue;
    adopted.dropped.push_back(
        valid.ok() ? absl::StrCat(TextOf(original, "Queue"), " ", absl::StrJoin(unknown, " "),
                                  " (Ballast has no such event)")
                   : absl::StrCat(DescribeEventRule(original), " (", valid.message(), ")"));
  }
  return adopted;
}

std::vector<std::string> RemoveBrokerRules(
    std::string& xml, absl::FunctionRef<bool(const std::string& entry)> is_gone) {
  pugi::xml_document source;
  const auto rules = ParseRoot(source, xml, "NotificationConfiguration");
  if (!rules.ok()) return {};
  std::vector<std::string> removed;
  pugi::xml_document document;
  pugi::xml_node root = AddRoot(document, "NotificationConfiguration");
  for (const pugi::xml_node rule : rules->children("QueueConfiguration")) {
    const std::string target = ParseEventTargetArn(TextOf(rule, "Queue")).value_or("");
    if (IsBrokerTarget(target) && is_gone(EntryOfEventTarget(target))) {
      removed.push_back(DescribeEventRule(rule));
    } else {
      root.append_copy(rule);
    }
  }
  if (!removed.empty()) xml = ToText(document);
  return removed;
}

std::string DescribeEventRules(absl::string_view xml) {
  pugi::xml_document document;
  document.load_buffer(xml.data(), xml.size());
  std::string text;
  for (const pugi::xml_node rule : document.document_element().children())
    absl::StrAppend(&text, text.empty() ? "" : "; ", DescribeEventRule(rule));
  return text;
}

}  // namespace ballast::s3
