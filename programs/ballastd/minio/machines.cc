// SPDX-License-Identifier: Apache-2.0
#include "programs/ballastd/minio/machines.h"

#include <sys/resource.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <filesystem>
#include <fstream>
#include <set>
#include <system_error>
#include <utility>

#include "absl/algorithm/container.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_split.h"
#include "absl/strings/strip.h"
#include "absl/time/time.h"
#include "catalog/buckets/buckets.h"
#include "catalog/identity/access_keys.h"
#include "common/base/byte_units.h"
#include "common/base/log.h"
#include "common/base/printable.h"
#include "common/base/status_macros.h"
#include "common/cli/disk_arguments.h"
#include "common/env/files/file_system.h"
#include "common/env/optional_thread.h"
#include "common/rpc/server/grpc_server.h"
#include "common/rpc/server/own_address.h"
#include "common/rpc/status_bridge.h"
#include "common/rpc/unary_call.h"
#include "common/security/key_files.h"
#include "common/types/error.h"
#include "importer/backup/install.h"
#include "importer/s3/destination_space.h"
#include "programs/ballastd/disks/disk_entries.h"
#include "programs/ballastd/minio/hosts.h"
#include "programs/ballastd/minio/variables.h"
#include "programs/ballastd/options.h"
#include "programs/ballastd/start/start_settings.h"

namespace ballast::standalone {
namespace {

constexpr char kMachinesRecord[] = "minio_machines";
constexpr char kConvertingField[] = "converting";

// Whether a conversion of several machines is in progress or, for a node that was given their URLs,
// may yet begin.
absl::StatusOr<bool> AwaitsMachines(client::Client& client, bool has_urls, StartRecord& record) {
  ASSIGN_OR_RETURN(record, ReadStartRecordOrBlank(client, kMachinesRecord));
  if (record.generation == 0 && has_urls) {
    ASSIGN_OR_RETURN(const bool unused, IsUnused(client));
    if (unused) return true;
    // The conversion may have made that key or bucket, after the record.
    ASSIGN_OR_RETURN(record, ReadStartRecordOrBlank(client, kMachinesRecord));
  }
  if (!record.Field(kConvertingField).empty()) return true;
  if (!has_urls) return false;
  // The record may be unreadable.
  ASSIGN_OR_RETURN(const StartRecord conversion,
                   ReadStartRecordOrBlank(client, "minio_conversion"));
  return conversion.Field("state") == "copying";
}

}  // namespace

absl::StatusOr<bool> IsUnused(client::Client& client) {
  ASSIGN_OR_RETURN(const auto keys, client::AccessKeys(client).List());
  if (!keys.empty()) return false;
  ASSIGN_OR_RETURN(const auto buckets, s3::Buckets(client).List());
  return buckets.empty();
}

void MinioMachines::Attach(StoreOptions& options) {
  options.services.push_back(&service_);
  if (!flags_.has_weak_secret) return;
  // The cluster proves its secret to anybody, who could then guess a short password offline.
  options.admits_peers = [this] { return takes_part_ && !finished_; };
  options.refuses_peers = [this] { return finished_.load(); };
}

absl::Status MinioMachines::Join(Store& store, const WaitObserver& on_waiting) {
  if (leads()) return Lead(store, on_waiting);
  client::Client& client = store.client();
  const bool has_urls = !flags_.hosts.empty();
  StartRecord record;
  ASSIGN_OR_RETURN(const bool awaits, AwaitsMachines(client, has_urls, record));
  if (!awaits) return absl::OkStatus();
  const std::string began_with = record.Field(kConvertingField);
  const std::string hosts = absl::StrJoin(flags_.hosts, ",");
  const bool is_first = has_urls ? flags_.is_first_host : !store.joined();
  if (is_first && !has_urls && flags_.mode == "ignore") {
    record.fields.erase(kConvertingField);
    return WriteStartRecord(client, record);
  }
  if ((is_first || has_urls) && !began_with.empty() && began_with != hosts) {
    return absl::FailedPreconditionError(
        absl::StrCat("the conversion of MinIO's data on ", began_with,
                     " is incomplete; start with the same URLs as before"));
  }
  OfferDisks(store);
  takes_part_ = true;
  if (!is_first) {
    return AwaitCluster(on_waiting, [&]() -> absl::Status {
      ASSIGN_OR_RETURN(const bool still, AwaitsMachines(client, has_urls, record));
      if (!still) return absl::OkStatus();
      return absl::UnavailableError(
          absl::StrCat(has_urls ? flags_.hosts.front() : "the first machine",
                       " has yet to finish converting MinIO's data; see its log"));
    });
  }
  record.fields[kConvertingField] = hosts;
  RETURN_IF_ERROR(WriteStartRecord(client, record));
  remote_ = std::make_unique<RemoteDisks>(
      RemoteDisks::Options{.cluster_id = store.cluster_id(),
                           .hosts = flags_.hosts,
                           .consumes = flags_.mode == "consume",
                           .minio_may_run = flags_.mode == "prepare" || flags_.mode == "ignore",
                           .own_host = flags_.hosts.front(),
                           .wrapping_key_id = flags_.mode == "ignore"
                                                  ? std::nullopt
                                                  : std::optional(security::WrappingKeyId())},
      cancel_);
  return Lead(store, on_waiting);
}

void MinioMachines::OfferDisks(const Store& store) {
  own_disks_ = source_.paths;
  // Without URLs, its paths may be relative or incomplete.
  if (flags_.hosts.empty()) return;
  MinioFileService::Offer offer{store.cluster_id(), own_disks_, flags_.mode == "consume"};
  for (const NodeDisk& disk : store.Directories()) {
    if (disk.server_id.empty() || !disk.problem.empty()) continue;
    const absl::StatusOr<SpaceInfo> space = PosixFileSystem().Space(disk.path);
    if (space.ok()) offer.server_of_device[space->device] = disk.server_id;
  }
  service_.Open(std::move(offer));
}

absl::Status MinioMachines::Lead(Store& store, const WaitObserver& on_waiting) {
  source_.files = remote_.get();
  RETURN_IF_ERROR(AwaitCluster(on_waiting, [&]() -> absl::Status {
    ASSIGN_OR_RETURN(source_.paths, remote_->Poll());
    if (source_.paths.empty() || flags_.mode == "ignore") return absl::OkStatus();
    return s3::importer::CheckFormed(client::GetRedundancy(store.client()));
  }));
  remote_->TakeOutage();
  return absl::OkStatus();
}

absl::Status MinioMachines::Finish(client::Client& client) {
  if (leads()) {
    ASSIGN_OR_RETURN(StartRecord record, ReadStartRecordOrBlank(client, kMachinesRecord));
    record.fields.erase(kConvertingField);
    RETURN_IF_ERROR(WriteStartRecord(client, record));
    source_.paths = own_disks_;
    source_.files = nullptr;
    remote_.reset();
  }
  service_.Close();
  finished_ = true;
  return absl::OkStatus();
}

absl::Status MinioMachines::Poll() const {
  return leads() ? remote_->Poll().status() : absl::OkStatus();
}

int64_t MinioMachines::LastWrite() const {
  return leads() ? remote_->last_write() : LastMinioWrite(source_.paths);
}

bool MinioMachines::TakeOutage() { return leads() && remote_->TakeOutage(); }

namespace {

using s3::importer::minio::FileResult;
using s3::importer::minio::FileStep;

constexpr int kFileServiceThreads = 16;
constexpr size_t kPieceBytesMax = MiB(1);
constexpr size_t kPieceOverheadBytes = 64;
constexpr uint64_t kReadBytesPerCallMax = GiB(4);
constexpr size_t kStepsBetweenWaitChecks = 4;
constexpr int64_t kWaitsForDiskMin = 3;  // between two checks; fewer may be for locks

int64_t CountWaitsOfThread() {
  rusage usage = {};
  ::getrusage(RUSAGE_THREAD, &usage);
  return usage.ru_nvcsw;
}

// Calls run(i) for each step. Reads of metadata get more threads once they wait for a disk, so that
// it has a queue. Threads would cost more than the reads of cached files.
void ForEachStep(absl::Span<const FileStep> steps, absl::FunctionRef<void(size_t)> run) {
  const bool may_overlap = absl::c_all_of(steps, [](const FileStep& step) {
    return step.kind == FileStep::kList || step.kind == FileStep::kReadAll;
  });
  int64_t waits = CountWaitsOfThread();
  size_t done = 0;
  while (done < steps.size()) {
    run(done++);
    if (!may_overlap || done % kStepsBetweenWaitChecks != 0) continue;
    const int64_t before = std::exchange(waits, CountWaitsOfThread());
    if (waits - before >= kWaitsForDiskMin) break;
  }
  RunInParallel(
      steps.size() - done, [&](size_t i) { run(done + i); }, kFileServiceThreads);
}

// Collects results in messages of bounded size, sends them, and deletes itself.
class ResultStream final : public grpc::ServerWriteReactor<v1::AccessMinioResponse> {
 public:
  void Add(uint32_t step, const FileResult& result) {
    for (const std::string& name : result.directory.subdirectories)
      PieceFor(step, name.size()).add_subdirectories(name);
    for (const std::string& name : result.directory.files)
      PieceFor(step, name.size()).add_files(name);
    for (size_t offset = 0; offset < result.bytes.size(); offset += kPieceBytesMax) {
      const size_t size = std::min(kPieceBytesMax, result.bytes.size() - offset);
      PieceFor(step, size).mutable_data()->append(result.bytes, offset, size);
    }
    v1::AccessMinioResponse::Piece& last = PieceFor(step, result.status.message().size());
    last.set_code(static_cast<uint32_t>(result.status.code()));
    last.set_message(std::string(result.status.message()));
    last.set_used_bytes(result.used_bytes);
    last.set_server_id(result.server_id);
  }

  void Send(const absl::Status& status) {
    if (!status.ok() || sent_ == messages_.size()) {
      Finish(ToGrpc(status));
    } else if (sent_ + 1 == messages_.size()) {
      StartWriteAndFinish(&messages_.back(), grpc::WriteOptions(), grpc::Status::OK);
    } else {
      StartWrite(&messages_[sent_++]);
    }
  }

  void OnWriteDone(bool ok) override {
    Send(ok ? absl::OkStatus() : absl::CancelledError("the caller has gone"));
  }
  void OnDone() override { delete this; }

 private:
  v1::AccessMinioResponse::Piece& PieceFor(uint32_t step, size_t bytes) {
    if (messages_.empty() || last_bytes_ + bytes > kPieceBytesMax) {
      messages_.emplace_back();
      last_bytes_ = 0;
    }
    last_bytes_ += bytes + kPieceOverheadBytes;
    auto& pieces = *messages_.back().mutable_pieces();
    if (pieces.empty() || pieces.Get(pieces.size() - 1).step() != step)
      pieces.Add()->set_step(step);
    return *pieces.Mutable(pieces.size() - 1);
  }

  std::vector<v1::AccessMinioResponse> messages_;
  size_t last_bytes_ = 0;
  size_t sent_ = 0;
};

absl::StatusOr<FileStep> AdmitFileStep(const MinioFileService::Offer& offer,
                                       const v1::AccessMinioRequest::Step& step) {
  if (step.kind() < FileStep::kList || step.kind() > FileStep::kRemoveIfEmpty)
    return absl::InvalidArgumentError("unknown kind of step");
  if (step.kind() >= FileStep::kMayRemove && !offer.consumes)
    return absl::FailedPreconditionError("it was not started with --minio-data consume");
  const auto contains = [path = step.path() + "/"](const std::string& disk) {
    return path.starts_with(disk + "/");
  };
  if (absl::c_none_of(offer.disks, contains)) {
    return absl::FailedPreconditionError(
        "none of its disks of MinIO has " + PrintableText(step.path()) +
        "; mount that disk, or if it is lost, restart the first machine");
  }
  return FileStep{static_cast<FileStep::Kind>(step.kind()), step.path(), step.size_bytes(),
                  step.offset()};
}

FileResult RunOfferedStep(const MinioFileService::Offer& offer, const FileStep& step) {
  if (absl::c_none_of(offer.disks, [&](const auto& disk) { return IsConfinedTo(disk, step); }))
    return {absl::PermissionDeniedError(step.path + " is not a file of MinIO")};
  std::error_code error;
  if ((step.kind == FileStep::kReadAll || step.kind == FileStep::kReadRange) &&
      std::filesystem::is_symlink(step.path, error)) {
    return {absl::PermissionDeniedError(step.path + " is a symbolic link")};
  }
  FileResult result = s3::importer::minio::RunStep(nullptr, step);
  const auto server = offer.server_of_device.find(result.device);
  if (server != offer.server_of_device.end()) result.server_id = server->second;
  return result;
}

absl::Status RunOfferedSteps(const MinioFileService::Offer& offer,
                             const v1::AccessMinioRequest& request, ResultStream& stream) {
  std::vector<FileStep> steps;
  for (const auto& step : request.steps()) {
    ASSIGN_OR_RETURN(steps.emplace_back(), AdmitFileStep(offer, step));
  }
  std::vector<FileResult> results(steps.size());
  std::atomic<uint64_t> bytes = 0;
  ForEachStep(steps, [&](size_t i) {
    if (bytes <= kReadBytesPerCallMax) results[i] = RunOfferedStep(offer, steps[i]);
    bytes += results[i].bytes.size();
  });
  if (bytes > kReadBytesPerCallMax) return absl::ResourceExhaustedError("the call reads too much");
  for (size_t i = 0; i < steps.size(); ++i) {
    stream.Add(static_cast<uint32_t>(i), std::exchange(results[i], {}));
  }
  return absl::OkStatus();
}

}  // namespace

void MinioFileService::Open(Offer offer) {
  const absl::MutexLock lock(&mu_);
  if (pool_ == nullptr) pool_ = std::make_unique<ThreadPool>("minio-files", kFileServiceThreads);
  offer_ = std::make_shared<const Offer>(std::move(offer));
}

void MinioFileService::Close() {
  const absl::MutexLock lock(&mu_);
  offer_ = nullptr;
}

absl::Status MinioFileService::Post(grpc::CallbackServerContext& context,
                                    absl::AnyInvocable<void(const Offer&)> work) {
  const absl::MutexLock lock(&mu_);
  if (offer_ == nullptr) return absl::UnavailableError("it does not offer MinIO's files now");
  RETURN_IF_ERROR(CheckClusterId(context, offer_->cluster_id));
  pool_->Post([offer = offer_, run = std::move(work)]() mutable { run(*offer); });
  return absl::OkStatus();
}

grpc::ServerUnaryReactor* MinioFileService::DescribeMinio(
    grpc::CallbackServerContext* context, const v1::DescribeMinioRequest* /*request*/,
    v1::DescribeMinioResponse* response) {
  grpc::ServerUnaryReactor* const reactor = context->DefaultReactor();
  const absl::Status status = Post(*context, [reactor, response](const Offer& offer) {
    for (const std::string& disk : offer.disks) response->add_disks(disk);
    response->set_running(PrintableText(CheckNoMinioRuns(offer.disks).message()));
    response->set_last_write_unix_ns(LastMinioWrite(offer.disks));
    response->set_consumes(offer.consumes);
    response->set_wrapping_key_id(security::WrappingKeyId());
    reactor->Finish(grpc::Status::OK);
  });
  if (!status.ok()) reactor->Finish(ToGrpc(status));
  return reactor;
}

grpc::ServerWriteReactor<v1::AccessMinioResponse>* MinioFileService::AccessMinio(
    grpc::CallbackServerContext* context, const v1::AccessMinioRequest* request) {
  auto* const stream = new ResultStream();
  const absl::Status status = Post(*context, [stream, request](const Offer& offer) {
    stream->Send(RunOfferedSteps(offer, *request, *stream));
  });
  if (!status.ok()) stream->Send(status);
  return stream;
}

namespace {

// For a huge directory on a slow disk. The connection's keepalive notices a lost machine earlier.
constexpr absl::Duration kFileCallTimeout = absl::Minutes(30);
constexpr absl::Duration kDescribeTimeout = absl::Seconds(10);
constexpr absl::Duration kOutagePause = absl::Milliseconds(500);
constexpr absl::Duration kOutageLogInterval = absl::Seconds(10);
// Keeps a request with paths of the greatest length below the limit of a message.
constexpr size_t kStepsPerCallMax = 512;

struct FileCall {
  std::vector<size_t> indexes;  // of its steps among all
  v1::AccessMinioRequest request;
  grpc::ClientContext context;
  std::unique_ptr<v1::MinioFiles::Stub> stub;
  std::unique_ptr<grpc::ClientReader<v1::AccessMinioResponse>> reader;
};

absl::StatusOr<std::vector<FileResult>> ReceiveResults(const std::string& host, FileCall& call) {
  std::vector<FileResult> results;
  bool in_order = true;
  for (v1::AccessMinioResponse response; call.reader->Read(&response);) {
    for (auto& piece : *response.mutable_pieces()) {
      if (piece.step() == results.size()) results.emplace_back();
      in_order &= size_t{piece.step()} + 1 == results.size();
      if (!in_order) continue;
      FileResult& result = results.back();
      result.directory.subdirectories.insert(piece.subdirectories().begin(),
                                             piece.subdirectories().end());
      result.directory.files.insert(piece.files().begin(), piece.files().end());
      if (result.bytes.empty()) result.bytes.swap(*piece.mutable_data());
      result.bytes += piece.data();
      result.status = absl::Status(static_cast<absl::StatusCode>(piece.code()),
                                   absl::StrCat(host, ": ", piece.message()));
      result.used_bytes = piece.used_bytes();
      result.server_id = piece.server_id();
    }
  }
  RETURN_IF_ERROR(FromGrpc(call.reader->Finish()));
  if (!in_order || results.size() != call.indexes.size())
    return absl::InternalError("its response does not match the request");
  return results;
}

}  // namespace

std::vector<FileResult> RemoteDisks::Run(absl::Span<const FileStep> steps) {
  std::vector<FileResult> results(steps.size());
  std::set<size_t> open;
  const std::string own = options_.own_host + "/";
  // The service names the file systems, and guards the removals.
  const bool only_reads = std::ranges::all_of(
      steps, [](const FileStep& step) { return step.kind < FileStep::kMeasure; });
  std::vector<FileStep> local;
  std::vector<FileResult*> local_results;
  for (size_t i = 0; i < steps.size(); ++i) {
    if (!only_reads || !steps[i].path.starts_with(own)) {
      open.insert(open.end(), i);
      continue;
    }
    local.emplace_back(steps[i]).path.erase(0, own.size() - 1);
    local_results.push_back(&results[i]);
  }
  const auto run_local = [&] {
    ForEachStep(local, [&](size_t i) {
      *local_results[i] = s3::importer::minio::RunStep(nullptr, local[i]);
    });
    local.clear();
  };
  if (open.empty()) run_local();
  while (!open.empty()) {
    std::map<std::string, FileCall> calls;
    for (const size_t index : open) {
      const FileStep& step = steps[index];
      const std::string host = step.path.substr(0, step.path.find('/'));
      FileCall& call = calls[host];
      if (call.indexes.size() == kStepsPerCallMax) continue;
      call.indexes.push_back(index);
      v1::AccessMinioRequest::Step& sent = *call.request.add_steps();
      sent.set_kind(step.kind);
      sent.set_path(step.path.substr(host.size()));
      sent.set_size_bytes(step.size_bytes);
      sent.set_offset(step.offset);
    }
    for (auto& [host, call] : calls) {
      PrepareContext(call.context, options_.cluster_id, kFileCallTimeout);
      call.stub = v1::MinioFiles::NewStub(channels_.Get(host));
      call.reader = call.stub->AccessMinio(&call.context, call.request);
    }
    run_local();  // while the other machines read
    absl::Status outage;
    for (auto& [host, call] : calls) {
      auto received = ReceiveResults(host, call);
      if (!received.ok()) outage = NoteOutage(host, received.status());
      for (size_t i = 0; received.ok() && i < received->size(); ++i) {
        results[call.indexes[i]] = std::move((*received)[i]);
        open.erase(call.indexes[i]);
      }
    }
    if (outage.ok() || !cancel_.WaitFor(kOutagePause)) continue;
    for (const size_t index : open) results[index].status = outage;
    break;
  }
  return results;
}

absl::StatusOr<std::vector<std::string>> RemoteDisks::Poll() {
  std::vector<std::string> disks;
  for (const std::string& host : options_.hosts) {
    const auto found = CallServer<v1::DescribeMinioResponse>(
        *channels_.Get(host), options_.cluster_id, v1::DescribeMinioRequest(), kDescribeTimeout);
    if (!found.ok()) return NoteOutage(host, found.status());
    {
      const absl::MutexLock lock(&mu_);
      const int64_t time = found->last_write_unix_ns();
      int64_t& known = last_write_by_host_.emplace(host, time).first->second;
      last_write_ = std::max(last_write_ + (time > known ? 1 : 0), time);
      known = std::max(known, time);
    }
    if (!found->running().empty() && !options_.minio_may_run)
      return absl::UnavailableError(absl::StrCat(host, ": ", found->running()));
    if (options_.consumes && !found->consumes())
      return absl::UnavailableError(absl::StrCat("start ", host, " with --minio-data consume too"));
    // A machine that began empty already depends on its key, and could not restart with another.
    if (!found->disks().empty() && options_.wrapping_key_id.has_value() &&
        options_.wrapping_key_id != found->wrapping_key_id()) {
      return absl::UnavailableError(
          absl::StrCat("MINIO_KMS_SECRET_KEY differs between this machine and ", host,
                       "; restart the one that lacks MinIO's value"));
    }
    for (const std::string& disk : found->disks()) disks.push_back(host + disk);
  }
  return disks;
}

int64_t RemoteDisks::last_write() const {
  const absl::MutexLock lock(&mu_);
  return last_write_;
}

bool RemoteDisks::TakeOutage() {
  const absl::MutexLock lock(&mu_);
  return std::exchange(had_outage_, false);
}

absl::Status RemoteDisks::NoteOutage(const std::string& host, const absl::Status& failure) {
  const std::string why =
      absl::StrCat("the conversion needs ballastd on ", host, " (", failure.message(), ")");
  const SteadyTime now = RealClock().SteadyNow();
  bool logs = false;
  {
    const absl::MutexLock lock(&mu_);
    had_outage_ = true;
    logs = !next_log_.has_value() || now >= *next_log_;
    if (logs) next_log_ = now + kOutageLogInterval;
  }
  if (logs) LogWarning("ballastd.waits", {{"why", why}});
  return absl::UnavailableError(why);
}

bool HasDiskUrls(const Options& options) {
  return absl::c_any_of(options.store.disks, [](const std::string& disk) {
    return IsDiskUrl(disk) && !IsExistingDisk(disk);
  });
}

absl::Status ResolveMinioHosts(Options& options) {
  StoreOptions& store = options.store;
  JoinOptions& join = options.join;
  auto hosts = PlanMinioHosts(store.disks, options.s3.listen, store.address,
                              [](const std::string& host) { return IsOwnHost(host + ":0"); });
  if (!hosts.ok()) {
    // The name of a new pod is published only after its start.
    const auto has_own_name = [name = NodeNameOf({})](const std::string& host) {
      return host.substr(0, host.find('.')) == name;
    };
    const auto named = PlanMinioHosts(store.disks, options.s3.listen, store.address, has_own_name);
    if (!named.ok()) return hosts.status();
    hosts = named;
  }
  if (absl::StartsWith(store.disks.front(), "https") && options.s3.scheme() != "https://") {
    return InvalidArgument(
        "the disks' URLs use https, but there is no certificate; name its directory in "
        "--certs-dir");
  }
  store.disks = hosts->disks;
  if (hosts->peers.size() == 1) return absl::OkStatus();
  if (!join.peers.empty() || !join.token.empty() || join.bootstrap_alone) {
    return InvalidArgument(
        "the disks' URLs name the machines, so --peers, --join and --bootstrap-alone do not apply");
  }
  options.conversion.hosts = join.peers = hosts->peers;
  options.conversion.is_first_host = hosts->own == 0;
  store.address = hosts->peers[hosts->own];
  join.advice = "stop MinIO there, and start ballastd with the same URLs";
  if (!join.cluster_secret.empty()) return absl::OkStatus();
  if (!options.minio_root) {
    return InvalidArgument(
        "several machines need a shared secret: set MINIO_ROOT_USER and MINIO_ROOT_PASSWORD, or "
        "--cluster-secret");
  }
  join.cluster_secret =
      absl::StrCat("root key of MinIO\n", options.first_key.id, "\n", options.first_key.secret);
  options.conversion.has_weak_secret = options.first_key.secret.size() < kClusterSecretBytesMin;
  options.notes.emplace_back(options.conversion.has_weak_secret
                                 ? "the root password is too short to admit further machines; to "
                                   "add or replace one, give all a --cluster-secret"
                                 : "as in MinIO, the root user and password admit machines to the "
                                   "cluster; --cluster-secret "
                                   "replaces them for that");
  return absl::OkStatus();
}

namespace {

std::vector<std::string> ReadProcessList(const std::string& path) {
  std::ifstream file(path);
  std::vector<std::string> entries;
  for (std::string entry; std::getline(file, entry, '\0');) entries.push_back(entry);
  return entries;
}

// A path of another process, as this one reaches it.
std::string ThroughProcess(const std::string& process, const std::string& path) {
  return absl::StrCat(process, absl::StartsWith(path, "/") ? "/root" : "/cwd/", path);
}

// Empty unless the process is a MinIO server. Otherwise all words that may name its disks.
std::vector<std::string> MinioArguments(const std::string& process) {
  std::vector<std::string> words = ReadProcessList(process + "/cmdline");
  if (words.empty() || !absl::c_linear_search(words, "server") ||
      !absl::StartsWith(std::filesystem::path(words.front()).filename().string(), "minio")) {
    return {};
  }
  // Ballast may be installed under MinIO's name.
  std::error_code error;
  if (std::filesystem::equivalent(process + "/exe", "/proc/self/exe", error)) return {};
  std::string volumes;
  std::string config_file;
  for (const std::string& entry : ReadProcessList(process + "/environ")) {
    absl::string_view value = entry;
    if (absl::ConsumePrefix(&value, "MINIO_VOLUMES=")) volumes = std::string(value);
    if (absl::ConsumePrefix(&value, "MINIO_CONFIG_ENV_FILE=")) config_file = std::string(value);
  }
  const std::string path = ThroughProcess(process, config_file);
  MinioVariables variables(
      {{"MINIO_VOLUMES", volumes},
       {"MINIO_CONFIG_ENV_FILE", std::filesystem::is_regular_file(path, error) ? path : ""}});
  variables.ReadConfigFile().IgnoreError();
  volumes = variables.Peek("MINIO_VOLUMES");
  if (!volumes.empty()) words = absl::StrSplit(volumes, ' ', absl::SkipEmpty());
  for (std::string& word : words) {
    if (const size_t scheme = word.find("://"); scheme != std::string::npos) {
      word.erase(0, word.find('/', scheme + 3));
    }
  }
  return words;
}

bool NamesDisk(const std::string& process, const std::string& word, const std::string& disk) {
  const auto paths = ExpandDisks({word}, [](const std::string&) { return false; });
  return !word.empty() && paths.ok() && absl::c_any_of(*paths, [&](const std::string& path) {
    std::error_code error;
    // The root of another user's process cannot be followed.
    return std::filesystem::equivalent(ThroughProcess(process, path), disk, error) ||
           (access((process + "/root").c_str(), F_OK) != 0 && absl::StartsWith(path, "/") &&
            std::filesystem::equivalent(path, disk, error));
  });
}

// 0 for a missing file.
int64_t ModifiedUnixNs(const std::string& path) {
  struct stat info = {};
  return stat(path.c_str(), &info) == 0 ? absl::ToUnixNanos(absl::TimeFromTimespec(info.st_mtim))
                                        : 0;
}

}  // namespace

absl::Status CheckNoMinioRuns(const std::vector<std::string>& disks) {
  for (const std::string& id : ListOrNone(PosixFileSystem(), "/proc")) {
    if (id.find_first_not_of("0123456789") != std::string::npos) continue;
    const std::string process = "/proc/" + id;
    for (const std::string& word : MinioArguments(process)) {
      for (const std::string& disk : disks) {
        if (!NamesDisk(process, word, disk)) continue;
        return absl::FailedPreconditionError(absl::StrCat("MinIO (process ", id,
                                                          ") is still running on ", disk,
                                                          "; stop it before the conversion"));
      }
    }
  }
  return absl::OkStatus();
}

// MinIO writes every file in this directory first, and then renames it.
int64_t LastMinioWrite(const std::vector<std::string>& disks) {
  int64_t last = 0;
  for (const std::string& disk : disks) {
    const std::string system = JoinPath(disk, backup::kMinioSystemName);
    last = std::max(last, ModifiedUnixNs(JoinPath(system, "tmp")));
  }
  return last;
}

int64_t LastChangeOfMinioRights(const std::vector<std::string>& disks) {
  int64_t last = 0;
  for (const std::string& disk : disks) {
    const std::filesystem::path system = JoinPath(disk, backup::kMinioSystemName);
    std::error_code error;
    for (const char* kind : {"users", "groups", "policies", "policydb", "service-accounts"}) {
      const std::filesystem::path directory = system / "config/iam" / kind;
      last = std::max(last, ModifiedUnixNs(directory));
      for (std::filesystem::recursive_directory_iterator it(directory, error), end; it != end;
           it.increment(error))
        last = std::max(last, ModifiedUnixNs(it->path()));
    }
    for (std::filesystem::directory_iterator it(system / "buckets", error), end; it != end;
         it.increment(error))
      last = std::max(last, ModifiedUnixNs(it->path() / ".metadata.bin"));
  }
  return last;
}

}  // namespace ballast::standalone
