// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/strings/string_view.h"
#include "absl/types/span.h"

namespace ballast::s3 {

// Is called before and after each read or write of body bytes, which may wait for the client.
class ClientObserver {
 public:
  virtual ~ClientObserver() = default;
  virtual void OnClientWait() = 0;
  // `bytes` is 0 after a failure. May block.
  virtual void OnClientDone(uint64_t bytes) = 0;
  // The most that the next read or write should move; above 0.
  virtual size_t PieceBytesMax() const { return SIZE_MAX; }
};

// Whether `name` can be the name of a header: a token of RFC 9110.
bool IsHeaderName(absl::string_view name);
// Such as "Not Found".
std::string StatusPhrase(int status);

// Where a response goes: a connection, or a string in tests.
class ResponseSink {
 public:
  virtual ~ResponseSink() = default;
  // Blocks until all bytes are the kernel's, so the caller may reuse them. An error is final.
  virtual absl::Status Write(absl::Span<const absl::string_view> pieces) = 0;
  // Asked once, when a head is written: can another request follow on this connection?
  virtual bool KeepsAlive() = 0;
  // See Response::MarkInterruptible.
  virtual void MarkInterruptible() {}
};

// What the request says about the form of its response.
struct ResponseForm {
  bool head_only = false;       // HEAD: lengths are told, bodies not sent
  bool http10 = false;          // no chunks
  absl::string_view date = "";  // for the Date header; must outlive the response
};

// The answer to one request: headers, then either Send, or one of the Begins, any number of Writes
// and End.
//
// The head waits for the first bytes of the body and goes out with them. No byte is copied: a piece
// is on its way when Write returns. An error says that the client is gone; the handler should give
// up. A handler that cannot go on in the middle of a body simply returns without End: the
// connection is closed, and the client sees that its answer is incomplete.
class Response {
 public:
  Response(ResponseSink& sink, const ResponseForm& form) : sink_(sink), form_(form) {}
  Response(const Response&) = delete;
  Response& operator=(const Response&) = delete;

  // What AddHeader added under exactly this name, until the headers change; empty if nothing.
  absl::string_view FindHeader(absl::string_view name) const;
  // Stored metadata cannot forge a header or change the framing: control characters in `value`
  // become spaces, and nothing is added for an invalid name or for one of the response's own
  // (Content-Length, Transfer-Encoding, Connection, Date).
  void AddHeader(absl::string_view name, absl::string_view value);
  // Removes what AddHeader added under exactly this name.
  void RemoveHeader(absl::string_view name);
  // `filter` is called once, just before the head is made, and may change the added headers.
  using Headers = std::vector<std::pair<std::string, std::string>>;
  void FilterHeaders(std::function<void(Headers&)> filter) { filter_ = std::move(filter); }
  // Sees the writes from now on; null: nobody.
  void SetObserver(ClientObserver* observer) { observer_ = observer; }
  // For an error page that is sent like any other content.
  void ReplaceOkWith(int status) { ok_status_ = status; }

  // A whole answer: one write to the connection.
  absl::Status Send(int status, absl::string_view body = "");

  // `content_length`: of the body that the Writes bring; for HEAD, that which GET would bring.
  absl::Status Begin(int status, uint64_t content_length);
  // For a body whose length nobody knows yet.
  absl::Status BeginUnsized(int status);
  // CHECKs that there is not more than Begin said. Nothing happens for HEAD.
  absl::Status Write(absl::Span<const absl::string_view> pieces);
  absl::Status Write(absl::string_view piece) { return Write(absl::MakeConstSpan(&piece, 1)); }
  absl::Status End();
  // For an endless body: a server that stops does not wait for the client to read it.
  void MarkInterruptible() { sink_.MarkInterruptible(); }

  int status() const { return status_; }  // 0 until it has begun
  uint64_t sent_body_bytes() const { return sent_body_bytes_; }
  bool begun() const { return begun_; }
  bool failed() const { return failed_; }      // the client is gone
  bool complete() const { return complete_; }  // End has succeeded
  bool closes() const { return closes_; }  // the client was told that no other request can follow

 private:
  // Makes the head; `length_line` tells the length of the body, or is empty.
  void MakeHead(int status, absl::string_view length_line);
  void ApplyFilter();
  absl::Status WriteBody(absl::Span<const absl::string_view> pieces, uint64_t bytes);
  absl::Status WriteToSink(absl::Span<const absl::string_view> pieces, uint64_t body_bytes);

  ResponseSink& sink_;
  const ResponseForm form_;
  std::string fields_;  // lines of the head
  std::string head_;    // made and not yet written
  std::function<void(Headers&)> filter_;
  ClientObserver* observer_ = nullptr;
  int status_ = 0;
  int ok_status_ = 200;
  uint64_t sent_body_bytes_ = 0;
  bool begun_ = false;
  bool failed_ = false;
  bool complete_ = false;
  bool closes_ = false;
  bool bodiless_ = false;
  bool chunked_ = false;
  std::optional<uint64_t> left_;  // of the announced body
};

}  // namespace ballast::s3
