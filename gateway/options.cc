// SPDX-License-Identifier: Apache-2.0
#include "gateway/options.h"

#include "absl/strings/str_cat.h"
#include "common/base/byte_units.h"
#include "common/base/ip_network.h"
#include "common/cli/command_line.h"
#include "common/cli/server_flags.h"
#include "common/types/limits.h"

namespace ballast::gateway {
namespace {

constexpr absl::Duration kIntervalMin = absl::Milliseconds(10);
constexpr absl::Duration kIntervalMax = absl::Hours(1);
constexpr uint32_t kPortMax = 65535;

bool IsAddress(const std::string& address) {
  return !HostOfAddress(address).empty() && PortOfAddress(address) != 0;
}

}  // namespace

absl::Status Validate(const Options& options) {
  for (const std::string& address : options.remote.cluster) {
    if (!IsAddress(address)) {
      return absl::InvalidArgumentError(
          absl::StrCat("--cluster: '", address, "' is not a valid HOST:PORT"));
    }
  }
  const EmbeddedBackendOptions& embedded = options.embedded;
  if (options.IsRemote() && !embedded.folder.empty()) {
    return absl::InvalidArgumentError(
        "--folder applies only to the embedded cluster, not to --cluster");
  }
  if (options.IsRemote() && embedded.auto_rebalance) {
    return absl::InvalidArgumentError(
        "--auto-rebalance applies only to the embedded cluster; for a running cluster, use the "
        "rebalance-auto setting");
  }
  if (options.IsRemote() && embedded.groups_port != 0) {
    return absl::InvalidArgumentError(
        "--groups-port applies only to the embedded cluster; a running cluster numbers its own "
        "configurations");
  }
  if (embedded.groups_port > kPortMax) {
    return absl::InvalidArgumentError(absl::StrCat("--groups-port must be at most ", kPortMax));
  }
  if (embedded.chunk_bytes == 0 || embedded.chunk_bytes > kChunkBytesMax) {
    return absl::InvalidArgumentError(
        absl::StrCat("--chunk-bytes must be from 1 to ", FormatBytes(kChunkBytesMax)));
  }
  if (embedded.heartbeat_interval < kIntervalMin || embedded.heartbeat_interval > kIntervalMax) {
    return absl::InvalidArgumentError(absl::StrCat("--heartbeat-interval must be from ",
                                                   absl::FormatDuration(kIntervalMin), " to ",
                                                   absl::FormatDuration(kIntervalMax)));
  }
  return absl::OkStatus();
}

Options ParseOptionsOrExit(int argc, char** argv) {
  Options options;
  CommandLine command_line(
      "gateway",
      "Read JSON requests from standard input and write responses to standard output, using an "
      "embedded cluster or the one given by --cluster. Exits at end of input.",
      "BALLAST_GATEWAY");
  FlagSet& flags = command_line.global();
  // Not from BALLAST_CLUSTER: that is set wherever `ballast` is used, and here it would change what
  // the same input does.
  flags.Addresses("--cluster", &options.remote.cluster,
                  "Shard controller addresses (HOST:PORT) of a running cluster, separated by "
                  "commas (default: run an embedded cluster)");
  flags.String("--folder", &options.embedded.folder,
               "Parent of the embedded cluster's temporary directory, which is removed on exit "
               "(default: $TMPDIR or /tmp)");
  flags.Bytes("--chunk-bytes", &options.embedded.chunk_bytes,
              "Size of chunks created when a message first names them (embedded), at most 64MiB");
  flags.Duration(
      "--heartbeat-interval", &options.embedded.heartbeat_interval,
      "Server heartbeat interval (embedded); a server is dead after 3 missed heartbeats");
  flags.String(
      "--pool", &options.embedded.pool,
      "Routing pool for add_server, remove_server and get_server; see 'ballast pool show'");
  flags.Uint("--groups-port", &options.embedded.groups_port,
             "Port on 127.0.0.1 shared by several gateways, so that set_config and config_update "
             "migrate shards between them (embedded); 0: shards stay in this gateway");
  flags.Bool("--auto-rebalance", &options.embedded.auto_rebalance,
             "Rebalance in the background, as a running cluster does (embedded); otherwise chunks "
             "move only on request");
  flags.Bool("--verbose", &options.verbose,
             "Log informational messages as well as warnings and errors");
  AddMemoryFlag(flags, &options.memory_bytes);
  AddMetricsAddressFlag(flags, &options.metrics_address);
  command_line.ParseOrExit(argc, argv);
  options.remote.pool = options.embedded.pool;
  return options;
}

}  // namespace ballast::gateway
