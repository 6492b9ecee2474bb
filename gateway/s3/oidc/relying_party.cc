// SPDX-License-Identifier: Apache-2.0
#include "gateway/s3/oidc/relying_party.h"

#include <initializer_list>
#include <utility>
#include <vector>

#include "absl/algorithm/container.h"
#include "absl/strings/ascii.h"
#include "absl/strings/escaping.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "common/base/printable.h"
#include "common/base/status_macros.h"
#include "common/security/crypto.h"
#include "gateway/s3/http/uri_coding.h"

namespace ballast::s3::oidc {
namespace {

constexpr size_t kLoginSecretBytes = 32;
constexpr size_t kProviderErrorBytesMax = 200;

std::string FormValue(absl::string_view text) { return UriEncode(text, Slash::kEncoded); }

std::string EncodeForm(
    std::initializer_list<std::pair<absl::string_view, absl::string_view>> fields) {
  std::string form;
  for (const auto& [name, value] : fields) {
    absl::StrAppend(&form, form.empty() ? "" : "&", name, "=", FormValue(value));
  }
  return form;
}

std::string ScopeOf(const std::vector<std::string>& scopes) {
  if (scopes.empty()) return "openid profile email";
  return absl::StrCat(absl::c_linear_search(scopes, "openid") ? "" : "openid ",
                      absl::StrJoin(scopes, " "));
}

}  // namespace

LoginSecrets LoginSecrets::Draw() {
  const auto draw = [] {
    return absl::WebSafeBase64Escape(security::RandomBytes(kLoginSecretBytes));
  };
  return {draw(), draw(), draw()};
}

std::string DescribeProviderError(absl::string_view error, absl::string_view description) {
  const std::string text =
      description.empty() ? std::string(error) : absl::StrCat(error, " (", description, ")");
  return PrintableText(text.substr(0, kProviderErrorBytesMax));
}

absl::StatusOr<Json> RelyingParty::Ask(const Provider& provider, absl::string_view endpoint,
                                       const FetchRequest& request) const {
  if (request.url.empty())
    return ProviderFailed(provider, absl::StrCat("the discovery document has no ", endpoint));
  const absl::StatusOr<FetchResponse> response = fetch_(request);
  if (!response.ok()) {
    return ProviderFailed(
        provider, absl::StrCat("cannot reach the ", endpoint, ": ", response.status().message()));
  }
  Json body = ParseObject(response->body);
  if (response->status == 200 && body.is_object()) return body;
  const std::string error = TextOf(body, "error");
  return ProviderFailed(
      provider, absl::StrCat("the ", endpoint, " responded with HTTP status ", response->status,
                             body.is_null() ? " and no JSON" : "", error.empty() ? "" : ": ",
                             DescribeProviderError(error, TextOf(body, "error_description"))));
}

absl::StatusOr<Json> RelyingParty::Verify(const Provider& provider, const Token& token,
                                          absl::string_view access_token,
                                          const std::string& nonce) {
  ASSIGN_OR_RETURN(std::shared_ptr<const Metadata> metadata, discovery_.Get(provider));
  if (!metadata->keys.Verifies(token)) {
    const std::shared_ptr<const Metadata> stale = metadata;
    ASSIGN_OR_RETURN(metadata, discovery_.Get(provider, stale.get()));
    if (metadata == stale || !metadata->keys.Verifies(token))
      return InvalidToken("is not signed by a key of the provider");
  }
  const bool has_other_name =
      !provider.issuer.empty() && TextOf(token.claims, "iss") == provider.issuer;
  const std::string& issuer = has_other_name ? provider.issuer : metadata->issuer;
  RETURN_IF_ERROR(CheckClaims(token, {issuer, provider.client_id, nonce}, clock_.WallNow()));
  Json claims = token.claims;
  if (!provider.claim_userinfo) return claims;

  if (access_token.empty() || !absl::c_all_of(access_token, absl::ascii_isgraph))
    return InvalidToken("must come with an access token, because claims are read from userinfo");
  ASSIGN_OR_RETURN(const Json userinfo, Ask(provider, "userinfo endpoint",
                                            {metadata->userinfo_endpoint, provider.certificates,
                                             absl::StrCat("Bearer ", access_token)}));
  if (TextOf(userinfo, "sub") != TextOf(claims, "sub"))
    return InvalidToken("and the access token have different subjects");
  claims.insert(userinfo.begin(), userinfo.end());  // the signed claims take precedence
  return claims;
}

absl::StatusOr<std::string> RelyingParty::LoginUrl(const Provider& provider,
                                                   const LoginSecrets& secrets, bool all_scopes) {
  ASSIGN_OR_RETURN(const auto metadata, discovery_.Get(provider));
  const std::string& endpoint = metadata->authorization_endpoint;
  if (endpoint.empty())
    return ProviderFailed(provider, "the discovery document has no authorization endpoint");
  return absl::StrCat(
      endpoint, absl::StrContains(endpoint, '?') ? "&" : "?",
      EncodeForm({{"response_type", "code"},
                  {"client_id", provider.client_id},
                  {"redirect_uri", provider.redirect_uri},
                  {"scope", ScopeOf(all_scopes && provider.scopes.empty() ? metadata->scopes
                                                                          : provider.scopes)},
                  {"state", secrets.state},
                  {"nonce", secrets.nonce},
                  {"code_challenge", absl::WebSafeBase64Escape(security::Sha256(secrets.verifier))},
                  {"code_challenge_method", "S256"}}));
}

absl::StatusOr<Json> RelyingParty::FinishLogin(const Provider& provider,
                                               const LoginSecrets& secrets, absl::string_view code,
                                               absl::string_view issuer) {
  ASSIGN_OR_RETURN(const auto metadata, discovery_.Get(provider));
  // RFC 9207: one provider must not get the code of another.
  if (!issuer.empty() && issuer != metadata->issuer && issuer != provider.issuer)
    return ProviderFailed(provider, "the login returned from another issuer");
  FetchRequest request{metadata->token_endpoint, provider.certificates};
  request.form = EncodeForm({{"grant_type", "authorization_code"},
                             {"code", code},
                             {"redirect_uri", provider.redirect_uri},
                             {"code_verifier", secrets.verifier}});
  const std::string id = FormValue(provider.client_id);
  const std::string secret = FormValue(provider.client_secret);
  if (!secret.empty() && !metadata->secret_in_form) {
    request.authorization = "Basic " + absl::Base64Escape(absl::StrCat(id, ":", secret));
  } else {
    absl::StrAppend(&request.form, "&client_id=", id,
                    secret.empty() ? "" : "&client_secret=", secret);
  }
  ASSIGN_OR_RETURN(const Json tokens, Ask(provider, "token endpoint", request));
  const std::string id_token = TextOf(tokens, "id_token");
  if (id_token.empty()) return ProviderFailed(provider, "the token endpoint returned no ID token");
  ASSIGN_OR_RETURN(const Token token, Token::Parse(id_token));
  return Verify(provider, token, TextOf(tokens, "access_token"), secrets.nonce);
}

}  // namespace ballast::s3::oidc
