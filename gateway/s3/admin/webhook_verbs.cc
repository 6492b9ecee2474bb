// SPDX-License-Identifier: Apache-2.0
#include <algorithm>
#include <map>
#include <memory>
#include <nlohmann/json.hpp>
#include <set>
#include <string>
#include <vector>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "client/cli/command.h"
#include "common/base/status_macros.h"
#include "common/cli/text_file.h"
#include "gateway/s3/admin/verbs.h"
#include "gateway/s3/model/buckets.h"
#include "gateway/s3/model/notification_rules.h"
#include "gateway/s3/model/object_facts.h"
#include "gateway/s3/model/webhooks.h"
#include "gateway/s3/notify/acknowledge.h"
#include "gateway/s3/notify/webhook_sender.h"

namespace ballast::s3 {
namespace {

constexpr size_t kWebhookTokenBytesMax = 8192;

struct WebhookFlags {
  std::string name;
  std::string url;
  std::string format = "minio";
  client::FlagText token_file;
  client::FlagText ca_file;
  bool replace = false;
  bool force = false;
};

struct WebhookUse {
  std::set<std::string> buckets;
  uint64_t events = 0;
  uint64_t oldest_unix_ms = 0;
  uint32_t full_shards = 0;
};

// By the name of the webhook.
absl::StatusOr<std::map<std::string, WebhookUse>> FindWebhookUses(client::Command& command) {
  std::map<std::string, WebhookUse> uses;
  ASSIGN_OR_RETURN(const std::vector<Bucket> buckets, Buckets(*command.client).List());
  for (const Bucket& bucket : buckets) {
    const auto notifications = ParseNotifications(bucket.notification);
    if (!notifications.ok()) continue;
    for (const v1::Subscription& one : notifications->subscriptions()) {
      uses[one.target()].buckets.insert(bucket.name);
    }
  }
  client::MetadataClient& metadata = command.client->metadata();
  RETURN_IF_ERROR(metadata.ForEachGroup([&](GroupId group) {
    const auto response = metadata.Ask<v1::GetEventBacklogResponse>(
        client::Target(group), v1::GetEventBacklogRequest(), command.control());
    // An older release has no events.
    if (absl::IsUnimplemented(response.status())) return absl::OkStatus();
    if (!response.ok()) return response.status();
    for (const auto& backlog : response->backlogs()) {
      WebhookUse& use = uses[backlog.target()];
      use.oldest_unix_ms = use.events == 0 ? backlog.oldest_unix_ms()
                                           : std::min(use.oldest_unix_ms, backlog.oldest_unix_ms());
      use.events += backlog.events();
      use.full_shards += backlog.full_shards();
    }
    return absl::OkStatus();
  }));
  return uses;
}

absl::StatusOr<std::string> ReadWebhookFile(absl::string_view flag, const std::string& path) {
  const absl::StatusOr<std::string> text = cli::ReadTextFile(path);
  if (!text.ok()) return client::Annotate(text.status(), absl::StrCat(flag, ": "));
  return std::string(absl::StripAsciiWhitespace(*text));
}

std::string DumpWebhookJson(const nlohmann::json& json) {
  return json.dump(-1, ' ', false, nlohmann::json::error_handler_t::replace);
}

absl::Status RunWebhookAdd(client::Command& command, const WebhookFlags& flags) {
  Webhook webhook{.name = flags.name, .aws_format = flags.format == "aws", .url = flags.url};
  ASSIGN_OR_RETURN(webhook.origin, WebhookOrigin(flags.url));
  if (flags.token_file.has_value()) {
    ASSIGN_OR_RETURN(webhook.token, ReadWebhookFile("--token-file", *flags.token_file));
    if (webhook.token.empty() || webhook.token.size() > kWebhookTokenBytesMax ||
        !std::all_of(webhook.token.begin(), webhook.token.end(), absl::ascii_isprint)) {
      return absl::InvalidArgumentError(
          "--token-file must hold one line of 1 to 8192 printable ASCII characters");
    }
  }
  if (flags.ca_file.has_value()) {
    ASSIGN_OR_RETURN(webhook.certificates, ReadWebhookFile("--ca-file", *flags.ca_file));
    if (!absl::StrContains(webhook.certificates, "-----BEGIN CERTIFICATE-----") ||
        absl::StrContains(webhook.certificates, "PRIVATE KEY-----")) {
      return absl::InvalidArgumentError("--ca-file must hold PEM certificates and no private key");
    }
  }
  Webhooks webhooks(*command.client);
  if (flags.replace && absl::IsNotFound(webhooks.Describe(flags.name).status())) {
    client::Note(
        absl::StrCat("there is no webhook '", flags.name, "' to replace; adding a new one"));
  }
  RETURN_IF_ERROR(webhooks.Add(webhook, flags.replace));
  const std::string arn = WebhookArn(flags.name);
  return client::PrintEither(command, DumpWebhookJson({{"name", flags.name}, {"arn", arn}}),
                             arn + "\n");
}

std::string DescribeBacklog(const WebhookUse& use) {
  if (use.events == 0) return "none";
  return absl::StrCat(use.events, ", the oldest of ", ListedDate(use.oldest_unix_ms),
                      use.full_shards == 0 ? ""
                                           : absl::StrCat("; FULL in ", use.full_shards,
                                                          " shard(s), which refuse changes"));
}

absl::Status RunWebhookList(client::Command& command) {
  Webhooks webhooks(*command.client);
  ASSIGN_OR_RETURN(const std::vector<std::string> names, webhooks.Names());
  ASSIGN_OR_RETURN(auto uses, FindWebhookUses(command));
  nlohmann::json list = nlohmann::json::array();
  std::string text = names.empty() ? "no webhooks; see 'ballast webhook add --help'\n" : "";
  for (const std::string& name : names) {
    const absl::StatusOr<Webhook> read = webhooks.Describe(name);
    if (!read.ok()) {
      client::Note(read.status().message());
      command.failed = true;
      continue;
    }
    const WebhookUse& use = uses[name];
    const char* const format = read->aws_format ? "aws" : "minio";
    list.push_back({{"name", name},
                    {"arn", WebhookArn(name)},
                    {"origin", read->origin},
                    {"format", format},
                    {"buckets", use.buckets},
                    {"backlog_events", use.events},
                    {"oldest_unix_ms", use.oldest_unix_ms},
                    {"full_shards", use.full_shards}});
    absl::StrAppend(&text, name, "\n  arn      ", WebhookArn(name), "\n  receiver ", read->origin,
                    ", format ", format, "\n  buckets  ",
                    use.buckets.empty() ? "none" : absl::StrJoin(use.buckets, " "), "\n  backlog  ",
                    DescribeBacklog(use), "\n");
  }
  return client::PrintEither(command, DumpWebhookJson({{"webhooks", list}}), text);
}

// Returns their number. Buckets may go on adding events, so it gives up after twice `expected`.
absl::StatusOr<uint64_t> DiscardEvents(client::Command& command, const std::string& name,
                                       uint64_t expected) {
  client::MetadataClient& metadata = command.client->metadata();
  v1::FetchEventsRequest fetch;
  fetch.set_target(name);
  uint64_t total = 0;
  RETURN_IF_ERROR(metadata.ForEachGroup([&](GroupId group) -> absl::Status {
    const client::Target target(group);
    for (const uint64_t limit = total + 2 * expected; total < limit;) {
      ASSIGN_OR_RETURN(const auto fetched,
                       metadata.Ask<v1::FetchEventsResponse>(target, fetch, command.control()));
      if (fetched.events().empty()) break;
      std::vector<const v1::Event*> events;
      for (const v1::Event& event : fetched.events()) events.push_back(&event);
      RETURN_IF_ERROR(AcknowledgeEvents(*command.client, group, name, events, command.control()));
      total += fetched.events().size();
    }
    return absl::OkStatus();
  }));
  return total;
}

absl::Status RunWebhookRemove(client::Command& command, const WebhookFlags& flags) {
  ASSIGN_OR_RETURN(auto uses, FindWebhookUses(command));
  const WebhookUse& use = uses[flags.name];
  if (!flags.force && (!use.buckets.empty() || use.events > 0)) {
    return absl::FailedPreconditionError(absl::StrCat(
        "webhook '", flags.name, "' has ", use.events, " undelivered event(s) and is used by ",
        use.buckets.empty() ? "no bucket" : absl::StrJoin(use.buckets, ", "),
        "; --force removes it and discards its events"));
  }
  const absl::Status removed = Webhooks(*command.client).Remove(flags.name);
  // With its reason, the error would be printed as that of a missing object.
  RETURN_IF_ERROR(absl::IsNotFound(removed) ? absl::NotFoundError(removed.message()) : removed);
  // An endpoint may have discarded some of them meanwhile.
  ASSIGN_OR_RETURN(const uint64_t here, DiscardEvents(command, flags.name, use.events));
  const uint64_t discarded = std::max(here, use.events);
  return client::PrintEither(
      command, DumpWebhookJson({{"removed", flags.name}, {"discarded_events", discarded}}),
      absl::StrCat("removed webhook ", flags.name, "; ", discarded, " event(s) discarded\n"));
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
  verbs.Add("webhook list", "List the webhooks with their buckets and backlog", RunWebhookList)
      .Footer("Example: ballast webhook list");
  verbs
      .Add("webhook remove", "Remove a webhook that has no buckets and no backlog",
           [flags](client::Command& command) { return RunWebhookRemove(command, *flags); })
      .Positional("NAME", &flags->name, "Its name")
      .Bool("--force", &flags->force,
            "Remove it even so, and discard its present and future events")
      .Environment("")
      .Footer("Example: ballast webhook remove indexer");
}

}  // namespace ballast::s3
