// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <algorithm>
#include <atomic>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <list>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>

#include "absl/base/thread_annotations.h"
#include "absl/functional/any_invocable.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "absl/synchronization/mutex.h"
#include "absl/time/time.h"
#include "common/base/steady_time.h"
#include "common/env/executor.h"
#include "common/env/steady_condition.h"
#include "common/rpc/bulk/buffer_pool.h"
#include "common/rpc/bulk/bulk_channel.h"
#include "common/rpc/bulk/bulk_frame.h"
#include "common/rpc/rpc_limits.h"
#include "protos/chunkserver_data_service.pb.h"
#include "services/chunkserver/control/copies/traffic_control.h"
#include "services/chunkserver/store/chunk_store.h"

namespace ballast::chunkserver {

class ChunkCopier;
class StripeFinder;

// One chunk server as its data service sees it.
struct ServedStore {
  std::string server_id;
  uint64_t boot_epoch = 0;
  ChunkStore* store = nullptr;
  ChunkCopier* copier = nullptr;    // null: CopyChunk is UNIMPLEMENTED
  StripeFinder* stripes = nullptr;  // null: ReadChunk assembles no chunk; else there is a copier
};

// The chunk servers behind one endpoint: usually one; a gateway hosts many.
//
// Guarantees: what Find has returned stays valid and unchanged for the directory's lifetime;
// servers are added, never removed. Concurrency: thread-safe, does not block. Lifetime: the stores
// outlive all use of what Find returned.
class StoreDirectory {
 public:
  StoreDirectory() = default;
  explicit StoreDirectory(ServedStore only) { Add(std::move(only)); }

  // False if a server of this id is there already; nothing is changed then.
  bool Add(ServedStore served);

  // The server of this id.
  //   NOT_FOUND / UNKNOWN_SERVER   it is not behind this endpoint
  absl::StatusOr<const ServedStore*> Find(absl::string_view server_id) const;

  // The same; an empty id means the only server there is.
  //   INVALID_ARGUMENT             an empty id, and several servers
  absl::StatusOr<const ServedStore*> FindOrOnly(absl::string_view server_id) const;

 private:
  mutable absl::Mutex mu_;
  std::map<std::string, ServedStore, std::less<>> served_ ABSL_GUARDED_BY(mu_);
};

// Limits the memory that requests of the bulk transport hold. A request that waits here does not read
// from its socket, so TCP holds its client back. One request may exceed the limit if it is alone.
// Thread-safe; outlives its grants.
class RequestMemory {
 public:
  explicit RequestMemory(std::function<uint64_t()> bytes_max) : bytes_max_(std::move(bytes_max)) {}

  class Grant {
   public:
    ~Grant();
    Grant(const Grant&) = delete;
    Grant& operator=(const Grant&) = delete;

   private:
    friend class RequestMemory;
    Grant(RequestMemory& memory, uint64_t bytes, const BulkCaller* caller)
        : memory_(memory), bytes_(bytes), caller_(caller) {}

    RequestMemory& memory_;
    const uint64_t bytes_;
    const BulkCaller* const caller_;
    std::list<const Grant*>::iterator position_;
  };

  // Waits, in order of arrival. The grant must end with its frame: before the next one, the writer of a
  // stripe may wait for another server. It does not count while `caller`, which outlives it, has been
  // silent for half a second, so a machine that dies within a frame blocks nobody.
  std::unique_ptr<Grant> Take(uint64_t bytes, const BulkCaller& caller);
  // Null if there is no room. The grant may be held for any time.
  std::unique_ptr<Grant> TryTake(uint64_t bytes);

  size_t waiting() const;

 private:
  bool HasRoom(uint64_t bytes) const ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  std::unique_ptr<Grant> Add(uint64_t bytes, const BulkCaller* caller)
      ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  void WakeFirst() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);

  const std::function<uint64_t()> bytes_max_;
  mutable absl::Mutex mu_;
  std::list<const Grant*> grants_ ABSL_GUARDED_BY(mu_);
  uint64_t granted_bytes_ ABSL_GUARDED_BY(mu_) = 0;  // = the sum over grants_
  std::list<SteadyCondition> waiting_ ABSL_GUARDED_BY(mu_);
};

// One disk's part of BulkLimits::server_bytes. Disks have equal and separate parts, so that one that hangs
// does not stop the others.
class DiskMemory {
 public:
  DiskMemory();
  ~DiskMemory();

  RequestMemory small_frames;  // of requests up to kSmallTransferBytesMax
  RequestMemory large_frames;
  RequestMemory packing;  // chunks of several frames for a container, and assembled reads
};

// CommandLimits::small_copy_bytes_max for the memory of this process.
uint64_t SmallCopyMemoryBytes();

// Limits how many threads use a disk at once. They get their slots in the order of their arrival.
// Thread-safe; outlives its slots.
class DiskSlots {
 public:
  // Requires: count > 0.
  explicit DiskSlots(uint64_t count) : admitted_(count) {}

  // Blocks until a slot is free, and holds it. To rule out a deadlock, its holder must not wait for
  // the network, for a second slot, or for a thread that needs one.
  class Slot {
   public:
    explicit Slot(DiskSlots& slots) : slots_(slots) {
      absl::MutexLock lock(&slots.mu_);
      const uint64_t number = slots.arrived_++;
      const auto is_admitted = [&]() ABSL_NO_THREAD_SAFETY_ANALYSIS {
        return number < slots.admitted_;
      };
      slots.mu_.Await(absl::Condition(&is_admitted));
    }
    ~Slot() {
      absl::MutexLock lock(&slots_.mu_);
      ++slots_.admitted_;
    }
    Slot(const Slot&) = delete;
    Slot& operator=(const Slot&) = delete;

   private:
    DiskSlots& slots_;
  };

  uint64_t waiting() const {
    absl::MutexLock lock(&mu_);
    return arrived_ > admitted_ ? arrived_ - admitted_ : 0;
  }

 private:
  mutable absl::Mutex mu_;
  uint64_t arrived_ ABSL_GUARDED_BY(mu_) = 0;
  uint64_t admitted_ ABSL_GUARDED_BY(mu_);  // count + released slots
};

// Admits the steps of assembled reads in order of arrival, within a number and a share of memory. A step produces
// one message and never waits for its client, so slow clients delay nobody. One step may always run.
// Thread-safe, and does not block. It outlives its turns.
class AssemblyQueue {
 public:
  // Held while the step runs.
  class Turn {
   public:
    Turn(AssemblyQueue& queue, std::unique_ptr<RequestMemory::Grant> grant)
        : queue_(queue), grant_(std::move(grant)) {}
    ~Turn();
    Turn(const Turn&) = delete;
    Turn& operator=(const Turn&) = delete;

   private:
    AssemblyQueue& queue_;
    std::unique_ptr<RequestMemory::Grant> grant_;
  };
  using Step = absl::AnyInvocable<void(std::unique_ptr<Turn>)>;

  AssemblyQueue(RequestMemory& memory, size_t steps_max) : memory_(memory), steps_max_(steps_max) {}

  // `step` must not block. It starts on any thread, possibly before this returns.
  void Run(uint64_t memory_bytes, Step step) ABSL_LOCKS_EXCLUDED(mu_);

 private:
  struct Waiting {
    uint64_t memory_bytes;
    Step step;
  };
  void StartAdmitted() ABSL_UNLOCK_FUNCTION(mu_);

  RequestMemory& memory_;
  const size_t steps_max_;
  absl::Mutex mu_;
  size_t running_ ABSL_GUARDED_BY(mu_) = 0;
  std::deque<Waiting> waiting_ ABSL_GUARDED_BY(mu_);
};

struct DataServiceOptions {
  std::string cluster_id;
  // Reads and writes of clients together; more are refused with OVERLOADED, unless one of these has
  // stalled. Requests of the bulk transport do not count: they wait for memory instead.
  size_t streams_max = 256;
  // A stream that has waited for its client for so long has stalled: it keeps its place only while
  // nobody else needs it. A client that moves a message of 512 KiB in this time is safe.
  absl::Duration stall_max = absl::Seconds(10);
  // Everything else: copies of other chunk servers, and short calls. Apart, so that clients that do
  // not take what they asked for hold up no repair.
  size_t others_max = 128;
  absl::Duration deadline_max = absl::Hours(1);  // streams must name a deadline within this
  uint64_t read_message_bytes = KiB(512);        // where the reader names none
  // Limits what is sent to others, and is told how clients are served; null: no limits.
  TrafficControl* traffic = nullptr;
  // Requests of the bulk transport that use the disk at once. They have threads of their own.
  uint32_t bulk_disk_slots = 8;
};

// How a chunk server keeps its connections to others: idle ones, and the time to open one.
inline constexpr size_t kIdleConnections = 32;
inline constexpr absl::Duration kConnectTimeout = absl::Seconds(3);

// A read or write of a client, or of the server before this one in a chain. Thread-safe.
class ClientStream {
 public:
  // Since when nothing but the client has been waited for, to send or to take a message; none: it
  // is not the client that is waited for.
  virtual std::optional<SteadyTime> WaitsForClientSince() = 0;
  // Ends the stream soon, and tells the client why. Does not block.
  virtual void GiveUp(const absl::Status& why) = 0;

 protected:
  ~ClientStream() = default;
};

// What all streams of the data service share. Thread-safe; outlives them all, as does what it is
// given.
class DataContext {
 public:
  static constexpr size_t kBuffersKept = 16;  // read buffers

  DataContext(const StoreDirectory& directory_in, ThreadPool& disk_in, BulkChannelPool& channels_in,
              DataServiceOptions options_in)
      : directory(directory_in),
        disk(disk_in),
        channels(channels_in),
        options(std::move(options_in)),
        read_buffers(BufferPool::Make(
            kBulkPayloadBytesMax, std::min(kBuffersKept, ProcessBulkLimits().idle_buffers_max))) {}

  const StoreDirectory& directory;
  ThreadPool& disk;
  BulkChannelPool& channels;  // to the next servers of chains
  const DataServiceOptions options;
  const std::shared_ptr<BufferPool> read_buffers;
  const std::shared_ptr<BufferPool> frame_buffers =
      BufferPool::Make(kSmallTransferBytesMax, 2 * ProcessBulkLimits().idle_buffers_max);
  DiskMemory bulk_memory;
  DiskSlots bulk_slots{options.bulk_disk_slots};
  // Messages that are assembled at once. Each takes up to k streams elsewhere.
  static constexpr int kAssembliesMax = 32;
  AssemblyQueue assembly_queue{bulk_memory.packing, kAssembliesMax};
  std::atomic<int> assemblies{0};  // ReadChunk calls that assemble a chunk
  // Loads that nobody waits for yet. They get at most half of the disk's threads.
  std::atomic<uint32_t> reads_ahead{0};

  enum class Caller { kClient, kOther, kBulk };
  static Caller CallerOf(const v1::ReadChunkRequest& request) {
    return request.traffic() == v1::TRAFFIC_CLASS_UNSPECIFIED ? Caller::kClient : Caller::kOther;
  }

  // One more call. False: draining, or too many. Where there are too many of clients, the stream
  // that has stalled for longest is ended, and the new call has its place.
  bool TryEnter(Caller caller) ABSL_LOCKS_EXCLUDED(mu_);
  // TryEnter, with the reason of a refusal. A stream must end within `timeout`, or it could hold its
  // space for ever.
  absl::Status Enter(Caller caller, absl::Duration timeout) ABSL_LOCKS_EXCLUDED(mu_);
  // The disk has served a client that waited for it since `begin`.
  void OnServed(ForegroundMonitor::Kind kind, SteadyTime begin) const;
  // Belongs to every stream of a client that has entered: from now on it may be ended for another.
  void Add(const std::shared_ptr<ClientStream>& stream) ABSL_LOCKS_EXCLUDED(mu_);
  // The end of a call that has entered; `stream`: as it was added, if it was.
  void Leave(Caller caller, ClientStream* stream = nullptr) ABSL_LOCKS_EXCLUDED(mu_);
  size_t Most(Caller caller) const {
    return caller == Caller::kClient ? options.streams_max : options.others_max;
  }
  // No new calls from now on.
  void Drain() ABSL_LOCKS_EXCLUDED(mu_) {
    absl::MutexLock lock(&mu_);
    draining_ = true;
  }
  bool draining() ABSL_LOCKS_EXCLUDED(mu_) {
    absl::MutexLock lock(&mu_);
    return draining_;
  }
  // Whether a read or write of a client is in flight.
  bool HasTransfers() ABSL_LOCKS_EXCLUDED(mu_) {
    absl::MutexLock lock(&mu_);
    return streams_ + bulk_ > 0;
  }
  // Blocks until the last call is gone with all its disk work.
  void WaitIdle() ABSL_LOCKS_EXCLUDED(mu_) {
    const auto idle = [this]() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_) {
      return streams_ == 0 && given_up_ == 0 && others_ == 0 && bulk_ == 0;
    };
    mu_.LockWhen(absl::Condition(&idle));
    mu_.Unlock();
  }

 private:
  // The stream that has stalled for longest, or null.
  std::shared_ptr<ClientStream> FindStalled() ABSL_LOCKS_EXCLUDED(mu_);

  absl::Mutex mu_;
  bool draining_ ABSL_GUARDED_BY(mu_) = false;
  size_t streams_ ABSL_GUARDED_BY(mu_) = 0;   // with a place
  size_t given_up_ ABSL_GUARDED_BY(mu_) = 0;  // without one, and not gone yet
  size_t bulk_ ABSL_GUARDED_BY(mu_) = 0;
  size_t others_ ABSL_GUARDED_BY(mu_) = 0;
  // Those of streams_ that were added.
  std::map<ClientStream*, std::weak_ptr<ClientStream>> added_ ABSL_GUARDED_BY(mu_);
};

}  // namespace ballast::chunkserver
