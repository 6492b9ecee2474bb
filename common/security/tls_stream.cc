// SPDX-License-Identifier: Apache-2.0
#include "common/security/tls_stream.h"

#include <openssl/err.h>
#include <openssl/pem.h>
#include <openssl/ssl.h>

#include <algorithm>
#include <array>
#include <cstring>
#include <mutex>
#include <string>
#include <utility>

#include "absl/base/thread_annotations.h"
#include "absl/strings/str_cat.h"
#include "absl/synchronization/mutex.h"
#include "common/base/byte_units.h"
#include "common/base/status_macros.h"

namespace ballast::security {
namespace {

// In each direction. It stays in the processor's cache together with the plain text.
constexpr size_t kRecordBufferBytes = KiB(136);

using TlsContext = std::shared_ptr<SSL_CTX>;
using MemoryBio = std::unique_ptr<BIO, decltype(&BIO_free)>;

template <typename Object>
auto FromPem(const std::string& pem, Object* (*parse)(BIO*, Object**, pem_password_cb*, void*),
             void (*release)(Object*)) {
  const MemoryBio text(BIO_new_mem_buf(pem.data(), static_cast<int>(pem.size())), BIO_free);
  return std::unique_ptr<Object, void (*)(Object*)>(parse(text.get(), nullptr, nullptr, nullptr),
                                                    release);
}

bool TrustAuthorities(SSL_CTX* context, const std::string& pem) {
  const MemoryBio text(BIO_new_mem_buf(pem.data(), static_cast<int>(pem.size())), BIO_free);
  bool added = false;
  while (X509* const authority = PEM_read_bio_X509(text.get(), nullptr, nullptr, nullptr)) {
    added |= X509_STORE_add_cert(SSL_CTX_get_cert_store(context), authority) == 1;
    X509_free(authority);
  }
  ERR_clear_error();  // the end of the text
  return added;
}

// For both sides. Null if the credentials are malformed.
TlsContext MakeTlsContext(const Credentials& credentials) {
  const auto certificate = FromPem(credentials.certificate, PEM_read_bio_X509, X509_free);
  const auto key = FromPem(credentials.key, PEM_read_bio_PrivateKey, EVP_PKEY_free);
  TlsContext context(SSL_CTX_new(TLS_method()), SSL_CTX_free);
  SSL_CTX* const raw = context.get();
  if (!certificate || !key || raw == nullptr ||
      SSL_CTX_set_min_proto_version(raw, TLS1_3_VERSION) != 1 ||
      SSL_CTX_set_ciphersuites(raw, "TLS_AES_128_GCM_SHA256") != 1 ||
      SSL_CTX_use_certificate(raw, certificate.get()) != 1 ||
      SSL_CTX_use_PrivateKey(raw, key.get()) != 1 ||
      !TrustAuthorities(raw, credentials.authority)) {
    return nullptr;
  }
  SSL_CTX_set_verify(raw, SSL_VERIFY_PEER | SSL_VERIFY_FAIL_IF_NO_PEER_CERT, nullptr);
  // Without resumption, each connection proves a certificate that is valid now.
  SSL_CTX_set_num_tickets(raw, 0);
  SSL_CTX_set_session_cache_mode(raw, SSL_SESS_CACHE_OFF);
  return context;
}

// A process has one set of credentials at a time, and parsing them costs more than a handshake.
TlsContext TlsContextOf(const Credentials& credentials) {
  struct Cache {
    absl::Mutex mu;
    Credentials credentials ABSL_GUARDED_BY(mu);
    TlsContext context ABSL_GUARDED_BY(mu);
  };
  static auto* const cache = new Cache;
  absl::MutexLock lock(&cache->mu);
  if (cache->context == nullptr || cache->credentials != credentials) {
    cache->context = MakeTlsContext(credentials);
    cache->credentials = credentials;
  }
  return cache->context;
}

// OpenSSL's own read-ahead moves the rest of its buffer for every record, so the buffers are here.
class TlsStream final : public ByteStream {
 public:
  explicit TlsStream(ByteStream& below) : below_(below) {}

  absl::Status Handshake(const Credentials& credentials, bool as_client) {
    const TlsContext context = TlsContextOf(credentials);
    if (context != nullptr) ssl_.reset(SSL_new(context.get()));
    BIO* const bio = ssl_ == nullptr ? nullptr : BIO_new(Method());
    if (bio == nullptr) return Failure(absl::StatusCode::kUnauthenticated);
    BIO_set_data(bio, this);
    BIO_set_init(bio, 1);
    SSL_set_bio(ssl_.get(), bio, bio);
    const bool done =
        as_client ? SSL_set1_host(ssl_.get(), kServerName) == 1 && SSL_connect(ssl_.get()) == 1
                  : SSL_accept(ssl_.get()) == 1;
    if (!done || !Flush()) return Failure(absl::StatusCode::kUnauthenticated);
    output_.reset();
    return absl::OkStatus();
  }

  absl::StatusOr<CertificateInfo> PeerCertificate() const {
    const MemoryBio pem(BIO_new(BIO_s_mem()), BIO_free);
    X509* const certificate = SSL_get0_peer_certificate(ssl_.get());
    if (!pem || certificate == nullptr || PEM_write_bio_X509(pem.get(), certificate) != 1) {
      return absl::UnauthenticatedError("the peer has no certificate");
    }
    char* text = nullptr;
    const auto bytes = static_cast<size_t>(BIO_get_mem_data(pem.get(), &text));
    return ReadCertificate(std::string(text, bytes));
  }

  absl::StatusOr<size_t> ReadSome(char* out, size_t bytes) override {
    size_t got = 0;
    wanted_bytes_ = bytes;
    if (SSL_read_ex(ssl_.get(), out, bytes, &got) != 1)
      return Failure(absl::StatusCode::kUnavailable);
    if (got == bytes && unread_.empty()) input_.reset();
    return got;
  }

  absl::Status Write(absl::Span<const absl::string_view> pieces) override {
    for (const absl::string_view piece : pieces) {
      size_t written = 0;
      if (!piece.empty() && SSL_write_ex(ssl_.get(), piece.data(), piece.size(), &written) != 1) {
        return Failure(absl::StatusCode::kUnavailable);
      }
    }
    if (Flush()) output_.reset();
    return below_status_;
  }

 private:
  static TlsStream& Of(BIO* bio) { return *static_cast<TlsStream*>(BIO_get_data(bio)); }

  static const BIO_METHOD* Method() {
    static const BIO_METHOD* const method = [] {
      BIO_METHOD* const made = BIO_meth_new(BIO_get_new_index() | BIO_TYPE_SOURCE_SINK, "ballast");
      BIO_meth_set_read_ex(made, [](BIO* bio, char* out, size_t bytes, size_t* got) {
        *got = Of(bio).TakeInput(out, bytes);
        return *got > 0 ? 1 : 0;
      });
      BIO_meth_set_write_ex(made, [](BIO* bio, const char* data, size_t bytes, size_t* taken) {
        *taken = Of(bio).AddOutput(data, bytes);
        return *taken > 0 ? 1 : 0;
      });
      BIO_meth_set_ctrl(made, [](BIO*, int command, long, void*) -> long {
        return command == BIO_CTRL_FLUSH ? 1 : 0;
      });
      return made;
    }();
    return method;
  }

  static char* Allocated(std::unique_ptr<char[]>& buffer) {
    if (buffer == nullptr) buffer = std::make_unique_for_overwrite<char[]>(kRecordBufferBytes);
    return buffer.get();
  }

  // These two return 0 on failure.
  size_t TakeInput(char* out, size_t bytes) {
    if (unread_.empty()) {
      if (!Flush()) return 0;
      absl::Span<char> buffer = absl::MakeSpan(short_input_);
      if (std::max(bytes, wanted_bytes_) > buffer.size())
        buffer = {Allocated(input_), kRecordBufferBytes};
      const absl::StatusOr<size_t> got = below_.ReadSome(buffer.data(), buffer.size());
      below_status_ = got.status();
      unread_ = {buffer.data(), got.value_or(0)};
    }
    const size_t taken = unread_.copy(out, bytes);
    unread_.remove_prefix(taken);
    return taken;
  }
  size_t AddOutput(const char* data, size_t bytes) {
    if (bytes > kRecordBufferBytes - output_bytes_ && !Flush()) return 0;
    const size_t taken = std::min(bytes, kRecordBufferBytes);
    std::memcpy(Allocated(output_) + output_bytes_, data, taken);
    output_bytes_ += taken;
    return taken;
  }

  bool Flush() {
    if (output_bytes_ > 0 && below_status_.ok()) {
      below_status_ = below_.Write({{output_.get(), std::exchange(output_bytes_, 0)}});
    }
    return below_status_.ok();
  }

  absl::Status Failure(absl::StatusCode code) const {
    const char* const reason = ERR_reason_error_string(ERR_peek_last_error());
    ERR_clear_error();
    if (!below_status_.ok()) return below_status_;
    return {code, absl::StrCat("TLS: ", reason != nullptr ? reason : "the connection was closed")};
  }

  ByteStream& below_;
  absl::Status below_status_;
  // An idle connection has neither of these two.
  std::unique_ptr<char[]> input_;
  std::unique_ptr<char[]> output_;
  std::array<char, KiB(2)> short_input_;
  absl::string_view unread_;  // in input_ or short_input_
  size_t wanted_bytes_ = 0;
  size_t output_bytes_ = 0;
  std::unique_ptr<SSL, decltype(&SSL_free)> ssl_{nullptr, SSL_free};
};

}  // namespace

absl::StatusOr<std::unique_ptr<ByteStream>> ConnectTls(ByteStream& below,
                                                       const Credentials& credentials) {
  auto stream = std::make_unique<TlsStream>(below);
  RETURN_IF_ERROR(stream->Handshake(credentials, /*as_client=*/true));
  return stream;
}

absl::StatusOr<std::unique_ptr<ByteStream>> AcceptTls(ByteStream& below,
                                                      const Credentials& credentials,
                                                      CertificateInfo& client) {
  auto stream = std::make_unique<TlsStream>(below);
  RETURN_IF_ERROR(stream->Handshake(credentials, /*as_client=*/false));
  ASSIGN_OR_RETURN(client, stream->PeerCertificate());
  return stream;
}

namespace {

thread_local bool next_context_uses_aes128 = false;

void OnNewTlsContext(void* context, void* /*data*/, CRYPTO_EX_DATA* /*all_data*/, int /*index*/,
                     long /*number*/, void* /*pointer*/) {
  if (std::exchange(next_context_uses_aes128, false)) {
    // Every TLS 1.3 implementation has this suite.
    SSL_CTX_set_ciphersuites(static_cast<SSL_CTX*>(context), "TLS_AES_128_GCM_SHA256");
  }
}

}  // namespace

void UseAes128InNextTlsContext() {
  static std::once_flag once;
  std::call_once(once,
                 [] { SSL_CTX_get_ex_new_index(0, nullptr, OnNewTlsContext, nullptr, nullptr); });
  next_context_uses_aes128 = true;
}

}  // namespace ballast::security
