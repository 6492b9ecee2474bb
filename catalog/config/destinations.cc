// SPDX-License-Identifier: Apache-2.0
#include "catalog/config/destinations.h"

#include <map>
#include <utility>

#include "absl/algorithm/container.h"
#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_split.h"
#include "catalog/config/stored_config.h"
#include "catalog/config/webhooks.h"
#include "catalog/identity/session_epoch.h"
#include "common/base/status_macros.h"
#include "common/types/cluster/restore_record.h"
#include "common/types/objects/history.h"

namespace ballast::s3 {

Destinations::Destinations(client::Client& client)
    : client_(client),
      records_(client, {.prefix = kDestinationsPrefix,
                        .noun = "destination",
                        .count_max = kCountMax,
                        .replace_hint = "change it with 'ballast destination set'",
                        .repair_hint = "give it its secret again with 'ballast destination set'"}) {
}

absl::Status Destinations::Store(const Destination& destination) {
  SealedRecord record{{{"url", destination.url},
                       {"region", destination.region},
                       {"access_key_id", destination.key_id},
                       {"certificates", destination.certificates},
                       {"bandwidth", absl::StrCat(destination.bandwidth_bytes_per_second)}},
                      destination.secret};
  if (destination.allow_plaintext) record.fields["plaintext"] = "allowed";
  record.fields["check_interval_ms"] = absl::StrCat(destination.check.interval_ms);
  record.fields["check_requests"] = absl::StrCat(destination.check.requests);
  record.fields["check_bytes"] = absl::StrCat(destination.check.bytes);
  if (!destination.predecessors.empty())
    record.fields["predecessors"] = absl::StrJoin(destination.predecessors, " ");
  if (destination.from_mc) record.fields["creator"] = "mc";
  if (!destination.proxy.empty()) {
    record.fields["proxy"] = destination.proxy;
    absl::StrAppend(&record.secrets, "\n", destination.proxy_credentials);
  }
  return records_.Store(destination.name, record, destination.generation);
}

absl::StatusOr<Destination> Destinations::Open(const std::string& name) {
  ASSIGN_OR_RETURN(Destination destination, Unseal(name));
  RETURN_IF_ERROR(CheckConfirmed(client_));
  return destination;
}

absl::StatusOr<Destination> Destinations::Read(const std::string& name, bool with_secret) {
  ASSIGN_OR_RETURN(SealedRecord record, records_.Read(name, with_secret));
  std::map<std::string, std::string>& fields = record.fields;
  Destination destination{.name = name,
                          .url = fields["url"],
                          .region = fields["region"],
                          .key_id = fields["access_key_id"],
                          .certificates = fields["certificates"],
                          .allow_plaintext = fields["plaintext"] == "allowed",
                          .from_mc = fields["creator"] == "mc",
                          .secret = std::move(record.secrets),
                          .generation = record.generation};
  const auto read_optional = [&fields](const char* field, uint64_t& value) {
    return !fields.contains(field) || absl::SimpleAtoi(fields[field], &value);
  };
  if (destination.url.empty() ||
      !read_optional("check_interval_ms", destination.check.interval_ms) ||
      !read_optional("check_requests", destination.check.requests) ||
      !read_optional("check_bytes", destination.check.bytes) ||
      !absl::SimpleAtoi(fields["bandwidth"], &destination.bandwidth_bytes_per_second)) {
    return absl::DataLossError(absl::StrCat("destination '", name, "' has a damaged record"));
  }
  destination.proxy = fields["proxy"];
  destination.predecessors = absl::StrSplit(fields["predecessors"], ' ', absl::SkipEmpty());
  if (const size_t end = destination.secret.find('\n'); end != std::string::npos) {
    destination.proxy_credentials = destination.secret.substr(end + 1);
    destination.secret.resize(end);
  }
  return destination;
}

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
