// SPDX-License-Identifier: Apache-2.0
#include "common/raft/state_export.h"

#include "absl/strings/str_cat.h"
#include "common/base/crc32c.h"
#include "common/base/status_macros.h"
#include "common/types/error.h"

namespace ballast {

StateExport::StateExport(const StateMachine& machine) {
  for (auto& image : machine.BeginAllImages()) images_.push_back(std::move(image));
}

absl::StatusOr<v1::ReadExportResponse> StateExport::Read(uint64_t sequence,
                                                         store::BlockingRead* pending) {
  if (sequence == sequence_ + 1) {
    RETURN_IF_ERROR(FillBuffer(pending));
    if (pending != nullptr && *pending) return v1::ReadExportResponse();
    latest_ = TakePiece();
    sequence_ = sequence;
  } else if (sequence == 0 || sequence != sequence_) {
    return InvalidArgument(absl::StrCat("the next piece is ", sequence_ + 1, ", not ", sequence));
  }
  return latest_;
}

absl::Status StateExport::FillBuffer(store::BlockingRead* pending) {
  while (offset_ == buffer_.size() && !images_.empty()) {
    ImagePieces& image = *images_.front().second;
    if (pending != nullptr) {
      *pending = image.Prepare(kPieceBytes);
      if (*pending) break;
    }
    ASSIGN_OR_RETURN(buffer_, image.TryNext(kPieceBytes));
    offset_ = 0;
    if (buffer_.empty()) images_.pop_front();
  }
  return absl::OkStatus();
}

v1::ReadExportResponse StateExport::TakePiece() {
  v1::ReadExportResponse piece;
  if (images_.empty()) return piece;
  piece.set_image(images_.front().first);
  piece.set_data(buffer_.substr(offset_, 2 * kPieceBytes));
  piece.set_crc32c(ComputeCrc32c(piece.data()).value);
  offset_ += piece.data().size();
  return piece;
}

}  // namespace ballast
