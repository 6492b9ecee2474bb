// SPDX-License-Identifier: Apache-2.0
#include "gateway/admin/methods/rotation.h"

#include <algorithm>
#include <optional>
#include <string>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "client/admin/findings.h"
#include "client/admin/sealing_key_copies.h"
#include "client/admin/survivor_findings.h"
#include "client/admin/wrapped_nodes.h"
#include "common/base/status_macros.h"
#include "common/types/error.h"
#include "common/types/role.h"
#include "gateway/admin/methods/secure.h"
#include "gateway/s3/crypto/key_ring.h"
#include "gateway/s3/model/key_ring_store.h"
#include "gateway/s3/model/missing_keys.h"
#include "protos/admin_machines.pb.h"
#include "protos/admin_rotation.pb.h"
#include "protos/cluster_service.pb.h"

namespace ballast::admin {
namespace {

constexpr absl::Duration kRotationStatusTimeout = absl::Seconds(2);
constexpr int kWaitingNamedMax = 5;

std::string ProgressOf(v1::RotationPhase phase) {
  const auto step = [phase](const char* text) {
    return absl::StrCat("step ", static_cast<int>(phase), " of 5: ", text);
  };
  switch (phase) {
    case v1::ROTATION_PHASE_PREPARING:
      return step("servers generate new keys");
    case v1::ROTATION_PHASE_TRUSTING:
      return step("servers and clients learn the new authority");
    case v1::ROTATION_PHASE_SWITCHING:
      return step("servers switch to new certificates");
    case v1::ROTATION_PHASE_RETIRING:
      return step("servers refuse the old authority");
    case v1::ROTATION_PHASE_SEALING:
      return step("secrets are encrypted with the new sealing key");
    default:
      return "";
  }
}

std::string RemedyFor(const v1::GetRotationResponse::Waiting& waiting) {
  const v1::Principal& principal = waiting.principal();
  const std::string revoke = absl::StrCat("'ballast credentials revoke ", principal.id(), "'");
  if (principal.role() != RoleName(Role::kNode)) {
    return absl::StrCat("renew these credentials with 'ballast credentials --role ",
                        principal.role(), " --out THEIR_DIRECTORY', run ", revoke,
                        ", or let them lapse with --force");
  }
  if (waiting.leaving()) {
    return absl::StrCat("wait until it is removed, or lock it out now with ", revoke);
  }
  if (waiting.conflict()) {
    return absl::StrCat(
        "two different new keys were reported with its private key, so someone else has a copy; "
        "run ",
        waiting.node().empty()
            ? ""
            : absl::StrCat("'ballast machine remove ", waiting.node(), " --no-wait' and "),
        revoke, ", and add it again after the rotation");
  }
  // The status knows whether a machine is down, and whether its removal would lose data.
  return absl::StrCat("it may only be slow; if this lasts, check its log. ",
                      waiting.node().empty() ? "If it is permanently lost, run " + revoke
                                             : "If it is down, 'ballast status' says what to do");
}

api::KeyRotation KeyRotationOf(const v1::GetRotationResponse& state) {
  api::KeyRotation rotation;
  rotation.set_phase(state.phase());
  rotation.set_progress(ProgressOf(state.phase()));
  for (const v1::GetRotationResponse::Waiting& one : state.waiting()) {
    api::KeyRotation::Waiting& waiting = *rotation.add_waiting();
    waiting.set_id(one.principal().id());
    waiting.set_name(one.node().empty() ? one.principal().name() : one.node());
    waiting.set_role(one.principal().role());
    waiting.set_remedy(RemedyFor(one));
  }
  if (!state.sealing_key_ids().empty()) {
    rotation.set_sealing_key_id(*state.sealing_key_ids().rbegin());
  }
  *rotation.mutable_removed_key_holders() = state.removed_key_holders();
  rotation.set_previous_sealing_key_id(state.previous_sealing_key_id());
  rotation.set_finished_unix_ms(state.finished_unix_ms());
  return rotation;
}

absl::StatusOr<api::KeyRotation> GetKeyRotation(Call& call, const api::GetKeyRotationRequest&) {
  ASSIGN_OR_RETURN(const auto state,
                   call.AskController<v1::GetRotationResponse>(v1::GetRotationRequest()));
  return KeyRotationOf(state);
}

// The old disks had all keys of the ring, so new objects get another one. Returns a warning, or nothing.
absl::StatusOr<std::string> WrapKeyRingAgain(Call& call, const std::string& sealing_key_id) {
  s3::KeyRingStore store(call.client, "");
  ASSIGN_OR_RETURN(const std::optional<s3::crypto::WrappedRing> ring, store.Describe());
  if (!ring.has_value() || ring->master_source != s3::crypto::MasterKey::Source::kSealingKey ||
      ring->master_fingerprint == sealing_key_id) {
    return "";
  }
  const absl::Status status = store.Rotate(/*to_sealing_key=*/true).status();
  if (absl::IsFailedPrecondition(status) && ReasonOf(status) == v1::REASON_UNSPECIFIED) {
    return absl::StrCat("SSE-S3 was left as it is: ", status.message());
  }
  RETURN_IF_ERROR(status);
  return ring->entries.size() < s3::crypto::kRingKeysMax
             ? ""
             : "the key ring of SSE-S3 is full, so new objects use a key that the old disks had";
}

absl::StatusOr<api::KeyRotation> RotateKeys(Call& call, const api::RotateKeysRequest& wanted) {
  ASSIGN_OR_RETURN(const api::KeyRotation before, GetKeyRotation(call, {}));
  if (before.phase() != wanted.from_phase()) return before;
  const v1::GetClusterResponse& cluster = call.client.cluster();
  if (cluster.security_mode() < v1::SECURITY_MODE_ENFORCED && !cluster.accepts_anyone()) {
    RETURN_IF_ERROR(
        SecureCluster(call, api::SecureRequest()));  // one machine, which nobody else reaches
  }
  std::string warning;
  if (before.phase() == v1::ROTATION_PHASE_SEALING) {
    // A controller that has not reported may still give out the old key as the current one.
    if (!before.waiting().empty()) return before;
    RETURN_IF_ERROR(SealSecrets(call));
    ASSIGN_OR_RETURN(warning, WrapKeyRingAgain(call, before.sealing_key_id()));
    RETURN_IF_ERROR(SealSecrets(call));  // for writes that were in flight when the key changed
  }
  v1::AdvanceRotationRequest request;
  request.set_from_phase(wanted.from_phase());
  request.set_force(wanted.force());
  RETURN_IF_ERROR(call.AskController<v1::AdvanceRotationResponse>(request).status());
  ASSIGN_OR_RETURN(api::KeyRotation after, GetKeyRotation(call, {}));
  if (!warning.empty()) after.add_warnings(warning);
  if (after.phase() != v1::ROTATION_PHASE_UNSPECIFIED) return after;
  if (const auto status = call.client.Status(&call.cancel); status.ok()) {
    for (const std::string& line : client::DescribeIncompleteDisks(*status))
      after.add_warnings(line);
  }
  return after;
}

}  // namespace

void AddStatusWarning(const v1::Finding& finding, api::GetStatusResponse& status) {
  status.mutable_redundancy()->add_warnings(client::FindingLine(finding));
  *status.add_findings() = finding;
  std::stable_sort(
      status.mutable_findings()->begin(), status.mutable_findings()->end(),
      [](const v1::Finding& a, const v1::Finding& b) { return a.severity() > b.severity(); });
}

void AddRotationStatus(Call& call, api::GetStatusResponse& status) {
  const auto state = call.client.controller().Call<v1::GetRotationResponse>(
      v1::GetRotationRequest(), kRotationStatusTimeout);
  if (!state.ok() || state->phase() == v1::ROTATION_PHASE_UNSPECIFIED) return;
  const api::KeyRotation rotation = KeyRotationOf(*state);
  std::string text =
      absl::StrCat("the cluster's keys are being rotated (", rotation.progress(), ")");
  for (int i = 0; i < std::min(rotation.waiting_size(), kWaitingNamedMax); ++i) {
    absl::StrAppend(&text, i == 0 ? ", waiting for " : ", ", rotation.waiting(i).name());
  }
  if (rotation.waiting_size() > kWaitingNamedMax) {
    absl::StrAppend(&text, " and ", rotation.waiting_size() - kWaitingNamedMax, " more");
  }
  const v1::Finding finding = client::MakeFinding(
      v1::Finding::CODE_KEY_ROTATION, v1::Finding::SEVERITY_WARNING, {}, text,
      {"if the command is no longer running, continue with", "ballast secure --rotate"});
  AddStatusWarning(finding, status);
}

void AddSealingKeyStatus(Call& call, api::GetStatusResponse& status) {
  if (const auto finding = s3::FindMissingSealingKeys(call.client, &call.cancel)) {
    AddStatusWarning(*finding, status);
  }
  if (const auto finding = s3::FindMasterKeyOnDisks(call.client, &call.cancel)) {
    AddStatusWarning(*finding, status);
  }
  if (const auto finding = client::FindUnwrappedSealingKey(call.client, &call.cancel)) {
    AddStatusWarning(*finding, status);
  }
  if (const auto advice = client::FindUncopiedSealingKey(call.client, &call.cancel)) {
    *status.add_findings() = *advice;  // notices come last
  }
}

void AddRotationMethods(Handlers& handlers) {
  handlers.Add(GetKeyRotation);
  handlers.Add(RotateKeys);
}

}  // namespace ballast::admin
