// SPDX-License-Identifier: Apache-2.0
#include "s3/integrations/oidc/fetch.h"

#include <curl/curl.h>

#include "absl/algorithm/container.h"
#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "catalog/protocol/curl_handles.h"
#include "common/base/status_macros.h"
#include "common/cli/text_file.h"

namespace ballast::s3::oidc {
namespace {

constexpr int kFetchTimeoutMs = 5000;

// As in MinIO, the proxy variables apply to all other hosts.
bool IsLoopbackUrl(absl::string_view url) {
  url.remove_prefix(url.find('/') + 2);
  return absl::StartsWith(url, "127.") || absl::StartsWith(url, "[::1]") ||
         url.substr(0, url.find_first_of(":/")) == "localhost";
}

absl::StatusOr<std::string> ReadPodFile(const std::string& path) {
  const absl::StatusOr<std::string> text = cli::ReadTextFile(path);
  if (text.ok()) return std::string(absl::StripAsciiWhitespace(*text));
  return absl::UnavailableError(absl::StrCat(
      path, ": ", text.status().message(), "; the store's pod needs automountServiceAccountToken"));
}

}  // namespace

absl::StatusOr<PodCredentials> ReadPodCredentials(const std::string& directory) {
  PodCredentials credentials;
  ASSIGN_OR_RETURN(credentials.token, ReadPodFile(directory + "/token"));
  ASSIGN_OR_RETURN(credentials.certificates, ReadPodFile(directory + "/ca.crt"));
  if (credentials.token.empty() || !absl::c_all_of(credentials.token, absl::ascii_isgraph))
    return absl::UnavailableError(directory + "/token does not contain a token");
  if (!absl::StrContains(credentials.certificates, "-----BEGIN CERTIFICATE-----"))
    return absl::UnavailableError(directory + "/ca.crt does not contain a PEM certificate");
  return credentials;
}

absl::StatusOr<FetchResponse> Fetch(const FetchRequest& request) {
  FetchResponse response;
  CurlConnections connections;
  const bool as_pod = !request.pod_directory.empty();
  CurlRequest curl(connections, request.url, /*use_proxy=*/!as_pod && !IsLoopbackUrl(request.url));
  // Kubernetes responds with 406 to a request for its keys that accepts only the first.
  curl.AddHeader("Accept: application/json, application/jwk-set+json");
  curl.AddHeader("Expect:");
  if (!request.authorization.empty()) curl.AddHeader("Authorization: " + request.authorization);
  if (!request.form.empty()) curl.Set(CURLOPT_COPYPOSTFIELDS, request.form.c_str());
  if (as_pod) {
    ASSIGN_OR_RETURN(const PodCredentials pod, ReadPodCredentials(request.pod_directory));
    curl.AddHeader("Authorization: Bearer " + pod.token);
    curl.TrustCertificates(pod.certificates + "\n");
  } else if (!request.certificates.empty()) {
    curl.TrustCertificates(WithSystemAuthorities(request.certificates));
  }
  curl.Set(CURLOPT_TIMEOUT_MS, CurlNumber{kFetchTimeoutMs});
  curl.Set(CURLOPT_USERAGENT, "ballast");
  curl.CollectBody(response.body);
  const std::optional<CURLcode> code = curl.Perform([] { return false; });
  if (!code.has_value()) return absl::UnavailableError("libcurl failed");
  if (code == CURLE_WRITE_ERROR) return absl::UnavailableError("the response exceeds 1 MiB");
  if (code != CURLE_OK) return absl::UnavailableError(curl_easy_strerror(*code));
  response.status = curl.http_status();
  return response;
}

}  // namespace ballast::s3::oidc
