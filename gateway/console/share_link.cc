// SPDX-License-Identifier: Apache-2.0
#include "gateway/console/share_link.h"

#include "absl/strings/ascii.h"
#include "absl/strings/escaping.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/strip.h"
#include "gateway/s3/auth/digest.h"
#include "gateway/s3/auth/signature_v4.h"
#include "gateway/s3/http/uri_coding.h"

namespace ballast::s3::console {

std::string PresignedUrl(const ShareLink& link) {
  constexpr char kAlgorithm[] = "AWS4-HMAC-SHA256";
  // Browsers send the host in lower case, and without the scheme's default port.
  const std::string url = absl::AsciiStrToLower(link.s3_url);
  const absl::string_view origin =
      absl::StripSuffix(url, absl::StartsWith(url, "https:") ? ":443" : ":80");
  const absl::string_view host = origin.substr(origin.find("//") + 2);
  // They also resolve the path segments "." and "..".
  const std::string segments = absl::StrCat("/", link.key, "/");
  const bool has_dots = absl::StrContains(segments, "/./") || absl::StrContains(segments, "/../");
  const std::string path =
      absl::StrCat("/", UriEncode(link.bucket, Slash::kEncoded), "/",
                   UriEncode(link.key, has_dots ? Slash::kEncoded : Slash::kKept));

  const std::string time = absl::FormatTime("%Y%m%dT%H%M%SZ", link.signed_at, absl::UTCTimeZone());
  const CredentialV4 credential{link.access_key_id, time.substr(0, 8), link.region, "s3"};
  const std::string scope = credential.Scope();
  const std::string query = absl::StrCat(
      "X-Amz-Algorithm=", kAlgorithm,
      "&X-Amz-Credential=", UriEncode(link.access_key_id + "/" + scope, Slash::kEncoded),
      "&X-Amz-Date=", time, "&X-Amz-Expires=", absl::ToInt64Seconds(link.valid_for),
      "&X-Amz-SignedHeaders=host",
      link.version_id.empty() ? "" : "&versionId=", UriEncode(link.version_id, Slash::kEncoded));
  const std::string canonical =
      absl::StrCat("GET\n", path, "\n", query, "\nhost:", host, "\n\nhost\nUNSIGNED-PAYLOAD");
  const std::string signature = SignTextV4(DeriveKeyV4(link.secret, credential), kAlgorithm, time,
                                           scope, absl::BytesToHexString(Sha256(canonical)));
  return absl::StrCat(origin, path, "?", query, "&X-Amz-Signature=", signature);
}

}  // namespace ballast::s3::console
