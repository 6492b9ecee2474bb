// SPDX-License-Identifier: Apache-2.0
#include "gateway/s3/model/webhooks.h"

#include <nlohmann/json.hpp>
#include <utility>

#include "absl/algorithm/container.h"
#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "client/object/object_lister.h"
#include "client/public/sink.h"
#include "client/public/source.h"
#include "common/base/status_macros.h"
#include "common/security/crypto.h"
#include "common/types/error.h"
#include "common/types/events.h"

namespace ballast::s3 {
namespace {

constexpr uint64_t kWebhookBytesMax = MiB(2);

std::string WebhookKey(const std::string& name) { return absl::StrCat(kWebhooksPrefix, name); }

absl::Status ExplainWebhook(const std::string& name, const absl::Status& status) {
  if (ReasonOf(status) == v1::REASON_OBJECT_NOT_FOUND) {
    return MakeError(v1::REASON_OBJECT_NOT_FOUND, absl::StrCat("no such webhook: '", name, "'"));
  }
  return ReasonOf(status) == v1::REASON_GENERATION_MISMATCH
             ? absl::AlreadyExistsError(
                   absl::StrCat("webhook '", name, "' already exists; use --replace"))
             : status;
}

}  // namespace

absl::Status Webhooks::Add(const Webhook& webhook, bool replace) {
  if (!IsEventTargetName(webhook.name)) {
    return InvalidArgument("a webhook's name has 1 to 64 letters, digits, hyphens and underscores");
  }
  ASSIGN_OR_RETURN(const std::vector<std::string> names, Names());
  if (names.size() >= kCountMax && !absl::c_linear_search(names, webhook.name)) {
    return InvalidArgument(absl::StrCat("a store has at most ", kCountMax, " webhooks"));
  }
  ASSIGN_OR_RETURN(const std::string sealing_key, keys_.SealingKey());
  const std::string key = WebhookKey(webhook.name);
  std::string secrets = absl::StrCat(webhook.url, "\n", webhook.token);
  if (!sealing_key.empty()) secrets = security::Seal(sealing_key, key, secrets);
  const nlohmann::json record = {
      {"origin", webhook.origin},
      {"format", webhook.aws_format ? "aws" : "minio"},
      {"certificates", webhook.certificates},
      {sealing_key.empty() ? "secrets" : "sealed_secrets", absl::Base64Escape(secrets)}};
  const std::string text = record.dump(-1, ' ', false, nlohmann::json::error_handler_t::replace);
  client::PutOptions put;
  if (!replace) put.if_generation_match = 0;
  return ExplainWebhook(webhook.name,
                        client_.Put(key, *client::MakeStringSource(text), put).status());
}

absl::StatusOr<std::vector<std::string>> Webhooks::Names() {
  client::ListOptions list;
  list.prefix = std::string(kWebhooksPrefix);
  ASSIGN_OR_RETURN(const auto page, client_.Lister(list).Next(kListPageMax));
  std::vector<std::string> names;
  names.reserve(page.size());
  for (const v1::ObjectInfo& object : page) {
    names.push_back(object.key().substr(kWebhooksPrefix.size()));
  }
  return names;
}

absl::Status Webhooks::Remove(const std::string& name) {
  return ExplainWebhook(name, client_.Delete(WebhookKey(name), {}).status());
}

absl::StatusOr<Webhook> Webhooks::Read(const std::string& name, bool with_secrets) {
  std::string text;
  const auto sink = client::MakeStringSink(&text, kWebhookBytesMax);
  RETURN_IF_ERROR(ExplainWebhook(name, client_.Get(WebhookKey(name), *sink, {}).status()));
  const nlohmann::json record = nlohmann::json::parse(text, nullptr, /*allow_exceptions=*/false);
  const auto field = [&record](const char* wanted) {
    const auto it = record.find(wanted);
    return it != record.end() && it->is_string() ? it->get<std::string>() : std::string();
  };
  const auto unusable = [&name](absl::string_view why) {
    return absl::DataLossError(absl::StrCat("webhook '", name, "' ", why,
                                            "; add it again with 'ballast webhook add --replace'"));
  };
  const bool sealed = record.contains("sealed_secrets");
  std::string secrets;
  if (!absl::Base64Unescape(field(sealed ? "sealed_secrets" : "secrets"), &secrets) ||
      secrets.empty()) {
    return unusable("has a damaged record");
  }
  Webhook webhook{name, field("origin"), field("format") == "aws", field("certificates")};
  if (!with_secrets) return webhook;
  if (sealed) {
    ASSIGN_OR_RETURN(const std::string sealing_key, keys_.SealingKey());
    if (sealing_key.empty()) return unusable("needs a sealing key that this store does not have");
    absl::StatusOr<std::string> plain = security::Unseal(sealing_key, WebhookKey(name), secrets);
    if (!plain.ok()) return unusable("was encrypted with another sealing key");
    secrets = *std::move(plain);
  }
  const std::pair<std::string, std::string> lines = absl::StrSplit(secrets, '\n');
  webhook.url = lines.first;
  webhook.token = lines.second;
  return webhook;
}

}  // namespace ballast::s3
