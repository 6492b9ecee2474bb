// SPDX-License-Identifier: Apache-2.0
#include "services/chunkserver/control/disk_watch.h"

#include <algorithm>
#include <atomic>
#include <deque>
#include <utility>

#include "common/base/log.h"
#include "services/chunkserver/core/bandwidth_limiter.h"
#include "services/chunkserver/store/container_file.h"
#include "services/chunkserver/store/recovery.h"

namespace ballast::chunkserver {
namespace {

constexpr uint32_t kTriedMost = 8;  // files a look
constexpr size_t kRetriesMax = 4096;
constexpr size_t kScanHelpers = 4;
// An audit takes at most this part of one disk thread's time.
constexpr int kAuditShare = 20;
// A look audits in slices, and goes on to the next only while no client uses the disk.
constexpr absl::Duration kAuditSlice = absl::Milliseconds(100);
constexpr int kAuditSlicesMax = 20;
constexpr absl::Duration kAuditIntervalMax = absl::Hours(24);

}  // namespace

struct DiskWatch::Seen {
  DiskLook look;
  StoreUsage usage;
  absl::Status fatal;
  bool judged = false;  // `look` says something
};

// The part that blocks.
class DiskWatch::Looker {
 public:
  Looker(Clock& clock, ChunkStore& store, ServerIdentity& identity)
      : clock_(clock), store_(store), identity_(identity), audit_(store) {}

  // `suspended`: the store does not serve because of its disk. `probes`: the disk is not good.
  Seen Look(bool suspended, bool probes) {
    Seen seen;
    const bool first = !std::exchange(has_looked_, true);
    seen.usage = store_.Usage();
    if (!store_.serving() && !suspended) {
      return seen;  // the first scan is under way, and says itself what is wrong
    }
    seen.judged = true;
    if (suspended) {  // the stored index may lack what seemed to be missing as the disk failed
      audit_.Restart();
      next_audit_ = SteadyTime();
    }
    seen.look.folder = CheckFolder(suspended, &seen.fatal);
    ChunkStore::Refusals refusals = store_.TakeRefusals();
    seen.look.unreadable = std::move(refusals.unreadable);
    seen.look.write_errors = refusals.writes;
    if (!seen.look.folder.ok()) {
      return seen;
    }
    // A disk may hang for writes only; then this look hangs too.
    if (store_.HasSlowWrite() || !store_.healthy() || probes) {
      seen.look.writable = store_.TryWriting().ok();
    }
    const SteadyTime now = clock_.SteadyNow();
    const bool audit = !suspended && now >= next_audit_;
    if (suspended || probes || (audit && audit_time_ == absl::ZeroDuration()) ||
        !seen.look.unreadable.empty() || now >= next_try_) {
      next_try_ = now + kTryInterval;
      store_.RetryDamagedList();
      TryFiles(suspended || probes, seen.look);
    }
    seen.look.probed = probes;
    if (!suspended && seen.look.tried_unreadable == 0 && seen.look.unreadable.empty()) RetryOne();
    while (!suspended && clock_.SteadyNow() - now < kAuditSlice && store_.VerifySuspect()) {
    }
    for (const ChunkHandle handle : seen.look.unreadable) {
      if (to_retry_.size() < kRetriesMax) to_retry_.push_back(handle);
    }
    if (audit && seen.look.tried_unreadable == 0) {  // a dead disk has no names to compare
      Audit(first);
    }
    return seen;
  }

  std::atomic<bool> stop{false};

 private:
  // The first heartbeat waits for the first look.
  void Audit(bool first_look) {
    const absl::Duration slice = first_look ? absl::Milliseconds(5) : kAuditSlice;
    for (int slices = first_look ? 1 : kAuditSlicesMax; slices > 0; --slices) {
      const SteadyTime begin = clock_.SteadyNow();
      SteadyTime end = begin;
      bool done = false;
      for (; !done && end - begin < slice; end = clock_.SteadyNow()) done = audit_.Step(stop);
      audit_time_ += end - begin;
      const absl::Duration pause = budget_.PauseAfter(end - begin, store_.counters().requests());
      next_audit_ = end + (done ? std::clamp(std::exchange(audit_time_, {}) * kAuditShare,
                                             kAuditInterval, kAuditIntervalMax)
                                : pause);
      if (next_audit_ > end) return;
    }
  }

  absl::Status CheckFolder(bool suspended, absl::Status* fatal) {
    absl::Status folder = identity_.CheckFolder();
    if (absl::IsAborted(folder)) {
      *fatal = folder;
    }
    if (folder.ok()) {
      folder = store_.CheckChunksFolder();
      if (suspended && absl::IsFailedPrecondition(folder)) {
        // What is mounted there now may be the same disk under another number. An empty folder is
        // the place where it belongs.
        const auto names = store_.file_system().List(store_.layout().ChunksFolder());
        folder = (names.ok() && !names->empty()) || HasContainers() ? absl::OkStatus() : folder;
      }
    }
    // Out of descriptors: nothing is known. Unreadable: the disk's other files say whether it is
    // the whole disk.
    return absl::IsUnavailable(folder) || absl::IsDataLoss(folder) ? absl::OkStatus() : folder;
  }

  // On the same file system as the folder of chunk files, which is empty if all chunks are packed.
  bool HasContainers() {
    FileSystem& fs = store_.file_system();
    const std::string chunks = store_.layout().ChunksFolder();
    const auto ours = fs.Space(chunks);
    const auto theirs = fs.Space(ContainersFolder(ParentPath(chunks)));
    return ours.ok() && theirs.ok() && ours->device == theirs->device;
  }

  // A chunk that the disk did not give counts as damaged. The error may have passed, and it may be the only copy.
  void RetryOne() {
    while (!to_retry_.empty()) {
      const ChunkHandle handle = to_retry_.front();
      to_retry_.pop_front();
      if (!store_.TryReading(handle).ok()) continue;
      store_.Verify(handle).status().IgnoreError();
      return;
    }
  }

  void TryFiles(bool thoroughly, DiskLook& look) {
    const std::vector<ChunkHandle>& sample = audit_.sample();
    std::vector<ChunkHandle> refused;
    for (size_t i = 0; i < sample.size() && look.tried < kTriedMost; ++i) {
      const ChunkHandle handle = sample[next_sample_++ % sample.size()];
      const absl::StatusOr<ReplicaFacts> known = store_.Stat(handle);
      if (known.ok() && known->state == ReplicaState::kCorrupt) {
        continue;  // no news
      }
      const absl::Status read = store_.TryReading(handle);
      if (absl::IsNotFound(read) || absl::IsUnavailable(read)) {
        continue;
      }
      ++look.tried;
      if (!read.ok()) {
        ++look.tried_unreadable;
        refused.push_back(handle);
      } else if (!thoroughly && look.unreadable.empty()) {
        break;  // one is enough while nothing seems to be wrong
      }
    }
    if (look.tried_unreadable < look.tried || look.tried < DiskHealth::kTriedMin) {
      for (const ChunkHandle handle : refused) {
        store_.Verify(handle).status().IgnoreError();  // marks and reports it
      }
    }
  }

  Clock& clock_;
  ChunkStore& store_;
  ServerIdentity& identity_;
  FolderAudit audit_;
  SeekBudget budget_{kAuditShare};
  absl::Duration audit_time_;  // of the comparison under way
  bool has_looked_ = false;
  size_t next_sample_ = 0;
  std::deque<ChunkHandle> to_retry_;
  SteadyTime next_try_;
  SteadyTime next_audit_;
};

DiskWatch::DiskWatch(Executor& executor, Clock& clock, std::shared_ptr<PostGate> gate,
                     ChunkStore& store, ServerIdentity& identity, PostBlocking post_blocking,
                     Events events)
    : executor_(executor),
      clock_(clock),
      gate_(std::move(gate)),
      store_(store),
      post_blocking_(std::move(post_blocking)),
      events_(std::move(events)),
      looker_(std::make_shared<Looker>(clock, store, identity)) {}

DiskWatch::~DiskWatch() { looker_->stop = true; }

void DiskWatch::Start(absl::Duration interval) {
  interval_ = interval;
  CancelTimer(executor_, timer_);
  Tick();
}

void DiskWatch::Stop() {
  stopped_ = true;
  looker_->stop = true;
  CancelTimer(executor_, timer_);
}

std::string DiskWatch::why() const {
  if (hung_) {
    return "the disk does not respond";
  }
  return suspended_ && health_.state() != DiskState::kFailed
             ? "the disk is available again and is being scanned"
             : health_.why();
}

void DiskWatch::Tick() {
  if (stopped_) {
    return;
  }
  timer_ = executor_.RunAfter(interval_, [this] { Tick(); });
  if (looking_) {
    waited_ += interval_;
    SetHung(waited_, kHungAfter);
    return;
  }
  looking_ = true;
  waited_ = absl::ZeroDuration();
  post_blocking_([this, gate = gate_, looker = looker_, suspended = suspended_,
                  probes = health_.state() != DiskState::kGood] {
    Seen seen = looker->Look(suspended, probes);
    gate->Post([this, seen = std::move(seen)] { OnSeen(seen); });
  });
}

void DiskWatch::SetHung(absl::Duration waited, absl::Duration most) {
  if (waited >= most && !hung_) {
    hung_ = true;
    LogError("disk_watch.hung", {{"seconds", absl::ToInt64Seconds(waited)}});
    events_.on_look();
  }
}

void DiskWatch::OnSeen(const Seen& seen) {
  looking_ = false;
  if (!seen.fatal.ok()) {
    events_.on_fatal(seen.fatal);
    return;
  }
  const bool scan_gets_on =
      seen.judged || !usage_.has_value() || usage_->chunk_count != seen.usage.chunk_count;
  scan_waited_ = scan_gets_on ? absl::ZeroDuration() : scan_waited_ + interval_;
  usage_ = seen.usage;
  hung_ = hung_ && !scan_gets_on;
  if (seen.judged) {
    Judge(seen.look);
  }
  events_.on_look();
  SetHung(scan_waited_, kScanHungAfter);
}

void DiskWatch::Judge(const DiskLook& look) {
  const DiskState before = health_.state();
  health_.OnLook(look, clock_.SteadyNow());
  if (health_.state() != before) {
    LogWarning("disk_watch.changed", {{"why", why()}});
  }
  const bool failed = health_.state() == DiskState::kFailed;
  if (failed && !suspended_) {
    suspended_ = true;
    store_.StopServing();
    post_blocking_([&store = store_] { store.CloseFiles(); });
  } else if (!failed && suspended_ && !scanning_ && !stopped_) {
    Scan();
  }
}

void DiskWatch::Scan() {
  scanning_ = true;
  post_blocking_([this, gate = gate_, looker = looker_, &store = store_, post = post_blocking_] {
    const auto never_late = [] { return false; };
    const absl::Status scanned =
        RecoverFromIndex(store, &looker->stop, never_late, kScanHelpers, post).status();
    gate->Post([this, scanned] {
      scanning_ = false;
      if (scanned.ok()) {
        suspended_ = false;  // should the disk be gone again, the next look will see it
        events_.on_look();
      } else {
        LogWarning("disk_watch.not_scanned", {{"error", scanned.ToString()}});
      }
    });
  });
}

}  // namespace ballast::chunkserver
