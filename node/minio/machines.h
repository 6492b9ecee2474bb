// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <atomic>
#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "node/store.h"
#include "tools/import/disk_conversion.h"

namespace ballast::standalone {

struct ConversionFlags;
class MinioFileService;
class RemoteDisks;

// A node's part in the conversion of a MinIO on several machines
// (docs/internals/decisions/0058-distributed-conversion.md): the first converts, and all offer it
// their disks. With one machine, the methods concern only that. The const methods are thread-safe.
class MinioMachines {
 public:
  // The arguments outlive it. `source` has this machine's disks, except from Join to Finish on the
  // node that leads, where it has those of all.
  MinioMachines(const ConversionFlags& flags, s3::importer::MinioDisks& source,
                const client::Cancellation& cancel);
  ~MinioMachines();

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
  const std::unique_ptr<MinioFileService> service_;
  std::vector<std::string> own_disks_;
  std::unique_ptr<RemoteDisks> remote_;
  std::atomic<bool> takes_part_ = false;
  std::atomic<bool> finished_ = false;
};

// A store that has served has a key or a bucket.
absl::StatusOr<bool> IsUnused(client::Client& client);

}  // namespace ballast::standalone
