// SPDX-License-Identifier: Apache-2.0
#include "admin/methods/integrations/methods.h"

#include <unistd.h>

#include <optional>
#include <set>
#include <utility>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_split.h"
#include "absl/strings/strip.h"
#include "admin/contract.h"
#include "admin/methods/edited.h"
#include "catalog/config/integration_rules.h"
#include "catalog/documents/notification_rules.h"
#include "catalog/keys/vault/probe.h"
#include "catalog/records/sealing_keys.h"
#include "common/base/printable.h"
#include "common/types/error.h"
#include "protos/admin_cluster.pb.h"
#include "protos/admin_ldap.pb.h"
#include "protos/admin_s3.pb.h"
#include "s3/config/config_watch.h"
#include "s3/events/webhook_sender.h"
#include "s3/integrations/brokers/sender.h"
#include "s3/integrations/ldap/lookup.h"

namespace ballast::admin {
namespace {

enum class Need { kRequired, kUsual, kAdvanced };
using enum Need;

struct FieldText {
  Need need;
  const char* key;
  const char* label;
  const char* help = "";
  const char* choices = "";
};

constexpr FieldText kVaultFields[] = {
    {kRequired, "endpoint", "Address", "Such as https://vault.example.com:8200"},
    {kRequired, "key_name", "Key name", "The transit key that wraps new keys"},
    {kUsual, "token", "Token", "Give either a token or an AppRole"},
    {kUsual, "approle_id", "AppRole role ID"},
    {kUsual, "approle_secret", "AppRole secret ID"},
    {kAdvanced, "extra_keys", "Further keys", "Transit keys that clients may name, with commas"},
    {kAdvanced, "namespace", "Namespace"},
    {kAdvanced, "mount", "Path of the transit engine"},
    {kAdvanced, "auth_type", "Login method", "By default, the credentials decide",
     "token approle kubernetes"},
    {kAdvanced, "auth_mount", "Path of the login method"},
    {kAdvanced, "cache_ttl", "Cache time", "For how long unwrapped keys stay in memory"},
    {kAdvanced, "decrypt_only", "Decrypt only", "For a service that another one has replaced"},
    {kAdvanced, "token_file", "Token file"},
    {kAdvanced, "approle_secret_file", "AppRole secret ID file"},
    {kAdvanced, "kubernetes_role", "Kubernetes role"},
    {kAdvanced, "kubernetes_token_file", "Service account token file"},
    {kAdvanced, "capath", "CA file or directory"}};

constexpr FieldText kLdapFields[] = {
    {kRequired, "server_addr", "Server address",
     "HOST:PORT; several, with commas, are tried in order"},
    {kUsual, "lookup_bind_dn", "Lookup account", "The DN of an account that may search"},
    {kUsual, "lookup_bind_password", "Lookup password"},
    {kRequired, "user_dn_search_base_dn", "User base DN", "Separate several with semicolons"},
    {kRequired, "user_dn_search_filter", "User filter", "Such as (uid=%s) or (sAMAccountName=%s)"},
    {kUsual, "group_search_base_dn", "Group base DN", "Separate several with semicolons"},
    {kUsual, "group_search_filter", "Group filter", "Such as (member=%d); %d is the user's DN"},
    {kUsual, "server_starttls", "Use StartTLS", "Instead of LDAPS"},
    {kAdvanced, "server_insecure", "Connect without TLS", "Passwords are then sent in plain text"},
    {kAdvanced, "srv_record_name", "DNS SRV record", "Finds the servers in DNS"},
    {kAdvanced, "sync_interval", "Sync interval", "How often users and groups are checked"},
    {kAdvanced, "accept_new_ids", "Accept new entry IDs",
     "After a rebuild of the directory: a new entry keeps the access keys of its DN"},
    {kAdvanced, "timeout", "Timeout", "Of each connection, bind and search"}};

constexpr FieldText kKafkaFields[] = {
    {kRequired, "brokers", "Brokers", "HOST:PORT; separate several with commas"},
    {kRequired, "topic", "Topic"},
    {kUsual, "tls", "Use TLS"},
    {kUsual, "sasl", "Use SASL"},
    {kUsual, "sasl_mechanism", "SASL mechanism", "", "plain sha256 sha512"},
    {kUsual, "sasl_username", "SASL user"},
    {kUsual, "sasl_password", "SASL password"},
    {kAdvanced, "compression_codec", "Compression", "", "none gzip snappy lz4 zstd"},
    {kAdvanced, "compression_level", "Compression level"}};

constexpr FieldText kAmqpFields[] = {
    {kRequired, "url", "URL", "amqp[s]://USER:PASSWORD@HOST:PORT/VHOST"},
    {kUsual, "exchange", "Exchange", "Without one, the routing key names a queue"},
    {kUsual, "exchange_type", "Exchange type", "Such as direct, fanout or topic"},
    {kUsual, "routing_key", "Routing key"},
    {kUsual, "durable", "Durable exchange"},
    {kAdvanced, "auto_deleted", "Delete the exchange when unused"},
    {kAdvanced, "delivery_mode", "Delivery mode", "1: transient; otherwise persistent", "0 1 2"},
    {kAdvanced, "discard_unroutable", "Discard unroutable events", "Instead of retrying them"},
    {kAdvanced, "mandatory", "Mandatory", "Implied unless unroutable events are discarded"},
    {kAdvanced, "publisher_confirms", "Publisher confirms", "They are always used"}};

constexpr FieldText kWebhookFields[] = {
    {kRequired, "endpoint", "URL", "The http or https URL to which events are posted"},
    {kUsual, "auth_token", "Token", "Sent as a bearer token"}};

// Of the kinds that have these keys.
constexpr FieldText kSharedFields[] = {
    {kUsual, "tls_ca", "CA certificates", "PEM, trusted in addition to the system's"},
    {kAdvanced, "client_tls_cert", "Client certificate", "PEM"},
    {kAdvanced, "client_tls_key", "Client private key", "PEM"},
    {kAdvanced, "tls_skip_verify", "Skip certificate verification",
     "Anyone on the network can then pose as the service"},
    {kAdvanced, "enable", "Enabled"}};

void AddFormFields(const s3::config::Subsystem& row, absl::Span<const FieldText> texts,
                   v1::admin::IntegrationKind& kind) {
  using Field = v1::admin::IntegrationField;
  s3::config::Values defaults = s3::config::DefaultsIn(row.applied);
  defaults["enable"] = "on";  // as in PutIntegration
  for (const FieldText& text : texts) {
    if (!defaults.contains(text.key)) continue;
    const std::string& initial = defaults[text.key];
    Field& field = *kind.add_fields();
    field.set_key(text.key);
    field.set_label(text.label);
    field.set_help(text.help);
    field.set_type(initial == "on" || initial == "off" ? Field::TYPE_SWITCH : Field::TYPE_TEXT);
    if (s3::config::IsListed(row.pem, text.key)) field.set_type(Field::TYPE_PEM);
    field.set_default_value(initial);
    for (const absl::string_view choice : absl::StrSplit(text.choices, ' ', absl::SkipEmpty()))
      field.add_choices(std::string(choice));
    field.set_required(text.need == kRequired);
    field.set_advanced(text.need == kAdvanced);
    field.set_secret(s3::config::IsHiddenKey(row, text.key));
    field.set_variable_only(s3::config::IsListed(row.variable_only, text.key));
    field.set_binds_secrets(s3::config::IsListed(row.route, text.key));
  }
}

v1::admin::IntegrationKind DescribeKind(const char* name, const char* label,
                                        absl::Span<const FieldText> texts) {
  const s3::config::Subsystem& row = *s3::config::SubsystemOf(name);
  v1::admin::IntegrationKind kind;
  kind.set_kind(name);
  kind.set_label(label);
  kind.set_has_names(row.has_targets());
  kind.set_action(std::string(row.action));
  AddFormFields(row, texts, kind);
  AddFormFields(row, kSharedFields, kind);
  return kind;
}

// What callers see of integrations. None of it has a secret.

api::Webhook UseOfEntry(const api::ListWebhooksResponse& targets, const std::string& entry) {
  for (const api::Webhook& target : targets.webhooks()) {
    if (target.name() == s3::EventTargetOfEntry(entry)) return target;
  }
  return {};
}

// From what the servers report; it contacts no service. Each report is fetched at most once.
class HealthReader {
 public:
  explicit HealthReader(Call& call) : call_(call) {}

  absl::Status Add(api::Integration& one) {
    ASSIGN_OR_RETURN(const std::string problem,
                     one.arn().empty() ? ServiceProblem(one) : AddTargetUse(one));
    if (one.health() != api::Integration::HEALTH_UNSPECIFIED) return absl::OkStatus();
    one.set_health(problem.empty() ? api::Integration::HEALTH_OK
                                   : api::Integration::HEALTH_FAILING);
    one.set_problem(problem);
    return absl::OkStatus();
  }

 private:
  // Returns the problem.
  absl::StatusOr<std::string> AddTargetUse(api::Integration& one) {
    if (!targets_.has_value())
      targets_ = CallHere<api::ListWebhooksResponse>(call_, api::ListWebhooksRequest());
    RETURN_IF_ERROR(targets_->status());
    const api::Webhook use = UseOfEntry(**targets_, one.entry());
    one.set_backlog_events(use.backlog_events());
    *one.mutable_buckets() = use.buckets();
    return use.failing_keys() > 0 ? PrintableText(use.error()) : "";
  }

  absl::StatusOr<std::string> ServiceProblem(const api::Integration& one) {
    if (!status_.has_value())
      status_ = CallHere<api::GetStatusResponse>(call_, api::GetStatusRequest());
    RETURN_IF_ERROR(status_->status());
    for (const v1::Finding& finding : (*status_)->findings()) {
      if (one.kind() == config::kLdap
              ? finding.code() == v1::Finding::CODE_DIRECTORY_UNAVAILABLE
              : finding.code() == v1::Finding::CODE_KEY_SERVICE_UNAVAILABLE &&
                    absl::StrContains(finding.text(), one.entry() + ": ")) {
        return finding.text();
      }
    }
    return "";
  }

  Call& call_;
  std::optional<absl::StatusOr<api::ListWebhooksResponse>> targets_;
  std::optional<absl::StatusOr<api::GetStatusResponse>> status_;
};

// False for the defaults of an unused subsystem that a conversion has left.
bool HasIntegration(const Call& call, const config::Stored& stored, const std::string& entry) {
  if (!config::IsIntegration(entry)) return false;
  const config::Settings all = config::Overlay(stored.settings, VariablesOf(call, stored));
  return config::IsInUse(all, entry) ||
         !config::ValueOf(all, entry, std::string(config::SubsystemOf(entry)->address)).empty();
}

// Its health is set only if the settings decide it.
api::Integration DescribeIntegration(const Call& call, const config::Stored& stored,
                                     const std::string& entry) {
  const config::Subsystem& row = *config::SubsystemOf(entry);
  config::Settings variables = VariablesOf(call, stored);
  config::Settings all = config::Overlay(stored.settings, variables);
  const bool in_use = config::IsInUse(all, entry);
  api::Integration one;
  one.set_entry(PrintableText(entry));
  one.set_kind(std::string(row.name));
  one.set_address(config::ShownAddress(all, entry));
  all[entry]["enable"] = in_use ? "on" : "off";
  for (const auto& [key, value] : all[entry]) {
    if (config::IsHiddenKey(row, key)) {
      one.add_secrets_set(key);
    } else if (config::IsListed(row.applied, key)) {
      api::IntegrationValue& shown = *one.add_values();
      shown.set_key(key);
      shown.set_value(PrintableLines(config::StoredForm(row, key, value)));
    }
  }
  for (const auto& variable : variables[entry]) one.add_from_variables(variable.first);
  if (const std::string target = s3::EventTargetOfEntry(one.entry()); !target.empty())
    one.set_arn(s3::EventTargetArn(target));
  if (!in_use) {
    one.set_health(api::Integration::HEALTH_DISABLED);
  } else if (const absl::Status valid = config::CheckService(all, entry); !valid.ok()) {
    one.set_health(api::Integration::HEALTH_INVALID);
    one.set_problem(PrintableText(valid.message()));
  }
  return one;
}

// The buckets and the backlog of an event target; empty for another entry.
absl::StatusOr<api::Webhook> ReadTargetUse(Call& call, const std::string& entry) {
  if (s3::EventTargetOfEntry(entry).empty()) return api::Webhook();
  ASSIGN_OR_RETURN(const auto targets,
                   CallHere<api::ListWebhooksResponse>(call, api::ListWebhooksRequest()));
  return UseOfEntry(targets, entry);
}

absl::StatusOr<api::ListIntegrationsResponse> ListIntegrations(
    Call& call, const api::ListIntegrationsRequest& request) {
  api::ListIntegrationsResponse response;
  for (api::IntegrationKind& kind : IntegrationKinds()) {
    if (CheckEntryAction(call, kind.kind()).ok()) *response.add_kinds() = std::move(kind);
  }
  ASSIGN_OR_RETURN(const config::Stored stored, config::Read(call.client));
  HealthReader health(call);
  absl::Status known;
  for (const auto& [entry, values] : config::Overlay(stored.settings, VariablesOf(call, stored))) {
    if (!HasIntegration(call, stored, entry) || !CheckEntryAction(call, entry).ok()) continue;
    api::Integration& one = *response.add_integrations();
    one = DescribeIntegration(call, stored, entry);
    if (!request.skip_health()) known.Update(health.Add(one));
  }
  if (!known.ok())
    response.add_warnings("the health is not known: " + PrintableText(known.message()));
  return response;
}

// `ballast` runs a method itself if no server of the cluster has the admin service.
constexpr char kTestedByClient[] =
    "the connection was tested from this program, not from a server; see --endpoint";

absl::StatusOr<std::string> PermittedEntry(const Call& call, const std::string& text) {
  ASSIGN_OR_RETURN(std::string entry, config::IntegrationNamed(text));
  RETURN_IF_ERROR(CheckEntryAction(call, entry));
  return entry;
}

absl::Status NoSuchIntegration(const std::string& entry) {
  return absl::NotFoundError(absl::StrCat("there is no integration '", entry, "'"));
}

// Puts the values of a request into `stored`, and checks the result.
template <typename Request>
absl::StatusOr<api::ChangeConfigResponse> TakeValues(Call& call, const std::string& entry,
                                                     const Request& request,
                                                     config::Stored& stored) {
  config::Values given;
  for (const api::IntegrationValue& one : request.values()) {
    if (!given.emplace(one.key(), one.value()).second)
      return absl::InvalidArgumentError(entry + ": a key is given twice");
  }
  const config::Settings before = stored.settings;
  ASSIGN_OR_RETURN(stored.settings, config::PutValues(before, entry, given, request.replace()));
  ASSIGN_OR_RETURN(auto change, CheckConfigChange(call, before, stored, {{entry, given}}));
  const config::Subsystem& row = *config::SubsystemOf(entry);
  if (!HasIntegration(call, stored, entry))
    return absl::InvalidArgumentError(absl::StrCat(entry, ": ", row.address, " is required"));
  config::Settings variables = VariablesOf(call, stored);
  for (const auto& [key, value] : given) {
    if (variables[entry].contains(key)) {
      change.add_warnings(
          absl::StrCat(config::VariableOf(entry, key), " takes precedence over ", key));
    }
    if (config::IsListed(row.ignored, key)) change.add_warnings(key + " has no effect");
  }
  return change;
}

absl::Status CheckNoDirectoryKeys(Call& call) {
  ASSIGN_OR_RETURN(const auto listed,
                   CallHere<api::ListLdapKeysResponse>(call, api::ListLdapKeysRequest()));
  int count = 0;
  for (const auto& account : listed.accounts()) count += account.keys_size();
  if (count == 0) return absl::OkStatus();
  return absl::FailedPreconditionError(absl::StrCat(
      count, " access key(s) of the directory's users would stop working; --force overrides this"));
}

// FAILED_PRECONDITION if objects, access keys, rules or events need the entry as it was.
absl::Status CheckNothingIsLost(Call& call, const config::Settings& before,
                                const config::Stored& after, const std::string& entry) {
  const absl::Status keys = CheckKeysStayReadable(call, before, after);
  if (absl::IsFailedPrecondition(keys))
    return absl::FailedPreconditionError(absl::StrCat(keys.message(), "; --force overrides this"));
  RETURN_IF_ERROR(keys);
  const config::Settings variables = VariablesOf(call, after);
  const bool was_in_use = config::IsInUse(config::Overlay(before, variables), entry);
  if (config::IsInUse(config::Overlay(after.settings, variables), entry) ||
      (!was_in_use && after.settings.contains(entry))) {
    return absl::OkStatus();
  }
  if (entry == config::kLdap) return was_in_use ? CheckNoDirectoryKeys(call) : absl::OkStatus();
  ASSIGN_OR_RETURN(const api::Webhook use, ReadTargetUse(call, entry));
  if (use.buckets().empty() && use.backlog_events() == 0) return absl::OkStatus();
  const char* effect = "; --force overrides this";
  if (!use.buckets().empty() && s3::IsBrokerTarget(use.name())) {
    effect =
        after.settings.contains(entry)
            ? ", whose rules would queue events until writes are refused; --force overrides this"
            : ", whose rules for it would be removed; --force does that, and discards the events";
  }
  return absl::FailedPreconditionError(absl::StrCat(
      entry, " has ", use.backlog_events(), " undelivered event(s) and is used by ",
      use.buckets().empty() ? "no bucket" : absl::StrJoin(use.buckets(), ", "), effect));
}

// Changes `stored` in memory.
absl::StatusOr<api::PutIntegrationResponse> PlanPut(Call& call, const std::string& entry,
                                                    const api::PutIntegrationRequest& request,
                                                    config::Stored& stored) {
  api::PutIntegrationResponse response;
  response.set_created(!HasIntegration(call, stored, entry));
  if (request.create_only() && !response.created())
    return absl::AlreadyExistsError(absl::StrCat("the integration '", entry, "' already exists"));
  RETURN_IF_ERROR(CheckEdited(
      request, response.created() ? api::Integration() : DescribeIntegration(call, stored, entry),
      {"entry", "address", "values", "secrets_set"}, "the integration"));
  const config::Settings before = stored.settings;
  ASSIGN_OR_RETURN(const auto change, TakeValues(call, entry, request, stored));
  *response.mutable_warnings() = change.warnings();
  *response.mutable_integration() = DescribeIntegration(call, stored, entry);
  if (change.changed().empty()) return response;
  config::Settings both = stored.settings;
  if (before.contains(entry)) both[entry].insert(before.at(entry).begin(), before.at(entry).end());
  for (const auto& [key, value] : both[entry]) {
    if (config::ValueOf(before, entry, key) != config::ValueOf(stored.settings, entry, key))
      response.add_changed_keys(key);
  }
  if (!request.skip_test() &&
      response.integration().health() != api::Integration::HEALTH_DISABLED) {
    const auto verified = ProbeEntry(call, stored, entry, request.dry_run());
    if (!verified.ok()) return FailedConnectionTest(entry, verified.status());
    for (const std::string& line : *verified) response.add_verified(PrintableText(line));
    if (call.tracer == nullptr) response.add_warnings(kTestedByClient);
  }
  if (!request.force()) RETURN_IF_ERROR(CheckNothingIsLost(call, before, stored, entry));
  return response;
}

template <typename Response>
absl::StatusOr<Response> PublishEntry(Call& call, const std::string& entry, Response response) {
  api::ChangeConfigResponse change;
  change.add_changed(entry);
  RETURN_IF_ERROR(PublishConfigChange(call, change));
  response.mutable_warnings()->MergeFrom(change.warnings());
  return response;
}

absl::StatusOr<api::PutIntegrationResponse> PutIntegration(
    Call& call, const api::PutIntegrationRequest& request) {
  ASSIGN_OR_RETURN(const std::string entry, PermittedEntry(call, request.entry()));
  if (request.dry_run()) {
    ASSIGN_OR_RETURN(config::Stored stored, config::Read(call.client));
    return PlanPut(call, entry, request, stored);
  }
  absl::StatusOr<api::PutIntegrationResponse> response;
  RETURN_IF_ERROR(
      config::Change(call.client, config::IfUnreadable::kFail, [&](config::Stored& stored) {
        response = PlanPut(call, entry, request, stored);
        return response.status();
      }));
  return PublishEntry(call, entry, *response);
}

// One machine's success says nothing about the network or the files of the others.
void AddReportedFailure(Call& call, const std::string& entry,
                        api::TestIntegrationResponse& response) {
  const auto listed = ListIntegrations(call, api::ListIntegrationsRequest());
  if (!listed.ok()) return;
  for (const api::Integration& one : listed->integrations()) {
    if (one.entry() == entry && !one.problem().empty())
      response.add_warnings("the servers still report: " + one.problem());
  }
}

absl::StatusOr<api::TestIntegrationResponse> TestIntegration(
    Call& call, const api::TestIntegrationRequest& request) {
  ASSIGN_OR_RETURN(const std::string entry, PermittedEntry(call, request.entry()));
  ASSIGN_OR_RETURN(config::Stored stored, config::Read(call.client));
  if (request.values().empty() && !HasIntegration(call, stored, entry))
    return NoSuchIntegration(entry);
  ASSIGN_OR_RETURN(const auto change, TakeValues(call, entry, request, stored));
  const auto verified = ProbeEntry(call, stored, entry, /*dry_run=*/true);
  api::TestIntegrationResponse response;
  *response.mutable_warnings() = change.warnings();
  response.set_ok(verified.ok());
  response.set_problem(PrintableText(verified.status().message()));
  for (const std::string& line : verified.value_or(std::vector<std::string>()))
    response.add_verified(PrintableText(line));
  char host[256] = {};
  (void)gethostname(host, sizeof host - 1);
  response.set_tested_from(PrintableText(host));
  if (call.tracer == nullptr) response.add_warnings(kTestedByClient);
  if (verified.ok() && change.changed().empty()) AddReportedFailure(call, entry, response);
  return response;
}

absl::Status PlanRemoval(Call& call, const std::string& entry, bool force, config::Stored& stored) {
  const config::Settings before = stored.settings;
  const bool was_stored = stored.settings.erase(entry) > 0;
  if (HasIntegration(call, stored, entry)) {
    return absl::FailedPreconditionError(absl::StrCat(entry, " is set up by the variables ",
                                                      config::VariableOf(entry, "*"),
                                                      "; restart the machines without them"));
  }
  if (!was_stored) return NoSuchIntegration(entry);
  return force ? absl::OkStatus() : CheckNothingIsLost(call, before, stored, entry);
}

// Removes the rules and events of a broker whose entry is gone, or such a webhook. False if it had neither.
absl::StatusOr<bool> RetireTarget(Call& call, const std::string& entry,
                                  api::RemoveIntegrationResponse& response) {
  ASSIGN_OR_RETURN(const api::Webhook use, ReadTargetUse(call, entry));
  api::RemoveWebhookRequest request;
  request.set_name(s3::EventTargetOfEntry(entry));
  request.set_force(true);
  const auto removed = CallHere<api::RemoveWebhookResponse>(call, request);
  if (absl::IsNotFound(removed.status())) return false;
  RETURN_IF_ERROR(removed.status());
  if (!use.buckets().empty() && s3::IsBrokerTarget(request.name()))
    response.add_warnings("removed its rules from: " + absl::StrJoin(use.buckets(), ", "));
  if (removed->discarded_events() > 0)
    response.add_warnings(absl::StrCat(removed->discarded_events(), " event(s) discarded"));
  return true;
}

absl::StatusOr<api::RemoveIntegrationResponse> RemoveIntegration(
    Call& call, const api::RemoveIntegrationRequest& request) {
  ASSIGN_OR_RETURN(const std::string entry, PermittedEntry(call, request.entry()));
  const absl::Status erased = config::Change(
      call.client, config::IfUnreadable::kFail,
      [&](config::Stored& stored) { return PlanRemoval(call, entry, request.force(), stored); });
  // Without an entry, a webhook of that name is one of 'ballast webhook add'.
  const std::string target = s3::EventTargetOfEntry(entry);
  const bool retires =
      request.force() && (s3::IsBrokerTarget(target) || (!target.empty() && erased.ok()));
  if (!retires || !absl::IsNotFound(erased)) RETURN_IF_ERROR(erased);
  api::RemoveIntegrationResponse response;
  response.set_removed(entry);
  if (entry == config::kLdap)
    response.add_warnings("its users cannot log in or use their keys until it is added again");
  if (retires) {
    const absl::StatusOr<bool> was_used = RetireTarget(call, entry, response);
    if (!was_used.ok()) {
      return absl::Status(was_used.status().code(),
                          absl::StrCat(entry, " is removed, but rules or events remain (",
                                       was_used.status().message(), "); repeat the removal"));
    }
    if (!*was_used) RETURN_IF_ERROR(erased);
  }
  return PublishEntry(call, entry, response);
}

constexpr size_t kConfigEntriesMax = 256;

absl::Status CheckIntegrationChange(Call& call, const config::Settings& before,
                                    const config::Stored& after, const std::string& entry,
                                    config::Settings given) {
  // Each node may combine the stored keys with other variables.
  for (const auto& node : after.declared) {
    const auto variables = after.VariableSettings(config::SettingsOfVariables(node.second));
    RETURN_IF_ERROR(
        config::CheckCallersChange(before, after.settings, variables, entry, given[entry]));
  }
  RETURN_IF_ERROR(config::CheckCallersChange(before, after.settings, VariablesOf(call, after),
                                             entry, given[entry]));
  // Open clusters have always stored the tokens of webhooks as they store access keys.
  if (config::IsEntryOf(entry, config::kEventWebhook) ||
      !config::AddsSecret(before, after.settings, entry)) {
    return absl::OkStatus();
  }
  ASSIGN_OR_RETURN(const auto keys, client::SealingKeys(call.client).Fetch());
  if (!keys.current.empty()) return absl::OkStatus();
  return absl::FailedPreconditionError(
      entry +
      ": this cluster has no sealing key to encrypt the secret; run 'ballast secure' first");
}

}  // namespace

std::vector<v1::admin::IntegrationKind> IntegrationKinds() {
  return {DescribeKind(s3::config::kVault, "Vault or OpenBao", kVaultFields),
          DescribeKind(s3::config::kLdap, "LDAP or Active Directory", kLdapFields),
          DescribeKind(s3::config::kKafka, "Kafka", kKafkaFields),
          DescribeKind(s3::config::kAmqp, "AMQP (RabbitMQ)", kAmqpFields),
          DescribeKind(s3::config::kEventWebhook, "Webhook", kWebhookFields)};
}

void AddIntegrationMethods(Handlers& handlers) {
  handlers.Add(ListIntegrations, PutIntegration, TestIntegration, RemoveIntegration);
}

absl::Status CheckConfigAction(const Call& call, absl::string_view what, absl::string_view action) {
  if (call.reach == Reach::kStore || action.empty()) return absl::OkStatus();
  const s3::iam::Principal& principal = *call.grant.principal;
  const s3::iam::Decision decision = s3::iam::EvaluateAdmin(principal, action, call.grant.context);
  if (decision.allowed || (principal.minio_rules && decision.statement == nullptr))
    return absl::OkStatus();
  return ActionDenied(absl::StrCat(what, " needs policies that allow ", action), decision);
}

absl::Status CheckEntryAction(const Call& call, const std::string& entry) {
  const config::Subsystem* const row = config::SubsystemOf(entry);
  // Those that the table does not describe may hold the passwords of other services.
  return CheckConfigAction(
      call, entry, row == nullptr || row->is_unsupported() ? "admin:ExportIAM" : row->action);
}

config::Settings VariablesOf(const Call& call, const config::Stored& stored) {
  return stored.VariableSettings(
      call.configuration == nullptr ? config::Settings() : call.configuration->process().variables);
}

absl::StatusOr<api::ChangeConfigResponse> CheckConfigChange(Call& call,
                                                            const config::Settings& before,
                                                            const config::Stored& after,
                                                            const config::Settings& given) {
  const config::Settings& next = after.settings;
  if (next.size() > kConfigEntriesMax && next.size() > before.size())
    return InvalidArgument(absl::StrCat("there can be ", kConfigEntriesMax, " entries"));
  api::ChangeConfigResponse response;
  for (const auto& [entry, values] : config::Overlay(before, next)) {
    if (before.contains(entry) && next.contains(entry) && before.at(entry) == next.at(entry))
      continue;
    RETURN_IF_ERROR(config::CheckSupported(before, next, entry));
    RETURN_IF_ERROR(CheckEntryAction(call, entry));
    if (config::IsIntegration(entry))
      RETURN_IF_ERROR(CheckIntegrationChange(call, before, after, entry, given));
    RETURN_IF_ERROR(config::CheckEntry(after, entry));
    RETURN_IF_ERROR(config::CheckTargetFits(call.client, after, entry));
    response.add_changed(entry);
    // Nodes store the providers of their variables at their start.
    if (config::IsEntryOf(entry, config::kOpenId) && VariablesOf(call, after).contains(entry))
      response.set_needs_restart(true);
  }
  if (config::StartSettingsOf(before) != config::StartSettingsOf(next))
    response.set_needs_restart(true);
  return response;
}

absl::StatusOr<std::vector<std::string>> ProbeEntry(Call& call, const config::Stored& stored,
                                                    const std::string& entry, bool dry_run) {
  const config::Settings all = config::Overlay(stored.settings, VariablesOf(call, stored));
  if (config::IsEntryOf(entry, config::kVault)) {
    ASSIGN_OR_RETURN(const auto vault, s3::vault::SettingsOf(all, entry, stored.authorities));
    return s3::vault::Probe(call.client, vault, &call.cancel);
  }
  if (config::IsEntryOf(entry, config::kLdap)) {
    ASSIGN_OR_RETURN(const auto directory, s3::ldap::SettingsOf(all, entry, stored.authorities));
    return s3::ldap::Probe(directory, &call.cancel);
  }
  if (config::IsEntryOf(entry, config::kEventWebhook)) {
    ASSIGN_OR_RETURN(const auto webhook, config::WebhookOf(all, entry, stored.authorities));
    return s3::ProbeWebhook(webhook, call.cancel);
  }
  ASSIGN_OR_RETURN(const auto broker, s3::brokers::SettingsOf(all, entry, stored.authorities));
  return s3::brokers::Probe(broker, &call.cancel, dry_run);
}

absl::Status CheckKeysStayReadable(Call& call, const config::Settings& before,
                                   const config::Stored& after) {
  const config::Settings variables = VariablesOf(call, after);
  return s3::vault::CheckChange(call.client, config::Overlay(before, variables),
                                config::Overlay(after.settings, variables), after.authorities,
                                &call.cancel);
}

absl::Status FailedConnectionTest(const std::string& entry, const absl::Status& error) {
  return absl::FailedPreconditionError(
      absl::StrCat("the connection test failed: ", entry, ": ",
                   PrintableText(absl::StripPrefix(error.message(), entry + ": "))));
}

absl::Status PublishConfigChange(Call& call, api::ChangeConfigResponse& change) {
  const std::set<std::string> changed(change.changed().begin(), change.changed().end());
  ASSIGN_OR_RETURN(const std::vector<std::string> problems,
                   config::SyncTargets(call.client, changed));
  for (const std::string& problem : problems) change.add_warnings(PrintableText(problem));
  return call.configuration == nullptr ? absl::OkStatus() : call.configuration->Refresh();
}

}  // namespace ballast::admin
