// SPDX-License-Identifier: Apache-2.0
#include "s3/config/config_watch.h"

#include <map>
#include <utility>

#include "absl/algorithm/container.h"
#include "absl/strings/ascii.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "catalog/documents/notification_rules.h"
#include "catalog/keys/vault/settings.h"
#include "catalog/records/records.h"
#include "client/master/metadata_client.h"
#include "client/object/all_shards.h"
#include "client/public/client.h"
#include "common/base/log.h"
#include "common/base/status_macros.h"
#include "common/types/error.h"
#include "common/types/objects/events.h"
#include "s3/config/openid_settings.h"
#include "s3/events/delivery_round.h"
#include "s3/events/read_events.h"
#include "s3/events/webhook_sender.h"
#include "s3/integrations/brokers/settings.h"
#include "s3/integrations/ldap/settings.h"
#include "s3/integrations/oidc/provider_store.h"
#include "s3/observe/request_lines.h"

namespace ballast::s3::config {

Watcher::Watcher(client::Client& client, const Process& process, Notifier& notifier,
                 ReadEvents& events)
    : client_(client),
      process_(process),
      notifier_(notifier),
      events_(events),
      cluster_id_(client.cluster().cluster_id()) {
  if (process.at_start.has_value()) restart_id_ = process.at_start->restart_id;
  TellListeners(process.at_start.value_or(Stored()));
  SetAuditTargets(process.at_start.value_or(Stored()));
  job_.Start(
      {.name = "configuration", .interval = absl::Seconds(1), .first_delay = absl::Seconds(1)},
      [this] { return Refresh(); });
}

Watcher::~Watcher() { stop_.Cancel(); }

absl::Status Watcher::Refresh() {
  const uint64_t seen = generation_;
  ASSIGN_OR_RETURN(const uint64_t generation, ReadGeneration(client_, &stop_));
  if (generation != 0 && generation < seen) {  // the metadata was restored
    const absl::MutexLock lock(&listeners_mu_);
    told_.generation = generation_ = 0;
  }
  Stored stored;
  if (generation != generation_) {
    ASSIGN_OR_RETURN(stored, Read(client_));
    TellListeners(stored);
    SetAuditTargets(stored);
  }
  {
    const absl::MutexLock lock(&mu_);
    if (!restart_id_.has_value() && stored.generation == generation)
      restart_id_ = stored.restart_id;
    if (stored.restart_id.empty() || restart_id_.value_or(stored.restart_id) == stored.restart_id)
      return absl::OkStatus();
    restart_id_ = stored.restart_id;
  }
  if (process_.restart == nullptr) return absl::OkStatus();
  if (const absl::Status status = process_.restart(/*dry_run=*/false); !status.ok())
    LogError("config.restart_refused", {{"error", status.message()}});
  return absl::OkStatus();
}

Watcher::Subscription Watcher::Subscribe(Listener listener) {
  const absl::MutexLock lock(&listeners_mu_);
  listener(told_.settings, told_.authorities);
  const auto position = listeners_.insert(listeners_.end(), std::move(listener));
  return {this, [position](Watcher* watcher) {
            const absl::MutexLock erasing(&watcher->listeners_mu_);
            watcher->listeners_.erase(position);
          }};
}

void Watcher::TellListeners(const Stored& stored) {
  const absl::MutexLock lock(&listeners_mu_);
  if (stored.generation != 0 && stored.generation <= told_.generation) return;
  told_ = {.settings = Overlay(stored.settings, stored.VariableSettings(process_.variables)),
           .authorities = stored.authorities,
           .generation = stored.generation};
  for (const Listener& listener : listeners_) listener(told_.settings, told_.authorities);
}

void Watcher::SetAuditTargets(const Stored& stored) {
  const Settings settings = Overlay(stored.settings, process_.variables);
  std::map<std::string, Webhook> webhooks;
  for (const auto& [entry, values] : settings) {
    if (!IsEntryOf(entry, kAuditWebhook) || !IsInUse(settings, entry)) continue;
    const absl::StatusOr<Webhook> webhook = WebhookOf(settings, entry, stored.authorities);
    if (webhook.ok()) {
      webhooks[AuditTargetOf(webhook->name)] = *webhook;
    } else {
      LogError("config.not_applied", {{"error", webhook.status().message()}});
    }
  }
  const absl::MutexLock lock(&mu_);
  if (stored.generation != 0 && stored.generation < generation_) return;
  audit_.clear();
  for (const auto& [target, webhook] : webhooks) audit_.push_back(target);
  notifier_.SetAuditWebhooks(std::move(webhooks));
  audits_ = !audit_.empty();
  generation_ = stored.generation;
}

void Watcher::OnRequest(const RequestRecord& record) {
  if (!audits_ || record.operation == "Health") return;
  std::vector<std::string> targets;
  {
    const absl::ReaderMutexLock lock(&mu_);
    targets = audit_;
  }
  for (std::string& entry : MinioAuditEntries(record, cluster_id_)) {
    const v1::Event event =
        AuditEvent(std::move(entry), absl::StrCat("request ", record.id), record.begun);
    for (const std::string& target : targets) events_.Push(target, event);
  }
}

namespace {

// Declares the stored providers, as a node declares those of its variables.
constexpr char kProviderOwner[] = "configuration";
constexpr size_t kConfiguredTokenBytesMax = 8192;

absl::Status BadEntry(const std::string& entry, absl::string_view problem) {
  return absl::InvalidArgumentError(absl::StrCat(entry, ": ", problem));
}

absl::StatusOr<OpenIdSettings> ProviderOfEntry(const Stored& stored, const std::string& entry) {
  Values variables = {{kConsoleUrl, stored.Variables()[kConsoleUrl]}};
  Settings settings = stored.Effective();
  for (const auto& [key, value] : settings[entry]) variables[VariableOf(entry, key)] = value;
  absl::StatusOr<OpenIdSettings> read = ReadOpenIdSettings(variables);
  if (!read.ok()) return BadEntry(entry, read.status().message());
  for (oidc::Provider& provider : read->providers) provider.certificates = stored.authorities;
  return read;
}

// Returns the rule that the value breaks, or null.
const char* ApplyStartSetting(const std::string& flag, const std::string& value,
                              EndpointOptions& options) {
  if (flag == "--region") {
    if (!IsEventTargetName(value))
      return "a region has 1 to 64 letters, digits, hyphens and underscores";
    options.region = value;
  } else if (flag == "--cors-origin") {
    options.cors_origins = oidc::SplitList(value, ",");
    std::erase(options.cors_origins, "none");
  } else if (flag == "--requests-max") {
    auto count = options.admission.requests_max;
    if (!absl::SimpleAtoi(value, &count)) return "api requests_max must be a number";
    options.admission.requests_max = count;
  } else {
    absl::Duration wait;
    if (!absl::ParseDuration(value, &wait) || wait < absl::ZeroDuration() || wait > absl::Hours(24))
      return "api requests_deadline must be a duration of at most 24h, such as 30s";
    options.admission.deadline = wait;
  }
  return nullptr;
}

absl::Status StoreConfiguredWebhook(Webhooks& webhooks, const Webhook& wanted) {
  const absl::StatusOr<Webhook> present = webhooks.Open(wanted.name);
  if (!present.ok()) {
    if (!absl::IsNotFound(present.status()) && !absl::IsDataLoss(present.status()))
      return present.status();
  } else if (!present->configured) {
    return InvalidArgument(
        absl::StrCat("the webhook '", wanted.name, "' of 'ballast webhook add' takes precedence"));
  } else if (*present == wanted) {
    return absl::OkStatus();
  }
  return webhooks.Add(wanted, /*replace=*/true);
}

absl::Status PauseWebhook(Webhooks& webhooks, const std::string& name) {
  ASSIGN_OR_RETURN(Webhook webhook, webhooks.Open(name));
  if (std::exchange(webhook.paused, true)) return absl::OkStatus();
  return webhooks.Add(webhook, /*replace=*/true);
}

absl::StatusOr<bool> HasUndeliveredEvents(client::Client& client, const std::string& webhook) {
  v1::GetEventBacklogRequest request;
  request.set_exact(true);
  request.set_qualified(true);
  ASSIGN_OR_RETURN(const auto groups, client::AskAllShards<v1::GetEventBacklogResponse>(
                                          client.metadata(), request, client::CallControl()));
  for (const v1::GetEventBacklogResponse& group : groups) {
    for (const auto& backlog : group.backlogs()) {
      if (TargetOfQueue(backlog.target()) == webhook) return true;
    }
  }
  return false;
}

absl::Status SyncWebhooks(client::Client& client, const Stored& stored,
                          const std::set<std::string>& changed,
                          std::vector<std::string>& problems) {
  const Settings settings = stored.Effective();
  Values entries;  // by target
  for (const auto& [entry, values] : settings) {
    if (IsEntryOf(entry, kEventWebhook) && IsInUse(settings, entry))
      entries[TargetOf(entry)] = entry;
  }
  Webhooks webhooks(client);
  ASSIGN_OR_RETURN(const std::vector<std::string> names, webhooks.Names());
  for (const std::string& name : names) {
    if (entries.contains(name)) continue;
    const absl::StatusOr<Webhook> present = webhooks.Describe(name);
    if (present.ok() && !present->configured) continue;
    const std::string entry = kEventWebhook + (name == "_" ? "" : ":" + name);
    if (present.ok() && HasUndeliveredEvents(client, name).value_or(true)) {
      // A variable that is missing at one start does not stop the delivery.
      const bool pauses = present->paused || changed.contains(entry);
      if (pauses) RETURN_IF_ERROR(PauseWebhook(webhooks, name));
      problems.push_back(absl::StrCat(
          entry, " is no longer configured, but stays because it has undelivered events",
          pauses ? ", which wait until it is configured again" : "",
          "; 'ballast webhook remove --force' discards them"));
      continue;
    }
    const absl::Status removed = present.ok() ? webhooks.Remove(name) : present.status();
    if (absl::IsNotFound(removed) || absl::IsDataLoss(removed)) continue;
    RETURN_IF_ERROR(removed);
    LogWarning("config.webhook_removed", {{"webhook", name}});
  }
  for (const auto& [name, entry] : entries) {
    const absl::StatusOr<Webhook> wanted = WebhookOf(settings, entry, stored.authorities);
    const absl::Status status =
        wanted.ok() ? StoreConfiguredWebhook(webhooks, *wanted) : wanted.status();
    if (!absl::IsInvalidArgument(status)) RETURN_IF_ERROR(status);
    if (!status.ok()) problems.push_back(absl::StrCat("NOT applied: ", status.message()));
  }
  return absl::OkStatus();
}

absl::Status SyncProviders(client::Client& client, const Stored& stored,
                           std::vector<std::string>& problems) {
  OpenIdSettings all;
  for (const auto& [entry, values] : stored.settings) {
    if (!IsEntryOf(entry, kOpenId)) continue;
    const absl::StatusOr<OpenIdSettings> one = ProviderOfEntry(stored, entry);
    if (!one.ok()) {
      problems.push_back(absl::StrCat("NOT applied: ", one.status().message()));
      continue;
    }
    all.providers.insert(all.providers.end(), one->providers.begin(), one->providers.end());
    problems.insert(problems.end(), one->warnings.begin(), one->warnings.end());
  }
  oidc::ProviderStore providers(client);
  ASSIGN_OR_RETURN(std::vector<std::string> others, providers.Names());
  for (const oidc::Provider& provider : all.providers) std::erase(others, provider.name);
  for (const std::string& name : others)
    RETURN_IF_ERROR(providers.Withdraw(name, kProviderOwner).status());
  for (const oidc::Provider& provider : all.providers) {
    const absl::Status status = providers.Declare(provider, kProviderOwner);
    if (status.ok()) continue;
    if (!absl::IsAlreadyExists(status) && !absl::IsInvalidArgument(status)) RETURN_IF_ERROR(status);
    problems.push_back(
        absl::StrCat("NOT applied: ", kOpenId, ":", provider.name, ": ", status.message()));
  }
  return absl::OkStatus();
}

}  // namespace

std::string ProviderNameOf(const std::string& entry) {
  return entry == kOpenId ? "default" : TargetOf(entry);
}

absl::StatusOr<Webhook> WebhookOf(const Settings& settings, const std::string& entry,
                                  const std::string& authorities) {
  Webhook webhook{.name = TargetOf(entry),
                  .certificates = authorities + ValueOf(settings, entry, "tls_ca"),
                  .url = ValueOf(settings, entry, "endpoint"),
                  .token = ValueOf(settings, entry, "auth_token"),
                  .configured = true,
                  .bare_token = IsEntryOf(entry, kAuditWebhook)};
  const absl::StatusOr<std::string> origin = WebhookOrigin(webhook.url);
  if (!origin.ok()) return BadEntry(entry, origin.status().message());
  webhook.origin = *origin;
  if (webhook.token.size() > kConfiguredTokenBytesMax ||
      !absl::c_all_of(webhook.token, absl::ascii_isprint)) {
    return BadEntry(entry, "auth_token has at most 8192 printable ASCII characters");
  }
  if (!IsEventTargetName(webhook.name))
    return BadEntry(entry, "a target has 1 to 64 letters, digits, hyphens and underscores");
  return webhook;
}

absl::Status CheckService(const Settings& settings, const std::string& entry) {
  if (!IsInUse(settings, entry)) return absl::OkStatus();
  if (IsEntryOf(entry, kVault)) return vault::SettingsOf(settings, entry, "").status();
  if (IsEntryOf(entry, kLdap)) return ldap::SettingsOf(settings, entry, "").status();
  if (IsEntryOf(entry, kKafka) || IsEntryOf(entry, kAmqp))
    return brokers::SettingsOf(settings, entry, "").status();
  return WebhookOf(settings, entry, "").status();
}

absl::Status CheckEntry(const Stored& stored, const std::string& entry) {
  if (!stored.settings.contains(entry)) return absl::OkStatus();
  for (const char* key : {"enable", "root_access"}) {
    const std::string value = ValueOf(stored.settings, entry, key);
    if (!value.empty() && !ParseSwitch(value).has_value())
      return BadEntry(entry, absl::StrCat(key, " must be on or off"));
  }
  if (IsEntryOf(entry, kOpenId)) return ProviderOfEntry(stored, entry).status();
  if (IsIntegration(entry) || IsEntryOf(entry, kAuditWebhook))
    return CheckService(stored.Effective(), entry);
  EndpointOptions options;
  const auto problems = ApplyStartSettings({{entry, stored.settings.at(entry)}}, {}, options);
  return problems.empty() ? absl::OkStatus() : absl::InvalidArgumentError(problems.front());
}

Values StartSettingsOf(const Settings& settings) {
  Settings set = Normalize(settings);
  Values values = {
      {"--region", set["site"].contains("region") ? set["site"]["region"] : set["region"]["name"]},
      {"--cors-origin", set["api"]["cors_allow_origin"]},
      {"--requests-max", set["api"]["requests_max"]},
      {"--requests-deadline", set["api"]["requests_deadline"]}};
  std::erase_if(values, [](const auto& value) { return value.second.empty(); });
  return values;
}

std::vector<std::string> ApplyStartSettings(const Settings& settings,
                                            const std::set<std::string>& given,
                                            EndpointOptions& options) {
  std::vector<std::string> problems;
  for (const auto& [flag, value] : StartSettingsOf(settings)) {
    if (given.contains(flag)) continue;
    if (const char* rule = ApplyStartSetting(flag, value, options)) problems.emplace_back(rule);
  }
  return problems;
}

absl::Status CheckTargetFits(client::Client& client, const Stored& stored,
                             const std::string& entry) {
  const Subsystem* const row = SubsystemOf(entry);
  const Settings settings = stored.Effective();
  if (!stored.settings.contains(entry) || row == nullptr || row->address.empty() ||
      !IsInUse(settings, entry)) {
    return absl::OkStatus();
  }
  std::vector<std::string> added;  // by commands
  if (row->name == kEventWebhook) {
    Webhooks webhooks(client);
    ASSIGN_OR_RETURN(added, webhooks.Names());
    std::erase_if(added, [&webhooks](const std::string& name) {
      const absl::StatusOr<Webhook> webhook = webhooks.Describe(name);
      return !webhook.ok() || webhook->configured;
    });
  } else if (row->name == kOpenId) {
    oidc::ProviderStore providers(client);
    ASSIGN_OR_RETURN(added, providers.Names());
    std::erase_if(added, [&providers](const std::string& name) {
      const absl::StatusOr<oidc::StoredProvider> provider = providers.Read(name);
      return !provider.ok() || !provider->nodes.empty();
    });
  }
  if (absl::c_linear_search(added, ProviderNameOf(entry)))
    return BadEntry(entry, "one of this name was added with 'ballast'; remove that first");
  static_assert(Webhooks::kCountMax == oidc::kProvidersMax);
  size_t count = added.size();
  for (const auto& other : settings) {
    if (IsEntryOf(other.first, row->name) && IsInUse(settings, other.first)) ++count;
  }
  if (count <= Webhooks::kCountMax) return absl::OkStatus();
  return BadEntry(entry, absl::StrCat("a store has at most ", Webhooks::kCountMax, " of these"));
}

absl::StatusOr<std::vector<std::string>> SyncTargets(client::Client& client,
                                                     const std::set<std::string>& changed) {
  std::vector<std::string> problems;
  RETURN_IF_ERROR(client::RepeatOnConflict([&]() -> absl::Status {
    problems.clear();
    ASSIGN_OR_RETURN(const Stored stored, Read(client));
    absl::Status status = SyncWebhooks(client, stored, changed, problems);
    status.Update(SyncProviders(client, stored, problems));
    // These writes may have undone those for a newer record.
    ASSIGN_OR_RETURN(const uint64_t generation, ReadGeneration(client, nullptr));
    if (generation == stored.generation) return status;
    return ballast::MakeError(v1::REASON_GENERATION_MISMATCH, "the configuration keeps changing");
  }));
  return problems;
}

}  // namespace ballast::s3::config
