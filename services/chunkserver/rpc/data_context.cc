// SPDX-License-Identifier: Apache-2.0
#include "services/chunkserver/rpc/data_context.h"

#include <vector>

#include "absl/strings/str_cat.h"
#include "common/base/check.h"
#include "common/env/clock.h"
#include "common/env/sockets/tcp_socket.h"
#include "common/types/error.h"

namespace ballast::chunkserver {

bool DataContext::TryEnter(Caller caller) {
  std::shared_ptr<ClientStream> stalled;
  while (true) {
    {
      absl::MutexLock lock(&mu_);
      size_t& calls = caller == Caller::kClient ? streams_ : others_;
      if (draining_) {
        return false;
      }
      if (caller == Caller::kBulk) {  // limited by the number of connections
        ++bulk_;
        return true;
      }
      if (calls < Most(caller)) {
        ++calls;
        return true;
      }
      if (added_.erase(stalled.get()) > 0) {  // else it has ended, or another call has its place
        ++given_up_;
        break;
      }
      // Streams end at once unless the disk hangs; then there must not be more and more of them.
      if (caller != Caller::kClient || given_up_ >= options.streams_max) {
        return false;
      }
    }
    stalled = FindStalled();
    if (stalled == nullptr) {
      return false;
    }
  }
  stalled->GiveUp(MakeError(
      v1::REASON_OVERLOADED,
      absl::StrCat("the client stalled for more than ", absl::FormatDuration(options.stall_max),
                   ", and its slot was needed for other calls")));
  return true;
}

absl::Status DataContext::Enter(Caller caller, absl::Duration timeout) {
  if (timeout > options.deadline_max) {
    return InvalidArgument(absl::StrCat("the call needs a deadline within ",
                                        absl::FormatDuration(options.deadline_max)));
  }
  if (TryEnter(caller)) return absl::OkStatus();
  return draining() ? NotReadyError("the chunk server is stopping", absl::Seconds(1))
                    : MakeError(v1::REASON_OVERLOADED,
                                absl::StrCat("more than ", Most(caller), " concurrent calls"));
}

void DataContext::OnServed(ForegroundMonitor::Kind kind, SteadyTime begin) const {
  if (options.traffic != nullptr) options.traffic->OnServed(kind, RealClock().SteadyNow() - begin);
}

std::shared_ptr<ClientStream> DataContext::FindStalled() {
  std::vector<std::shared_ptr<ClientStream>> streams;
  {
    absl::MutexLock lock(&mu_);
    for (const auto& [raw, stream] : added_) {
      streams.push_back(stream.lock());
    }
  }
  std::shared_ptr<ClientStream> stalled;
  SteadyTime since = RealClock().SteadyNow() - options.stall_max;
  for (const std::shared_ptr<ClientStream>& stream : streams) {
    const auto waits = stream == nullptr ? std::nullopt : stream->WaitsForClientSince();
    if (waits.has_value() && *waits <= since) {
      since = *waits;
      stalled = stream;
    }
  }
  return stalled;
}

void DataContext::Add(const std::shared_ptr<ClientStream>& stream) {
  absl::MutexLock lock(&mu_);
  added_.emplace(stream.get(), stream);
}

void DataContext::Leave(Caller caller, ClientStream* stream) {
  absl::MutexLock lock(&mu_);
  if (caller == Caller::kOther) {
    --others_;
  } else if (caller == Caller::kBulk) {
    --bulk_;
  } else {
    --(stream == nullptr || added_.erase(stream) > 0 ? streams_ : given_up_);
  }
}

namespace {

constexpr absl::Duration kSilentCallerAfter = absl::Milliseconds(500);

// Of an id that a stranger sent, so much is repeated to him.
constexpr size_t kIdShownMax = 64;

std::atomic<uint64_t> disks_in_process{0};

std::function<uint64_t()> PartOfDiskMemory(uint64_t percent) {
  return [bytes = ProcessBulkLimits().server_bytes * percent / 100] {
    return bytes / disks_in_process;
  };
}

}  // namespace

RequestMemory::Grant::~Grant() {
  absl::MutexLock lock(&memory_.mu_);
  memory_.grants_.erase(position_);
  memory_.granted_bytes_ -= bytes_;
  memory_.WakeFirst();
}

std::unique_ptr<RequestMemory::Grant> RequestMemory::Take(uint64_t bytes,
                                                          const BulkCaller& caller) {
  absl::MutexLock lock(&mu_);
  if (!waiting_.empty() || !HasRoom(bytes)) {
    const SteadyTime begin = RealClock().SteadyNow();
    SteadyCondition& turn = waiting_.emplace_back();
    const auto admitted = [&]() ABSL_NO_THREAD_SAFETY_ANALYSIS {
      return &waiting_.front() == &turn && HasRoom(bytes);
    };
    while (!turn.WaitFor(mu_, kSilentCallerAfter / 2, admitted)) {
    }
    waiting_.pop_front();
    WakeFirst();
    NoteQueueDelay(RealClock().SteadyNow() - begin);
  }
  return Add(bytes, &caller);
}

std::unique_ptr<RequestMemory::Grant> RequestMemory::TryTake(uint64_t bytes) {
  absl::MutexLock lock(&mu_);
  return HasRoom(bytes) ? Add(bytes, nullptr) : nullptr;
}

size_t RequestMemory::waiting() const {
  absl::MutexLock lock(&mu_);
  return waiting_.size();
}

bool RequestMemory::HasRoom(uint64_t bytes) const {
  const uint64_t bytes_max = bytes_max_();
  if (granted_bytes_ + bytes <= bytes_max) return true;
  const SteadyTime now = RealClock().SteadyNow();
  uint64_t counted = 0;
  for (const Grant* grant : grants_) {
    const SteadyTime since =
        grant->caller_ == nullptr ? now : grant->caller_->WaitingSince().value_or(now);
    if (now - since < kSilentCallerAfter) counted += grant->bytes_;
  }
  return counted == 0 || counted + bytes <= bytes_max;
}

std::unique_ptr<RequestMemory::Grant> RequestMemory::Add(uint64_t bytes, const BulkCaller* caller) {
  std::unique_ptr<Grant> grant(new Grant(*this, bytes, caller));
  grant->position_ = grants_.insert(grants_.end(), grant.get());
  granted_bytes_ += bytes;
  return grant;
}

void RequestMemory::WakeFirst() {
  if (!waiting_.empty()) waiting_.front().NotifyAll();
}

DiskMemory::DiskMemory()
    : small_frames(PartOfDiskMemory(20)),
      large_frames(PartOfDiskMemory(25)),
      packing(PartOfDiskMemory(55)) {
  ++disks_in_process;
}

DiskMemory::~DiskMemory() { --disks_in_process; }

uint64_t SmallCopyMemoryBytes() { return std::min(ProcessBulkLimits().server_bytes / 4, MiB(48)); }

AssemblyQueue::Turn::~Turn() {
  grant_.reset();
  queue_.mu_.Lock();
  --queue_.running_;
  queue_.StartAdmitted();
}

void AssemblyQueue::Run(uint64_t memory_bytes, Step step) {
  mu_.Lock();
  waiting_.push_back({memory_bytes, std::move(step)});
  StartAdmitted();
}

// The queue is not used after a step has started, because the end of the last read may destroy it.
void AssemblyQueue::StartAdmitted() {
  std::vector<std::pair<Step, std::unique_ptr<Turn>>> admitted;
  while (!waiting_.empty() && running_ < steps_max_) {
    std::unique_ptr<RequestMemory::Grant> grant = memory_.TryTake(waiting_.front().memory_bytes);
    if (grant == nullptr && running_ > 0) break;
    ++running_;
    admitted.emplace_back(std::move(waiting_.front().step),
                          std::make_unique<Turn>(*this, std::move(grant)));
    waiting_.pop_front();
  }
  mu_.Unlock();
  for (auto& [step, turn] : admitted) step(std::move(turn));
}

bool StoreDirectory::Add(ServedStore served) {
  CHECK(!served.server_id.empty() && served.store != nullptr);
  absl::MutexLock lock(&mu_);
  std::string id = served.server_id;
  return served_.emplace(std::move(id), std::move(served)).second;
}

absl::StatusOr<const ServedStore*> StoreDirectory::Find(absl::string_view server_id) const {
  absl::MutexLock lock(&mu_);
  const auto it = served_.find(server_id);
  if (it != served_.end()) {
    return &it->second;
  }
  const std::string who = served_.size() == 1
                              ? absl::StrCat("this is chunk server ", served_.begin()->first)
                              : absl::StrCat("none of the ", served_.size(), " chunk servers here");
  return MakeError(v1::REASON_UNKNOWN_SERVER,
                   absl::StrCat(who, ", not ", server_id.substr(0, kIdShownMax)));
}

absl::StatusOr<const ServedStore*> StoreDirectory::FindOrOnly(absl::string_view server_id) const {
  if (!server_id.empty()) {
    return Find(server_id);
  }
  absl::MutexLock lock(&mu_);
  if (served_.size() == 1) {
    return &served_.begin()->second;
  }
  if (served_.empty()) {
    return MakeError(v1::REASON_UNKNOWN_SERVER, "no chunk server is hosted here yet");
  }
  return InvalidArgument(
      absl::StrCat("there are ", served_.size(), " chunk servers here: specify one by server_id"));
}

}  // namespace ballast::chunkserver
