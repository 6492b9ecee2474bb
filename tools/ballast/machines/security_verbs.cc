// SPDX-License-Identifier: Apache-2.0
#include <filesystem>
#include <memory>
#include <nlohmann/json.hpp>
#include <string>

#include <optional>
#include <set>
#include <vector>
#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "common/base/printable.h"
#include "common/base/status_macros.h"
#include "common/env/clock.h"
#include "common/types/role.h"
#include "protos/admin_machines.pb.h"
#include "protos/cluster_service.pb.h"
#include "tools/ballast/command.h"
#include "tools/ballast/machines/rotate_keys.h"
#include "tools/ballast/machines/secure.h"
#include "tools/ballast/machines/verbs.h"
#include "tools/ballast/output/text_output.h"
#include "tools/ballast/verbs.h"

namespace ballast::client {
namespace {

struct SecureFlags : SecureOptions {
  bool rotate = false;
  bool step = false;
};

struct CredentialsFlags {
  std::string action;
  std::string id;
  bool force = false;
  std::string role = "client";
  CredentialsOptions issue;
};

absl::Time ExpiryOf(const api::Credential& principal) {
  return absl::FromUnixMillis(static_cast<int64_t>(principal.expires_unix_ms()));
}

std::string ExpiryText(const api::Credential& principal) {
  return absl::FormatTime("%Y-%m-%d %H:%M:%S UTC", ExpiryOf(principal), absl::UTCTimeZone());
}

bool IsSecured(Command& command) {
  const auto trust = command.Call<api::ListCredentialsResponse>(api::ListCredentialsRequest());
  return trust.ok() && trust->mode() == v1::SECURITY_MODE_ENFORCED;
}

absl::Status CheckSecureFlags(const SecureFlags& flags, const std::set<std::string>& given) {
  if (flags.step && !flags.rotate) return Misuse("--step needs --rotate");
  for (const char* flag : {"--out", "--prepare", "--certificate-lifetime"}) {
    if (flags.rotate && given.contains(flag))
      return Misuse(absl::StrCat("--rotate excludes ", flag));
  }
  return absl::OkStatus();
}

absl::Status RunSecure(Command& command, const SecureFlags& options) {
  if (options.rotate)
    return RunKeyRotation(command, {.force = options.force, .step = options.step});
  RETURN_IF_ERROR(SecureCluster(command, options));
  NoteIncompleteDisks(command);
  const bool secured = !options.prepare || IsSecured(command);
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
  ASSIGN_OR_RETURN(const auto cluster,
                   command.Call<api::ListCredentialsResponse>(api::ListCredentialsRequest()));
  Table table(std::vector(5, Table::Align::kLeft));
  table.Row({"id", "role", "state", "expires", "name"});
  for (const api::Credential& principal : cluster.credentials()) {
    const char* state = ExpiryOf(principal) <= RealClock().WallNow() ? "expired" : "valid";
    if (principal.revoked()) state = "revoked";
    table.Row({principal.id(), principal.role(), state, ExpiryText(principal), principal.name()});
  }
  return PrintEither(command, cluster, table.ToString());
}

absl::Status RunCredentials(Command& command, const CredentialsFlags& flags) {
  if (flags.action == "list") return RunCredentialsList(command);
  if (flags.action == "revoke") {
    api::RevokeCredentialsRequest request;
    request.set_id(flags.id);
    request.set_force(flags.force);
    ASSIGN_OR_RETURN(const auto response, command.Call<api::RevokeCredentialsResponse>(request));
    std::string text = "revoked; servers refuse these credentials within a few seconds\n";
    if (flags.force) text += "--force also accepts a mistyped id, so test that they are refused\n";
    return PrintEither(command, response, text);
  }
  ASSIGN_OR_RETURN(const api::Credential principal, IssueCredentialsInto(command, flags.issue));
  return PrintEither(command, principal,
                     absl::StrCat("directory  ", flags.issue.out, " (ca.pem, cert.pem, key.pem)\n",
                                  "id         ", principal.id(), "\nrole       ", principal.role(),
                                  "\nexpires    ", ExpiryText(principal), "\n"));
}

absl::Status CheckCredentialsFlags(CredentialsFlags& flags, const std::set<std::string>& given) {
  if (flags.force && flags.action != "revoke")
    return Misuse("--force needs 'credentials revoke ID'");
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

void AddSecurityVerbs(Verbs& verbs) {
  const auto secure = std::make_shared<SecureFlags>();
  verbs
      .Add(
          "secure",
          "Convert an open cluster of an earlier release to mutual TLS, or rotate the keys",
          [secure](Command& command) { return RunSecure(command, *secure); },
          [secure](const std::set<std::string>& given) { return CheckSecureFlags(*secure, given); })
      .String(
          "--out", &secure->out,
          "Directory for your administrator credentials; needed except on a controller's machine")
      .Environment("")
      .Bool("--prepare", &secure->prepare,
            "Stop before plain text is refused, so that clients can get credentials first")
      .Environment("")
      .Bool("--force", &secure->force,
            "Continue although servers are down; they are locked out. With --rotate: do not wait "
            "for clients to renew their credentials")
      .Environment("")
      .Bool("--rotate", &secure->rotate,
            "Replace the certificate authority and the sealing key, or continue doing so")
      .Environment("")
      .Bool("--step", &secure->step, "With --rotate: stop after the next of its five steps")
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
      .Bool("--force", &flags->force,
            "With revoke: accept an id that is not listed, as after a restore")
      .Environment("")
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
