// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/time/time.h"
#include "common/env/files/file_system.h"
#include "protos/cluster_service.pb.h"
#include "protos/membership_service.pb.h"
#include "protos/shardctl_service.pb.h"

namespace ballast::standalone {

// Decides whether a starting node is the only process with its identity. Nothing on a machine tells
// a clone from its original, so the one that runs keeps the node, and the one that starts yields.
// Pure; clone_check.h collects the evidence.

// What a starting node, which has sent no consensus message yet, has found out.
struct CloneEvidence {
  uint32_t node_id = 0;
  std::string address;       // at which it is about to run
  bool moves = false;        // its disks name another address
  bool reachable = true;     // `address` is this machine's, or a connection to it has arrived
  bool needs_peers = false;  // it has no majority alone
  std::map<std::string, v1::GetMembersResponse> controllers;  // that responded, by address
  std::string stalled;  // its previous address, if that accepts connections and does not respond
  absl::Duration heard_for;  // for how long every earlier verdict was kHeard
  absl::Duration election_timeout;
};

struct CloneVerdict {
  // With all but the first two, the node waits and asks again.
  enum class Kind {
    kUnique,
    kDuplicate,    // another process is this node
    kHeard,        // a controller has just had a message from it, possibly from its previous run
    kStalled,      // a paused process may be this node
    kUnreachable,  // its address may be that of a stopped original
  };
  Kind kind = Kind::kUnique;
  std::string address;                // of the other process
  v1::GetMembersResponse group = {};  // with kUnique: the newest that a controller has reported
};

CloneVerdict JudgeClone(const CloneEvidence& evidence);

// The address at which a copy of a node has run since its log was written, or empty. `own` is the
// group in that log, `reported` another controller's, and `addresses` the node's stored and next one.
std::string FindSuccessor(const v1::GetMembersResponse& own, const v1::GetMembersResponse& reported,
                          std::set<std::string> addresses);

// What to tell the operator of node `name`: OK, INVALID_ARGUMENT for a duplicate, or UNAVAILABLE.
absl::Status ExplainClone(const CloneVerdict& verdict, const std::string& name);

// For a joining node that has the directory of a chunk server: the address at which an active node
// other than `node_id` would run that server. Absent if there is none, or if whatever listens there
// may be another server.
std::optional<std::string> AddressOnOtherNode(const v1::ListNodesResponse& cluster,
                                              const v1::Registry& registry, uint32_t node_id,
                                              const std::string& server_id);

// For a joining node that was locked out under the `former_ids`: whether one of these nodes is in good
// standing and has that chunk server. It has then passed a rotation of the keys that this copy has missed.
bool IsKeptByOriginal(const v1::ListNodesResponse& cluster, const std::set<uint32_t>& former_ids,
                      const std::string& server_id);

// Moves what a clone has of its original to DISK/clone.before-join-N, so that it joins like an empty
// machine (programs/ballastd/FORMATS.md). Nothing is deleted. All changes are durable on return.

// Moves all of the store's entries. `directories` are the disks, then the metadata directories.
//   FAILED_PRECONDITION   a process uses one of them; nothing was changed
absl::Status SetCloneAside(FileSystem& fs, const std::vector<std::string>& directories);

// Whether SetCloneAside was interrupted. The directories must then not be used.
bool IsClonePending(FileSystem& fs, const std::vector<std::string>& directories);
// Completes an interrupted SetCloneAside, or reverts one that has moved nothing.
absl::Status ResumeCloneAside(FileSystem& fs, const std::vector<std::string>& directories);

// Moves only the chunk server, atomically. Errors: as SetCloneAside.
absl::Status SetClonedChunksAside(FileSystem& fs, const std::string& disk);

// Reminds the operator of the directories that these functions have left.
void NoteClonedFiles(FileSystem& fs, const std::vector<std::string>& directories,
                     std::vector<std::string>& notes);

}  // namespace ballast::standalone
