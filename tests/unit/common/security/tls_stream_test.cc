// SPDX-License-Identifier: Apache-2.0
#include "common/security/tls_stream.h"

#include <fcntl.h>
#include <openssl/pem.h>
#include <openssl/ssl.h>
#include <sys/socket.h>

#include <functional>
#include <thread>

#include "common/base/rng.h"
#include "common/env/clock.h"
#include "common/env/sockets/tcp_socket.h"
#include "common/security/crypto.h"
#include "gtest/gtest.h"
#include "tests/support/status_matchers.h"

namespace ballast::security {
namespace {

const Credentials& NodeCredentials() {
  static const Credentials kCredentials = [] {
    const absl::Time now = RealClock().WallNow();
    const std::string authority_key = GenerateKey();
    const std::string authority = *MakeAuthority(authority_key, "cluster", now);
    const std::string key = GenerateKey();
    const CertificateInfo info = {
        .holder = {.role = Role::kNode, .id = "n"}, .issued = now, .expires = now + absl::Hours(1)};
    return Credentials{authority,
                       *IssueCertificate(authority, authority_key, *PublicKeyOf(key), info), key};
  }();
  return kCredentials;
}

// Reads in pieces of random length, and can alter what it has read.
class Wire final : public ByteStream {
 public:
  explicit Wire(int socket) : socket_(OwnedDescriptor(socket)) {
    socket_.SetTimeouts(absl::Minutes(5), absl::Minutes(5));
  }
  absl::StatusOr<size_t> ReadSome(char* out, size_t bytes) override {
    const auto got = socket_.ReadSome(out, 1 + rng_.Below(rng_.OneIn(3) ? 1 : bytes));
    for (size_t i = 0; i < got.value_or(0); ++i) {
      if (intact_bytes-- == 0) out[i] ^= 1;
    }
    return got;
  }
  absl::Status Write(absl::Span<const absl::string_view> pieces) override {
    return socket_.Write(pieces);
  }

  int64_t intact_bytes = -1;  // the next one is flipped

 private:
  SocketStream socket_;
  Rng rng_{7};
};

// A TlsStream, whose peer uses OpenSSL's own records on another thread.
class OpenSslPeer {
 public:
  OpenSslPeer(bool peer_is_server, std::function<void(SSL*)> run) {
    int ends[2];
    CHECK_EQ(socketpair(AF_UNIX, SOCK_STREAM, 0, ends), 0);
    fcntl(ends[0], F_SETFL, O_NONBLOCK);
    wire = std::make_unique<Wire>(ends[0]);
    peer_socket_ = OwnedDescriptor(ends[1]);
    thread_ = std::thread([this, peer_is_server, run = std::move(run)] {
      const std::string pem = NodeCredentials().certificate + NodeCredentials().key;
      BIO* const text = BIO_new_mem_buf(pem.data(), static_cast<int>(pem.size()));
      X509* const certificate = PEM_read_bio_X509(text, nullptr, nullptr, nullptr);
      EVP_PKEY* const key = PEM_read_bio_PrivateKey(text, nullptr, nullptr, nullptr);
      SSL_CTX* const context = SSL_CTX_new(TLS_method());
      SSL* const ssl = SSL_new(context);
      SSL_use_cert_and_key(ssl, certificate, key, nullptr, 1);
      SSL_set_num_tickets(ssl, 0);
      SSL_set_fd(ssl, peer_socket_.get());
      EXPECT_EQ(peer_is_server ? SSL_accept(ssl) : SSL_connect(ssl), 1);
      run(ssl);
      shutdown(peer_socket_.get(), SHUT_WR);
      SSL_free(ssl);
      SSL_CTX_free(context);
      EVP_PKEY_free(key);
      X509_free(certificate);
      BIO_free(text);
    });
    CertificateInfo client;
    stream = *(peer_is_server ? ConnectTls(*wire, NodeCredentials())
                              : AcceptTls(*wire, NodeCredentials(), client));
  }
  ~OpenSslPeer() { thread_.join(); }
  OpenSslPeer(const OpenSslPeer&) = delete;
  OpenSslPeer& operator=(const OpenSslPeer&) = delete;

  std::unique_ptr<Wire> wire;
  std::unique_ptr<ByteStream> stream;

 private:
  OwnedDescriptor peer_socket_;
  std::thread thread_;
};

TEST(TlsStreamTest, ExchangesRecordsOfAnyLengthWithOpenSsl) {
  const std::string text = RandomBytes(700'001);
  const int lengths[] = {1, 16'383, 16'384, 16'385, 3, 262'144, 700'001, 2047, 2048, 2049};
  for (const bool peer_is_server : {false, true}) {
    OpenSslPeer echo(peer_is_server, [&](SSL* ssl) {
      for (const int length : lengths) {
        std::string got(length, '\0');
        for (int at = 0, more = 0; at < length; at += more) {
          ASSERT_GT(more = SSL_read(ssl, got.data() + at, length - at), 0);
        }
        ASSERT_EQ(SSL_write(ssl, got.data(), length), length);
      }
    });
    Rng rng(1);
    for (const size_t length : lengths) {
      const absl::string_view sent(text.data(), length);
      ASSERT_OK(echo.stream->Write({sent.substr(0, length % 9), "", sent.substr(length % 9)}));
      std::string got(length, '\0');
      for (size_t at = 0, more = 0; at < length; at += more) {
        more = std::min<size_t>(length - at, 1 + rng.Below(rng.OneIn(2) ? 50 : 100'000));
        ASSERT_OK(echo.stream->ReadExactly(got.data() + at, more));
      }
      ASSERT_TRUE(got == sent) << length;
    }
  }
}

TEST(TlsStreamTest, RefusesARecordInWhichAnyByteWasChanged) {
  constexpr int kRecordBytes = 5 + 4 + 1 + 16;
  for (int at = 0; at <= kRecordBytes; ++at) {
    OpenSslPeer peer(/*peer_is_server=*/true, [](SSL* ssl) { SSL_write(ssl, "text", 4); });
    peer.wire->intact_bytes = at;
    char got[4];
    EXPECT_EQ(peer.stream->ReadExactly(got, sizeof got).ok(), at == kRecordBytes) << at;
  }
}

TEST(TlsStreamTest, AnAlertEndsTheStreamAndIsNoContent) {
  OpenSslPeer peer(/*peer_is_server=*/true, SSL_shutdown);
  char got[2];
  EXPECT_EQ(peer.stream->ReadSome(got, sizeof got).status(),
            absl::UnavailableError("TLS: alert: close notify"));
}

TEST(AesGcmTest, TheFastestEngineAgreesWithOpenSsl) {
  using enum AesGcm::Direction;
  Rng rng(1);
  for (size_t length = 0; length < 20'000; length += 1 + length / 16) {
    const std::string key = RandomBytes(length % 2 == 0 ? 16 : 32);
    const std::string nonce = RandomBytes(AesGcm::kNonceBytes);
    const std::string context = RandomBytes(rng.Below(3) * 19);
    const auto apply = [&](AesGcm& gcm, std::string text) {
      const size_t cut = rng.Below(length + 1);
      gcm.SetKey(key);
      gcm.Begin(nonce, context);
      gcm.Update(text.data(), cut, text.data());
      gcm.Update(text.data() + cut, length - cut, text.data() + cut);
      return text;
    };
    const std::string plain = RandomBytes(length);
    AesGcm reference(AesGcm::MakeOpenSslEngine(kEncrypt));
    AesGcm fastest(kEncrypt);
    std::string expected = apply(reference, plain);
    std::string sealed = apply(fastest, plain);
    reference.AppendTag(expected);
    fastest.AppendTag(sealed);
    ASSERT_TRUE(sealed == expected) << length;

    AesGcm opener(kDecrypt);
    ASSERT_TRUE(apply(opener, sealed).starts_with(plain)) << length;
    ASSERT_TRUE(opener.VerifyTag(sealed.substr(length))) << length;
    sealed[rng.Below(sealed.size())] ^= 1;
    ASSERT_FALSE(opener.VerifyTag(apply(opener, sealed).substr(length))) << length;
  }
}

}  // namespace
}  // namespace ballast::security
