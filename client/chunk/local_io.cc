// SPDX-License-Identifier: Apache-2.0
#include "client/chunk/local_io.h"

#include <sys/mman.h>
#include <unistd.h>

#include <atomic>
#include <utility>

#include "absl/strings/str_cat.h"
#include "client/chunk/in_process_transport.h"
#include "client/outcome.h"
#include "common/base/status_macros.h"
#include "common/env/clock.h"
#include "common/rpc/peers/peer_watch.h"
#include "common/types/chunks/blocks.h"
#include "common/types/error.h"
#include "protos/internal/chunkserver_local.pb.h"

namespace ballast::client {
namespace {

// After each of these it is asked whether the server's process still runs.
constexpr absl::Duration kAnswerTimeout = absl::Seconds(1);
constexpr int kAnswerTimeoutsMax = 60;
// A server that is not on this machine may come to be, but not often.
constexpr absl::Duration kElsewhereFor = absl::Seconds(10);
constexpr size_t kIdleMax = 32;
constexpr size_t kServersMax = 65536;

// Its answer, however long its disk takes, while its process runs.
absl::StatusOr<LocalSocket::Received> AnswerOf(LocalSocket& server, v1::LocalResponse& response) {
  absl::StatusOr<LocalSocket::Received> answer;
  for (int i = 0; i < kAnswerTimeoutsMax; ++i) {
    answer = server.Receive();
    if (!absl::IsDeadlineExceeded(answer.status()) || server.IsPeerStopped()) {
      break;
    }
  }
  RETURN_IF_ERROR(answer.status());
  if (!response.ParseFromString(answer->message)) {
    return absl::InternalError("malformed response");
  }
  RETURN_IF_ERROR(StatusOf(response));
  return answer;
}

}  // namespace

absl::Status FailedAt(const ChunkWriteRequest& request, size_t index, const absl::Status& status) {
  if (index == 0 && ReasonOf(status) != v1::REASON_NO_SPACE) {
    return status;
  }
  const v1::ReplicaLocation& server = request.chain[index];
  v1::ErrorDetail detail;
  detail.set_reason(ReasonOf(status) == v1::REASON_NO_SPACE ? v1::REASON_NO_SPACE
                                                            : v1::REASON_CHAIN_FAILED);
  detail.set_server_id(server.server_id());
  const absl::Status named =
      MakeError(detail, absl::StrCat("chunk server ", server.server_id(), ": ", status.message()));
  return IsSilence(status) ? AsSilence(named) : named;
}

// --- connections and memory -----------------------------------------------------------------------

std::unique_ptr<SharedBuffer> SharedBuffer::Make() {
  constexpr size_t kBytes = 2 * kPartBytes;
  OwnedDescriptor file(memfd_create("ballast", MFD_CLOEXEC));
  if (file.get() < 0 || ftruncate(file.get(), kBytes) != 0) {
    return nullptr;
  }
  void* const data = mmap(nullptr, kBytes, PROT_READ | PROT_WRITE, MAP_SHARED, file.get(), 0);
  return data == MAP_FAILED ? nullptr
                            : std::unique_ptr<SharedBuffer>(
                                  new SharedBuffer(std::move(file), static_cast<char*>(data)));
}

SharedBuffer::~SharedBuffer() { munmap(data_, 2 * kPartBytes); }

LocalIo::Socket LocalIo::Take(const std::string& address) {
  while (true) {
    absl::ReleasableMutexLock lock(&mu_);
    std::vector<Socket>& idle = idle_[address];
    if (idle.empty()) {
      const auto it = elsewhere_.find(address);
      if (it != elsewhere_.end() && RealClock().SteadyNow() < it->second) {
        return nullptr;
      }
      break;
    }
    Socket socket = std::move(idle.back());
    idle.pop_back();
    lock.Release();
    if (socket->IsIdle()) {
      return socket;
    }
  }
  auto socket = LocalSocket::Connect(absl::StrCat("ballast/", address), kAnswerTimeout);
  if (socket.ok()) {
    return *std::move(socket);
  }
  absl::MutexLock lock(&mu_);
  if (elsewhere_.size() >= kServersMax) {
    elsewhere_.clear();
    idle_.clear();
  }
  elsewhere_[address] = RealClock().SteadyNow() + kElsewhereFor;
  return nullptr;
}

bool LocalIo::IsLocal(const std::string& address) {
  {
    absl::MutexLock lock(&mu_);
    if (const auto idle = idle_.find(address); idle != idle_.end() && !idle->second.empty())
      return true;
  }
  Socket socket = Take(address);
  if (socket == nullptr) return false;
  Return(address, std::move(socket));
  return true;
}

void LocalIo::Return(const std::string& address, Socket socket) {
  absl::MutexLock lock(&mu_);
  std::vector<Socket>& idle = idle_[address];
  if (idle.size() < kIdleMax) {
    idle.push_back(std::move(socket));
  }
}

// --- reading --------------------------------------------------------------------------------------

std::optional<LocalChunk> LocalIo::Open(const ChunkReadRequest& request) {
  const std::string& address = request.replica.address();
  Socket socket = Take(address);
  if (socket == nullptr) {
    return std::nullopt;
  }
  v1::LocalRequest question;
  question.set_cluster_id(cluster_id_);
  question.set_handle(request.handle.value());
  question.set_server_id(request.replica.server_id());
  question.mutable_read();
  v1::LocalResponse chunk;
  if (!socket->Send(question.SerializeAsString()).ok()) {
    return std::nullopt;
  }
  auto answer = socket->Receive();
  if (!answer.ok() || !chunk.ParseFromString(answer->message)) {
    return std::nullopt;
  }
  Return(address, std::move(socket));
  const uint64_t length = chunk.length_bytes();
  if (chunk.code() != 0 || answer->file.get() < 0 || length > kChunkBytesMax ||
      static_cast<uint64_t>(chunk.block_crc32c_size()) != BlockCount(length)) {
    return std::nullopt;
  }
  const auto owner = std::make_shared<std::pair<OwnedDescriptor, std::vector<Crc32c>>>();
  auto& [file, blocks] = *owner;
  file = std::move(answer->file);
  for (const uint32_t crc : chunk.block_crc32c()) {
    blocks.push_back(Crc32c{crc});
  }
  return LocalChunk{file.get(), chunk.data_offset_bytes(), length, blocks, owner};
}

absl::StatusOr<ChunkRoute::ReadEnd> LocalIo::ContinueRead(const ChunkReadRequest& request,
                                                          RangeReceiver& receiver, ChunkSink sink) {
  const std::optional<LocalChunk> chunk = Open(request);
  if (!chunk.has_value()) return ReadEnd::kNotReached;
  return ReadLentChunk(*chunk, request, *buffers_, receiver, sink);
}

// --- writing --------------------------------------------------------------------------------------

// One half of the shared buffer is filled while the servers store the other.
class LocalIo::Upload final : public ChunkUpload {
 public:
  Upload(LocalIo& io, const ChunkWriteRequest& request, std::vector<Socket> servers,
         std::unique_ptr<SharedBuffer> buffer)
      : io_(io),
        request_(request),
        servers_(std::move(servers)),
        buffer_(std::move(buffer)),
        watched_(WatchedAddresses(request)) {
    watch_.emplace(watched_, nullptr, [this](size_t position) {
      stalled_ = static_cast<int>(position);
      servers_[position]->Shutdown();
    });
  }

  absl::Span<char> NextBuffer() override {
    return {buffer_->part(half_), SharedBuffer::kPartBytes};
  }

  absl::Status Append(const ChunkPart& part) override {
    constexpr size_t kBlocksPerHalf = SharedBuffer::kPartBytes / kBlockBytes;
    for (size_t first = 0; first == 0 || first < part.blocks.size(); first += kBlocksPerHalf) {
      RETURN_IF_ERROR(Send(part.Slice(first, kBlocksPerHalf)));
    }
    return absl::OkStatus();
  }

  // After an error nothing is reused, because servers may still be at work.
  absl::Status Wait() override {
    RETURN_IF_ERROR(AwaitAll());
    watch_.reset();
    if (stalled_ >= 0) return absl::OkStatus();
    for (size_t i = 0; i < servers_.size(); ++i) {
      io_.Return(request_.chain[i].address(), std::move(servers_[i]));
    }
    absl::MutexLock lock(&io_.mu_);
    if (io_.shared_.size() < kIdleMax) io_.shared_.push_back(std::move(buffer_));
    return absl::OkStatus();
  }

 private:
  absl::Status Send(const ChunkPart& part) {
    char* const data = buffer_->part(half_);
    if (part.bytes.data() != data) part.bytes.copy(data, part.bytes.size());
    const bool first = part.offset_bytes == 0;
    v1::LocalRequest message;
    message.set_cluster_id(io_.cluster_id_);
    message.set_handle(request_.handle.value());
    v1::LocalWrite& write = *message.mutable_write();
    write.set_offset_bytes(part.offset_bytes);
    write.set_length_bytes(static_cast<uint32_t>(part.bytes.size()));
    write.set_file_offset_bytes(static_cast<uint64_t>(half_) * SharedBuffer::kPartBytes);
    for (const Crc32c crc : part.blocks) write.add_block_crc32c(crc.value);
    if (first) write.set_length_hint_bytes(static_cast<uint32_t>(request_.length_hint_bytes));
    if (part.chunk_crc32c.has_value()) {
      write.mutable_finish()->set_length_bytes(static_cast<uint32_t>(part.end_bytes()));
      write.mutable_finish()->set_crc32c(part.chunk_crc32c->value);
    }
    half_ = 1 - half_;
    if (!first) RETURN_IF_ERROR(AwaitAll());
    for (size_t i = 0; i < servers_.size(); ++i) {
      message.set_server_id(request_.chain[i].server_id());
      const absl::Status sent =
          servers_[i]->Send(message.SerializeAsString(), first ? buffer_->file() : -1);
      if (!sent.ok()) return Failure(i, sent);
    }
    return absl::OkStatus();
  }

  absl::Status AwaitAll() {
    for (size_t i = 0; i < servers_.size(); ++i) {
      v1::LocalResponse response;
      const auto answer = AnswerOf(*servers_[i], response);
      if (!answer.ok()) return Failure(i, answer.status());
    }
    return absl::OkStatus();
  }

  absl::Status Failure(size_t index, const absl::Status& status) {
    if (stalled_ >= 0) return FailedAt(request_, stalled_, DiskStalled());
    // A server without a thread for a new connection closes it, so the next try takes the network.
    if ((absl::IsCancelled(status) || absl::IsUnavailable(status)) &&
        ReasonOf(status) == v1::REASON_UNSPECIFIED) {
      absl::MutexLock lock(&io_.mu_);
      io_.elsewhere_[request_.chain[index].address()] = RealClock().SteadyNow() + kElsewhereFor;
    }
    return FailedAt(request_, index, status);
  }

  LocalIo& io_;
  const ChunkWriteRequest request_;
  std::vector<Socket> servers_;
  std::unique_ptr<SharedBuffer> buffer_;
  int half_ = 0;
  const std::vector<std::string> watched_;
  std::atomic<int> stalled_{-1};  // the position of a server whose disk has stalled
  std::optional<PeerWatch> watch_;
};

absl::StatusOr<std::unique_ptr<ChunkUpload>> LocalIo::OpenWrite(const ChunkWriteRequest& request) {
  std::vector<Socket> servers;
  for (const v1::ReplicaLocation& server : request.chain) {
    Socket socket = Take(server.address());
    if (socket == nullptr) break;
    servers.push_back(std::move(socket));
  }
  if (servers.size() == request.chain.size()) {
    if (std::unique_ptr<SharedBuffer> buffer = TakeSharedBuffer()) {
      return std::make_unique<Upload>(*this, request, std::move(servers), std::move(buffer));
    }
  }
  for (size_t i = 0; i < servers.size(); ++i) {
    Return(request.chain[i].address(), std::move(servers[i]));
  }
  return nullptr;
}

std::unique_ptr<SharedBuffer> LocalIo::TakeSharedBuffer() {
  absl::ReleasableMutexLock lock(&mu_);
  if (shared_.empty()) {
    lock.Release();
    return SharedBuffer::Make();
  }
  std::unique_ptr<SharedBuffer> buffer = std::move(shared_.back());
  shared_.pop_back();
  return buffer;
}

}  // namespace ballast::client
