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
  FlagSet& run = AddMemberVerbs(command_line, options, "masters of the group");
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
