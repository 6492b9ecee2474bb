// SPDX-License-Identifier: Apache-2.0
#include "catalog/config/webhooks.h"

#include <cstdint>
#include <optional>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "catalog/documents/notification_rules.h"
#include "common/base/printable.h"
#include "common/base/status_macros.h"
#include "common/types/objects/events.h"

namespace ballast::s3 {

Webhooks::Webhooks(client::Client& client)
    : records_(client, {.prefix = kWebhooksPrefix,
                        .noun = "webhook",
                        .count_max = kCountMax,
                        .replace_hint = "use --replace",
                        .repair_hint = "add it again with 'ballast webhook add --replace'"}) {}

absl::Status Webhooks::Add(const Webhook& webhook, bool replace) {
  SealedRecord record{{{"origin", webhook.origin},
                       {"format", webhook.aws_format ? "aws" : "minio"},
                       {"certificates", webhook.certificates}},
                      absl::StrCat(webhook.url, "\n", webhook.token)};
  if (webhook.configured) record.fields["source"] = "configuration";
  if (webhook.paused) record.fields["state"] = "paused";
  return records_.Store(webhook.name, record, replace ? std::nullopt : std::optional<uint64_t>(0));
}

absl::StatusOr<Webhook> Webhooks::Read(const std::string& name, bool with_secrets) {
  ASSIGN_OR_RETURN(SealedRecord record, records_.Read(name, with_secrets));
  const std::pair<std::string, std::string> lines = absl::StrSplit(record.secrets, '\n');
  return Webhook{.name = name,
                 .origin = record.fields["origin"],
                 .aws_format = record.fields["format"] == "aws",
                 .certificates = record.fields["certificates"],
                 .url = lines.first,
                 .token = lines.second,
                 .configured = record.fields.contains("source"),
                 .paused = record.fields.contains("state")};
}

config::Settings BrokerEntriesOf(const config::Stored& stored) {
  const config::Settings all = stored.Effective();
  config::Settings entries;
  for (const auto& [entry, values] : all) {
    const std::string target = EventTargetOfEntry(entry);
    if (IsBrokerTarget(target) && config::IsInUse(all, entry))
      entries[EntryOfEventTarget(target)] = values;
  }
  return entries;
}

std::vector<std::string> RemoveRulesWithoutBroker(std::string& xml, const config::Stored& stored) {
  const config::Settings entries = BrokerEntriesOf(stored);
  std::vector<std::string> removed = RemoveBrokerRules(
      xml, [&entries](const std::string& entry) { return !entries.contains(entry); });
  for (std::string& rule : removed)
    rule = PrintableText(rule) + " (its broker is disabled or not configured)";
  return removed;
}

}  // namespace ballast::s3
