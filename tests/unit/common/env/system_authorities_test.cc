// SPDX-License-Identifier: Apache-2.0
#include "common/env/files/system_authorities.h"

#include <unistd.h>

#include <cstdlib>
#include <filesystem>
#include <fstream>

#include "gtest/gtest.h"

namespace ballast {
namespace {

TEST(SystemAuthoritiesTest, PrefersTheEnvironmentToTheDistributionsFile) {
  const std::string root = ::testing::TempDir() + "authorities" + std::to_string(getpid());
  ::unsetenv("SSL_CERT_FILE");
  EXPECT_EQ(SystemAuthoritiesFile(root), "");
  for (const char* const path : {"/etc/ssl/ca-bundle.pem", "/etc/pki/tls/certs/ca-bundle.crt",
                                 "/etc/ssl/certs/ca-certificates.crt"}) {
    std::filesystem::create_directories(std::filesystem::path(root + path).parent_path());
    std::ofstream(root + path) << "certificates";
    EXPECT_EQ(SystemAuthoritiesFile(root), root + path);
  }
  ::setenv("SSL_CERT_FILE", "/missing.pem", 1);
  EXPECT_EQ(SystemAuthoritiesFile(root), "/missing.pem");
  ::setenv("SSL_CERT_FILE", "", 1);
  EXPECT_EQ(SystemAuthoritiesFile(root), root + "/etc/ssl/certs/ca-certificates.crt");
  std::filesystem::remove_all(root);
}

}  // namespace
}  // namespace ballast
