// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>

#include "client/admin/findings.h"
#include "protos/admin_replication.pb.h"

// The results of the background check in words and findings. Pure.

namespace ballast::admin {

// "2026-12-24T12:00:03Z: 41 keys compared, 2.0 MiB read; 1 key repaired".
std::string CheckText(const v1::admin::CopyCheck& check);

// At most one of each kind, however many targets it concerns.
client::Findings CheckFindings(const v1::admin::ReplicationStatus& status);

}  // namespace ballast::admin
