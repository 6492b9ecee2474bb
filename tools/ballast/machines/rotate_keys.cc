// SPDX-License-Identifier: Apache-2.0
#include "tools/ballast/machines/rotate_keys.h"

#include <algorithm>
#include <optional>
#include <string>
#include <vector>

#include "absl/algorithm/container.h"
#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/time/time.h"
#include "client/credentials.h"
#include "common/base/status_macros.h"
#include "common/base/steady_time.h"
#include "common/env/clock.h"
#include "common/rpc/process_security.h"
#include "common/rpc/retry_policy.h"
#include "common/security/certificates.h"
#include "common/security/security_directory.h"
#include "common/types/role.h"
#include "protos/admin_rotation.pb.h"
#include "tools/ballast/machines/secure.h"

namespace ballast::client {
namespace {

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

class KeyRotator {
 public:
  KeyRotator(Command& command, const RotateOptions& options)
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
  const RotateOptions& options_;
  api::KeyRotation state_;
  v1::RotationPhase shown_ = v1::ROTATION_PHASE_UNSPECIFIED;
  v1::RotationPhase updated_ = v1::ROTATION_PHASE_UNSPECIFIED;
};

}  // namespace

absl::Status RunKeyRotation(Command& command, const RotateOptions& options) {
  return KeyRotator(command, options).Run();
}

}  // namespace ballast::client
