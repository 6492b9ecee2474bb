// SPDX-License-Identifier: Apache-2.0
#include "admin/methods/integrations/forms.h"

#include <string>

#include "absl/strings/str_split.h"
#include "catalog/config/integration_rules.h"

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

}  // namespace

std::vector<v1::admin::IntegrationKind> IntegrationKinds() {
  return {DescribeKind(s3::config::kVault, "Vault or OpenBao", kVaultFields),
          DescribeKind(s3::config::kLdap, "LDAP or Active Directory", kLdapFields),
          DescribeKind(s3::config::kKafka, "Kafka", kKafkaFields),
          DescribeKind(s3::config::kAmqp, "AMQP (RabbitMQ)", kAmqpFields),
          DescribeKind(s3::config::kEventWebhook, "Webhook", kWebhookFields)};
}

}  // namespace ballast::admin
