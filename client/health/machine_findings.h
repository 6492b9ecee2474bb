// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "client/admin/disk_states.h"
#include "client/admin/maintenance_client.h"
#include "client/health/findings.h"
#include "client/health/new_objects.h"
#include "client/health/redundancy_rules.h"

namespace ballast::client {

// What a cluster with several machines, or zones, survives.
struct MachineLosses {
  // How many may be lost at once, whichever they are. None: there is one, or it is not known.
  std::optional<uint32_t> losses;
  uint64_t objects_in_one_zone = 0;
  bool has_room_to_spread = false;  // at least two zones accept writes
  std::string headline;             // empty without `losses`
  std::string two_machines;         // what the loss of each means, if only one of two has voters
  Findings findings;
};

// The least of what the objects and each group's voters survive. Pure.
MachineLosses AssessMachineLosses(const ClusterStatus& status, const Machines& machines,
                                  const std::vector<DiskState>& disks, const GroupCopies& copies,
                                  const NewObjects& new_objects);

// Findings about machines that run: their votes, ports, clocks and backups. Pure.

// The ballastd that runs this master or controller, or else the process itself.
Subject SubjectOfMember(const Machines& machines, absl::string_view program,
                        const std::string& address);
// "machine node2", "master 10.0.0.5:7500".
std::string Describe(const Subject& subject);

// `down` are the nodes that do not respond at all, which have a finding of their own.
Findings AssessNodes(const ClusterStatus& status, const Machines& machines,
                     const std::set<const v1::Node*>& down);

// Findings about repair, drains, rebalancing and quarantined data. Destructive remedies are offered
// only if `all_readable`: every object is known to be readable. Pure.
Findings AssessMaintenance(const ClusterStatus& status, const std::vector<DiskState>& disks,
                           const std::vector<MaintenanceClient::OfGroup>& groups,
                           bool all_readable);

// The findings about the directories of `ballastd --metadata`. `metadata_limits`: the metadata survives
// fewer losses than the objects do. Pure.
Findings AssessMetadataDirectories(const ClusterStatus& status, const Machines& machines,
                                   bool metadata_limits);

// The name of a disk of `member` that can get a missing copy of the metadata; empty: there is none. Pure.
std::string DiskAwaitingMetadata(const MemberStatus& member, const std::vector<DiskState>& disks,
                                 const Machines& machines);

}  // namespace ballast::client
