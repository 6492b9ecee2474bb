// SPDX-License-Identifier: Apache-2.0
#include <filesystem>
#include <memory>
#include <nlohmann/json.hpp>
#include <string>

#include "absl/strings/str_cat.h"
#include "client/admin/secure.h"
#include "client/admin/verbs.h"
#include "client/cli/text_output.h"
#include "common/base/printable.h"
#include "common/base/status_macros.h"
#include "common/env/clock.h"

namespace ballast::client {
namespace {

constexpr absl::Duration kAwaitPause = absl::Milliseconds(100);

struct CredentialsFlags {
  std::string action;
  std::string id;
  std::string role = "client";
  CredentialsOptions issue;
};

absl::Time ExpiryOf(const v1::Principal& principal) {
  return absl::FromUnixMillis(static_cast<int64_t>(principal.expires_unix_ms()));
}

std::string ExpiryText(const v1::Principal& principal) {
  return absl::FormatTime("%Y-%m-%d %H:%M:%S UTC", ExpiryOf(principal), absl::UTCTimeZone());
}

nlohmann::json PrincipalJson(const v1::Principal& principal) {
  return {{"id", principal.id()},
          {"name", principal.name()},
          {"role", principal.role()},
          {"expires_unix_ms", principal.expires_unix_ms()},
          {"revoked", principal.revoked()}};
}

absl::Status RunSecure(Command& command, const SecureOptions& options) {
  RETURN_IF_ERROR(SecureCluster(command, options));
  ASSIGN_OR_RETURN(const auto trust,
                   command.client->controller().Call<v1::GetTrustResponse>(v1::GetTrustRequest()));
  const bool secured = trust.mode() == v1::SECURITY_MODE_ENFORCED;
  std::string text =
      secured ? "the cluster is secured: RPCs from other machines and users need a certificate\n"
                "give each s3gateway --credentials (role node) before its next start\n"
              : "servers use TLS, and plain text is still accepted: give clients credentials with "
                "'ballast credentials', then run 'ballast secure'\n";
  if (!options.out.empty()) {
    absl::StrAppend(&text, "your credentials: export BALLAST_CREDENTIALS=",
                    ShellWord(std::filesystem::absolute(options.out).string()), "\n");
  }
  return PrintEither(command, nlohmann::json{{"secured", secured}}.dump(), text);
}

absl::Status RunCredentialsList(Command& command) {
  ASSIGN_OR_RETURN(const auto cluster, command.client->controller().Call<v1::ListNodesResponse>(
                                           v1::ListNodesRequest()));
  Table table(std::vector(5, Table::Align::kLeft));
  table.Row({"id", "role", "state", "expires", "name"});
  nlohmann::json all = nlohmann::json::array();
  for (const v1::Principal& principal : cluster.principals()) {
    const char* state = ExpiryOf(principal) <= RealClock().WallNow() ? "expired" : "valid";
    if (principal.revoked()) state = "revoked";
    table.Row({principal.id(), principal.role(), state, ExpiryText(principal), principal.name()});
    all.push_back(PrincipalJson(principal));
  }
  return PrintEither(command, nlohmann::json{{"credentials", all}}.dump(), table.ToString());
}

absl::Status RunCredentials(Command& command, const CredentialsFlags& flags) {
  if (flags.action == "list") return RunCredentialsList(command);
  if (flags.action == "revoke") {
    v1::RevokePrincipalRequest request;
    request.set_id(flags.id);
    RETURN_IF_ERROR(
        command.client->controller().Call<v1::RevokePrincipalResponse>(request).status());
    return PrintEither(command, nlohmann::json{{"revoked", flags.id}}.dump(),
                       "revoked; servers refuse these credentials within a few seconds\n");
  }
  ASSIGN_OR_RETURN(const v1::Principal principal, WriteCredentials(command, flags.issue));
  return PrintEither(command, PrincipalJson(principal).dump(),
                     absl::StrCat("directory  ", flags.issue.out, " (ca.pem, cert.pem, key.pem)\n",
                                  "id         ", principal.id(), "\nrole       ", principal.role(),
                                  "\nexpires    ", ExpiryText(principal), "\n"));
}

absl::Status CheckCredentialsFlags(CredentialsFlags& flags, const std::set<std::string>& given) {
  if (flags.action == "list" || flags.action == "revoke") {
    if (flags.id.empty() != (flags.action == "list") || !flags.issue.out.empty()) {
      return Misuse("expected 'credentials list' or 'credentials revoke ID'");
    }
    return absl::OkStatus();
  }
  if (!flags.action.empty()) {
    return Misuse(absl::StrCat("'", flags.action, "' is not an action; expected list or revoke"));
  }
  const std::optional<Role> role = ParseRole(flags.role);
  if (!role.has_value()) return Misuse("--role must be client, node or administrator");
  if (flags.issue.out.empty()) return Misuse("--out is required");
  if (given.contains("--valid") && flags.issue.valid < absl::Seconds(1)) {
    return Misuse("--valid: at least 1s");
  }
  flags.issue.role = *role;
  if (flags.issue.name.empty()) flags.issue.name = flags.role;
  if (!given.contains("--valid") && role != Role::kNode) {
    flags.issue.valid = kUserCredentialsLifetime;
  }
  return absl::OkStatus();
}

}  // namespace

absl::Status AwaitOk(Command& command, absl::Duration limit,
                     absl::FunctionRef<absl::Status()> check) {
  Pacer& pacer = RealPacer();
  const SteadyTime deadline = pacer.Now() + limit;
  while (true) {
    absl::Status status = check();
    const bool transient = absl::IsUnavailable(status) || absl::IsDeadlineExceeded(status);
    if (!transient || pacer.Now() >= deadline || command.cancel.cancelled()) return status;
    pacer.Wait(kAwaitPause, &command.cancel);
  }
}

void AddSecurityVerbs(Verbs& verbs) {
  const auto secure = std::make_shared<SecureOptions>();
  verbs
      .Add("secure", "Convert a running cluster to mutual TLS and roles",
           [secure](Command& command) { return RunSecure(command, *secure); })
      .String(
          "--out", &secure->out,
          "Directory for your administrator credentials; needed except on a controller's machine")
      .Environment("")
      .Bool("--prepare", &secure->prepare,
            "Stop before plain text is refused, so that clients can get credentials first")
      .Environment("")
      .Bool("--force", &secure->force, "Continue although servers are down; they are locked out")
      .Environment("")
      .Duration("--certificate-lifetime", &secure->certificate_lifetime,
                "Lifetime of servers' certificates, which they renew themselves; 0s: unchanged, "
                "initially 3 years")
      .Environment("")
      .Footer("This cannot be undone.\nExample: ballast secure --out admin-credentials");

  const auto flags = std::make_shared<CredentialsFlags>();
  verbs
      .Add(
          "credentials", "Issue, list or revoke certificates for gRPC clients and servers",
          [flags](Command& command) { return RunCredentials(command, *flags); },
          [flags](const std::set<std::string>& given) {
            return CheckCredentialsFlags(*flags, given);
          })
      .Positional("ACTION", &flags->action, "list or revoke (default: issue)", false)
      .Positional("ID", &flags->id, "Credentials to revoke, as shown by 'credentials list'", false)
      .String("--out", &flags->issue.out,
              "Directory for ca.pem, cert.pem and key.pem; existing credentials are renewed")
      .Environment("")
      .String("--role", &flags->role, "client, node or administrator")
      .Environment("")
      .String("--name", &flags->issue.name, "Label shown by 'credentials list' (default: the role)")
      .Environment("")
      .Duration("--valid", &flags->issue.valid,
                "Lifetime (default: one year; for a node, the cluster's certificate lifetime)")
      .Environment("")
      .Footer("Example: ballast credentials --out app-credentials --name backup-job");
}

}  // namespace ballast::client
