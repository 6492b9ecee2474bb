// SPDX-License-Identifier: Apache-2.0
#include "common/security/tls_records.h"

#include <openssl/pem.h>
#include <openssl/ssl.h>
#include <sys/socket.h>

#include <thread>

#include "common/env/socket_stream.h"
#include "common/security/crypto.h"
#include "common/security/tls_stream.h"
#include "tests/integration/rpc/security_fixture.h"
#include "tests/support/status_matchers.h"

namespace ballast::security {
namespace {

// Reads return what was written, in pieces of at most `step`.
struct Wire final : ByteStream {
  absl::StatusOr<size_t> ReadSome(char* out, size_t wanted) override {
    if (offset == bytes.size()) return absl::UnavailableError("closed");
    const size_t got = bytes.copy(out, std::min(wanted, step), offset);
    offset += got;
    return got;
  }
  absl::Status Write(absl::Span<const absl::string_view> pieces) override {
    for (const absl::string_view piece : pieces) bytes.append(piece.data(), piece.size());
    return absl::OkStatus();
  }

  std::string bytes;
  size_t offset = 0;
  size_t step = SIZE_MAX;
};

TEST(TlsRecordsTest, ContentArrivesHoweverItIsDivided) {
  const std::string content = RandomBytes(300'000);
  const absl::string_view all = content;
  Wire wire;
  ASSERT_OK(MakeTlsRecordStream(wire, "a", "b")
                ->Write({all.substr(0, 9), "", all.substr(9, 2030), all.substr(2039)}));
  for (const size_t step : {3, 2048, 16'406, 1'000'000}) {
    for (const size_t piece : {8, 2026, 16'383, 16'384, 150'000}) {
      wire.offset = 0;
      wire.step = step;
      const auto reader = MakeTlsRecordStream(wire, "b", "a");
      std::string got(all.size(), '\0');
      for (size_t at = 0; at < got.size(); at += piece) {
        ASSERT_OK(reader->ReadExactly(got.data() + at, std::min(piece, got.size() - at)));
      }
      EXPECT_TRUE(got == content) << step << " " << piece;
    }
  }
}

TEST(TlsRecordsTest, AChangedMissingOrRepeatedRecordEndsTheStream) {
  Wire sent;
  ASSERT_OK(MakeTlsRecordStream(sent, "a", "b")->Write({"one", "two"}));
  const auto read = [](const std::string& bytes) {
    Wire wire;
    wire.bytes = bytes;
    const auto reader = MakeTlsRecordStream(wire, "b", "a");
    std::string got;
    for (int i = 0; i < 3; ++i) {
      char piece[3];
      if (reader->ReadExactly(piece, sizeof piece).ok()) got.append(piece, sizeof piece);
    }
    return got;
  };
  const size_t record = sent.bytes.size() / 2;
  EXPECT_EQ(read(sent.bytes), "onetwo");
  EXPECT_EQ(read(sent.bytes.substr(record)), "");
  EXPECT_EQ(read(sent.bytes.substr(0, record) + sent.bytes), "one");
  for (size_t bit = 0; bit < 8 * record; ++bit) {
    std::string changed = sent.bytes;
    changed[bit / 8] ^= static_cast<char>(1 << bit % 8);
    EXPECT_EQ(read(changed), "") << bit;
    EXPECT_EQ(read(sent.bytes.substr(0, bit / 8)), "");
  }
}

// Returns `bytes` to their sender with OpenSSL's own records, as version 1.0 has them, and then sends an alert.
void EchoWithOpenSsl(int socket, const Credentials& credentials, bool as_client, size_t bytes) {
  const std::unique_ptr<SSL_CTX, decltype(&SSL_CTX_free)> context(SSL_CTX_new(TLS_method()),
                                                                  SSL_CTX_free);
  const std::unique_ptr<SSL, decltype(&SSL_free)> ssl(SSL_new(context.get()), SSL_free);
  const std::string pem = credentials.certificate + credentials.key;
  BIO* const text = BIO_new_mem_buf(pem.c_str(), -1);
  X509* const certificate = PEM_read_bio_X509(text, nullptr, nullptr, nullptr);
  EVP_PKEY* const key = PEM_read_bio_PrivateKey(text, nullptr, nullptr, nullptr);
  EXPECT_EQ(SSL_use_cert_and_key(ssl.get(), certificate, key, nullptr, 1), 1);
  X509_free(certificate);
  EVP_PKEY_free(key);
  BIO_free(text);
  SSL_set_num_tickets(ssl.get(), 0);
  SSL_set_block_padding(ssl.get(), 512);
  SSL_set_fd(ssl.get(), socket);
  ASSERT_EQ(as_client ? SSL_connect(ssl.get()) : SSL_accept(ssl.get()), 1);
  std::string content(bytes, '\0');
  size_t moved = 0;
  for (size_t at = 0; at < bytes; at += moved) {
    ASSERT_EQ(SSL_read_ex(ssl.get(), content.data() + at, bytes - at, &moved), 1);
  }
  EXPECT_EQ(SSL_write_ex(ssl.get(), content.data(), bytes, &moved), 1);
  SSL_shutdown(ssl.get());
}

TEST(TlsRecordsTest, OpenSslIsUnderstoodAsClientAndAsServer) {
  const Credentials node = TestAuthority().Issue(Role::kNode, "node");
  const std::string content = RandomBytes(4'300'001);  // more than 256 records
  for (const bool accepts : {false, true}) {
    int pair[2];
    ASSERT_EQ(socketpair(AF_UNIX, SOCK_STREAM, 0, pair), 0);
    const std::jthread peer(
        [&] { EchoWithOpenSsl(OwnedDescriptor(pair[1]).get(), node, accepts, content.size()); });
    SocketStream socket{OwnedDescriptor(pair[0])};
    CertificateInfo client;
    ASSERT_OK_AND_ASSIGN(const auto tls,
                         accepts ? AcceptTls(socket, node, client) : ConnectTls(socket, node));
    ASSERT_OK(tls->Write({absl::string_view(content)}));
    std::string got(content.size(), '\0');
    ASSERT_OK(tls->ReadExactly(got.data(), got.size()));
    EXPECT_TRUE(got == content);
    EXPECT_TRUE(absl::IsUnavailable(tls->ReadExactly(got.data(), 1)));
  }
}

}  // namespace
}  // namespace ballast::security
