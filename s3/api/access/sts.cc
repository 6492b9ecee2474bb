// SPDX-License-Identifier: Apache-2.0
#include "s3/api/access/sts.h"

#include <set>

#include "absl/algorithm/container.h"
#include "absl/functional/function_ref.h"
#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "catalog/documents/tags.h"
#include "catalog/objects/object_facts.h"
#include "catalog/policy/grants.h"
#include "catalog/protocol/errors.h"
#include "catalog/protocol/xml.h"
#include "common/base/status_macros.h"
#include "common/env/clock.h"
#include "s3/api/access/permissions.h"
#include "s3/integrations/ldap/accounts.h"
#include "s3/integrations/ldap/directory.h"
#include "s3/integrations/oidc/providers.h"

namespace ballast::s3 {
namespace {

constexpr ErrorCode kInvalidAction{"InvalidAction", 400};
constexpr ErrorCode kInvalidParameter{"ValidationError", 400};
constexpr ErrorCode kMalformedSessionPolicy{"MalformedPolicyDocument", 400};
constexpr ErrorCode kSessionPolicyTooLarge{"PackedPolicyTooLarge", 400};

constexpr size_t kSessionPolicyBytesMax = 2048;
constexpr size_t kSessionTagsBytesMax = 2048;
constexpr size_t kSessionTagsMax = 50;
constexpr size_t kWebSessionTokenBytesMax = 24 * 1024;  // leaves room in a request's head
constexpr uint64_t kSessionSecondsMin = 900;
constexpr uint64_t kSessionSecondsDefault = 3600;

// There are no roles, but SDKs require a role and a session name. Anything else, such as PolicyArns,
// is refused, because it could be meant to narrow the session.
constexpr absl::string_view kStsParameters[] = {
    "Action", "Version", "DurationSeconds", "Policy", "RoleArn", "RoleSessionName", "ExternalId"};

pugi::xml_node AddStsRoot(pugi::xml_document& document, const char* name) {
  pugi::xml_node root = AddRoot(document, name);
  root.attribute("xmlns") = "https://sts.amazonaws.com/doc/2011-06-15/";
  return root;
}

absl::Status SendStsResponse(pugi::xml_document& document, Response& response) {
  AddText(document.document_element().append_child("ResponseMetadata"), "RequestId",
          response.FindHeader("x-amz-request-id"));
  response.AddHeader("Content-Type", "application/xml");
  return response.Send(200, ToText(document));
}

std::string TagParameter(size_t number, absl::string_view part) {
  return absl::StrCat("Tags.member.", number, ".", part);
}

absl::StatusOr<Tags> ParseSessionTags(const Query& given) {
  Tags tags;
  std::set<std::string> names;
  for (size_t number = 1; given.Has(TagParameter(number, "Key")); ++number) {
    const absl::string_view name = given.Get(TagParameter(number, "Key"));
    if (name.empty() || !names.insert(absl::AsciiStrToLower(name)).second)
      return MakeError(kInvalidParameter, "each tag needs a key of its own, whatever the case");
    tags.emplace(name, given.Get(TagParameter(number, "Value")));
    if (tags.size() > kSessionTagsMax || EncodeTags(tags).size() > kSessionTagsBytesMax) {
      return MakeError(kSessionPolicyTooLarge,
                       "a session has at most 50 tags of 2048 bytes in all");
    }
  }
  return tags;
}

// No session can start another, so transitive tags are like any other.
bool IsStsParameter(absl::string_view name, size_t tag_count) {
  for (size_t number = 1; number <= tag_count; ++number) {
    if (name == TagParameter(number, "Key") || name == TagParameter(number, "Value")) return true;
  }
  return absl::c_linear_search(kStsParameters, name) || name == "Tags" ||
         absl::StartsWith(name, "TransitiveTagKeys");
}

bool IsWebIdentityParameter(absl::string_view name) {
  return absl::c_linear_search(kStsParameters, name) || name == "WebIdentityToken" ||
         name == "WebIdentityAccessToken" || name == "WebIdentityRefreshToken";
}

bool IsLdapParameter(absl::string_view name) {
  return absl::c_linear_search(kStsParameters, name) || name == "LDAPUsername" ||
         name == "LDAPPassword";
}

absl::Status CheckStsParameters(const Query& given,
                                absl::FunctionRef<bool(absl::string_view)> is_supported) {
  for (const QueryParameter& parameter : given.parameters()) {
    if (!is_supported(parameter.name))
      return MakeError(kInvalidParameter, absl::StrCat("'", parameter.name, "' is not supported"));
    if (parameter.value != given.Get(parameter.name))
      return MakeError(kInvalidParameter, absl::StrCat(parameter.name, " is given twice"));
  }
  const absl::string_view policy = given.Get("Policy");
  if (policy.size() > kSessionPolicyBytesMax)
    return MakeError(kSessionPolicyTooLarge, "a session policy has at most 2048 bytes");
  if (!given.Has("Policy")) return absl::OkStatus();
  const absl::Status parsed = iam::ParsePolicy(policy).status();
  return parsed.ok() ? parsed : MakeError(kMalformedSessionPolicy, parsed.message());
}

absl::StatusOr<uint64_t> SessionExpiry(const Query& given, uint64_t now_unix_ms,
                                       uint64_t seconds_max = kSessionSecondsMax) {
  uint64_t seconds = kSessionSecondsDefault;
  if (given.Has("DurationSeconds") && (!absl::SimpleAtoi(given.Get("DurationSeconds"), &seconds) ||
                                       seconds < kSessionSecondsMin || seconds > seconds_max)) {
    return MakeError(kInvalidParameter,
                     absl::StrCat("DurationSeconds must be 900 to ", seconds_max));
  }
  return (now_unix_ms / 1000 + seconds) * 1000;
}

void AddSession(pugi::xml_node result, const Session& session, const SessionCredentials& issued,
                const std::string& account) {
  const pugi::xml_node credentials = result.append_child("Credentials");
  AddText(credentials, "AccessKeyId", session.id);
  AddText(credentials, "SecretAccessKey", issued.secret);
  AddText(credentials, "SessionToken", issued.token);
  AddText(credentials, "Expiration", XmlDate(session.expires_unix_ms));
  const pugi::xml_node user = result.append_child("AssumedRoleUser");
  AddText(user, "Arn", iam::ArnOfSession(account, session.id));
  AddText(user, "AssumedRoleId", absl::StrCat(account, ":", session.id));
}

}  // namespace

bool IsStsRequest(const Request& request, const Query& query) {
  return query.Has("Action") || absl::StartsWithIgnoreCase(request.Get("content-type"),
                                                           "application/x-www-form-urlencoded");
}

absl::Status AssumeRole(Call& call) {
  if (call.principal.in_session)
    return MakeError(kAccessDenied, "access denied: a session cannot start another session");
  if (call.sts_parameters == nullptr) return absl::InternalError("the form was not read");
  const Query& given = *call.sts_parameters;
  ASSIGN_OR_RETURN(const Tags tags, ParseSessionTags(given));
  if (given.Get("Action") != "AssumeRole") {
    return MakeError(kInvalidAction,
                     "the supported actions are AssumeRole, AssumeRoleWithWebIdentity, "
                     "AssumeRoleWithLDAPIdentity and GetCallerIdentity");
  }
  RETURN_IF_ERROR(CheckStsParameters(
      given, [&tags](absl::string_view name) { return IsStsParameter(name, tags.size()); }));
  if (!tags.empty()) RETURN_IF_ERROR(AuthorizeSessionTags(call, tags));
  ASSIGN_OR_RETURN(const uint64_t expires_unix_ms, SessionExpiry(given, call.begun_unix_ms));
  Session session{"", call.caller.access_key_id, expires_unix_ms, std::string(given.Get("Policy")),
                  EncodeTags(tags)};
  ASSIGN_OR_RETURN(const SessionCredentials issued, call.rights.StartSession(session));
  pugi::xml_document document;
  AddSession(AddStsRoot(document, "AssumeRoleResponse").append_child("AssumeRoleResult"), session,
             issued, call.principal.account);
  return SendStsResponse(document, call.response);
}

absl::Status AuthorizeLogin(absl::string_view action, const iam::Principal& subject,
                            const Request& request, absl::Time now) {
  const iam::BucketAccess no_bucket;
  iam::AccessRequest question{subject, *iam::FindAction(absl::StrCat("sts:", action)), no_bucket};
  iam::AddTimeKeys(now, question.context);
  AddConnectionKeys(request, question.context);
  const iam::Decision decision = iam::Evaluate(question);
  return decision.forbidden() ? DenialOf(subject, decision) : absl::OkStatus();
}

absl::Status AssumeRoleWithWebIdentity(const Request& request, const Query& given, absl::Time now,
                                       Rights& rights, iam::Principal& principal,
                                       std::string& detail, Response& response) {
  RETURN_IF_ERROR(CheckStsParameters(given, IsWebIdentityParameter));
  Session session;
  session.policy = std::string(given.Get("Policy"));
  ASSIGN_OR_RETURN(session.expires_unix_ms, SessionExpiry(given, absl::ToUnixMillis(now)));
  // SDKs send a token's file as it is, with its final newline.
  ASSIGN_OR_RETURN(const oidc::Token token,
                   oidc::Token::Parse(absl::StripAsciiWhitespace(given.Get("WebIdentityToken"))));
  ASSIGN_OR_RETURN(
      oidc::Subject subject,
      rights.providers().Verify(token, given.Get("RoleArn"), given.Get("WebIdentityAccessToken")));
  const oidc::Provider& provider = subject.provider->settings;
  detail = oidc::DescribeSubject(provider.name, subject.identity.subject);
  ASSIGN_OR_RETURN(principal, rights.IdentifySubject(provider.name, subject.identity));
  RETURN_IF_ERROR(oidc::KeepKnownNames(provider, principal, subject.identity));
  RETURN_IF_ERROR(AuthorizeLogin(kAssumeRoleWithWebIdentity, principal, request, now));
  session.identity = oidc::EncodeIdentity(subject.identity);
  ASSIGN_OR_RETURN(const std::string epoch, rights.SessionEpoch());
  const SessionCredentials issued = Rights::StartSession(session, *subject.provider, epoch);
  if (issued.token.size() > kWebSessionTokenBytesMax) {
    return MakeError(kSessionPolicyTooLarge,
                     "the token's claims do not fit into a session of 24 KiB");
  }
  absl::StrAppend(&detail, ", session ", session.id);

  pugi::xml_document document;
  const pugi::xml_node result = AddStsRoot(document, "AssumeRoleWithWebIdentityResponse")
                                    .append_child("AssumeRoleWithWebIdentityResult");
  AddSession(result, session, issued, principal.account);
  AddText(result, "SubjectFromWebIdentityToken", subject.identity.subject);
  AddText(result, "Provider", oidc::TextOf(token.claims, "iss"));
  AddText(result, "Audience", provider.client_id);
  return SendStsResponse(document, response);
}

absl::Status AssumeRoleWithLdapIdentity(const Request& request, const Query& given, absl::Time now,
                                        Rights& rights, iam::Principal& principal,
                                        std::string& detail, Response& response) {
  // An unknown name is not quoted: it may be what follows "&" in a password.
  for (const QueryParameter& parameter : given.parameters()) {
    if (IsLdapParameter(parameter.name)) continue;
    return MakeError(kInvalidParameter,
                     "the supported parameters are LDAPUsername, LDAPPassword, DurationSeconds and "
                     "Policy, with URL-encoded values");
  }
  RETURN_IF_ERROR(CheckStsParameters(given, IsLdapParameter));
  Session session;
  session.policy = std::string(given.Get("Policy"));
  ASSIGN_OR_RETURN(session.expires_unix_ms,
                   SessionExpiry(given, absl::ToUnixMillis(now), kLdapSessionSecondsMax));
  ASSIGN_OR_RETURN(LdapLogin login,
                   LogInWithLdap(rights, request, std::string(given.Get("LDAPUsername")),
                                 std::string(given.Get("LDAPPassword")), detail));
  principal = std::move(login.principal);
  ASSIGN_OR_RETURN(const SessionCredentials issued,
                   rights.StartLdapSession(session, principal.account));
  absl::StrAppend(&detail, ", session ", session.id);
  pugi::xml_document document;
  AddSession(AddStsRoot(document, "AssumeRoleWithLDAPIdentityResponse")
                 .append_child("AssumeRoleWithLDAPIdentityResult"),
             session, issued, principal.account);
  return SendStsResponse(document, response);
}

absl::Status GetCallerIdentity(const iam::Principal& principal, Response& response) {
  const std::string& account = principal.account;
  pugi::xml_document document;
  const pugi::xml_node result =
      AddStsRoot(document, "GetCallerIdentityResponse").append_child("GetCallerIdentityResult");
  AddText(result, "Arn",
          principal.in_session ? iam::ArnOfSession(account, principal.session_id)
                               : iam::ArnOfAccount(account));
  AddText(result, "UserId",
          principal.in_session ? absl::StrCat(account, ":", principal.session_id) : account);
  AddText(result, "Account", account);
  return SendStsResponse(document, response);
}

std::string StsErrorDocument(const S3Error& error, absl::string_view message,
                             absl::string_view request_id) {
  pugi::xml_document document;
  pugi::xml_node root = AddStsRoot(document, "ErrorResponse");
  const pugi::xml_node node = root.append_child("Error");
  AddText(node, "Type", error.http_status < 500 ? "Sender" : "Receiver");
  AddText(node, "Code", error.name);
  AddText(node, "Message", message);
  AddText(root, "RequestId", request_id);
  return ToText(document);
}

namespace {

absl::StatusOr<LdapLogin> AdmitLdapUser(Rights& rights, const Request& request,
                                        const client::User& user) {
  if (user.disabled) return MakeError(kAccessDenied, "access denied: the user is disabled");
  ASSIGN_OR_RETURN(const iam::Principal principal, rights.PrincipalOf(user));
  if (principal.attached.empty()) {
    return MakeError(kAccessDenied, absl::StrCat("access denied: no policy is attached to '",
                                                 user.subject, "' or its groups"));
  }
  RETURN_IF_ERROR(
      AuthorizeLogin(kAssumeRoleWithLdapIdentity, principal, request, RealClock().WallNow()));
  return LdapLogin{principal, user.display_name};
}

// A refused login creates no user, but updates an existing one, whose keys then lose their rights.
absl::StatusOr<LdapLogin> StoreLdapLogin(Rights& rights, const Request& request,
                                         const ldap::Person& person) {
  client::Client& client = rights.directory().client();
  const absl::StatusOr<client::User> before =
      client::Users(client).Find(ldap::AccountOf(person.dn));
  if (!before.ok()) RETURN_IF_ERROR(AdmitLdapUser(rights, request, ldap::UserOf(person)).status());
  ASSIGN_OR_RETURN(const client::User user,
                   ldap::Accounts(client).Update(person, RealClock().WallNow()));
  // The sync job may have changed the user within the last second.
  const absl::StatusOr<iam::Principal> cached = rights.IdentifyUser(user.name);
  if (!before.ok() || *before != user || !cached.ok() || cached->directory == nullptr ||
      cached->directory->groups != ldap::PersonOf(user).groups)
    rights.Forget();
  return AdmitLdapUser(rights, request, user);
}

}  // namespace

absl::StatusOr<LdapLogin> LogInWithLdap(Rights& rights, const Request& request,
                                        const std::string& name, const std::string& password,
                                        std::string& detail) {
  const auto person = rights.directory().Authenticate(name, password, request.peer);
  if (!person.ok()) return ToS3(person.status());
  detail = absl::StrCat("LDAP user ", person->dn);
  absl::StatusOr<LdapLogin> login = StoreLdapLogin(rights, request, *person);
  if (!login.ok()) return ToS3(login.status());
  return login;
}

}  // namespace ballast::s3
