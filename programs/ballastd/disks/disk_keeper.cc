// SPDX-License-Identifier: Apache-2.0
#include "programs/ballastd/disks/disk_keeper.h"

#include <algorithm>
#include <thread>
#include <utility>

#include "absl/algorithm/container.h"
#include "absl/strings/str_cat.h"
#include "common/base/log.h"
#include "common/base/printable.h"
#include "common/base/status_macros.h"
#include "common/env/clock.h"
#include "common/env/optional_thread.h"
#include "common/env/semaphore.h"
#include "common/rpc/retry_policy.h"
#include "programs/ballastd/addresses.h"
#include "services/chunkserver/control/neighbors.h"
#include "services/shardctl/port_probe.h"

namespace ballast::standalone {
namespace {

constexpr absl::Duration kTickTimeout = absl::Hours(1);  // it may copy the metadata
constexpr absl::Duration kTickInterval = absl::Seconds(1);
constexpr uint64_t kTicksPerScrub = 3600;
constexpr uint64_t kScrubRestFactor = 200;  // a large database is scrubbed less often
constexpr uint32_t kFailedProbesMax = 6;    // three heartbeat intervals
constexpr uint64_t kTicksPerWriteCheck = 10;
// By then the copies of a stopped server no longer count, even at the longest heartbeat interval.
constexpr uint64_t kTicksUntilDead = 240;

// The disks of a ballastd, including those whose chunk server does not run and so reports nothing.
void CollectNodeMetrics(const NodeStorage& storage, metrics::Samples& samples) {
  int metadata_copies = 0;
  for (const NodeDisk& disk : storage.disks) {
    samples.Gauge("ballast_node_disk_up", "0 if the disk has failed or is missing.",
                  disk.problem.empty(), {{"disk", PrintableText(disk.path)}});
    metadata_copies += disk.metadata == NodeDisk::Metadata::kCurrent;
  }
  samples.Gauge("ballast_node_metadata_copies", "Disks of this machine with current metadata.",
                metadata_copies);
}

v1::ServerState StateOf(const v1::Registry& registry, const SurveyedDisk& disk) {
  const v1::RegisteredServer* const server = FindServer(registry, disk);
  return server == nullptr ? v1::SERVER_STATE_ACTIVE : server->state();
}

// A clone that has run as this node may have had the disk at another path.
bool HasStoppedElsewhere(const v1::RegisteredServer& server, const std::string& own_address) {
  constexpr absl::Duration kTimeout = absl::Seconds(3);
  return HostOfAddress(server.address()) != HostOfAddress(own_address) &&
         !shardctl::FindUnreachable({server.address()}, kTimeout).empty();
}

constexpr uint64_t kReturnPauseRoundsMax = 30;

// Reads of a hung disk may be served from the cache. A chunk server can start on a full one.
bool RespondsToWrite(FileSystem& fs, const std::string& disk) {
  const std::string probe = JoinPath(disk, "probe.tmp");
  const absl::Status written = WriteFileAtomically(fs, probe, "probe");
  fs.Remove(probe).IgnoreError();
  return written.ok() || absl::IsResourceExhausted(written);
}

}  // namespace

DiskKeeper::DiskKeeper(FileSystem& fs, Survey survey, const std::vector<std::string>& unnamed,
                       mirror::Mirror& mirror, security::SecurityStore& security)
    : fs_(fs),
      mirror_(mirror),
      security_(security),
      neighbors_(std::make_shared<chunkserver::Neighbors>()),
      survivors_(mirror, security),
      survey_(std::move(survey)),
      running_(survey_.disks.size()),
      return_watch_(fs) {
  std::vector<std::string> named;
  for (size_t i = 0; i < running_.size(); ++i) {
    const std::string& path = survey_.disks[i].path;
    if (absl::c_linear_search(survey_.host_view.hung, path)) continue;
    running_[i].device = fs.Space(path).value_or(SpaceInfo()).device;
    running_[i].named = !absl::c_linear_search(unnamed, path);
    if (running_[i].named) named.push_back(path);
  }
  for (const mirror::MetadataDirectory& directory : survey_.metadata) {
    const std::string& path = directory.place.path;
    if (directory.problem.ok())
      metadata_devices_[path] = fs.Space(path).value_or(SpaceInfo()).device;
  }
  absent_ = backup::ReadAddedDisks(fs, named);
  survivors_.SetWanted(ListSurvivors({}));
  metrics_.emplace(
      [this](metrics::Samples& samples) { CollectNodeMetrics(DescribeAll(), samples); });
}

DiskKeeper::~DiskKeeper() {
  StopMaintenance();
  StopServers();
}

absl::Status DiskKeeper::StartServers(const Cluster& cluster, ShardctlClient& controller,
                                      const StepRunner& run) {
  v1::WatchResponse known;
  const auto prepare = [&]() -> absl::Status {
    for (const std::string& id : cluster.reactivates ? ServerIds() : std::set<std::string>()) {
      v1::SetServerStateRequest request;
      request.set_server_id(id);
      request.set_state(v1::SERVER_STATE_ACTIVE);
      const absl::Status status = controller.SetServerState(request).status();
      if (!absl::IsNotFound(status)) RETURN_IF_ERROR(status);
    }
    ASSIGN_OR_RETURN(known, controller.Watch(v1::WatchRequest()));
    return absl::OkStatus();
  };
  RETURN_IF_ERROR(run(prepare));
  absl::ReleasableMutexLock lock(&mu_);
  cluster_ = cluster;
  survey_.cluster_id = cluster.id;
  survey_.SetRegistry(known.registry());
  RETURN_IF_ERROR(CheckRequiredDisks(survey_));
  const std::vector<SurveyedDisk> disks = survey_.disks;
  lock.Release();
  // Each start syncs its disk. New disks take turns, so that they are numbered in the order given.
  std::vector<absl::Status> outcomes(disks.size());
  std::vector<std::thread> threads;
  for (size_t i = 0; i < disks.size(); ++i) {
    const auto start = [&, i] {
      outcomes[i] = disks[i].problem.ok() ? StartServer(i, disks[i]) : disks[i].problem;
    };
    if (disks[i].server_id.empty() || !TryStartThread(threads, start)) start();
  }
  for (std::thread& thread : threads) thread.join();
  absl::Status first_failure;
  bool any_works = false;
  for (size_t i = 0; i < disks.size(); ++i) {
    const absl::Status& started = outcomes[i];
    any_works |= started.ok();
    if (started.ok()) continue;
    absl::Status named(started.code(), absl::StrCat(disks[i].path, ": ", started.message()));
    if (absl::IsUnavailable(started) || absl::IsInvalidArgument(started)) return named;
    first_failure.Update(named);
    OnFailure(i, started);
  }
  if (!any_works) return first_failure;
  const bool has_new = absl::c_any_of(disks, [](const auto& one) { return one.server_id.empty(); });
  if (!has_new || cluster.reactivates || known.registry().servers().empty())
    return absl::OkStatus();
  return run([&] { return RaiseProtection(controller, known.registry()); });
}

chunkserver::Options DiskKeeper::ServerOptions(size_t index, const std::string& path) const {
  absl::ReaderMutexLock lock(&mu_);
  chunkserver::Options options;
  options.folder = JoinPath(path, "chunkserver");
  options.cluster_id = cluster_.id;
  options.shardctl = cluster_.controllers;
  options.advertise = WithPortOffset(cluster_.address, kFirstDiskPortOffset + index);
  options.listen = ListenAddress(options.advertise);
  options.name = path;
  options.zone = cluster_.zone;
  options.address_remedy = "correct --cluster-address";
  options.pack_bytes = cluster_.pack_bytes;
  options.neighbors = neighbors_;
  options.disk_hangs = [&mirror = mirror_, path] { return mirror.Hangs(path); };
  return options;
}

absl::Status DiskKeeper::StartServer(size_t index, const SurveyedDisk& disk) {
  const chunkserver::Options options = ServerOptions(index, disk.path);
  ASSIGN_OR_RETURN(const bool formatted, fs_.Exists(JoinPath(options.folder, "identity")));
  absl::ReleasableMutexLock reading(&mu_);
  const v1::Registry registry = survey_.registry;
  const v1::RegisteredServer* const known = FindServer(registry, disk);
  // A copy of the disk has run in its place, and is not among the disks now.
  const bool stood_in =
      known != nullptr && known->address() == options.advertise && !survey_.Has(known->name());
  reading.Release();
  if (!formatted) {
    RETURN_IF_ERROR(chunkserver::Format(fs_, options).status());
  } else if (known != nullptr && known->state() == v1::SERVER_STATE_REMOVED) {
    LogWarning(
        "ballastd.disk_removed",
        {{"disk", disk.path}, {"remedy", "omit the disk, or empty it and run 'ballast disk add'"}});
    return absl::OkStatus();
  } else if (known != nullptr && known->boot_epoch() > disk.boot_epoch &&
             (known->name() == disk.path || stood_in ||
              HasStoppedElsewhere(*known, options.advertise))) {
    // An older image of this disk. Its chunks are still valid, and the master repairs what it lacks.
    ASSIGN_OR_RETURN(const auto identity, chunkserver::ServerIdentity::Open(fs_, options.folder));
    RETURN_IF_ERROR(identity->RaiseBootEpoch(known->boot_epoch()));
  }
  ASSIGN_OR_RETURN(auto server, chunkserver::Server::Start(
                                    fs_, options, [this, index](const absl::Status& status) {
                                      OnFailure(index, status);
                                    }));
  absl::MutexLock lock(&mu_);
  survey_.disks[index].server_id = server->identity().server_id();
  running_[index].server = std::move(server);
  return absl::OkStatus();
}

void DiskKeeper::OnFailure(size_t index, const absl::Status& status) {
  absl::MutexLock lock(&mu_);
  survey_.disks[index].problem = status;
}

void DiskKeeper::StartMaintenance(client::Client& client, std::function<void()> each_round) {
  each_round_ = std::move(each_round);
  Tick(client);
  // What fails in a round is reported for its disk.
  maintenance_.Start({.name = "disks",
                      .interval = kTickInterval,
                      .first_delay = kTickInterval,
                      .timeout = kTickTimeout},
                     [this, &client] { return Tick(client); });
  absl::MutexLock lock(&mu_);
  controller_ = &client.controller();
}

void DiskKeeper::StopMaintenance() {
  {
    absl::MutexLock lock(&mu_);
    stopping_ = true;
    controller_ = nullptr;
  }
  mirror_.Interrupt();
  maintenance_.Stop();
}

void DiskKeeper::DrainServers(SteadyTime deadline) {
  std::vector<chunkserver::Server*> servers;
  {
    absl::MutexLock lock(&mu_);
    for (size_t i = 0; i < running_.size(); ++i) {
      if (running_[i].server != nullptr && survey_.disks[i].problem.ok()) {
        servers.push_back(running_[i].server.get());
      }
    }
  }
  for (chunkserver::Server* const server : servers) server->Drain();
  for (const chunkserver::Server* const server : servers) {
    while (server->HasTransfers() && RealClock().SteadyNow() < deadline) {
      Semaphore().WaitFor(absl::Milliseconds(5));
    }
  }
}

void DiskKeeper::StopServers() { StopServersIf(/*only_failed=*/false); }

void DiskKeeper::StopServersIf(bool only_failed) {
  std::vector<std::unique_ptr<chunkserver::Server>> stopped;  // after the lock is released
  absl::MutexLock lock(&mu_);
  for (size_t i = 0; i < running_.size(); ++i) {
    if (!only_failed || !survey_.disks[i].problem.ok()) {
      stopped.push_back(std::move(running_[i].server));
    }
  }
}

// While no controller responds, the last known registry holds.
absl::Status DiskKeeper::RefreshRegistry(ShardctlClient& controller) {
  v1::WatchRequest request;
  request.set_after_config_version(config_version_);
  {
    absl::MutexLock lock(&mu_);
    request.set_registry_version(survey_.registry.version());
  }
  const absl::StatusOr<v1::WatchResponse> response = controller.Watch(request, 2 * kTickInterval);
  RETURN_IF_ERROR(response.status());
  config_version_ = response->config_version();
  absl::MutexLock lock(&mu_);
  if (response->has_registry()) survey_.SetRegistry(response->registry());
  return absl::OkStatus();
}

// What fails on a single disk is that disk's problem, which has its own finding.
JobResult DiskKeeper::Tick(client::Client& client) {
  JobResult result(RefreshRegistry(client.controller()));
  result.has_own_finding = IsRetryable(result.status);  // of the member that does not respond
  each_round_();
  ReportChanges();
  TakeBackReturnedDisks();
  RefreshSurvivors(SurvivorState::Scope::kRoutine);
  mirror_.Maintain(MirrorGoal());
  RefreshSurvivors(SurvivorState::Scope::kPending);
  ReportChanges();
  FailUnwritableDisk(client);
  StopServersIf(/*only_failed=*/true);
  EraseRemovedDisks();
  RestartReturnedServers();
  if (++ticks_ >= scrubbed_at_ + kTicksPerScrub + scrub_rest_ticks_) {
    const SteadyTime begun = RealClock().SteadyNow();
    mirror_.Scrub();
    survivors_.DropCaches();
    scrubbed_at_ = ticks_;
    scrub_rest_ticks_ = kScrubRestFactor * ((RealClock().SteadyNow() - begun) / kTickInterval);
  }
  return result;
}

// The master counts the copies on a disk that can be read but not written, and so repairs nothing.
// Its server is stopped if the other disks can replace it and it holds no last copy.
void DiskKeeper::FailUnwritableDisk(client::Client& client) {
  if (ticks_ < next_write_check_) return;
  next_write_check_ = ticks_ + kTicksPerWriteCheck;
  std::optional<size_t> unwritable;
  std::string server_id;
  {
    absl::ReaderMutexLock lock(&mu_);
    uint32_t writable = 0;
    for (size_t i = 0; i < running_.size(); ++i) {
      if (running_[i].server == nullptr) continue;
      const chunkserver::ChunkStore& store = running_[i].server->store();
      if (store.serving() && store.healthy()) ++writable;
      if (store.serving() && store.failed_probes() >= kFailedProbesMax) unwritable = i;
    }
    if (!unwritable.has_value() || writable < survey_.registry.settings().default_replicas())
      return;
    server_id = survey_.disks[*unwritable].server_id;
  }
  const client::RetryLimits limits = {.total = kTickInterval};
  const auto cost = client.maintenance().CheckRemoval(server_id, {nullptr, limits});
  if (cost.ok() && cost->chunks_lost() == 0 && cost->shards_unsettled() == 0) {
    OnFailure(*unwritable, absl::DataLossError("it does not accept writes"));
    next_write_check_ = ticks_ + kTicksUntilDead;
  }
}

mirror::Goal DiskKeeper::MirrorGoal() const {
  absl::MutexLock lock(&mu_);
  mirror::Goal goal;
  goal.replicas = survey_.registry.settings().default_replicas();
  // A bucket survives no more than the metadata of its objects.
  for (const v1::Protection& rule : survey_.registry.settings().protections()) {
    goal.replicas = std::max(goal.replicas, rule.failures() + 1);
  }
  for (const v1::ClassRule& rule : survey_.registry.settings().classes()) {
    goal.replicas = std::max(goal.replicas, rule.protection().failures() + 1);
  }
  for (const SurveyedDisk& disk : survey_.disks) {
    const v1::ServerState state = StateOf(survey_.registry, disk);
    if (state == v1::SERVER_STATE_REMOVED) {
      goal.intents[disk.path] = mirror::Intent::kVacate;
    } else if (state == v1::SERVER_STATE_DRAINING || !disk.problem.ok()) {
      goal.intents[disk.path] = mirror::Intent::kAvoid;
    }
  }
  survivors_.Restrict(goal);
  return goal;
}

void DiskKeeper::ReportChanges() {
  for (const NodeDisk& disk : DescribeAll().disks) {
    if (std::exchange(logged_problems_[disk.path], disk.problem) == disk.problem) continue;
    if (!disk.problem.empty()) {
      LogError("ballastd.disk_failed", {{"disk", disk.path}, {"error", disk.problem}});
      absl::ReaderMutexLock lock(&mu_);
      for (const Running& one : running_) {
        if (one.server != nullptr && one.server->identity().server_id() == disk.server_id) {
          one.server->store().Suspect();  // new chunks go elsewhere
        }
      }
    } else if (!disk.server_id.empty() || disk.metadata == NodeDisk::Metadata::kCurrent) {
      LogWarning("ballastd.disk_recovered", {{"disk", disk.path}});
    }
  }
}

void DiskKeeper::Relocate(const std::string& address, const std::string& zone) {
  absl::MutexLock lock(&mu_);
  // Which of the registered servers are this node's depends on its address.
  if (std::exchange(survey_.node_address, address) != address) survey_.registry.clear_version();
  cluster_.address = address;
  cluster_.zone = zone;
  for (size_t i = 0; i < running_.size(); ++i) {
    if (running_[i].server != nullptr) {
      running_[i].server->Relocate(WithPortOffset(address, kFirstDiskPortOffset + i), zone);
    }
  }
}

std::string DiskKeeper::cluster_id() const {
  absl::ReaderMutexLock lock(&mu_);
  return cluster_.id;
}

std::set<std::string> DiskKeeper::ServerIds() const {
  absl::ReaderMutexLock lock(&mu_);
  return survey_.ServerIds();
}

std::set<std::string> DiskKeeper::WorkingServers() const {
  std::set<std::string> ids;
  for (const NodeDisk& disk : Describe().disks) {
    if (disk.problem.empty() && !disk.server_id.empty()) ids.insert(disk.server_id);
  }
  return ids;
}

std::set<std::string> DiskKeeper::ServersOfLoneStore() const {
  absl::ReaderMutexLock lock(&mu_);
  std::set<std::string> ids;
  for (const v1::RegisteredServer& server : survey_.registry.servers()) {
    if (survey_.node_address.empty() && IsDiskOf(survey_, server)) ids.insert(server.server_id());
  }
  return ids;
}

void DiskKeeper::DescribeCopy(const mirror::DiskState& copy, NodeDisk& disk,
                              absl::Status& problem) {
  if (!mirror::IsShortage(copy.problem)) problem.Update(copy.problem);
  if (copy.role == mirror::Role::kMember) disk.metadata = NodeDisk::Metadata::kCurrent;
  if (copy.role == mirror::Role::kSyncing) disk.metadata = NodeDisk::Metadata::kSyncing;
}

NodeStorage DiskKeeper::Describe() const {
  const std::vector<mirror::DiskState> copies = mirror_.states();
  absl::ReaderMutexLock lock(&mu_);
  NodeStorage storage;
  storage.metadata_copies_wanted = survey_.registry.settings().default_replicas();
  for (size_t i = 0; i < running_.size(); ++i) {
    const SurveyedDisk& surveyed = survey_.disks[i];
    NodeDisk disk;
    disk.path = surveyed.path;
    disk.device = running_[i].device;
    if (running_[i].server != nullptr) disk.server_id = surveyed.server_id;
    absl::Status problem = surveyed.problem;
    for (const mirror::DiskState& copy : copies) {
      if (copy.path == disk.path) DescribeCopy(copy, disk, problem);
    }
    const bool removed = StateOf(survey_.registry, surveyed) == v1::SERVER_STATE_REMOVED;
    if (!removed) disk.problem = std::string(problem.message());
    if (!removed || disk.metadata != NodeDisk::Metadata::kNone) storage.disks.push_back(disk);
  }
  for (const v1::ServerState state : {v1::SERVER_STATE_ACTIVE, v1::SERVER_STATE_DRAINING}) {
    for (const std::string& path : MissingDisks(survey_, state)) {
      if (survey_.Has(path)) continue;
      NodeDisk& disk = storage.disks.emplace_back();
      disk.path = path;
      disk.problem = "it is missing";
    }
  }
  return storage;
}

bool DiskKeeper::MayHost(const std::string& server_id) const {
  return AnyServer(
      [&](chunkserver::Server& server) { return server.identity().server_id() == server_id; });
}

std::optional<LocalChunk> DiskKeeper::FindOpen(const std::string& server_id,
                                               ChunkHandle handle) const {
  absl::ReaderMutexLock lock(&mu_);
  for (const Running& disk : running_) {
    if (disk.server == nullptr) continue;
    if (auto chunk = disk.server->FindOpen(server_id, handle)) return chunk;
  }
  return std::nullopt;
}

bool DiskKeeper::AnyServer(absl::FunctionRef<bool(chunkserver::Server&)> accepts) const {
  absl::ReaderMutexLock lock(&mu_);
  return std::any_of(running_.begin(), running_.end(), [&](const Running& disk) {
    return disk.server != nullptr && accepts(*disk.server);
  });
}

bool DiskKeeper::WriteOwnChunk(const std::string& server_id, const ChunkInMemory& chunk,
                               const WriteDone& done) const {
  return AnyServer(
      [&](chunkserver::Server& server) { return server.WriteOwnChunk(server_id, chunk, done); });
}

bool DiskKeeper::LoadOwnChunk(const std::string& server_id, const ChunkRange& range,
                              const WriteDone& done) const {
  return AnyServer(
      [&](chunkserver::Server& server) { return server.LoadOwnChunk(server_id, range, done); });
}

bool DiskKeeper::LinkOwn(const v1::LinkChunksRequest& request, v1::LinkChunksResponse& response,
                         const WriteDone& done) const {
  return AnyServer(
      [&](chunkserver::Server& server) { return server.LinkOwn(request, response, done); });
}

bool DiskKeeper::WriteOwn(const v1::WriteSmallChunksRequest& request,
                          v1::WriteSmallChunksResponse& response, const WriteDone& done) const {
  return AnyServer(
      [&](chunkserver::Server& server) { return server.WriteOwn(request, response, done); });
}

std::vector<std::string> ReturnWatch::Poll(const std::map<std::string, Recognize>& awaited) {
  ++round_;
  for (auto& [path, disk] : disks_) {
    if (!awaited.contains(path)) disk.probe.reset();
  }
  std::vector<std::string> returned;
  for (const auto& [path, recognize] : awaited) {
    Disk& disk = disks_[path];
    const Outcome outcome = disk.probe == nullptr ? Outcome::kAway : disk.probe->load();
    if (outcome == Outcome::kReturned) {
      returned.push_back(path);
      disk.probe.reset();
      disk.next_round = round_ + disk.pause_rounds;
      disk.pause_rounds = std::min(2 * disk.pause_rounds, kReturnPauseRoundsMax);
    } else if (outcome == Outcome::kAway && round_ >= disk.next_round) {
      StartProbe(path, recognize, disk);
    }
  }
  return returned;
}

void ReturnWatch::StartProbe(const std::string& path, const Recognize& recognize, Disk& disk) {
  const auto outcome = std::make_shared<std::atomic<Outcome>>(Outcome::kPending);
  const auto probe = [&fs = fs_, path, recognize, outcome] {
    *outcome =
        recognize(fs, path) && RespondsToWrite(fs, path) ? Outcome::kReturned : Outcome::kAway;
  };
  if (TryStartDetached(probe)) disk.probe = outcome;
}

}  // namespace ballast::standalone
