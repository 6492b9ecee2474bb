// SPDX-License-Identifier: Apache-2.0
#include "services/chunkserver/rpc/local_service.h"

#include <unistd.h>

#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "common/base/log.h"
#include "common/base/status_macros.h"
#include "common/env/clock.h"
#include "common/types/error.h"
#include "common/types/limits.h"

namespace ballast::chunkserver {
namespace {

constexpr size_t kBuffersKept = 16;

// The part's bytes, out of the file that the client shares with us.
absl::Status ReadPart(int file, const v1::LocalWrite& part, char* out) {
  uint64_t at = 0;
  while (at < part.length_bytes()) {
    const ssize_t got = pread(file, out + at, part.length_bytes() - at,
                              static_cast<off_t>(part.file_offset_bytes() + at));
    if (got <= 0) {
      return InvalidArgument("the part is not in the file passed with the first part");
    }
    at += static_cast<uint64_t>(got);
  }
  return absl::OkStatus();
}

}  // namespace

LocalService::LocalService(const StoreDirectory& directory, const DataServiceOptions& options,
                           const std::string& address)
    : directory_(directory),
      cluster_id_(options.cluster_id),
      traffic_(options.traffic),
      buffers_(BufferPool::Make(kBulkPayloadBytesMax, kBuffersKept)) {
  auto listener = LocalSocket::Listen(absl::StrCat("ballast/", address));
  if (!listener.ok()) {
    LogWarning("chunkserver.no_local_service", {{"error", listener.status().ToString()}});
    return;
  }
  listener_ = *std::move(listener);
  acceptor_ = std::thread([this] { Accept(); });
}

LocalService::~LocalService() {
  if (listener_ == nullptr) {
    return;
  }
  {
    absl::MutexLock lock(&mu_);
    stopping_ = true;
  }
  stop_.NotifyAll();
  listener_->Shutdown();
  acceptor_.join();
  {
    absl::MutexLock lock(&mu_);
    for (Connection& connection : connections_) {
      connection.socket->Shutdown();
    }
  }
  for (Connection& connection : connections_) {  // nobody adds or removes any now
    connection.thread.join();
  }
}

void LocalService::Accept() {
  while (true) {
    absl::StatusOr<std::unique_ptr<LocalSocket>> socket = listener_->Accept();
    if (absl::IsCancelled(socket.status())) {
      return;
    }
    std::list<Connection> ended;
    {
      absl::MutexLock lock(&mu_);
      for (auto it = connections_.begin(); it != connections_.end();) {
        const auto next = std::next(it);
        if (it->ended) {
          ended.splice(ended.end(), connections_, it);
        }
        it = next;
      }
      if (socket.ok() && connections_.size() < kConnectionsMax) {
        Connection& connection = connections_.emplace_back();
        connection.socket = *std::move(socket);
        try {
          connection.thread = std::thread([this, &connection] { Serve(connection); });
        } catch (const std::system_error&) {  // out of threads: the caller falls back to gRPC
          connections_.pop_back();
        }
      }
    }
    for (Connection& connection : ended) {
      connection.thread.join();
    }
    if (!socket.ok()) {  // no descriptors are left: the caller still waits, so this would spin
      absl::MutexLock lock(&mu_);
      stop_.WaitFor(mu_, absl::Milliseconds(100),
                    [this]() ABSL_NO_THREAD_SAFETY_ANALYSIS { return stopping_; });
    }
  }
}

void LocalService::Serve(Connection& connection) {
  Incoming incoming;
  while (true) {
    auto received = connection.socket->Receive();
    v1::LocalRequest request;
    if (!received.ok() || !request.ParseFromString(received->message)) {
      break;
    }
    const SteadyTime begin = RealClock().SteadyNow();
    v1::LocalResponse response;
    std::shared_ptr<const OpenChunk> file;
    const auto served = directory_.Find(request.server_id());
    absl::Status status = served.status();
    if (request.cluster_id() != cluster_id_) {
      status = MakeError(v1::REASON_WRONG_CLUSTER, "this chunk server belongs to another cluster");
    } else if (status.ok() && request.has_read()) {
      status = Read(*(*served)->store, ChunkHandle(request.handle()), response, file);
    } else if (status.ok()) {
      if (received->file.get() >= 0) {
        incoming = {.file = std::move(received->file), .writer = nullptr};
      }
      status = Write(*(*served)->store, ChunkHandle(request.handle()), request.write(), incoming);
      response.set_length_bytes(request.write().offset_bytes() + request.write().length_bytes());
      if (!status.ok()) {
        incoming.writer = nullptr;
      }
    }
    if (!status.ok()) {
      response.Clear();
      response.set_code(static_cast<uint32_t>(status.code()));
      response.set_text(std::string(status.message()));
      if (const auto detail = DetailOf(status)) {
        *response.mutable_error() = *detail;
      }
    } else if (traffic_ != nullptr) {
      traffic_->OnServed(
          request.has_read() ? ForegroundMonitor::Kind::kRead : ForegroundMonitor::Kind::kWrite,
          RealClock().SteadyNow() - begin);
    }
    const int descriptor = file == nullptr ? -1 : file->file->descriptor();
    if (!connection.socket->Send(response.SerializeAsString(), descriptor).ok()) {
      break;
    }
  }
  incoming.writer = nullptr;
  absl::MutexLock lock(&mu_);
  connection.ended = true;
}

std::optional<LocalChunk> LocalService::FindOpen(const std::string& server_id, ChunkHandle handle) {
  const SteadyTime begin = RealClock().SteadyNow();
  const auto served = directory_.Find(server_id);
  const auto open = served.ok() ? (*served)->store->FindOpen(handle) : nullptr;
  if (open == nullptr) {
    return std::nullopt;
  }
  (*served)->store->CountRead(handle);
  if (traffic_ != nullptr) {
    traffic_->OnServed(ForegroundMonitor::Kind::kRead, RealClock().SteadyNow() - begin);
  }
  return LocalChunk{open->file->descriptor(), open->data_offset_bytes, open->header.length_bytes,
                    open->header.blocks, open};
}

absl::Status LocalService::Read(ChunkStore& store, ChunkHandle handle, v1::LocalResponse& response,
                                std::shared_ptr<const OpenChunk>& file) {
  ASSIGN_OR_RETURN(file, store.Open(handle));
  store.CountRead(handle);
  response.set_length_bytes(file->header.length_bytes);
  response.set_data_offset_bytes(static_cast<uint32_t>(file->data_offset_bytes));
  for (const Crc32c crc : file->header.blocks) {
    response.add_block_crc32c(crc.value);
  }
  return absl::OkStatus();
}

absl::Status LocalService::Write(ChunkStore& store, ChunkHandle handle, const v1::LocalWrite& part,
                                 Incoming& incoming) {
  if (part.offset_bytes() == 0) {
    ASSIGN_OR_RETURN(incoming.writer, store.StartWrite(handle, part.length_hint_bytes()));
  }
  if (incoming.writer == nullptr || part.offset_bytes() != incoming.writer->length_bytes() ||
      (part.length_bytes() == 0 && !part.has_finish()) ||
      part.length_bytes() > kBulkPayloadBytesMax) {
    return InvalidArgument("a part is out of order, empty or too long");
  }
  const std::unique_ptr<BufferPool::Buffer> buffer = buffers_->Take();
  RETURN_IF_ERROR(ReadPart(incoming.file.get(), part, buffer->data()));
  std::vector<Crc32c> blocks;
  for (const uint32_t crc : part.block_crc32c()) {
    blocks.push_back(Crc32c{crc});
  }
  ASSIGN_OR_RETURN(const VerifiedBlocks verified,
                   VerifiedBlocks::Verify({absl::string_view(buffer->data(), part.length_bytes())},
                                          std::move(blocks)));
  RETURN_IF_ERROR(incoming.writer->Append(verified));
  if (part.has_finish()) {
    RETURN_IF_ERROR(
        incoming.writer->Finish(part.finish().length_bytes(), Crc32c{part.finish().crc32c()}));
    incoming.writer = nullptr;
  }
  return absl::OkStatus();
}

}  // namespace ballast::chunkserver
