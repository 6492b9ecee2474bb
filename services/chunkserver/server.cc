// SPDX-License-Identifier: Apache-2.0
#include "services/chunkserver/server.h"

#include <algorithm>
#include <atomic>
#include <utility>

#include "absl/memory/memory.h"
#include "absl/strings/strip.h"
#include "common/base/log.h"
#include "common/base/printable.h"
#include "common/base/status_macros.h"
#include "common/base/uuid.h"
#include "common/env/clock.h"
#include "common/env/executor.h"
#include "common/env/files/device_id.h"
#include "common/env/memory_budget.h"
#include "common/metrics/samples.h"
#include "common/rpc/bulk/bulk_channel.h"
#include "common/rpc/peers/patience.h"
#include "common/rpc/peers/shardctl_client.h"
#include "common/rpc/peers/shardctl_watcher.h"
#include "common/rpc/retry_policy.h"
#include "common/rpc/server/grpc_server.h"
#include "common/rpc/server/own_address.h"
#include "common/types/error.h"
#include "common/types/error_texts.h"
#include "services/chunkserver/control/compactor.h"
#include "services/chunkserver/control/copies/chunk_copier.h"
#include "services/chunkserver/control/copies/grpc_chunk_sources.h"
#include "services/chunkserver/control/copies/traffic_control.h"
#include "services/chunkserver/control/grpc_master_streams.h"
#include "services/chunkserver/control/heartbeater.h"
#include "services/chunkserver/control/neighbors.h"
#include "services/chunkserver/control/post_gate.h"
#include "services/chunkserver/control/scrubber.h"
#include "services/chunkserver/rpc/chunk_data_service.h"
#include "services/chunkserver/rpc/local_service.h"
#include "services/chunkserver/rpc/read_stream.h"
#include "services/chunkserver/store/recovery.h"
#include "services/chunkserver/store/stall_monitor.h"
#include "services/chunkserver/store/stored_index.h"

namespace ballast::chunkserver {
namespace {

constexpr absl::Duration kShutdownGrace = absl::Seconds(2);
constexpr absl::Duration kRegisterPause = absl::Seconds(1);
constexpr absl::Duration kScanAtStartMax = absl::Milliseconds(150);
constexpr absl::Duration kIndexInterval = absl::Seconds(1);

std::string FolderOf(const Options& options) {
  absl::string_view folder = options.folder;
  while (folder.size() > 1 && absl::ConsumeSuffix(&folder, "/")) {
  }
  return std::string(folder);
}

ShardctlClientOptions ClientOptions(const Options& options, absl::string_view cluster_id) {
  return {.addresses = options.shardctl, .cluster_id = std::string(cluster_id)};
}

// The metrics of one chunk server, labeled with `disk`. They never touch the disk.

// Runs on the heartbeater's executor.
void CollectDiskMetrics(const std::string& disk, ChunkStore& store, const Heartbeater& heartbeater,
                        metrics::Samples& samples) {
  samples.SetCommonLabels({{"disk", PrintableText(disk)}});
  std::string why;
  const v1::ServerHealth health = heartbeater.Health(&why);
  for (const auto& [state, name] : {std::pair(v1::SERVER_HEALTH_OK, "ok"),
                                    {v1::SERVER_HEALTH_LOADING, "loading"},
                                    {v1::SERVER_HEALTH_DEGRADED, "degraded"},
                                    {v1::SERVER_HEALTH_FAILED, "failed"}}) {
    samples.Gauge("ballast_disk_health", "1 for the state that the disk is in.", health == state,
                  {{"state", name}});
  }

  if (const std::optional<StoreUsage>& seen = heartbeater.disk().usage();
      seen.has_value() && seen->space.has_value()) {
    const StoreUsage usage = store.UsageSince(*seen);
    samples.Gauge("ballast_disk_capacity_bytes", "Size of the file system, or --capacity-bytes.",
                  usage.capacity_bytes);
    const uint64_t reclaimable =
        std::min(usage.chunk_bytes, heartbeater.DeletedBytes() + store.compacting_bytes());
    samples.Gauge(
        "ballast_disk_available_bytes", "Space for new chunks, free or reclaimable.",
        usage.chunk_bytes_max - std::min(usage.chunk_bytes_max, usage.chunk_bytes - reclaimable));
    samples.Gauge("ballast_disk_reclaimable_bytes",
                  "Space of deleted objects that writes can take.", reclaimable);
    samples.Gauge("ballast_disk_stored_bytes", "Space that chunks take.", usage.chunk_bytes);
    samples.Gauge("ballast_disk_chunks", "Replicas and fragments on the disk.", usage.chunk_count);
    samples.Gauge("ballast_disk_corrupt_chunks", "Those of them that are known to be damaged.",
                  usage.corrupt_count);
  }

  const StoreCounters counters = store.counters();
  samples.Counter("ballast_disk_reads_total", "Reads of a chunk or part of one by clients.",
                  counters.reads);
  samples.Counter("ballast_disk_writes_total", "Chunks stored, including copies.", counters.writes);
  samples.Counter("ballast_disk_written_bytes_total", "Bytes of those chunks.",
                  counters.written_bytes);
  for (const auto& [errors, kind] : {std::pair(counters.read_errors, "read"),
                                     {counters.write_errors, "write"},
                                     {counters.checksum_errors, "checksum"}}) {
    samples.Counter("ballast_disk_errors_total", "Failed writes, and chunks found damaged.", errors,
                    {{"kind", kind}});
  }
}

// Runs on the scrubber's executor.
void CollectScrubMetrics(const std::string& disk, const Scrubber& scrubber,
                         metrics::Samples& samples) {
  samples.SetCommonLabels({{"disk", PrintableText(disk)}});
  const Scrubber::Progress progress = scrubber.progress();
  samples.Gauge("ballast_scrub_period_seconds", "Time within which every chunk is to be verified.",
                absl::ToInt64Seconds(progress.period));
  samples.Gauge("ballast_scrub_oldest_age_seconds",
                "Running time since the least recently verified chunk was verified.",
                absl::ToInt64Seconds(progress.oldest_age));
  samples.Counter("ballast_scrub_verified_chunks_total", "Chunks that the scrubber found intact.",
                  progress.verified);
  samples.Counter("ballast_scrub_errors_total",
                  "Chunks that the scrubber found damaged or could not read.", progress.errors);
}

}  // namespace

absl::StatusOr<std::string> Format(FileSystem& fs, const Options& options) {
  RETURN_IF_ERROR(ValidateOptions(options));
  std::string cluster_id = options.cluster_id;
  if (cluster_id.empty()) {
    ShardctlClient shardctl(ClientOptions(options, ""));
    ASSIGN_OR_RETURN(const v1::GetClusterResponse cluster, shardctl.GetCluster());
    cluster_id = cluster.cluster_id();
  }
  const std::string server_id = MakeUuid();
  RETURN_IF_ERROR(FormatFolder(fs, FolderOf(options), cluster_id, server_id));
  return server_id;
}

struct Server::State {
  State(std::unique_ptr<ServerIdentity> identity, const Options& options,
        std::function<void(const absl::Status&)> on_failure)
      : identity_(std::move(identity)),
        on_failure_(std::move(on_failure)),
        disk_hangs_(options.disk_hangs),
        control_(MakeThreadExecutor("heartbeat")),
        gate_(std::make_shared<PostGate>(*control_)),
        pacer_(MakeThreadExecutor("pacer")),
        pacer_gate_(std::make_shared<PostGate>(*pacer_)),
        traffic_(std::make_unique<TrafficControl>(*pacer_, RealClock())),
        scan_helpers_(options.disk_threads),
        disk_(std::make_unique<ThreadPool>("disk", static_cast<int>(options.disk_threads))),
        registrar_(MakeThreadExecutor("registrar")),
        scan_(MakeThreadExecutor("scan")) {}

  ~State() {
    disk_metrics_.reset();
    scrub_metrics_.reset();
    neighbors_->Remove(identity_->server_id());
    Drain();
    local_service_.reset();
    StopExecutor(scan_);
    copier_->Cancel();
    if (port_ != nullptr) {
      port_->Shutdown(kShutdownGrace);
    }
    service_->WaitIdle();
    StopExecutor(registrar_);
    relocated_service_.reset();
    copier_->WaitIdle();
    if (heartbeater_ != nullptr) {
      // Ends the streams; whatever they and the pool still say falls on closed ears.
      gate_->Close();
      StopExecutor(control_);
      heartbeater_.reset();
      streams_.reset();
    }
    pacer_gate_->Close();
    StopExecutor(pacer_);  // nobody waits at a gate any more
    StopExecutor(disk_);
  }

  void StartControl(FileSystem& fs, const Options& options, FenceTable fences) {
    registration_.set_server_id(identity_->server_id());
    registration_.set_address(options.advertise.empty() ? port_->address() : options.advertise);
    registration_.set_zone(options.zone);
    registration_.set_name(options.name);
    unreported_media_ = MediaOfDirectory(fs, options.folder);
    shardctl_ = std::make_unique<ShardctlClient>(ClientOptions(options, identity_->cluster_id()));
    streams_ = std::make_unique<GrpcMasterStreams>(identity_->cluster_id());
    HeartbeaterOptions heartbeat;
    heartbeat.zone = options.zone;
    heartbeat.address = registration_.address();
    heartbeat.incarnation = MakeSeed();
    heartbeat.device_id = DeviceIdOfDirectory(fs, options.folder);
    Heartbeater::Callbacks callbacks;
    callbacks.register_server = [this] { registrar_->Post([this] { Register(); }); };
    callbacks.on_fatal = [this](const absl::Status& status) { Fail(status); };
    callbacks.on_settings = [this](const v1::Settings& settings) {
      traffic_->SetLimits(settings);
      if (!settings.protections().empty()) stripes_->Enable();
      pacer_->Post(
          [this, days = settings.scrub_days() == 0 ? kScrubDaysDefault : settings.scrub_days()] {
            scrubber_->SetPeriod(absl::Hours(24) * days);
          });
    };
    ScrubberOptions scrub;
    scrub.note_file = JoinPath(FolderOf(options), "scrub");
    scrubber_ = std::make_unique<Scrubber>(std::move(scrub), *pacer_, RealClock(), pacer_gate_,
                                           *store_, post_blocking_,
                                           [this] { return traffic_->foreground_factor(); });
    pacer_->Post([this] { scrubber_->Start(); });
    compactor_ =
        std::make_unique<Compactor>(*pacer_, RealClock(), pacer_gate_, *store_, post_blocking_,
                                    [this] { return traffic_->foreground_factor(); });
    pacer_->Post([this] { compactor_->Start(); });
    traffic_->StartBackOff([this] { return scrubber_->read_bytes(); });
    heartbeater_ = std::make_unique<Heartbeater>(
        std::move(heartbeat), *control_, RealClock(), gate_, *store_, *identity_, std::move(fences),
        post_blocking_, *copier_, *traffic_, *streams_, std::move(callbacks));
    control_->Post([this] { heartbeater_->Start(); });
    control_->Post([this] { beats_ = true; });
    ShardctlWatcherOptions watch;
    watch.addresses = options.shardctl;
    watch.cluster_id = identity_->cluster_id();
    ShardctlWatcher::Events events;
    events.on_configuration = std::bind_front(&Heartbeater::OnConfiguration, heartbeater_.get());
    events.on_registry = std::bind_front(&Heartbeater::OnRegistry, heartbeater_.get());
    watcher_ = std::make_unique<ShardctlWatcher>(*control_, std::move(watch), std::move(events));
  }

  void JoinNeighbors() {
    neighbors_->Add(identity_->server_id(),
                    {store_.get(), post_blocking_,
                     [this](v1::TrafficClass traffic) { return traffic_->SendGate(traffic); }});
  }

  void ExportMetrics(const std::string& disk) {
    disk_metrics_.emplace("disk", *control_, [this, disk](metrics::Samples& samples) {
      CollectDiskMetrics(disk, *store_, *heartbeater_, samples);
    });
    scrub_metrics_.emplace("scrub", *pacer_, [this, disk](metrics::Samples& samples) {
      CollectScrubMetrics(disk, *scrubber_, samples);
    });
  }

  // On the registrar's thread, until it succeeds or the server stops.
  void Register() {
    registration_.set_boot_epoch(identity_->boot_epoch());
    const absl::StatusOr<v1::RegisterChunkServerResponse> registered =
        shardctl_->RegisterChunkServer(registration_);
    if (registered.ok()) {
      LogInfo("chunkserver.registered",
              {{"server_index", registered->server_index()}, {"address", registration_.address()}});
      gate_->Post([this, now = registration_, relocated = std::exchange(relocating_, false)] {
        if (relocated) heartbeater_->OnRelocated(now.address(), now.zone());
        heartbeater_->OnRegistered();
      });
      return ReportMedia();
    }
    if (stopping_) {
      return;
    }
    // The trust agent obtains a certificate, or ends the process.
    const bool lacks_certificate =
        absl::IsUnauthenticated(registered.status()) && !IsRevokedError(registered.status());
    if (IsDefinite(registered.status()) && !IsRetryable(registered.status()) &&
        !lacks_certificate) {
      Fail(registered.status());
      return;
    }
    LogWarning("chunkserver.not_registered",
               {{"error", std::string(registered.status().message())}});
    registrar_->RunAfter(kRegisterPause, [this] { Register(); });
  }

  // One boot epoch has one address and zone, so the change takes a new one.
  void Relocate(const std::string& address, const std::string& zone) {
    if (stopping_ || (address == registration_.address() && zone == registration_.zone())) {
      return;
    }
    if (const absl::Status raised = identity_->RaiseBootEpoch(identity_->boot_epoch());
        !raised.ok()) {
      Fail(raised);
      return;
    }
    if (address != registration_.address()) {
      relocated_service_ = std::make_unique<LocalService>(directory_, data_options_, address);
    }
    registration_.set_address(address);
    registration_.set_zone(zone);
    relocating_ = true;
    Register();
  }

  void Scan() {
    const auto is_late = [end = RealClock().SteadyNow() + kScanAtStartMax] {
      return RealClock().SteadyNow() >= end;
    };
    const absl::StatusOr<RecoveryReport> report =
        RecoverFromIndex(*store_, &stopping_, is_late, scan_helpers_, post_blocking_);
    if (!report.ok() && !stopping_) {
      Fail(report.status());
    }
    scan_->RunAfter(kIndexInterval, [this] { SaveIndex(); });
  }

  void SaveIndex() {
    // Single writes would wait for the index's seeks, and leave a start little to read.
    const bool defer =
        store_->AdjustPreallocation() && absl::ToUnixSeconds(RealClock().WallNow()) % 4 != 0;
    const absl::Status saved = defer ? absl::OkStatus() : store_->stored_index().Save();
    if (!saved.ok()) LogWarning("chunk_store.index_not_saved", {{"error", saved.message()}});
    // A write waits for the slowest of its disks, so they all sync their indexes at the same moment.
    const absl::Duration late = (RealClock().WallNow() - absl::UnixEpoch()) % kIndexInterval;
    scan_->RunAfter(saved.ok() ? kIndexInterval - late : absl::Minutes(1), [this] { SaveIndex(); });
  }

  // Controllers refuse it until an upgrade has ended, so it is no part of the registration.
  void ReportMedia() {
    if (unreported_media_.empty() || stopping_) return;
    v1::SetServerLabelRequest request;
    request.set_server_id(identity_->server_id());
    request.set_media(unreported_media_);
    if (shardctl_->Call<v1::SetServerLabelResponse>(request, absl::Seconds(1)).ok()) {
      return unreported_media_.clear();
    }
    if (!stopping_) registrar_->RunAfter(absl::Seconds(30), [this] { ReportMedia(); });
  }

  // Masters are not told: callers that have no other server to turn to must be able to wait.
  void CheckStallLater() {
    pacer_->RunUrgentAfter(StallMonitor::kTick * PatienceFactor(), [this] {
      const StallMonitor::State state = stalls_->Tick(RealClock().SteadyNow());
      const bool stalled = state == StallMonitor::State::kStalled ||
                           (state == StallMonitor::State::kBusy && disk_hangs_ && disk_hangs_());
      if (std::exchange(stalled_, stalled) != stalled) port_->SetDiskResponds(!stalled);
      if (state != StallMonitor::State::kIdle) CheckStallLater();
    });
  }

  void Drain() {
    if (stopping_.exchange(true)) return;
    service_->Drain();
    if (heartbeater_ != nullptr) {
      watcher_.reset();
      RunAndWait(*control_, [this] { heartbeater_->SayStopping(); });
      shardctl_->Shutdown();
    }
  }

  void Fail(const absl::Status& status) {
    if (!failed_.exchange(true)) {
      on_failure_(status);
    }
  }

  const std::unique_ptr<ServerIdentity> identity_;
  const std::function<void(const absl::Status&)> on_failure_;
  const std::function<bool()> disk_hangs_;
  std::atomic<bool> failed_{false};
  std::atomic<bool> stopping_{false};
  std::atomic<bool> news_posted_{false};

  std::unique_ptr<Executor> control_;     // heartbeats; nothing that blocks
  std::shared_ptr<PostGate> gate_;        // leads to control_
  std::unique_ptr<Executor> pacer_;       // lets bytes pass that are under a limit
  std::shared_ptr<PostGate> pacer_gate_;  // leads to pacer_
  std::unique_ptr<TrafficControl> traffic_;
  BulkChannelPool channels_{kIdleConnections, kConnectTimeout};
  std::shared_ptr<StallMonitor> stalls_;
  std::unique_ptr<FileSystem> watched_fs_;
  bool stalled_ = false;  // on pacer_
  std::unique_ptr<ChunkStore> store_;
  StoreDirectory directory_;  // of one
  const size_t scan_helpers_;
  std::unique_ptr<ThreadPool> disk_;
  const PostBlocking post_blocking_ = [disk = disk_.get()](Task task) {
    disk->Post(std::move(task));
  };
  std::unique_ptr<ChunkDataService> service_;
  std::unique_ptr<GrpcServer> port_;
  std::unique_ptr<LocalService> local_service_;
  DataServiceOptions data_options_;
  std::unique_ptr<LocalService> relocated_service_;  // named after the new address; on registrar_
  std::unique_ptr<GrpcChunkSources> network_;
  std::shared_ptr<Neighbors> neighbors_;
  std::unique_ptr<NeighborSources> sources_;
  std::unique_ptr<ChunkCopier> copier_;
  std::unique_ptr<StripeFinder> stripes_;
  std::unique_ptr<Scrubber> scrubber_;    // used on pacer_
  std::unique_ptr<Compactor> compactor_;  // used on pacer_
  std::unique_ptr<GrpcMasterStreams> streams_;
  std::unique_ptr<ShardctlClient> shardctl_;
  v1::RegisterChunkServerRequest registration_;
  std::string unreported_media_;  // on registrar_
  bool relocating_ = false;  // heartbeats still have the previous address and zone; on registrar_
  std::unique_ptr<Heartbeater> heartbeater_;  // used on control_
  bool beats_ = false;  // on control_; reads arrive before heartbeater_ exists
  std::unique_ptr<ShardctlWatcher> watcher_;
  std::unique_ptr<Executor> registrar_;  // calls to shardctl, which block
  std::unique_ptr<Executor> scan_;
  std::optional<metrics::Source> disk_metrics_;
  std::optional<metrics::Source> scrub_metrics_;
};

absl::StatusOr<std::unique_ptr<Server>> Server::Start(
    FileSystem& fs, const Options& options, std::function<void(const absl::Status&)> on_failure) {
  RETURN_IF_ERROR(ValidateOptions(options));
  ASSIGN_OR_RETURN(std::unique_ptr<ServerIdentity> identity,
                   ServerIdentity::Open(fs, FolderOf(options)));
  ASSIGN_OR_RETURN(FenceTable fences, identity->LoadFences());
  auto server = std::make_unique<State>(std::move(identity), options, std::move(on_failure));
  ChunkStoreOptions store;
  store.folder = FolderOf(options);
  store.cluster_id = server->identity_->cluster_id();
  store.capacity_bytes = options.capacity_bytes;
  store.packing.chunk_bytes_max = options.pack_bytes;
  store.packing.seed = MakeSeed();
  store.packing.clock = &RealClock();
  store.keeps_index = true;
  static UnreadWrites of_all_disks(ProcessMemoryBudget().usable_bytes / 16);
  store.unread_writes = &of_all_disks;
  store.on_news = [raw = server.get()] {
    if (!raw->news_posted_.exchange(true)) {
      raw->gate_->Post([raw] {
        raw->news_posted_ = false;
        raw->heartbeater_->OnNews();
      });
    }
  };
  server->stalls_ =
      std::make_shared<StallMonitor>([gate = server->pacer_gate_, raw = server.get()] {
        gate->Post([raw] { raw->CheckStallLater(); });
      });
  server->watched_fs_ = server->stalls_->Watch(fs);
  server->store_ = std::make_unique<ChunkStore>(*server->watched_fs_, std::move(store));
  server->network_ =
      std::make_unique<GrpcChunkSources>(server->channels_, server->identity_->cluster_id());
  server->neighbors_ =
      options.neighbors != nullptr ? options.neighbors : std::make_shared<Neighbors>();
  server->sources_ = std::make_unique<NeighborSources>(server->neighbors_, *server->network_,
                                                       *server->pacer_, server->pacer_gate_);
  server->copier_ = std::make_unique<ChunkCopier>(
      *server->store_, server->post_blocking_, *server->sources_, *server->control_, RealClock(),
      ChunkCopierOptions{.small_copy_bytes_max = SmallCopyMemoryBytes()});
  server->stripes_ = std::make_unique<StripeFinder>(
      server->identity_->cluster_id(), server->gate_, [raw = server.get()](ShardId shard) {
        return raw->beats_ ? raw->heartbeater_->LeadersFor(shard) : std::vector<std::string>();
      });
  server->directory_.Add(ServedStore{.server_id = server->identity_->server_id(),
                                     .boot_epoch = server->identity_->boot_epoch(),
                                     .store = server->store_.get(),
                                     .copier = server->copier_.get(),
                                     .stripes = server->stripes_.get()});
  DataServiceOptions data;
  data.cluster_id = server->identity_->cluster_id();
  data.traffic = server->traffic_.get();
  data.bulk_disk_slots = options.disk_threads;
  server->data_options_ = data;
  server->service_ = std::make_unique<ChunkDataService>(server->directory_, *server->disk_,
                                                        server->channels_, data);
  ASSIGN_OR_RETURN(server->port_,
                   GrpcServer::Start(options.listen, {server->service_.get()}, &TuneBulkServer,
                                     server->service_->bulk_handler()));
  RETURN_IF_ERROR(CheckOwnAddress(
      *server->port_,
      {.address = options.advertise.empty() ? server->port_->address() : options.advertise,
       .remedy = options.address_remedy,
       .controllers = options.shardctl}));
  server->StartControl(fs, options, std::move(fences));
  server->local_service_ =
      std::make_unique<LocalService>(server->directory_, data, server->registration_.address());
  server->JoinNeighbors();
  server->ExportMetrics(options.name.empty() ? FolderOf(options) : options.name);
  server->scan_->Post([raw = server.get()] { raw->Scan(); });
  return absl::WrapUnique(new Server(std::move(server)));
}

Server::Server(std::unique_ptr<State> state) : state_(std::move(state)) {}
Server::~Server() = default;

const std::string& Server::address() const { return state_->port_->address(); }
const ServerIdentity& Server::identity() const { return *state_->identity_; }
ChunkStore& Server::store() { return *state_->store_; }
void Server::Drain() { state_->Drain(); }
bool Server::HasTransfers() const { return state_->service_->HasTransfers(); }

void Server::Relocate(const std::string& address, const std::string& zone) {
  state_->registrar_->Post([raw = state_.get(), address, zone] { raw->Relocate(address, zone); });
}

std::optional<LocalChunk> Server::FindOpen(const std::string& server_id, ChunkHandle handle) {
  return server_id == identity().server_id() ? state_->local_service_->FindOpen(server_id, handle)
                                             : std::nullopt;
}

bool Server::WriteOwnChunk(const std::string& server_id, const ChunkInMemory& chunk,
                           const WriteDone& done) {
  return server_id == identity().server_id() &&
         state_->service_->WriteOwnChunk(store(), chunk, done);
}

bool Server::LoadOwnChunk(const std::string& server_id, const ChunkRange& range,
                          const WriteDone& done) {
  return server_id == identity().server_id() &&
         state_->service_->LoadOwnChunk(store(), range, done);
}

bool Server::WriteOwn(const v1::WriteSmallChunksRequest& request,
                      v1::WriteSmallChunksResponse& response, const WriteDone& done) {
  return request.server_id() == identity().server_id() &&
         state_->service_->WriteOwn(request, response, done);
}

bool Server::LinkOwn(const v1::LinkChunksRequest& request, v1::LinkChunksResponse& response,
                     const WriteDone& done) {
  return request.server_id() == identity().server_id() &&
         state_->service_->LinkOwn(request, response, done);
}

}  // namespace ballast::chunkserver
