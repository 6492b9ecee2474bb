// SPDX-License-Identifier: Apache-2.0
#include <intel-ipsec-mb.h>
#include <openssl/crypto.h>

#include <cstdint>
#include <memory>

#include "common/security/crypto.h"

namespace ballast::security {
namespace {

// Null without VAES. Its functions for GCM keep no state in it, so all threads share one.
const IMB_MGR* VectorFunctions() {
  static const IMB_MGR* const kFunctions = []() -> IMB_MGR* {
    constexpr uint64_t kNeeded = IMB_CPUFLAGS_AVX512 | IMB_FEATURE_VAES | IMB_FEATURE_VPCLMULQDQ;
    // The library does not ask whether the kernel supports the registers.
    if (!__builtin_cpu_supports("avx512vl") || (imb_get_feature_flags() & kNeeded) != kNeeded) {
      return nullptr;
    }
    IMB_MGR* const manager = alloc_mb_mgr(0);
    if (manager != nullptr) init_mb_mgr_avx512(manager);
    return manager;
  }();
  return kFunctions;
}

class VectorGcm final : public AesGcm::Engine {
 public:
  VectorGcm(const IMB_MGR& all, bool encrypts) : all_(all), encrypts_(encrypts) {}
  ~VectorGcm() override { OPENSSL_cleanse(&key_, sizeof key_); }
  VectorGcm(const VectorGcm&) = delete;
  VectorGcm& operator=(const VectorGcm&) = delete;

  void SetKey(absl::string_view key) override {
    long_key_ = key.size() == AesGcm::kKeyBytes;
    (long_key_ ? all_.gcm256_pre : all_.gcm128_pre)(key.data(), &key_);
  }
  void Begin(absl::string_view nonce, absl::string_view context) override {
    (long_key_ ? all_.gcm256_init : all_.gcm128_init)(&key_, &message_, Bytes(nonce.data()),
                                                      Bytes(context.data()), context.size());
  }
  void Update(const char* in, size_t bytes, char* out) override {
    const auto encrypt = long_key_ ? all_.gcm256_enc_update : all_.gcm128_enc_update;
    const auto decrypt = long_key_ ? all_.gcm256_dec_update : all_.gcm128_dec_update;
    (encrypts_ ? encrypt : decrypt)(&key_, &message_, Bytes(out), Bytes(in), bytes);
  }
  bool Finish(char* tag) override {
    const auto encrypt = long_key_ ? all_.gcm256_enc_finalize : all_.gcm128_enc_finalize;
    const auto decrypt = long_key_ ? all_.gcm256_dec_finalize : all_.gcm128_dec_finalize;
    char computed[AesGcm::kTagBytes] = {};
    (encrypts_ ? encrypt : decrypt)(&key_, &message_, Bytes(encrypts_ ? tag : computed),
                                    sizeof computed);
    return encrypts_ || CRYPTO_memcmp(tag, computed, sizeof computed) == 0;
  }

 private:
  static const uint8_t* Bytes(const char* text) { return reinterpret_cast<const uint8_t*>(text); }
  static uint8_t* Bytes(char* text) { return reinterpret_cast<uint8_t*>(text); }

  alignas(64) gcm_key_data key_ = {};
  gcm_context_data message_ = {};
  const IMB_MGR& all_;
  const bool encrypts_;
  bool long_key_ = false;
};

}  // namespace

std::unique_ptr<AesGcm::Engine> AesGcm::MakeVectorEngine(Direction direction) {
  const IMB_MGR* const functions = VectorFunctions();
  if (functions == nullptr) return nullptr;
  return std::make_unique<VectorGcm>(*functions, direction == Direction::kEncrypt);
}

}  // namespace ballast::security
