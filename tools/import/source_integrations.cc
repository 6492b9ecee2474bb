// SPDX-License-Identifier: Apache-2.0
#include "tools/import/source_integrations.h"

#include <string>
#include <utility>
#include <vector>

#include "absl/strings/str_split.h"
#include "absl/strings/strip.h"
#include "common/base/status_macros.h"
#include "gateway/admin/minio/encrypted_body.h"
#include "gateway/s3/model/integration_rules.h"
#include "gateway/s3/model/minio_config_text.h"
#include "protos/admin_integrations.pb.h"

namespace ballast::s3::importer {
namespace {

absl::StatusOr<config::Settings> FetchSourceSettings(const StoreJob& job,
                                                     const StoreOptions& source) {
  StoreRequest request;
  request.admin_route = "config";
  ASSIGN_OR_RETURN(const StoreReply reply, job.source.CallWithRetries(request));
  ASSIGN_OR_RETURN(const std::string text, admin::minio::DecryptBody(source.secret, reply.body));
  ASSIGN_OR_RETURN(const config::Settings stored, config::SetLines({}, text));
  config::Values variables;  // an export has them as comments
  for (absl::string_view line : absl::StrSplit(text, '\n')) {
    if (!absl::ConsumePrefix(&line, "# ")) continue;
    const std::pair<std::string, std::string> pair = absl::StrSplit(line, absl::MaxSplits('=', 1));
    variables.insert(pair);
  }
  return config::Overlay(stored, config::SettingsOfVariables(variables));
}

}  // namespace

void NoteSourceIntegrations(const StoreJob& job, const StoreOptions& source) {
  const config::Settings settings = FetchSourceSettings(job, source).value_or(config::Settings());
  for (const auto& [entry, values] : settings) {
    const config::Subsystem* const row = config::SubsystemOf(entry);
    if (row != nullptr && row->is_unsupported() && config::IsInUse(settings, entry))
      job.report.AddNote("", entry, config::RefusalOf(*row, row->name));
  }
  const std::vector<std::string> needed = config::IntegrationsInUse(settings);
  if (needed.empty()) return;
  v1::admin::ListIntegrationsRequest request;
  request.set_skip_health(true);
  v1::admin::ListIntegrationsResponse listed;
  if (job.admin != nullptr) job.admin(request, listed).IgnoreError();
  std::vector<std::string> present;
  for (const v1::admin::Integration& one : listed.integrations()) {
    if (one.health() != v1::admin::Integration::HEALTH_DISABLED) present.push_back(one.entry());
  }
  const std::string lack = config::LackingIntegrations("the destination", needed, present);
  if (!lack.empty()) job.report.AddNote("", "integrations", lack);
}

}  // namespace ballast::s3::importer
