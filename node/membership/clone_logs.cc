// SPDX-License-Identifier: Apache-2.0
#include "node/membership/clone_logs.h"

#include <ifaddrs.h>
#include <netpacket/packet.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <fstream>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "absl/algorithm/container.h"
#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "common/base/status_macros.h"
#include "common/base/uuid.h"
#include "common/raft/raft_disk.h"
#include "common/raft/stored_members.h"
#include "common/raft/suspect_log.h"
#include "common/rpc/server_call.h"
#include "common/rpc/shardctl_client.h"
#include "common/security/crypto.h"
#include "common/security/security_directory.h"
#include "common/types/node_addresses.h"
#include "protos/master_service.pb.h"

namespace ballast::standalone {
namespace {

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

}  // namespace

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
      const auto only_self_votes = [&own](const v1::GroupMember& member) {
        return member.voter() == (member.node_id() == own->node_id());
      };
      if (own.ok() && !own->members().empty() && absl::c_all_of(own->members(), only_self_votes)) {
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

}  // namespace ballast::standalone
