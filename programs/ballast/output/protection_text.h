// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>

#include "absl/status/status.h"
#include "client/admin/server_names.h"
#include "client/health/findings.h"
#include "client/health/protection.h"
#include "protos/master_service.pb.h"

namespace ballast::client {

// The output of `ballast protection`.
std::string ProtectionText(const ProtectionStatus& status);

// One line without its end; empty if nothing is being converted.
std::string ConversionText(const v1::ProtectionState& state);

// What `ballast fsck` and `ballast explain` print. Pure.

std::string FsckFindingText(const v1::FsckResponse::Finding& finding, const ServerNames& names);
std::string ExplanationText(const v1::ExplainResponse& explanation, const ServerNames& names);

}  // namespace ballast::client
