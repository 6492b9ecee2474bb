// SPDX-License-Identifier: Apache-2.0
#include "s3/integrations/ldap/settings.h"

#include <optional>

#include "absl/algorithm/container.h"
#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "common/base/ip_network.h"
#include "common/base/status_macros.h"
#include "s3/integrations/ldap/person.h"

namespace ballast::s3::ldap {
namespace {

constexpr int kLdapPort = 389;
constexpr int kLdapsPort = 636;

std::optional<Server> ParseServer(absl::string_view text, int port) {
  const std::optional<HostPort> parsed = HostPort::Parse(text, port);
  if (!parsed.has_value() || parsed->port == 0) return std::nullopt;
  text = WithoutBrackets(parsed->host);
  const bool ipv6 = text != parsed->host;
  const auto is_of_host = [ipv6](char c) {
    return absl::ascii_isalnum(c) || absl::StrContains(ipv6 ? ":." : "-_.", c);
  };
  if (text.empty() || text[0] == '.' || !absl::c_all_of(text, is_of_host)) return std::nullopt;
  return Server{std::string(text), parsed->port};
}

struct SettingsReader {
  const config::Settings& settings;
  const std::string& entry;

  std::string Text(const char* key) const {
    return std::string(absl::StripAsciiWhitespace(config::ValueOf(settings, entry, key)));
  }

  absl::Status Wrong(const char* key, absl::string_view rule) const {
    return absl::InvalidArgumentError(absl::StrCat(entry, ": ", key, " must ", rule));
  }

  absl::StatusOr<bool> Switch(const char* key) const {
    const std::optional<bool> on = config::ParseSwitch(Text(key));
    if (!on.has_value()) return Wrong(key, "be on or off");
    return *on;
  }

  absl::StatusOr<absl::Duration> Duration(const char* key, absl::Duration max) const {
    absl::Duration value;
    if (absl::ParseDuration(Text(key), &value) && value >= absl::Milliseconds(100) && value <= max)
      return value;
    return Wrong(key, absl::StrCat("be a duration from 100ms to ", absl::FormatDuration(max)));
  }

  absl::StatusOr<std::vector<std::string>> Bases(const char* key) const {
    std::vector<std::string> bases = absl::StrSplit(Text(key), ';', absl::SkipWhitespace());
    for (std::string& base : bases)
      base = NormalizeDn(absl::StripAsciiWhitespace(base)).value_or("");
    if (!bases.empty() && !absl::c_linear_search(bases, "")) return bases;
    return Wrong(key, "be a DN such as dc=example,dc=org, or several with ';' between them");
  }

  absl::StatusOr<std::string> Filter(const char* key, bool with_dn) const {
    std::string filter = Text(key);
    if (!absl::StartsWith(filter, "(") || !absl::EndsWith(filter, ")") ||
        absl::c_count(filter, '(') != absl::c_count(filter, ')'))
      return Wrong(key, "be a filter with balanced parentheses, such as (uid=%s) or (member=%d)");
    if (absl::StrContains(filter, "%d") ? with_dn : absl::StrContains(filter, "%s")) return filter;
    return Wrong(key, with_dn ? "contain %d for the user's DN, or %s for the login name"
                              : "contain %s for the login name, and no %d");
  }

  absl::Status ReadServers(Settings& read) const {
    ASSIGN_OR_RETURN(const bool plain, Switch("server_insecure"));
    ASSIGN_OR_RETURN(const bool start_tls, Switch("server_starttls"));
    if (plain) read.transport = Settings::Transport::kPlain;
    if (start_tls) read.transport = Settings::Transport::kStartTls;
    const std::string addresses = Text("server_addr");
    for (const absl::string_view address : absl::StrSplit(addresses, ',')) {
      const auto server = ParseServer(absl::StripAsciiWhitespace(address),
                                      plain || start_tls ? kLdapPort : kLdapsPort);
      if (!server.has_value())
        return Wrong("server_addr", "be HOST or HOST:PORT, without ldap:// or ldaps://");
      read.servers.push_back(*server);
    }
    const std::string service = Text("srv_record_name");
    if (service.empty()) return absl::OkStatus();
    if (service != "on" && service != "ldap" && service != "ldaps")
      return Wrong("srv_record_name", "be ldap, ldaps or on");
    if (read.servers[0].host != addresses)
      return Wrong("server_addr", "be one name without a port if srv_record_name is set");
    read.srv_record = service == "on" ? addresses : absl::StrCat("_", service, "._tcp.", addresses);
    return absl::OkStatus();
  }
};

}  // namespace

std::string Server::ToString() const {
  return absl::StrCat(absl::StrContains(host, ':') ? "[" + host + "]" : host, ":", port);
}

absl::StatusOr<Settings> SettingsOf(const config::Settings& settings, const std::string& entry,
                                    const std::string& authorities) {
  const SettingsReader reader{settings, entry};
  Settings read;
  RETURN_IF_ERROR(reader.ReadServers(read));
  ASSIGN_OR_RETURN(read.skip_verify, reader.Switch("tls_skip_verify"));
  read.authorities = absl::StrCat(authorities, "\n", reader.Text("tls_ca"), "\n");
  // Active Directory also takes NAME@DOMAIN, so it need not be a DN.
  read.bind_dn = reader.Text("lookup_bind_dn");
  read.bind_password = config::ValueOf(settings, entry, "lookup_bind_password");
  if (read.bind_dn.empty() && !read.bind_password.empty())
    return reader.Wrong("lookup_bind_dn", "be set with lookup_bind_password");
  ASSIGN_OR_RETURN(read.user_bases, reader.Bases("user_dn_search_base_dn"));
  ASSIGN_OR_RETURN(read.user_filter, reader.Filter("user_dn_search_filter", /*with_dn=*/false));
  if (!reader.Text("group_search_base_dn").empty() || !reader.Text("group_search_filter").empty()) {
    ASSIGN_OR_RETURN(read.group_bases, reader.Bases("group_search_base_dn"));
    ASSIGN_OR_RETURN(read.group_filter, reader.Filter("group_search_filter", /*with_dn=*/true));
  }
  ASSIGN_OR_RETURN(read.sync_interval, reader.Duration("sync_interval", absl::Hours(24)));
  ASSIGN_OR_RETURN(read.timeout, reader.Duration("timeout", absl::Minutes(2)));
  ASSIGN_OR_RETURN(read.accept_new_ids, reader.Switch("accept_new_ids"));
  return read;
}

}  // namespace ballast::s3::ldap
