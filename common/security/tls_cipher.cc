// SPDX-License-Identifier: Apache-2.0
#include "common/security/tls_cipher.h"

#include <openssl/ssl.h>

#include <mutex>
#include <utility>

namespace ballast::security {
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
