// SPDX-License-Identifier: Apache-2.0
#include "services/master/metadata/shard/shard_pieces.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_format.h"
#include "common/base/status_macros.h"
#include "common/types/limits.h"
#include "services/master/metadata/chunks/bundle_table.h"
#include "services/master/metadata/chunks/stripe_table.h"
#include "services/master/metadata/objects/object_record.h"

namespace ballast::master {
namespace {

constexpr uint64_t kChunkBytes = 16;  // of an image, about

ObjectCut::Encoder ImageEncoderOf(TableKind kind) {
  return
      [kind, record = mlog::ImageRecord()](const ObjectRecord& object, ImageWriter& out) mutable {
        if (IsListed(kind)) {
          ExportObject(object,
                       object.in_history() ? *record.mutable_version() : *record.mutable_object());
        } else if (kind == TableKind::kReceived) {
          record.mutable_received()->set_data(std::string(object.inline_data()));
        } else {
          record.mutable_auxiliary()->set_position(std::string(object.position()));
          record.mutable_auxiliary()->set_value(std::string(object.inline_data()));
        }
        out.Append(record);
      };
}

}  // namespace

void AppendReceived(ObjectTable& received, absl::string_view piece) {
  received.Append(InlineRecord(absl::StrFormat("%016x", received.size()), piece));
}

ShardPieces::ShardPieces(ImageWriter head, const ObjectTable& objects, const ObjectTable& versions,
                         const ChunkTable& chunks, ImageWriter tail, const ObjectTable& received,
                         uint64_t received_bytes, const ObjectTable& auxiliary)
    : writer_(std::move(head)),
      objects_(std::in_place, objects),
      versions_(std::in_place, versions),
      auxiliary_(std::in_place, auxiliary),
      chunks_(std::in_place, chunks),
      tail_(std::move(tail)),
      received_(received),
      received_bytes_left_(received_bytes),
      objects_left_(objects.size() + versions.size() + auxiliary.size()),
      chunks_left_(chunks.size()) {}

uint64_t ShardPieces::BytesLeft() const {
  uint64_t bytes = 1 + (tail_.has_value() ? tail_->size() : 0) + chunks_left_ * kChunkBytes;
  if (objects_read_ > 0) bytes += objects_left_ * (object_bytes_ / objects_read_);
  return bytes + received_bytes_left_;
}

std::string ShardPieces::Next(size_t bytes) {
  absl::StatusOr<std::string> piece = ReadPiece(bytes);
  CheckReadable(piece.status());
  return *std::move(piece);
}

absl::StatusOr<std::string> ShardPieces::TryNext(size_t bytes) {
  absl::StatusOr<std::string> piece = ReadPiece(bytes);
  if (!received_.outdated()) return piece;
  return absl::UnavailableError("the metadata database was damaged and has been rebuilt");
}

store::BlockingRead ShardPieces::Prepare(size_t bytes) {
  store::BlockingRead pending;
  Fill(bytes, &pending).IgnoreError();  // TryNext meets the error again
  return pending;
}

absl::StatusOr<std::string> ShardPieces::ReadPiece(size_t bytes) {
  if (finished_) return std::string();
  RETURN_IF_ERROR(Fill(bytes, nullptr));
  finished_ = filled_;
  return finished_ ? writer_.Finish() : writer_.Take();
}

absl::StatusOr<bool> ShardPieces::FillFrom(ObjectCut& cut, TableKind kind, size_t bytes,
                                           store::BlockingRead* pending) {
  if (writer_.size() >= bytes) return false;
  const ObjectCut::Encoder encode = ImageEncoderOf(kind);
  const auto append = [&](const ObjectRecord& object, const ImageWriter* encoded) {
    const size_t before = writer_.size();
    encoded != nullptr ? writer_.Append(*encoded) : encode(object, writer_);
    if (kind == TableKind::kReceived) {
      received_bytes_left_ -= std::min(received_bytes_left_, object.size_bytes());
    } else {
      object_bytes_ += writer_.size() - before;
      ++objects_read_;
      --objects_left_;
    }
    return writer_.size() < bytes;
  };
  if (pending == nullptr) {
    return cut.TryRead([&](const ObjectRecord& object) { return append(object, nullptr); });
  }
  ASSIGN_OR_RETURN(const bool all, cut.ReadLoaded(append));
  if (!all && writer_.size() < bytes) *pending = cut.PlanLoad(bytes, encode);
  return all;
}

absl::Status ShardPieces::Fill(size_t bytes, store::BlockingRead* pending) {
  if (filled_) return absl::OkStatus();
  mlog::ImageRecord record;
  const auto has_room = [&] { return writer_.size() < bytes; };
  for (const auto& [cut, kind] :
       {std::pair(&objects_, TableKind::kObjects), std::pair(&versions_, TableKind::kVersions),
        std::pair(&auxiliary_, TableKind::kAuxiliary)}) {
    if (!cut->has_value()) continue;
    ASSIGN_OR_RETURN(const bool all, FillFrom(**cut, kind, bytes, pending));
    if (!all) return absl::OkStatus();
    cut->reset();
  }
  while (has_room() && chunks_.has_value()) {
    if (!chunks_->ReadPage([this](uint64_t sequence, const ChunkRecord& chunk) {
          AppendChunk(sequence, chunk);
        })) {
      FlushPage();
      if (const std::optional<Bundle> bundle = chunks_->ReadBundle()) {
        *record.mutable_bundle() = ToLogged(*bundle);
        writer_.Append(record);
      } else {
        chunks_.reset();
      }
    }
  }
  while (has_room() && !sections_.empty()) {
    writer_.Append(std::exchange(sections_.front().first, {}));
    sections_.front().next(record) ? writer_.Append(record) : sections_.pop_front();
  }
  if (!has_room()) return absl::OkStatus();
  if (tail_.has_value()) {
    writer_.Append(*std::exchange(tail_, std::nullopt));
  }
  ASSIGN_OR_RETURN(filled_, FillFrom(received_, TableKind::kReceived, bytes, pending));
  return absl::OkStatus();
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
  if (chunk.storage_class() != StorageClass::kStandard) {
    page.mutable_storage_class()->Resize(page.length_bytes_size() - 1, 0);
    page.add_storage_class(ClassNumber(chunk.storage_class()));
  }
  const std::optional<ChunkContent> content = chunks_->ContentOf(sequence);
  if (content.has_value() || !page.content_bytes().empty()) {
    page.mutable_content_bytes()->Resize(page.length_bytes_size() - 1, 0);
    page.mutable_content_crc32c()->Resize(page.length_bytes_size() - 1, 0);
    page.add_content_bytes(content ? content->length_bytes : 0);
    page.add_content_crc32c(content ? content->crc32c.value : 0);
  }
  if (const std::optional<StripeLayout> stripe = chunk.stripe()) {
    mlog::ChunkPage::Coded& coded = *page.add_coded();
    coded.set_sequence(sequence);
    *coded.mutable_layout() = ToLogged(*stripe);
  }
  ++next_sequence_;
}

}  // namespace ballast::master
