// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstddef>
#include <cstdint>
#include <list>
#include <optional>
#include <string>

#include "common/raft/state_machine.h"
#include "protos/internal/master_log.pb.h"
#include "services/master/metadata/chunks/chunk_table.h"
#include "services/master/metadata/objects/object_table.h"
#include "services/master/metadata/shard/image_records.h"

namespace ballast::master {

// Values of ShardHeader.format. The image in a checkpoint has no records of tables.
inline constexpr uint32_t kShardImageFormat = 1;
inline constexpr uint32_t kShardCheckpointFormat = 2;

// Adds a piece of the image that comes from another group to a table, as the inline value of a record.
void AppendReceived(ObjectTable& received, absl::string_view piece);

// A shard's image as it was when this was made (protos/internal/master_log.proto: ImageRecord), in pieces, while the
// shard changes or goes. Objects and chunks, of which there may be millions, are read when their turn has come.
class ShardPieces : public ImagePieces {
 public:
  // `head` and `tail`: the records before and behind these.
  ShardPieces(ImageWriter head, const ObjectTable& objects, const ObjectTable& versions,
              const ChunkTable& chunks, ImageWriter tail, const ObjectTable& received,
              uint64_t received_bytes, const ObjectTable& auxiliary = {});

  // Some records, and then many more, which are serialized when their turn has come.
  struct Section {
    ImageWriter first;
    absl::AnyInvocable<bool(v1::master_log::ImageRecord&)> next;  // false: there is none left
  };
  // These go between the chunks and the tail. Requires: nothing was read yet.
  void AddBeforeTail(std::list<Section> sections) { sections_ = std::move(sections); }

  std::string Next(size_t bytes) override;
  absl::StatusOr<std::string> TryNext(size_t bytes) override;
  store::BlockingRead Prepare(size_t bytes) override;
  uint64_t BytesLeft() const override;

 private:
  absl::StatusOr<std::string> ReadPiece(size_t bytes);
  // Fills `writer_` up to `bytes`, or to the end. With `pending`, it sets that and stops instead of
  // waiting for a disk.
  absl::Status Fill(size_t bytes, store::BlockingRead* pending);
  // The same for one table. True: that was all of it.
  absl::StatusOr<bool> FillFrom(ObjectCut& cut, TableKind kind, size_t bytes,
                                store::BlockingRead* pending);
  void AppendChunk(uint64_t sequence, const ChunkRecord& chunk);
  void FlushPage();

  ImageWriter writer_;
  std::optional<ObjectCut> objects_;  // none: all were read
  std::optional<ObjectCut> versions_;
  std::optional<ObjectCut> auxiliary_;
  std::optional<ChunkCut> chunks_;
  v1::master_log::ImageRecord page_;  // of chunks; incomplete
  uint64_t next_sequence_ = 0;        // that its next column stands for
  std::list<Section> sections_;
  std::optional<ImageWriter> tail_;
  ObjectCut received_;
  uint64_t received_bytes_left_;
  uint64_t objects_left_;
  uint64_t chunks_left_;
  uint64_t object_bytes_ = 0;  // of those read,
  uint64_t objects_read_ = 0;
  bool filled_ = false;  // only the footer is missing
  bool finished_ = false;
};

}  // namespace ballast::master
