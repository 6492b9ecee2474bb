// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <atomic>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/synchronization/mutex.h"
#include "client/public/cancellation.h"
#include "common/env/executor.h"
#include "common/rpc/channel_pool.h"
#include "importer/minio/disk_conversion.h"
#include "importer/minio/disks/disk_files.h"
#include "programs/ballastd/store.h"
#include "protos/internal/minio_service.grpc.pb.h"

namespace ballast::standalone {

struct ConversionFlags;
struct Options;

// A store that has served has a key or a bucket.
absl::StatusOr<bool> IsUnused(client::Client& client);

// The MinioFiles service. Thread-safe; must outlive its server.
class MinioFileService final : public v1::MinioFiles::CallbackService {
 public:
  struct Offer {
    std::string cluster_id;
    std::vector<std::string> disks;
    bool consumes = false;
    std::map<uint64_t, std::string> server_of_device = {};  // by st_dev
  };
  // It refuses the calls that arrive before Open or after Close.
  void Open(Offer offer);
  void Close();

  grpc::ServerUnaryReactor* DescribeMinio(grpc::CallbackServerContext* context,
                                          const v1::DescribeMinioRequest* request,
                                          v1::DescribeMinioResponse* response) override;
  grpc::ServerWriteReactor<v1::AccessMinioResponse>* AccessMinio(
      grpc::CallbackServerContext* context, const v1::AccessMinioRequest* request) override;

 private:
  // Runs `work` on the pool, unless it returns a refusal.
  absl::Status Post(grpc::CallbackServerContext& context,
                    absl::AnyInvocable<void(const Offer&)> work);

  absl::Mutex mu_;
  std::shared_ptr<const Offer> offer_ ABSL_GUARDED_BY(mu_);
  std::unique_ptr<ThreadPool> pool_ ABSL_GUARDED_BY(mu_);
};

// The disks of a distributed MinIO, through the MinioFiles service of each machine. A path is a
// machine's cluster address followed by the path there. Thread-safe.
class RemoteDisks final : public s3::importer::minio::DiskFiles {
 public:
  struct Options {
    std::string cluster_id;
    std::vector<std::string> hosts;
    bool consumes = false;
    bool minio_may_run = false;
    std::string own_host = {};                                  // its disks are read without a call
    std::optional<std::string> wrapping_key_id = std::nullopt;  // absent: any will do
  };
  // `cancel` outlives it.
  RemoteDisks(Options options, const client::Cancellation& cancel)
      : options_(std::move(options)), cancel_(cancel) {}

  std::vector<s3::importer::minio::FileResult> Run(
      absl::Span<const s3::importer::minio::FileStep> steps) override;

  // Asks each machine once, and returns the disks of all. UNAVAILABLE names one that does not respond,
  // still runs MinIO, has another key, or does not consume although this one does.
  absl::StatusOr<std::vector<std::string>> Poll();
  // The newest LastMinioWrite that Poll has seen. It also rises with a write under a slower clock.
  int64_t last_write() const;
  // Whether a machine has failed to respond since the previous call.
  bool TakeOutage();

 private:
  // Logs it now and then, and returns it as UNAVAILABLE.
  absl::Status NoteOutage(const std::string& host, const absl::Status& failure);

  const Options options_;
  const client::Cancellation& cancel_;
  ChannelPool channels_;
  mutable absl::Mutex mu_;
  int64_t last_write_ ABSL_GUARDED_BY(mu_) = 0;
  std::map<std::string, int64_t> last_write_by_host_ ABSL_GUARDED_BY(mu_);
  bool had_outage_ ABSL_GUARDED_BY(mu_) = false;
  std::optional<SteadyTime> next_log_ ABSL_GUARDED_BY(mu_);
};

// A node's part in the conversion of a MinIO on several machines: the first converts, and all offer
// it their disks. With one machine, the methods concern only that. The const methods are
// thread-safe.
class MinioMachines {
 public:
  // The arguments outlive it. `source` has this machine's disks, except from Join to Finish on the
  // node that leads, where it has those of all.
  MinioMachines(const ConversionFlags& flags, s3::importer::MinioDisks& source,
                const client::Cancellation& cancel)
      : flags_(flags), source_(source), cancel_(cancel) {}

  // Adds its service, and limits when a weak secret admits peers. It outlives the store.
  void Attach(StoreOptions& options);

  // Returns when this node is to convert and all machines take part, or when no other node converts
  // any more. Repeatable. CANCELLED, and the errors of the client.
  absl::Status Join(Store& store, const WaitObserver& on_waiting);
  bool leads() const { return remote_ != nullptr; }
  // Lets the other nodes serve. Repeatable.
  absl::Status Finish(client::Client& client);

  // Updates LastWrite. UNAVAILABLE: as RemoteDisks::Poll.
  absl::Status Poll() const;
  // As LastMinioWrite.
  int64_t LastWrite() const;
  // Whether a machine has been down since Join or the previous call.
  bool TakeOutage();

 private:
  void OfferDisks(const Store& store);
  absl::Status Lead(Store& store, const WaitObserver& on_waiting);

  const ConversionFlags& flags_;
  s3::importer::MinioDisks& source_;
  const client::Cancellation& cancel_;
  MinioFileService service_;
  std::vector<std::string> own_disks_;
  std::unique_ptr<RemoteDisks> remote_;
  std::atomic<bool> takes_part_ = false;
  std::atomic<bool> finished_ = false;
};

// False for a store of an earlier release whose directory has such a name.
bool HasDiskUrls(const Options& options);

// Replaces the URLs with this machine's paths, and makes their hosts the peers.
// Requires: HasDiskUrls, and the S3 flags and secrets are resolved. INVALID_ARGUMENT.
absl::Status ResolveMinioHosts(Options& options);

// Signs of a MinIO that runs on its disks. It holds no lock on them.

// FAILED_PRECONDITION if a process that this one can see is a MinIO server with one of `disks`.
// Processes in other containers are not seen.
absl::Status CheckNoMinioRuns(const std::vector<std::string>& disks);

// When a MinIO last started on one of `disks` or wrote to it, in nanoseconds of Unix time; 0: not known.
int64_t LastMinioWrite(const std::vector<std::string>& disks);
// The same for its last change of an identity, a policy or a bucket's settings.
int64_t LastChangeOfMinioRights(const std::vector<std::string>& disks);

}  // namespace ballast::standalone
