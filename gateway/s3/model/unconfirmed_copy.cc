// SPDX-License-Identifier: Apache-2.0
#include "gateway/s3/model/unconfirmed_copy.h"

#include <string>
#include <vector>

#include "absl/algorithm/container.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "client/admin/session_epoch.h"
#include "common/base/status_macros.h"
#include "common/types/restore_record.h"
#include "gateway/s3/model/destinations.h"
#include "gateway/s3/model/stored_config.h"
#include "gateway/s3/model/webhooks.h"

namespace ballast::s3 {
namespace {

absl::StatusOr<bool> HasReceivers(client::Client& client) {
  ASSIGN_OR_RETURN(const std::vector<std::string> destinations, Destinations(client).Names());
  ASSIGN_OR_RETURN(const std::vector<std::string> webhooks, Webhooks(client).Names());
  if (!destinations.empty() || !webhooks.empty()) return true;
  ASSIGN_OR_RETURN(const std::vector<std::string> entries, config::ReadIntegrationNames(client));
  return absl::c_any_of(entries, [](const std::string& entry) {
    return absl::StartsWith(entry, "notify_") || absl::StartsWith(entry, "audit_");
  });
}

}  // namespace

absl::StatusOr<bool> NeedsConfirmation(client::Client& client, client::Cancellation* cancel) {
  return runs_on_unrecorded_copy ? true : client::IsUnconfirmedCopy(client, cancel);
}

absl::Status CheckConfirmed(client::Client& client, client::Cancellation* cancel) {
  ASSIGN_OR_RETURN(const bool unconfirmed, NeedsConfirmation(client, cancel));
  if (!unconfirmed) return absl::OkStatus();
  return absl::FailedPreconditionError(absl::StrCat(kUnconfirmedCopyText, "; ", kConfirmCopyAdvice,
                                                    ", run '", kConfirmCopyCommand, "'"));
}

client::Findings FindUnconfirmedCopy(client::Client& client, client::Cancellation* cancel) {
  if (!NeedsConfirmation(client, cancel).value_or(false)) return {};
  if (!HasReceivers(client).value_or(true)) return {};
  return {client::MakeFinding(v1::Finding::CODE_COPY_LIMITED, v1::Finding::SEVERITY_DEGRADED, {},
                              kUnconfirmedCopyText, {kConfirmCopyAdvice, kConfirmCopyCommand})};
}

}  // namespace ballast::s3
