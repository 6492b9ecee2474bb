// SPDX-License-Identifier: Apache-2.0
#include "s3/integrations/brokers/settings.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "absl/strings/strip.h"
#include "catalog/protocol/uri_coding.h"
#include "common/base/ip_network.h"
#include "common/base/printable.h"
#include "common/base/status_macros.h"

namespace ballast::s3::brokers {
namespace {

constexpr size_t kShortStringBytesMax = 255;  // of AMQP
constexpr size_t kTopicBytesMax = 249;
constexpr size_t kValueBytesMax = 16384;
constexpr size_t kPemBytesMax = 1 << 20;

// Reads the keys of one entry, and keeps the first error.
class EntryReader {
 public:
  EntryReader(const config::Settings& settings, const std::string& entry)
      : settings_(settings), entry_(entry) {}

  void Require(bool holds, absl::string_view key, absl::string_view rule) {
    if (holds) return;
    status_.Update(
        absl::InvalidArgumentError(absl::StrCat(PrintableText(entry_), ": ", key, " ", rule)));
  }

  std::string Text(const std::string& key, size_t bytes_max = kValueBytesMax) {
    std::string value = config::ValueOf(settings_, entry_, key);
    Require(value.size() <= bytes_max, key, absl::StrCat("is longer than ", bytes_max, " bytes"));
    Require(!absl::StrContains(value, '\0'), key, "contains a null byte");
    return value;
  }

  std::string Pem(const std::string& key) {
    std::string value = Text(key, kPemBytesMax);
    Require(value.empty() || absl::StrContains(value, "-----BEGIN "), key, "must be PEM text");
    return value;
  }

  bool Switch(const std::string& key) {
    const std::string value = Text(key);
    const std::optional<bool> on = config::ParseSwitch(value);
    Require(value.empty() || on.has_value(), key, "must be on or off");
    return on.value_or(false);
  }

  const absl::Status& status() const { return status_; }

 private:
  const config::Settings& settings_;
  const std::string& entry_;
  absl::Status status_;
};

bool IsPlainName(absl::string_view text) {
  return !text.empty() && std::all_of(text.begin(), text.end(), [](char c) {
    return absl::ascii_isalnum(c) || c == '.' || c == '-' || c == '_';
  });
}

// "HOST:PORT", or empty if `text` is not "HOST[:PORT]".
std::string WithPort(absl::string_view text, int port) {
  const std::optional<HostPort> parsed = HostPort::Parse(text, port);
  if (!parsed.has_value() || parsed->port == 0) return "";
  const absl::string_view inner = WithoutBrackets(parsed->host);
  const bool is_ipv6 = inner != parsed->host && !inner.empty() &&
                       inner.find_first_not_of("0123456789abcdefABCDEF:.") == inner.npos;
  return is_ipv6 || IsPlainName(parsed->host) ? absl::StrCat(parsed->host, ":", parsed->port) : "";
}

Tls ReadTls(EntryReader& entry, const std::string& authorities) {
  const std::string own = entry.Pem("tls_ca");
  Tls tls{.enabled = true,
          .skip_verify = entry.Switch("tls_skip_verify"),
          .authorities = own.empty() ? authorities : absl::StrCat(authorities, "\n", own),
          .certificate = entry.Pem("client_tls_cert"),
          .private_key = entry.Pem("client_tls_key")};
  entry.Require(tls.certificate.empty() == tls.private_key.empty(), "client_tls_cert",
                "and client_tls_key must be set together");
  return tls;
}

void ReadSasl(EntryReader& entry, Kafka& kafka) {
  const std::string name = absl::AsciiStrToLower(entry.Text("sasl_mechanism"));
  if (name.empty() || name == "plain") kafka.sasl_mechanism = "PLAIN";
  if (name == "sha256" || name == "scram-sha-256") kafka.sasl_mechanism = "SCRAM-SHA-256";
  if (name == "sha512" || name == "scram-sha-512") kafka.sasl_mechanism = "SCRAM-SHA-512";
  entry.Require(!kafka.sasl_mechanism.empty(), "sasl_mechanism", "must be plain, sha256 or sha512");
  kafka.user = entry.Text("sasl_username");
  kafka.password = entry.Text("sasl_password");
  entry.Require(!kafka.user.empty(), "sasl_username", "is required with sasl=on");
  entry.Require(!kafka.password.empty(), "sasl_password", "is required with sasl=on");
}

void ReadCompression(EntryReader& entry, Kafka& kafka) {
  const std::string codec = absl::AsciiStrToLower(entry.Text("compression_codec"));
  if (!codec.empty()) kafka.compression = codec;
  entry.Require(config::DefaultsIn("none gzip snappy lz4 zstd").contains(kafka.compression),
                "compression_codec", "must be none, gzip, snappy, lz4 or zstd");
  const std::string text = entry.Text("compression_level");
  int level = 0;
  entry.Require(text.empty() || absl::SimpleAtoi(text, &level), "compression_level",
                "must be a number");
  // MinIO takes higher levels than librdkafka.
  if (level > 0) kafka.compression_level = std::min(level, codec == "gzip" ? 9 : 12);
}

Kafka ReadKafka(EntryReader& entry, const std::string& authorities) {
  Kafka kafka;
  const std::string list = entry.Text("brokers");
  for (const absl::string_view broker : absl::StrSplit(list, ',', absl::SkipWhitespace())) {
    const std::string address = WithPort(absl::StripAsciiWhitespace(broker), 9092);
    entry.Require(!address.empty(), "brokers", "must be HOST:PORT, or several with commas");
    absl::StrAppend(&kafka.brokers, kafka.brokers.empty() ? "" : ",", address);
  }
  entry.Require(!kafka.brokers.empty(), "brokers", "is required");
  kafka.topic = entry.Text("topic", kTopicBytesMax);
  entry.Require(!kafka.topic.empty(), "topic", "is required");
  entry.Require(IsPlainName(kafka.topic), "topic",
                "may have only letters, digits, '.', '_' and '-'");
  if (entry.Switch("tls")) kafka.tls = ReadTls(entry, authorities);
  if (entry.Switch("sasl")) ReadSasl(entry, kafka);
  ReadCompression(entry, kafka);
  return kafka;
}

std::pair<absl::string_view, absl::string_view> CutAt(absl::string_view text, char separator) {
  return absl::StrSplit(text, absl::MaxSplits(separator, 1));
}

// An empty text leaves the default in `part`.
bool DecodeUrlPart(absl::string_view text, std::string& part) {
  if (text.empty()) return true;
  part = UriDecode(text, Plus::kIsPlus).value_or("");
  return !part.empty() && !absl::StrContains(part, '\0');
}

bool ParseAmqpUrl(absl::string_view url, Amqp& amqp) {
  amqp.tls.enabled = absl::ConsumePrefix(&url, "amqps://");
  if (!amqp.tls.enabled && !absl::ConsumePrefix(&url, "amqp://")) return false;
  // After an unescaped '/' or '?' in the password, the credentials would be shown as the address.
  if (url.find('@', url.find_first_of("/?")) != url.npos) return false;
  const auto [location, query] = CutAt(url, '?');
  auto [host, path] = CutAt(location, '/');
  if (const size_t at = host.rfind('@'); at != host.npos) {
    const auto [user, password] = CutAt(host.substr(0, at), ':');
    if (!DecodeUrlPart(user, amqp.user) || !DecodeUrlPart(password, amqp.password)) return false;
    host.remove_prefix(at + 1);
  }
  amqp.address = WithPort(host, amqp.tls.enabled ? 5671 : 5672);
  for (const absl::string_view parameter : absl::StrSplit(query, '&')) {
    amqp.external_login |= absl::EqualsIgnoreCase(parameter, "auth_mechanism=external");
  }
  return !amqp.address.empty() && DecodeUrlPart(path, amqp.virtual_host) &&
         amqp.virtual_host.size() <= kShortStringBytesMax;
}

Amqp ReadAmqp(EntryReader& entry, const std::string& authorities) {
  Amqp amqp;
  entry.Require(ParseAmqpUrl(entry.Text("url"), amqp), "url",
                "must be amqp[s]://USER:PASSWORD@HOST[:PORT][/VHOST], with special characters "
                "percent-encoded");
  if (amqp.tls.enabled) amqp.tls = ReadTls(entry, authorities);
  amqp.exchange = entry.Text("exchange", kShortStringBytesMax);
  amqp.routing_key = entry.Text("routing_key", kShortStringBytesMax);
  entry.Require(!amqp.exchange.empty() || !amqp.routing_key.empty(), "exchange",
                "is required, unless routing_key names a queue");
  const std::string type = entry.Text("exchange_type", kShortStringBytesMax);
  if (!type.empty()) amqp.exchange_type = type;
  amqp.durable = entry.Switch("durable");
  amqp.auto_deleted = entry.Switch("auto_deleted");
  // MinIO stores mandatory=off for everyone who did not choose, so that is no consent to a loss.
  amqp.mandatory = !entry.Switch("discard_unroutable");
  entry.Require(!entry.Switch("mandatory") || amqp.mandatory, "discard_unroutable",
                "conflicts with mandatory=on");
  const std::string mode = entry.Text("delivery_mode");
  entry.Require(mode.empty() || mode == "0" || mode == "1" || mode == "2", "delivery_mode",
                "must be 1 (transient) or 2 (persistent)");
  amqp.persistent = mode != "1";
  return amqp;
}

}  // namespace

absl::StatusOr<Broker> SettingsOf(const config::Settings& settings, const std::string& entry,
                                  const std::string& authorities) {
  EntryReader reader(settings, entry);
  Broker broker = config::IsEntryOf(entry, config::kKafka) ? Broker(ReadKafka(reader, authorities))
                                                           : Broker(ReadAmqp(reader, authorities));
  RETURN_IF_ERROR(reader.status());
  return broker;
}

std::string OriginOf(const Broker& broker) {
  if (const auto* kafka = std::get_if<Kafka>(&broker)) return "kafka://" + kafka->brokers;
  const Amqp& amqp = std::get<Amqp>(broker);
  return (amqp.tls.enabled ? "amqps://" : "amqp://") + amqp.address;
}

}  // namespace ballast::s3::brokers
