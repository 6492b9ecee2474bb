// SPDX-License-Identifier: Apache-2.0
#include "gateway/s3/console/pages.h"

#include <cstddef>
#include <string>

#include "absl/strings/escaping.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_replace.h"
#include "common/security/crypto.h"

// cmake/console_assets.sh defines these symbols for the files that it embeds.
#define BALLAST_EMBEDDED(name, file)                              \
  extern const char name##Begin[] asm("_binary_" #file "_start"); \
  extern const char name##End[] asm("_binary_" #file "_end")

namespace ballast::s3::console {

BALLAST_EMBEDDED(kIndex, index_html);
BALLAST_EMBEDDED(kIcon, favicon_svg);
BALLAST_EMBEDDED(kScript, console_js);
BALLAST_EMBEDDED(kScriptGzip, console_js_gz);
BALLAST_EMBEDDED(kStyle, console_css);
BALLAST_EMBEDDED(kStyleGzip, console_css_gz);
BALLAST_EMBEDDED(kEtag, etag);

namespace {

constexpr size_t kNonceBytes = 16;

struct Asset {
  absl::string_view path;
  absl::string_view type;
  absl::string_view plain;
  absl::string_view gzip = "";
};

absl::string_view Between(const char* begin, const char* end) {
  return {begin, static_cast<size_t>(end - begin)};
}

absl::Status SendIndex(Response& response) {
  const std::string nonce = absl::BytesToHexString(security::RandomBytes(kNonceBytes));
  response.AddHeader("Content-Type", "text/html; charset=utf-8");
  response.AddHeader("Cache-Control", "no-store");
  response.AddHeader(
      "Content-Security-Policy",
      absl::StrCat("default-src 'none'; script-src 'self'; style-src 'self' 'nonce-", nonce,
                   "'; img-src 'self' data: blob:; media-src 'self' blob:; connect-src 'self'; "
                   "base-uri 'none'; form-action 'none'; frame-ancestors 'none'"));
  return response.Send(
      200, absl::StrReplaceAll(Between(kIndexBegin, kIndexEnd), {{"__NONCE__", nonce}}));
}

absl::Status SendAsset(const Asset& asset, const Request& request, Response& response) {
  const std::string etag = absl::StrCat("W/\"", Between(kEtagBegin, kEtagEnd), "\"");
  response.AddHeader("Content-Type", asset.type);
  response.AddHeader("Cache-Control", "no-cache");
  response.AddHeader("ETag", etag);
  response.AddHeader("Vary", "Accept-Encoding");
  if (request.Get("if-none-match") == etag) return response.Send(304);
  if (asset.gzip.empty() || !absl::StrContains(request.Get("accept-encoding"), "gzip")) {
    return response.Send(200, asset.plain);
  }
  response.AddHeader("Content-Encoding", "gzip");
  return response.Send(200, asset.gzip);
}

}  // namespace

absl::Status SendPage(absl::string_view path, const Request& request, Response& response) {
  if (path == "/" || path == "/index.html") return SendIndex(response);
  const Asset assets[] = {
      {"/console.js", "text/javascript; charset=utf-8", Between(kScriptBegin, kScriptEnd),
       Between(kScriptGzipBegin, kScriptGzipEnd)},
      {"/console.css", "text/css; charset=utf-8", Between(kStyleBegin, kStyleEnd),
       Between(kStyleGzipBegin, kStyleGzipEnd)},
      {"/favicon.svg", "image/svg+xml", Between(kIconBegin, kIconEnd)}};
  for (const Asset& asset : assets) {
    if (asset.path == path) return SendAsset(asset, request, response);
  }
  return absl::NotFoundError("there is no such page");
}

}  // namespace ballast::s3::console
