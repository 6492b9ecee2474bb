// SPDX-License-Identifier: Apache-2.0
#include "s3/http/forwarded.h"

#include "absl/algorithm/container.h"
#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "absl/strings/strip.h"

namespace ballast::s3 {
namespace {

std::vector<absl::string_view> ListedValues(const Request& request, absl::string_view name) {
  std::vector<absl::string_view> values;
  for (const HeaderField& header : request.headers) {
    if (header.name != name) continue;
    for (const absl::string_view value : absl::StrSplit(header.value, ','))
      values.push_back(absl::StripAsciiWhitespace(value));
  }
  return values;
}

// Some proxies add the client's port. Empty if it is not an address.
std::string PeerOfHop(absl::string_view hop) {
  if (absl::StrContains(hop, '/')) return "";
  if (IpNetwork::Parse(hop).has_value())
    return absl::StrContains(hop, ':') ? absl::StrCat("[", hop, "]:0") : absl::StrCat(hop, ":0");
  const bool valid =
      HostPort::Parse(hop).has_value() && IpNetwork::Parse(AddressOfPeer(hop)).has_value();
  return valid ? std::string(hop) : "";
}

bool IsAmong(absl::string_view peer, absl::Span<const IpNetwork> networks) {
  const std::optional<IpNetwork> host = IpNetwork::Parse(AddressOfPeer(peer));
  return host.has_value() &&
         absl::c_any_of(networks, [&](const IpNetwork& one) { return one.Contains(*host); });
}

// Of the header Forwarded (RFC 7239). `name` ends with "=".
void AppendParameters(const Request& request, absl::string_view name,
                      std::vector<absl::string_view>& values) {
  for (const absl::string_view hop : ListedValues(request, "forwarded")) {
    for (absl::string_view pair : absl::StrSplit(hop, ';')) {
      pair = absl::StripAsciiWhitespace(pair);
      if (!absl::StartsWithIgnoreCase(pair, name)) continue;
      pair = absl::StripSuffix(absl::StripPrefix(pair.substr(name.size()), "\""), "\"");
      values.push_back(absl::ConsumeSuffix(&pair, "]") ? absl::StripPrefix(pair, "[") : pair);
    }
  }
}

// A trusted proxy's `standard` header has been applied, and overrides the others.
std::vector<absl::string_view> ClaimedValues(const Request& request, absl::string_view standard,
                                             absl::string_view other, absl::string_view parameter) {
  std::vector<absl::string_view> values = ListedValues(request, standard);
  if (request.from_trusted_proxy && !values.empty()) return {};
  for (const absl::string_view value : ListedValues(request, other)) values.push_back(value);
  AppendParameters(request, parameter, values);
  return values;
}

bool AreAllHttps(const std::vector<absl::string_view>& schemes) {
  return absl::c_all_of(
      schemes, [](absl::string_view scheme) { return absl::EqualsIgnoreCase(scheme, "https"); });
}

}  // namespace

ClaimedClients ClaimedClientsOf(const Request& request, size_t addresses_max) {
  ClaimedClients clients;
  // A client can put anything before its own address, and further proxies append theirs.
  for (const absl::string_view hop :
       ClaimedValues(request, "x-forwarded-for", "x-real-ip", "for=")) {
    if (clients.addresses.size() == addresses_max) break;
    const std::string peer = PeerOfHop(hop);
    const absl::string_view address = peer.empty() ? "unknown" : AddressOfPeer(peer);
    if (!absl::c_linear_search(clients.addresses, address)) clients.addresses.emplace_back(address);
  }
  clients.plain =
      !AreAllHttps(ClaimedValues(request, "x-forwarded-proto", "x-forwarded-scheme", "proto="));
  return clients;
}

std::optional<ForwardedClient> ForwardedClientOf(const Request& request,
                                                 absl::Span<const IpNetwork> proxies) {
  if (proxies.empty() || !IsAmong(request.peer, proxies)) return std::nullopt;
  ForwardedClient client{std::string(request.peer), request.over_tls};
  for (auto hops = ListedValues(request, "x-forwarded-for");
       !hops.empty() && IsAmong(client.peer, proxies); hops.pop_back()) {
    client.peer = PeerOfHop(hops.back());
  }
  if (const auto schemes = ListedValues(request, "x-forwarded-proto"); !schemes.empty())
    client.over_tls = AreAllHttps(schemes);
  return client;
}

}  // namespace ballast::s3
