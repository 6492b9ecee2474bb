// SPDX-License-Identifier: Apache-2.0
#include "gateway/s3/http/client_stream.h"

#include <algorithm>
#include <utility>

#include "absl/container/inlined_vector.h"
#include "common/base/byte_units.h"
#include "common/base/status_macros.h"
#include "common/env/clock.h"

namespace ballast::s3 {
namespace {

// An idle connection keeps so much; most heads fit in.
constexpr size_t kBufferBytes = KiB(4);

}  // namespace

ClientStream::ClientStream(std::unique_ptr<Transport> transport, ConnectionTable::Entry& entry,
                           absl::Duration progress_timeout,
                           std::optional<absl::Duration> send_timeout)
    : transport_(std::move(transport)),
      entry_(entry),
      progress_timeout_(progress_timeout),
      send_timeout_(send_timeout.value_or(progress_timeout)),
      buffer_(kBufferBytes, '\0') {}

absl::StatusOr<size_t> ClientStream::Read(absl::Span<char> into) {
  if (begin_ < end_) {
    const size_t bytes = buffered().copy(into.data(), into.size());
    begin_ += bytes;
    return bytes;
  }
  const SteadyTime deadline = RealClock().SteadyNow() + progress_timeout_;
  entry_.Wait(deadline);
  const size_t bytes = transport_->Read(into);
  entry_.Work();
  timed_out_ |= bytes == 0 && RealClock().SteadyNow() >= deadline;
  return bytes;
}

absl::StatusOr<absl::string_view> ClientStream::Peek() {
  if (begin_ == end_) {
    begin_ = end_ = 0;
    ASSIGN_OR_RETURN(end_, Read(absl::MakeSpan(buffer_)));
  }
  return buffered();
}

void ClientStream::Skip(size_t bytes) { begin_ += bytes; }

absl::Status ClientStream::Write(absl::Span<const absl::string_view> pieces) {
  absl::InlinedVector<boost::asio::const_buffer, 8> buffers;
  for (const absl::string_view piece : pieces) {
    if (!piece.empty()) {
      buffers.emplace_back(piece.data(), piece.size());
    }
  }
  for (auto next = buffers.begin(); next != buffers.end();) {
    const SteadyTime deadline = RealClock().SteadyNow() + send_timeout_;
    entry_.Wait(deadline, interruptible_);
    size_t bytes = transport_->Write(absl::MakeConstSpan(&*next, buffers.end() - next));
    entry_.Work();
    if (bytes == 0) {
      timed_out_ |= RealClock().SteadyNow() >= deadline;
      return absl::UnavailableError("the client is gone");
    }
    for (; next != buffers.end() && bytes >= next->size(); ++next) {
      bytes -= next->size();
    }
    if (bytes > 0) {
      *next += bytes;
    }
  }
  return absl::OkStatus();
}

void ClientStream::MakeRoom() {
  if (begin_ < end_) {
    buffer_.erase(0, begin_);
    end_ -= std::exchange(begin_, 0);
  } else {
    begin_ = end_ = 0;
    if (buffer_.capacity() >= 2 * kBufferBytes) std::string().swap(buffer_);
  }
  buffer_.resize(std::max(kBufferBytes, end_ == buffer_.size() ? 2 * end_ : buffer_.size()));
}

void ClientStream::StartFill(absl::AnyInvocable<void(bool ok)> done) {
  transport_->StartRead(absl::MakeSpan(buffer_).subspan(end_),
                        [this, done = std::move(done)](size_t bytes) mutable {
                          end_ += bytes;
                          done(bytes > 0);
                        });
}

}  // namespace ballast::s3
