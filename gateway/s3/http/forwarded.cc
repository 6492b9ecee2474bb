// SPDX-License-Identifier: Apache-2.0
#include "gateway/s3/http/forwarded.h"

#include <vector>

#include "absl/algorithm/container.h"
#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"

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
  uint32_t port = 0;
  const bool valid = absl::SimpleAtoi(hop.substr(hop.rfind(':') + 1), &port) &&
                     IpNetwork::Parse(AddressOfPeer(hop)).has_value();
  return valid ? std::string(hop) : "";
}

bool IsAmong(absl::string_view peer, absl::Span<const IpNetwork> networks) {
  const std::optional<IpNetwork> host = IpNetwork::Parse(AddressOfPeer(peer));
  return host.has_value() &&
         absl::c_any_of(networks, [&](const IpNetwork& one) { return one.Contains(*host); });
}

}  // namespace

std::optional<ForwardedClient> ForwardedClientOf(const Request& request,
                                                 absl::Span<const IpNetwork> proxies) {
  if (proxies.empty() || !IsAmong(request.peer, proxies)) return std::nullopt;
  ForwardedClient client{std::string(request.peer), request.over_tls};
  for (auto hops = ListedValues(request, "x-forwarded-for");
       !hops.empty() && IsAmong(client.peer, proxies); hops.pop_back()) {
    client.peer = PeerOfHop(hops.back());
  }
  if (const auto schemes = ListedValues(request, "x-forwarded-proto"); !schemes.empty()) {
    client.over_tls = absl::c_all_of(
        schemes, [](absl::string_view scheme) { return absl::EqualsIgnoreCase(scheme, "https"); });
  }
  return client;
}

}  // namespace ballast::s3
