// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <set>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "gateway/s3/api/options.h"
#include "gateway/s3/model/stored_config.h"
#include "gateway/s3/model/webhooks.h"

// What the applied keys of model/minio_config.h do. A bad entry affects no other.

namespace ballast::s3::config {

inline constexpr char kConsoleUrl[] = "MINIO_BROWSER_REDIRECT_URL";

// INVALID_ARGUMENT if the entry, with the nodes' variables, cannot be applied. Pure.
absl::Status CheckEntry(const Stored& stored, const std::string& entry);
// The same for an integration or audit webhook, in settings that include the variables.
absl::Status CheckService(const Settings& settings, const std::string& entry);
// Of an event or audit webhook. INVALID_ARGUMENT. Pure.
absl::StatusOr<Webhook> WebhookOf(const Settings& settings, const std::string& entry,
                                  const std::string& authorities);
std::string ProviderNameOf(const std::string& entry);

// The settings that an endpoint reads only at its start, by the name of their flag. Pure.
Values StartSettingsOf(const Settings& settings);
// Applies those whose flag is not among `given`, and returns a line for each bad one. Pure.
std::vector<std::string> ApplyStartSettings(const Settings& settings,
                                            const std::set<std::string>& given,
                                            EndpointOptions& options);

// INVALID_ARGUMENT if the entry's webhook or provider has no space, or the name of one that a command added.
absl::Status CheckTargetFits(client::Client& client, const Stored& stored,
                             const std::string& entry);
// Makes the store's webhooks and providers agree with the record, and returns a line for each entry that
// it had to skip. Writes only what differs. After a failure, the next call completes it. A webhook
// with undelivered events is removed only if its entry is among `changed`, since a start without its
// variables may be a mistake.
absl::StatusOr<std::vector<std::string>> SyncTargets(client::Client& client,
                                                     const std::set<std::string>& changed = {});

}  // namespace ballast::s3::config
