// SPDX-License-Identifier: Apache-2.0
#include "common/raft/state_export.h"

#include "absl/strings/str_cat.h"
#include "common/base/crc32c.h"
#include "common/base/status_macros.h"
#include "common/types/error.h"

namespace ballast {

StateExport::StateExport(const StateMachine& machine) {
  for (const std::string& name : machine.ImageNames()) {
    images_.emplace_back(name, machine.BeginImage(name));
  }
}

absl::StatusOr<v1::ReadExportResponse> StateExport::Read(uint64_t sequence) {
  if (sequence == sequence_ + 1) {
    ASSIGN_OR_RETURN(latest_, NextPiece());
    sequence_ = sequence;
  } else if (sequence == 0 || sequence != sequence_) {
    return InvalidArgument(absl::StrCat("the next piece is ", sequence_ + 1, ", not ", sequence));
  }
  return latest_;
}

absl::StatusOr<v1::ReadExportResponse> StateExport::NextPiece() {
  v1::ReadExportResponse piece;
  while (offset_ == buffer_.size()) {
    if (images_.empty()) return piece;
    ASSIGN_OR_RETURN(buffer_, images_.front().second->TryNext(kPieceBytes));
    offset_ = 0;
    if (buffer_.empty()) images_.pop_front();
  }
  piece.set_image(images_.front().first);
  piece.set_data(buffer_.substr(offset_, 2 * kPieceBytes));
  piece.set_crc32c(ComputeCrc32c(piece.data()).value);
  offset_ += piece.data().size();
  return piece;
}

}  // namespace ballast
