// SPDX-License-Identifier: Apache-2.0
#include "services/master/options.h"

#include "common/cli/command_line.h"
#include "common/cli/server_flags.h"
#include "common/types/error.h"

namespace ballast::master {

absl::Status ValidateCacheBytes(uint64_t bytes) {
  return bytes == 0 || bytes >= kCacheBytesMin
             ? absl::OkStatus()
             : InvalidArgument("--cache-bytes must be at least 8MiB");
}

Options ParseOptionsOrExit(int argc, char** argv) {
  Options options;
  CommandLine command_line("master",
                           "Run a member of a master group, which stores the metadata of its "
                           "shards and tracks chunk servers.",
                           "BALLAST_MASTER");
  FlagSet& format = command_line.Verb("format", "Initialize a master directory");
  format.String("--folder", &options.folder, "Directory to create; its parent must exist")
      .Required();
  format
      .String("--cluster-id", &options.cluster_id, "Cluster UUID, as printed by 'shardctl format'")
      .Required();
  format.Uint("--shards", &options.shards,
              "Number of shards, 1 to 65536; must match 'shardctl format'");
  format.Uint("--group", &options.group, "Group number, starting at 1");
  format.Uint("--node-id", &options.node_id, "Id of this node in --voters");
  format.Addresses("--voters", &options.voters,
                   "All 1, 3 or 5 masters of the group as NODE=HOST:PORT, separated by commas");
  format.Bool("--join", &options.join,
              "Format a spare for 'ballast member add'; --voters lists only this node");
  FlagSet& grow = command_line.Verb(
      "grow", "Expand a stopped single-node group to 3 or 5 nodes, keeping its data");
  grow.String("--folder", &options.folder, "Directory initialized by 'format'").Required();
  grow.Addresses(
          "--voters", &options.voters,
          "All 3 or 5 masters of the group as NODE=HOST:PORT; this node keeps its current id")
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
  run.Addresses("--shardctl", &options.shardctl,
                "Shard controller addresses (HOST:PORT), separated by commas");
  run.Bytes("--cache-bytes", &options.cache_bytes, kCacheBytesHelp);
  AddClockFlag(run, &options.ignore_clock_sync);
  AddMemoryFlag(run, &options.memory_bytes);
  AddMetricsAddressFlag(run, &options.metrics_address);
  const std::string verb = command_line.ParseOrExit(argc, argv);
  options.verb = verb == "format"    ? Options::Verb::kFormat
                 : verb == "grow"    ? Options::Verb::kGrow
                 : verb == "recover" ? Options::Verb::kRecover
                                     : Options::Verb::kRun;
  return options;
}

}  // namespace ballast::master
