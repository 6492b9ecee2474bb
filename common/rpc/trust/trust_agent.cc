// SPDX-License-Identifier: Apache-2.0
#include "common/rpc/trust/trust_agent.h"
#include "common/types/error_texts.h"

#include <algorithm>
#include <set>
#include <utility>

#include "absl/algorithm/container.h"
#include "absl/strings/str_cat.h"
#include "common/base/log.h"
#include "common/base/status_macros.h"
#include "common/env/clock.h"
#include "common/env/files/private_files.h"
#include "common/rpc/peers/controller_route.h"
#include "common/rpc/peers/dialing.h"
#include "common/rpc/peers/shardctl_client.h"
#include "common/rpc/retry_policy.h"
#include "common/rpc/server/own_address.h"
#include "common/rpc/trust/process_security.h"
#include "common/rpc/unary_call.h"
#include "common/security/certificates.h"
#include "common/security/crypto.h"
#include "common/types/cluster/nodes.h"
#include "common/types/cluster/shard_config.h"

namespace ballast {
namespace {

using security::StoredSecurity;

constexpr absl::Duration kTrustPollInterval = absl::Seconds(1);
constexpr absl::Duration kTrustCallTimeout = absl::Seconds(3);
constexpr absl::Duration kRenewalAgeMax = absl::Hours(24 * 30);
constexpr absl::Duration kEarlyRenewalInterval = absl::Minutes(10);
// An open cluster has a sealing key only if it grew out of a single-machine store.
constexpr uint64_t kPollsPerOpenKeySearch = 10;
constexpr char kNoCredentialsText[] =
    "the cluster admits this server only with a certificate; run 'ballast credentials --role node "
    "--out DIR' on a shard controller's machine, and start it with --credentials DIR. The first "
    "controllers use the directories that 'shardctl format' wrote for them";

bool IsRefusal(const absl::Status& status) {
  return absl::IsUnauthenticated(status) || absl::IsPermissionDenied(status);
}

absl::Status StoreCertificates(security::SecurityStore& store, const std::string& cluster_id,
                               const v1::Certificates& certificates) {
  absl::Status adopted;
  const auto change = [&](StoredSecurity& stored) {
    adopted = security::AdoptCertificates(certificates, stored);
    if (adopted.ok()) stored.cluster_id = cluster_id;
  };
  // A process without its first certificate on disk could not restart; a renewal is worth using anyway.
  RETURN_IF_ERROR(store.Get().has_certificate() ? store.UpdateAnyway(change)
                                                : store.Update(change));
  return adopted;
}

std::set<uint64_t> AuthorityIdsOf(const security::Credentials& credentials) {
  std::set<uint64_t> ids;
  if (const auto authorities = security::ReadAuthorities(credentials.authority); authorities.ok()) {
    for (const security::Authority& authority : *authorities) ids.insert(authority.id);
  }
  return ids;
}

}  // namespace

TrustAgent::TrustAgent(FileSystem& fs, std::unique_ptr<security::SecurityStore> store)
    : fs_(fs), store_(std::move(store)) {}

TrustAgent::~TrustAgent() { Stop(); }

absl::StatusOr<std::unique_ptr<TrustAgent>> TrustAgent::Open(FileSystem& fs,
                                                             std::vector<std::string> directories) {
  ASSIGN_OR_RETURN(auto store, security::SecurityStore::Open(fs, std::move(directories)));
  const StoredSecurity stored = store->Get();
  if (stored.locked_out) return absl::InvalidArgumentError(kLockedOutText);
  if (stored.has_certificate()) {
    // Not fatal: it is renewed, or the clock may be about to be corrected.
    const absl::Status current =
        security::CheckCurrent(stored.credentials.certificate, RealClock().WallNow());
    if (!current.ok()) LogError("trust.certificate_unusable", {{"error", current.message()}});
  }
  RememberControllers(stored.cluster_id, stored.controllers);
  auto agent = std::unique_ptr<TrustAgent>(new TrustAgent(fs, std::move(store)));
  agent->Apply();
  return agent;
}

absl::StatusOr<std::unique_ptr<TrustAgent>> TrustAgent::OpenForServer(
    FileSystem& fs, const std::string& folder, const std::string& credentials) {
  std::vector<std::string> directories;
  if (!credentials.empty()) {
    RETURN_IF_ERROR(security::ReadCredentials(fs, credentials).status());
    directories = {credentials};
  } else if (!folder.empty()) {
    // On a disk of ballastd, the services share one directory.
    const std::string shared =
        JoinPath(folder, absl::StrCat("../", security::kSecurityDirectoryName));
    if (fs.Exists(JoinPath(folder, "../mirror")).value_or(false) &&
        fs.Exists(shared).value_or(false)) {
      directories = {shared};
    } else if (fs.List(folder).ok()) {  // otherwise the server reports what is wrong with it
      directories = {JoinPath(folder, security::kSecurityDirectoryName)};
    }
  }
  ASSIGN_OR_RETURN(auto agent, Open(fs, std::move(directories)));
  agent->folder_ = folder;
  if (!folder.empty() && !IsMarkedClosed(fs, folder)) agent->StayOpen();
  return agent;
}

void TrustAgent::StayOpen() {
  open_ = true;
  Apply();
}

// The marker keeps the server closed if it is started without its credentials.
void TrustAgent::Close() {
  if (open_.exchange(false) && !folder_.empty()) MarkClosed(fs_, folder_).IgnoreError();
}

// A new server of an open cluster must be reached by those on other machines, which have no certificates.
void TrustAgent::FollowOpenCluster() {
  if (open_ || absl::c_all_of(cluster_.controllers, IsLoopbackAddress)) return;
  const auto cluster = controller_->GetCluster();
  if (!cluster.ok() || !cluster->accepts_anyone()) return;
  open_ = true;
  if (!folder_.empty()) fs_.Remove(JoinPath(folder_, kClosedMarker)).IgnoreError();
}

void TrustAgent::Apply() {
  const StoredSecurity stored = store_->Get();
  ProcessSecurity security;
  if (stored.has_certificate()) security.credentials = stored.credentials;
  security.dials_tls = stored.has_certificate() && stored.mode >= v1::SECURITY_MODE_ENCRYPTING;
  security.accepts_anyone = open_ && stored.mode < v1::SECURITY_MODE_ENFORCED;
  security.revoked = stored.revoked;
  if (stored.has_certificate()) security::AcceptExpiredNodesExcept(stored.revoked);
  const ProcessSecurity before = GetProcessSecurity();
  if (stored.has_certificate()) {
    const bool known = security.credentials == before.credentials && !before.authority_ids.empty();
    security.authority_ids = known ? before.authority_ids : AuthorityIdsOf(stored.credentials);
  }
  if (security != before) SetProcessSecurity(std::move(security));
}

void TrustAgent::Start(Cluster cluster) {
  cluster_ = std::move(cluster);
  controller_ =
      std::make_unique<ShardctlClient>(ShardctlClientOptions{.addresses = cluster_.controllers,
                                                             .cluster_id = cluster_.id,
                                                             .total_timeout = kTrustCallTimeout});
  channels_ = std::make_unique<ChannelPool>();
  job_.Start({.name = "trust",
              .interval = kTrustPollInterval,
              .remedy = "correct the cause before the certificate of the process expires"},
             [this] { return PollAndReport(); });
}

void TrustAgent::Stop() {
  if (controller_ != nullptr) controller_->Shutdown();
  job_.Stop();
}

void TrustAgent::Wake() { job_.Wake(); }

JobResult TrustAgent::PollAndReport() {
  if (store_->Get().locked_out) return absl::InvalidArgumentError(kLockedOutText);
  const absl::Status status = Poll();
  Apply();
  // Others report unreachable controllers, and those that still wait for their peers.
  if (IsRetryable(status) || absl::IsUnimplemented(status) || store_->Get().locked_out) {
    return status;
  }
  const std::string error(status.message());
  if (std::exchange(reported_, error) != error && !status.ok()) {
    LogWarning("trust.not_updated", {{"error", error}});
  }
  return status;
}

absl::Status TrustAgent::Poll() {
  v1::GetTrustRequest request;
  request.set_known_version(version_);
  if (!rotation_.rotation_id().empty()) *request.mutable_rotation() = rotation_;
  if (const StoredSecurity stored = store_->Get();
      cluster_.hosts_controller && !stored.has_certificate()) {
    request.set_controller_node_id(cluster_.controller_node_id);
    for (const std::string& key : stored.named_sealing_keys) {
      if (store_->CheckRequiredCopies().ok())
        request.add_stored_sealing_key_ids(security::SealingKeyId(key));
    }
  }
  const auto trust = controller_->Call<v1::GetTrustResponse>(request);
  if (IsRefusal(trust.status())) return OnRefused(trust.status());
  RETURN_IF_ERROR(trust.status());
  const std::vector<std::string> controllers(trust->controllers().begin(),
                                             trust->controllers().end());
  for (const std::string& address : controllers) RETURN_IF_ERROR(ValidateAddress(address));
  RememberControllers(cluster_.id, controllers);
  if (trust->mode() == v1::SECURITY_MODE_ENFORCED) {
    Close();
  } else if (!was_admitted_) {
    FollowOpenCluster();
  }
  was_admitted_ = true;

  if (!trust->offered_sealing_key().empty() || !trust->sealed_authority_key().empty()) {
    RETURN_IF_ERROR(store_->Update(
        [&](StoredSecurity& stored) { security::AdoptFirstSealingKey(*trust, stored); }));
  }
  absl::Status status;
  const bool secured = trust->mode() != v1::SECURITY_MODE_OPEN;
  const auto lacks_key = [this] {
    return cluster_.hosts_controller && store_->Get().sealing_key.empty();
  };
  if (lacks_key() &&
      (secured || (controllers.size() > 1 && polls_++ % kPollsPerOpenKeySearch == 0))) {
    status = FetchSealingKey(controllers);
  }
  if (secured && !store_->Get().has_certificate()) {
    // The key comes first: a controller that accepts TLS can then issue certificates if it leads.
    RETURN_IF_ERROR(lacks_key() ? status : Enroll(*controller_));
    if (lacks_key()) return absl::NotFoundError("no controller has the cluster's sealing key");
  }
  const bool as_configured = absl::c_is_permutation(controllers, cluster_.controllers);
  if (secured || !store_->Get().controllers.empty() || !as_configured) {
    status.Update(store_->UpdateAnyway([&](StoredSecurity& stored) {
      stored.cluster_id = cluster_.id;
      stored.mode = std::max<uint32_t>(stored.mode, trust->mode());
      stored.revoked.insert(trust->revoked().begin(), trust->revoked().end());
      if (!controllers.empty()) stored.controllers = controllers;
    }));
  }
  Apply();
  version_ = trust->version();
  if (!secured) return status;
  const absl::Status followed = FollowRotation(*trust);
  status.Update(followed);
  // From SWITCHING on, a renewal would carry out the order.
  if (followed.ok() || trust->rotation().phase() < v1::ROTATION_PHASE_SWITCHING) {
    status.Update(RenewIfDue());
  }
  return status;
}

absl::Status TrustAgent::Adopt(absl::FunctionRef<absl::Status(StoredSecurity&)> step) {
  absl::Status adopted;
  RETURN_IF_ERROR(store_->Update([&](StoredSecurity& stored) { adopted = step(stored); }));
  Apply();
  return adopted;
}

absl::Status TrustAgent::FollowRotation(const v1::GetTrustResponse& trust) {
  const v1::RotationOrder& order = trust.rotation();
  if (order.phase() == v1::ROTATION_PHASE_UNSPECIFIED) {
    rotation_.Clear();
    // The key of a rotation that a restore has undone must not serve a later one.
    if (store_->Get().next_key.empty()) return absl::OkStatus();
    return store_->Update([](StoredSecurity& stored) { stored.next_key.clear(); });
  }
  if (order.rotation_id() == rotation_.rotation_id() && order.phase() == rotation_.phase()) {
    return absl::OkStatus();
  }
  // If PREPARING ended with someone else's key for this server, the steps below may never succeed.
  if (order.rotation_id() != rotation_.rotation_id() &&
      order.phase() > v1::ROTATION_PHASE_PREPARING) {
    RETURN_IF_ERROR(SetReport(order.rotation_id(), v1::ROTATION_PHASE_UNSPECIFIED));
  }
  if (cluster_.log_is_behind && cluster_.log_is_behind(trust)) {
    return absl::FailedPreconditionError(
        "the rotation waits until the log of this controller has the new keys");
  }
  if (security::NeedsNewCertificate(order, store_->Get())) {
    ASSIGN_OR_RETURN(const auto renewed, controller_->Call<v1::RenewCertificateResponse>(
                                             v1::RenewCertificateRequest()));
    RETURN_IF_ERROR(Adopt([&](StoredSecurity& stored) {
      return security::AdoptCertificates(renewed.certificates(), stored);
    }));
  }
  RETURN_IF_ERROR(
      Adopt([&](StoredSecurity& stored) { return security::AdoptAuthorities(order, stored); }));
  RETURN_IF_ERROR(
      Adopt([&](StoredSecurity& stored) { return security::AdoptSealingKey(order, stored); }));
  RETURN_IF_ERROR(store_->CheckRequiredCopies());  // the next phase depends on what this one stored

  LogInfo("trust.rotation", {{"phase", v1::RotationPhase_Name(order.phase())}});
  return SetReport(order.rotation_id(), order.phase());
}

absl::Status TrustAgent::SetReport(const std::string& rotation_id, v1::RotationPhase phase) {
  const StoredSecurity stored = store_->Get();
  v1::RotationReport report;
  report.set_rotation_id(rotation_id);
  report.set_phase(phase);
  report.set_keeps_sealing_key(cluster_.hosts_controller);
  ASSIGN_OR_RETURN(*report.mutable_next_public_key(),
                   security::PublicKeyOf(security::NewestKey(stored)));
  rotation_ = std::move(report);
  Wake();  // the next poll reports it
  return absl::OkStatus();
}

absl::Status TrustAgent::OnRefused(const absl::Status& refusal) {
  const StoredSecurity before = store_->Get();
  if (IsRevokedError(refusal)) {
    const absl::Status locked_out = NoteFailure(refusal);
    if (cluster_.on_locked_out) cluster_.on_locked_out(locked_out);
  } else if (before.has_certificate() && before.mode < v1::SECURITY_MODE_ENCRYPTING) {
    // The conversion was finished while this process was away.
    return store_->UpdateAnyway(
        [](StoredSecurity& stored) { stored.mode = v1::SECURITY_MODE_ENCRYPTING; });
  } else if (!before.has_certificate()) {
    Close();
    if (folder_.empty()) return refusal;
    absl::Status enrolled = EnrollAtOwnMachine();
    if (absl::IsInvalidArgument(enrolled) && !was_admitted_ && cluster_.on_locked_out) {
      std::exchange(cluster_.on_locked_out, nullptr)(enrolled);
    }
    return enrolled;
  }
  return refusal;
}

// A controller takes root and its own user on its machine for administrators, wherever the leader is.
// INVALID_ARGUMENT: there is no such controller.
absl::Status TrustAgent::EnrollAtOwnMachine() {
  absl::Status failure = absl::InvalidArgumentError(kNoCredentialsText);
  for (const std::string& address : cluster_.controllers) {
    if (!IsOwnHost(address)) continue;
    const auto local = CallServer<v1::GetLocalCredentialsResponse>(
        *channels_->Get(address), cluster_.id, v1::GetLocalCredentialsRequest(), kTrustCallTimeout);
    if (IsRetryable(local.status())) failure = local.status();
    if (!local.ok()) continue;
    const security::Credentials administrator = {local->authority(), local->certificate(),
                                                 local->key()};
    ShardctlClient controller({.addresses = cluster_.controllers,
                               .cluster_id = cluster_.id,
                               .total_timeout = kTrustCallTimeout,
                               .dial = [&administrator](const std::string& other) {
                                 return DialAs(other, administrator, ControlChannelArguments());
                               }});
    RETURN_IF_ERROR(Enroll(controller));
    Wake();
    return store_->UpdateAnyway(
        [](StoredSecurity& stored) { stored.mode = v1::SECURITY_MODE_ENFORCED; });
  }
  return failure;
}

absl::Status TrustAgent::AskWhetherRevoked() {
  const StoredSecurity stored = store_->Get();
  if (!stored.has_certificate()) return absl::OkStatus();
  for (const std::string& address : stored.controllers) {
    if (address == stored.address) continue;
    const absl::Status status =
        CallServer<v1::GetTrustResponse>(*MakeChannel(address), stored.cluster_id,
                                         v1::GetTrustRequest(), kTrustPollInterval)
            .status();
    if (IsRevokedError(status)) return NoteFailure(status);
  }
  return absl::OkStatus();
}

absl::Status TrustAgent::NoteFailure(const absl::Status& status) {
  if (!IsRevokedError(status) && !store_->Get().locked_out) return status;
  // If it cannot be stored, the cluster refuses the next start as well.
  store_->UpdateAnyway([](StoredSecurity& stored) { stored.locked_out = true; }).IgnoreError();
  return absl::InvalidArgumentError(kLockedOutText);
}

absl::Status TrustAgent::Enroll(ShardctlClient& controller) {
  v1::IssueCertificateRequest request;
  ASSIGN_OR_RETURN(*request.mutable_public_key(), store_->EnsureKey());
  request.set_role(RoleName(Role::kNode));
  request.set_name(cluster_.name);
  request.set_with_administrator(cluster_.hosts_controller);
  ASSIGN_OR_RETURN(const auto issued, controller.Call<v1::IssueCertificateResponse>(request));
  RETURN_IF_ERROR(StoreCertificates(*store_, cluster_.id, issued.certificates()));
  LogInfo("trust.enrolled", {{"principal", issued.principal().id()}});
  return absl::OkStatus();
}

absl::Status TrustAgent::RenewIfDue() {
  const StoredSecurity stored = store_->Get();
  ASSIGN_OR_RETURN(const security::CertificateInfo info,
                   security::ReadCertificate(stored.credentials.certificate));
  const absl::Duration age = RealClock().WallNow() - info.issued;
  // The issuer's clock was ahead, or this one is behind; then a new certificate is no better.
  const bool postdated =
      age < -security::kBackdating && RealClock().SteadyNow() >= next_early_renewal_;
  if (info.holder.role != Role::kNode || stored.mode < v1::SECURITY_MODE_ENCRYPTING ||
      (!postdated && age < std::min(kRenewalAgeMax, (info.expires - info.issued) / 3))) {
    return absl::OkStatus();
  }
  ASSIGN_OR_RETURN(const auto renewed,
                   controller_->Call<v1::RenewCertificateResponse>(v1::RenewCertificateRequest()));
  if (postdated) next_early_renewal_ = RealClock().SteadyNow() + kEarlyRenewalInterval;
  ASSIGN_OR_RETURN(const security::CertificateInfo fresh,
                   security::ReadCertificate(renewed.certificates().own()));
  if (fresh.expires <= std::min(info.expires, RealClock().WallNow())) {
    return absl::FailedPreconditionError(
        "the renewed certificate has already expired; check the clock of the leading controller");
  }
  LogInfo("trust.renewed", {{"principal", info.holder.id}});
  return StoreCertificates(*store_, cluster_.id, renewed.certificates());
}

// Not from the leader alone, which may be this very process.
absl::Status TrustAgent::FetchSealingKey(const std::vector<std::string>& controllers) {
  for (const std::string& address : controllers) {
    const auto response = CallServer<v1::GetSealingKeyResponse>(
        *channels_->Get(address), cluster_.id, v1::GetSealingKeyRequest(), kTrustPollInterval);
    if (response.ok() && response->key().size() == security::kSealingKeyBytes) {
      return store_->Update([&](StoredSecurity& stored) {
        if (stored.sealing_key.empty()) stored.sealing_key = response->key();
        stored.named_sealing_keys.insert(response->other_keys().begin(),
                                         response->other_keys().end());
      });
    }
  }
  return absl::OkStatus();
}

}  // namespace ballast
