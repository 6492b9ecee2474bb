// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <memory>
#include <optional>
#include <string>

#include "absl/status/status.h"
#include "absl/strings/string_view.h"
#include "client/cli/cli_options.h"
#include "client/client.h"
#include "google/protobuf/message.h"

namespace ballast::client {

// One invocation with its client.
struct Command {
  const CliOptions& options;
  Cancellation& cancel;
  std::shared_ptr<Client> client;
  // Questions to a single server: health_check.h. They need no client.
  absl::Status (*check_health)(const std::string& address, absl::Duration timeout) = nullptr;
  bool (*lacks_room)(const std::string& address, absl::Duration timeout) = nullptr;
  bool failed = false;  // something went wrong and has been said already
  std::optional<std::string> input = std::nullopt;  // if set, it replaces standard input

  bool notes_wanted() const;
  CallControl control() const { return {&cancel, std::nullopt}; }
};

// While it exists, it receives what its thread would print with the functions below.
struct CapturedOutput {
  CapturedOutput();
  ~CapturedOutput();
  CapturedOutput(const CapturedOutput&) = delete;
  CapturedOutput& operator=(const CapturedOutput&) = delete;

  std::string output;
  std::string errors;
};

// To standard output, byte for byte.
absl::Status PrintBytes(absl::string_view bytes);
// Text or JSON, lines of it, to standard output. What a terminal would obey (printable.h) is
// escaped, wherever it came from; what may hold a line feed that is not meant is escaped by the
// caller.
absl::Status Print(absl::string_view text);
// The same, to standard error. "ballast: " is put in front of a note.
void Complain(absl::string_view text);
void Note(absl::string_view text);
// `json` if that is wanted, as a line, else `text`. Of a message: MessageJson.
absl::Status PrintEither(const Command& command, const std::string& json, const std::string& text);
absl::Status PrintEither(const Command& command, const google::protobuf::Message& json,
                         const std::string& text);

}  // namespace ballast::client
