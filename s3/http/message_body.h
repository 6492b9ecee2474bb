// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <utility>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "catalog/protocol/request.h"
#include "s3/http/request_head.h"

namespace ballast::s3 {

// Hears of what lies between the bytes. An error ends the reading with it.
class ChunkListener {
 public:
  virtual ~ChunkListener() = default;
  // Before the bytes of a chunk, and before the trailers: of the last chunk, which has none.
  virtual absl::Status OnChunk(absl::string_view extension) = 0;
  virtual void OnBytes(absl::string_view bytes) = 0;
  virtual absl::Status OnTrailer(absl::string_view line) = 0;
  virtual absl::Status OnEnd() = 0;
};

// Takes the chunks off a body: those of HTTP/1.1 and, in the same grammar, those of AWS.
//
//   SIZE_IN_HEX[;EXTENSION] CR LF  SIZE bytes  CR LF   any number of times
//   0[;EXTENSION] CR LF  (TRAILER CR LF)*  CR LF
//
// kInvalidRequest for anything else, kIncompleteBody if `source` ends before.
class ChunkedReader : public BufferedReader {
 public:
  // Both must outlive the reader; `listener` may be null.
  ChunkedReader(BufferedReader& source, ChunkListener* listener)
      : source_(source), listener_(listener) {}

  absl::StatusOr<size_t> Read(absl::Span<char> into) override;
  absl::StatusOr<absl::string_view> Peek() override;
  void Skip(size_t bytes) override;

  bool ended() const { return ended_; }

 private:
  // Makes left_ > 0 or ended_ true.
  absl::Status EnterChunk();
  absl::Status ReadTrailers();

  BufferedReader& source_;
  ChunkListener* const listener_;
  uint64_t left_ = 0;     // of the current chunk
  bool between_ = false;  // a chunk has been read, but not the line end behind it
  bool ended_ = false;
  absl::string_view peeked_;
};

// The body of one HTTP message, cut out of its connection.
class MessageBody : public BufferedReader {
 public:
  // `connection` brings bytes without end and must outlive this. `send_continue` is called before
  // the first byte is waited for, if the client asked for that.
  MessageBody(const RequestHead& head, BufferedReader& connection,
              std::function<absl::Status()> send_continue);

  void CallBeforeFirstRead(std::function<void()> prepare) { prepare_ = std::move(prepare); }

  absl::StatusOr<size_t> Read(absl::Span<char> into) override;
  absl::StatusOr<absl::string_view> Peek() override;
  void Skip(size_t bytes) override;

  // Bytes that must be thrown away before the next request begins; absent if that is not known, or
  // if the client may not send them because nobody asked.
  std::optional<uint64_t> unread() const;

 private:
  absl::Status Begin();

  BufferedReader& connection_;
  std::function<absl::Status()> send_continue_;  // empty if the client does not wait
  std::function<void()> prepare_;
  std::optional<ChunkedReader> chunked_;
  uint64_t left_;  // without chunks
};

}  // namespace ballast::s3
