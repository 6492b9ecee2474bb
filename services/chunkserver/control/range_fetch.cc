// SPDX-License-Identifier: Apache-2.0
#include "services/chunkserver/control/range_fetch.h"

#include <algorithm>
#include <utility>

#include "common/base/status_macros.h"
#include "common/types/blocks.h"

namespace ballast::chunkserver {

RangeFetch::RangeFetch(ChunkSources& sources, const PostBlocking& post_blocking,
                       SourceRequest request, Output out, Done done)
    : sources_(sources),
      post_blocking_(post_blocking),
      request_(std::move(request)),
      out_(out),
      done_(std::move(done)) {}

void RangeFetch::Start() {
  SourceEvents events;
  events.on_message = [self = shared_from_this()](SourceMessage message) {
    self->OnMessage(std::move(message));
  };
  events.on_end = [self = shared_from_this()](const absl::Status& status) { self->OnEnd(status); };
  absl::MutexLock lock(&mu_);
  stream_ = sources_.Open(request_, std::move(events));
  on_idle_connection_ = stream_->on_idle_connection();
  cancelled_ ? stream_->Cancel() : stream_->Next();
}

void RangeFetch::Cancel() {
  absl::MutexLock lock(&mu_);
  cancelled_ = true;
  if (stream_ != nullptr) stream_->Cancel();
}

void RangeFetch::OnMessage(SourceMessage message) {
  absl::MutexLock lock(&mu_);
  if (cancelled_ || stream_ == nullptr) return;
  // The range is widened to blocks, and a message has at least one.
  if (messages_.size() > BlockCount(request_.length_bytes)) {
    cancelled_ = true;
    return stream_->Cancel();
  }
  messages_.push_back(std::move(message));
  stream_->Next();
}

void RangeFetch::OnEnd(const absl::Status& status) {
  {
    absl::MutexLock lock(&mu_);
    stream_.reset();
  }
  post_blocking_([self = shared_from_this(), status] { self->Finish(status); });
}

void RangeFetch::Finish(const absl::Status& end) {
  std::vector<SourceMessage> messages;
  bool reconnects = false;
  {
    absl::MutexLock lock(&mu_);
    messages = std::exchange(messages_, {});
    reconnects = absl::IsUnavailable(end) && messages.empty() && on_idle_connection_ &&
                 !cancelled_ && !request_.new_connection;
  }
  if (reconnects) {
    request_.new_connection = true;
    return Start();
  }
  const absl::Status status = Check(messages, end);
  if (status.ok() && std::holds_alternative<char*>(out_)) {
    CopyOut(messages, std::get<char*>(out_));
  } else if (status.ok()) {
    *std::get<std::shared_ptr<const char>*>(out_) = Share(messages);
  }
  messages.clear();
  std::exchange(done_, nullptr)(status);
}

absl::Status RangeFetch::Check(const std::vector<SourceMessage>& messages,
                               const absl::Status& end) const {
  uint64_t at = request_.offset_bytes / kBlockBytes * kBlockBytes;
  for (const SourceMessage& message : messages) {
    if (message.offset_bytes != at) return absl::InternalError("data arrived out of order");
    if (!message.verified) RETURN_IF_ERROR(VerifyPieces(message.pieces, message.blocks));
    for (const absl::string_view piece : message.pieces) at += piece.size();
  }
  if (at >= request_.offset_bytes + request_.length_bytes) return absl::OkStatus();
  return end.ok() ? absl::OutOfRangeError("the replica is too short") : end;
}

std::shared_ptr<const char> RangeFetch::Share(const std::vector<SourceMessage>& messages) const {
  const SourceMessage& first = messages.front();
  const uint64_t skipped = request_.offset_bytes - first.offset_bytes;
  if (!first.pieces.empty() && first.pieces.front().size() >= skipped + request_.length_bytes) {
    return {first.owner, first.pieces.front().data() + skipped};
  }
  const std::shared_ptr<char[]> joined(new char[request_.length_bytes]);
  CopyOut(messages, joined.get());
  return {joined, joined.get()};
}

void RangeFetch::CopyOut(const std::vector<SourceMessage>& messages, char* out) const {
  const uint64_t first = request_.offset_bytes;
  const uint64_t last = first + request_.length_bytes;
  for (const SourceMessage& message : messages) {
    uint64_t at = message.offset_bytes;
    for (const absl::string_view piece : message.pieces) {
      const uint64_t from = std::max(at, first);
      const uint64_t to = std::min<uint64_t>(at + piece.size(), last);
      if (from < to) piece.copy(out + (from - first), to - from, from - at);
      at += piece.size();
    }
  }
}

}  // namespace ballast::chunkserver
