// SPDX-License-Identifier: Apache-2.0
#include "gateway/s3/model/event_targets.h"

#include <utility>
#include <vector>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "absl/strings/strip.h"
#include "common/types/events.h"
#include "gateway/s3/model/errors.h"

namespace ballast::s3 {
namespace {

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

}  // namespace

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

}  // namespace ballast::s3
