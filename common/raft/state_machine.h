// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "common/store/ordered_store.h"
#include "common/types/feature_level.h"
#include "common/types/ids.h"

namespace ballast {

// One image as it was when this was begun, while the machine goes on. Whoever has one ends it before the
// machine's executor ends.
class ImagePieces {
 public:
  virtual ~ImagePieces() = default;
  // The next piece, of `bytes` or a little more; less or nothing only at the end.
  virtual std::string Next(size_t bytes) = 0;
  // The same for callers that can go on if the state cannot be read. It may be called again.
  virtual absl::StatusOr<std::string> TryNext(size_t bytes) { return Next(bytes); }
  // Null if TryNext(bytes) would now not wait for a disk. Otherwise run the result, and ask again.
  virtual store::BlockingRead Prepare(size_t /*bytes*/) { return nullptr; }
  // About how many are still to come, for people; 1 and more before the end.
  virtual uint64_t BytesLeft() const = 0;
};

// A small image, as a single piece.
class WholeImage final : public ImagePieces {
 public:
  explicit WholeImage(std::string image) : image_(std::move(image)) {}
  std::string Next(size_t) override { return std::exchange(image_, {}); }
  uint64_t BytesLeft() const override { return std::max<uint64_t>(image_.size(), 1); }

 private:
  std::string image_;
};

// Holds the catalog of a checkpoint. It is restored before the images whose names sort after it.
inline constexpr char kCatalogImageName[] = "database";

// The state of a machine with a database, at one index.
struct MachineCheckpoint {
  store::CheckpointWriter write_tables;
  std::vector<std::pair<std::string, std::unique_ptr<ImagePieces>>> images;  // of the rest, by name
};

// The objects whose content was lost with a damaged block of the database.
struct LostObjects {
  static constexpr size_t kNamesMax = 500;
  uint64_t count = 0;
  std::vector<std::string> names;  // of the first ones, for people
};

// What a replicated log drives. Its state is cut into *images*, each with an applied index of its
// own: a snapshot writes one image at a time, piece by piece, so that nothing stops for long, and
// afterwards replay skips, image by image, what the image already holds. A master's images are its shards and
// one "group" image; shardctl has a single one. An image is also what migration ships.
//
// Invariant: the bytes of all images depend only on the sequence of applied (index, command)
// pairs: no clock, no randomness, no hash order, no I/O.
//
// Concurrency: none; all calls come from the log's executor.
// Failure: a command that cannot be carried out is a *result*, not an error: it changes nothing
// but, where the command says so, its session. A command that cannot be parsed is a bug or
// corruption and CHECK-fails.
class StateMachine {
 public:
  virtual ~StateMachine() = default;

  // Applies a committed command and returns its result for whoever proposed it (opaque to the
  // log). Indexes grow, with gaps where the log holds entries of its own. Parts that belong to an
  // image whose applied index is >= `index` are skipped; then the result may be empty.
  virtual std::string Apply(RaftIndex index, absl::string_view command) = 0;

  // The lowest feature level at which `command` may be logged, or an error if this build does not
  // understand all of it. The log refuses to propose such a command and halts instead of applying
  // it. Depends on the bytes only.
  virtual absl::StatusOr<FeatureLevel> RequiredLevel(absl::string_view /*command*/) const {
    return FeatureLevel{0};
  }

  // False while a leader has to postpone raising the feature level beyond kFeatureLevelBase.
  virtual bool AllowsLevelRaise() const { return true; }

  // Stable names of all images ([a-z0-9-], at most 32 characters), sorted.
  virtual std::vector<std::string> ImageNames() const = 0;

  // Serialises one image as of the last applied index, which it holds inside.
  virtual std::string TakeImage(const std::string& name) const = 0;

  // The same bytes in pieces. A machine whose images are never large need not override it.
  virtual std::unique_ptr<ImagePieces> BeginImage(const std::string& name) const {
    return std::make_unique<WholeImage>(TakeImage(name));
  }

  // All images at one index, by name. They may refer to earlier ones, so they are restored together
  // and in this order, after Reset. Their bytes may differ between members.
  using NamedImages = std::vector<std::pair<std::string, std::unique_ptr<ImagePieces>>>;
  virtual NamedImages BeginAllImages() const {
    NamedImages images;
    for (const std::string& name : ImageNames()) images.emplace_back(name, BeginImage(name));
    return images;
  }

  // Where the machine may keep a database. Called once, before anything is restored or applied.
  virtual void UseTables(std::shared_ptr<store::TableDirectory> /*directory*/) {}

  // A snapshot that costs only what changed in the database; none if there is no database. Unlike
  // images, its bytes differ between members, and only RestoreImage after Reset can read them.
  virtual std::optional<MachineCheckpoint> BeginCheckpoint() { return std::nullopt; }

  // True if a checkpoint is worthwhile however little was logged.
  virtual bool WantsCheckpoint() const { return false; }

  // What images that are begun now lack.
  virtual LostObjects FindLostObjects() const { return {}; }

  // Replaces one image. Every byte is treated as hostile: DATA_LOSS and unchanged state of that
  // image on anything malformed.
  virtual absl::Status RestoreImage(const std::string& name, absl::string_view image) = 0;

  // Back to the state before index 1 (an install of another's snapshot begins).
  virtual void Reset() = 0;
};

}  // namespace ballast
