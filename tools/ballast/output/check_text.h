// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>

#include "absl/status/status.h"
#include "client/admin/server_names.h"
#include "client/admin/status_words.h"
#include "protos/master_service.pb.h"

// What `ballast fsck` and `ballast explain` print. Pure.

namespace ballast::client {

std::string FsckFindingText(const v1::FsckResponse::Finding& finding, const ServerNames& names);
std::string ExplanationText(const v1::ExplainResponse& explanation, const ServerNames& names);

}  // namespace ballast::client
