// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>

#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"

// The names of what receives events (docs/internals/formats/event_queue.md#names). A target is "NAME" for a webhook,
// "kafka:ID" or "amqp:ID" for a broker, and "audit:NAME" for an audit webhook. Its changes or entries wait in the
// queue of that name. Pure.

namespace ballast::s3 {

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

}  // namespace ballast::s3
