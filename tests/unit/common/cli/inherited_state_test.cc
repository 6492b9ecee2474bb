// SPDX-License-Identifier: Apache-2.0

#include <cstdlib>

#include "common/cli/descriptors.h"
#include "gtest/gtest.h"

namespace ballast {
namespace {

TEST(InheritedStateTest, RemovesAnOpenSslConfiguration) {
  ASSERT_EQ(::setenv("OPENSSL_CONF", "/etc/other.cnf", 1), 0);
  ResetInheritedState();
  EXPECT_STREQ(std::getenv("OPENSSL_CONF"), nullptr);
}

TEST(InheritedStateTest, KeepsTheEmptyOpenSslConfigurationOfTheLauncher) {
  ASSERT_EQ(::setenv("OPENSSL_CONF", "/dev/null", 1), 0);
  ResetInheritedState();
  EXPECT_STREQ(std::getenv("OPENSSL_CONF"), "/dev/null");
  ::unsetenv("OPENSSL_CONF");
}

}  // namespace
}  // namespace ballast
