// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "protos/events.pb.h"

namespace ballast::s3 {

// A bucket's NotificationConfiguration (docs/s3/notifications.md). Pure.

// Bits of Subscription.types. The masters queue changes; the types of reads exist only in endpoints.
inline constexpr uint32_t kChangeEventTypes = 0xffff;
inline constexpr uint32_t kAllEventTypes = 0xffffffff;

// Does not check that the targets exist. MalformedXML, InvalidArgument, NotImplemented.
absl::StatusOr<v1::Notifications> ParseNotifications(absl::string_view xml);
// Of a stored document, whose rules may overlap: the subscriptions, reduced to `types`.
absl::StatusOr<v1::Notifications> LoadNotifications(absl::string_view xml, uint32_t types);
// Whether a stored document may have a rule for reads.
bool NamesReadEvents(absl::string_view xml);
// Whether it has a rule for a broker.
bool NamesBrokers(absl::string_view xml);
// Of an S3 operation; EVENT_TYPE_UNSPECIFIED if it is no such read.
v1::EventType ReadEventOf(absl::string_view operation);

// As Subscription.types, for a text such as "s3:ObjectCreated:*"; 0 if it names no supported event.
uint32_t EventTypesNamed(absl::string_view text);

// Such as "s3:ObjectCreated:Put"; empty for an unknown type.
absl::string_view EventName(v1::EventType type);

// The names of what receives events (services/master/FORMATS.md#names). A target is "NAME" for a webhook,
// "kafka:ID" or "amqp:ID" for a broker, and "audit:NAME" for an audit webhook. Its changes or entries wait in the
// queue of that name. Pure.

bool IsBrokerTarget(absl::string_view target);
bool IsAuditTarget(absl::string_view target);
std::string AuditTargetOf(absl::string_view webhook);
// Such as "webhook 'a'" or "broker 'kafka:a'".
std::string DescribeEventTarget(absl::string_view target);

// For an entry of the stored configuration. Empty if it is of another subsystem.
std::string EventTargetOfEntry(absl::string_view entry);
std::string EntryOfEventTarget(absl::string_view target);

std::string EventTargetArn(absl::string_view target, absl::string_view region = "");
// InvalidArgument, which names a kind that is not supported.
absl::StatusOr<std::string> ParseEventTargetArn(absl::string_view arn);

// Events of reads have a queue and a limit of their own, so that they neither delay nor refuse changes.
std::string ReadQueueOf(absl::string_view target);
std::string TargetOfQueue(absl::string_view queue);

// A NotificationConfiguration of another store, or one whose targets have changed. Pure.

struct AdoptedEventRules {
  std::string document;              // that LoadNotifications accepts; empty if no rule remains
  std::vector<std::string> dropped;  // each shows a rule, and the reason
};

// Keeps all rules and events that Ballast can deliver.
AdoptedEventRules AdoptEventRules(absl::string_view xml);

// Removes from a stored document the rules of each broker whose entry `is_gone`, and describes them.
// The document stays valid, also without rules.
std::vector<std::string> RemoveBrokerRules(
    std::string& xml, absl::FunctionRef<bool(const std::string& entry)> is_gone);

// One line with each rule's target, events and filters.
std::string DescribeEventRules(absl::string_view xml);

}  // namespace ballast::s3
