// SPDX-License-Identifier: Apache-2.0
// How soon many clients see a change of configuration; configurations.py starts the groups.
#include <grpcpp/grpcpp.h>

#include <cstdio>
#include <iostream>
#include <map>
#include <memory>
#include <nlohmann/json.hpp>
#include <vector>

#include "absl/synchronization/mutex.h"
#include "absl/time/clock.h"
#include "common/cli/command_line.h"
#include "common/env/executor.h"
#include "common/rpc/channel_pool.h"
#include "common/rpc/peers/shardctl_watcher.h"
#include "common/rpc/status_bridge.h"
#include "protos/shardctl_service.grpc.pb.h"

namespace ballast::bench {
namespace {

struct Options {
  std::string cluster;
  uint32_t watchers = 256;
  uint32_t changes = 20;
  uint32_t groups = 0;
};

// Wall clock, as the logs of the masters have it.
double Now() { return absl::ToDoubleSeconds(absl::Now() - absl::UnixEpoch()); }

struct Seen {
  absl::Mutex mu;
  std::map<uint64_t, std::vector<double>> at ABSL_GUARDED_BY(mu);  // by version

  size_t Count(uint64_t version) {
    absl::MutexLock lock(&mu);
    return at[version].size();
  }
};

int Main(int argc, char** argv) {
  Options options;
  CommandLine line("configurations_bench", "How soon many clients see a configuration.",
                   "BALLAST_BENCH");
  line.global()
      .String("--cluster", &options.cluster, "HOST:PORT of the leading shard controller")
      .Uint("--watchers", &options.watchers, "clients, with a connection each")
      .Uint("--changes", &options.changes, "shards to move, one after the other")
      .Uint("--groups", &options.groups, "that there are");
  line.ParseOrExit(argc, argv);

  const auto stub = v1::ShardControl::NewStub(MakeChannel(options.cluster));
  v1::GetClusterResponse cluster;
  {
    grpc::ClientContext context;
    PrepareContext(context, "", absl::Seconds(10));
    if (!stub->GetCluster(&context, {}, &cluster).ok()) {
      std::cerr << "configurations_bench: no shard controller at " << options.cluster << "\n";
      return 1;
    }
  }
  const auto change = [&](uint32_t shard, uint32_t group) {
    v1::MoveRequest request;
    request.set_shard(shard);
    request.set_group_id(group);
    v1::MoveResponse response;
    grpc::ClientContext context;
    PrepareContext(context, cluster.cluster_id(), absl::Seconds(10));
    const absl::Status status = FromGrpc(stub->Move(&context, request, &response));
    if (!status.ok()) std::cerr << "configurations_bench: " << status << "\n";
    return response.configuration().version();
  };

  Seen seen;
  const std::unique_ptr<Executor> executor = MakeThreadExecutor("watchers");
  std::vector<std::unique_ptr<ShardctlWatcher>> watchers;
  for (uint32_t i = 0; i < options.watchers; ++i) {
    ShardctlWatcher::Events events;
    events.on_configuration = [&seen](const ShardConfig& configuration) {
      absl::MutexLock lock(&seen.mu);
      seen.at[configuration.version.value()].push_back(Now());
    };
    events.on_registry = [](const v1::Registry&) {};
    ShardctlWatcherOptions watch;
    watch.addresses = {options.cluster};
    watchers.push_back(std::make_unique<ShardctlWatcher>(*executor, watch, std::move(events)));
  }

  nlohmann::ordered_json out = nlohmann::ordered_json::array();
  uint64_t last = 0;
  for (uint32_t i = 0; i <= options.changes; ++i) {  // the first one is awaited, not counted
    const double begun = Now();
    const uint64_t version = change(i, i % options.groups + 1);
    while (seen.Count(version) < options.watchers) {
      absl::SleepFor(absl::Milliseconds(10));
    }
    absl::SleepFor(absl::Milliseconds(300));  // the groups apply it, and the shard arrives
    absl::MutexLock lock(&seen.mu);
    if (i > 0 && version > last) {  // the shard was not there already
      out.push_back({{"version", version}, {"begun", begun}, {"seen", seen.at[version]}});
    }
    last = version;
  }
  std::printf("%s\n", out.dump().c_str());
  watchers.clear();
  return 0;
}

}  // namespace
}  // namespace ballast::bench

int main(int argc, char** argv) { return ballast::bench::Main(argc, argv); }
