// SPDX-License-Identifier: Apache-2.0
#include "programs/ballastd/membership/clone_check.h"

#include <ifaddrs.h>
#include <netpacket/packet.h>
#include <poll.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <cstdint>
#include <fstream>
#include <map>
#include <optional>
#include <utility>

#include "absl/algorithm/container.h"
#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "client/health/cluster_nodes.h"
#include "common/base/ip_network.h"
#include "common/base/status_macros.h"
#include "common/base/uuid.h"
#include "common/env/clock.h"
#include "common/env/optional_thread.h"
#include "common/env/sockets/tcp_socket.h"
#include "common/mirror/mirror.h"
#include "common/raft/storage/member_folder.h"
#include "common/raft/storage/raft_disk.h"
#include "common/raft/storage/stored_log.h"
#include "common/raft/stored_members.h"
#include "common/rpc/peers/health_check.h"
#include "common/rpc/peers/shardctl_client.h"
#include "common/rpc/server/own_address.h"
#include "common/rpc/trust/process_security.h"
#include "common/rpc/unary_call.h"
#include "common/security/certificates.h"
#include "common/security/crypto.h"
#include "common/types/cluster/nodes.h"
#include "common/types/error.h"
#include "common/types/error_texts.h"
#include "programs/ballastd/addresses.h"
#include "programs/ballastd/membership/enrollment.h"
#include "programs/ballastd/start/start_wait.h"
#include "programs/ballastd/store.h"
#include "protos/cluster_service.pb.h"
#include "protos/master_service.pb.h"
#include "services/chunkserver/store/server_identity.h"
#include "services/shardctl/core/cluster_rules.h"
#include "services/shardctl/port_probe.h"
#include "services/shardctl/server.h"

namespace ballast::standalone {
namespace {

// Keeps the logs of a starting node from voting if they may be old copies (common/raft/storage/stored_log.h).

struct LogOrigin {
  bool moves = false;            // the node starts at a new address
  bool superseded = false;       // a copy has run as this node meanwhile
  bool vouched = false;          // the operator accepts the logs as they are
  v1::GetMembersResponse group;  // the controllers, as a running one has reported them
};

constexpr absl::Duration kAppliedIndexTimeout = absl::Seconds(1);

// Virtual interfaces come and go, so they count only where there are no others.
std::set<std::string> HardwareAddresses() {
  std::set<std::string> physical;
  std::set<std::string> all;
  ifaddrs* interfaces = nullptr;
  if (getifaddrs(&interfaces) != 0) return {absl::StrCat(MakeSeed())};  // matches no other start
  for (const ifaddrs* one = interfaces; one != nullptr; one = one->ifa_next) {
    if (one->ifa_addr == nullptr || one->ifa_addr->sa_family != AF_PACKET) continue;
    const auto* const link = reinterpret_cast<const sockaddr_ll*>(one->ifa_addr);
    const std::string address(reinterpret_cast<const char*>(link->sll_addr),
                              std::min<size_t>(link->sll_halen, sizeof link->sll_addr));
    all.insert(address);
    if (access(absl::StrCat("/sys/class/net/", one->ifa_name, "/device").c_str(), F_OK) == 0) {
      physical.insert(address);
    }
  }
  freeifaddrs(interfaces);
  return physical.empty() ? all : physical;
}

// A copy of the files has other inodes, and a copy of a virtual machine other hardware.
std::string MachineFingerprint(const mirror::Mirror& mirror) {
  std::string product;
  std::ifstream("/sys/class/dmi/id/product_uuid") >> product;
  std::set<uint64_t> inodes;
  for (const mirror::DiskState& disk : mirror.states()) {
    struct stat info {};
    if (disk.role != mirror::Role::kOut &&
        stat(JoinPath(disk.path, security::kSecurityDirectoryName).c_str(), &info) == 0) {
      inodes.insert(info.st_ino);
    }
  }
  return absl::BytesToHexString(security::Sha256(
      absl::StrCat(product, absl::StrJoin(HardwareAddresses(), ""), absl::StrJoin(inodes, ","))));
}

// 0 unless that address responds as a member of the same group.
uint64_t AppliedIndexAt(const std::string& address, const MemberIdentity& own) {
  if (own.group.value() == 0) {
    const auto status = CallServer<v1::GetControllerStatusResponse>(
        *MakeChannel(address), own.cluster_id, v1::GetControllerStatusRequest(),
        kAppliedIndexTimeout);
    return status.ok() ? status->applied_index() : 0;
  }
  const auto status = CallServer<v1::GetGroupStatusResponse>(
      *MakeChannel(address), own.cluster_id, v1::GetGroupStatusRequest(), kAppliedIndexTimeout);
  return status.ok() && status->group_id() == own.group.value() ? status->applied_index() : 0;
}

// A lone voter has nobody to catch up from, and has every entry that another node has applied.
absl::Status CheckLoneVoterIsCurrent(FileSystem& fs, const std::string& directory,
                                     const v1::GetMembersResponse& group,
                                     const v1::GetMembersResponse& controllers) {
  ASSIGN_OR_RETURN(const MemberIdentity own, ReadMemberIdentity(fs, directory));
  WalReplay replay;
  RETURN_IF_ERROR(Wal::Read(fs, JoinPath(directory, "log/wal"),
                            {.cluster_id = own.cluster_id, .group = own.group.value()}, &replay));
  const uint64_t last = std::max(replay.log().last_index(), group.version());
  std::map<uint32_t, std::string> peers;
  for (const v1::GroupMember& peer : group.members()) peers[peer.node_id()] = peer.address();
  for (const v1::GroupMember& peer : controllers.members()) {
    peers[peer.node_id()] =
        WithPortOffset(peer.address(), own.group.value() == 0 ? 0 : kMasterPortOffset);
  }
  for (const auto& [node, address] : peers) {
    if (node == own.node.value() || AppliedIndexAt(address, own) <= last) continue;
    return absl::InvalidArgumentError(absl::StrCat(
        "this machine is an old copy of its node: ", address,
        " has newer metadata. Start the original, or if that is lost and was the only voter, use "
        "--recover on another node; to add this machine, start it with --join and a new token"));
  }
  return absl::OkStatus();
}

absl::Status SetLogSuspect(FileSystem& fs, const std::string& directory, bool suspect) {
  const std::string log = JoinPath(directory, "log");
  absl::StatusOr<VoterRecord> record = RaftDisk(fs, log, {}).ReadVoter();
  if (absl::IsNotFound(record.status()) && fs.Exists(log).value_or(false)) {
    record = VoterRecord();  // formatted as a lone voter
    record->entered = true;
  }
  if (!record.ok()) return absl::OkStatus();  // such a log does not open
  if (!IsSuspect(*record) && !(suspect && record->entered)) return absl::OkStatus();
  record->entered = true;
  return RaftDisk::WriteVoter(fs, log, suspect ? MakeSuspect(*record, MakeSeed()) : *record);
}

// Before the logs are opened. Makes them suspect if the node is superseded, or has changed both its address
// and its machine. Deletes nothing; durable on return.
//   INVALID_ARGUMENT   it is a copy of a lone voter, and another node has newer entries; nothing was changed
absl::Status GuardCopiedLogs(mirror::Mirror& mirror, const LogOrigin& origin) {
  FileSystem& fs = mirror.file_system();
  const std::string path = JoinPath(mirror.root(), "shardctl/machine");
  const std::string machine = MachineFingerprint(mirror);
  const bool same_machine = ReadFile(fs, path, machine.size()).value_or("") == machine;
  const bool vouched = origin.vouched && origin.moves && !origin.superseded;
  std::vector<std::string> directories;
  for (const char* service : {"shardctl", "master"}) {
    const std::string directory = JoinPath(mirror.root(), service);
    if (origin.superseded || vouched) {
      directories.push_back(directory);
    } else if (origin.moves && !same_machine) {
      const auto own = ReadStoredMembers(fs, directory);
      if (own.ok() && !own->members().empty() && IsOnlyVoter(*own, /*formatted_as_spare=*/false)) {
        RETURN_IF_ERROR(CheckLoneVoterIsCurrent(fs, directory, *own, origin.group));
      } else {
        directories.push_back(directory);
      }
    }
  }
  for (const std::string& directory : directories) {
    RETURN_IF_ERROR(SetLogSuspect(fs, directory, !vouched));
  }
  // A full disk must not prevent the start. The next move is then treated as a copy.
  if (!same_machine) WriteFileAtomically(fs, path, machine).IgnoreError();
  return absl::OkStatus();
}

// Finds out whether an address leads to this machine, as one behind a port mapping does although no
// interface has it. Until that is proved it holds the port, at which other nodes keep looking for
// this one. Not thread-safe.
class AddressProof {
 public:
  explicit AddressProof(std::string address) : address_(std::move(address)) {}

  // True once an interface has the address, or a connection has come through it. Also true if the
  // port is taken, which the start then reports. Blocks briefly.
  bool Poll();

 private:
  bool Listen();
  bool WasCalled() const;

  const std::string address_;
  std::vector<OwnedDescriptor> listeners_;  // at most one
  bool proved_ = false;
};

constexpr absl::Duration kOwnCallTimeout = absl::Milliseconds(200);
constexpr int kGreetingWaitMs = 50;
constexpr int kCallsPerPollMax = 64;
constexpr char kTlsHandshakeByte = 0x16;

// Nodes send TLS or kMemberCall, or test the port and close. Local commands send HTTP/2 in plain text.
bool BehavesLikeNode(int connection) {
  pollfd state{.fd = connection, .events = POLLIN, .revents = 0};
  if (poll(&state, 1, kGreetingWaitMs) != 1) return false;
  char first = 0;
  return recv(connection, &first, 1, MSG_DONTWAIT) == 0 || first == kTlsHandshakeByte ||
         first == kMemberCall[0];
}

bool AddressProof::Poll() {
  proved_ = proved_ || IsOwnHost(address_) || !Listen();
  if (!proved_) {
    shardctl::FindUnreachable({address_}, kOwnCallTimeout, kMemberCall);
    proved_ = WasCalled();
  }
  if (proved_) listeners_.clear();
  return proved_;
}

bool AddressProof::Listen() {
  if (listeners_.empty())
    listeners_ = ListenOnTcp(absl::StrCat("0.0.0.0:", PortOfAddress(address_)));
  return !listeners_.empty();
}

// A connection over loopback is a local `ballast` command, unless a tunnel has forwarded a node's call.
bool AddressProof::WasCalled() const {
  for (int i = 0; i < kCallsPerPollMax; ++i) {
    sockaddr_storage peer{};
    socklen_t size = sizeof peer;
    auto* const address = reinterpret_cast<sockaddr*>(&peer);
    const OwnedDescriptor call(accept4(listeners_.front().get(), address, &size, SOCK_CLOEXEC));
    if (call.get() < 0) break;
    if (!TcpEndpoint::Of(address).IsLoopback() || BehavesLikeNode(call.get())) return true;
  }
  return false;
}

// Every start waits so long for a machine that is off.
constexpr absl::Duration kClonePeerTimeout = absl::Seconds(1);
// For an address at which the node itself may be running.
constexpr absl::Duration kOriginalTimeout = absl::Seconds(3);
constexpr size_t kControllersWithoutLoneVoter = 3;

bool IsSecuredNode(const security::StoredSecurity& stored) {
  return stored.has_certificate() && stored.node_id != 0 && !stored.address.empty();
}

struct ControllerProbe {
  absl::Duration timeout = kClonePeerTimeout;
  absl::StatusOr<v1::GetMembersResponse> group;
  std::set<std::string> node_addresses;  // that the controller has for this node
  bool timed_out = false;
};

void RunControllerProbe(const security::StoredSecurity& stored, const std::string& address,
                        ControllerProbe& probe) {
  const SteadyTime begin = RealClock().SteadyNow();
  const auto channel = MakeChannel(address);
  probe.group = CallServer<v1::GetMembersResponse>(*channel, stored.cluster_id,
                                                   v1::GetMembersRequest(), probe.timeout);
  if (!probe.group.ok()) {
    // A handshake that times out has the same code as a refused one.
    probe.timed_out = RealClock().SteadyNow() - begin >= kClonePeerTimeout / 2;
    return;
  }
  if (const v1::GroupMember* const member = client::FindMember(*probe.group, stored.node_id)) {
    probe.node_addresses.insert(member->address());
  }
  v1::ListNodesRequest request;
  request.set_stale_ok(true);
  const auto cluster =
      CallServer<v1::ListNodesResponse>(*channel, stored.cluster_id, request, probe.timeout);
  const v1::Node* const node = cluster.ok() ? client::FindNode(*cluster, stored.node_id) : nullptr;
  if (node != nullptr) probe.node_addresses.insert(node->address());
}

void RunControllerProbes(const security::StoredSecurity& stored,
                         std::map<std::string, ControllerProbe>& probes) {
  RunInParallel(probes.size(), [&](size_t i) {
    auto& [address, probe] = *std::next(probes.begin(), static_cast<std::ptrdiff_t>(i));
    RunControllerProbe(stored, address, probe);
  });
}

// Asks the known controllers, and then the addresses that they have for this node.
void CollectCloneEvidence(const security::StoredSecurity& stored, const StoreOptions& options,
                          CloneEvidence& evidence) {
  std::map<std::string, ControllerProbe> probes;
  for (const std::string& address : stored.controllers) probes[address];
  for (const std::string& address : options.controllers) probes[address];
  probes[stored.address].timeout = kOriginalTimeout;
  if (IsOwnHost(evidence.address)) probes.erase(evidence.address);
  RunControllerProbes(stored, probes);
  std::map<std::string, ControllerProbe> further;
  for (const auto& [asked, probe] : probes) {
    for (const std::string& address : probe.node_addresses) {
      if (address == evidence.address || probes.contains(address)) continue;
      further[address].timeout = kOriginalTimeout;
    }
  }
  RunControllerProbes(stored, further);
  probes.merge(further);

  evidence.controllers.clear();
  for (const auto& [address, probe] : probes) {
    if (probe.group.ok()) evidence.controllers[address] = *probe.group;
  }
  const bool stalled = evidence.moves && evidence.reachable && probes[stored.address].timed_out &&
                       shardctl::FindUnreachable({stored.address}, kClonePeerTimeout).empty();
  evidence.stalled = stalled ? stored.address : "";
}

// From the metadata that DiscardMembership has kept.
std::set<uint32_t> ReadFormerNodeIds(FileSystem& fs, const std::vector<std::string>& disks) {
  std::set<uint32_t> ids;
  for (const std::string& disk : disks) {
    for (const std::string& name : ListOrNone(fs, disk)) {
      if (!name.starts_with("metadata.before-join-")) continue;
      const auto identity = ReadMemberIdentity(fs, JoinPath(disk, JoinPath(name, "shardctl")));
      if (identity.ok()) ids.insert(identity->node.value());
    }
  }
  return ids;
}

}  // namespace

bool ChangesAddress(const security::StoredSecurity& stored, const StoreOptions& options) {
  return !options.address.empty() && options.address != stored.address &&
         (!IsLoopbackAddress(options.address) || IsLoopbackAddress(stored.address));
}

absl::StatusOr<CloneVerdict> AwaitCloneVerdict(const security::StoredSecurity& stored,
                                               const StoreOptions& options) {
  CloneVerdict verdict;
  if (!IsSecuredNode(stored)) return verdict;
  CloneEvidence evidence;
  evidence.node_id = stored.node_id;
  evidence.moves = ChangesAddress(stored, options);
  evidence.address = evidence.moves ? options.address : stored.address;
  evidence.needs_peers = stored.controllers.size() >= kControllersWithoutLoneVoter;
  evidence.election_timeout = options.election_timeout;
  // A join has just proved the address, and a recovery has no peers that could.
  const bool needs_proof = !stored.formats_pending && options.recover.empty();
  AddressProof proof(evidence.address);
  std::optional<SteadyTime> first_heard;
  RETURN_IF_ERROR(AwaitCluster(options.on_waiting, [&] {
    evidence.reachable = !needs_proof || proof.Poll();
    const SteadyTime asked = RealClock().SteadyNow();
    CollectCloneEvidence(stored, options, evidence);
    verdict = JudgeClone(evidence);
    if (verdict.kind != CloneVerdict::Kind::kHeard) {
      first_heard.reset();
    } else if (!first_heard.has_value()) {
      first_heard = asked;
    }
    evidence.heard_for = asked - first_heard.value_or(asked);
    return verdict.kind == CloneVerdict::Kind::kDuplicate ? absl::OkStatus()
                                                          : ExplainClone(verdict, stored.name);
  }));
  return verdict;
}

absl::Status AwaitOthersIfSuperseded(const CloneVerdict& verdict,
                                     const security::StoredSecurity& stored,
                                     const StoreOptions& options, mirror::Mirror& mirror,
                                     absl::FunctionRef<bool()> others_have_majority) {
  if (!IsSecuredNode(stored)) return absl::OkStatus();
  // The stored list of controllers follows the log with a delay, so it may lack the first learner.
  if (verdict.group.members().empty() && stored.controllers.size() < 2) {
    const v1::GetMembersResponse logged =
        ReadStoredMembers(mirror.file_system(), JoinPath(mirror.root(), "shardctl"))
            .value_or(v1::GetMembersResponse());
    if (logged.members_size() > 1) {
      security::StoredSecurity complete = stored;
      for (const v1::GroupMember& member : logged.members()) {
        if (!absl::c_linear_search(complete.controllers, member.address())) {
          complete.controllers.push_back(member.address());
        }
      }
      ASSIGN_OR_RETURN(const CloneVerdict again, AwaitCloneVerdict(complete, options));
      RETURN_IF_ERROR(ExplainClone(again, stored.name));
      return AwaitOthersIfSuperseded(again, complete, options, mirror, others_have_majority);
    }
  }
  LogOrigin origin{.moves = ChangesAddress(stored, options),
                   .vouched = options.degraded,
                   .group = verdict.group};
  const v1::GroupMember* const listed = client::FindMember(verdict.group, stored.node_id);
  if (listed == nullptr || listed->address() == stored.address) {
    return GuardCopiedLogs(mirror, origin);
  }
  const auto own = ReadStoredMembers(mirror.file_system(), JoinPath(mirror.root(), "shardctl"));
  const std::string successor =
      own.ok() ? FindSuccessor(*own, verdict.group, {stored.address, options.address}) : "";
  if (successor.empty()) return GuardCopiedLogs(mirror, origin);
  RETURN_IF_ERROR(AwaitCluster(options.on_waiting, [&]() -> absl::Status {
    ASSIGN_OR_RETURN(const CloneVerdict now, AwaitCloneVerdict(stored, options));
    RETURN_IF_ERROR(ExplainClone(now, stored.name));
    if (others_have_majority()) return absl::OkStatus();
    return absl::UnavailableError(absl::StrCat(
        "a clone has run as node ", stored.name, " at ", successor,
        ", and this machine lacks its writes. Start that machine instead, or enough other voters "
        "for a majority; if they are lost for good, use --recover on another node"));
  }));
  origin.superseded = true;
  return GuardCopiedLogs(mirror, origin);
}

absl::Status CheckOriginalIsAbsent(const security::StoredSecurity& stored,
                                   const shardctl::Server* own) {
  if (!IsSecuredNode(stored) || IsOwnHost(stored.address)) return absl::OkStatus();
  // A port mapping may lead back to this process.
  if (own != nullptr &&
      !absl::IsNotFound(AskHealth(stored.address, own->token(), kClonePeerTimeout).status())) {
    return absl::OkStatus();
  }
  const auto group = CallServer<v1::GetMembersResponse>(
      *MakeChannel(stored.address), stored.cluster_id, v1::GetMembersRequest(), kOriginalTimeout);
  if (!group.ok() || group->node_id() != stored.node_id) return absl::OkStatus();
  return ExplainClone({CloneVerdict::Kind::kDuplicate, stored.address}, stored.name);
}

absl::StatusOr<std::vector<std::string>> FindClonedDisks(FileSystem& fs,
                                                         const std::vector<std::string>& disks,
                                                         const security::StoredSecurity& stored) {
  std::map<std::string, std::string> server_ids;
  for (const std::string& disk : disks) {
    std::string id = chunkserver::ServerIdentity::Peek(fs, JoinPath(disk, "chunkserver")).server_id;
    if (!id.empty()) server_ids[disk] = std::move(id);
  }
  std::vector<std::string> cloned;
  if (server_ids.empty()) return cloned;
  ShardctlClient controller({.addresses = stored.controllers, .cluster_id = stored.cluster_id});
  v1::ListNodesResponse cluster;
  v1::WatchResponse known;
  RETURN_IF_ERROR(AwaitCluster(nullptr, [&]() -> absl::Status {
    ASSIGN_OR_RETURN(cluster, controller.Call<v1::ListNodesResponse>(v1::ListNodesRequest()));
    ASSIGN_OR_RETURN(known, controller.Watch(v1::WatchRequest()));
    return absl::OkStatus();
  }));
  const std::set<uint32_t> former_ids = ReadFormerNodeIds(fs, disks);
  for (const auto& [disk, id] : server_ids) {
    const auto address = AddressOnOtherNode(cluster, known.registry(), stored.node_id, id);
    if (IsKeptByOriginal(cluster, former_ids, id) ||
        (address.has_value() && shardctl::FindUnreachable({*address}, kOriginalTimeout).empty())) {
      cloned.push_back(disk);
    }
  }
  return cloned;
}

namespace {

constexpr absl::Duration kLeaderProbeTimeout = absl::Seconds(1);

// The fingerprints of the leaders' authorities, by address. Needs no credentials, and so proves nothing.
std::map<std::string, std::string> FindLeaders(const std::string& cluster_id,
                                               const std::set<std::string>& addresses) {
  std::map<std::string, std::string> leaders;
  for (const std::string& address : addresses) leaders[address];
  RunInParallel(leaders.size(), [&](size_t i) {
    auto& [address, fingerprint] = *std::next(leaders.begin(), static_cast<std::ptrdiff_t>(i));
    const auto response = CallServer<v1::GetAuthorityResponse>(
        *MakeEnrollmentChannel(address, ""), "", v1::GetAuthorityRequest(), kLeaderProbeTimeout);
    if (!response.ok() || response->cluster_id() != cluster_id) return;
    fingerprint = security::FingerprintOf(response->authority()).value_or("");
  });
  std::erase_if(leaders, [](const auto& leader) { return leader.second.empty(); });
  return leaders;
}

// The name of a lost machine may now lead to this one.
bool IsAliasOfOwnAddress(const KnownNodes& known, const std::string& address) {
  const uint16_t port = PortOfAddress(address);
  return absl::c_any_of(known.own_addresses,
                        [&](const std::string& own) { return PortOfAddress(own) == port; }) &&
         IsOwnHost(address);
}

bool LeaderExcludes(const std::string& leader, const std::string& cluster_id) {
  const absl::Status status =
      CallServer<v1::ListNodesResponse>(*MakeChannel(leader), cluster_id, v1::ListNodesRequest(),
                                        kLeaderProbeTimeout)
          .status();
  return IsRevokedError(status) || IsNodeUnknown(status);
}

}  // namespace

bool IsOnlyVoter(const v1::GetMembersResponse& stored, bool formatted_as_spare) {
  // A spare that is catching up may have an old membership in which an earlier directory was the only voter.
  return !formatted_as_spare && absl::c_all_of(stored.members(), [&](const auto& member) {
    return member.voter() == (member.node_id() == stored.node_id());
  });
}

KnownNodes ReadKnownNodes(FileSystem& fs, const std::string& directory,
                          const security::StoredSecurity& stored) {
  KnownNodes known{.cluster_id = stored.cluster_id,
                   .addresses = {stored.controllers.begin(), stored.controllers.end()},
                   .own_addresses = {stored.address}};
  shardctl::Options controller;
  controller.folder = directory;
  v1::ListNodesResponse cluster;
  v1::QueryResponse shards;
  std::string authorities;
  if (!shardctl::ReadStoredCluster(fs, controller, cluster, shards, authorities).ok()) return known;
  if (cluster.nodes_size() <= 1 && known.addresses.size() <= 1) return known;
  const auto identity = ReadMemberIdentity(fs, directory);
  const auto group = ReadStoredMembers(fs, directory);
  if (!identity.ok() || !group.ok()) return known;
  known.cluster_id = identity->cluster_id;
  known.only_voter = IsOnlyVoter(*group, identity->joined);
  for (const v1::Node& node : cluster.nodes()) {
    if (node.node_id() == group->node_id()) known.own_addresses.insert(node.address());
    // A machine that is locked out has no say over a cluster that has grown again.
    const bool may_lead = known.only_voter || !stored.revoked.contains(node.principal_id());
    if (node.state() != v1::NODE_STATE_REMOVED && may_lead) known.addresses.insert(node.address());
  }
  return known;
}

absl::Status CheckForSecondCluster(const KnownNodes& known, TrustAgent& trust, bool listening) {
  const security::StoredSecurity stored = trust.store().Get();
  std::set<std::string> addresses = known.addresses;
  if (listening) {
    for (const std::string& own : known.own_addresses) addresses.erase(own);
  } else {
    addresses.erase(stored.address);
  }
  for (const auto& [leader, fingerprint] : FindLeaders(known.cluster_id, addresses)) {
    if (listening && IsAliasOfOwnAddress(known, leader)) continue;
    if (known.only_voter) {
      return absl::FailedPreconditionError(absl::StrCat(
          leader,
          " leads a second cluster with this one's id; after a restore, stop all other machines "
          "before you start the restored one"));
    }
    if (!stored.has_certificate()) continue;
    if (!TrustsAuthority(stored.credentials, fingerprint)) {
      return InvalidArgument(absl::StrCat("the cluster at ", leader,
                                          " has other keys than this machine, after a restore or a "
                                          "rotation; run 'ballast machine add' "
                                          "there and start this one with --join"));
    }
    if (LeaderExcludes(leader, stored.cluster_id)) {
      trust.store()
          .UpdateAnyway([](security::StoredSecurity& next) { next.locked_out = true; })
          .IgnoreError();
      return InvalidArgument(kLockedOutText);
    }
  }
  return absl::OkStatus();
}

bool IsExcludedAt(const std::set<std::string>& addresses, const std::string& cluster_id) {
  return absl::c_any_of(FindLeaders(cluster_id, addresses), [&](const auto& leader) {
    return LeaderExcludes(leader.first, cluster_id);
  });
}

bool TrustsAuthority(const security::Credentials& credentials, const std::string& fingerprint) {
  const auto trusted = security::ReadAuthorities(credentials.authority);
  return !trusted.ok() || absl::c_any_of(*trusted, [&](const security::Authority& one) {
    return one.fingerprint == fingerprint;
  });
}

}  // namespace ballast::standalone
