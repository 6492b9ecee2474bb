// SPDX-License-Identifier: Apache-2.0
#include "services/shardctl/options.h"

#include "common/cli/command_line.h"
#include "common/cli/server_flags.h"

namespace ballast::shardctl {

Options ParseOptionsOrExit(int argc, char** argv) {
  Options options;
  CommandLine command_line(
      "shardctl",
      "Run a shard controller, which assigns shards to groups and keeps the chunk server registry.",
      "BALLAST_SHARDCTL");
  FlagSet& format = command_line.Verb(
      "format", "Initialize a shard controller directory and print the cluster id");
  format.String("--folder", &options.folder, "Directory to create; its parent must exist")
      .Required();
  format.String("--cluster-id", &options.cluster_id,
                "Cluster UUID; must be the same on all voters (default: generated)");
  format.Uint("--shards", &options.shards,
              "Number of shards, 1 to 65536; fixed for the life of the cluster");
  format.Uint("--node-id", &options.node_id, "Id of this node in --voters");
  format.Addresses("--voters", &options.voters,
                   "All 1, 3 or 5 controllers as NODE=HOST:PORT, separated by commas");
  format.Bool("--join", &options.join,
              "Format a spare for 'ballast member add'; --voters lists only this node");
  format.String("--out", &options.out,
                "Directory for the credentials of a new cluster's administrator, client and other "
                "voters (default: only those of the voters, in FOLDER/credentials)");
  FlagSet& grow = command_line.Verb(
      "grow", "Expand a stopped single-node group to 3 or 5 nodes, keeping its data");
  grow.String("--folder", &options.folder, "Directory initialized by 'format'").Required();
  grow.Addresses("--voters", &options.voters,
                 "All 3 or 5 controllers as NODE=HOST:PORT; this node keeps its current id")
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
  AddMemoryFlag(run, &options.memory_bytes);
  AddMetricsAddressFlag(run, &options.metrics_address);
  const std::string verb = command_line.ParseOrExit(argc, argv);
  options.verb = verb == "format"    ? Options::Verb::kFormat
                 : verb == "grow"    ? Options::Verb::kGrow
                 : verb == "recover" ? Options::Verb::kRecover
                                     : Options::Verb::kRun;
  return options;
}

}  // namespace ballast::shardctl
