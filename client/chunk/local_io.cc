// SPDX-License-Identifier: Apache-2.0
#include "client/chunk/local_io.h"

#include <sys/mman.h>
#include <sys/uio.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <utility>

#include "absl/strings/str_cat.h"
#include "client/chunk/server_error.h"
#include "client/outcome.h"
#include "common/base/byte_units.h"
#include "common/base/status_macros.h"
#include "common/env/clock.h"
#include "common/rpc/peer_watch.h"
#include "common/types/blocks.h"
#include "common/types/error.h"
#include "protos/chunkserver_local.pb.h"

namespace ballast::client {
namespace {

// After each of these it is asked whether the server's process still runs.
constexpr absl::Duration kAnswerTimeout = absl::Seconds(1);
constexpr int kAnswerTimeoutsMax = 60;
// A server that is not on this machine may come to be, but not often.
constexpr absl::Duration kElsewhereFor = absl::Seconds(10);
// So much is still in the processor's cache when it has been read and is checked.
constexpr uint64_t kCachedBytes = KiB(256);
constexpr size_t kIdleMax = 32;
constexpr size_t kServersMax = 65536;

// What is in memory of the bytes at `offset`, from the first one on.
size_t ReadCached(int file, uint64_t offset, size_t bytes, char* out) {
  const iovec part = {.iov_base = out, .iov_len = bytes};
  ssize_t got = 0;
  int flags = RWF_NOWAIT;
  while ((got = preadv2(file, &part, 1, static_cast<off_t>(offset), flags)) < 0) {
    if (errno == EOPNOTSUPP && flags != 0) {
      flags = 0;  // a file system in memory, which has nothing to wait for
    } else if (errno != EINTR) {
      return 0;
    }
  }
  return static_cast<size_t>(got);
}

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
  return MakeError(detail,
                   absl::StrCat("chunk server ", server.server_id(), ": ", status.message()));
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
  if (find_open_chunk_) {
    if (auto chunk = find_open_chunk_(request.replica.server_id(), request.handle)) {
      return chunk;
    }
  }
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

absl::StatusOr<bool> LocalIo::Read(const ChunkReadRequest& request, RangeReceiver& receiver,
                                   ChunkSink sink) {
  const std::optional<LocalChunk> chunk = Open(request);
  if (!chunk.has_value()) {
    return false;
  }
  const uint64_t length = chunk->length_bytes;
  const uint64_t end = request.length_bytes == 0
                           ? length
                           : std::min(length, request.offset_bytes + request.length_bytes);
  const bool in_place = request.destination != nullptr && request.length_bytes != 0 &&
                        request.offset_bytes % kBlockBytes == 0 &&
                        (end == length || end % kBlockBytes == 0);
  const std::unique_ptr<BufferPool::Buffer> buffer = in_place ? nullptr : buffers_->Take();
  const uint64_t step = in_place ? kCachedBytes : buffer->size();
  for (uint64_t at = request.offset_bytes / kBlockBytes * kBlockBytes; at < end;) {
    // Whole blocks, of which the chunk's last may be short.
    const uint64_t wanted =
        std::min({step, length - at, CeilDiv(end - at, kBlockBytes) * kBlockBytes});
    char* const data =
        in_place ? request.destination + (at - request.offset_bytes) : buffer->data();
    uint64_t got = ReadCached(chunk->descriptor, chunk->data_offset_bytes + at, wanted, data);
    if (got < wanted) {
      got = got / kBlockBytes * kBlockBytes;
    }
    if (got == 0) {
      return false;
    }
    const std::vector<Crc32c> blocks(chunk->blocks.begin() + at / kBlockBytes,
                                     chunk->blocks.begin() + BlockCount(at + got));
    absl::Status sunk;
    const absl::Status taken =
        receiver.TakePieces(at, {absl::string_view(data, got)}, blocks,
                            [&](absl::string_view bytes) { return sunk = sink(bytes); });
    RETURN_IF_ERROR(sunk);
    if (!taken.ok()) {
      return false;  // wrong bytes are the server's to find, and to report
    }
    at += got;
  }
  return request.offset_bytes < length;
}

// --- writing --------------------------------------------------------------------------------------

std::optional<absl::StatusOr<ChunkWriteResult>> LocalIo::Write(const ChunkWriteRequest& request,
                                                               ChunkSource source) {
  std::vector<Socket> servers;
  for (const v1::ReplicaLocation& server : request.chain) {
    Socket socket = Take(server.address());
    if (socket == nullptr) {
      break;
    }
    servers.push_back(std::move(socket));
  }
  std::unique_ptr<SharedBuffer> buffer;
  if (servers.size() == request.chain.size()) {
    absl::MutexLock lock(&mu_);
    if (!shared_.empty()) {
      buffer = std::move(shared_.back());
      shared_.pop_back();
    }
  }
  if (servers.size() == request.chain.size() && buffer == nullptr) {
    buffer = SharedBuffer::Make();
  }
  std::optional<absl::StatusOr<ChunkWriteResult>> result;
  std::optional<size_t> stalled;
  if (buffer != nullptr) {
    const std::vector<std::string> watched = WatchedAddresses(request);
    const PeerWatch watch(watched, nullptr, [&](size_t position) {
      stalled = position;
      servers[position]->Shutdown();
    });
    result = WriteTo(servers, *buffer, request, source);
  }
  if (stalled.has_value())
    return result->ok() ? *result : FailedAt(request, *stalled, DiskStalled());
  if (!result.has_value() || result->ok()) {  // otherwise some may still be at work
    for (size_t i = 0; i < servers.size(); ++i) {
      Return(request.chain[i].address(), std::move(servers[i]));
    }
    absl::MutexLock lock(&mu_);
    if (buffer != nullptr && shared_.size() < kIdleMax) {
      shared_.push_back(std::move(buffer));
    }
  }
  return result;
}

absl::StatusOr<ChunkWriteResult> LocalIo::WriteTo(std::vector<Socket>& servers,
                                                  SharedBuffer& buffer,
                                                  const ChunkWriteRequest& request,
                                                  ChunkSource source) {
  const uint64_t length_max =
      request.length_hint_bytes == 0 ? kChunkBytesMax : request.length_hint_bytes;
  ChunkWriteResult result;
  // A server without a thread for a new connection closes it, so the next try takes the network.
  const auto failed_at = [&](size_t index, const absl::Status& status) {
    if ((absl::IsCancelled(status) || absl::IsUnavailable(status)) &&
        ReasonOf(status) == v1::REASON_UNSPECIFIED) {
      absl::MutexLock lock(&mu_);
      elsewhere_[request.chain[index].address()] = RealClock().SteadyNow() + kElsewhereFor;
    }
    return FailedAt(request, index, status);
  };
  const auto await_all = [&]() -> absl::Status {
    for (size_t i = 0; i < servers.size(); ++i) {
      v1::LocalResponse response;
      if (const auto answer = AnswerOf(*servers[i], response); !answer.ok()) {
        return failed_at(i, answer.status());
      }
    }
    return absl::OkStatus();
  };
  // One part is read from the source while the servers store the other.
  bool at_end = false;
  for (int index = 0; !at_end; index = 1 - index) {
    char* const data = buffer.part(index);
    const uint64_t wanted =
        std::min<uint64_t>(SharedBuffer::kPartBytes, length_max - result.length_bytes);
    ASSIGN_OR_RETURN(const size_t got, source(data, wanted));
    if (result.length_bytes == 0 && got == 0) {
      return InvalidArgument("a chunk must have at least one byte");
    }
    v1::LocalRequest message;
    message.set_cluster_id(cluster_id_);
    message.set_handle(request.handle.value());
    v1::LocalWrite& part = *message.mutable_write();
    part.set_offset_bytes(result.length_bytes);
    part.set_length_bytes(static_cast<uint32_t>(got));
    part.set_file_offset_bytes(static_cast<uint64_t>(index) * SharedBuffer::kPartBytes);
    std::vector<Crc32c> blocks;
    for (size_t at = 0; at < got; at += kBlockBytes) {
      blocks.push_back(ComputeCrc32c({data + at, std::min<size_t>(kBlockBytes, got - at)}));
      part.add_block_crc32c(blocks.back().value);
    }
    const bool first = result.length_bytes == 0;
    if (first) {
      part.set_length_hint_bytes(static_cast<uint32_t>(request.length_hint_bytes));
    }
    result.crc32c = AppendBlocks(result.crc32c, blocks, got);
    result.length_bytes += static_cast<uint32_t>(got);
    at_end = got < wanted || result.length_bytes == length_max;
    if (at_end) {
      part.mutable_finish()->set_length_bytes(result.length_bytes);
      part.mutable_finish()->set_crc32c(result.crc32c.value);
    }
    if (!first) {
      RETURN_IF_ERROR(await_all());
    }
    for (size_t i = 0; i < servers.size(); ++i) {
      message.set_server_id(request.chain[i].server_id());
      if (const absl::Status sent =
              servers[i]->Send(message.SerializeAsString(), first ? buffer.file() : -1);
          !sent.ok()) {
        return failed_at(i, sent);
      }
    }
  }
  RETURN_IF_ERROR(await_all());
  for (const v1::ReplicaLocation& server : request.chain) {
    result.server_ids.push_back(server.server_id());
  }
  return result;
}

}  // namespace ballast::client
