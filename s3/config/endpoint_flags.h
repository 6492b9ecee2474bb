// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <memory>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "common/cli/command_line.h"
#include "s3/endpoint.h"
#include "s3/http/own_certificate.h"

namespace ballast::s3 {

// What the programs with an S3 endpoint are told about it.
struct EndpointFlags {
  std::string listen = "0.0.0.0:9000";
  std::string tls_certificate;
  std::string tls_key;
  std::vector<std::string> domains;
  std::string region = EndpointOptions().region;
  bool allow_v2 = false;
  absl::Duration send_timeout = absl::Minutes(10);
  absl::Duration receive_timeout = absl::Minutes(1);
  absl::Duration lifecycle_interval = EndpointOptions().lifecycle_interval;
  std::string encryption_key_file;
  std::string access_log;
  std::string audit_log;
  bool no_request_metrics = false;
  bool no_usage = false;
  std::vector<std::string> trusted_proxies = {};
  std::string website_address = "";
  std::vector<std::string> website_domains = {};
  std::string admin_api = "";  // "on", "off", or empty: as the console
  AdmissionOptions admission = {};
  absl::Duration shutdown_delay = DrainTimes().delay;
  absl::Duration shutdown_timeout = DrainTimes().timeout;
  std::string kms_secret_key = "";             // from MINIO_KMS_SECRET_KEY; it has no flag
  std::vector<std::string> cors_origins = {};  // lists with commas, or "none"
  bool public_metrics = false;
  bool bucket_metrics = false;
  bool tls = false;
  std::vector<std::string> tls_names = {};
  std::shared_ptr<OwnCertificate> own_certificate = std::make_shared<OwnCertificate>();

  // The files take precedence.
  bool signs_itself() const { return tls_key.empty() && (tls || !tls_names.empty()); }
  std::string scheme() const { return !tls_key.empty() || signs_itself() ? "https://" : "http://"; }
  void AddTo(FlagSet& flags);
  // INVALID_ARGUMENT with one line that names the flag.
  absl::StatusOr<EndpointOptions> ToOptions() const;
  // Where this machine finds it: "https://127.0.0.1:9000".
  std::string Url(int port) const;
  // The same for websites, with BUCKET in the host name. Empty if none are served.
  std::string WebsiteUrl(const Endpoint& endpoint) const;
};

}  // namespace ballast::s3
