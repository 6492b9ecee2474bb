// SPDX-License-Identifier: Apache-2.0
#include <iostream>
#include <memory>
#include <string>
#include <utility>

#include "absl/algorithm/container.h"
#include "absl/cleanup/cleanup.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "admin/console/console.h"
#include "admin/objects/services.h"
#include "common/base/log.h"
#include "common/base/printable.h"
#include "common/base/status_macros.h"
#include "common/cli/descriptors.h"
#include "common/cli/stop_signal.h"
#include "common/env/clock.h"
#include "common/env/files/file_system.h"
#include "common/env/memory_budget.h"
#include "common/metrics/exporter.h"
#include "common/rpc/bulk/bulk_channel.h"
#include "common/security/join_token.h"
#include "common/security/security_directory.h"
#include "common/types/error_texts.h"
#include "importer/backup/added_disks.h"
#include "programs/ballastd/cluster/node_keeper.h"
#include "programs/ballastd/disks/degraded_start.h"
#include "programs/ballastd/disks/disk_access.h"
#include "programs/ballastd/disks/disk_entries.h"
#include "programs/ballastd/disks/disk_probe.h"
#include "programs/ballastd/disks/disk_survey.h"
#include "programs/ballastd/hold/hold_files.h"
#include "programs/ballastd/hold/hold_keeper.h"
#include "programs/ballastd/membership/enrollment.h"
#include "programs/ballastd/metadata/metadata_directories.h"
#include "programs/ballastd/minio/conversion.h"
#include "programs/ballastd/minio/preparation.h"
#include "programs/ballastd/minio/root_key.h"
#include "programs/ballastd/minio/settings.h"
#include "programs/ballastd/options.h"
#include "programs/ballastd/process/health_metrics.h"
#include "programs/ballastd/process/restart.h"
#include "programs/ballastd/process/systemd.h"
#include "programs/ballastd/process/watchdogs.h"
#include "programs/ballastd/start/earlier_state.h"
#include "programs/ballastd/start/greeting.h"
#include "programs/ballastd/start/key_wrapping.h"
#include "programs/ballastd/start/start_settings.h"
#include "programs/ballastd/start/start_wait.h"
#include "programs/ballastd/store.h"
#include "s3/endpoint.h"
#include "s3/observe/recent_log.h"
#include "s3/waiting_endpoint.h"

// Read by jemalloc: threads keep the buffers of objects of a block or two, and an idle process
// returns the memory that it has freed. Buffers of whole chunks are reused like all others; by default
// each would be returned at once, and its successor would fault in every page.
const char* malloc_conf =
    "tcache_max:131072,background_thread:true,max_background_threads:1,oversize_threshold:0";

namespace ballast::standalone {
namespace {

// The keys belong to the cluster. A machine that joins must not replace one with its own setting,
// and of identical peers only the founder generates one.
absl::StatusOr<ProvisionedKey> ProvisionOwnKey(Store& store, const Options& options, bool first) {
  const client::AccessKey& wanted = options.first_key;
  if (options.minio_root && (!store.joined() || !options.join.peers.empty())) {
    return ProvisionRootKey(store.client(), wanted, store.NodeKey(), options.store.disks);
  }
  if (!store.joined()) return ProvisionKey(store.client(), wanted, first, store.NodeKey());
  if (options.join.peers.empty() || wanted.id.empty() || wanted.secret.empty()) {
    ProvisionedKey none;
    if (!wanted.secret.empty()) {
      none.note = absl::StrCat(options.minio_root ? "MINIO_ROOT_USER" : "--secret-key",
                               " was NOT applied: a joined machine uses the cluster's access keys");
    }
    return none;
  }
  const auto provision = [&] {
    return ProvisionKey(store.client(), wanted, /*first=*/false, store.NodeKey());
  };
  absl::StatusOr<ProvisionedKey> key = provision();
  return key.ok() ? key : provision();  // a peer was faster
}

std::unique_ptr<StartWatchdog> WatchStart(const DiskProbe& probe, const StoreOptions& options) {
  return std::make_unique<StartWatchdog>(
      probe, [degraded = options.degraded, recovers = !options.recover.empty()](
                 const auto& responding, const auto& hung) {
        if (recovers)
          return absl::FailedPreconditionError("--recover is not repeated automatically");
        return CheckStartWithout(responding, hung, degraded);
      });
}

void WatchStop(const Store& store, const Options& options, int exit_code) {
  std::vector<std::string> directories;
  for (const NodeDisk& disk : store.Directories()) {
    if (!options.store.host.still_hangs(disk.path)) directories.push_back(disk.path);
  }
  StartStopWatchdog(std::move(directories), exit_code);
}

void Reload(Store& store, const Options& options) {
  absl::StatusOr<std::vector<std::string>> disks = ReadDisksAgain(options);
  if (disks.ok()) {
    std::erase_if(*disks, options.store.host.still_hangs);
    store.ReloadDisks(*disks);
  } else {
    LogError("ballastd.reload_failed", {{"error", disks.status().message()}});
  }
}

// Adds what it did to the notes.
absl::Status ApplyProvisionFile(Store& store, const s3::EndpointOptions& s3, Options& options) {
  // The file may name targets of MinIO's stored configuration, which the conversion has just added.
  if (options.converted) RETURN_IF_ERROR(DeclareIntegrations(store, options));
  ASSIGN_OR_RETURN(const apply::Report report,
                   apply::Provision(*options.provision, store.client(), s3, store.NodeKey()));
  options.notes.push_back(absl::StrCat(options.provision_file, ": ", apply::Summary(report)));
  options.notes.insert(options.notes.end(), report.warnings.begin(), report.warnings.end());
  return absl::OkStatus();
}

// What stands in for the node until it serves, and lets a signal end the start.
struct Starting {
  Starting(const Options& options, const s3::EndpointOptions& s3)
      : endpoint(s3), console(options.console, options.s3) {}

  s3::WaitingEndpoint endpoint;
  s3::console::WaitingConsole console;
  std::unique_ptr<StartStopGuard> stop_guard;
  std::unique_ptr<StartWatchdog> watchdog;
};

absl::StatusOr<int> Serve(Store& store, gateway_rpc::Services& services, DrainService& removal,
                          Options& options, const s3::EndpointOptions& s3,
                          MinioConversion& conversion, std::unique_ptr<Starting>& starting) {
  const auto directories = WithMetadata(options.store.disks, options.store.metadata);
  for (const std::string& disk : directories) MakeDiskPrivate(disk);
  // A record can only be replaced while the store runs.
  const auto unless_lost = [&options](const absl::Status& status) {
    if (!IsLostContent(status)) return status;
    options.notes.emplace_back("some options were NOT applied: a record that they need is damaged");
    return absl::OkStatus();
  };
  const auto run = [&](absl::FunctionRef<absl::Status()> step) {
    return unless_lost(store.RunStartStep(nullptr, step));
  };
  RETURN_IF_ERROR(DeclareIntegrations(store, options));
  RETURN_IF_ERROR(run([&] { return conversion.Run(store, s3); }));
  if (options.conversion.prepares())
    return EndPreparation(conversion.preparation_report(), std::cout);
  RETURN_IF_ERROR(run(
      [&] { return SettleKeyWrapping(store, directories, /*is_checked=*/false, options.notes); }));
  RETURN_IF_ERROR(store.RunStartStep(
      nullptr, [&] { return conversion.RestrictRoot(store.client(), options.first_key); }));
  RETURN_IF_ERROR(run([&] { return conversion.machines().Finish(store.client()); }));
  conversion.OnFinished();
  const std::unique_ptr<SkippedDataWatch> skipped = conversion.WatchSkippedData(store);
  options.notes.insert(options.notes.end(), conversion.notes().begin(), conversion.notes().end());
  options.converted = conversion.awaits_first_key();
  // Buckets and a supplied key exist before the first health check passes. A secret is generated
  // only when nothing can fail before it is printed.
  CrashIfTested("provisioning");
  RETURN_IF_ERROR(
      run([&] { return ProvisionBuckets(store.client(), options.buckets, store.NodeKey()); }));
  RETURN_IF_ERROR(run([&] { return CreateDirectoryBuckets(store.client(), options); }));
  const bool secret_supplied = !options.first_key.secret.empty();
  bool first = conversion.awaits_first_key();
  ProvisionedKey key;
  if (secret_supplied) {
    RETURN_IF_ERROR(run([&]() -> absl::Status {
      ASSIGN_OR_RETURN(key, ProvisionOwnKey(store, options, first));
      return conversion.OnFirstKey(store.client());
    }));
  }
  if (options.provision != nullptr) {
    RETURN_IF_ERROR(run([&]() -> absl::Status {
      if (!secret_supplied && !first) {
        ASSIGN_OR_RETURN(const auto keys, client::AccessKeys(store.client()).List());
        first = keys.empty();
      }
      return ApplyProvisionFile(store, s3, options);
    }));
  }
  s3::EndpointOptions of_node = s3;
  RETURN_IF_ERROR(ApplyStoredConfiguration(store, options, of_node));
  std::unique_ptr<PeriodicJob> openid_retry;
  RETURN_IF_ERROR(run([&] {
    return s3::ApplyOpenIdSettings(options.openid, store.NodeKey(), store.client(), openid_retry);
  }));
  admin::standby::AskWhetherReplaced(store.client());
  starting.reset();
  of_node.node_id = store.node_id();
  ASSIGN_OR_RETURN(const std::unique_ptr<s3::Endpoint> endpoint,
                   s3::Endpoint::Start(of_node, store.client()));
  services.Start(store.client(), store.controllers_from_here(), *endpoint,
                 options.console.ServesAdminApi(options.s3), of_node.admission.deadline);
  const absl::Cleanup stop_services = [&services] { services.Stop(absl::ZeroDuration()); };
  if (!secret_supplied) {
    RETURN_IF_ERROR(run([&]() -> absl::Status {
      ASSIGN_OR_RETURN(key, ProvisionOwnKey(store, options, first));
      return absl::OkStatus();
    }));
    conversion.OnFirstKey(store.client()).IgnoreError();  // the next start generates another key
  }
  const OptionalConsole console =
      s3::console::Console::Start(options.console, options.s3, *endpoint, store.client(),
                                  absl::StrJoin(store.controllers_from_here(), ","));
  const bool has_console = console.ok() && *console != nullptr;
  gateway_rpc::GracefulStop stop(options.s3, *endpoint, services,
                                 has_console ? &(*console)->drainable() : nullptr);
  removal.SetTarget({.cluster_id = store.cluster_id(), .node_id = store.node_id(), .stop = &stop});
  const absl::Cleanup detach_removal = [&removal] { removal.SetTarget({}); };
  std::string addresses = options.quiet && console.ok() ? "" : ConsoleLine(console);
  if (const std::string url = options.s3.WebsiteUrl(*endpoint); !url.empty() && !options.quiet)
    absl::StrAppend(&addresses, "websites     ", url, "\n");
  std::string greeting = GreetingHead(store, options, endpoint->port(), addresses, key);
  // No later start can show the secret, and the rest can take seconds.
  if (!key.generated_secret.empty()) std::cout << std::exchange(greeting, "") << std::flush;
  greeting += GreetingTail(store, options, endpoint->port(), key);
  std::cout << greeting << std::flush;
  const HealthMetrics health_metrics(store.client());
  const std::string serving = "Serving S3 at " + options.s3.Url(endpoint->port());
  NotifyReady(serving);
  int exit_code = WaitForStop([&] {
    NotifyStatus(serving);  // replaces the error of an earlier --check-config
    Reload(store, options);
  });
  if (exit_code == 0 && IsRestartRequested()) exit_code = kRestartExitCode;
  if (exit_code != kRestartExitCode) {
    NotifyStopping(options.s3.shutdown_delay + options.s3.shutdown_timeout);
  }
  store.ReportStopping();
  const auto [deadline, grace] = stop.Await([&store] { store.TransferLeadership(); });
  // A failure during the drain counts, but a process that was told to stop does not restart.
  if (exit_code == 0 && RequestedExitCode() != kRestartExitCode) exit_code = RequestedExitCode();
  store.set_stop_deadline(deadline);
  WatchStop(store, options, exit_code);
  endpoint->StopQueueing();
  services.Stop(grace);
  if (has_console) (*console)->Stop(grace);
  endpoint->Stop(grace);
  if (exit_code == 2 && removal.requested()) {
    RecordCompleteRemoval(PosixFileSystem(),
                          WithMetadata(options.store.disks, options.store.metadata));
  }
  return exit_code;
}

// The operator did not name these, and cannot leave them out of the command.
void IncludeAddedDisks(FileSystem& fs, const DiskProbe& probe, Options& options) {
  options.store.unnamed = FindUnnamedDisks(fs, options.store.disks, probe);
  if (options.store.unnamed.empty()) return;
  options.store.disks.insert(options.store.disks.end(), options.store.unnamed.begin(),
                             options.store.unnamed.end());
  options.store.disks = StoreDirectories(fs, options.store.disks);  // they know a replaced one
  options.notes.push_back(
      absl::StrCat("'ballast disk add' added ", absl::StrJoin(options.store.unnamed, ", "),
                   "; name every disk at the start, so that it is found if the others are lost"));
}

std::string FailureText(const absl::Status& failure, const Options& options) {
  for (const std::string& disk : options.store.unnamed) {
    if (!absl::StrContains(failure.message(), disk)) continue;
    return absl::StrCat(
        failure.message(), ". ", disk, " is used because the file '", backup::kAddedDisksName,
        "' on the other disks lists it; to start without it, unmount it or remove its line");
  }
  return std::string(failure.message());
}

void NoteCopy(const hold::CopiedStore& copy, const Store& store, Options& options) {
  if (!copy.rolled_back.empty()) options.notes.push_back(copy.rolled_back);
  if (copy.defect.empty()) return;
  const client::Redundancy found = store.AwaitRedundancy();
  options.notes.push_back(
      copy.DefectNote(found.known ? std::optional(found.objects_unavailable) : std::nullopt));
}

// So that clients trust the responses of a node that waits for its cluster.
void UseStoredSealingKey(FileSystem& fs, const Options& options) {
  auto directories = SecurityDirectories(WithMetadata(options.store.disks, options.store.metadata));
  if (const auto stored = security::SecurityStore::Open(fs, std::move(directories)); stored.ok())
    options.s3.own_certificate->UseSealingKey((*stored)->Get().sealing_key);
}

absl::StatusOr<int> Run(Options& options) {
  if (options.check_config) {
    RETURN_IF_ERROR(ValidateStoreOptions(options.store));
    if (!options.join.token.empty())
      RETURN_IF_ERROR(security::DecodeJoinToken(options.join.token).status());
    RETURN_IF_ERROR(options.s3.ToOptions().status());
    return 0;
  }
  if (options.conversion.mode == "check") return RunMinioCheck(options, std::cout);
  const bool prepares = options.conversion.prepares();  // MinIO keeps its ports
  if (prepares) RETURN_IF_ERROR(BeginPreparation(options));
  PrepareForcedRestart();
  DiskProbe probe;
  RETURN_IF_ERROR(probe.Run(options.store.disks, options.metadata));
  auto watchdog = WatchStart(probe, options.store);
  auto stop_guard = std::make_unique<StartStopGuard>();
  MaskedFileSystem responding(probe.hung());
  options.store.disks = StoreDirectories(responding, options.store.disks);
  IncludeAddedDisks(responding, probe, options);
  ASSIGN_OR_RETURN(options.store.metadata,
                   ResolveMetadataDirectories(responding, options.store.disks, options.metadata,
                                              options.store.degraded));
  const auto directories = WithMetadata(options.store.disks, options.store.metadata);
  for (const std::string& directory : directories) RETURN_IF_ERROR(CheckNotForeign(directory));
  ASSIGN_OR_RETURN(const std::string ownership, AssumeOwnership(directories));
  if (!ownership.empty()) options.notes.push_back(ownership);
  const std::string host_directory = FindHostDirectory(probe);
  ASSIGN_OR_RETURN(hold::CopiedStore copy, hold::PrepareCopiedStore(directories, host_directory));
  ASSIGN_OR_RETURN(options.store.host, ConsultHost(directories, probe, options.store.degraded));
  // Early, so that its address is logged at any level.
  RETURN_IF_ERROR(metrics::StartExporter("ballastd", options.metrics_address));
  SetLogLevel(options.verbose ? LogLevel::kInfo : LogLevel::kWarning);
  ASSIGN_OR_RETURN(const s3::EndpointOptions s3, options.s3.ToOptions());
  ASSIGN_OR_RETURN(const std::optional<NodeReport> key_on_disk,
                   CheckMasterKeyFile(s3.encryption_key_file, probe.responding(),
                                      absl::c_none_of(directories, IsExistingDisk)));
  RETURN_IF_ERROR(PrepareKeyWrapping(responding, s3, options));
  if (options.s3.signs_itself()) UseStoredSealingKey(responding, options);
  auto starting = std::make_unique<Starting>(options, s3);
  starting->stop_guard = std::move(stop_guard);
  starting->watchdog = std::move(watchdog);
  MinioConversion conversion(
      options.conversion, options.store.disks, [&](const std::string& progress) {
        if (prepares) return absl::StatusOr<int>(0);
        NotifyStatus("Converting the data of MinIO: " + progress);
        starting->console.ShowSentence("This store is converting the data of MinIO: " + progress);
        return starting->endpoint.Show(
            "this store is converting the data of MinIO; its log shows the progress");
      });
  RETURN_IF_ERROR(conversion.Prepare(!options.join.peers.empty() && !options.join.bootstrap_alone,
                                     !options.join.token.empty()));
  // The conversion's survey may have taken that port already.
  if (conversion.pending() && options.join.bootstrap_alone) options.join.s3_address.clear();
  if (prepares || !options.conversion.hosts.empty()) options.join.s3_address.clear();
  options.store.admits_peers = [&conversion] { return !conversion.pending(); };
  RETURN_IF_ERROR(PrepareJoin(PosixFileSystem(), options.join, options.store));
  if (absl::c_none_of(directories, IsExistingDisk)) copy = {};  // a clone has set its files aside
  options.store.on_waiting = [&](absl::string_view reason) {
    if (prepares) return;
    starting->endpoint.Show();
    starting->console.Show(reason);
  };
  gateway_rpc::Services services;
  options.store.services = services.grpc_services();
  conversion.machines().Attach(options.store);
  DrainService removal;
  options.store.services.push_back(&removal);
  static auto* const fs = new hold::HoldingFileSystem();  // calls on a hung disk outlive the store
  hold::HoldKeeper holds(*fs, host_directory);
  options.store.services.push_back(&holds);
  std::vector<std::string> retired;
  const absl::Cleanup erase_keys = [&] { EraseKeysAfterRemoval(PosixFileSystem(), retired); };
  auto started = Store::Start(*fs, options.store, [](const absl::Status& status) {
    LogError("ballastd.failed", {{"error", status.message()}});
    RequestStop(absl::IsInvalidArgument(status) ? 2 : 1);
  });
  if (!started.ok()) return copy.Explain(started.status());
  const std::unique_ptr<Store> store = *std::move(started);
  // Before the holds start, which erases the traces of a copy.
  const auto sessions_job =
      EndEarlierSessions(*store, !copy.rolled_back.empty() || !copy.defect.empty(), options.notes);
  store->SetReporter("holds", [&holds](NodeStorage& storage) { holds.AddReports(storage); });
  if (key_on_disk.has_value()) {
    store->SetReporter("master_key", [report = *key_on_disk](NodeStorage& storage) {
      storage.reports.push_back(report);
    });
  }
  holds.Start(store->cluster_id(), [&store] { return store->Directories(); });
  const absl::Cleanup stop_holds = [&holds] { holds.Stop(); };
  NoteCopy(copy, *store, options);
  const absl::StatusOr<int> exit_code =
      Serve(*store, services, removal, options, s3, conversion, starting);
  if (!exit_code.ok()) return store->NoteFailure(exit_code.status());
  if (*exit_code == 2 && removal.requested()) {
    for (const NodeDisk& disk : store->Directories()) retired.push_back(disk.path);
  }
  return exit_code;
}

}  // namespace
}  // namespace ballast::standalone

int main(int argc, char** argv) {
  ballast::standalone::UseJournalPriorities();
  ballast::s3::KeepRecentLog();
  ballast::standalone::Options options = ballast::standalone::ParseOptionsOrExit(argc, argv);
  ballast::standalone::ExplainThreadShortage();
  if (options.conversion.mode != "check") ballast::BlockStopSignals();
  ballast::AllowManyDescriptors();
  ballast::TuneBulkMemory();
  ballast::UseClockSync(!options.ignore_clock_sync);
  ballast::AdoptMemoryBudget(options.memory_bytes);
  absl::StatusOr<int> ended = ballast::standalone::Run(options);
  if (absl::IsCancelled(ended.status())) {
    // Stopped while it waited for other nodes. If a failure did that, it has its own exit code.
    ended = ballast::IsStopRequested() ? ballast::WaitForStop() : 0;
  }
  if (ended.ok()) {
    if (*ended == ballast::standalone::kRestartExitCode) ballast::standalone::RestartProcess();
    return *ended;
  }
  const std::string failure = ballast::standalone::FailureText(ended.status(), options);
  // A file to provision from has a line for each of its problems.
  const bool lines =
      options.provision != nullptr && absl::StartsWith(failure, options.provision_file + ":");
  ballast::standalone::ReportFailure(absl::StrCat(
      "ballastd: ", lines ? ballast::PrintableLines(failure) : ballast::PrintableText(failure),
      "\n"));
  return absl::IsInvalidArgument(ended.status()) ? 2 : 1;
}
