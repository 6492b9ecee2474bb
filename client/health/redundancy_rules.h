// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <vector>

#include "client/admin/redundancy.h"

namespace ballast::client {

// The codes of the findings that an assessment can have.
inline constexpr v1::Finding::Code kAssessedCodes[] = {
    v1::Finding::CODE_REDUNDANCY_UNKNOWN,
    v1::Finding::CODE_NO_LEADER,
    v1::Finding::CODE_METADATA_DAMAGED,
    v1::Finding::CODE_OBJECTS_UNREADABLE,
    v1::Finding::CODE_OBJECTS_LACK_COPIES,
    v1::Finding::CODE_OBJECTS_ON_ONE_MACHINE,
    v1::Finding::CODE_NEW_OBJECTS_LACK_COPIES,
    v1::Finding::CODE_METADATA_LACKS_COPIES,
    v1::Finding::CODE_METADATA_SYNCING,
    v1::Finding::CODE_MACHINE_DOWN,
    v1::Finding::CODE_PORT_UNREACHABLE,
    v1::Finding::CODE_TOO_FEW_VOTERS,
    v1::Finding::CODE_VOTER_DOWN,
    v1::Finding::CODE_VOTER_BEHIND,
    v1::Finding::CODE_VOTER_IMPAIRED,
    v1::Finding::CODE_DISK_FAILED,
    v1::Finding::CODE_DISK_UNHEALTHY,
    v1::Finding::CODE_DISK_FULL,
    v1::Finding::CODE_DISK_NEARLY_FULL,
    v1::Finding::CODE_DISK_GONE,
    v1::Finding::CODE_DISK_DRAINED,
    v1::Finding::CODE_DRAIN_BLOCKED,
    v1::Finding::CODE_REPAIR_LIMITED,
    v1::Finding::CODE_REPAIR_BLOCKED,
    v1::Finding::CODE_QUEUE_STUCK,
    v1::Finding::CODE_REBALANCE_BLOCKED,
    v1::Finding::CODE_DATA_QUARANTINED,
    v1::Finding::CODE_NOT_REDUNDANT,
    v1::Finding::CODE_TWO_MACHINES,
    v1::Finding::CODE_PLAINTEXT_IN_ENCRYPTED_BUCKET,
    v1::Finding::CODE_WRITES_NEED_MACHINE,
    v1::Finding::CODE_CLOCK_SKEW,
    v1::Finding::CODE_BACKUP_FAILED,
    v1::Finding::CODE_NOT_SECURED,
    v1::Finding::CODE_SPACE_SAVINGS,
    v1::Finding::CODE_FEW_METADATA_DIRECTORIES,
    v1::Finding::CODE_SEALING_KEY_MISSING,  // from AssessSealingKeys
    v1::Finding::CODE_DISK_INCOMPLETE,
    v1::Finding::CODE_BACKUPS_ON_DATA_DISKS,
    v1::Finding::CODE_SEALING_KEY_NOT_COPIED,
    v1::Finding::CODE_CONVERSION_INCOMPLETE,
    v1::Finding::CODE_FILES_HELD,
    v1::Finding::CODE_JOB_FAILING,
    v1::Finding::CODE_CLASS_LACKS_DISKS,
    v1::Finding::CODE_CLASS_FILLING,
    v1::Finding::CODE_CLASS_MISPLACED,
};

// Decides what a store survives: the least of what its objects, each group of masters and the
// shard controllers survive. A group needs a majority of its voters, and a voter one current copy
// of its log. The objects include those that would be written next. `groups` add the findings about
// background work, and the usable space of an erasure-coded store. Pure.
Redundancy AssessRedundancy(const ClusterStatus& status, const GroupCopies& copies,
                            const std::vector<MaintenanceClient::OfGroup>& groups = {});

// The objects without a readable copy. None unless all shards were counted.
std::optional<uint64_t> CountUnreadable(const ClusterStatus& status, const GroupCopies& copies);

}  // namespace ballast::client
