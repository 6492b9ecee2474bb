// SPDX-License-Identifier: Apache-2.0
#include "catalog/protocol/url.h"

#include <curl/curl.h>

#include <memory>

#include "absl/algorithm/container.h"
#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/strip.h"
#include "common/base/ip_network.h"

namespace ballast::s3 {

std::optional<Url> Url::Parse(absl::string_view text) {
  absl::string_view rest = text;
  const bool tls = absl::ConsumePrefix(&rest, "https://");
  if (!tls && !absl::ConsumePrefix(&rest, "http://")) return std::nullopt;
  // libcurl would skip a third slash.
  const absl::string_view authority = rest.substr(0, rest.find_first_of("/?#"));
  const std::unique_ptr<CURLU, decltype(&curl_url_cleanup)> parsed(curl_url(), &curl_url_cleanup);
  if (authority.empty() || !absl::c_all_of(text, absl::ascii_isgraph) ||
      curl_url_set(parsed.get(), CURLUPART_URL, std::string(text).c_str(), 0) != CURLUE_OK) {
    return std::nullopt;
  }
  const auto part = [&parsed](CURLUPart which) {
    char* value = nullptr;
    curl_url_get(parsed.get(), which, &value, CURLU_DEFAULT_PORT);
    std::string copy = value == nullptr ? "" : value;
    curl_free(value);
    return copy;
  };
  return Url{.tls = tls,
             .has_user = absl::StrContains(authority, '@'),
             .host = part(CURLUPART_HOST),
             .port = part(CURLUPART_PORT)};
}

std::string Url::Origin() const {
  return absl::StrCat(tls ? "https://" : "http://", host, ":", port);
}

bool Url::IsLoopback() const {
  return host == "localhost" || host == "[::1]" ||
         (absl::StartsWith(host, "127.") && IpNetwork::Parse(host).has_value());
}

}  // namespace ballast::s3
