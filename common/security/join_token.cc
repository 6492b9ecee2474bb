// SPDX-License-Identifier: Apache-2.0
#include "common/security/join_token.h"

#include "absl/algorithm/container.h"
#include "absl/strings/ascii.h"
#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/strip.h"
#include "common/security/crypto.h"
#include "common/types/cluster/shard_config.h"
#include "common/types/error.h"

namespace ballast::security {
namespace {

constexpr char kTokenPrefix[] = "ballast1-";
constexpr size_t kTokenChecksumBytes = 4;

}  // namespace

std::string EncodeJoinToken(const v1::JoinToken& token) {
  const std::string bytes = token.SerializeAsString();
  return kTokenPrefix +
         absl::WebSafeBase64Escape(Sha256(bytes).substr(0, kTokenChecksumBytes) + bytes);
}

absl::StatusOr<v1::JoinToken> DecodeJoinToken(absl::string_view text) {
  text = absl::StripAsciiWhitespace(text);
  std::string bytes;
  v1::JoinToken token;
  const auto valid = [](const std::string& address) { return ValidateAddress(address).ok(); };
  if (absl::WebSafeBase64Unescape(absl::StripPrefix(text, kTokenPrefix), &bytes) &&
      bytes.size() > kTokenChecksumBytes &&
      token.ParseFromString(bytes.substr(kTokenChecksumBytes)) && EncodeJoinToken(token) == text &&
      !token.addresses().empty() && absl::c_all_of(token.addresses(), valid)) {
    return token;
  }
  return InvalidArgument(
      "the join token is incomplete or mistyped; copy the whole line that 'ballast machine add' "
      "prints");
}

std::string AuthorityProof(absl::string_view secret_sha256, absl::string_view nonce,
                           absl::string_view authority) {
  // The hash has a fixed length, so a caller's nonce cannot absorb a prefix of the certificate.
  return HmacSha256(secret_sha256, absl::StrCat(Sha256(nonce), authority));
}

}  // namespace ballast::security
