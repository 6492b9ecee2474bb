// SPDX-License-Identifier: Apache-2.0
#include "gateway/s3/notify/webhook_probe.h"

#include "absl/strings/str_cat.h"
#include "common/cli/text_file.h"
#include "common/env/system_authorities.h"
#include "gateway/s3/http/curl_handles.h"

namespace ballast::s3 {

absl::StatusOr<std::vector<std::string>> ProbeWebhook(const Webhook& webhook,
                                                      client::Cancellation& cancel) {
  constexpr int kTimeoutMs = 5000;
  CurlConnections connections;
  CurlRequest request(connections, webhook.origin, /*use_proxy=*/false);
  request.Enable(CURLOPT_CONNECT_ONLY);
  request.Set(CURLOPT_TIMEOUT_MS, CurlNumber{kTimeoutMs});
  if (!webhook.certificates.empty()) {
    request.TrustCertificates(absl::StrCat(
        webhook.certificates, "\n", cli::ReadTextFile(SystemAuthoritiesFile()).value_or("")));
  }
  request.Start();
  CURLM* const multi = connections.handle();
  const client::Cancellation::Hook wake(&cancel, [multi] { curl_multi_wakeup(multi); });
  int count = 0;
  while (curl_multi_perform(multi, &count) == CURLM_OK && count > 0 && !cancel.cancelled())
    curl_multi_poll(multi, nullptr, 0, kTimeoutMs, nullptr);
  const CURLMsg* const message = curl_multi_info_read(multi, &count);
  if (message == nullptr) return absl::CancelledError("the test was interrupted");
  const CURLcode code = message->data.result;
  if (code == CURLE_OK)
    return std::vector{absl::StrCat("connected to ", webhook.origin, "; no request was sent")};
  return absl::UnavailableError(
      absl::StrCat(webhook.origin, ": ", curl_easy_strerror(code), "; check endpoint",
                   code == CURLE_PEER_FAILED_VERIFICATION ? " and tls_ca" : ""));
}

}  // namespace ballast::s3
