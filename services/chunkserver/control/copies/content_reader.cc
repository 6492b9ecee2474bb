// SPDX-License-Identifier: Apache-2.0
#include "services/chunkserver/control/copies/content_reader.h"

#include <algorithm>
#include <utility>

#include "absl/algorithm/container.h"
#include "common/base/status_macros.h"

namespace ballast::chunkserver {
namespace {

template <typename Parts>
void RemoveDoubted(const v1::Stripe& stripe, Parts& parts) {
  for (auto& part : parts) {
    for (int i = part.replicas_size() - 1; i >= 0; --i) {
      if (absl::c_linear_search(stripe.doubted_servers(), part.replicas(i).server_index())) {
        part.mutable_replicas()->DeleteSubrange(i, 1);
      }
    }
  }
}

}  // namespace

ContentReader::ContentReader(ChunkCopier& copier, v1::Stripe stripe,
                             const StripeAssembler::Options& options)
    : copier_(copier),
      stripe_(std::move(stripe)),
      chunk_{stripe_.content().length_bytes(), Crc32c{stripe_.content().crc32c()},
             stripe_.length_bytes(), Crc32c{stripe_.crc32c()}},
      options_(options) {
  // Frames have checksums, so a whole fragment is decoded only after one of them was wrong.
  options_.verifies = !stripe_.has_content();
  v1::Stripe trusted = stripe_;
  RemoveDoubted(stripe_, *trusted.mutable_fragments());
  if (trusted.has_bundle()) RemoveDoubted(stripe_, *trusted.mutable_bundle()->mutable_pieces());
  assembler_ = copier_.Assemble(std::move(trusted), options_);
}

uint64_t ContentReader::MemoryBytes(uint64_t bytes) const {
  const uint64_t frames = stripe_.has_content() ? 2 * kFrameContentBytes : 0;
  if (stripe_.has_bundle()) {
    const v1::Bundle& bundle = stripe_.bundle();
    return frames +
           uint64_t{bundle.pieces().rbegin()->length_bytes()} * (bundle.data_fragments() + 2);
  }
  return frames + std::min(bytes + frames, chunk_.stored_bytes) * (stripe_.data_fragments() + 1);
}

void ContentReader::Read(uint64_t offset, uint64_t bytes, char* out, Done done) {
  offset_ = offset;
  end_ = offset + bytes;
  out_ = out;
  done_ = std::move(done);
  Advance();
}

void ContentReader::OnRead(const absl::Status& status) {
  const bool may_recover = (!status.ok() && !stripe_.doubted_servers().empty()) ||
                           (absl::IsDataLoss(status) && !options_.verifies);
  if (may_recover && !std::exchange(retried_, true)) {
    options_.verifies = true;
    assembler_ = copier_.Assemble(stripe_, options_);
  } else if (!status.ok() || offset_ == end_ || !stripe_.has_content()) {
    return std::exchange(done_, nullptr)(status);
  }
  Advance();
}

void ContentReader::Advance() {
  // OnRead may replace assembler_ before its Read has returned.
  const std::shared_ptr<StripeAssembler> current = assembler_;
  if (!stripe_.has_content()) {
    return current->Read(
        {}, 0, offset_, end_ - offset_, out_,
        [self = shared_from_this()](const absl::Status& status) { self->OnRead(status); });
  }
  // FrameIndex::Parse refuses a chunk that is not valid.
  uint64_t begin = chunk_.valid() ? chunk_.index_offset() : chunk_.stored_bytes;
  uint64_t end = chunk_.stored_bytes;
  if (index_.has_value()) {
    const CompressedFrame first = index_->FrameAt(offset_);
    const CompressedFrame last =
        index_->FrameAt(std::min(end_, first.content_offset + kBulkPayloadBytesMax) - 1);
    begin = first.stored_offset;
    end = last.stored_offset + last.stored_bytes;
  }
  auto stored = std::make_shared<std::string>(end - begin, '\0');
  char* const data = stored->data();
  current->Read(
      {}, 0, begin, end - begin, data,
      [self = shared_from_this(), stored = std::move(stored)](absl::Status status) mutable {
        if (status.ok()) status = self->Consume(*stored);
        stored.reset();
        self->OnRead(status);
      });
}

absl::Status ContentReader::Consume(absl::string_view stored) {
  if (!index_.has_value()) {
    ASSIGN_OR_RETURN(index_, FrameIndex::Parse(chunk_, stored));
    return absl::OkStatus();
  }
  while (!stored.empty()) {
    const CompressedFrame frame = index_->FrameAt(offset_);
    const uint64_t bytes = std::min(end_, frame.content_offset + frame.content_bytes) - offset_;
    std::string whole(bytes == frame.content_bytes ? 0 : frame.content_bytes, '\0');
    RETURN_IF_ERROR(DecompressFrame(frame, stored.substr(0, frame.stored_bytes),
                                    whole.empty() ? out_ : whole.data()));
    if (!whole.empty()) whole.copy(out_, bytes, offset_ - frame.content_offset);
    stored.remove_prefix(frame.stored_bytes);
    offset_ += bytes;
    out_ += bytes;
  }
  return absl::OkStatus();
}

}  // namespace ballast::chunkserver
