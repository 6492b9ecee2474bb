// SPDX-License-Identifier: Apache-2.0
#include "common/security/certificates.h"

#include <gtest/gtest.h>
#include <openssl/pem.h>
#include <openssl/x509_vfy.h>

#include <memory>
#include <string>

#include "absl/time/clock.h"
#include "common/base/uuid.h"

namespace ballast::security {
namespace {

std::shared_ptr<X509> ParsePem(const std::string& pem) {
  const std::shared_ptr<BIO> bio(BIO_new_mem_buf(pem.c_str(), -1), BIO_free);
  return {PEM_read_bio_X509(bio.get(), nullptr, nullptr, nullptr), X509_free};
}

// OpenSSL's result for a certificate that was issued `offset` from now, for one day.
int VerifyIssuedAt(const std::string& cluster_id, absl::Duration offset, bool forged = false,
                   Role role = Role::kClient) {
  AcceptCertificatesFromWrongClocks();
  const absl::Time issued = absl::Now() + offset;
  const std::string key = GenerateKey();
  const std::string authority = *MakeAuthority(key, cluster_id, issued);
  const auto peer = ParsePem(*IssueCertificate(authority, forged ? GenerateKey() : key,
                                               *PublicKeyOf(GenerateKey()),
                                               {.holder = {.role = role, .id = "a"},
                                                .issued = issued,
                                                .expires = issued + absl::Hours(24)}));
  const std::shared_ptr<X509_STORE> store(X509_STORE_new(), X509_STORE_free);
  X509_STORE_add_cert(store.get(), ParsePem(authority).get());
  const std::shared_ptr<X509_STORE_CTX> context(X509_STORE_CTX_new(), X509_STORE_CTX_free);
  X509_STORE_CTX_init(context.get(), store.get(), peer.get(), nullptr);
  X509_verify_cert(context.get());
  return X509_STORE_CTX_get_error(context.get());
}

TEST(WrongClockTest, OnlyTheStartDateOfAClustersCertificateIsIgnored) {
  constexpr absl::Duration kYear = absl::Hours(24 * 365);
  EXPECT_EQ(VerifyIssuedAt(MakeUuid(), kYear), X509_V_OK);
  EXPECT_EQ(VerifyIssuedAt(MakeUuid(), -kYear), X509_V_ERR_CERT_HAS_EXPIRED);
  EXPECT_EQ(VerifyIssuedAt(MakeUuid(), kYear, /*forged=*/true), X509_V_ERR_CERT_SIGNATURE_FAILURE);
  EXPECT_EQ(VerifyIssuedAt("Shipping Inc.", kYear), X509_V_ERR_CERT_NOT_YET_VALID);
}

TEST(WrongClockTest, AServerAcceptsAnExpiredCertificateOnlyOfANodeThatIsNotRevoked) {
  const auto verify = [](Role role, bool forged = false) {
    return VerifyIssuedAt(MakeUuid(), -absl::Hours(48), forged, role);
  };
  AcceptExpiredNodesExcept({"other"});
  EXPECT_EQ(verify(Role::kNode), X509_V_OK);
  EXPECT_EQ(verify(Role::kNode, /*forged=*/true), X509_V_ERR_CERT_SIGNATURE_FAILURE);
  EXPECT_EQ(verify(Role::kAdministrator), X509_V_ERR_CERT_HAS_EXPIRED);
  AcceptExpiredNodesExcept({"a"});
  EXPECT_EQ(verify(Role::kNode), X509_V_ERR_CERT_HAS_EXPIRED);
}

}  // namespace
}  // namespace ballast::security
