// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "common/env/clock.h"
#include "s3/admission/admission.h"
#include "s3/http/server.h"

namespace ballast::s3 {

namespace config {
struct Process;
}  // namespace config

struct EndpointOptions {
  ServerOptions http;
  std::vector<std::string> domains;  // of buckets as host names: bucket.DOMAIN; lower case
  bool allow_v2 = false;             // signatures of old tools
  std::string region = "us-east-1";  // what GetBucketLocation tells
  uint32_t replicas = 0;             // of what is stored; 0: the cluster's default
  absl::Duration lifecycle_interval = absl::Hours(1);
  std::string encryption_key_file = "";  // master keys of SSE-S3; empty: the sealing key
  std::string access_log = "";           // a path; "-": standard output; empty: none
  std::string audit_log = "";
  bool request_metrics = true;
  std::vector<std::string> website_domains =
      {};  // BUCKET.DOMAIN serves the bucket's website; lower case
  std::optional<ServerOptions> website_http = std::nullopt;  // of a port that serves only websites
  AdmissionOptions admission = {};
  Clock* rate_limit_clock = &RealClock();
  uint32_t node_id = 0;                        // of the ballastd that runs it; 0: none does
  std::string kms_secret_key = "";             // NAME:BASE64, a further master key; empty: none
  std::vector<std::string> cors_origins = {};  // allowed where a bucket has no CORS rules
  bool public_metrics = false;                 // MinIO's metrics paths need no token
  bool bucket_metrics = false;                 // --metrics-address names buckets
  std::shared_ptr<const config::Process> process = nullptr;  // null: no audit webhooks or restarts
  // A bucket's default encryption is stored even if its key is unavailable; writes fail until it is back.
  bool accepts_unavailable_keys = false;
  bool counts_usage = true;
  std::string url_without_port = "";  // where this machine finds the endpoint
};

}  // namespace ballast::s3
