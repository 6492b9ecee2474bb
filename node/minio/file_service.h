// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/synchronization/mutex.h"
#include "common/env/executor.h"
#include "protos/minio_service.grpc.pb.h"

namespace ballast::standalone {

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

}  // namespace ballast::standalone
