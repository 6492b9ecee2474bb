// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>

#include "programs/ballastd/disks/disk_keeper.h"
#include "protos/node_service.grpc.pb.h"

namespace ballast::standalone {

// The NodeDisks service. Thread-safe; the keeper outlives it.
class DiskService final : public v1::NodeDisks::CallbackService {
 public:
  explicit DiskService(DiskKeeper& keeper) : keeper_(keeper) {}

  grpc::ServerUnaryReactor* AddDisk(grpc::CallbackServerContext* context,
                                    const v1::AddDiskRequest* request,
                                    v1::AddDiskResponse* response) override;

 private:
  DiskKeeper& keeper_;
};

}  // namespace ballast::standalone
