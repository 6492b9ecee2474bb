// SPDX-License-Identifier: Apache-2.0
#include "services/chunkserver/options.h"

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "common/base/status_macros.h"
#include "common/cli/command_line.h"
#include "common/cli/server_flags.h"
#include "common/types/cluster/shard_config.h"
#include "common/types/error.h"
#include "services/chunkserver/core/container_format.h"

namespace ballast::chunkserver {

absl::Status ValidateOptions(const Options& options) {
  constexpr uint32_t kDiskThreadsMax = 256;
  if (options.shardctl.empty()) {
    return InvalidArgument("--shardctl needs at least one HOST:PORT");
  }
  for (const std::string& address : options.shardctl) {
    RETURN_IF_ERROR(ValidateAddress(address));
  }
  // As an address of a server, but port 0 picks one.
  const std::string& listen = options.listen;
  RETURN_IF_ERROR(ValidateAddress(
      absl::EndsWith(listen, ":0") ? listen.substr(0, listen.size() - 1) + "1" : listen));
  if (!options.advertise.empty()) {
    RETURN_IF_ERROR(ValidateAddress(options.advertise));
  }
  if (options.disk_threads < 1 || options.disk_threads > kDiskThreadsMax) {
    return InvalidArgument(absl::StrCat("--disk-threads must be 1 to ", kDiskThreadsMax));
  }
  if (options.pack_bytes > kLargeChunkBytesMax) {
    return InvalidArgument(absl::StrCat("--pack-bytes must be at most ", kLargeChunkBytesMax));
  }
  return absl::OkStatus();
}

Options ParseOptionsOrExit(int argc, char** argv) {
  Options options;
  options.pack_bytes = kPackBytesDefault;
  CommandLine command_line("chunkserver", "Store and serve object chunks.", "BALLAST_CHUNKSERVER");
  FlagSet& format =
      command_line.Verb("format", "Initialize a chunk server directory and print the server id");
  format.String("--folder", &options.folder, "Directory to create; its parent must exist")
      .Required();
  format.String("--cluster-id", &options.cluster_id,
                "Cluster UUID (default: requested from shardctl)");
  format.Addresses("--shardctl", &options.shardctl,
                   "Shard controller addresses (HOST:PORT), separated by commas");
  FlagSet& run = command_line.Verb("run", "Serve until SIGTERM");
  run.String("--folder", &options.folder, "Directory initialized by 'format'").Required();
  run.Address("--listen", &options.listen, "HOST:PORT to listen on; port 0 selects a free port");
  run.Address("--advertise", &options.advertise,
              "HOST:PORT at which others reach this server (default: the listen address)");
  run.Addresses("--shardctl", &options.shardctl,
                "Shard controller addresses (HOST:PORT), separated by commas");
  run.String("--name", &options.name,
             "Display name, at most 256 bytes (default: the server's address)");
  run.String("--zone", &options.zone,
             "Failure domain; replicas of a chunk are spread across zones");
  run.Bytes("--capacity-bytes", &options.capacity_bytes,
            "Maximum total size of chunks; 0: the whole file system");
  run.Uint("--disk-threads", &options.disk_threads, "Number of disk I/O threads, 1 to 256");
  run.Bytes("--pack-bytes", &options.pack_bytes,
            "Pack chunks up to this size, at most 4 MiB, into container files; 0: none");
  AddMemoryFlag(run, &options.memory_bytes);
  AddMetricsAddressFlag(run, &options.metrics_address);
  for (FlagSet* verb : {&format, &run}) {
    verb->String(
        "--credentials", &options.credentials,
        "Directory from 'ballast credentials --role node', for a server that cannot obtain "
        "them on its machine (default: FOLDER/security)");
  }
  options.verb = command_line.ParseOrExit(argc, argv) == "format" ? Options::Verb::kFormat
                                                                  : Options::Verb::kRun;
  return options;
}

}  // namespace ballast::chunkserver
