// SPDX-License-Identifier: Apache-2.0
#include "admin/console/console.h"

#include <algorithm>
#include <cstddef>
#include <utility>

#include "absl/functional/bind_front.h"
#include "absl/strings/escaping.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_replace.h"
#include "absl/strings/strip.h"
#include "admin/console/routes.h"
#include "catalog/protocol/errors.h"
#include "catalog/protocol/target.h"
#include "common/base/ip_network.h"
#include "common/base/printable.h"
#include "common/base/status_macros.h"
#include "common/security/crypto.h"
#include "s3/router.h"

namespace ballast::s3::console {
namespace {

constexpr int kThreads = 2;
constexpr int kThreadsMax = 256;
constexpr size_t kConnectionsMax = 1024;

// An endpoint that picks its port gets a console that does so too.
std::string DefaultAddress(absl::string_view listen) {
  return absl::StrCat(HostOfAddress(listen), absl::EndsWith(listen, ":0") ? ":0" : ":9001");
}

}  // namespace

void ConsoleFlags::AddTo(FlagSet& flags) {
  flags
      .String("--console-address", &address,
              "HOST:PORT or :PORT of the web console and /metrics, or off (default: port 9001 on "
              "the host of --listen)")
      .String("--public-url", &public_url,
              "URL of S3 for links that the console makes, if it is behind a proxy or port mapping")
      .Secret("--metrics-token", &metrics_token,
              "Bearer token for /metrics on the console's port (default: only root, the server's "
              "user and prometheus may read it, on this machine)");
}

absl::Status ConsoleFlags::Validate() const {
  absl::string_view host = absl::StripSuffix(public_url, "/");
  const bool http = absl::ConsumePrefix(&host, "http://") || absl::ConsumePrefix(&host, "https://");
  if (public_url.empty() || (http && !host.empty() && host.find_first_of("/?#@ ") == host.npos)) {
    return absl::OkStatus();
  }
  return absl::InvalidArgumentError(
      "--public-url must be http://HOST[:PORT] or https://HOST[:PORT], without a path");
}

EndpointFlags ConsoleFlags::ListenerOf(EndpointFlags s3) const {
  s3.listen = address.empty() ? DefaultAddress(s3.listen) : address;
  return s3;
}

absl::StatusOr<std::unique_ptr<Console>> Console::Start(const ConsoleFlags& flags,
                                                        const EndpointFlags& s3, Endpoint& endpoint,
                                                        client::Client& client,
                                                        const std::string& cluster) {
  if (flags.address == "off") return std::unique_ptr<Console>();
  const EndpointFlags own = flags.ListenerOf(s3);
  const absl::StatusOr<EndpointOptions> listening = own.ToOptions();
  if (!listening.ok()) {
    return absl::InvalidArgumentError(
        absl::StrReplaceAll(listening.status().message(), {{"--listen", "--console-address"}}));
  }
  ConsoleOptions options{.http = listening->http,
                         .cluster = cluster,
                         .region = s3.region,
                         .s3_port = endpoint.port(),
                         .public_url = std::string(absl::StripSuffix(flags.public_url, "/")),
                         .metrics_token = flags.metrics_token};
  options.http.threads = kThreads;
  options.http.threads_max = std::min(kThreadsMax, ThreadsMaxOf(options.http) / 4);
  options.http.connections_max = kConnectionsMax;
  std::unique_ptr<Console> console(new Console());
  console->routes_ = std::make_unique<Routes>(options, endpoint, client);
  const auto handle = [routes = console->routes_.get(), &router = endpoint.router()](
                          const Request& request, Response& response) {
    // The router admits S3 requests by itself.
    if (SplitTarget(request.target).path == "/api/s3") return routes->Handle(request, response);
    router.HandleDocument(request, response, absl::bind_front(&Routes::Handle, routes));
  };
  ASSIGN_OR_RETURN(console->server_, Server::Start(options.http, handle));
  console->url_ = own.Url(console->server_->port());
  const std::string& host = options.http.address;
  console->exposed_ = !options.http.tls && !absl::StartsWith(host, "127.") && host != "::1";
  return console;
}

Console::~Console() { Stop(absl::ZeroDuration()); }

void Console::Stop(absl::Duration grace) {
  routes_->Cancel();
  if (server_ != nullptr) server_->Stop(grace);
}

}  // namespace ballast::s3::console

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
BALLAST_EMBEDDED(kPdf, pdf_js);
BALLAST_EMBEDDED(kPdfGzip, pdf_js_gz);
BALLAST_EMBEDDED(kPdfWorker, pdf_worker_js);
BALLAST_EMBEDDED(kPdfWorkerGzip, pdf_worker_js_gz);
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
  // A worker has the policy of its script. The one that parses PDFs must neither run text nor send requests.
  response.AddHeader("Content-Security-Policy",
                     "default-src 'none'; script-src 'wasm-unsafe-eval'");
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
      {"/pdf.js", "text/javascript; charset=utf-8", Between(kPdfBegin, kPdfEnd),
       Between(kPdfGzipBegin, kPdfGzipEnd)},
      {"/pdf_worker.js", "text/javascript; charset=utf-8", Between(kPdfWorkerBegin, kPdfWorkerEnd),
       Between(kPdfWorkerGzipBegin, kPdfWorkerGzipEnd)},
      {"/favicon.svg", "image/svg+xml", Between(kIconBegin, kIconEnd)}};
  for (const Asset& asset : assets) {
    if (asset.path == path) return SendAsset(asset, request, response);
  }
  if (absl::StartsWith(path, "/api/")) return absl::NotFoundError("there is no such page");
  // MinIO's console answers every path, so bookmarks and health checks name all kinds.
  response.AddHeader("Content-Type", "text/html; charset=utf-8");
  return response.Send(
      200,
      R"(<!doctype html><meta http-equiv="refresh" content="0; url=/"><title>Ballast</title>)");
}

WaitingConsole::WaitingConsole(const ConsoleFlags& flags, const EndpointFlags& s3) {
  if (flags.address == "off") return;
  if (const auto listening = flags.ListenerOf(s3).ToOptions(); listening.ok()) {
    options_ = listening->http;
    options_->threads = 1;
  }
}

void WaitingConsole::Show(absl::string_view reason) {
  ShowSentence(absl::StrCat("This machine waits for its cluster: ", reason));
}

void WaitingConsole::ShowSentence(absl::string_view sentence) {
  {
    const absl::MutexLock lock(&mu_);
    reason_ = PrintableText(sentence);
  }
  if (server_ != nullptr || !options_.has_value()) return;
  auto started = Server::Start(*options_, [this](const Request& request, Response& response) {
    Respond(request, response).IgnoreError();
  });
  if (started.ok()) server_ = *std::move(started);
}

absl::Status WaitingConsole::Respond(const Request& request, Response& response) {
  absl::ReleasableMutexLock lock(&mu_);
  const std::string reason = reason_;
  lock.Release();
  response.AddHeader("X-Content-Type-Options", "nosniff");
  if (!absl::StartsWith(SplitTarget(request.target).path, "/api/")) {
    return SendWaitingPage(reason, response);
  }
  SendJsonError(MakeError(kServiceUnavailable, reason), response);
  return absl::OkStatus();
}

}  // namespace ballast::s3::console
