// SPDX-License-Identifier: Apache-2.0
#include "s3/integrations/brokers/amqp_connection.h"

#include <poll.h>

#include "absl/strings/str_cat.h"
#include "common/base/printable.h"
#include "common/base/status_macros.h"

namespace ballast::s3::brokers {

AmqpConnection::AmqpConnection(const Amqp& settings, bool dry_run)
    : address_(settings.address),
      uses_tls_(settings.tls.enabled),
      session_(settings, dry_run),
      request_(connections_, (uses_tls_ ? "https://" : "http://") + address_, /*use_proxy=*/false) {
  request_.Enable(CURLOPT_CONNECT_ONLY);
  request_.Enable(CURLOPT_QUICK_EXIT);  // does not wait for a name lookup that hangs
  request_.Set(CURLOPT_SSL_ENABLE_ALPN, CurlNumber{0});
  request_.Set(CURLOPT_ERRORBUFFER, detail_);
  Tls tls = settings.tls;
  if (tls.skip_verify) {
    request_.SkipVerification();
  } else if (!tls.authorities.empty()) {
    request_.TrustCertificates(TrustedAuthorities(tls));
  }
  if (!tls.certificate.empty()) {
    curl_blob certificate{tls.certificate.data(), tls.certificate.size(), CURL_BLOB_COPY};
    curl_blob key{tls.private_key.data(), tls.private_key.size(), CURL_BLOB_COPY};
    request_.Set(CURLOPT_SSLCERT_BLOB, &certificate);
    request_.Set(CURLOPT_SSLKEY_BLOB, &key);
    request_.Set(CURLOPT_KEYPASSWD, "");  // never prompts
  }
}

AmqpConnection::~AmqpConnection() {
  if (!usable_) return;
  DiscardUnsentAtClose(socket_, /*discard=*/false);
  session_.Close();
  Write().IgnoreError();
}

absl::Status AmqpConnection::Failure(CURLcode code) const {
  std::string text;
  if (code == CURLE_COULDNT_RESOLVE_HOST) {
    text = absl::StrCat("name lookup of ", address_, " failed; check url");
  } else if (code == CURLE_COULDNT_CONNECT) {
    text = absl::StrCat("cannot connect to ", address_, "; check url");
  } else if (code == CURLE_PEER_FAILED_VERIFICATION) {
    text = "cannot verify the broker's certificate; check the host in url, and tls_ca";
  } else if (code == CURLE_SSL_CERTPROBLEM) {
    text = "cannot use the client certificate; check client_tls_cert and client_tls_key";
  } else if (session_.greeted()) {
    text = absl::StrCat("the connection to ", address_, " was lost");
  } else {
    text =
        absl::StrCat("the handshake with ", address_, " failed; check the scheme and port in url",
                     uses_tls_ ? ", and client_tls_cert" : "");
  }
  if (detail_[0] != '\0' && code != CURLE_COULDNT_CONNECT) {
    absl::StrAppend(&text, " (", PrintableText(detail_), ")");
  }
  return absl::UnavailableError(text);
}

absl::Status AmqpConnection::Connect(const Deadline& deadline) {
  CURLM* const multi = connections_.handle();
  request_.Start();
  while (!deadline.passed()) {
    int count = 0;
    if (curl_multi_perform(multi, &count) != CURLM_OK) return absl::InternalError("libcurl failed");
    if (const CURLMsg* const message = curl_multi_info_read(multi, &count)) {
      if (message->data.result != CURLE_OK) return Failure(message->data.result);
      curl_easy_getinfo(request_.handle(), CURLINFO_ACTIVESOCKET, &socket_);
      DiscardUnsentAtClose(socket_, /*discard=*/true);
      return absl::OkStatus();
    }
    curl_multi_poll(multi, nullptr, 0, deadline.WaitMs(), nullptr);
  }
  return absl::UnavailableError(
      absl::StrCat("cannot connect to ", address_, "; check url (timeout)"));
}

absl::Status AmqpConnection::Open(const Deadline& deadline) {
  RETURN_IF_ERROR(Connect(deadline));
  return RunUntilReady(deadline);
}

absl::StatusOr<bool> AmqpConnection::Read() {
  char buffer[16384];
  size_t size = 0;
  const CURLcode code = curl_easy_recv(request_.handle(), buffer, sizeof(buffer), &size);
  if (code == CURLE_AGAIN) return false;
  if (code != CURLE_OK || size == 0) return Failure(code);
  RETURN_IF_ERROR(session_.OnInput({buffer, size}));
  return true;
}

absl::StatusOr<bool> AmqpConnection::Write() {
  if (sent_bytes_ == sending_.size()) {
    sending_ = session_.TakeOutput();
    sent_bytes_ = 0;
  }
  if (sending_.empty()) return false;
  size_t size = 0;
  const CURLcode code = curl_easy_send(request_.handle(), sending_.data() + sent_bytes_,
                                       sending_.size() - sent_bytes_, &size);
  if (code == CURLE_AGAIN) return false;
  if (code != CURLE_OK) return Failure(code);
  sent_bytes_ += size;
  return true;
}

absl::Status AmqpConnection::RunUntilReady(const Deadline& deadline) {
  usable_ = false;
  while (!session_.ready()) {
    if (deadline.passed()) {
      return absl::UnavailableError(
          session_.blocked().empty()
              ? absl::StrCat("timeout: no response from ", address_)
              : absl::StrCat("the broker blocks publishers (", session_.blocked(), ")"));
    }
    ASSIGN_OR_RETURN(const bool received, Read());
    ASSIGN_OR_RETURN(const bool sent, Write());
    if (received || sent) continue;
    pollfd wanted{.fd = socket_, .events = POLLIN, .revents = 0};
    if (!sending_.empty()) wanted.events |= POLLOUT;
    ::poll(&wanted, 1, deadline.WaitMs());
  }
  usable_ = true;
  return absl::OkStatus();
}

bool AmqpConnection::IsUsable() {
  // A few heartbeats may precede the end of the stream.
  for (int reads = 0; usable_ && reads < 16; ++reads) {
    const absl::StatusOr<bool> received = Read();
    usable_ = received.ok() && session_.ready();
    if (!received.value_or(false)) break;
  }
  return usable_;
}

std::vector<absl::Status> AmqpConnection::Publish(absl::Span<const BrokerMessage> messages,
                                                  const Deadline& deadline) {
  session_.Publish(messages);
  return session_.Finish(RunUntilReady(deadline));
}

}  // namespace ballast::s3::brokers
