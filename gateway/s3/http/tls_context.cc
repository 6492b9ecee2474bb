// SPDX-License-Identifier: Apache-2.0
#include "gateway/s3/http/tls_context.h"

#include <utility>

#include "absl/memory/memory.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "common/base/log.h"
#include "common/base/status_macros.h"
#include "common/env/file_system.h"

namespace ballast::s3 {
namespace {

namespace ssl = boost::asio::ssl;

absl::StatusOr<std::string> ReadPemFile(absl::string_view flag, const std::string& path) {
  absl::StatusOr<std::string> content = ReadFile(PosixFileSystem(), path, uint64_t{1} << 20);
  if (content.ok() && !content->empty()) return content;
  return absl::NotFoundError(
      absl::StrCat(flag, ": cannot read ", path, ": ",
                   content.ok() ? "the file is empty" : content.status().message()));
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
  // OpenSSL would prompt for the passphrase. These are the markers of PKCS #8 and of the older form.
  if (absl::StrContains(key, "BEGIN ENCRYPTED") || absl::StrContains(key, "4,ENCRYPTED")) {
    return absl::InvalidArgumentError(
        "--tls-key: the key is protected by a passphrase; remove it with 'openssl pkey -in KEY "
        "-out NEW_KEY'");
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
  ASSIGN_OR_RETURN(const std::string certificate,
                   ReadPemFile("--tls-certificate", files_.certificate));
  ASSIGN_OR_RETURN(const std::string key, ReadPemFile("--tls-key", files_.key));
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
