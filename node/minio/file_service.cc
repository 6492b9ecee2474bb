// SPDX-License-Identifier: Apache-2.0
#include "node/minio/file_service.h"

#include <algorithm>
#include <filesystem>
#include <system_error>
#include <utility>

#include "absl/algorithm/container.h"
#include "common/base/byte_units.h"
#include "common/base/printable.h"
#include "common/base/status_macros.h"
#include "common/rpc/grpc_server.h"
#include "common/rpc/status_bridge.h"
#include "common/security/wrapping_key.h"
#include "node/minio/activity.h"
#include "tools/import/minio/disk_files.h"

namespace ballast::standalone {
namespace {

using s3::importer::minio::FileResult;
using s3::importer::minio::FileStep;

constexpr int kFileServiceThreads = 16;
constexpr size_t kPieceBytesMax = MiB(1);
constexpr size_t kPieceOverheadBytes = 64;
constexpr uint64_t kReadBytesPerCallMax = GiB(4);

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
  uint64_t bytes = 0;
  for (size_t i = 0; i < steps.size(); ++i) {
    const FileResult result = RunOfferedStep(offer, steps[i]);
    bytes += result.bytes.size();
    if (bytes > kReadBytesPerCallMax)
      return absl::ResourceExhaustedError("the call reads too much");
    stream.Add(static_cast<uint32_t>(i), result);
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

}  // namespace ballast::standalone
