// SPDX-License-Identifier: Apache-2.0
#include "s3/auth/signature_v4.h"

#include <openssl/crypto.h>
#include <openssl/evp.h>

#include <algorithm>
#include <memory>
#include <utility>

#include "absl/algorithm/container.h"
#include "absl/strings/ascii.h"
#include "absl/strings/escaping.h"
#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_split.h"
#include "absl/strings/strip.h"
#include "catalog/protocol/s3_error.h"
#include "catalog/protocol/uri_coding.h"
#include "common/base/check.h"
#include "common/base/status_macros.h"

namespace ballast::s3 {
namespace {

constexpr absl::string_view kAlgorithm = "AWS4-HMAC-SHA256";
constexpr size_t kCredentialBytesMax = 512;
constexpr int64_t kValidSecondsMax = 7 * 24 * 3600;

absl::Status ReadTime(absl::string_view time, const ErrorCode& code, SignatureV4& signature) {
  if (!absl::ParseTime("%E4Y%m%dT%H%M%SZ", time, &signature.signed_at, nullptr)) {
    return WithCause(MakeError(code, "x-amz-date must have the form 20261222T101500Z"),
                     time.empty() ? "no date" : "invalid date");
  }
  if (!absl::StartsWith(time, signature.credential.date)) {
    return MakeError(code, "the credential's date is not that of the signature");
  }
  signature.time = std::string(time);
  return absl::OkStatus();
}

absl::Status ReadSignedHeaders(absl::string_view names, const ErrorCode& code,
                               SignatureV4& signature) {
  signature.signed_headers = absl::StrSplit(names, ';');
  if (!absl::c_linear_search(signature.signed_headers, "host")) {
    return WithCause(MakeError(code, "the Host header must be signed"),
                     names.empty() ? "no signed header" : "unsigned header");
  }
  return absl::OkStatus();
}

// One blank for each run of blanks.
void AppendTrimmed(absl::string_view value, std::string& text) {
  bool blank = false;
  for (const char c : value) {
    if (c == ' ' && blank) {
      continue;
    }
    blank = c == ' ';
    text += c;
  }
}

void AppendHeaders(const Request& request, const std::vector<std::string>& names,
                   std::string& text) {
  for (const std::string& name : names) {
    absl::StrAppend(&text, name, ":");
    absl::string_view separator;
    for (const HeaderField& field : request.headers) {
      if (field.name == name) {
        absl::StrAppend(&text, separator);
        AppendTrimmed(field.value, text);
        separator = ",";
      }
    }
    // Proxies such as nginx consume these two after the client has signed them.
    if (separator.empty() && name == "expect") text += "100-continue";
    if (separator.empty() && name == "transfer-encoding") text += "chunked";
    text += '\n';
  }
  absl::StrAppend(&text, "\n", absl::StrJoin(names, ";"), "\n");
}

template <typename Text>
std::string SortedQuery(std::vector<std::pair<Text, Text>> parameters, bool by_value = true) {
  std::stable_sort(parameters.begin(), parameters.end(), [by_value](const auto& a, const auto& b) {
    return by_value ? a < b : a.first < b.first;
  });
  return absl::StrJoin(parameters, "&", absl::PairFormatter("="));
}

std::string QueryAsSent(absl::string_view raw_query) {
  std::vector<std::pair<absl::string_view, absl::string_view>> parameters;
  for (const absl::string_view part : absl::StrSplit(raw_query, '&', absl::SkipEmpty())) {
    if (!absl::StartsWith(part, "X-Amz-Signature=")) {
      parameters.emplace_back(absl::StrSplit(part, absl::MaxSplits('=', 1)));
    }
  }
  return SortedQuery(std::move(parameters));
}

absl::StatusOr<std::string> QueryEncodedAgain(absl::string_view raw_query, bool by_value) {
  ASSIGN_OR_RETURN(const Query query, ParseQuery(raw_query));
  std::vector<std::pair<std::string, std::string>> parameters;
  for (const QueryParameter& parameter : query.parameters()) {
    if (parameter.name != "X-Amz-Signature") {
      parameters.emplace_back(UriEncode(parameter.name, Slash::kEncoded),
                              UriEncode(parameter.value, Slash::kEncoded));
    }
  }
  return SortedQuery(std::move(parameters), by_value);
}

// Whoever holds a presigned URL must not be able to make another request of it. A private ACL only takes access away.
bool LacksSignature(const HeaderField& field, const SignatureV4& claimed) {
  return (absl::StartsWith(field.name, "x-amz-") || IsForeignOrder(field)) &&
         field.name != "x-amz-content-sha256" &&
         !(field.name == "x-amz-date" && field.value == claimed.time) &&
         !absl::c_linear_search(claimed.signed_headers, field.name) &&
         !(field.name == "x-amz-acl" && field.value == "private");
}

// Without these, a write would lose data or protection, or be another operation.
constexpr absl::string_view kIndispensablePrefixes[] = {
    "ballast-", "bucket-",           "checksum-", "copy-source",
    "decoded-", "expected-",         "if-",       "meta",
    "mp-",      "object-",           "rename-",   "server-side-",
    "source-",  "tagging-directive", "trailer",   "version-id",
    "x-",       "write-offset-"};

absl::Status CheckAllSigned(const Request& request, const SignatureV4& claimed) {
  for (const HeaderField& field : request.headers) {
    if (!LacksSignature(field, claimed)) continue;
    const absl::Status denied =
        MakeError(kAccessDenied, absl::StrCat("the header ", field.name, " is not signed"));
    return WithCause(WithElement(denied, "HeadersNotSigned", field.name), "unsigned header");
  }
  return absl::OkStatus();
}

}  // namespace

std::string CredentialV4::Scope() const {
  return absl::StrCat(date, "/", region, "/", service, "/aws4_request");
}

absl::StatusOr<CredentialV4> ParseCredentialV4(absl::string_view text) {
  std::vector<std::string> parts = absl::StrSplit(text, '/');
  const size_t count = parts.size();
  if (count < 5 || text.size() > kCredentialBytesMax || parts[count - 1] != "aws4_request" ||
      parts[0].empty()) {
    return MakeError(kAuthorizationMalformed,
                     "a credential is KEY/DATE/REGION/SERVICE/aws4_request");
  }
  return CredentialV4{absl::StrJoin(parts.begin(), parts.end() - 4, "/"), parts[count - 4],
                      parts[count - 3], parts[count - 2]};
}

absl::StatusOr<SignatureV4> ParseHeaderV4(const Request& request, absl::string_view body_hash) {
  absl::string_view text = request.Get("authorization");
  if (!absl::ConsumePrefix(&text, kAlgorithm)) {
    return WithCause(MakeError(kAuthorizationMalformed, "unknown authorization scheme"),
                     "unknown scheme");
  }
  absl::string_view credential;
  absl::string_view signed_headers;
  SignatureV4 signature;
  for (absl::string_view part : absl::StrSplit(text, ',')) {
    part = absl::StripAsciiWhitespace(part);
    if (absl::ConsumePrefix(&part, "Credential=")) {
      credential = part;
    } else if (absl::ConsumePrefix(&part, "SignedHeaders=")) {
      signed_headers = part;
    } else if (absl::ConsumePrefix(&part, "Signature=")) {
      signature.signature = std::string(part);
    }
  }
  ASSIGN_OR_RETURN(signature.credential, ParseCredentialV4(credential));
  RETURN_IF_ERROR(ReadSignedHeaders(signed_headers, kAuthorizationMalformed, signature));
  RETURN_IF_ERROR(
      ReadTime(request.Find("x-amz-date").value_or(request.Get("date")), kAccessDenied, signature));
  signature.payload_hash =
      std::string(body_hash.empty() ? request.Get("x-amz-content-sha256") : body_hash);
  // curl before 8.0 sends no hash, and signs an upload as if it were empty. Its body counts as unsigned.
  if (signature.payload_hash.empty()) signature.payload_hash = absl::BytesToHexString(Sha256(""));
  return signature;
}

absl::StatusOr<SignatureV4> ParseQueryV4(const Request& request, const Query& query) {
  if (query.Get("X-Amz-Algorithm") != kAlgorithm) {
    return MakeError(kAuthorizationQueryError, "an unknown X-Amz-Algorithm");
  }
  SignatureV4 signature;
  signature.signature = std::string(query.Get("X-Amz-Signature"));
  if (signature.signature.empty())
    return MakeError(kAuthorizationQueryError, "X-Amz-Signature is missing");
  ASSIGN_OR_RETURN(signature.credential, ParseCredentialV4(query.Get("X-Amz-Credential")));
  RETURN_IF_ERROR(
      ReadSignedHeaders(query.Get("X-Amz-SignedHeaders"), kAuthorizationQueryError, signature));
  RETURN_IF_ERROR(ReadTime(query.Get("X-Amz-Date"), kAuthorizationQueryError, signature));
  int64_t seconds = 0;
  if (!absl::SimpleAtoi(query.Get("X-Amz-Expires"), &seconds) || seconds > kValidSecondsMax) {
    return WithCause(
        MakeError(seconds > kValidSecondsMax ? kAccessDenied : kAuthorizationQueryError,
                  "X-Amz-Expires must be 1 to 604800 seconds"),
        "long validity");
  }
  signature.valid_for = absl::Seconds(seconds);
  signature.payload_hash = absl::c_linear_search(signature.signed_headers, "x-amz-content-sha256")
                               ? std::string(request.Get("x-amz-content-sha256"))
                               : "UNSIGNED-PAYLOAD";
  return signature;
}

bool IsForeignOrder(const HeaderField& field) {
  return field.name == "x-minio-force-delete" || absl::StartsWith(field.name, "x-tigris-fork-");
}

std::vector<HeaderField> WithoutUnsignedHeaders(const Request& request) {
  const absl::StatusOr<SignatureV4> claimed =
      request.Get("authorization").empty()
          ? ParseQueryV4(request, ParseQuery(SplitTarget(request.target).query).value_or(Query()))
          : ParseHeaderV4(request);
  const bool stores = request.method == "PUT" || request.method == "POST";
  std::vector<HeaderField> headers(request.headers.begin(), request.headers.end());
  std::erase_if(headers, [&](const HeaderField& field) {
    if (!claimed.ok() || !LacksSignature(field, *claimed)) return false;
    const absl::string_view name = absl::StripPrefix(field.name, "x-amz-");
    if (name == "security-token") return false;
    if (name == "checksum-mode" || (absl::StartsWith(name, "meta") && !stores)) return true;
    return absl::c_none_of(kIndispensablePrefixes,
                           [&](absl::string_view one) { return absl::StartsWith(name, one); });
  });
  return headers;
}

std::string DeriveKeyV4(absl::string_view secret, const CredentialV4& credential) {
  const std::string day = HmacSha256(absl::StrCat("AWS4", secret), credential.date);
  const std::string region = HmacSha256(day, credential.region);
  return HmacSha256(HmacSha256(region, credential.service), "aws4_request");
}

std::string PresignedUrl(const ShareLink& link) {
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
      link.session_token.empty() ? "" : "&X-Amz-Security-Token=",
      UriEncode(link.session_token, Slash::kEncoded), "&X-Amz-SignedHeaders=host",
      link.version_id.empty() ? "" : "&versionId=", UriEncode(link.version_id, Slash::kEncoded));
  const std::string canonical = absl::StrCat(link.method, "\n", path, "\n", query, "\nhost:", host,
                                             "\n\nhost\nUNSIGNED-PAYLOAD");
  const std::string signature = SignTextV4(DeriveKeyV4(link.secret, credential), kAlgorithm, time,
                                           scope, absl::BytesToHexString(Sha256(canonical)));
  return absl::StrCat(origin, path, "?", query, "&X-Amz-Signature=", signature);
}

std::string SignTextV4(absl::string_view key, absl::string_view algorithm, absl::string_view time,
                       absl::string_view scope, absl::string_view lines) {
  return absl::BytesToHexString(
      HmacSha256(key, absl::StrCat(algorithm, "\n", time, "\n", scope, "\n", lines)));
}

absl::Status VerifyV4(const Request& request, const SignatureV4& claimed, absl::string_view key) {
  RETURN_IF_ERROR(CheckAllSigned(request, claimed));
  const RawTarget target = SplitTarget(request.target);
  std::string rest = "\n";
  AppendHeaders(request, claimed.signed_headers, rest);
  rest += claimed.payload_hash;
  std::string canonical;
  std::string hash;
  const auto fits = [&](absl::string_view path, absl::string_view query) {
    canonical = absl::StrCat(request.method, "\n", path, "\n", query, rest);
    hash = absl::BytesToHexString(Sha256(canonical));
    return EqualSecrets(SignTextV4(key, kAlgorithm, claimed.time, claimed.credential.Scope(), hash),
                        claimed.signature);
  };
  if (fits(target.path, QueryAsSent(target.query))) {
    return absl::OkStatus();
  }
  // Decoded as target.h does it: what was signed must be what is done.
  ASSIGN_OR_RETURN(const std::string path, UriDecode(target.path, Plus::kIsSpace));
  // MinIO's Go client keeps the order of a repeated parameter's values.
  for (const bool by_value : {false, true}) {
    ASSIGN_OR_RETURN(const std::string query, QueryEncodedAgain(target.query, by_value));
    if (fits(UriEncode(path, Slash::kKept), query)) {
      return absl::OkStatus();
    }
  }
  return WithElement(WrongSignature(claimed.credential.access_key_id, claimed.signature,
                                    absl::StrJoin({std::string(kAlgorithm), claimed.time,
                                                   claimed.credential.Scope(), hash},
                                                  "\n")),
                     "CanonicalRequest", canonical);
}

absl::Status WrongSignature(absl::string_view access_key_id, absl::string_view signature,
                            absl::string_view signed_text) {
  absl::Status error =
      MakeError(kSignatureDoesNotMatch, "the signature does not match; check the secret key");
  error = WithElement(std::move(error), "AWSAccessKeyId", access_key_id);
  error = WithElement(std::move(error), "SignatureProvided", signature);
  return WithElement(std::move(error), "StringToSign", signed_text);
}

namespace {

std::string Digest(const EVP_MD* kind, absl::string_view a, absl::string_view b) {
  static thread_local const std::unique_ptr<EVP_MD_CTX, decltype(&EVP_MD_CTX_free)> context(
      EVP_MD_CTX_new(), EVP_MD_CTX_free);
  std::string value(EVP_MD_get_size(kind), '\0');
  CHECK(EVP_DigestInit_ex(context.get(), kind, nullptr) == 1 &&
        EVP_DigestUpdate(context.get(), a.data(), a.size()) == 1 &&
        EVP_DigestUpdate(context.get(), b.data(), b.size()) == 1 &&
        EVP_DigestFinal_ex(context.get(), reinterpret_cast<unsigned char*>(value.data()),
                           nullptr) == 1);
  return value;
}

// Looked up once: OpenSSL's own look-up costs more than the hash of a short text.
const EVP_MD* Sha256Kind() {
  static const EVP_MD* const kind = EVP_MD_fetch(nullptr, "SHA256", nullptr);
  return kind;
}

// RFC 2104, for the same reason.
std::string Hmac(const EVP_MD* kind, absl::string_view key, absl::string_view text) {
  const auto block_bytes = static_cast<size_t>(EVP_MD_get_block_size(kind));
  std::string inner = key.size() > block_bytes ? Digest(kind, key, "") : std::string(key);
  inner.resize(block_bytes, '\0');
  std::string outer = inner;
  for (size_t i = 0; i < block_bytes; ++i) {
    inner[i] ^= 0x36;
    outer[i] ^= 0x5c;
  }
  return Digest(kind, outer, Digest(kind, inner, text));
}

}  // namespace

std::string Sha256(absl::string_view text) { return Digest(Sha256Kind(), text, ""); }

std::string HmacSha256(absl::string_view key, absl::string_view text) {
  return Hmac(Sha256Kind(), key, text);
}

std::string HmacSha512(absl::string_view key, absl::string_view text) {
  return Hmac(EVP_sha512(), key, text);
}

std::string HmacSha1(absl::string_view key, absl::string_view text) {
  static const EVP_MD* const kind = EVP_MD_fetch(nullptr, "SHA1", nullptr);
  return Hmac(kind, key, text);
}

bool EqualSecrets(absl::string_view a, absl::string_view b) {
  return a.size() == b.size() && CRYPTO_memcmp(a.data(), b.data(), a.size()) == 0;
}

}  // namespace ballast::s3
