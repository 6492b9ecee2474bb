// SPDX-License-Identifier: Apache-2.0
#include "services/master/metadata/shard_pieces.h"

#include <utility>

#include "common/types/limits.h"
#include "services/master/metadata/commands.h"

namespace ballast::master {
namespace {

constexpr uint64_t kChunkBytes = 16;  // of an image, about

void ExportObject(const ObjectRecord& record, mlog::Object& out) {
  out.Clear();  // keeps its memory, as a cleared record would not
  out.mutable_key()->assign(record.key().data(), record.key().size());
  out.set_generation(record.generation().value());
  out.set_size_bytes(record.size_bytes());
  out.set_crc32c(record.crc32c().value);
  out.set_wanted_replicas(record.wanted_replicas());
  out.set_replica_source(record.replica_source());
  out.set_modified_unix_ms(record.modified_unix_ms());
  ToProtos(record.metadata(), *out.mutable_metadata());
  out.set_is_inline(record.is_inline());
  out.mutable_inline_data()->assign(record.inline_data().data(), record.inline_data().size());
  out.set_has_version_id(record.version_id() != 0);
  out.set_is_delete_marker(record.is_delete_marker());
  out.set_noncurrent_unix_ms(record.noncurrent_unix_ms());
  const VersionLock lock = record.lock();
  out.set_retention_mode(lock.mode);
  out.set_retain_until_unix_ms(lock.until_unix_ms);
  out.set_retain_until_clock_ms(lock.until_clock_ms);
  out.set_legal_hold(lock.legal_hold);
  for (const Run& run : record.chunks()) {
    mlog::Run& part = *out.add_chunks();
    part.set_first_sequence(run.first);
    part.set_count(run.count);
  }
}

}  // namespace

ShardPieces::ShardPieces(ImageWriter head, const ObjectTable& objects, const ObjectTable& versions,
                         const ChunkTable& chunks, ImageWriter tail, ReceivedPieces received)
    : writer_(std::move(head)),
      objects_(std::in_place, objects),
      versions_(std::in_place, versions),
      chunks_(std::in_place, chunks),
      tail_(std::move(tail)),
      received_(std::move(received)),
      objects_left_(objects.size() + versions.size()),
      chunks_left_(chunks.size()) {}

uint64_t ShardPieces::BytesLeft() const {
  uint64_t bytes = 1 + (tail_.has_value() ? tail_->size() : 0) + chunks_left_ * kChunkBytes;
  if (objects_read_ > 0) bytes += objects_left_ * (object_bytes_ / objects_read_);
  for (size_t i = next_received_; i < received_.size(); ++i) bytes += received_[i]->size();
  return bytes;
}

std::string ShardPieces::Next(size_t bytes) {
  if (finished_) return "";
  mlog::ImageRecord record;
  const auto has_room = [&] { return writer_.size() < bytes; };
  const auto append = [&](const ObjectRecord& object) {
    ExportObject(object,
                 object.in_history() ? *record.mutable_version() : *record.mutable_object());
    const size_t before = writer_.size();
    writer_.Append(record);
    object_bytes_ += writer_.size() - before;
    ++objects_read_;
    --objects_left_;
    return has_room();
  };
  if (has_room() && objects_.has_value() && objects_->Read(append)) objects_.reset();
  if (has_room() && !objects_.has_value() && versions_.has_value() && versions_->Read(append)) {
    versions_.reset();
  }
  while (has_room() && !objects_.has_value() && !versions_.has_value() && chunks_.has_value()) {
    if (!chunks_->ReadPage([this](uint64_t sequence, const ChunkRecord& chunk) {
          AppendChunk(sequence, chunk);
        })) {
      FlushPage();
      chunks_.reset();
    }
  }
  if (!has_room() || chunks_.has_value()) return writer_.Take();
  if (tail_.has_value()) {
    writer_.Append(*std::exchange(tail_, std::nullopt));
  }
  for (; has_room() && next_received_ < received_.size(); ++next_received_) {
    record.Clear();
    record.mutable_received()->set_data(*received_[next_received_]);
    writer_.Append(record);
  }
  if (next_received_ < received_.size()) return writer_.Take();
  finished_ = true;
  return writer_.Finish();
}

void ShardPieces::FlushPage() {
  if (page_.chunk_page().length_bytes_size() > 0) writer_.Append(page_);
  page_.Clear();
}

void ShardPieces::AppendChunk(uint64_t sequence, const ChunkRecord& chunk) {
  const bool fits = page_.chunk_page().length_bytes_size() > 0 &&
                    sequence - page_.chunk_page().first_sequence() < kChunkPageMax;
  if (!fits) {
    FlushPage();
    page_.mutable_chunk_page()->set_first_sequence(sequence);
    next_sequence_ = sequence;
  }
  mlog::ChunkPage& page = *page_.mutable_chunk_page();
  for (; next_sequence_ < sequence; ++next_sequence_) {
    page.add_length_bytes(0);
    page.add_crc32c(0);
    page.add_wanted_replicas(0);
    page.add_server_count(0);
  }
  --chunks_left_;
  const ServerList servers = chunk.LoggedServers();
  page.add_length_bytes(chunk.length_bytes());
  page.add_crc32c(chunk.crc32c().value);
  page.add_wanted_replicas(chunk.wanted_replicas());
  page.add_server_count(static_cast<uint32_t>(servers.size()));
  for (ServerIndex server : servers) page.add_server_indexes(server.value());
  ++next_sequence_;
}

}  // namespace ballast::master
