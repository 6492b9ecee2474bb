// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <optional>
#include <string>
#include <vector>
#include "absl/time/time.h"
#include "common/env/periodic_job.h"
#include "gateway/admin/copy_checker.h"
#include "gateway/admin/minio/admin_api.h"
#include "gateway/admin/minio/metrics_api.h"
#include "gateway/admin/service.h"
#include "gateway/admin/standby/sender.h"
#include "gateway/replication/progress_metrics.h"
#include "gateway/replication/replicator.h"
#include "gateway/replication/source_reports.h"
#include "gateway/rpc/blocking_service.h"
#include "gateway/s3/endpoint.h"
#include "gateway/s3/router.h"

namespace ballast::gateway_rpc {

// The services Admin and Objects of a process with an S3 endpoint. They can be registered with a gRPC
// server before the endpoint exists, and must outlive that server.
class Services {
 public:
  Services();

  std::vector<grpc::Service*> grpc_services() { return {&admin_rpcs_, &object_rpcs_}; }

  // Once. With `http`, the admin service is also served on the S3 port, in its own form and in MinIO's. `controllers` are as for
  // admin::Service.
  void Start(client::Client& client, const std::vector<std::string>& controllers,
             s3::Endpoint& endpoint, bool http,
             absl::Duration queue_deadline = s3::AdmissionOptions().deadline);
  // The object service. The admin service serves until Stop.
  s3::Drainable& drainable() { return object_rpcs_; }
  // Must precede the stop of the endpoint, and the end of it and of the client. Idempotent.
  void Stop(absl::Duration grace);

 private:
  BlockingService admin_rpcs_;
  BlockingService object_rpcs_;
  std::optional<admin::Service> admin_;
  std::optional<admin::minio::AdminApi> minio_api_;
  s3::Router::Handler http_handler_;
  std::optional<admin::minio::MetricsApi> minio_metrics_;
  s3::Router::Handler metrics_handler_;
  std::optional<admin::standby::Sender> settings_sender_;
  std::optional<replication::Replicator> replicator_;
  std::optional<admin::CopyChecker> copy_checker_;
  std::optional<s3::ProgressMetrics> replication_metrics_;
  std::optional<s3::SourceReporter> source_reporter_;
  client::Cancellation stop_scan_;
  PeriodicJob plaintext_scan_;
};

}  // namespace ballast::gateway_rpc
