// SPDX-License-Identifier: Apache-2.0
#include "node/minio/remote_disks.h"

#include <algorithm>
#include <map>
#include <memory>
#include <set>
#include <utility>

#include "absl/strings/str_cat.h"
#include "common/base/log.h"
#include "common/base/status_macros.h"
#include "common/rpc/server_call.h"
#include "common/rpc/status_bridge.h"
#include "protos/minio_service.grpc.pb.h"

namespace ballast::standalone {
namespace {

using s3::importer::minio::FileResult;
using s3::importer::minio::FileStep;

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

RemoteDisks::RemoteDisks(Options options, const client::Cancellation& cancel)
    : options_(std::move(options)), cancel_(cancel) {}

std::vector<FileResult> RemoteDisks::Run(absl::Span<const FileStep> steps) {
  std::vector<FileResult> results(steps.size());
  std::set<size_t> open;
  const std::string own = options_.own_host + "/";
  // The service names the file systems, and guards the removals.
  const bool only_reads = std::ranges::all_of(
      steps, [](const FileStep& step) { return step.kind < FileStep::kMeasure; });
  for (size_t i = 0; i < steps.size(); ++i) {
    if (!only_reads || !steps[i].path.starts_with(own)) {
      open.insert(open.end(), i);
      continue;
    }
    FileStep local = steps[i];
    local.path.erase(0, own.size() - 1);
    results[i] = s3::importer::minio::RunStep(nullptr, local);
  }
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

}  // namespace ballast::standalone
