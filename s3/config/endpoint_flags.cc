// SPDX-License-Identifier: Apache-2.0
#include "s3/config/endpoint_flags.h"

#include <netdb.h>

#include <algorithm>

#include "absl/algorithm/container.h"
#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "common/base/ip_network.h"
#include "common/base/status_macros.h"
#include "common/security/certificates.h"
#include "common/types/error.h"

namespace ballast::s3 {
namespace {

// The numeric address to listen on. IPv4 is preferred, because containers often resolve localhost
// to ::1 although they have no IPv6.
absl::StatusOr<std::string> ResolveListenHost(absl::string_view flag, const std::string& host) {
  if (host.empty()) {
    return host;  // all interfaces
  }
  addrinfo* found = nullptr;
  const addrinfo any_family = {};
  char numeric[NI_MAXHOST];
  int error = getaddrinfo(host.c_str(), nullptr, &any_family, &found);
  if (error == 0) {
    const addrinfo* chosen = found;
    while (chosen->ai_family != AF_INET && chosen->ai_next != nullptr) {
      chosen = chosen->ai_next;
    }
    error = getnameinfo(chosen->ai_addr, chosen->ai_addrlen, numeric, sizeof(numeric), nullptr, 0,
                        NI_NUMERICHOST);
    freeaddrinfo(found);
  }
  if (error != 0) {
    return absl::Status(
        error == EAI_AGAIN ? absl::StatusCode::kUnavailable : absl::StatusCode::kInvalidArgument,
        absl::StrCat(flag, ": cannot resolve '", host, "': ", gai_strerror(error)));
  }
  return numeric;
}

absl::Status ParseListenAddress(absl::string_view flag, const std::string& text,
                                ServerOptions& http) {
  const std::optional<HostPort> parsed = HostPort::Parse(text);
  if (!parsed.has_value()) {
    return InvalidArgument(absl::StrCat(flag, ": '", text, "' is not HOST:PORT"));
  }
  http.port = parsed->port;
  ASSIGN_OR_RETURN(http.address,
                   ResolveListenHost(flag, std::string(WithoutBrackets(parsed->host))));
  return absl::OkStatus();
}

absl::StatusOr<std::vector<IpNetwork>> ParseProxies(const std::vector<std::string>& lists) {
  std::vector<IpNetwork> networks;
  for (const std::string& list : lists) {
    for (const absl::string_view text :
         absl::StrSplit(list, absl::ByAnyChar(", "), absl::SkipEmpty())) {
      const std::optional<IpNetwork> network = IpNetwork::Parse(text);
      if (!network.has_value()) {
        return InvalidArgument(absl::StrCat("--trusted-proxies: '", text,
                                            "' is not an address, or a network like 10.0.0.0/8"));
      }
      networks.push_back(*network);
    }
  }
  return networks;
}

bool IsAnyHost(absl::string_view host) {
  return host.empty() || host == "0.0.0.0" || host == "[::]";
}

}  // namespace

void EndpointFlags::AddTo(FlagSet& flags) {
  flags
      .Address("--listen", &listen,
               "HOST:PORT for S3, or :PORT for all interfaces; port 0 picks one. Also --address")
      .Alias("--address")
      .Bool("--tls", &tls,
            "Serve HTTPS with a certificate of the store's own authority, which 'ballast "
            "certificate' prints")
      .Texts("--tls-name", &tls_names,
             "The same, and the certificate also covers this host name or address; may be repeated")
      .String("--tls-certificate", &tls_certificate,
              "PEM file with the chain of your own certificate; enables HTTPS")
      .String("--tls-key", &tls_key,
              "PEM file with the private key; both files are reloaded when they change")
      .Texts("--domain", &domains,
             "Domain for virtual-host addressing, as in BUCKET.DOMAIN; may be repeated")
      .Texts("--trusted-proxies", &trusted_proxies,
             "Addresses or networks, separated by commas, whose X-Forwarded-For and "
             "X-Forwarded-Proto are believed")
      .Address("--website-address", &website_address,
               "HOST:PORT or :PORT that serves only static websites; the host name of a request "
               "selects the bucket")
      .Texts("--website-domain", &website_domains,
             "Serve a bucket's website as BUCKET.DOMAIN, also on the S3 port; may be repeated")
      .String("--region", &region, "Region reported to clients")
      .Bool("--allow-v2", &allow_v2,
            "Also accept signature version 2, which older tools use; ballastd does so by default "
            "if MINIO_ROOT_USER is set")
      .Bool("--no-request-metrics", &no_request_metrics,
            "Leave S3 requests out of the Prometheus metrics")
      .Bool("--no-usage", &no_usage, "Do not count this endpoint's requests for 'ballast usage'")
      .Bool("--bucket-metrics", &bucket_metrics,
            "Also export the names, sizes, quotas and requests of buckets at --metrics-address")
      .Bool("--public-metrics", &public_metrics,
            "Serve MinIO's metrics paths on the S3 port without a token; they name the buckets")
      .Texts("--cors-origin", &cors_origins,
             "Origins, separated by commas, whose pages may use buckets without CORS rules; * is a "
             "wildcard (default: none; after 'ballastd server', all)")
      .Duration("--send-timeout", &send_timeout,
                "Close a download if the client reads nothing for this long")
      .Duration("--receive-timeout", &receive_timeout,
                "Close an upload if the client sends nothing for this long")
      .Duration("--shutdown-delay", &shutdown_delay,
                "After SIGTERM, fail the readiness check but keep accepting requests for this "
                "long, so that a load balancer can react")
      .Duration("--shutdown-timeout", &shutdown_timeout,
                "After that delay, wait at most this long for the transfers in flight")
      .Duration("--requests-deadline", &admission.deadline,
                "Respond with SlowDown to a request that has waited this long for its turn")
      .Uint("--requests-max", &admission.requests_max,
            "Run at most this many small requests, and as many transfers, at once; 0: automatic")
      .Duration("--lifecycle-interval", &lifecycle_interval,
                "Time between two runs of the lifecycle rules")
      .String("--access-log", &access_log,
              "Append a JSON line for every request to this file; - is standard output")
      .String("--audit-log", &audit_log,
              "The same, only for changes, denied requests and administrative actions")
      .String("--admin-api", &admin_api,
              "on or off: whether the store's access keys can administer it on the S3 port "
              "(default: on, unless the console is off)")
      .String("--encryption-key-file", &encryption_key_file,
              "File with the master keys of SSE-S3 and SSE-KMS, to keep off the data disks");
}

absl::StatusOr<EndpointOptions> EndpointFlags::ToOptions() const {
  if (!admin_api.empty() && admin_api != "on" && admin_api != "off")
    return absl::InvalidArgumentError("--admin-api must be on or off");
  EndpointOptions options;
  RETURN_IF_ERROR(ParseListenAddress("--listen", listen, options.http));
  ASSIGN_OR_RETURN(options.http.trusted_proxies, ParseProxies(trusted_proxies));
  if (tls_certificate.empty() != tls_key.empty()) {
    return InvalidArgument("--tls-certificate and --tls-key must be given together");
  }
  if (!tls_key.empty()) {
    options.http.tls = TlsFiles{tls_certificate, tls_key};
  } else if (signs_itself()) {
    std::set<std::string> names(tls_names.begin(), tls_names.end());
    if (!IsAnyHost(HostOfAddress(listen))) names.insert(options.http.address);
    for (const auto* const list : {&domains, &website_domains}) {
      for (const std::string& domain : *list) names.insert({domain, "*." + domain});
    }
    if (const auto wrong = absl::c_find_if_not(names, FitsCertificate); wrong != names.end())
      return InvalidArgument(
          absl::StrCat("'", *wrong, "' is no host name or address for a certificate"));
    options.http.tls = TlsFiles{.own = own_certificate, .own_names = std::move(names)};
  }
  const std::string url = Url(0);
  options.url_without_port = url.substr(0, url.rfind(':'));
  for (const std::string& domain : domains) {
    options.domains.push_back(absl::AsciiStrToLower(domain));
  }
  if (std::min({send_timeout, receive_timeout, lifecycle_interval}) <= absl::ZeroDuration()) {
    return InvalidArgument(
        "--send-timeout, --receive-timeout and --lifecycle-interval must be positive");
  }
  options.http.send_timeout = send_timeout;
  options.http.progress_timeout = receive_timeout;
  options.lifecycle_interval = lifecycle_interval;
  options.encryption_key_file = encryption_key_file;
  options.kms_secret_key = kms_secret_key;
  options.access_log = access_log;
  options.audit_log = audit_log;
  options.region = region;
  options.admission = admission;
  options.allow_v2 = allow_v2;
  options.request_metrics = !no_request_metrics;
  options.counts_usage = !no_usage;
  options.public_metrics = public_metrics;
  options.bucket_metrics = bucket_metrics;
  for (const std::string& list : cors_origins) {
    for (const absl::string_view origin :
         absl::StrSplit(list, absl::ByAnyChar(", "), absl::SkipEmpty())) {
      if (origin != "none") options.cors_origins.emplace_back(origin);
    }
  }
  for (const std::string& domain : website_domains) {
    options.website_domains.push_back(absl::AsciiStrToLower(domain));
    if (absl::c_linear_search(options.domains, options.website_domains.back())) {
      return InvalidArgument("--website-domain must differ from --domain");
    }
  }
  if (!website_address.empty()) {
    RETURN_IF_ERROR(ParseListenAddress("--website-address", website_address,
                                       options.website_http.emplace(options.http)));
  }
  return options;
}

std::string EndpointFlags::Url(int port) const {
  std::string host = domains.empty() ? std::string(HostOfAddress(listen)) : domains.front();
  if (IsAnyHost(host)) {
    host = "127.0.0.1";
    if (!tls_key.empty()) host = security::HostOfCertificate(tls_certificate, host);
  }
  return absl::StrCat(scheme(), host, ":", port);
}

std::string EndpointFlags::WebsiteUrl(const Endpoint& endpoint) const {
  if (website_address.empty() && website_domains.empty()) return "";
  return absl::StrCat(scheme(), "BUCKET",
                      website_domains.empty() ? "" : "." + website_domains.front(), ":",
                      website_address.empty() ? endpoint.port() : endpoint.website_port());
}

}  // namespace ballast::s3
