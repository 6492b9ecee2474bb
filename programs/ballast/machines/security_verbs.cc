// SPDX-License-Identifier: Apache-2.0
#include <algorithm>
#include <cerrno>
#include <cstring>
#include <filesystem>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "absl/algorithm/container.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/time/time.h"
#include "admin/message_json.h"
#include "admin/views.h"
#include "catalog/keys/vault/vault_wrapping.h"
#include "catalog/records/sealing_keys.h"
#include "client/credentials.h"
#include "client/health/store_findings.h"
#include "common/base/byte_units.h"
#include "common/base/printable.h"
#include "common/base/status_macros.h"
#include "common/base/steady_time.h"
#include "common/env/clock.h"
#include "common/env/files/device_id.h"
#include "common/env/files/file_system.h"
#include "common/rpc/retry_policy.h"
#include "common/rpc/trust/process_security.h"
#include "common/security/certificates.h"
#include "common/security/crypto.h"
#include "common/security/security_directory.h"
#include "common/types/cluster/role.h"
#include "programs/ballast/machines/verbs.h"
#include "programs/ballast/output/text_output.h"
#include "protos/admin_machines.pb.h"
#include "protos/admin_rotation.pb.h"
#include "protos/cluster_service.pb.h"
#include "protos/shardctl_service.pb.h"

namespace ballast::client {
namespace {

// The default for clients and administrators, whose certificates are not renewed automatically.
inline constexpr absl::Duration kUserCredentialsLifetime = absl::Hours(24 * 365);

struct SecureOptions {
  bool prepare = false;  // stop while plain text is still accepted
  bool rotate = false;
  bool step = false;  // stop a rotation when the servers have completed one more phase
  // Go on without servers that do not respond. In a rotation: do not wait for the credentials of
  // clients and administrators.
  bool force = false;
  std::string out;                      // directory for the operator's credentials; may be empty
  absl::Duration certificate_lifetime;  // zero: unchanged
};

struct CredentialsOptions {
  std::string out;
  Role role = Role::kClient;
  std::string name;
  absl::Duration valid;  // zero: the cluster's certificate lifetime
};

absl::Status CallSecure(Command& command, const SecureOptions& options,
                        api::SecureRequest::Stop stop) {
  api::SecureRequest request;
  request.set_stop(stop);
  request.set_force(options.force);
  request.set_certificate_lifetime_ms(absl::ToInt64Milliseconds(options.certificate_lifetime));
  return command.Call<api::SecureResponse>(request).status();
}

// An access key works before and after, and so does the user of a controller's machine.
bool WouldLockOut(const Command& command) {
  if (command.client == nullptr || GetProcessSecurity().dials_tls) return false;
  const v1::GetClusterResponse& cluster = command.client->cluster();
  return cluster.security_mode() < v1::SECURITY_MODE_ENFORCED &&
         absl::IsPermissionDenied(
             FetchLocalCredentials(command.options.cluster, cluster.cluster_id()).status());
}

// It stays the same when the authority is replaced.
std::string AuthorityName(const std::string& authority) {
  const auto all = security::ReadAuthorities(authority);
  return all.ok() ? all->front().name : "";
}

// Writes credentials to `options.out`. If it holds a key already, that key's certificate is renewed.
absl::StatusOr<api::Credential> IssueCredentialsInto(Command& command,
                                                     const CredentialsOptions& options) {
  ASSIGN_OR_RETURN(auto trust,
                   command.Call<api::ListCredentialsResponse>(api::ListCredentialsRequest()));
  ASSIGN_OR_RETURN(const auto store,
                   security::SecurityStore::Open(PosixFileSystem(), {options.out}));
  if (store->Get().has_certificate() &&
      AuthorityName(trust.authority()) != AuthorityName(store->Get().credentials.authority)) {
    return absl::FailedPreconditionError(
        absl::StrCat(options.out, " holds the credentials of another cluster"));
  }
  const auto earlier = security::ReadCertificate(store->Get().credentials.certificate);
  // The cluster does not know the key of credentials that it does not list.
  if (earlier.ok() && absl::c_linear_search(trust.revoked(), earlier->holder.id)) {
    return absl::FailedPreconditionError("the existing key was revoked; use a new directory");
  }
  api::IssueCredentialsRequest request;
  ASSIGN_OR_RETURN(*request.mutable_public_key(), store->EnsureKey());
  request.set_role(RoleName(options.role));
  request.set_name(options.name);
  request.set_valid_ms(absl::ToInt64Milliseconds(options.valid));
  ASSIGN_OR_RETURN(const auto issued, command.Call<api::IssueCredentialsResponse>(request));
  if (trust.mode() == v1::SECURITY_MODE_OPEN) {  // the call has secured the store
    ASSIGN_OR_RETURN(trust,
                     command.Call<api::ListCredentialsResponse>(api::ListCredentialsRequest()));
  }
  RETURN_IF_ERROR(store->Update([&](security::StoredSecurity& stored) {
    stored.credentials.authority = issued.authority();
    stored.credentials.certificate = issued.certificate();
    if (options.role != Role::kNode) return;
    // A server enforces these from its first moment.
    stored.cluster_id = trust.cluster_id();
    stored.mode = trust.mode();
    stored.revoked.insert(trust.revoked().begin(), trust.revoked().end());
  }));
  if (earlier.ok() && earlier->holder.id != issued.credential().id() &&
      earlier->expires > RealClock().WallNow()) {
    Note(
        absl::StrCat("the cluster did not list these credentials, so they have a new id; copies "
                     "of the earlier certificate work until you run 'ballast credentials revoke "
                     "--force ",
                     earlier->holder.id, "'"));
  }
  return issued.credential();
}

// Takes the cluster through the security modes while it serves. It can be interrupted and repeated.
absl::Status SecureCluster(Command& command, const SecureOptions& options) {
  if (!options.out.empty()) {
    RETURN_IF_ERROR(CallSecure(command, options, api::SecureRequest::STOP_ENROLLED));
    RETURN_IF_ERROR(IssueCredentialsInto(command, {.out = options.out,
                                                   .role = Role::kAdministrator,
                                                   .name = "ballast secure",
                                                   .valid = kUserCredentialsLifetime})
                        .status());
    if (command.client != nullptr) RETURN_IF_ERROR(UseCredentialsDirectory(options.out));
  } else if (WouldLockOut(command)) {
    return absl::FailedPreconditionError(
        "you would lock yourself out: specify --out DIR for your administrator credentials");
  }
  return CallSecure(
      command, options,
      options.prepare ? api::SecureRequest::STOP_PREPARED : api::SecureRequest::STOP_UNSPECIFIED);
}

// Names the disks that do not have the current keys, if the cluster responds.
void NoteIncompleteDisks(Command& command) {
  const auto get_status = [&command]() -> absl::StatusOr<ClusterStatus> {
    if (command.client != nullptr) return command.client->Status(&command.cancel);
    ASSIGN_OR_RETURN(const auto response,
                     command.Call<api::GetStatusResponse>(api::GetStatusRequest()));
    return admin::StatusOf(response);
  };
  if (const auto status = get_status(); status.ok()) {
    for (const std::string& line : DescribeIncompleteDisks(*status)) Note(line);
  }
}

constexpr absl::Duration kRotationPollInterval = absl::Milliseconds(200);
// Servers that run have reported by then.
constexpr absl::Duration kWaitingNoteDelay = absl::Seconds(5);

std::string FinishedText(const api::KeyRotation& rotation) {
  const auto file = [](const std::string& id) {
    return absl::StrCat("security/", security::SealingKeyFileName(id), " on each disk");
  };
  std::string text = absl::StrCat(
      "the certificate authority, the servers' keys and the sealing key are replaced\n"
      "copy the new sealing key to a safe place with 'ballast sealing-key export FILE': ",
      file(rotation.sealing_key_id()),
      "\nkeep a copy of the old one as long as you keep earlier backups: ",
      file(rotation.previous_sealing_key_id()),
      "\nan old disk still reveals the secrets that it held: replace those of access keys, "
      "webhooks, destinations and OpenID providers, the credentials for Vault, LDAP and brokers, "
      "and any --cluster-secret\n"
      "check 'ballast credentials list' and 'ballast key list' for entries that you do not know\n"
      "renew clients' credentials once more, so that they stop trusting the old authority\n");
  if (!rotation.removed_key_holders().empty()) {
    absl::StrAppend(&text,
                    "ROTATE AGAIN: the new keys may be on the disks of servers that were locked "
                    "out meanwhile: ",
                    absl::StrJoin(rotation.removed_key_holders(), ", "), "\n");
  }
  return text;
}

// `ballast secure --rotate`: begins a rotation or continues the one in progress, and prints the result. If
// the command uses a credentials directory, it renews that too.
class KeyRotator {
 public:
  KeyRotator(Command& command, const SecureOptions& options)
      : command_(command), options_(options) {}

  absl::Status Run() {
    RETURN_IF_ERROR(Refresh());
    const v1::RotationPhase first = state_.phase();
    const uint64_t finished_before_ms = state_.finished_unix_ms();
    if (first == v1::ROTATION_PHASE_UNSPECIFIED) RETURN_IF_ERROR(Advance());
    while (state_.phase() != v1::ROTATION_PHASE_UNSPECIFIED) {
      const bool stops = options_.step && state_.phase() != first;
      RETURN_IF_ERROR(AwaitPhase(/*clients=*/!options_.force && !stops));
      if (state_.phase() == v1::ROTATION_PHASE_UNSPECIFIED) break;  // by another command
      if (stops) {
        return PrintEither(command_, state_,
                           absl::StrCat("stopped after ", state_.progress(),
                                        "\n'ballast secure --rotate' continues\n"));
      }
      // A new leader has yet to receive the reports, so this may change nothing.
      RETURN_IF_ERROR(Advance());
    }
    if (state_.finished_unix_ms() == finished_before_ms) {
      return absl::AbortedError(
          "the rotation was undone, for example by a restore; run this again");
    }
    return PrintEither(command_, state_, FinishedText(state_));
  }

 private:
  absl::Status Refresh() {
    ASSIGN_OR_RETURN(state_, command_.Call<api::KeyRotation>(api::GetKeyRotationRequest()));
    return absl::OkStatus();
  }

  absl::Status Advance() {
    api::RotateKeysRequest request;
    request.set_from_phase(state_.phase());
    request.set_force(options_.force);
    ASSIGN_OR_RETURN(state_, command_.Call<api::KeyRotation>(request));
    return absl::OkStatus();
  }

  // One line for each.
  std::vector<std::string> Waiting(bool clients) const {
    std::vector<std::string> lines;
    for (const api::KeyRotation::Waiting& one : state_.waiting()) {
      if (clients || one.role() == RoleName(Role::kNode)) {
        lines.push_back(
            absl::StrCat("waiting for ", one.name(), " (", one.role(), "): ", one.remedy()));
      }
    }
    return lines;
  }

  // Until the phase can end, with this process's credentials ready for the next one.
  absl::Status AwaitPhase(bool clients) {
    const SteadyTime begin = RealClock().SteadyNow();
    std::vector<std::string> noted;
    while (state_.phase() != v1::ROTATION_PHASE_UNSPECIFIED) {
      if (shown_ != state_.phase() && !command_.options.quiet) Note(state_.progress());
      shown_ = state_.phase();
      const bool servers_done = Waiting(/*clients=*/false).empty();
      if (servers_done) RETURN_IF_ERROR(UpdateOwnCredentials());
      const std::vector<std::string> waiting = Waiting(clients);
      if (waiting.empty()) break;
      const absl::Duration waited = RealClock().SteadyNow() - begin;
      const bool expired = waited >= command_.options.timeout;
      const bool lasts = servers_done || waited >= kWaitingNoteDelay;
      if (waiting != noted && (expired || (lasts && !command_.options.quiet))) {
        absl::c_for_each(noted = waiting, Note);
        if (!servers_done) NoteIncompleteDisks(command_);
      }
      if (expired) {
        return absl::UnavailableError(
            "the rotation is not finished; 'ballast secure --rotate' continues it");
      }
      if (command_.cancel.WaitFor(kRotationPollInterval)) {
        return absl::CancelledError(
            "interrupted; 'ballast secure --rotate' continues the rotation");
      }
      if (const absl::Status status = Refresh(); !IsRetryable(status)) RETURN_IF_ERROR(status);
    }
    return absl::OkStatus();
  }

  // Once in each phase, when all servers have completed it.
  absl::Status UpdateOwnCredentials() {
    const std::optional<security::Credentials> own = GetProcessSecurity().credentials;
    if (command_.client == nullptr || !own.has_value() || updated_ == state_.phase()) {
      return absl::OkStatus();
    }
    updated_ = state_.phase();
    const std::string& directory = command_.options.credentials;
    if (directory.empty()) {
      return UseLocalCredentials(command_.options.cluster, command_.client->cluster().cluster_id());
    }
    // The first renewal adds the new authority, and the second removes the old one.
    if (updated_ != v1::ROTATION_PHASE_TRUSTING && updated_ != v1::ROTATION_PHASE_SEALING) {
      return absl::OkStatus();
    }
    ASSIGN_OR_RETURN(const security::CertificateInfo info,
                     security::ReadCertificate(own->certificate));
    const absl::Duration valid = std::max(info.expires - RealClock().WallNow(), absl::Hours(1));
    RETURN_IF_ERROR(
        IssueCredentialsInto(
            command_, {.out = directory, .role = info.holder.role, .name = "", .valid = valid})
            .status());
    RETURN_IF_ERROR(UseCredentialsDirectory(directory));
    return Refresh();
  }

  Command& command_;
  const SecureOptions& options_;
  api::KeyRotation state_;
  v1::RotationPhase shown_ = v1::ROTATION_PHASE_UNSPECIFIED;
  v1::RotationPhase updated_ = v1::ROTATION_PHASE_UNSPECIFIED;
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

bool IsSecured(Command& command) {
  const auto trust = command.Call<api::ListCredentialsResponse>(api::ListCredentialsRequest());
  return trust.ok() && trust->mode() == v1::SECURITY_MODE_ENFORCED;
}

absl::Status CheckSecureFlags(const SecureOptions& flags, const Given& given) {
  if (flags.step && !flags.rotate) return Misuse("--step needs --rotate");
  for (const char* flag : {"--out", "--prepare", "--certificate-lifetime"}) {
    if (flags.rotate && given.contains(flag))
      return Misuse(absl::StrCat("--rotate excludes ", flag));
  }
  return absl::OkStatus();
}

absl::Status RunSecure(Command& command, const SecureOptions& options) {
  if (options.rotate) return KeyRotator(command, options).Run();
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
  return PrintEither(command, admin::JsonText({{"secured", secured}}), text);
}

absl::Status RunCredentialsList(Command& command) {
  ASSIGN_OR_RETURN(const auto cluster,
                   command.Call<api::ListCredentialsResponse>(api::ListCredentialsRequest()));
  auto table = Table::Of({"id", "role", "state", "expires", "name"});
  for (const api::Credential& principal : cluster.credentials()) {
    const char* state = ExpiryOf(principal) <= RealClock().WallNow() ? "expired" : "valid";
    if (principal.revoked()) state = "revoked";
    table.Row({principal.id(), principal.role(), state, TimeText(principal.expires_unix_ms()),
               principal.name()});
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
                                  "\nexpires    ", TimeText(principal.expires_unix_ms()), "\n"));
}

absl::Status CheckCredentialsFlags(CredentialsFlags& flags, const Given& given) {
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

// False for a file on a device of the store. It is written, because it is often moved elsewhere next.
absl::StatusOr<bool> IsOnOtherStorage(Command& command, const std::string& path) {
  ASSIGN_OR_RETURN(const ClusterStatus status, command.client->Status(&command.cancel));
  const uint64_t device = DeviceIdOfDirectory(PosixFileSystem(), ParentPath(path));
  std::error_code error;
  const std::string resolved =
      std::filesystem::weakly_canonical(std::filesystem::absolute(path, error), error).string();
  std::string neighbor;
  for (const MemberStatus& member : status.members) {
    if (!member.status.ok()) continue;
    for (const v1::NodeStorageStatus::Disk& disk : member.status->node_storage().disks()) {
      if (device == 0 || disk.device_id() != device) continue;
      neighbor = disk.path();
      if (absl::StartsWith(resolved, neighbor + "/")) {
        return absl::FailedPreconditionError(
            absl::StrCat(path, " is on the store's disk ", neighbor, "; choose other storage"));
      }
    }
  }
  if (neighbor.empty()) return true;
  Note(absl::StrCat(path, " is on the same device as ", neighbor,
                    "; move it to other storage. 'ballast status' advises a copy until you export "
                    "to other storage, or to -"));
  return false;
}

// A copy that another program wrote may still be only in the page cache. A file system that is
// never written, such as ISO 9660, refuses the sync with EINVAL. EROFS means an aborted journal.
absl::Status SyncExistingCopy(FileSystem& fs, const std::string& path) {
  ASSIGN_OR_RETURN(const std::unique_ptr<File> file, fs.Open(path, OpenMode::kRead));
  const absl::Status synced = file->Sync();
  if (!synced.ok() && !absl::IsUnimplemented(synced)) return synced;
  return fs.SyncDir(ParentPath(path));
}

// A file that exists may be the only copy of an earlier key.
absl::Status WriteSealingKeyFile(FileSystem& fs, const std::string& path, const std::string& text) {
  const auto file = fs.Open(path, OpenMode::kCreateExclusive);
  if (absl::IsAlreadyExists(file.status())) {
    std::error_code error;
    const std::string found = std::filesystem::is_regular_file(path, error)
                                  ? ReadFile(fs, path, KiB(64)).value_or("")
                                  : "";
    ASSIGN_OR_RETURN(const std::string key, keys::OpenSealingKey(path, found));
    if (security::EncodeSealingKey(key) == text) return SyncExistingCopy(fs, path);
    return absl::FailedPreconditionError(
        path + " exists and does not hold the current sealing key; choose another name");
  }
  RETURN_IF_ERROR(file.status());
  absl::Status status = (*file)->WriteAt(0, text);
  if (status.ok()) status = (*file)->Sync();
  if (status.ok()) return fs.SyncDir(ParentPath(path));
  fs.Remove(path).IgnoreError();
  return status;
}

absl::Status RunSealingKeyExport(Command& command, std::string path) {
  if (command.client == nullptr) {
    return absl::FailedPreconditionError(
        "an S3 endpoint does not reveal the sealing key; run this on a machine of the store, or "
        "with --cluster and an administrator's --credentials");
  }
  ASSIGN_OR_RETURN(const SealingKeys::Keys keys, SealingKeys(*command.client).Fetch());
  if (keys.current.empty()) {
    return absl::FailedPreconditionError(
        "the cluster has no sealing key; 'ballast secure' creates one");
  }
  const std::string id = security::SealingKeyId(keys.current);
  const std::string text = security::EncodeSealingKey(keys.current);
  if (path == "-") {
    RETURN_IF_ERROR(PrintBytes(text));
    return RecordSealingKeyCopy(*command.client, id);
  }
  FileSystem& fs = PosixFileSystem();
  if (path.ends_with("/") || fs.List(path).ok())
    path = JoinPath(path, security::SealingKeyFileName(id));
  ASSIGN_OR_RETURN(const bool elsewhere, IsOnOtherStorage(command, path));
  RETURN_IF_ERROR(WriteSealingKeyFile(fs, path, text));
  if (elsewhere) RETURN_IF_ERROR(RecordSealingKeyCopy(*command.client, id));
  return PrintEither(
      command, admin::JsonText({{"path", path}, {"sealing_key_id", id}}),
      absl::StrCat("the sealing key ", id, " is in ", path, "; keep it apart from the backups\n"));
}

void AddSealingKeyVerbs(Verbs& verbs) {
  const auto path = std::make_shared<std::string>();
  verbs.Add("sealing-key", "Copy the key that encrypts the store's secrets");
  verbs
      .Add("sealing-key export", "Write the sealing key to a file, or verify an existing copy",
           path, RunSealingKeyExport,
           [path](const Given&) {
             return path->empty() ? Misuse("FILE is empty") : absl::OkStatus();
           })
      .Positional("FILE", path.get(), "A file, a directory, or - for standard output")
      .Footer("Example: ballast sealing-key export /mnt/usb");
}

}  // namespace

void AddSecurityVerbs(Verbs& verbs) {
  const auto secure = std::make_shared<SecureOptions>();
  verbs
      .Add("secure", "Rotate the store's keys, or turn on mutual TLS in an open cluster", secure,
           RunSecure, CheckSecureFlags)
      .NoEnvironment()
      .String(
          "--out", &secure->out,
          "Directory for your administrator credentials; needed except on a controller's machine")
      .Bool("--prepare", &secure->prepare,
            "Stop before plain text is refused, so that clients can get credentials first")
      .Bool("--force", &secure->force,
            "Continue although servers are down; they are locked out. With --rotate: do not wait "
            "for clients to renew their credentials")
      .Bool("--rotate", &secure->rotate,
            "Replace the certificate authority and the sealing key, or continue doing so")
      .Bool("--step", &secure->step, "With --rotate: stop after the next of its five steps")
      .Duration("--certificate-lifetime", &secure->certificate_lifetime,
                "Lifetime of servers' certificates, which they renew themselves; 0s: unchanged, "
                "initially 3 years")
      .Footer("This cannot be undone.\nExample: ballast secure --out admin-credentials");

  const auto flags = std::make_shared<CredentialsFlags>();
  verbs
      .Add("credentials", "Issue, list or revoke certificates for gRPC clients and servers", flags,
           RunCredentials, CheckCredentialsFlags)
      .Positional("ACTION", &flags->action, "list or revoke (default: issue)", false)
      .Positional("ID", &flags->id, "Credentials to revoke, as shown by 'credentials list'", false)
      .NoEnvironment()
      .Bool("--force", &flags->force,
            "With revoke: accept an id that is not listed, as after a restore")
      .String("--out", &flags->issue.out,
              "Directory for ca.pem, cert.pem and key.pem; existing credentials are renewed")
      .String("--role", &flags->role, "client, node or administrator")
      .String("--name", &flags->issue.name, "Label shown by 'credentials list' (default: the role)")
      .Duration("--valid", &flags->issue.valid,
                "Lifetime (default: one year; for a node, the cluster's certificate lifetime)")
      .Footer("Example: ballast credentials --out app-credentials --name backup-job");
  AddSealingKeyVerbs(verbs);
}

}  // namespace ballast::client
