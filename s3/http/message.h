// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "catalog/protocol/request.h"

namespace ballast::s3 {

// The head of one HTTP/1.x request, parsed from bytes that come in pieces. It keeps copies, so the
// bytes may go. Pure.
class RequestHead {
 public:
  explicit RequestHead(size_t bytes_max);
  ~RequestHead();
  RequestHead(const RequestHead&) = delete;
  RequestHead& operator=(const RequestHead&) = delete;

  // Takes what it can of `bytes`, which begin where the last call's were taken to, and returns how
  // many that are. What it left must come again with more behind it.
  size_t Parse(absl::string_view bytes);

  bool begun() const { return taken_ > 0; }
  bool complete() const { return complete_; }
  // 0, or the HTTP status with which the request must be refused; then the connection has no
  // future.
  int refusal() const { return refusal_; }
  // What it has allocated.
  size_t memory_bytes() const;

  // --- of a complete head ---
  absl::string_view method() const { return Text(method_); }
  absl::string_view target() const { return Text(target_); }
  const std::vector<HeaderField>& headers() const { return headers_; }
  bool http10() const { return http10_; }
  bool keep_alive() const { return keep_alive_; }
  bool chunked() const { return chunked_; }
  bool expects_continue() const { return expects_continue_; }
  std::optional<uint64_t> content_length() const { return content_length_; }

 private:
  class Parser;
  using Range = std::pair<size_t, size_t>;  // of text_: begin, size

  Range Keep(absl::string_view text);
  absl::string_view Text(Range range) const {
    return absl::string_view(text_).substr(range.first, range.second);
  }
  void Finish();

  const size_t bytes_max_;
  std::unique_ptr<Parser> parser_;  // until the head is complete
  size_t taken_ = 0;
  std::string text_;
  Range method_;
  Range target_;
  std::vector<std::pair<Range, Range>> fields_;
  std::vector<HeaderField> headers_;  // fields_, once text_ stays where it is
  bool complete_ = false;
  int refusal_ = 0;
  bool http10_ = false;
  bool keep_alive_ = false;
  bool chunked_ = false;
  bool expects_continue_ = false;
  std::optional<uint64_t> content_length_;
};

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
