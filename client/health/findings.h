// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/strings/string_view.h"
#include "absl/types/span.h"
#include "client/public/cluster_status.h"
#include "protos/findings.pb.h"
#include "protos/master_status.pb.h"
#include "protos/shardctl_service.pb.h"

namespace ballast::client {

// Building and rendering the findings of protos/findings.proto. Pure.

using Findings = std::vector<v1::Finding>;

struct Subject {
  v1::Finding::Subject::Kind kind = v1::Finding::Subject::KIND_STORE;
  std::string name = {};
  std::string server_id = {};
  std::string address = {};
};

struct Remedy {
  std::string text = {};  // empty: none
  std::string command = {};
  bool destructive = false;
};

// Makes all texts printable.
v1::Finding MakeFinding(v1::Finding::Code code, v1::Finding::Severity severity,
                        const Subject& subject, absl::string_view text, const Remedy& remedy = {});

// "TEXT; REMEDY: COMMAND".
std::string FindingLine(const v1::Finding& finding);

// SEVERITY_UNSPECIFIED if there are none.
v1::Finding::Severity WorstSeverity(const Findings& findings);

// "1 disk", "2 disks".
std::string Quantity(uint64_t count, absl::string_view one, absl::string_view many);

// How states of servers and copies are put to an operator. Pure.

// The word for a liveness or an administrative state.
absl::string_view LivenessName(v1::Liveness liveness);
absl::string_view StateName(v1::ServerState state);

// A registered server and what a master says of it (null: no master was asked or it is unknown
// there).
struct ServerView {
  const v1::RegisteredServer* registered;
  const v1::ServerStatus* status;
};
// Without those that were removed, unless these are wanted.
std::vector<ServerView> JoinServers(const ClusterStatus& status, bool with_removed = false);

// Whether any of them responded.
bool SomeAnswer(absl::Span<const ControllerStatus> controllers);

// UNAVAILABLE if some group has no leader, so that a part of all objects cannot be reached, or if
// no shard controller answers: a script that asks for the cluster's state need not read the text.
absl::Status CheckServing(const ClusterStatus& status);

struct CopyState {
  bool healthy = false;
  std::string text;
};

// From ChunkExplanation.Replica.standing, whose wording is fixed because scripts read it.
CopyState StateOfCopy(const std::string& standing);

// Adds what to do to the master's refusal of a purge. Any other status is returned unchanged.
absl::Status ExplainRefusedPurge(const absl::Status& status);

}  // namespace ballast::client
