// SPDX-License-Identifier: Apache-2.0
#include "gateway/s3/config_watch.h"

#include <map>
#include <utility>

#include "absl/strings/str_cat.h"
#include "client/public/client.h"
#include "common/base/log.h"
#include "common/base/status_macros.h"
#include "gateway/s3/config_effects.h"
#include "gateway/s3/model/event_targets.h"
#include "gateway/s3/notify/event_record.h"
#include "gateway/s3/notify/read_events.h"
#include "gateway/s3/observe/minio_audit.h"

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

}  // namespace ballast::s3::config
