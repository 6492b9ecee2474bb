// SPDX-License-Identifier: Apache-2.0
#include <memory>
#include <string>
#include <vector>

#include <set>
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "common/base/status_macros.h"
#include "gateway/s3/model/event_targets.h"
#include "gateway/s3/model/object_facts.h"
#include "protos/admin_s3.pb.h"
#include "tools/ballast/command.h"
#include "tools/ballast/s3/flag_file.h"
#include "tools/ballast/s3/verbs.h"
#include "tools/ballast/verbs.h"

namespace ballast::s3 {
namespace {

struct WebhookFlags {
  std::string name;
  std::string url;
  std::string format = "minio";
  client::FlagText token_file;
  client::FlagText ca_file;
  bool replace = false;
  bool force = false;
};

absl::Status RunWebhookAdd(client::Command& command, const WebhookFlags& flags) {
  api::AddWebhookRequest request;
  request.set_name(flags.name);
  request.set_url(flags.url);
  request.set_format(flags.format);
  request.set_replace(flags.replace);
  if (flags.token_file.has_value()) {
    ASSIGN_OR_RETURN(*request.mutable_token(), ReadFlagFile("--token-file", *flags.token_file));
  }
  if (flags.ca_file.has_value()) {
    ASSIGN_OR_RETURN(*request.mutable_authorities(), ReadFlagFile("--ca-file", *flags.ca_file));
  }
  ASSIGN_OR_RETURN(const auto response, command.Call<api::AddWebhookResponse>(request));
  return client::PrintEither(command, response, response.arn() + "\n");
}

std::string DescribeBacklog(const api::Webhook& use) {
  if (use.backlog_events() == 0) return "none";
  return absl::StrCat(use.backlog_events(), ", the oldest of ", ListedDate(use.oldest_unix_ms()),
                      "; ", use.used_percent(), " % of the limit");
}

absl::Status RunWebhookList(client::Command& command) {
  ASSIGN_OR_RETURN(const auto response,
                   command.Call<api::ListWebhooksResponse>(api::ListWebhooksRequest()));
  command.failed = !response.warnings().empty();
  std::string text = response.webhooks().empty() && !command.failed
                         ? "no webhooks; see 'ballast webhook add --help'\n"
                         : "";
  for (const api::Webhook& webhook : response.webhooks()) {
    absl::StrAppend(&text, webhook.name(), "\n  arn      ", webhook.arn(), "\n  receiver ",
                    webhook.origin().empty() ? "NOT CONFIGURED" : webhook.origin(), ", format ",
                    webhook.format(), "\n  buckets  ",
                    webhook.buckets().empty() ? "none" : absl::StrJoin(webhook.buckets(), " "),
                    "\n  backlog  ", DescribeBacklog(webhook), "\n");
    if (webhook.failing_keys() > 0) {
      absl::StrAppend(&text, "  failing  ", webhook.failing_keys(), " key(s): ", webhook.error(),
                      "\n");
    }
    if (webhook.dropped_events() > 0) {
      absl::StrAppend(&text, "  dropped  ", webhook.dropped_events(), " event(s) between ",
                      ListedDate(webhook.first_dropped_unix_ms()), " and ",
                      ListedDate(webhook.last_dropped_unix_ms()), "\n");
    }
  }
  return client::PrintEither(command, response, text);
}

// A caller may have the right to remove a target but not to list it.
std::string BucketsOfTarget(client::Command& command, const std::string& name) {
  const auto listed = command.Call<api::ListWebhooksResponse>(api::ListWebhooksRequest());
  if (!listed.ok()) return "all buckets";
  for (const api::Webhook& target : listed->webhooks()) {
    if (target.name() == name) return absl::StrJoin(target.buckets(), ", ");
  }
  return "";
}

absl::Status RunWebhookRemove(client::Command& command, const WebhookFlags& flags) {
  api::RemoveWebhookRequest request;
  request.set_name(flags.name);
  request.set_force(flags.force);
  const bool is_broker = IsBrokerTarget(flags.name);
  const std::string buckets = is_broker && flags.force ? BucketsOfTarget(command, flags.name) : "";
  ASSIGN_OR_RETURN(const auto response, command.Call<api::RemoveWebhookResponse>(request));
  if (!buckets.empty()) client::Note("removed its rules from: " + buckets);
  return client::PrintEither(
      command, response,
      absl::StrCat(is_broker ? "removed broker " : "removed webhook ", flags.name, "; ",
                   response.discarded_events(), " event(s) discarded\n"));
}

}  // namespace

void AddWebhookVerbs(client::Verbs& verbs) {
  const auto flags = std::make_shared<WebhookFlags>();
  verbs.Add("webhook", "Add, list and remove the receivers of bucket notifications");
  verbs
      .Add(
          "webhook add", "Add a receiver, and print the ARN by which buckets name it",
          [flags](client::Command& command) { return RunWebhookAdd(command, *flags); },
          [flags](const std::set<std::string>&) {
            return flags->format == "minio" || flags->format == "aws"
                       ? absl::OkStatus()
                       : client::Misuse("--format must be minio or aws");
          })
      .Positional("NAME", &flags->name, "1 to 64 letters, digits, hyphens and underscores")
      .Positional("URL", &flags->url, "The http or https URL to which events are posted")
      .String("--token-file", &flags->token_file, "File with a bearer token to send")
      .Environment("")
      .String("--ca-file", &flags->ca_file, "PEM certificates to trust instead of the system's")
      .Environment("")
      .String("--format", &flags->format, "Variant of the event record: minio or aws")
      .Environment("")
      .Bool("--replace", &flags->replace, "Replace a webhook of this name, and keep its backlog")
      .Environment("")
      .Footer("Example: ballast webhook add indexer http://localhost:8080/events");
  verbs
      .Add("webhook list", "List the webhooks and brokers with their buckets and backlog",
           RunWebhookList)
      .Footer("Example: ballast webhook list");
  verbs
      .Add("webhook remove", "Remove a webhook that has no buckets and no backlog",
           [flags](client::Command& command) { return RunWebhookRemove(command, *flags); })
      .Positional("NAME", &flags->name,
                  "Its name, or kafka:ID or amqp:ID for the rules and backlog of a former broker")
      .Bool("--force", &flags->force,
            "Remove it even so, and discard its present and future events")
      .Environment("")
      .Footer("Example: ballast webhook remove indexer");
}

}  // namespace ballast::s3
