// SPDX-License-Identifier: Apache-2.0
// HTTPS, with certificates made here.
#include <gtest/gtest.h>
#include <openssl/pem.h>
#include <openssl/x509.h>
#include <unistd.h>

#include <boost/asio/io_context.hpp>
#include <boost/asio/ip/tcp.hpp>
#include <boost/asio/read_until.hpp>
#include <boost/asio/ssl/stream.hpp>
#include <boost/asio/write.hpp>
#include <filesystem>
#include <fstream>

#include "absl/strings/str_cat.h"
#include "s3/http/server.h"
#include "tests/unit/s3/wire_request.h"

namespace ballast::s3 {
namespace {

class TlsTest : public testing::Test {
 protected:
  TlsTest() {
    std::string folder = std::filesystem::temp_directory_path() / "tls_test.XXXXXX";
    CHECK(mkdtemp(folder.data()) != nullptr);
    folder_ = folder;
    files_ = {folder + "/certificate", folder + "/key"};
  }
  ~TlsTest() override { std::filesystem::remove_all(folder_); }

  // Writes a certificate for `name`, signed by itself, and its key.
  void WriteCertificate(const char* name) {
    EVP_PKEY* const key = EVP_PKEY_Q_keygen(nullptr, nullptr, "EC", "P-256");
    X509* const certificate = X509_new();
    X509_gmtime_adj(X509_getm_notBefore(certificate), 0);
    X509_gmtime_adj(X509_getm_notAfter(certificate), 3600);
    X509_set_pubkey(certificate, key);
    X509_NAME_add_entry_by_txt(X509_get_subject_name(certificate), "CN", MBSTRING_ASC,
                               reinterpret_cast<const unsigned char*>(name), -1, -1, 0);
    CHECK(X509_sign(certificate, key, EVP_sha256()) > 0);
    FILE* file = fopen(files_.certificate.c_str(), "w");
    PEM_write_X509(file, certificate);
    fclose(file);
    file = fopen(files_.key.c_str(), "w");
    PEM_write_PrivateKey(file, key, nullptr, nullptr, 0, nullptr, nullptr);
    fclose(file);
    X509_free(certificate);
    EVP_PKEY_free(key);
  }

  // "NAME in the certificate: the answer to a request".
  static std::string Ask(int port) {
    boost::asio::io_context io;
    boost::asio::ssl::context context(boost::asio::ssl::context::tls_client);
    boost::asio::ssl::stream<boost::asio::ip::tcp::socket> stream(io, context);
    stream.next_layer().connect(
        {boost::asio::ip::address_v4::loopback(), static_cast<uint16_t>(port)});
    stream.handshake(boost::asio::ssl::stream_base::client);
    X509* const certificate = SSL_get1_peer_certificate(stream.native_handle());
    char name[100] = "";
    X509_NAME_get_text_by_NID(X509_get_subject_name(certificate), NID_commonName, name,
                              sizeof(name));
    X509_free(certificate);
    boost::asio::write(stream, boost::asio::buffer(Lines({"GET /k HTTP/1.1", "Host: h", ""})));
    std::string answer;
    boost::asio::read_until(stream, boost::asio::dynamic_buffer(answer), "\r\n\r\nbody");
    return absl::StrCat(name, ": ", answer.substr(answer.rfind('\n') + 1));
  }

  std::string folder_;
  TlsFiles files_;
};

TEST_F(TlsTest, TakesANewCertificateWhenTheFilesChange) {
  WriteCertificate("first");
  const auto server =
      Server::Start({.address = "127.0.0.1", .tls = files_, .idle_timeout = absl::Seconds(20)},
                    [](const Request& request, Response& response) {
                      EXPECT_TRUE(request.over_tls);
                      EXPECT_TRUE(response.Send(200, "body").ok());
                    });
  ASSERT_TRUE(server.ok()) << server.status();
  EXPECT_EQ(Ask((*server)->port()), "first: body");
  std::ofstream(files_.key) << "no key";  // the old pair stays in use
  EXPECT_EQ(Ask((*server)->port()), "first: body");
  WriteCertificate("second");
  while (Ask((*server)->port()) != "second: body") {
  }
}

}  // namespace
}  // namespace ballast::s3
