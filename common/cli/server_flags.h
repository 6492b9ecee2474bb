// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <string>

#include "common/cli/command_line.h"

namespace ballast {

// The flag whose opposite goes to UseClockSync.
inline void AddClockFlag(FlagSet& flags, bool* ignore) {
  flags
      .Bool("--ignore-clock-sync", ignore,
            "Do not trust a synchronized clock: downtime delays expiry and prolongs object locks "
            "until 'ballast clock --confirm'")
      .Environment("BALLAST_IGNORE_CLOCK_SYNC");
}

// The flag whose value goes to AdoptMemoryBudget.
inline void AddMemoryFlag(FlagSet& flags, uint64_t* bytes) {
  flags.Bytes("--memory-bytes", bytes,
              "Memory from which buffers, caches and queues are sized, 256MiB or more; 0: the "
              "limit of the control group, or the machine's memory");
}

// The flag whose value goes to metrics::StartExporter.
inline void AddMetricsAddressFlag(FlagSet& flags, std::string* address) {
  flags.Address("--metrics-address", address,
                "HOST:PORT at which to serve Prometheus metrics, without authentication; port 0 "
                "picks one (default: off)");
}

// The verbs grow, recover and run of a member of a replicated group. Returns run, for further flags.
// `members`: what the help calls them.
template <typename Options>
FlagSet& AddMemberVerbs(CommandLine& command_line, Options& options, const std::string& members) {
  FlagSet& grow = command_line.Verb(
      "grow", "Expand a stopped single-node group to 3 or 5 nodes, keeping its data");
  grow.String("--folder", &options.folder, "Directory initialized by 'format'").Required();
  grow.Addresses("--voters", &options.voters,
                 "All 3 or 5 " + members + " as NODE=HOST:PORT; this node keeps its current id")
      .Required()
      .Footer("Then format the other nodes with the same --voters and start all nodes.");
  FlagSet& recover = command_line.Verb(
      "recover", "Make a stopped survivor the only member after a majority was lost for good");
  recover.String("--folder", &options.folder, "Directory of the surviving member").Required();
  recover.String("--cluster-id", &options.cluster_id, "Cluster UUID, as confirmation")
      .Footer("Writes that only the other members had are lost.");
  FlagSet& run = command_line.Verb("run", "Serve until SIGTERM");
  run.String("--folder", &options.folder, "Directory initialized by 'format'").Required();
  run.Address("--listen", &options.listen, "HOST:PORT to listen on (default: this node's address)");
  run.Address("--advertise", &options.advertise,
              "HOST:PORT at which others reach this node (default: its address in the group)");
  run.String("--credentials", &options.credentials,
             "Directory from 'ballast credentials --role node', for a server that cannot obtain "
             "them on its machine (default: FOLDER/security)");
  run.Duration("--election-timeout", &options.election_timeout,
               "Time without contact with the leader before a new election; use the same value on "
               "all nodes, longer than a write to the slowest disk");
  return run;
}

}  // namespace ballast
