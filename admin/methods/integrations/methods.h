// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>
#include <vector>

#include "admin/methods/call.h"
#include "catalog/config/stored_config.h"
#include "protos/admin_config.pb.h"
#include "protos/admin_integrations.pb.h"

namespace ballast::admin {

// The kinds of integration with the description of their keys, for forms and help. Pure.
std::vector<v1::admin::IntegrationKind> IntegrationKinds();

// The checks and effects that all changes of the stored configuration share.

namespace config = s3::config;

// In MinIO, admin:ConfigUpdate covers all settings. Other users must not gain by it what Ballast's own
// methods keep behind `action`. PERMISSION_DENIED.
absl::Status CheckConfigAction(const Call& call, absl::string_view what, absl::string_view action);
absl::Status CheckEntryAction(const Call& call, const std::string& entry);

// Those of all nodes, and above them those of the process that responds.
config::Settings VariablesOf(const Call& call, const config::Stored& stored);

// Checks the caller's rights and the new values, and contacts no service. `given` has the values of the
// request. Only entries that change are checked, so that one which came from MinIO blocks no other.
absl::StatusOr<api::ChangeConfigResponse> CheckConfigChange(Call& call,
                                                            const config::Settings& before,
                                                            const config::Stored& after,
                                                            const config::Settings& given);

// The next two contact services. Requires: CheckConfigChange has passed.
// Returns what was verified. The error names what is wrong. A dry run creates no AMQP exchange.
absl::StatusOr<std::vector<std::string>> ProbeEntry(Call& call, const config::Stored& stored,
                                                    const std::string& entry, bool dry_run);
// FAILED_PRECONDITION if encrypted objects would become unreadable.
absl::Status CheckKeysStayReadable(Call& call, const config::Settings& before,
                                   const config::Stored& after);
// FAILED_PRECONDITION for an error of ProbeEntry.
absl::Status FailedConnectionTest(const std::string& entry, const absl::Status& error);

// Applies a stored change to webhooks, providers and this endpoint, and adds warnings to it.
absl::Status PublishConfigChange(Call& call, api::ChangeConfigResponse& change);

}  // namespace ballast::admin
