// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>

#include "gateway/s3/http/server.h"

namespace ballast::s3::console {

struct ConsoleOptions {
  ServerOptions http;
  std::string cluster;  // as for `ballast --cluster`
  std::string region;
  int s3_port = 0;
  std::string public_url;     // of S3, for links; empty: the console's host name with `s3_port`
  std::string metrics_token;  // empty: /metrics is served only if IsLocalScraper
};

}  // namespace ballast::s3::console
