// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>

#include "absl/status/status.h"
#include "client/cli/server_names.h"
#include "protos/master_service.pb.h"

// What `ballast fsck` and `ballast explain` print. Pure.

namespace ballast::client {

struct CopyState {
  bool healthy = false;
  std::string text;
};

// From ChunkExplanation.Replica.standing, whose wording is fixed because scripts read it.
CopyState StateOfCopy(const std::string& standing);

std::string FsckFindingText(const v1::FsckResponse::Finding& finding, const ServerNames& names);
std::string ExplanationText(const v1::ExplainResponse& explanation, const ServerNames& names);

// Adds what to do to the master's refusal of a purge. Any other status is returned unchanged.
absl::Status ExplainRefusedPurge(const absl::Status& status);

}  // namespace ballast::client
