// SPDX-License-Identifier: Apache-2.0
#include "gateway/s3/http/tls_context.h"

#include <fstream>
#include <iterator>
#include <utility>

#include "absl/memory/memory.h"
#include "absl/strings/str_cat.h"
#include "common/base/log.h"
#include "common/base/status_macros.h"

namespace ballast::s3 {
namespace {

namespace ssl = boost::asio::ssl;

absl::StatusOr<std::string> ReadFile(const std::string& path) {
  std::ifstream in(path, std::ios::binary);
  std::string content{std::istreambuf_iterator<char>(in), std::istreambuf_iterator<char>()};
  if (!in || content.empty()) {
    return absl::NotFoundError(absl::StrCat("cannot read ", path));
  }
  return content;
}

absl::StatusOr<std::shared_ptr<ssl::context>> MakeContext(const std::string& certificate,
                                                          const std::string& key) {
  boost::system::error_code error;
  auto context = std::make_shared<ssl::context>(ssl::context::tls_server);
  context->set_options(ssl::context::no_tlsv1 | ssl::context::no_tlsv1_1, error);
  // For TLS 1.2; all suites of 1.3 have forward secrecy and AEAD.
  if (SSL_CTX_set_cipher_list(context->native_handle(), "ECDHE+AESGCM:ECDHE+CHACHA20") != 1) {
    return absl::InternalError("OpenSSL has no cipher suite with ECDHE and AEAD");
  }
  SSL_CTX_set_mode(context->native_handle(), SSL_MODE_RELEASE_BUFFERS);  // idle ones are many
  context->use_certificate_chain(boost::asio::buffer(certificate), error);
  if (error) {
    return absl::InvalidArgumentError(absl::StrCat("no certificate: ", error.message()));
  }
  context->use_private_key(boost::asio::buffer(key), ssl::context::pem, error);
  if (error || SSL_CTX_check_private_key(context->native_handle()) != 1) {
    return absl::InvalidArgumentError(
        absl::StrCat("the key is not that of the certificate: ", error.message()));
  }
  return context;
}

}  // namespace

absl::StatusOr<std::unique_ptr<TlsContext>> TlsContext::Load(const TlsFiles& files) {
  auto context = absl::WrapUnique(new TlsContext(files));
  RETURN_IF_ERROR(context->ReadAgain());
  return context;
}

std::shared_ptr<ssl::context> TlsContext::current() const {
  absl::MutexLock lock(&mu_);
  return current_;
}

std::optional<absl::Time> TlsContext::Expiry() const {
  const std::shared_ptr<ssl::context> context = current();
  const X509* const certificate = SSL_CTX_get0_certificate(context->native_handle());
  tm expiry = {};
  if (ASN1_TIME_to_tm(X509_get0_notAfter(certificate), &expiry) != 1) return std::nullopt;
  return absl::FromTM(expiry, absl::UTCTimeZone());
}

void TlsContext::Refresh() {
  const absl::Status status = ReadAgain();
  if (!status.ok()) {
    LogWarning("tls.certificate_not_replaced", {{"reason", status.message()}});
  }
}

absl::Status TlsContext::ReadAgain() {
  ASSIGN_OR_RETURN(const std::string certificate, ReadFile(files_.certificate));
  ASSIGN_OR_RETURN(const std::string key, ReadFile(files_.key));
  const std::string content = absl::StrCat(certificate, key);
  {
    absl::MutexLock lock(&mu_);
    if (std::exchange(content_, content) == content) {
      return absl::OkStatus();
    }
  }
  ASSIGN_OR_RETURN(auto context, MakeContext(certificate, key));
  absl::MutexLock lock(&mu_);
  current_ = std::move(context);
  return absl::OkStatus();
}

}  // namespace ballast::s3
