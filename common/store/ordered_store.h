// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "common/base/crc.h"

namespace ballast::store {

class OrderedStore;
class TableDirectory;

// An immutable file of a store. Its name identifies its content, on every member of a group.
struct TableFile {
  std::string name;
  uint64_t bytes = 0;
  Crc32c crc;
};

// The content of a store at one moment.
struct Checkpoint {
  std::string catalog;  // opens the store again, given the tables
  std::vector<TableFile> tables;
  std::shared_ptr<const void> pin;  // keeps the tables from being removed
};

// Blocks until the tables of a checkpoint are synced, apart from their directory. Any thread, at most
// once. With `reclaim`, it first compacts away what it can of deleted data.
using CheckpointWriter = absl::AnyInvocable<absl::StatusOr<Checkpoint>(bool reclaim)>;

// Waits for a disk, on any thread, and returns what hands the result over on the thread that planned
// it. Both own what they use, so either may be dropped or may outlive that planner.
using BlockingRead = absl::AnyInvocable<absl::AnyInvocable<void()>()>;

// Reads keys in ascending order, as they were when it was created. One thread at a time.
class Cursor {
 public:
  virtual ~Cursor() = default;

  // To the first key that is not less than `key`.
  virtual void Seek(absl::string_view key) = 0;
  // These three require valid(). The views end with the next move.
  virtual void Next() = 0;
  virtual absl::string_view key() const = 0;
  virtual absl::string_view value() const = 0;
  // False at the end, and after an error.
  virtual bool valid() const = 0;
  virtual absl::Status status() const = 0;
  // Replaces the end, so that one cursor serves many searches; the next call must be Seek. False if
  // that takes a new cursor.
  virtual bool SetEnd(absl::string_view /*end*/) { return false; }
  // An independent cursor of the same moment and end, without a position. Null if the store has none.
  virtual std::unique_ptr<Cursor> Fork() const { return nullptr; }
};

// A part of a table that cannot be read. It held values or erasures of keys in [first, last].
struct Gap {
  std::string first;
  std::string last;
  std::string bytes;  // as they are now
};

// What could be read of a damaged store.
struct Salvaged {
  // Null if nothing was damaged. Within the gaps, a key may be absent or have an older value.
  std::shared_ptr<OrderedStore> store;
  std::vector<Gap> gaps;
};

// An ordered map of byte strings that may be larger than memory. It has no write-ahead log: only
// checkpoints are durable, and its owner repeats the later writes after a crash.
//
// Concurrency: reads from any thread; the other methods from one.
// Failure: writes do not fail. What cannot be written stays in memory, and checkpoints report it. A read
// of data that is damaged in every copy is DATA_LOSS.
// Lifetime: outlives its cursors. A CheckpointWriter keeps its store alive.
class OrderedStore {
 public:
  enum class Access {
    kNormal,
    kCachedOnly,  // UNAVAILABLE instead of reading a file
    kBulk,        // does not displace cached data
    kUnrepaired,  // for Get: DATA_LOSS instead of trying other copies
  };

  virtual ~OrderedStore() = default;

  // Empty if the key is absent.
  virtual absl::StatusOr<std::optional<std::string>> Get(absl::string_view key, Access access) = 0;
  // Of the keys that are less than `end`. It has no position before the first Seek.
  virtual std::unique_ptr<Cursor> NewCursor(std::string end, Access access) = 0;

  virtual void Put(absl::string_view key, absl::string_view value) = 0;
  virtual void Erase(absl::string_view key) = 0;

  // The checkpoint holds exactly the writes before this call. Requires: the previous writer has run or
  // was destroyed.
  virtual CheckpointWriter BeginCheckpoint() = 0;
  // To be called about once a second. Starts to remove what erased keys have left in the way of cursors,
  // if they have been slowed down, and returns whether it did.
  virtual bool Maintain() { return false; }
  // While limited, the cache holds little more than indexes: for reads that will not be repeated.
  virtual void LimitCache(bool /*limited*/) {}
  // True if a checkpoint would allow much disk space to be freed.
  virtual bool WantsCheckpoint() const = 0;

  // True if no other member has this state, so that giving up a part cannot make replicas differ.
  virtual bool IsSoleCopy() const { return false; }
  // True if damage that could not be repaired was met, or reported with SuspectDamage.
  virtual bool IsDamaged() const { return false; }
  virtual void SuspectDamage() {}
  // Verifies all tables, and if one is damaged, copies all that is readable into a new store. Blocks.
  // This store keeps its content, but a checkpoint in progress may fail. A file that is missing or
  // has a wrong length is an error, because it may yet be put back.
  virtual absl::StatusOr<Salvaged> Salvage() { return Salvaged(); }
};

// Gives the same number to keys that are put close to each other, so that the search for one can begin
// at the previous one. Empty for other keys.
using RunOfKey = std::optional<uint32_t> (*)(absl::string_view key);

// Opens the store of a checkpoint's catalog, or a new one if that is empty. DATA_LOSS if it is damaged.
using StoreOpener = std::function<absl::StatusOr<std::shared_ptr<OrderedStore>>(
    const std::shared_ptr<TableDirectory>& directory, absl::string_view catalog)>;

}  // namespace ballast::store
