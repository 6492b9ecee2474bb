// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <functional>
#include <string>

#include "absl/status/statusor.h"

namespace ballast::s3::oidc {

struct FetchRequest {
  std::string url;
  std::string certificates;        // PEM of the authorities to trust besides the system's
  std::string authorization = "";  // the header's value
  std::string form = "";           // the body of a POST; empty: GET
  // For the Kubernetes API server: the request has the PodCredentials of this directory, trusts no
  // other authority, and uses no proxy.
  std::string pod_directory = "";
};

// What Kubernetes mounts into a pod, and replaces while the pod runs.
struct PodCredentials {
  std::string token;
  std::string certificates;
};

// UNAVAILABLE with a message that names the file.
absl::StatusOr<PodCredentials> ReadPodCredentials(const std::string& directory);

struct FetchResponse {
  int status = 0;
  std::string body;
};

using Fetcher = std::function<absl::StatusOr<FetchResponse>(const FetchRequest&)>;

// Sends one request to a provider, and follows no redirect. UNAVAILABLE if there is no complete response of
// at most 1 MiB within 5 seconds; the message quotes nothing of the request. Thread-safe.
absl::StatusOr<FetchResponse> Fetch(const FetchRequest& request);

}  // namespace ballast::s3::oidc
