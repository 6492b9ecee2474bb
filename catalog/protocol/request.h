// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "absl/types/span.h"

namespace ballast::s3 {

// Bytes that come from a client. Used by one thread at a time; every call may block until there are
// bytes, at most as long as the server's limits allow. Readers lie on each other: the connection,
// the framing of HTTP, that of AWS, the checks.
class BodyReader {
 public:
  virtual ~BodyReader() = default;

  // Puts at least one byte into `into` (not empty) and returns how many. 0 is the end, and only
  // then are the bytes known to be all there and to fit what was said of them. After an error
  // nothing more may be read.
  virtual absl::StatusOr<size_t> Read(absl::Span<char> into) = 0;
};

// A reader whose next bytes can be looked at where they lie.
class BufferedReader : public BodyReader {
 public:
  // At least one byte, or none at the end. Valid until the next call of any method.
  virtual absl::StatusOr<absl::string_view> Peek() = 0;
  // Takes the first `bytes` of what Peek just returned.
  virtual void Skip(size_t bytes) = 0;
};

// All of `reader`; kEntityTooLarge if that is more than `bytes_max`: for bodies that are parsed.
// `bytes_expected` saves the copies of a growing string.
absl::StatusOr<std::string> ReadAll(BodyReader& reader, size_t bytes_max,
                                    size_t bytes_expected = 0);

// The next line without its CR LF; it may have a bare LF within. kInvalidRequest if it is longer
// than `bytes_max`, kIncompleteBody if the reader ends within it.
absl::StatusOr<std::string> ReadLine(BufferedReader& reader, size_t bytes_max);

struct HeaderField {
  absl::string_view name;   // in lower case
  absl::string_view value;  // as sent, without the blanks around it
};

// One HTTP request, its head complete. Everything in it belongs to the connection and is valid
// until the handler returns. Nothing is decoded: signatures are made over what was sent.
struct Request {
  absl::string_view method;
  absl::string_view target;               // "/bucket/key?query"
  absl::Span<const HeaderField> headers;  // in the order in which they came
  absl::string_view peer;                 // "192.0.2.1:40112"
  bool over_tls = false;
  // Of the body as it travels, with the framing of AWS; absent if it came in HTTP's chunks.
  std::optional<uint64_t> content_length;
  // The body without HTTP's framing. A client that waits for "100 Continue" gets it when this is
  // first read, so refuse a request before. Payload (payload.h) reads what the client means.
  BufferedReader* body = nullptr;
  absl::string_view tls_version =
      "";                           // "1.2" or "1.3"; empty without TLS, and behind a trusted proxy
  bool from_trusted_proxy = false;  // `peer` and `over_tls` are then what the proxy says
  bool http10 = false;
  int socket = -1;
  bool draining = false;  // the server is about to stop

  // The first header called `name` (lower case); absent if there is none.
  std::optional<absl::string_view> Find(absl::string_view name) const {
    for (const HeaderField& field : headers) {
      if (field.name == name) {
        return field.value;
      }
    }
    return std::nullopt;
  }
  absl::string_view Get(absl::string_view name) const { return Find(name).value_or(""); }
};

}  // namespace ballast::s3
