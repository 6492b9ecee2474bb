// SPDX-License-Identifier: Apache-2.0

#include <map>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "absl/algorithm/container.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "admin/methods/cluster/methods.h"
#include "admin/reports/event_report.h"
#include "admin/request_checks.h"
#include "catalog/buckets/buckets.h"
#include "catalog/config/webhooks.h"
#include "catalog/documents/notification_rules.h"
#include "catalog/protocol/errors.h"
#include "client/master/metadata_client.h"
#include "client/master/routing_cache.h"
#include "client/object/all_shards.h"
#include "common/base/printable.h"
#include "common/base/status_macros.h"
#include "common/env/clock.h"
#include "common/types/ids.h"
#include "protos/admin_s3.pb.h"
#include "protos/events.pb.h"
#include "s3/events/webhook_sender.h"
#include "s3/integrations/brokers/sender.h"

namespace ballast::admin {
namespace {

constexpr size_t kWebhookTokenBytesMax = 8192;

struct WebhookUse {
  std::set<std::string> buckets;
  api::Webhook backlog;
};

// By the name of the target.
absl::StatusOr<std::map<std::string, WebhookUse>> FindWebhookUses(Call& call) {
  std::map<std::string, WebhookUse> uses;
  ASSIGN_OR_RETURN(const std::vector<s3::Bucket> buckets, s3::Buckets(call.client).List());
  for (const s3::Bucket& bucket : buckets) {
    const auto notifications = s3::LoadNotifications(bucket.notification, s3::kAllEventTypes);
    if (!notifications.ok()) continue;
    for (const v1::Subscription& one : notifications->subscriptions()) {
      uses[one.target()].buckets.insert(bucket.name);
    }
  }
  v1::GetEventBacklogRequest request;
  request.set_exact(true);
  request.set_qualified(true);
  // The responses count each shard once.
  ASSIGN_OR_RETURN(const auto responses, client::AskAllShards<v1::GetEventBacklogResponse>(
                                             call.client.metadata(), request, call.control()));
  for (const auto& [name, backlog] : SumEventBacklogs(responses)) uses[name].backlog = backlog.sum;
  return uses;
}

// The masters erase them in the background.
absl::Status DiscardEvents(Call& call, const std::string& name) {
  client::MetadataClient& metadata = call.client.metadata();
  v1::AcknowledgeEventsRequest discard;
  discard.set_target(name);
  discard.set_discard_all(true);
  return metadata.ForEachGroup([&](GroupId group) {
    return metadata
        .Ask<v1::AcknowledgeEventsResponse>(client::Target(group), discard, call.control())
        .status();
  });
}

absl::StatusOr<api::AddWebhookResponse> AddWebhook(Call& call,
                                                   const api::AddWebhookRequest& request) {
  if (!request.format().empty() && request.format() != "minio" && request.format() != "aws")
    return absl::InvalidArgumentError("--format must be minio or aws");
  s3::Webhook webhook{
      .name = request.name(), .aws_format = request.format() == "aws", .url = request.url()};
  ASSIGN_OR_RETURN(webhook.origin, s3::WebhookOrigin(request.url()));
  webhook.token = request.token();
  webhook.certificates = request.authorities();
  if (request.has_token() &&
      (webhook.token.empty() || webhook.token.size() > kWebhookTokenBytesMax ||
       !absl::c_all_of(webhook.token, absl::ascii_isprint))) {
    return absl::InvalidArgumentError(
        "--token-file must hold one line of 1 to 8192 printable ASCII characters");
  }
  if (request.has_authorities()) RETURN_IF_ERROR(CheckAuthorities(webhook.certificates));
  s3::Webhooks webhooks(call.client);
  api::AddWebhookResponse response;
  if (request.replace() && absl::IsNotFound(webhooks.Describe(request.name()).status())) {
    response.add_warnings(
        absl::StrCat("there is no webhook '", request.name(), "' to replace; adding a new one"));
  }
  RETURN_IF_ERROR(webhooks.Add(webhook, request.replace()));
  response.set_name(request.name());
  response.set_arn(s3::EventTargetArn(request.name()));
  return response;
}

api::Webhook ListedTarget(const std::string& name, const WebhookUse& use, const std::string& origin,
                          bool aws_format) {
  api::Webhook listed = use.backlog;
  listed.set_name(name);
  listed.set_arn(s3::EventTargetArn(name));
  listed.set_origin(origin);
  listed.set_format(aws_format ? "aws" : "minio");
  for (const std::string& bucket : use.buckets) listed.add_buckets(bucket);
  return listed;
}

// Those that are not configured but still have rules or events are listed without an origin.
void ListBrokers(Call& call, std::map<std::string, WebhookUse>& uses,
                 api::ListWebhooksResponse& response) {
  const absl::StatusOr<s3::config::Stored> stored = s3::config::Read(call.client);
  const s3::config::Settings entries = s3::BrokerEntriesOf(stored.value_or(s3::config::Stored()));
  for (const auto& entry : entries) uses.try_emplace(s3::EventTargetOfEntry(entry.first));
  for (const auto& [name, use] : uses) {
    if (!s3::IsBrokerTarget(name)) continue;
    if (!stored.ok())
      response.add_warnings(absl::StrCat(name, ": ", PrintableText(stored.status().message())));
    const std::string entry = s3::EntryOfEventTarget(name);
    const std::string origin =
        entries.contains(entry) ? s3::brokers::AddressOf(entries, entry) : "";
    *response.add_webhooks() = ListedTarget(name, use, PrintableText(origin), /*aws_format=*/false);
  }
}

// Its entry belongs to the configuration, so only its rules and backlog are left to remove.
absl::Status CheckBrokerRemovable(Call& call, const std::string& name, bool is_used) {
  const absl::StatusOr<s3::config::Stored> stored = s3::config::Read(call.client);
  if (!absl::IsDataLoss(stored.status())) RETURN_IF_ERROR(stored.status());
  const std::string entry = s3::EntryOfEventTarget(name);
  if (stored.ok() && s3::BrokerEntriesOf(*stored).contains(entry)) {
    return absl::FailedPreconditionError(absl::StrCat(
        s3::DescribeEventTarget(name), " is configured; disable or remove ", entry, " first"));
  }
  return is_used ? absl::OkStatus()
                 : absl::NotFoundError(absl::StrCat("no such broker: '", name, "'"));
}

// Tries every bucket, and returns the first failure.
absl::Status UnsubscribeBroker(Call& call, const std::string& target, const WebhookUse& use) {
  const auto is_gone = [&](const std::string& entry) {
    return entry == s3::EntryOfEventTarget(target);
  };
  s3::Buckets buckets(call.client, &call.cancel);
  absl::Status status;
  for (const std::string& name : use.buckets) {
    const absl::Status changed = buckets.ChangeRules(name, [&](s3::Bucket& bucket) {
      s3::RemoveBrokerRules(bucket.notification, is_gone);
      return absl::OkStatus();
    });
    if (changed.ok() || s3::ErrorOf(changed).name == s3::kNoSuchBucket.name) continue;
    status.Update(absl::Status(changed.code(), absl::StrCat("cannot remove its rules from bucket '",
                                                            name, "': ", changed.message())));
  }
  return status;
}

absl::StatusOr<api::ListWebhooksResponse> ListWebhooks(Call& call,
                                                       const api::ListWebhooksRequest&) {
  s3::Webhooks webhooks(call.client);
  ASSIGN_OR_RETURN(const std::vector<std::string> names, webhooks.Names());
  std::map<std::string, WebhookUse> uses;
  if (!call.is_brief) {
    ASSIGN_OR_RETURN(uses, FindWebhookUses(call));
  }
  api::ListWebhooksResponse response;
  for (const std::string& name : names) {
    const absl::StatusOr<s3::Webhook> read = webhooks.Describe(name);
    if (!read.ok()) {
      response.add_warnings(PrintableText(read.status().message()));
      continue;
    }
    api::Webhook& listed = *response.add_webhooks() =
        ListedTarget(name, uses[name], read->origin, read->aws_format);
    if (read->configured || call.is_brief) continue;
    const absl::StatusOr<s3::Webhook> opened = webhooks.Open(name);
    listed.set_has_token(!opened.ok() || !opened->token.empty());
    listed.set_has_authorities(!read->certificates.empty());
  }
  ListBrokers(call, uses, response);
  for (const auto& [name, use] : uses) {
    if (!s3::IsAuditTarget(name)) continue;
    api::Webhook& listed = *response.add_webhooks() = use.backlog;
    listed.set_name(name);
    listed.set_format("minio");
  }
  return response;
}

absl::StatusOr<api::RemoveWebhookResponse> RemoveWebhook(Call& call,
                                                         const api::RemoveWebhookRequest& request) {
  const std::string& name = request.name();
  ASSIGN_OR_RETURN(auto uses, FindWebhookUses(call));
  const bool is_broker = s3::IsBrokerTarget(name);
  if (is_broker) RETURN_IF_ERROR(CheckBrokerRemovable(call, name, uses.contains(name)));
  const bool is_audit = s3::IsAuditTarget(name) && uses.contains(name);  // only its backlog
  const WebhookUse& use = uses[name];
  const uint64_t events = use.backlog.backlog_events();
  if (!request.force() && (!use.buckets.empty() || events > 0)) {
    return absl::FailedPreconditionError(absl::StrCat(
        s3::DescribeEventTarget(name), " has ", events, " undelivered event(s) and is used by ",
        use.buckets.empty() ? "no bucket" : absl::StrJoin(use.buckets, ", "), "; --force removes ",
        is_broker ? "its rules" : "it", " and discards its events"));
  }
  const absl::Status removed = is_audit    ? absl::OkStatus()
                               : is_broker ? UnsubscribeBroker(call, name, use)
                                           : s3::Webhooks(call.client).Remove(name);
  // With its reason, the error would be printed as that of a missing object.
  if (absl::IsNotFound(removed)) return absl::NotFoundError(removed.message());
  // On a full metadata disk, rules may change only after the events have freed their space.
  if (!is_broker) RETURN_IF_ERROR(removed);
  RETURN_IF_ERROR(DiscardEvents(call, name));
  RETURN_IF_ERROR(DiscardEvents(call, s3::ReadQueueOf(name)));
  RETURN_IF_ERROR(removed);
  api::RemoveWebhookResponse response;
  response.set_removed(name);
  response.set_discarded_events(events);
  return response;
}

}  // namespace

client::Findings FindEventBacklogs(client::Client& client, const client::CallControl& control) {
  client::MetadataClient& metadata = client.metadata();
  std::vector<v1::GetEventBacklogResponse> responses;
  v1::GetEventBacklogRequest request;
  request.set_qualified(true);
  for (const GroupId group : metadata.routing().Groups().value_or(std::vector<GroupId>())) {
    auto response =
        metadata.Ask<v1::GetEventBacklogResponse>(client::Target(group), request, control);
    if (response.ok()) responses.push_back(*std::move(response));
  }
  return EventFindings(SumEventBacklogs(responses), RealClock().WallNow());
}

void AddWebhookMethods(Handlers& handlers) {
  handlers.Add(AddWebhook, ListWebhooks, RemoveWebhook);
}

}  // namespace ballast::admin
