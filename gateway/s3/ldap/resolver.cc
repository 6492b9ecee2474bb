// SPDX-License-Identifier: Apache-2.0
#include "gateway/s3/ldap/resolver.h"

#include <netinet/in.h>
#include <resolv.h>

#include <algorithm>
#include <map>
#include <memory>
#include <system_error>
#include <thread>
#include <utility>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"

namespace ballast::s3::ldap {
namespace {

constexpr size_t kSrvServersMax = 8;

std::string QuerySrv(const std::string& name) {
  struct __res_state state = {};
  if (res_ninit(&state) != 0) return "";
  std::string response(NS_MAXMSG, '\0');
  const int size = res_nquery(&state, name.c_str(), ns_c_in, ns_t_srv,
                              reinterpret_cast<unsigned char*>(response.data()), NS_MAXMSG);
  res_nclose(&state);
  return response.substr(0, std::max(size, 0));
}

}  // namespace

bool AwaitLookup(std::function<void()> lookup, absl::Duration timeout,
                 client::Cancellation* cancel) {
  const auto ended = std::make_shared<client::Cancellation>();
  const client::Cancellation::Hook hook(cancel, [&ended] { ended->Cancel(); });
  if (ended->cancelled()) return false;
  try {
    std::thread([ended, run = std::move(lookup)] {
      run();
      ended->Cancel();
    }).detach();
  } catch (const std::system_error&) {
    return false;
  }
  return ended->WaitFor(timeout) && (cancel == nullptr || !cancel->cancelled());
}

absl::StatusOr<std::vector<Server>> FindServers(const Settings& settings,
                                                client::Cancellation* cancel) {
  if (settings.srv_record.empty()) return settings.servers;
  const auto found = std::make_shared<std::vector<Server>>();
  const auto lookup = [found, name = settings.srv_record] {
    *found = ParseSrvResponse(QuerySrv(name));
  };
  if (AwaitLookup(lookup, settings.timeout, cancel) && !found->empty()) return *found;
  return absl::UnavailableError(absl::StrCat("the name lookup of the SRV record ",
                                             settings.srv_record,
                                             " failed; check server_addr and srv_record_name"));
}

absl::StatusOr<std::vector<TcpEndpoint>> FindAddresses(const Server& server, absl::Duration timeout,
                                                       client::Cancellation* cancel) {
  const auto found = std::make_shared<std::vector<TcpEndpoint>>();
  const auto lookup = [found, address = server.ToString()] { *found = ResolveTcpAddress(address); };
  if (AwaitLookup(lookup, timeout, cancel) && !found->empty()) return *found;
  return absl::UnavailableError("the name lookup failed; check server_addr");
}

std::vector<Server> ParseSrvResponse(absl::string_view response) {
  const auto* const bytes = reinterpret_cast<const unsigned char*>(response.data());
  const size_t size = response.size();
  const auto number = [&](size_t at) {
    return at + 2 <= size ? bytes[at] << 8 | bytes[at + 1] : 0;
  };
  char name[NS_MAXDNAME] = {};
  const auto read_name = [&](size_t at) {
    return at < size ? dn_expand(bytes, bytes + size, bytes + at, name, sizeof name) : -1;
  };
  std::multimap<std::pair<int, int>, Server> ranked;
  const int questions = number(4);
  size_t at = NS_HFIXEDSZ;
  for (int index = 0; index < questions + number(6); ++index) {
    const int name_bytes = read_name(at);
    if (name_bytes < 0) break;
    at += name_bytes;
    if (index < questions) {
      at += NS_QFIXEDSZ;
      continue;
    }
    const size_t data = at + NS_RRFIXEDSZ;  // priority, weight, port, target
    if (number(at) == ns_t_srv && read_name(data + 6) > 0 && name[0] != '\0')
      ranked.emplace(std::pair(number(data), -number(data + 2)), Server{name, number(data + 4)});
    at = data + number(data - 2);
  }
  std::vector<Server> servers;
  for (const auto& entry : ranked) {
    if (servers.size() < kSrvServersMax) servers.push_back(entry.second);
  }
  return servers;
}

std::string CertifiedName(const Settings& settings, const Server& server) {
  if (settings.srv_record.empty()) return server.host;
  const std::string& record = settings.srv_record;
  const std::string domain = record.substr(record.find('.', record.rfind('_')) + 1);
  return absl::EndsWithIgnoreCase(server.host, "." + domain) ? server.host : domain;
}

}  // namespace ballast::s3::ldap
