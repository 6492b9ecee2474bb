// SPDX-License-Identifier: Apache-2.0
#include "gateway/console/pages.h"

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

// It polls instead of reloading, because a browser stays on its error page if the port is closed for
// a moment.
constexpr absl::string_view kWaitingPage = R"html(<!doctype html>
<html lang="en">
<head>
<meta charset="utf-8">
<meta name="viewport" content="width=device-width, initial-scale=1">
<meta name="color-scheme" content="light dark">
<title>Waiting · Ballast</title>
<noscript><meta http-equiv="refresh" content="5"></noscript>
<style nonce="__NONCE__">
main { max-width: 40rem; margin: 15vh auto; padding: 0 1rem; font: 1rem/1.5 system-ui, sans-serif; overflow-wrap: anywhere }
</style>
</head>
<body>
<main>
<h1>Ballast is waiting</h1>
<p id="reason" role="status">__REASON__</p>
<p>The console opens here as soon as the node serves.</p>
</main>
<script nonce="__NONCE__">
async function poll() {
  try {
    const response = await fetch("api/session", { cache: "no-store" });
    if (response.status < 500) return location.reload();
    const { message } = await response.json();
    const reason = document.getElementById("reason");
    if (message && reason.textContent !== message) reason.textContent = message;
  } catch {}
  setTimeout(poll, 1000);
}
setTimeout(poll, 1000);
</script>
</body>
</html>
)html";

struct Asset {
  absl::string_view path;
  absl::string_view type;
  absl::string_view plain;
  absl::string_view gzip = "";
};

absl::string_view Between(const char* begin, const char* end) {
  return {begin, static_cast<size_t>(end - begin)};
}

// Returns the nonce that inline styles, and with `inline_script` scripts, must have.
std::string AddHtmlHeaders(bool inline_script, Response& response) {
  std::string nonce = absl::BytesToHexString(security::RandomBytes(kNonceBytes));
  response.AddHeader("Content-Type", "text/html; charset=utf-8");
  response.AddHeader("Cache-Control", "no-store");
  response.AddHeader(
      "Content-Security-Policy",
      absl::StrCat("default-src 'none'; script-src '", inline_script ? "nonce-" + nonce : "self",
                   "'; style-src 'self' 'nonce-", nonce,
                   "'; img-src 'self' data: blob:; media-src 'self' blob:; connect-src 'self'; "
                   "base-uri 'none'; form-action 'none'; frame-ancestors 'none'"));
  return nonce;
}

absl::Status SendIndex(Response& response) {
  const std::string nonce = AddHtmlHeaders(/*inline_script=*/false, response);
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

absl::Status SendWaitingPage(absl::string_view reason, Response& response) {
  const std::string nonce = AddHtmlHeaders(/*inline_script=*/true, response);
  const std::string text =
      absl::StrReplaceAll(reason, {{"&", "&amp;"}, {"<", "&lt;"}, {">", "&gt;"}});
  return response.Send(
      503, absl::StrReplaceAll(kWaitingPage, {{"__NONCE__", nonce}, {"__REASON__", text}}));
}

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
