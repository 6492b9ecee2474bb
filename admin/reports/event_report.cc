// SPDX-License-Identifier: Apache-2.0
#include "admin/reports/event_report.h"

#include <algorithm>
#include <cstdint>

#include "absl/strings/str_cat.h"
#include "catalog/documents/notification_rules.h"
#include "common/base/printable.h"
#include "protos/findings.pb.h"

namespace ballast::admin {
namespace {

// A full queue drops events or refuses writes, so EVENT_BACKLOG is reported long before the limit.
constexpr absl::Duration kEventFailingMax = absl::Minutes(1);
constexpr absl::Duration kBrokerFailingMax = absl::Seconds(10);
constexpr absl::Duration kEventWaitMax = absl::Minutes(15);
constexpr absl::Duration kEventLossShown = absl::Hours(7 * 24);
constexpr uint32_t kEventsDegradedPercent = 25;
constexpr uint64_t kEventsDegradedCount = 1000;

absl::Time EventTime(uint64_t unix_ms) {
  return absl::FromUnixMillis(static_cast<int64_t>(unix_ms));
}

std::string EventTimeText(uint64_t unix_ms) {
  return absl::FormatTime("%Y-%m-%dT%H:%M:%SZ", EventTime(unix_ms), absl::UTCTimeZone());
}

void AddGroupBacklog(const v1::GetEventBacklogResponse::Backlog& part, WebhookBacklog& backlog) {
  v1::admin::Webhook& sum = backlog.sum;
  if (sum.backlog_events() == 0 || part.oldest_unix_ms() < sum.oldest_unix_ms()) {
    sum.set_oldest_unix_ms(part.oldest_unix_ms());
  }
  sum.set_backlog_events(sum.backlog_events() + part.events());
  sum.set_backlog_bytes(sum.backlog_bytes() + part.bytes());
  sum.set_used_percent(std::max(sum.used_percent(), part.used_percent()));
  if (s3::TargetOfQueue(part.target()) == part.target())
    backlog.changes_percent = std::max(backlog.changes_percent, part.used_percent());
  backlog.all_failing &= part.all_failing();
  if (part.failing_keys() == 0) return;
  sum.set_failing_keys(sum.failing_keys() + part.failing_keys());
  sum.set_error(PrintableText(part.error()));
  backlog.failing_since = std::min(backlog.failing_since, EventTime(part.oldest_failing_unix_ms()));
}

void AddGroupLoss(const v1::GetEventBacklogResponse::Loss& part, v1::admin::Webhook& sum) {
  if (sum.dropped_events() == 0 || part.first_unix_ms() < sum.first_dropped_unix_ms()) {
    sum.set_first_dropped_unix_ms(part.first_unix_ms());
  }
  sum.set_last_dropped_unix_ms(std::max(sum.last_dropped_unix_ms(), part.last_unix_ms()));
  sum.set_dropped_events(sum.dropped_events() + part.events());
}

v1::Finding::Severity EventBacklogSeverity(const WebhookBacklog& backlog, bool is_broker,
                                           absl::Time now) {
  const v1::admin::Webhook& sum = backlog.sum;
  if (sum.backlog_events() == 0) return v1::Finding::SEVERITY_UNSPECIFIED;
  if (sum.used_percent() >= 100) return v1::Finding::SEVERITY_CRITICAL;
  const bool stuck =
      now - backlog.failing_since >= (is_broker ? kBrokerFailingMax : kEventFailingMax) ||
      now - EventTime(sum.oldest_unix_ms()) >= kEventWaitMax;
  if (sum.used_percent() >= kEventsDegradedPercent ||
      (sum.backlog_events() >= kEventsDegradedCount && (stuck || backlog.all_failing))) {
    return v1::Finding::SEVERITY_DEGRADED;
  }
  return stuck ? v1::Finding::SEVERITY_WARNING : v1::Finding::SEVERITY_UNSPECIFIED;
}

std::string EventBacklogText(const std::string& name, const WebhookBacklog& backlog) {
  const v1::admin::Webhook& sum = backlog.sum;
  std::string text = absl::StrCat(
      s3::DescribeEventTarget(name), " has ",
      client::Quantity(sum.backlog_events(), "undelivered event", "undelivered events"), " since ",
      EventTimeText(sum.oldest_unix_ms()));
  if (sum.failing_keys() > 0) absl::StrAppend(&text, " (", sum.error(), ")");
  if (s3::IsBrokerTarget(name) && backlog.changes_percent >= 100)
    return text + "; its queue is full, and writes are refused";
  if (backlog.changes_percent >= 100)
    return text + "; its queue is full, and new events are dropped";
  if (sum.used_percent() >= 100)
    return text + "; its queue of reads is full, and new events of reads are dropped";
  if (sum.used_percent() == 0) return text;
  return absl::StrCat(text, "; its queue is ", sum.used_percent(), " % full");
}

}  // namespace

WebhookBacklogs SumEventBacklogs(const std::vector<v1::GetEventBacklogResponse>& groups) {
  WebhookBacklogs backlogs;
  for (const v1::GetEventBacklogResponse& group : groups) {
    for (const auto& part : group.backlogs())
      AddGroupBacklog(part, backlogs[s3::TargetOfQueue(part.target())]);
    for (const auto& part : group.losses())
      AddGroupLoss(part, backlogs[s3::TargetOfQueue(part.target())].sum);
  }
  return backlogs;
}

client::Findings EventFindings(const WebhookBacklogs& backlogs, absl::Time now) {
  client::Findings findings;
  for (const auto& [name, backlog] : backlogs) {
    const v1::admin::Webhook& sum = backlog.sum;
    const bool is_broker = s3::IsBrokerTarget(name);
    const v1::Finding::Severity severity = EventBacklogSeverity(backlog, is_broker, now);
    if (severity != v1::Finding::SEVERITY_UNSPECIFIED) {
      findings.push_back(client::MakeFinding(
          v1::Finding::CODE_EVENT_BACKLOG, severity, {}, EventBacklogText(name, backlog),
          {is_broker ? "repair the broker or its settings, or remove the buckets' rules for it; a "
                       "full queue refuses the writes that they select"
                     : "repair the receiver, or replace or remove the webhook",
           "ballast webhook list"}));
    }
    if (sum.dropped_events() > 0 && now - EventTime(sum.last_dropped_unix_ms()) < kEventLossShown) {
      findings.push_back(client::MakeFinding(
          v1::Finding::CODE_EVENT_BACKLOG, v1::Finding::SEVERITY_WARNING, {},
          absl::StrCat(s3::DescribeEventTarget(name), " lost ",
                       client::Quantity(sum.dropped_events(), "event", "events"), " between ",
                       EventTimeText(sum.first_dropped_unix_ms()), " and ",
                       EventTimeText(sum.last_dropped_unix_ms())),
          {"resynchronize the receiver from a listing of its buckets", "ballast webhook list"}));
    }
  }
  return findings;
}

}  // namespace ballast::admin
