// SPDX-License-Identifier: Apache-2.0
#include "programs/ballastd/membership/join.h"

#include <netdb.h>
#include <unistd.h>

#include <optional>

#include "absl/algorithm/container.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "common/base/log.h"
#include "common/base/status_macros.h"
#include "common/env/clock.h"
#include "common/raft/storage/member_folder.h"
#include "common/rpc/peers/health_check.h"
#include "common/rpc/retry_policy.h"
#include "common/rpc/server/grpc_server.h"
#include "common/rpc/server/own_address.h"
#include "common/rpc/trust/trust_agent.h"
#include "common/security/crypto.h"
#include "common/security/join_token.h"
#include "common/types/cluster/nodes.h"
#include "common/types/error.h"
#include "common/types/error_texts.h"
#include "programs/ballastd/addresses.h"
#include "programs/ballastd/disks/disk_entries.h"
#include "programs/ballastd/membership/clone_check.h"
#include "programs/ballastd/membership/cloned_files.h"
#include "programs/ballastd/membership/enrollment.h"
#include "programs/ballastd/metadata/metadata_directories.h"
#include "programs/ballastd/start/start_wait.h"
#include "services/chunkserver/store/server_identity.h"
#include "services/shardctl/core/cluster_rules.h"

namespace ballast::standalone {
namespace {

constexpr absl::Duration kPeerProbeTimeout = absl::Seconds(1);

// Only the health service answers a caller without credentials.
bool IsWaiting(const std::string& address) {
  return AskHealth(address, kEmptyPeerHealth, kPeerProbeTimeout).value_or(false);
}

bool HasNoSuchHost(const std::string& address) {
  if (address.starts_with('[')) return false;
  const std::string host(HostOfAddress(address));
  addrinfo wanted{};
  wanted.ai_socktype = SOCK_STREAM;
  addrinfo* found = nullptr;
  const int error = getaddrinfo(host.c_str(), nullptr, &wanted, &found);
  if (error == 0) freeaddrinfo(found);
  return error == EAI_NONAME || error == EAI_NODATA;
}

// Whether the first of --peers may create a cluster, because none of the `others` can hold one.
// Each must be running without a cluster or, with `alone`, have a host name that does not exist.
// A peer that is unreachable, and a name server that fails, prove nothing.
bool MayFoundCluster(const std::vector<std::string>& others, bool alone) {
  return absl::c_all_of(others, [alone](const std::string& address) {
    return (alone && HasNoSuchHost(address)) || IsWaiting(address);
  });
}

// One of `others` at which no node responds; empty if there is none.
std::string FindAbsentPeer(const std::vector<std::string>& others) {
  for (const std::string& address : others) {
    if (!AskHealth(address, "", kPeerProbeTimeout).ok()) return address;
  }
  return "";
}

constexpr char kDefaultPort[] = ":7400";
constexpr absl::Duration kTokenJoinLimit = absl::Seconds(15);

absl::Status FindOwnPeer(const std::vector<std::string>& peers, std::string& address) {
  std::vector<std::string> own;
  absl::c_copy_if(address.empty() ? peers : std::vector{address}, std::back_inserter(own),
                  IsOwnHost);
  if (own.size() > 1) {
    return InvalidArgument(absl::StrCat("--peers: both ", own[0], " and ", own[1],
                                        " are this machine; choose with --cluster-address"));
  }
  if (own.empty()) {
    return absl::UnavailableError(absl::StrCat(address.empty() ? "none of --peers" : address,
                                               address.empty() ? " resolves" : " does not resolve",
                                               " to this machine"));
  }
  address = own[0];
  return absl::OkStatus();
}

bool HasIpHost(const std::string& address) {
  return address.starts_with('[') || address.find_first_not_of("0123456789.:") == address.npos;
}

std::string DefaultNodeName() {
  char host[256] = {};
  (void)gethostname(host, sizeof host - 1);
  std::string name(host);
  name = name.substr(0, std::min(name.find('.'), kNodeNameBytesMax));
  std::erase_if(name, [](char c) { return !IsNameCharacter(c); });
  return name.empty() ? "node" : name;
}

// The first label of a host name, which is stable where the machine's own name is not.
std::string NameOfPeer(const std::string& address) {
  const std::string label = address.substr(0, address.find_first_of(".:"));
  const bool numeric = absl::c_all_of(label, absl::ascii_isdigit);
  return numeric || !ValidateNodeName(label).ok() ? DefaultNodeName() : label;
}

absl::Status CheckPortIsFree(const std::string& address, const char* flag) {
  if (CanListenOn(address)) return absl::OkStatus();
  return absl::FailedPreconditionError(
      absl::StrCat("cannot listen on ", address,
                   ": the port is in use or the address is not local; choose another with ", flag));
}

class Joiner {
 public:
  Joiner(FileSystem& fs, const JoinOptions& join, StoreOptions& options)
      : fs_(fs), s3_address_(join.s3_address), options_(options) {}

  absl::Status WithToken(const std::string& text) {
    ASSIGN_OR_RETURN(const v1::JoinToken token, security::DecodeJoinToken(text));
    options_.controllers.assign(token.addresses().begin(), token.addresses().end());
    RETURN_IF_ERROR(ReadDisks());
    // After a restore, the same cluster can have another authority. Attempt compares the cluster ids.
    if (stored_.has_certificate() && !HasLostMetadata() && !IsOwnAuthority(token)) {
      ASSIGN_OR_RETURN(const bool excluded, IsExcludedByTokensCluster(token));
      if (!excluded) {
        // After a rotation, the token of its first join may still be in its configuration.
        return stored_.named_sealing_keys.empty() ? OtherCluster(Disks().front())
                                                  : absl::OkStatus();
      }
      RETURN_IF_ERROR(NoteLockedOut());
      stored_ = security_->Get();
    }
    if (IsCurrentNode() && !HasExpired()) {
      // While it was down, it may have been removed, or the cluster restored from before its join.
      ASSIGN_OR_RETURN(const auto trust, TrustAgent::Open(fs_, Directories()));
      if (trust->AskWhetherRevoked().ok()) {
        // A spent token may lead to the machines that a restore has left behind.
        if (!IsExcludedAt({token.addresses().begin(), token.addresses().end()},
                          stored_.cluster_id) ||
            !IsUnspent(token)) {
          return JoinIfClone(token);
        }
        RETURN_IF_ERROR(NoteLockedOut());
      }
      RETURN_IF_ERROR(ReadDisks());
    } else if (IsCurrentNode()) {
      RETURN_IF_ERROR(ApplyCredentials());
      RETURN_IF_ERROR(JoinIfClone(token));
      if (!stored_.has_certificate()) return absl::OkStatus();  // it was a clone
    }
    if (IsRestored()) return absl::OkStatus();
    if (!stored_.has_certificate()) {
      for (const std::string& disk : used_) {
        if (IsCloneOfFounder(disk, token)) return JoinAsNewNode(token, "");
      }
      for (const std::string& disk : used_) {
        if (HasMetadata(disk)) return OtherCluster(disk);
      }
    }
    const auto attempt = [&] { return Attempt(token); };
    // An election may need the vote of a current node, which therefore must not wait for it here.
    absl::Status status = IsCurrentNode() ? RetryFor(kTokenJoinLimit, attempt)
                                          : RetryWhileClusterResponds(kTokenJoinLimit, attempt);
    // The token of its first join may still be in its configuration.
    if (IsCurrentNode() && !IsNodeRemoved(status)) {
      return absl::OkStatus();
    }
    if (stored_.locked_out && absl::IsPermissionDenied(status))
      return InvalidArgument(kLockedOutText);
    return status;
  }

  absl::Status WithPeers(const JoinOptions& join) {
    options_.controllers = join.peers;
    RETURN_IF_ERROR(ReadDisks());
    if (!join.cluster_secret.empty()) {
      options_.standing_secret = security::StretchSecret(join.cluster_secret);
    } else if (!IsCurrentNode() && !stored_.locked_out && !IsRestored()) {
      return InvalidArgument(kClusterSecretNeededText);
    }
    // A node that has moved finds its new address in the list, where its old IP address may now be
    // another node's. A listed name stays its own, even while it resolves to another machine.
    const bool moved =
        !stored_.address.empty() &&
        (HasIpHost(stored_.address) || !absl::c_linear_search(join.peers, stored_.address)) &&
        !IsOwnHost(stored_.address) && absl::c_any_of(join.peers, IsOwnHost);
    if (options_.address.empty() && !moved) options_.address = stored_.address;
    if (IsCurrentNode()) RETURN_IF_ERROR(ApplyCredentials());
    RETURN_IF_ERROR(RetryFor(absl::InfiniteDuration(), [&] {
      absl::Status found = FindOwnPeer(join.peers, options_.address);
      if (!found.ok() && IsCurrentNode()) RETURN_IF_ERROR(CheckOriginalIsAbsent(stored_, nullptr));
      return found;
    }));
    if (options_.name.empty()) options_.name = NameOfPeer(options_.address);
    const bool is_first = options_.address == join.peers.front();
    if (is_first && join.bootstrap_alone) options_.controllers = {options_.address};
    if (IsCurrentNode()) return absl::OkStatus();

    std::vector<std::string> others = join.peers;
    std::erase(others, options_.address);
    v1::JoinToken token;
    token.set_secret(options_.standing_secret);
    for (const std::string& peer : others) token.add_addresses(peer);
    if (stored_.locked_out || HasLostMetadata()) return Rejoin(join, token);
    if (absl::c_any_of(used_, HasMetadata)) return absl::OkStatus();
    // In a cluster that grew with this setting, an emptied first peer could create a second one.
    if (join.bootstrap_alone && !is_first && !stored_.has_certificate()) {
      return InvalidArgument(
          "no peer joins with --bootstrap-alone; remove it from the settings of all peers. On "
          "Kubernetes, grow with 'helm upgrade --set replicas=N', not with 'kubectl scale'");
    }

    RETURN_IF_ERROR(HoldPort({}));
    port_->SetEmptyPeer();
    return RetryFor(absl::InfiniteDuration(), [&] {
      const bool may_found = is_first && used_.empty() && !stored_.has_certificate();
      if (may_found && MayFoundCluster(others, join.bootstrap_alone)) return absl::OkStatus();
      absl::Status status = Attempt(token);
      if (join.advice.empty() || !IsRetryable(status)) return status;
      const std::string absent = FindAbsentPeer(others);
      if (absent.empty()) return status;
      return absl::UnavailableError(absl::StrCat(absent, " does not respond; ", join.advice));
    });
  }

  // A clone that has lost its metadata or missed a rotation cannot ask for its original before it
  // has enrolled. It must not take that node's chunk servers.
  absl::Status ReleaseClonedDisks() {
    port_.reset();
    other_ports_.clear();
    RETURN_IF_ERROR(ReadDisks());
    if (!IsCurrentNode() || absl::c_any_of(used_, HasMetadata)) return absl::OkStatus();
    RETURN_IF_ERROR(ApplyCredentials());
    ASSIGN_OR_RETURN(
        const auto cloned,
        FindClonedDisks(fs_, WithMetadata(options_.disks, options_.metadata), stored_));
    for (const std::string& disk : cloned) RETURN_IF_ERROR(SetClonedChunksAside(fs_, disk));
    return absl::OkStatus();
  }

 private:
  // Starting over is the operator's decision: the node may have been removed on purpose, or its
  // metadata may be on a disk that is not mounted. Without that, the store refuses to start.
  absl::Status Rejoin(const JoinOptions& join, const v1::JoinToken& token) {
    if (join.cluster_secret.empty()) return absl::OkStatus();
    const std::string id = absl::StrCat(stored_.node_id);
    if (absl::c_linear_search(join.rejoin, id)) {
      // The port stays closed until a leader responds, so that no peer takes this node for empty.
      return RetryFor(absl::InfiniteDuration(), [&] { return Attempt(token); });
    }
    if (stored_.locked_out) {
      LogIfRemovalIsComplete(fs_, Disks(), stored_.credentials.certificate);
      return InvalidArgument(
          absl::StrCat(kLockedOutText, ", or keep --peers and add --rejoin ", id));
    }
    LogWarning("ballastd.metadata_missing",
               {{"remedy", "mount its disk, or if that is lost, start with --rejoin " + id}});
    return absl::OkStatus();
  }

  absl::Status ApplyCredentials() { return TrustAgent::Open(fs_, Directories()).status(); }

  // For a current node. OK without a change if this machine is that node.
  absl::Status JoinIfClone(const v1::JoinToken& token) {
    if (ChangesAddress(stored_, options_) && !IsOwnHost(stored_.address) && IsForNewNode(token)) {
      absl::Status status = JoinAsNewNode(token, stored_.address);
      if (status.ok() || !stored_.has_certificate()) return status;
      return absl::Status(status.code(),
                          absl::StrCat(status.message(), ". If this is no clone, and node ",
                                       stored_.name, " has moved here, start it without --join"));
    }
    ASSIGN_OR_RETURN(const CloneVerdict verdict, AwaitCloneVerdict(stored_, options_));
    const absl::Status refusal = ExplainClone(verdict, stored_.name);
    if (refusal.ok()) return absl::OkStatus();
    absl::Status status = JoinAsNewNode(token, verdict.address);
    if (!absl::IsPermissionDenied(status)) return status;
    return InvalidArgument(absl::StrCat(refusal.message(), " (", status.message(), ")"));
  }

  // False for the token of this node's own join, which may still be in its configuration.
  bool IsForNewNode(const v1::JoinToken& token) const {
    const absl::StatusOr<Enrollment> enrollment = Enrollment::Begin(token);
    if (enrollment.ok()) {
      v1::EnrollRequest request;
      request.set_name(NodeNameOf(options_));
      request.set_address(options_.address);
      const absl::Status status = enrollment->Check(request, security::GenerateKey());
      if (!IsRetryable(status)) {
        return status.ok() || IsJoinTokenExpired(status);
      }
    }
    // An election may need this node's vote, so it cannot wait. A token names the controllers of its time.
    const auto is_named = [&token](const std::string& address) {
      return absl::c_linear_search(token.addresses(), address);
    };
    return is_named(stored_.address) && absl::c_all_of(stored_.controllers, is_named);
  }

  // Whether the disk was copied from the token's cluster before its first invitation.
  bool IsCloneOfFounder(const std::string& disk, const v1::JoinToken& token) const {
    const auto identity = ReadMemberIdentity(fs_, JoinPath(disk, "shardctl"));
    if (!identity.ok() || identity->joined || stored_.sealing_key.empty()) return false;
    const absl::StatusOr<Enrollment> enrollment = Enrollment::Begin(token);
    return enrollment.ok() && enrollment->cluster_id() == identity->cluster_id;
  }

  absl::Status JoinAsNewNode(const v1::JoinToken& token, const std::string& original) {
    original_ = original;
    return RetryWhileClusterResponds(kTokenJoinLimit, [&] { return Attempt(token); });
  }

  static absl::Status OtherCluster(const std::string& disk) {
    return absl::FailedPreconditionError(
        absl::StrCat(disk, " belongs to another cluster; a machine joins with empty directories"));
  }

  bool IsOwnAuthority(const v1::JoinToken& token) const {
    return security::FingerprintOf(stored_.credentials.authority).value_or("") ==
           token.authority_sha256();
  }

  absl::Status NoteLockedOut() {
    return security_->Update([](security::StoredSecurity& next) { next.locked_out = true; });
  }

  absl::Status CheckEnrollment(const Enrollment& enrollment, const std::string& key) const {
    v1::EnrollRequest request;
    request.set_name(NodeNameOf(options_));
    request.set_address(stored_.address);
    return enrollment.Check(request, key);
  }

  bool IsUnspent(const v1::JoinToken& token) const {
    const absl::StatusOr<Enrollment> enrollment = Enrollment::Begin(token);
    return enrollment.ok() && CheckEnrollment(*enrollment, security::GenerateKey()).ok();
  }

  // A node that has missed a rotation or a restore cannot connect, so only a token's authority can tell it that.
  absl::StatusOr<bool> IsExcludedByTokensCluster(const v1::JoinToken& token) const {
    const absl::StatusOr<Enrollment> enrollment = Enrollment::Begin(token);
    if (!enrollment.ok()) return false;
    if (enrollment->cluster_id() != stored_.cluster_id) return OtherCluster(Disks().front());
    const absl::Status status = CheckEnrollment(*enrollment, stored_.credentials.key);
    const bool is_restored =
        status.ok() && !TrustsAuthority(stored_.credentials, token.authority_sha256());
    if (is_restored || stored_.locked_out || IsNodeRemoved(status)) {
      return true;
    }
    if (stored_.named_sealing_keys.empty()) RETURN_IF_ERROR(status);  // says more than OtherCluster
    return false;
  }

  // Beside used disks, an empty directory may be the mount point of a missing one.
  const std::vector<std::string>& Disks() const { return used_.empty() ? options_.disks : used_; }
  std::vector<std::string> Directories() const { return SecurityDirectories(Disks()); }

  absl::Status ReadDisks() {
    used_.clear();
    absl::c_copy_if(WithMetadata(options_.disks, options_.metadata), std::back_inserter(used_),
                    IsExistingDisk);
    ASSIGN_OR_RETURN(security_, security::SecurityStore::Open(fs_, Directories()));
    stored_ = security_->Get();
    return absl::OkStatus();
  }

  bool HasLostMetadata() const {
    return stored_.has_certificate() && !stored_.formats_pending &&
           absl::c_none_of(used_, HasMetadata);
  }

  // Its certificate may have expired: it renews that when it runs.
  bool IsCurrentNode() const {
    return stored_.has_certificate() && !stored_.locked_out && !HasLostMetadata();
  }

  // A restore has taken its certificates, and it gets new ones when it runs.
  bool IsRestored() const {
    return !stored_.has_certificate() && stored_.node_id != 0 && absl::c_any_of(used_, HasMetadata);
  }

  bool HasExpired() const {
    const auto certificate = security::ReadCertificate(stored_.credentials.certificate);
    return !certificate.ok() || certificate->expires <= RealClock().WallNow();
  }

  // Proves that the ports are free and the address leads here.
  absl::Status HoldPort(const std::vector<std::string>& controllers) {
    if (port_ != nullptr) return absl::OkStatus();
    const std::string first = ListenAddress(options_.address);
    for (size_t i = 0; i < kFirstDiskPortOffset + options_.disks.size(); ++i) {
      RETURN_IF_ERROR(CheckPortIsFree(WithPortOffset(first, i), "--cluster-address"));
    }
    const std::string s3 = (absl::StartsWith(s3_address_, ":") ? "0.0.0.0" : "") + s3_address_;
    if (ValidateAddress(s3).ok()) RETURN_IF_ERROR(CheckPortIsFree(s3, "--listen"));
    ASSIGN_OR_RETURN(port_, GrpcServer::Start(first, {}));
    port_->SetServing(false);
    return CheckOwnAddress(*port_, {.address = options_.address,
                                    .remedy = "choose another with --cluster-address",
                                    .controllers = controllers});
  }

  // Has the cluster connect to every port that this node is going to use.
  absl::Status ProbePorts(const Enrollment& enrollment, v1::EnrollRequest request,
                          const std::string& key) {
    request.set_probe_ports(static_cast<uint32_t>(kFirstDiskPortOffset + options_.disks.size()));
    for (size_t i = other_ports_.size() + 1; i < request.probe_ports(); ++i) {
      ASSIGN_OR_RETURN(auto port,
                       GrpcServer::Start(WithPortOffset(ListenAddress(options_.address), i), {}));
      other_ports_.push_back(std::move(port));
    }
    CrashIfTested("listening");
    // After any other failure, the next attempt looks for the leader again.
    absl::Status status;
    RETURN_IF_ERROR(RetryFor(kTokenJoinLimit, [&] {
      status = enrollment.Check(request, key);
      return ReasonOf(status) == v1::REASON_NOT_READY ? status : absl::OkStatus();
    }));
    // Peers wait for each other, for example until their names are published.
    if (absl::IsFailedPrecondition(status) && !options_.standing_secret.empty()) {
      return absl::UnavailableError(status.message());
    }
    return status;
  }

  absl::Status Attempt(const v1::JoinToken& token) {
    const absl::StatusOr<Enrollment> begun = Enrollment::Begin(token, authority_timeout_);
    if (ReasonOf(begun.status()) == v1::REASON_NOT_READY && !IsCurrentNode()) {
      authority_timeout_ = std::min(authority_timeout_ * 2, kTokenJoinLimit);
    }
    RETURN_IF_ERROR(begun.status());
    const Enrollment& enrollment = *begun;
    if (stored_.has_certificate() && !stored_.cluster_id.empty() &&
        stored_.cluster_id != enrollment.cluster_id()) {
      return OtherCluster(Disks().front());
    }
    for (const std::string& disk : used_) {
      const std::string cluster_id =
          chunkserver::ServerIdentity::Peek(fs_, JoinPath(disk, "chunkserver")).cluster_id;
      if (!cluster_id.empty() && cluster_id != enrollment.cluster_id()) return OtherCluster(disk);
    }
    if (options_.address.empty() && !original_.has_value()) options_.address = stored_.address;
    if (options_.address.empty()) {
      ASSIGN_OR_RETURN(const std::string host, HostTowards(enrollment.controller()));
      options_.address = host + kDefaultPort;
    }
    if (options_.address == original_) {  // enrolling there would remove the original
      return InvalidArgument(absl::StrCat(
          "this machine is a clone of node ", stored_.name, ", which is running at ",
          options_.address, "; give it its own --cluster-address and a new token for --join"));
    }
    v1::EnrollRequest request;
    request.set_name(NodeNameOf(options_));
    request.set_address(options_.address);
    request.set_zone(options_.zone);
    // A node that has lost its votes, or its right to cast them, starts over under a new id.
    const bool starts_over = original_.has_value() || stored_.locked_out || HasLostMetadata();
    const bool has_key = !starts_over && !stored_.credentials.key.empty();
    const std::string key = has_key ? stored_.credentials.key : security::GenerateKey();
    RETURN_IF_ERROR(enrollment.Check(request, key));
    RETURN_IF_ERROR(HoldPort({enrollment.controller()}));
    RETURN_IF_ERROR(ProbePorts(enrollment, request, key));
    CrashIfTested("checked");

    RETURN_IF_ERROR(
        SurveyDisks(fs_, options_.disks, options_.metadata, /*degraded=*/true, "").status());
    if (original_.has_value()) {
      RETURN_IF_ERROR(SetCloneAside(fs_, WithMetadata(options_.disks, options_.metadata)));
      CrashIfTested("set_aside");
      original_.reset();
      RETURN_IF_ERROR(ReadDisks());
    } else if (starts_over) {
      // Without its metadata, a metadata directory is not among the used ones, but may still have credentials.
      std::vector<std::string> directories = WithMetadata({}, options_.metadata);
      for (const std::string& disk : Disks()) {
        if (!absl::c_linear_search(directories, disk)) directories.push_back(disk);
      }
      ASSIGN_OR_RETURN(options_.moved_aside, DiscardMembership(fs_, directories));
      RETURN_IF_ERROR(ReadDisks());
    }
    RETURN_IF_ERROR(
        security_->Update([&](security::StoredSecurity& stored) { stored.credentials.key = key; }));
    stored_ = security_->Get();
    CrashIfTested("key");
    RETURN_IF_ERROR(enrollment.Finish(request, *security_));
    CrashIfTested("credentials");
    return absl::OkStatus();
  }

  FileSystem& fs_;
  const std::string s3_address_;
  StoreOptions& options_;
  absl::Duration authority_timeout_ = kAuthorityTimeout;
  std::vector<std::string> used_;  // disks that hold a part of a store
  std::unique_ptr<security::SecurityStore> security_;
  security::StoredSecurity stored_;
  // While the disks hold a clone that is to join: its original's address, or empty if that is unknown.
  std::optional<std::string> original_;
  std::unique_ptr<GrpcServer> port_;
  // Open between attempts too: a probe that one attempt has begun may be reported to the next.
  std::vector<std::unique_ptr<GrpcServer>> other_ports_;
};

}  // namespace

absl::Status PrepareJoin(FileSystem& fs, const JoinOptions& join, StoreOptions& store) {
  if (!store.address.empty()) RETURN_IF_ERROR(ValidateAddress(store.address));
  const std::vector<std::string> directories = WithMetadata(store.disks, store.metadata);
  if (join.token.empty() && IsClonePending(fs, directories)) {
    return InvalidArgument("the join of this clone was interrupted; start it with --join again");
  }
  if (join.token.empty() && join.peers.empty()) return absl::OkStatus();
  RETURN_IF_ERROR(ResumeCloneAside(fs, directories));
  Joiner joiner(fs, join, store);
  RETURN_IF_ERROR(join.token.empty() ? joiner.WithPeers(join) : joiner.WithToken(join.token));
  return joiner.ReleaseClonedDisks();
}

std::string NodeNameOf(const StoreOptions& options) {
  return options.name.empty() ? DefaultNodeName() : options.name;
}

}  // namespace ballast::standalone
