// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <optional>

#include "absl/strings/string_view.h"
#include "absl/types/span.h"
#include "gateway/s3/http/body_reader.h"

namespace ballast::s3 {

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
