// SPDX-License-Identifier: Apache-2.0
#include "common/security/tls_stream.h"

#include <openssl/err.h>
#include <openssl/pem.h>
#include <openssl/ssl.h>

#include <algorithm>
#include <array>
#include <cstring>
#include <mutex>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/base/internal/endian.h"
#include "absl/base/thread_annotations.h"
#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "absl/synchronization/mutex.h"
#include "common/base/byte_units.h"
#include "common/base/status_macros.h"
#include "common/security/crypto.h"

namespace ballast::security {
namespace {

// The records of one frame. They stay in the processor's cache together with the plain text.
constexpr size_t kRecordBufferBytes = KiB(264);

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
TlsContext MakeTlsContext(const Credentials& credentials, SSL_CTX_keylog_cb_func on_secret) {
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
  SSL_CTX_set_keylog_callback(raw, on_secret);
  return context;
}

// A process has one set of credentials at a time, and parsing them costs more than a handshake.
TlsContext TlsContextOf(const Credentials& credentials, SSL_CTX_keylog_cb_func on_secret) {
  struct Cache {
    absl::Mutex mu;
    Credentials credentials ABSL_GUARDED_BY(mu);
    TlsContext context ABSL_GUARDED_BY(mu);
  };
  static auto* const cache = new Cache;
  absl::MutexLock lock(&cache->mu);
  if (cache->context == nullptr || cache->credentials != credentials) {
    cache->context = MakeTlsContext(credentials, on_secret);
    cache->credentials = credentials;
  }
  return cache->context;
}

// The protection of the records in one direction (RFC 8446, sections 5.2, 5.3 and 7.3).
class RecordCipher {
 public:
  static constexpr size_t kHeaderBytes = SSL3_RT_HEADER_LENGTH;
  static constexpr size_t kContentBytesMax = SSL3_RT_MAX_PLAIN_LENGTH;
  // The header, the content's type and the tag.
  static constexpr size_t kAddedBytes = kHeaderBytes + 1 + AesGcm::kTagBytes;

  explicit RecordCipher(AesGcm::Direction direction) : gcm_(direction) {}

  void SetSecret(absl::string_view secret) {
    gcm_.SetKey(Expand(secret, "tls13 key", AesGcm::kKeyBytes / 2));
    iv_ = Expand(secret, "tls13 iv", AesGcm::kNonceBytes);
  }
  bool has_secret() const { return !iv_.empty(); }

  // Writes content.size() + kAddedBytes bytes.
  void Seal(absl::string_view content, char* record) {
    const char type = SSL3_RT_APPLICATION_DATA;
    record[0] = type;
    absl::big_endian::Store16(record + 1, TLS1_2_VERSION);
    absl::big_endian::Store16(record + 3, content.size() + kAddedBytes - kHeaderBytes);
    Begin(record);
    char* const end = record + kHeaderBytes + content.size();
    gcm_.Update(content.data(), content.size(), record + kHeaderBytes);
    gcm_.Update(&type, 1, end);
    gcm_.WriteTag(end + 1);
  }

  // The content's type; nothing if the record is not the peer's next. Our peers pad no record.
  std::optional<char> Open(const char* record, size_t content_bytes, char* out) {
    Begin(record);
    const char* const end = record + kHeaderBytes + content_bytes;
    char type = 0;
    gcm_.Update(record + kHeaderBytes, content_bytes, out);
    gcm_.Update(end, 1, &type);
    return gcm_.VerifyTag({end + 1, AesGcm::kTagBytes}) ? std::optional(type) : std::nullopt;
  }

 private:
  // HKDF-Expand-Label without a context, for at most one digest.
  static std::string Expand(absl::string_view secret, const std::string& label, char bytes) {
    const std::string info = std::string{0, bytes, static_cast<char>(label.size())} + label;
    return HmacSha256(secret, info + std::string{0, 1}).substr(0, bytes);
  }

  void Begin(const char* header) {
    char nonce[AesGcm::kNonceBytes];
    iv_.copy(nonce, sizeof nonce);
    absl::big_endian::Store64(nonce + 4, absl::big_endian::Load64(nonce + 4) ^ records_++);
    gcm_.Begin({nonce, sizeof nonce}, {header, kHeaderBytes});
  }

  AesGcm gcm_;
  std::string iv_;
  uint64_t records_ = 0;
};

// OpenSSL makes the handshake and hands over its keys, as it would to the kernel. Its own records
// would cost two more copies on each side, and could not use the faster engine of AesGcm.
class TlsStream final : public ByteStream {
 public:
  TlsStream(ByteStream& below, bool is_client) : below_(below), is_client_(is_client) {}

  // Returns the peer's certificate, as PEM.
  absl::StatusOr<std::string> Handshake(const Credentials& credentials) {
    const TlsContext context = TlsContextOf(credentials, OnSecret);
    const std::unique_ptr<SSL, decltype(&SSL_free)> ssl(
        context == nullptr ? nullptr : SSL_new(context.get()), SSL_free);
    BIO* const bio = ssl == nullptr ? nullptr : BIO_new(Method());
    if (bio == nullptr) return HandshakeFailure();
    BIO_set_data(bio, this);
    BIO_set_init(bio, 1);
    SSL_set_bio(ssl.get(), bio, bio);
    const bool done =
        is_client_ ? SSL_set1_host(ssl.get(), kServerName) == 1 && SSL_connect(ssl.get()) == 1
                   : SSL_accept(ssl.get()) == 1;
    const MemoryBio pem(BIO_new(BIO_s_mem()), BIO_free);
    if (!done || !sealer_.has_secret() || !opener_.has_secret() || !pem ||
        PEM_write_bio_X509(pem.get(), SSL_get0_peer_certificate(ssl.get())) != 1) {
      return HandshakeFailure();
    }
    char* text = nullptr;
    const auto bytes = static_cast<size_t>(BIO_get_mem_data(pem.get(), &text));
    return std::string(text, bytes);
  }

  absl::StatusOr<size_t> ReadSome(char* out, size_t bytes) override {
    size_t got = 0;
    while (got == 0 && content_.empty()) {
      ASSIGN_OR_RETURN(got, OpenRecord(out, bytes));
    }
    if (got == 0) content_.remove_prefix(got = content_.copy(out, bytes));
    if (got == bytes && unread_.empty() && content_.empty()) input_.reset();
    return got;
  }

  absl::Status Write(absl::Span<const absl::string_view> pieces) override {
    size_t needed = 0;
    for (const absl::string_view piece : pieces) {
      needed += piece.size() +
                CeilDiv(piece.size(), RecordCipher::kContentBytesMax) * RecordCipher::kAddedBytes;
    }
    if (needed == 0) return absl::OkStatus();
    const size_t capacity = std::min(needed, kRecordBufferBytes);
    const auto output = std::make_unique_for_overwrite<char[]>(capacity);
    size_t filled = 0;
    for (const absl::string_view piece : pieces) {
      for (size_t at = 0; at < piece.size(); at += RecordCipher::kContentBytesMax) {
        const absl::string_view content = piece.substr(at, RecordCipher::kContentBytesMax);
        if (filled + content.size() + RecordCipher::kAddedBytes > capacity) {
          RETURN_IF_ERROR(below_.Write({{output.get(), std::exchange(filled, 0)}}));
        }
        sealer_.Seal(content, output.get() + filled);
        filled += content.size() + RecordCipher::kAddedBytes;
      }
    }
    return below_.Write({{output.get(), filled}});
  }

 private:
  static TlsStream& Of(BIO* bio) { return *static_cast<TlsStream*>(BIO_get_data(bio)); }

  static const BIO_METHOD* Method() {
    static const BIO_METHOD* const method = [] {
      BIO_METHOD* const made = BIO_meth_new(BIO_get_new_index() | BIO_TYPE_SOURCE_SINK, "ballast");
      BIO_meth_set_read_ex(made, [](BIO* bio, char* out, size_t bytes, size_t* got) {
        TlsStream& stream = Of(bio);
        stream.below_status_.Update(stream.Fill(1, 0));
        *got = absl::string_view(stream.unread_.data(), stream.unread_.size()).copy(out, bytes);
        stream.unread_.remove_prefix(*got);
        return *got > 0 ? 1 : 0;
      });
      BIO_meth_set_write_ex(made, [](BIO* bio, const char* data, size_t bytes, size_t* taken) {
        absl::Status& status = Of(bio).below_status_;
        if (status.ok()) status = Of(bio).below_.Write({{data, *taken = bytes}});
        return status.ok() ? 1 : 0;
      });
      BIO_meth_set_ctrl(made, [](BIO*, int command, long, void*) -> long {
        return command == BIO_CTRL_FLUSH ? 1 : 0;
      });
      return made;
    }();
    return method;
  }

  // `line` is "LABEL CLIENT_RANDOM SECRET".
  static void OnSecret(const SSL* ssl, const char* line) {
    const std::vector<absl::string_view> words = absl::StrSplit(line, ' ');
    const bool of_client = words.front() == "CLIENT_TRAFFIC_SECRET_0";
    if (!of_client && words.front() != "SERVER_TRAFFIC_SECRET_0") return;
    TlsStream& stream = Of(SSL_get_rbio(ssl));
    (of_client == stream.is_client_ ? stream.sealer_ : stream.opener_)
        .SetSecret(absl::HexStringToBytes(words.back()));
  }

  // Waits until `bytes` are unread. `wanted` are expected to come. Requires: content_ is empty.
  absl::Status Fill(size_t bytes, size_t wanted) {
    if (unread_.size() >= bytes) return absl::OkStatus();
    absl::Span<char> buffer = absl::MakeSpan(short_input_);
    if (std::max(bytes, wanted) > buffer.size()) {
      if (input_ == nullptr) input_ = std::make_unique_for_overwrite<char[]>(kRecordBufferBytes);
      buffer = {input_.get(), kRecordBufferBytes};
    }
    if (!unread_.empty()) std::memmove(buffer.data(), unread_.data(), unread_.size());
    unread_ = buffer.first(unread_.size());
    while (unread_.size() < bytes) {
      const absl::Span<char> room = buffer.subspan(unread_.size());
      ASSIGN_OR_RETURN(const size_t got, below_.ReadSome(room.data(), room.size()));
      unread_ = buffer.first(unread_.size() + got);
    }
    return absl::OkStatus();
  }

  // Decrypts the next record into `out` and returns its length, or into content_ if it does not fit.
  absl::StatusOr<size_t> OpenRecord(char* out, size_t room) {
    RETURN_IF_ERROR(Fill(RecordCipher::kHeaderBytes, room));
    const size_t record_bytes =
        RecordCipher::kHeaderBytes + absl::big_endian::Load16(unread_.data() + 3);
    const size_t bytes = record_bytes - RecordCipher::kAddedBytes;  // wraps if it is too short
    if (bytes > RecordCipher::kContentBytesMax) {
      return absl::UnavailableError("TLS: a record has an invalid length");
    }
    RETURN_IF_ERROR(Fill(record_bytes, room));
    char* const content = bytes <= room ? out : unread_.data() + RecordCipher::kHeaderBytes;
    const std::optional<char> type = opener_.Open(unread_.data(), bytes, content);
    unread_.remove_prefix(record_bytes);
    if (type == SSL3_RT_ALERT && bytes == 2) {
      return absl::UnavailableError(
          absl::StrCat("TLS: alert: ", SSL_alert_desc_string_long(content[1])));
    }
    if (type != SSL3_RT_APPLICATION_DATA) return absl::UnavailableError("TLS: an invalid record");
    if (content == out) return bytes;
    content_ = {content, bytes};
    return 0;
  }

  absl::Status HandshakeFailure() const {
    const char* const reason = ERR_reason_error_string(ERR_peek_last_error());
    ERR_clear_error();
    if (!below_status_.ok()) return below_status_;
    return absl::UnauthenticatedError(
        absl::StrCat("TLS: ", reason != nullptr ? reason : "the connection was closed"));
  }

  ByteStream& below_;
  const bool is_client_;
  absl::Status below_status_;  // during the handshake
  RecordCipher sealer_{AesGcm::Direction::kEncrypt};
  RecordCipher opener_{AesGcm::Direction::kDecrypt};
  std::unique_ptr<char[]> input_;  // null while the connection is idle
  std::array<char, KiB(2)> short_input_;
  // Both lie in input_ or short_input_.
  absl::Span<char> unread_;
  absl::string_view content_;  // decrypted
};

thread_local bool next_context_uses_aes128 = false;

void OnNewTlsContext(void* context, void* /*data*/, CRYPTO_EX_DATA* /*all_data*/, int /*index*/,
                     long /*number*/, void* /*pointer*/) {
  if (std::exchange(next_context_uses_aes128, false)) {
    // Every TLS 1.3 implementation has this suite.
    SSL_CTX_set_ciphersuites(static_cast<SSL_CTX*>(context), "TLS_AES_128_GCM_SHA256");
  }
}

}  // namespace

absl::StatusOr<std::unique_ptr<ByteStream>> ConnectTls(ByteStream& below,
                                                       const Credentials& credentials) {
  auto stream = std::make_unique<TlsStream>(below, /*is_client=*/true);
  RETURN_IF_ERROR(stream->Handshake(credentials).status());
  return stream;
}

absl::StatusOr<std::unique_ptr<ByteStream>> AcceptTls(ByteStream& below,
                                                      const Credentials& credentials,
                                                      CertificateInfo& client) {
  auto stream = std::make_unique<TlsStream>(below, /*is_client=*/false);
  ASSIGN_OR_RETURN(const std::string certificate, stream->Handshake(credentials));
  ASSIGN_OR_RETURN(client, ReadCertificate(certificate));
  return stream;
}

void UseAes128InNextTlsContext() {
  static std::once_flag once;
  std::call_once(once,
                 [] { SSL_CTX_get_ex_new_index(0, nullptr, OnNewTlsContext, nullptr, nullptr); });
  next_context_uses_aes128 = true;
}

}  // namespace ballast::security
