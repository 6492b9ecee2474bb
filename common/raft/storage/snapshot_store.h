// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <compare>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "common/base/crc.h"
#include "common/env/files/file_system.h"
#include "common/store/table_directory.h"

namespace ballast {

// Index and term of the last entry a snapshot holds; ordered by age.
struct SnapshotId {
  uint64_t index = 0;
  uint64_t term = 0;
  friend auto operator<=>(const SnapshotId&, const SnapshotId&) = default;
};

// One image of the state machine; opaque here.
struct SnapshotFile {
  std::string name;  // [a-z0-9-], 1..kImageNameBytesMax
  uint64_t bytes = 0;
  Crc32c crc;
};

inline constexpr size_t kImageNameBytesMax = 32;
inline constexpr size_t kConfigurationBytesMax = 4096;
inline constexpr size_t kManifestBytesMax = size_t{16} << 20;

// What a snapshot is made of. Every image holds at least the commands up to `id.index`, and says
// itself how far beyond it goes.
struct SnapshotManifest {
  SnapshotId id;
  std::string cluster_id;
  uint32_t group = 0;
  std::string configuration;        // payload of log entry 1, which the snapshot replaces
  std::vector<SnapshotFile> files;  // by name, ascending
};

std::string EncodeManifest(const SnapshotManifest& manifest);
// DATA_LOSS for anything that EncodeManifest does not make.
absl::StatusOr<SnapshotManifest> DecodeManifest(absl::string_view data);

// Snapshots in a folder of their own: files "image-<index>-<term>-<name>" and, once all of them
// are durable, "manifest-<index>-<term>"; a snapshot exists from the moment its manifest does.
//
// A file whose name begins with "table-" is stored under that name alone, and snapshots share it.
//
// An image may have any size: what reads or writes one that is not in memory does so in pieces.
//
// Concurrency: none; all methods block and are called by one thread at a time.
// Failure: an error of the disk leaves at worst files that no manifest names; they are removed by
// RemoveAllBut.
class SnapshotStore {
 public:
  struct Owner {  // whose snapshots these are; others' are not used
    std::string cluster_id;
    uint32_t group = 0;
    std::string configuration;  // empty: any, for a directory that joined an existing group
  };

  SnapshotStore(FileSystem& fs, std::string folder, Owner owner)
      : fs_(fs), folder_(std::move(folder)), owner_(std::move(owner)) {}

  struct Found {
    std::optional<SnapshotManifest> newest;  // whose images are all whole
    // Newer ones that cannot be used, each with its reason.
    std::vector<std::string> unusable;
    bool has_damaged_table = false;  // `newest`; only from FindSalvageable
  };
  // Reads every image of the newest snapshot once, and the first of its tables; of the others it
  // checks the length. Errors only of the folder itself.
  absl::StatusOr<Found> FindNewest() { return Find(/*salvageable=*/false); }
  // The same, but a table only has to be there with its length.
  absl::StatusOr<Found> FindSalvageable() { return Find(/*salvageable=*/true); }

  // Writes a page of an image, behind the one before (the first at 0, and an empty image has that, too).
  // Durable on return, since what is written in one go at the end keeps the log waiting for its own
  // writes; the image's name is at CommitSnapshot.
  // INVALID_ARGUMENT for names that no manifest can hold.
  absl::Status WritePage(SnapshotId id, const std::string& name, uint64_t offset,
                         absl::string_view page);
  // Reads an image, for those that came from elsewhere: DATA_LOSS if its pages did not make what `file` says.
  absl::Status CheckImage(SnapshotId id, const SnapshotFile& file);

  // FAILED_PRECONDITION if the manifest is of another cluster, group or configuration. The
  // configuration of a snapshot with a members image (membership.h) has no meaning.
  absl::Status CheckOwner(const SnapshotManifest& manifest) const;

  // Makes the snapshot of these images (all written) exist. Durable on return.
  // One that was fetched keeps the `configuration` of its source.
  absl::StatusOr<SnapshotManifest> CommitSnapshot(
      SnapshotId id, std::vector<SnapshotFile> files,
      const std::optional<std::string>& configuration = std::nullopt);

  // One image, verified, in memory as a whole. DATA_LOSS if it is not what the manifest says.
  absl::StatusOr<std::string> ReadImage(SnapshotId id, const SnapshotFile& file);

  struct Page {
    std::string data;
    uint64_t file_bytes = 0;
  };
  // Up to `bytes` bytes from `offset` of an image, or of the manifest if `name` is empty, for
  // another voter. NOT_FOUND if there is no such snapshot (any more).
  absl::StatusOr<Page> ReadPage(SnapshotId id, absl::string_view name, uint64_t offset,
                                size_t bytes);

  // Removes every file of the folder that does not belong to one of `kept`.
  // It also keeps the tables for which `is_needed` is true.
  absl::Status RemoveAllBut(const std::vector<SnapshotId>& kept,
                            const std::function<bool(const std::string&)>& is_needed = nullptr);
  // Removes the tables that no manifest names. Requires: no database is open.
  absl::Status RemoveUnnamedTables();

 private:
  std::string ManifestPath(SnapshotId id) const;
  std::string ImagePath(SnapshotId id, absl::string_view name) const;
  absl::StatusOr<SnapshotManifest> ReadManifest(SnapshotId id);
  absl::StatusOr<Found> Find(bool salvageable);
  // Unless `damaged_table` is null, damage within a table sets it instead of being an error.
  absl::StatusOr<SnapshotManifest> Verify(SnapshotId id, bool* damaged_table);

  FileSystem& fs_;
  const std::string folder_;
  const Owner owner_;
};

}  // namespace ballast
