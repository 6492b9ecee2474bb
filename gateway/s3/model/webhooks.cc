// SPDX-License-Identifier: Apache-2.0
#include "gateway/s3/model/webhooks.h"

#include <cstdint>
#include <optional>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "common/base/status_macros.h"
#include "common/types/events.h"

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

}  // namespace ballast::s3
