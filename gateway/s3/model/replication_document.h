// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <pugixml.hpp>
#include <string>

#include "absl/status/status.h"
#include "gateway/s3/http/s3_error.h"
#include "gateway/s3/model/replication_rules.h"

// The ReplicationConfiguration of S3. It covers the targets without from_all. Pure.

namespace ballast::s3 {

inline constexpr ErrorCode kNoSuchTarget{"XMinioAdminRemoteTargetNotFoundError", 404};

// Replaces the rules of those targets by the document's; by none if `root` is null. After a failure, `replication` is
// unspecified. MalformedXML, InvalidRequest, NotImplemented, kNoSuchTarget.
absl::Status ApplyReplicationDocument(pugi::xml_node root, Replication& replication);

// Empty if they have no rules.
std::string ReplicationDocument(const Replication& replication);

}  // namespace ballast::s3
