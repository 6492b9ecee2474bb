// SPDX-License-Identifier: Apache-2.0
#include "gateway/console/cookies.h"

#include "absl/strings/ascii.h"
#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "absl/strings/strip.h"
#include "gateway/s3/auth/digest.h"

namespace ballast::s3::console {
namespace {

// Browsers share cookies among the ports of a host, so each console needs its own name.
std::string CookieStart(absl::string_view prefix, const Request& request) {
  return absl::StrCat(prefix, absl::BytesToHexString(Sha256(request.Get("host")).substr(0, 4)),
                      "=");
}

}  // namespace

absl::string_view Cookie::ValueIn(const Request& request) const {
  const std::string start = CookieStart(prefix, request);
  for (absl::string_view cookie : absl::StrSplit(request.Get("cookie"), ';')) {
    cookie = absl::StripAsciiWhitespace(cookie);
    if (absl::ConsumePrefix(&cookie, start)) return cookie;
  }
  return "";
}

void Cookie::Set(absl::string_view value, absl::string_view path, const Request& request,
                 Response& response) const {
  std::string header =
      absl::StrCat(CookieStart(prefix, request), value, "; HttpOnly; SameSite=", same_site);
  if (request.over_tls || request.Get("x-forwarded-proto") == "https") header += "; Secure";
  if (!path.empty()) absl::StrAppend(&header, "; Path=", path);
  if (value.empty() || lifetime_s != 0)
    absl::StrAppend(&header, "; Max-Age=", value.empty() ? 0 : lifetime_s);
  response.AddHeader("Set-Cookie", header);
}

}  // namespace ballast::s3::console
