// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <set>
#include <string>

#include "client/admin/findings.h"
#include "client/admin/machines.h"

// Findings about machines that run: their votes, ports, clocks and backups. Pure.

namespace ballast::client {

// The ballastd that runs this master or controller, or else the process itself.
Subject SubjectOfMember(const Machines& machines, absl::string_view program,
                        const std::string& address);
// "machine node2", "master 10.0.0.5:7500".
std::string Describe(const Subject& subject);

// `down` are the nodes that do not respond at all, which have a finding of their own.
Findings AssessNodes(const ClusterStatus& status, const Machines& machines,
                     const std::set<const v1::Node*>& down);

}  // namespace ballast::client
