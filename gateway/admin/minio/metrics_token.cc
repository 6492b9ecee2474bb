// SPDX-License-Identifier: Apache-2.0
#include "gateway/admin/minio/metrics_token.h"

#include <cstdint>
#include <vector>

#include "absl/strings/ascii.h"
#include "absl/strings/escaping.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "gateway/admin/message_json.h"
#include "gateway/admin/minio/json_fields.h"
#include "gateway/s3/auth/digest.h"

namespace ballast::admin::minio {
namespace {

constexpr size_t kAuthorizationBytesMax = 4096;
constexpr absl::string_view kBearerScheme = "Bearer ";

// Null if it is malformed.
Value DecodeTokenPart(absl::string_view part) {
  std::string text;
  if (!absl::WebSafeBase64Unescape(part, &text)) return nullptr;
  const auto value = ParseJson(text);
  return value.ok() ? *value : Value();
}

}  // namespace

std::optional<MetricsToken> MetricsToken::Parse(absl::string_view authorization, absl::Time now) {
  if (authorization.size() > kAuthorizationBytesMax ||
      !absl::StartsWithIgnoreCase(authorization, kBearerScheme)) {
    return std::nullopt;
  }
  const std::vector<absl::string_view> parts =
      absl::StrSplit(absl::StripAsciiWhitespace(authorization.substr(kBearerScheme.size())), '.');
  MetricsToken token;
  if (parts.size() != 3 || !absl::WebSafeBase64Unescape(parts[2], &token.signature_)) {
    return std::nullopt;
  }
  const Value header = DecodeTokenPart(parts[0]);
  const Value payload = DecodeTokenPart(parts[1]);
  if (!header.is_object() || !payload.is_object()) return std::nullopt;
  Fields claims(payload);
  token.algorithm_ = Fields(header).Text("alg");
  token.access_key_id_ = claims.Text("sub");
  token.signed_text_ = absl::StrCat(parts[0], ".", parts[1]);
  const auto seconds = static_cast<uint64_t>(absl::ToUnixSeconds(now));
  const bool valid = (token.algorithm_ == "HS512" || token.algorithm_ == "HS256") &&
                     !token.access_key_id_.empty() && claims.Text("iss") == "prometheus" &&
                     (!payload.contains("exp") || seconds < claims.Number("exp")) &&
                     claims.Number("nbf") <= seconds;
  if (!valid || !claims.status().ok()) return std::nullopt;
  return token;
}

bool MetricsToken::IsSignedWith(absl::string_view secret) const {
  const auto sign = algorithm_ == "HS512" ? s3::HmacSha512 : s3::HmacSha256;
  return !secret.empty() && s3::EqualSecrets(sign(secret, signed_text_), signature_);
}

}  // namespace ballast::admin::minio
