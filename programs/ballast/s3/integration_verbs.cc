// SPDX-License-Identifier: Apache-2.0
#include <cstdlib>
#include <vector>

#include "absl/status/status.h"
#include "absl/strings/match.h"
#include "absl/strings/str_format.h"
#include "absl/strings/str_join.h"
#include "absl/strings/strip.h"
#include "catalog/documents/notification_rules.h"
#include "catalog/objects/object_facts.h"
#include "common/base/status_macros.h"
#include "programs/ballast/s3/verbs.h"
#include "protos/admin_integrations.pb.h"

namespace ballast::s3 {
namespace {

struct IntegrationFlags {
  std::string entry;
  std::vector<std::string> values;
  std::vector<std::string> files;
  std::vector<std::string> variables;
  bool replace = false;
  bool skip_test = false;
  bool force = false;
};

using IntegrationValues = google::protobuf::RepeatedPtrField<api::IntegrationValue>;

absl::StatusOr<IntegrationValues> ReadIntegrationValues(const IntegrationFlags& flags) {
  IntegrationValues values;
  for (const auto* const words : {&flags.values, &flags.files, &flags.variables}) {
    for (const std::string& word : *words) {
      const size_t equals = word.find('=');
      if (equals == std::string::npos) return client::Misuse("a setting has the form KEY=VALUE");
      api::IntegrationValue& one = *values.Add();
      one.set_key(word.substr(0, equals));
      std::string value = word.substr(equals + 1);
      if (words == &flags.files) {
        ASSIGN_OR_RETURN(value, ReadFlagFile("--from-file " + one.key(), value));
      } else if (words == &flags.variables) {
        value = std::string(absl::NullSafeStringView(std::getenv(value.c_str())));
      }
      if (value.empty() && words != &flags.values)
        return absl::InvalidArgumentError(one.key() + ": its file or variable is empty or not set");
      one.set_value(value);
    }
  }
  return values;
}

std::string VerifiedText(const google::protobuf::RepeatedPtrField<std::string>& lines) {
  std::string text;
  for (const std::string& line : lines) absl::StrAppend(&text, "ok: ", line, "\n");
  return text;
}

absl::Status RunIntegrationAdd(client::Command& command, const IntegrationFlags& flags) {
  api::PutIntegrationRequest request;
  request.set_entry(flags.entry);
  ASSIGN_OR_RETURN(*request.mutable_values(), ReadIntegrationValues(flags));
  request.set_replace(flags.replace);
  request.set_skip_test(flags.skip_test);
  request.set_force(flags.force);
  ASSIGN_OR_RETURN(const auto response, command.Call<api::PutIntegrationResponse>(request));
  const api::Integration& one = response.integration();
  const char* const outcome = response.changed_keys().empty() ? "unchanged: " : "changed ";
  return PrintEither(
      command, response,
      absl::StrCat(VerifiedText(response.verified()), response.created() ? "added " : outcome,
                   one.entry(), one.arn().empty() ? "" : "; buckets name it ", one.arn(), "\n"));
}

absl::Status RunIntegrationTest(client::Command& command, const IntegrationFlags& flags) {
  api::TestIntegrationRequest request;
  request.set_entry(flags.entry);
  ASSIGN_OR_RETURN(*request.mutable_values(), ReadIntegrationValues(flags));
  request.set_replace(flags.replace);
  ASSIGN_OR_RETURN(const auto response, command.Call<api::TestIntegrationResponse>(request));
  command.failed = !response.ok();
  return PrintEither(
      command, response,
      absl::StrCat(VerifiedText(response.verified()), "the test from ", response.tested_from(),
                   response.ok() ? " passed" : " FAILED: ", response.problem(), "\n"));
}

std::string HealthText(api::Integration::Health health) {
  if (health == api::Integration::HEALTH_UNSPECIFIED) return "not known";
  // The store also says this of a service that it has never contacted.
  if (health == api::Integration::HEALTH_OK) return "no errors reported";
  return absl::AsciiStrToLower(absl::StripPrefix(api::Integration::Health_Name(health), "HEALTH_"));
}

std::string IntegrationText(const api::Integration& one) {
  std::string text = absl::StrCat(one.entry(), "  ", one.address(), "\n");
  const auto add = [&text](absl::string_view name, const std::string& value) {
    if (!value.empty()) absl::StrAppendFormat(&text, "  %-24s%s\n", name, value);
  };
  add("health", HealthText(one.health()));
  add("problem", one.problem());
  add("arn", one.arn());
  add("buckets", absl::StrJoin(one.buckets(), " "));
  if (one.backlog_events() > 0) add("backlog", absl::StrCat(one.backlog_events()));
  for (const api::IntegrationValue& value : one.values())
    add(value.key(), absl::StrContains(value.value(), '\n') ? "(PEM)" : value.value());
  for (const std::string& key : one.secrets_set()) add(key, "(secret)");
  add("from variables", absl::StrJoin(one.from_variables(), " "));
  return text;
}

absl::Status RunIntegrationList(client::Command& command) {
  ASSIGN_OR_RETURN(const auto response,
                   command.Call<api::ListIntegrationsResponse>(api::ListIntegrationsRequest()));
  std::string text;
  for (const api::Integration& one : response.integrations()) text += IntegrationText(one);
  if (text.empty()) text = "no integrations; see 'ballast integration add --help'\n";
  return PrintEither(command, response, text);
}

absl::Status RunIntegrationRemove(client::Command& command, const IntegrationFlags& flags) {
  api::RemoveIntegrationRequest request;
  request.set_entry(flags.entry);
  request.set_force(flags.force);
  ASSIGN_OR_RETURN(const auto response, command.Call<api::RemoveIntegrationResponse>(request));
  return PrintEither(command, response, absl::StrCat("removed ", response.removed(), "\n"));
}

constexpr char kEntryHelp[] = "KIND or KIND:NAME, such as notify_kafka:events";
constexpr char kIntegrationAddFooter[] =
    "Kinds and their main keys:\n"
    "  kms_vault       endpoint key_name token approle_id approle_secret\n"
    "  identity_ldap   server_addr lookup_bind_dn lookup_bind_password\n"
    "                  user_dn_search_base_dn user_dn_search_filter\n"
    "                  group_search_base_dn group_search_filter\n"
    "  notify_kafka    brokers topic tls sasl sasl_username sasl_password\n"
    "  notify_amqp     url exchange exchange_type routing_key durable\n"
    "  notify_webhook  endpoint auth_token\n"
    "All take a private CA as tls_ca. 'ballast integration list --json' has all keys.\n\n"
    "Example: ballast integration add notify_kafka:events brokers=kafka:9092 topic=s3";

FlagSet& AddIntegrationValueFlags(FlagSet& set, IntegrationFlags& flags) {
  return set.Positional("ENTRY", &flags.entry, kEntryHelp)
      .Positionals("SETTING", &flags.values, "KEY=VALUE; KEY= restores the default",
                   /*required=*/false)
      .NoEnvironment()
      .Texts("--from-file", &flags.files, "KEY=PATH: read a secret or PEM from a file")
      .Texts("--from-env", &flags.variables, "KEY=NAME: read a secret from a variable")
      .Bool("--replace", &flags.replace, "Reset the omitted keys, except for secrets");
}

struct WebhookFlags {
  std::string name;
  std::string url;
  std::string format = "minio";
  client::FlagText token_file;
  client::FlagText ca_file;
  bool replace = false;
  bool force = false;
};

absl::Status RunWebhookAdd(client::Command& command, const WebhookFlags& flags) {
  api::AddWebhookRequest request;
  request.set_name(flags.name);
  request.set_url(flags.url);
  request.set_format(flags.format);
  request.set_replace(flags.replace);
  if (flags.token_file.has_value()) {
    ASSIGN_OR_RETURN(*request.mutable_token(), ReadFlagFile("--token-file", *flags.token_file));
  }
  if (flags.ca_file.has_value()) {
    ASSIGN_OR_RETURN(*request.mutable_authorities(), ReadFlagFile("--ca-file", *flags.ca_file));
  }
  ASSIGN_OR_RETURN(const auto response, command.Call<api::AddWebhookResponse>(request));
  return PrintEither(command, response, response.arn() + "\n");
}

std::string DescribeBacklog(const api::Webhook& use) {
  if (use.backlog_events() == 0) return "none";
  return absl::StrCat(use.backlog_events(), ", the oldest of ", ListedDate(use.oldest_unix_ms()),
                      "; ", use.used_percent(), " % of the limit");
}

std::string ReceiverOf(const api::Webhook& webhook) {
  if (webhook.arn().empty()) return "see 'mc admin config get ALIAS audit_webhook'";
  return webhook.origin().empty() ? "NOT CONFIGURED" : webhook.origin();
}

absl::Status RunWebhookList(client::Command& command) {
  ASSIGN_OR_RETURN(const auto response,
                   command.Call<api::ListWebhooksResponse>(api::ListWebhooksRequest()));
  command.failed = !response.warnings().empty();
  std::string text = response.webhooks().empty() && !command.failed
                         ? "no webhooks; see 'ballast webhook add --help'\n"
                         : "";
  for (const api::Webhook& webhook : response.webhooks()) {
    absl::StrAppend(&text, webhook.name(), "\n  arn      ", webhook.arn(), "\n  receiver ",
                    ReceiverOf(webhook), ", format ", webhook.format(), "\n  buckets  ",
                    webhook.buckets().empty() ? "none" : absl::StrJoin(webhook.buckets(), " "),
                    "\n  backlog  ", DescribeBacklog(webhook), "\n");
    if (webhook.failing_keys() > 0) {
      absl::StrAppend(&text, "  failing  ", webhook.failing_keys(), " key(s): ", webhook.error(),
                      "\n");
    }
    if (webhook.dropped_events() > 0) {
      absl::StrAppend(&text, "  dropped  ", webhook.dropped_events(), " event(s) between ",
                      ListedDate(webhook.first_dropped_unix_ms()), " and ",
                      ListedDate(webhook.last_dropped_unix_ms()), "\n");
    }
  }
  return PrintEither(command, response, text);
}

// A caller may have the right to remove a target but not to list it.
std::string BucketsOfTarget(client::Command& command, const std::string& name) {
  const auto listed = command.Call<api::ListWebhooksResponse>(api::ListWebhooksRequest());
  if (!listed.ok()) return "all buckets";
  for (const api::Webhook& target : listed->webhooks()) {
    if (target.name() == name) return absl::StrJoin(target.buckets(), ", ");
  }
  return "";
}

absl::Status RunWebhookRemove(client::Command& command, const WebhookFlags& flags) {
  api::RemoveWebhookRequest request;
  request.set_name(flags.name);
  request.set_force(flags.force);
  const bool is_broker = IsBrokerTarget(flags.name);
  const std::string buckets = is_broker && flags.force ? BucketsOfTarget(command, flags.name) : "";
  ASSIGN_OR_RETURN(const auto response, command.Call<api::RemoveWebhookResponse>(request));
  if (!buckets.empty()) client::Note("removed its rules from: " + buckets);
  return PrintEither(command, response,
                     absl::StrCat(is_broker ? "removed broker " : "removed webhook ", flags.name,
                                  "; ", response.discarded_events(), " event(s) discarded\n"));
}

void AddWebhookVerbs(client::Verbs& verbs) {
  const auto flags = std::make_shared<WebhookFlags>();
  verbs.Add("webhook", "Add, list and remove the receivers of bucket notifications");
  verbs
      .Add("webhook add", "Add a receiver, and print the ARN by which buckets name it", flags,
           RunWebhookAdd,
           [flags](const Given&) {
             return flags->format == "minio" || flags->format == "aws"
                        ? absl::OkStatus()
                        : client::Misuse("--format must be minio or aws");
           })
      .Positional("NAME", &flags->name, "1 to 64 letters, digits, hyphens and underscores")
      .Positional("URL", &flags->url, "The http or https URL to which events are posted")
      .NoEnvironment()
      .String("--token-file", &flags->token_file, "File with a bearer token to send")
      .String("--ca-file", &flags->ca_file, "PEM certificates to trust instead of the system's")
      .String("--format", &flags->format, "Variant of the event record: minio or aws")
      .Bool("--replace", &flags->replace, "Replace a webhook of this name, and keep its backlog")
      .Footer("Example: ballast webhook add indexer http://localhost:8080/events");
  verbs.AddPlain("webhook list", "List the webhooks and brokers with their buckets and backlog",
                 RunWebhookList);
  verbs
      .Add("webhook remove", "Remove a webhook that has no buckets and no backlog", flags,
           RunWebhookRemove)
      .Positional("NAME", &flags->name,
                  "Its name, or kafka:ID or amqp:ID for the rules and backlog of a former broker")
      .Bool("--force", &flags->force, "Remove it although it is in use, and discard its events")
      .Environment("")
      .Footer("Example: ballast webhook remove indexer");
}

}  // namespace

void AddIntegrationVerbs(client::Verbs& verbs) {
  const auto flags = std::make_shared<IntegrationFlags>();
  verbs.Add("integration", "Connect Vault, LDAP, Kafka, AMQP and webhooks");
  AddIntegrationValueFlags(verbs.Add("integration add", "Test an integration, and add or change it",
                                     flags, RunIntegrationAdd),
                           *flags)
      .Bool("--skip-test", &flags->skip_test, "Do not test the connection")
      .Bool("--force", &flags->force,
            "Change it even if objects or events depend on the old settings")
      .Footer(kIntegrationAddFooter);
  verbs.AddPlain("integration list", "List the integrations with their health", RunIntegrationList);
  AddIntegrationValueFlags(
      verbs.Add("integration test", "Test the connection from a server", flags, RunIntegrationTest),
      *flags)
      .Footer("It stores nothing.\n\nExample: ballast integration test identity_ldap");
  verbs
      .Add("integration remove", "Remove an integration that is not in use", flags,
           RunIntegrationRemove)
      .Positional("ENTRY", &flags->entry, kEntryHelp)
      .Bool("--force", &flags->force,
            "Remove it even if objects become unreadable or events are discarded")
      .Environment("")
      .Footer("Example: ballast integration remove notify_kafka:events");
  AddWebhookVerbs(verbs);
}

}  // namespace ballast::s3
