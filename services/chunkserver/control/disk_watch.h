// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <string>

#include "absl/status/status.h"
#include "absl/time/time.h"
#include "common/env/clock.h"
#include "common/env/executor.h"
#include "services/chunkserver/control/post_gate.h"
#include "services/chunkserver/core/disk_health.h"
#include "services/chunkserver/store/chunk_store.h"
#include "services/chunkserver/store/server_identity.h"

namespace ballast::chunkserver {

// Looks at the disk of a store again and again, so that this server says what its disk can give,
// and not what it once gave.
//
// A look asks for the space, and whether the folder is still there and this process's. Every
// kTryInterval, and when a read has failed, it reads the beginning of a chunk from the disk itself,
// and of several more if that fails; every kAuditInterval it compares the names in the folders with
// the index (store/folder_audit.h), over several looks and less often if that takes long.
//
//   looks say (core/disk_health.h)      the store             state()
//   failed                              stops serving         failed
//   not failed any more                 is scanned anew       failed, until the scan has ended
//   nothing, for kHungAfter             as it was             failed, until the look has ended
//   degraded, good                      serves                the same
//
// Before the store's first scan has ended a look only sees whether that gets on; if it has found no
// chunk for kScanHungAfter, the disk has failed until it does. Time during which this process stood
// still does not count as silence of the disk. Concurrency: lives on one executor;
// every method and callback runs there. Lifetime: all it is given outlives it; the gate leads to
// its executor, and is closed, and the executor ended, before it is destroyed.
class DiskWatch {
 public:
  static constexpr absl::Duration kTryInterval = absl::Seconds(10);
  static constexpr absl::Duration kAuditInterval = absl::Seconds(30);
  static constexpr absl::Duration kHungAfter = absl::Seconds(30);
  static constexpr absl::Duration kScanHungAfter = absl::Minutes(1);

  struct Events {
    std::function<void()> on_look;  // usage and state are new
    // Another process has started on the folder: this one must end.
    std::function<void(const absl::Status&)> on_fatal;
  };

  DiskWatch(Executor& executor, Clock& clock, std::shared_ptr<PostGate> gate, ChunkStore& store,
            ServerIdentity& identity, PostBlocking post_blocking, Events events);
  ~DiskWatch();

  // Looks now, and then every `interval`. May be called again.
  void Start(absl::Duration interval);
  // Ends what is under way soon, and begins nothing more.
  void Stop();

  // None before the first look has ended.
  const std::optional<StoreUsage>& usage() const { return usage_; }
  DiskState state() const { return suspended_ || hung_ ? DiskState::kFailed : health_.state(); }
  // Why it is not good, for people.
  std::string why() const;

 private:
  class Looker;
  struct Seen;

  void Tick();
  void OnSeen(const Seen& seen);
  void Judge(const DiskLook& look);
  void SetHung(absl::Duration waited, absl::Duration most);
  void Scan();

  Executor& executor_;
  Clock& clock_;
  const std::shared_ptr<PostGate> gate_;
  ChunkStore& store_;
  const PostBlocking post_blocking_;
  const Events events_;
  const std::shared_ptr<Looker> looker_;  // used by one task on the pool at a time

  absl::Duration interval_;
  std::optional<Executor::TimerId> timer_;
  bool stopped_ = false;
  bool looking_ = false;
  absl::Duration waited_;       // for the look under way
  absl::Duration scan_waited_;  // for the first scan to find one more chunk
  bool hung_ = false;
  std::optional<StoreUsage> usage_;
  DiskHealth health_;
  bool suspended_ = false;  // the store does not serve, because of its disk
  bool scanning_ = false;
};

}  // namespace ballast::chunkserver
