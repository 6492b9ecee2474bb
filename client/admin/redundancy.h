// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "client/admin/maintenance_client.h"
#include "client/client.h"
#include "protos/findings.pb.h"

namespace ballast::client {

// What a store survives now. Surviving means that every object stays readable.
struct Redundancy {
  std::string text;    // one line: "survives the loss of any 2 disks"
  bool known = false;  // false: `text` says what is missing
  // Less redundancy than configured, or a failed disk or server. Sharing a device is not degraded.
  // While !known, false only means that no such problem has been found.
  bool degraded = false;
  // How many may be lost at once, whichever they are. Set if known.
  std::optional<uint32_t> disk_losses;       // directories on one device are one disk
  std::optional<uint32_t> directory_losses;  // >= disk_losses
  uint64_t objects_unavailable = 0;
  uint64_t objects_with_one_copy = 0;  // inline objects are part of the metadata and not counted
  uint64_t objects_below_wanted = 0;
  std::vector<std::string> metadata_disks;  // directories of ballastd with a current copy
  std::vector<std::string> warnings;        // one line each: a problem and what to do
  // How many machines, or zones, may be lost at once. Set if known and there are several.
  std::optional<uint32_t> machine_losses = std::nullopt;
  uint64_t objects_on_one_machine = 0;  // counted only if there are several
  std::string two_machines = {};        // with two machines: what the loss of each means
  std::string security_warning = {};    // empty if there is none; never makes the store degraded
  // Most severe first. `known`, `degraded`, `warnings` and `security_warning` follow from them.
  std::vector<v1::Finding> findings = {};
  // The parts of `text`.
  std::string headline = {};
  std::vector<std::string> details = {};
  std::string failure_domain = {};  // "machine" or "zone": what machine_losses counts
  v1::Capacity capacity = {};
};

// Asks the cluster; may take seconds with millions of objects. A failure gives !known.
Redundancy GetRedundancy(Client& client, Cancellation* cancel = nullptr);
// The same with a result of Client::Status that the caller already has.
Redundancy GetRedundancy(Client& client, const ClusterStatus& status, Cancellation* cancel);
// The same with the result of GetMaintenance too.
Redundancy GetRedundancy(Client& client, const ClusterStatus& status,
                         const std::vector<MaintenanceClient::OfGroup>& groups,
                         Cancellation* cancel);

// The responses to CountCopies by group id; groups without a leader are absent.
using GroupCopies = std::map<uint32_t, absl::StatusOr<v1::CountCopiesResponse>>;

// Counts neither the copies on disks that are failed or silent, nor those on the servers in `without`.
GroupCopies CountCopies(Client& client, const ClusterStatus& status,
                        const std::set<std::string>& without, Cancellation* cancel);

// The background work of each group; empty unless all respond within two seconds.
std::vector<MaintenanceClient::OfGroup> GetMaintenance(Client& client, const ClusterStatus& status,
                                                       Cancellation* cancel);

}  // namespace ballast::client
