// SPDX-License-Identifier: Apache-2.0
#include "catalog/keys/vault/transit.h"

#include <algorithm>
#include <nlohmann/json.hpp>
#include <utility>

#include "absl/algorithm/container.h"
#include "absl/strings/ascii.h"
#include "absl/strings/cord.h"
#include "absl/strings/escaping.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_replace.h"
#include "catalog/protocol/curl_handles.h"
#include "catalog/protocol/url.h"
#include "catalog/records/envelope.h"
#include "catalog/records/records.h"
#include "client/master/metadata_client.h"
#include "client/master/retry_loop.h"
#include "client/master/writer_scope.h"
#include "common/base/byte_units.h"
#include "common/base/status_macros.h"
#include "common/cli/text_file.h"
#include "common/env/clock.h"
#include "common/env/files/file_system.h"
#include "common/security/crypto.h"
#include "common/types/error.h"

namespace ballast::s3::vault {

namespace {

constexpr int kRequestTimeoutMs = 5000;

constexpr absl::Duration kLoginPauseMax = absl::Minutes(1);
constexpr absl::Duration kUnrenewablePause = absl::Minutes(5);
constexpr absl::Duration kInvalidSecretPause = absl::Minutes(16);
constexpr absl::Duration kLoginClaim = absl::Seconds(6);  // longer than a request to Vault
constexpr absl::Duration kLoginRecordWait = absl::Seconds(1);
constexpr absl::Duration kLoginClaimPoll = absl::Milliseconds(50);

constexpr char kAppRolePayload[] = "ballast/approle-refusal";

// Without TLS, a proxy would see the keys.
bool MayUseProxy(absl::string_view url) {
  const std::optional<Url> parsed = Url::Parse(url);
  return parsed.has_value() && parsed->tls && !parsed->IsLoopback();
}

std::string CertificatesAt(const std::string& path) {
  std::vector<std::string> files = {path};
  for (const auto& name : PosixFileSystem().List(path).value_or(std::vector<std::string>())) {
    files.push_back(absl::StrCat(path, "/", name));
  }
  std::string pem;
  for (const std::string& file : files) {
    const std::string text = cli::ReadTextFile(file).value_or("");
    if (absl::StrContains(text, "-----BEGIN CERTIFICATE-----")) absl::StrAppend(&pem, text, "\n");
  }
  return pem;
}

absl::Status SetTrust(const Settings& settings, CurlRequest& curl) {
  if (settings.tls_skip_verify) {
    curl.SkipVerification();
    return absl::OkStatus();
  }
  const std::string own = settings.ca_path.empty() ? "" : CertificatesAt(settings.ca_path);
  if (own.empty() && !settings.ca_path.empty()) {
    return VaultError(absl::StatusCode::kUnavailable,
                      settings.entry + ": capath has no readable PEM certificate");
  }
  if (own.empty() && settings.authorities.empty()) return absl::OkStatus();
  curl.TrustCertificates(WithSystemAuthorities(own + settings.authorities));
  return absl::OkStatus();
}

std::string TransportProblem(CURLcode code) {
  switch (code) {
    case CURLE_COULDNT_RESOLVE_HOST:
      return "cannot resolve Vault's host name; check endpoint";
    case CURLE_COULDNT_CONNECT:
      return "cannot connect to Vault; check endpoint, and that Vault is running";
    case CURLE_OPERATION_TIMEDOUT:
      return "Vault did not respond within 5 seconds";
    case CURLE_PEER_FAILED_VERIFICATION:
    case CURLE_SSL_CACERT_BADFILE:
      return "Vault's certificate is not trusted, has expired, or is for another host name; check "
             "tls_ca and endpoint";
    case CURLE_WRITE_ERROR:
      return "the response exceeds 1 MiB; check endpoint";
    default:
      return absl::StrCat("the connection to Vault failed (", curl_easy_strerror(code),
                          "); check endpoint");
  }
}

SteadyTime RenewalTime(const Reply& reply, SteadyTime now) {
  return now + (reply.lease > absl::ZeroDuration() ? reply.lease / 3 : kUnrenewablePause);
}

// A key with derivation requires a context, and the others ignore it.
Fields LabelFields(absl::string_view label) {
  return {{"associated_data", absl::Base64Escape(label)}, {"context", absl::Base64Escape(label)}};
}

// Vault locks an AppRole for all of its users after five invalid secrets that are under 15 minutes apart.
// So a secret is tried by one machine at a time, and after a refusal by none for 16 minutes, unless
// the store's records are unavailable.
//
// `login` has all that identifies the attempt. `attempt` returns Vault's text if it finds the secret invalid.
// Returns that text, also without calling `attempt`.
// The record is {"until_unix_ms": N} during an attempt, and also has "refusal" after one that failed.
std::optional<std::string> TryShared(client::Client& client, const std::string& login,
                                     absl::FunctionRef<std::optional<std::string>()> attempt) {
  const client::RetryScope briefly(client.metadata().limits(), kLoginRecordWait);
  const client::WriterScope writer(v1::WRITER_STORE);
  const client::Records records(client, "vault_logins");
  const std::string name = absl::BytesToHexString(security::HmacSha256(login, "vault login"));
  const auto until = [](absl::Duration span) {
    return absl::ToUnixMillis(RealClock().WallNow() + span);
  };
  absl::StatusOr<uint64_t> claim;
  for (const SteadyTime deadline = RealClock().SteadyNow() + kLoginClaim;
       RealClock().SteadyNow() < deadline;) {
    const auto stored = records.Read(name).value_or(client::Records::Record());
    const auto record = nlohmann::json::parse(stored.text, nullptr, /*allow_exceptions=*/false);
    // A time beyond the pause is from a wrong clock.
    if (record.contains("until_unix_ms") && record["until_unix_ms"] > until(absl::ZeroDuration()) &&
        record["until_unix_ms"] < until(2 * kInvalidSecretPause)) {
      if (record.contains("refusal") && record["refusal"].is_string())
        return record["refusal"].get<std::string>();
      client::Cancellation().WaitFor(kLoginClaimPoll);
      continue;
    }
    claim = records.Replace(name, {{"until_unix_ms", until(kLoginClaim)}}, stored.generation);
    if (ReasonOf(claim.status()) != v1::REASON_GENERATION_MISMATCH) break;
  }
  std::optional<std::string> refusal = attempt();
  if (!claim.ok()) return refusal;
  (refusal.has_value()
       ? records.Write(name, {{"until_unix_ms", until(kInvalidSecretPause)}, {"refusal", *refusal}},
                       *claim)
       : records.RemoveIf(name, *claim))
      .IgnoreError();
  return refusal;
}

constexpr size_t kServerErrorBytesMax = 160;

std::string ErrorLine(const nlohmann::json& errors, const std::vector<std::string>& secrets) {
  std::string line;
  for (const nlohmann::json& one : errors) {
    if (one.is_string()) absl::StrAppend(&line, " ", one.get<std::string>());
  }
  for (const std::string& secret : secrets) {
    if (!secret.empty()) absl::StrReplaceAll({{secret, "***"}}, &line);
  }
  for (char& c : line) {
    if (!absl::ascii_isprint(c)) c = ' ';
  }
  absl::RemoveExtraAsciiWhitespace(&line);
  return line.substr(0, kServerErrorBytesMax);
}

void ReadAuth(nlohmann::json& auth, Reply& reply) {
  if (!auth.is_object() || !auth["client_token"].is_string()) return;
  const std::string token = auth["client_token"].get<std::string>();
  if (absl::c_all_of(token, absl::ascii_isgraph)) reply.token = token;
  if (auth["lease_duration"].is_number_unsigned()) {
    reply.lease = absl::Seconds(auth["lease_duration"].get<uint32_t>());
  }
}

}  // namespace

Transit::Transit(Settings settings, client::Client* client, std::function<bool()> cancelled)
    : settings_(std::move(settings)), client_(client), cancelled_(std::move(cancelled)) {}
Transit::~Transit() = default;

absl::StatusOr<Transit::Response> Transit::Fetch(const std::string& path, const std::string& token,
                                                 const std::string& body) {
  std::unique_ptr<CurlConnections> connections;
  {
    const absl::MutexLock lock(&mu_);
    connections.swap(idle_);
  }
  if (connections == nullptr) connections = std::make_unique<CurlConnections>();
  absl::StatusOr<Response> response = FetchOn(*connections, path, token, body);
  const absl::MutexLock lock(&mu_);
  // After a failure, a new connection may reach another server of Vault's cluster.
  if (response.ok() && response->status < 300) connections.swap(idle_);
  return response;
}

absl::StatusOr<Transit::Response> Transit::FetchOn(CurlConnections& connections,
                                                   const std::string& path,
                                                   const std::string& token,
                                                   const std::string& body) {
  Response response;
  const std::string& endpoint = settings_.endpoint;
  CurlRequest curl(connections, absl::StrCat(endpoint, "/v1/", path), MayUseProxy(endpoint));
  if (absl::StartsWith(endpoint, "https://")) RETURN_IF_ERROR(SetTrust(settings_, curl));
  curl.AddHeader("Content-Type: application/json");
  curl.AddHeader("Expect:");
  curl.AddHeader("X-Vault-Request: true");
  if (!token.empty()) curl.AddHeader("X-Vault-Token: " + token);
  if (!settings_.vault_namespace.empty()) {
    curl.AddHeader("X-Vault-Namespace: " + settings_.vault_namespace);
  }
  if (!body.empty()) curl.Set(CURLOPT_POSTFIELDS, body.c_str());
#if LIBCURL_VERSION_NUM >= 0x075700
  curl.Enable(CURLOPT_QUICK_EXIT);  // or it would wait for a name lookup that hangs
#endif
  curl.Set(CURLOPT_TIMEOUT_MS, CurlNumber{kRequestTimeoutMs});
  curl.Set(CURLOPT_USERAGENT, "ballast");
  curl.CollectBody(response.body);
  const auto code = curl.Perform([this] { return cancelled_ != nullptr && cancelled_(); });
  if (!code) return Error(absl::StatusCode::kUnavailable, "the request to Vault was cancelled");
  if (code != CURLE_OK) return Error(absl::StatusCode::kUnavailable, TransportProblem(*code));
  response.status = curl.http_status();
  return response;
}

absl::Status Transit::Error(absl::StatusCode code, absl::string_view text) const {
  return VaultError(code, absl::StrCat(settings_.entry, ": ", text));
}

absl::StatusOr<Reply> Transit::Call(const std::string& path, const std::optional<Fields>& fields) {
  const SteadyTime start = RealClock().SteadyNow();
  ASSIGN_OR_RETURN(Token token, CurrentToken());
  ASSIGN_OR_RETURN(Reply reply, Send(path, token.value, fields));
  if (reply.status != 403) return reply;
  ASSIGN_OR_RETURN(const Reply self, Send("auth/token/lookup-self", token.value, std::nullopt));
  if (settings_.login == Settings::Login::kToken) {
    if (!self.ok()) {
      return Error(absl::StatusCode::kPermissionDenied,
                   "Vault refuses the token, which may have expired; check token and namespace");
    }
  } else if (token.obtained < (self.ok() ? start - kLoginPauseMax : start)) {
    // Even a valid token lacks the policies that its role gained later.
    ASSIGN_OR_RETURN(token, LogIn());
    ASSIGN_OR_RETURN(reply, Send(path, token.value, fields));
    if (reply.status != 403) return reply;
  }
  return Error(absl::StatusCode::kPermissionDenied,
               absl::StrCat("Vault's policy does not allow '", fields ? "update" : "read", "' on ",
                            path, "; check the policy, mount and key_name"));
}

void Transit::RenewIfDue() {
  const SteadyTime now = RealClock().SteadyNow();
  std::string token;
  {
    const absl::MutexLock lock(&mu_);
    if (token_.value.empty() || now < token_.renew_at) return;
    token = token_.value;
  }
  const absl::StatusOr<Reply> reply = Send("auth/token/renew-self", token, Fields());
  Fields self;
  if (reply.ok() && settings_.login == Settings::Login::kToken && settings_.secret_file.empty()) {
    self = Send("auth/token/lookup-self", token, std::nullopt).value_or(Reply()).data;
  }
  const absl::MutexLock lock(&mu_);
  if (!reply.ok() || token_.value != token) return;
  token_.renew_at = RenewalTime(*reply, now);
  token_.ends = self.contains("expire_time") && !self.contains("period");
}

absl::Status Transit::CheckToken() {
  const absl::MutexLock lock(&mu_);
  return token_.ends ? Error(absl::StatusCode::kFailedPrecondition,
                             "the token is not periodic, so Vault will end it; replace it with one "
                             "from 'vault token "
                             "create -period=24h'")
                     : absl::OkStatus();
}

absl::StatusOr<Reply> Transit::Send(const std::string& path, const std::string& token,
                                    const std::optional<Fields>& fields) {
  ASSIGN_OR_RETURN(const Response response,
                   Fetch(path, token, fields.has_value() ? client::RecordText(*fields) : ""));
  std::vector<std::string> secrets = {token};
  for (const auto& [name, value] : fields.value_or(Fields())) {
    if (name != "role") secrets.push_back(value);
  }
  absl::StatusOr<Reply> reply = ParseReply(response.status, response.body, secrets);
  if (reply.ok()) return reply;
  return Error(reply.status().code(), reply.status().message());
}

absl::StatusOr<std::string> Transit::ReadSecret() const {
  if (settings_.secret_file.empty()) return settings_.secret;
  const auto text = ReadFile(PosixFileSystem(), settings_.secret_file, KiB(64));
  std::string secret(absl::StripAsciiWhitespace(text.value_or("")));
  if (!secret.empty() && absl::c_all_of(secret, absl::ascii_isprint)) return secret;
  // An agent may be about to write it.
  return Error(absl::StatusCode::kUnavailable,
               absl::StrCat("cannot use the credentials in ", settings_.secret_file, ": ",
                            text.ok() ? "it must have one line of text" : text.status().message()));
}

absl::StatusOr<Transit::Token> Transit::CurrentToken() {
  if (settings_.login == Settings::Login::kToken) {
    ASSIGN_OR_RETURN(const std::string value, ReadSecret());
    const SteadyTime now = RealClock().SteadyNow();
    const absl::MutexLock lock(&mu_);
    if (token_.value != value) token_ = {value, now, now};
    return token_;
  }
  {
    const absl::MutexLock lock(&mu_);
    if (!token_.value.empty()) return token_;
  }
  return LogIn();
}

absl::StatusOr<Transit::Token> Transit::LogIn() {
  ASSIGN_OR_RETURN(const std::string secret, ReadSecret());
  const SteadyTime now = RealClock().SteadyNow();
  {
    const absl::MutexLock lock(&mu_);
    if (refusal_.secret != secret) refusal_ = {};
    if (!refusal_.status.ok() && now < refusal_.retry_at) return refusal_.status;
  }
  const bool approle = settings_.login == Settings::Login::kAppRole;
  const std::string login = absl::StrJoin(
      {settings_.endpoint, settings_.vault_namespace, settings_.auth_mount, settings_.role, secret},
      "\n");
  Fields fields;
  fields[approle ? "role_id" : "role"] = settings_.role;
  fields[approle ? "secret_id" : "jwt"] = secret;
  absl::StatusOr<Reply> sent;
  const auto attempt = [&] {
    sent = Send(absl::StrCat("auth/", settings_.auth_mount, "/login"), "", fields);
    return sent.ok() && sent->status == 400 ? std::optional(sent->error) : std::nullopt;
  };
  const std::optional<std::string> invalid =
      approle && client_ != nullptr ? TryShared(*client_, login, attempt) : attempt();
  if (invalid.has_value()) sent = Reply{.error = *invalid};
  ASSIGN_OR_RETURN(const Reply reply, sent);
  const absl::MutexLock lock(&mu_);
  if (!reply.token.empty()) {
    refusal_ = {};
    token_ = {reply.token, now, RenewalTime(reply, now)};
    return token_;
  }
  refusal_.secret = secret;
  refusal_.pause = std::clamp(2 * refusal_.pause, absl::Seconds(1), kLoginPauseMax);
  if (approle && invalid.has_value()) refusal_.pause = kInvalidSecretPause;
  refusal_.retry_at = now + refusal_.pause;
  refusal_.status = Error(
      absl::StatusCode::kPermissionDenied,
      absl::StrCat("Vault refuses the login (", reply.error, "); check ",
                   approle ? "approle_id, approle_secret" : "kubernetes_role", " and auth_mount"));
  if (approle) refusal_.status.SetPayload(kAppRolePayload, absl::Cord());
  return refusal_.status;
}

bool IsAppRoleRefusal(const absl::Status& status) {
  return status.GetPayload(kAppRolePayload).has_value();
}

absl::Status Transit::KeyProblem(const std::string& key, absl::string_view problem) const {
  return Error(absl::StatusCode::kFailedPrecondition,
               absl::StrCat("the transit key '", absl::CEscape(key), "' ", problem));
}

absl::StatusOr<Reply> Transit::CallEngine(absl::string_view operation, const std::string& key,
                                          const std::optional<Fields>& fields) {
  if (const std::string& problem = settings_.problem; !problem.empty()) {
    return VaultError(absl::StatusCode::kUnavailable, problem);
  }
  if (!IsTransitKeyName(key)) return KeyProblem(key, "has an invalid name");
  return Call(absl::StrCat(settings_.mount, "/", operation, "/", key), fields);
}

absl::StatusOr<std::string> Transit::DecryptWith(const std::string& key, Fields fields,
                                                 const std::string& ciphertext) {
  fields["ciphertext"] = ciphertext;
  ASSIGN_OR_RETURN(Reply reply, CallEngine("decrypt", key, fields));
  std::string plain;
  if (reply.data.contains("plaintext") && absl::Base64Unescape(reply.data["plaintext"], &plain)) {
    return plain;
  }
  return KeyProblem(key, absl::StrCat("does not open the stored key (", reply.error, ")"));
}

absl::Status Transit::CheckKey(const std::string& key) {
  ASSIGN_OR_RETURN(Reply reply, CallEngine("keys", key, std::nullopt));
  if (!reply.ok()) {
    return KeyProblem(key,
                      reply.error.empty()
                          ? "does not exist; create it in Vault, or check key_name and extra_keys"
                          : absl::StrCat("was not found (", reply.error, "); check mount"));
  }
  const std::string& type = reply.data["type"];
  if (absl::EndsWith(type, "-gcm96") || absl::EndsWith(type, "-poly1305")) return absl::OkStatus();
  return KeyProblem(key, "must have the type aes256-gcm96 or chacha20-poly1305");
}

absl::StatusOr<std::string> Transit::Encrypt(const std::string& key, absl::string_view label,
                                             absl::string_view plaintext) {
  RETURN_IF_ERROR(CheckKey(key));
  Fields fields = LabelFields(label);
  fields["plaintext"] = absl::Base64Escape(plaintext);
  // Vault reads the type only to create a missing key, and so refuses to do that.
  fields["type"] = "existing";
  ASSIGN_OR_RETURN(Reply reply, CallEngine("encrypt", key, fields));
  const std::string& ciphertext = reply.data["ciphertext"];
  if (!absl::StartsWith(ciphertext, "vault:") || !absl::c_all_of(ciphertext, absl::ascii_isgraph)) {
    return KeyProblem(key, absl::StrCat("does not encrypt (", reply.error, ")"));
  }
  ASSIGN_OR_RETURN(const std::string opened, Decrypt(key, label, ciphertext));
  if (opened != plaintext) return KeyProblem(key, "does not open its own ciphertext");
  // An old server ignores associated data, and would refuse this ciphertext after its upgrade.
  const absl::Status unbound = DecryptWithContext(key, label, ciphertext).status();
  if (absl::IsFailedPrecondition(unbound)) return ciphertext;
  RETURN_IF_ERROR(unbound);
  return KeyProblem(key, "ignores associated data; upgrade to Vault 1.13 or later");
}

absl::StatusOr<std::string> Transit::Decrypt(const std::string& key, absl::string_view label,
                                             const std::string& ciphertext) {
  return DecryptWith(key, LabelFields(label), ciphertext);
}

absl::StatusOr<std::string> Transit::DecryptWithContext(const std::string& key,
                                                        absl::string_view context,
                                                        const std::string& ciphertext) {
  return DecryptWith(key, {{"context", absl::Base64Escape(context)}}, ciphertext);
}

absl::StatusOr<Reply> ParseReply(int status, const std::string& body,
                                 const std::vector<std::string>& secrets) {
  if (status / 100 == 3) {
    return absl::UnavailableError("the server redirects; set endpoint to the active Vault server");
  }
  auto json = nlohmann::json::parse(body, nullptr, /*allow_exceptions=*/false);
  Reply reply;
  reply.status = status;
  if (!json.is_object() || !(reply.ok() ? json.contains("data") : json.contains("errors"))) {
    return absl::UnavailableError(absl::StrCat(
        "the response (HTTP ", status, ") is not from Vault; check endpoint and its scheme"));
  }
  if (reply.ok()) {
    for (const auto& item : json["data"].items()) {
      if (item.value().is_string()) reply.data[item.key()] = item.value().get<std::string>();
      if (item.value().is_number() && item.value() != 0)
        reply.data[item.key()] = item.value().dump();
    }
    ReadAuth(json["auth"], reply);
    return reply;
  }
  reply.error = ErrorLine(json["errors"], secrets);
  if (status == 400 || (status >= 403 && status <= 405)) return reply;
  return absl::UnavailableError(absl::StrCat("HTTP ", status, " from Vault: ", reply.error));
}

}  // namespace ballast::s3::vault
