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
  FlagSet& run = AddMemberVerbs(command_line, options, "controllers");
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
