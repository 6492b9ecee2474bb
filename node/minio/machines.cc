// SPDX-License-Identifier: Apache-2.0
#include "node/minio/machines.h"

#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "client/admin/access_keys.h"
#include "common/base/status_macros.h"
#include "common/security/wrapping_key.h"
#include "gateway/s3/model/buckets.h"
#include "node/minio/activity.h"
#include "node/minio/conversion.h"
#include "node/minio/file_service.h"
#include "node/minio/remote_disks.h"
#include "node/start/start_record.h"
#include "tools/import/redundancy_check.h"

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

MinioMachines::MinioMachines(const ConversionFlags& flags, s3::importer::MinioDisks& source,
                             const client::Cancellation& cancel)
    : flags_(flags),
      source_(source),
      cancel_(cancel),
      service_(std::make_unique<MinioFileService>()) {}

MinioMachines::~MinioMachines() = default;

void MinioMachines::Attach(StoreOptions& options) {
  options.services.push_back(service_.get());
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
  service_->Open(std::move(offer));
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
  service_->Close();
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

}  // namespace ballast::standalone
