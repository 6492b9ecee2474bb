// SPDX-License-Identifier: Apache-2.0
#include "gateway/console/console.h"

#include <algorithm>

#include "absl/functional/bind_front.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_replace.h"
#include "absl/strings/strip.h"
#include "common/base/status_macros.h"
#include "gateway/console/options.h"
#include "gateway/console/routes.h"
#include "gateway/s3/router.h"

namespace ballast::s3::console {
namespace {

constexpr int kThreads = 2;
constexpr int kThreadsMax = 256;
constexpr size_t kConnectionsMax = 1024;

// An endpoint that picks its port gets a console that does so too.
std::string DefaultAddress(absl::string_view listen) {
  const size_t colon = listen.rfind(':');
  return absl::StrCat(listen.substr(0, colon), listen.substr(colon) == ":0" ? ":0" : ":9001");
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
