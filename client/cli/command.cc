// SPDX-License-Identifier: Apache-2.0
#include "client/cli/command.h"

#include <unistd.h>

#include "absl/strings/str_cat.h"
#include "client/cli/json_output.h"
#include "common/base/printable.h"
#include "common/cli/descriptors.h"

namespace ballast::client {
namespace {

thread_local CapturedOutput* captured_output = nullptr;

}  // namespace

CapturedOutput::CapturedOutput() { captured_output = this; }
CapturedOutput::~CapturedOutput() { captured_output = nullptr; }

bool Command::notes_wanted() const { return !options.quiet && ::isatty(STDERR_FILENO) != 0; }

absl::Status PrintBytes(absl::string_view bytes) {
  if (captured_output != nullptr) {
    absl::StrAppend(&captured_output->output, bytes);
    return absl::OkStatus();
  }
  const int error = WriteAll(STDOUT_FILENO, bytes);
  return error == 0 ? absl::OkStatus() : WriteError("standard output", error);
}

absl::Status Print(absl::string_view text) { return PrintBytes(PrintableLines(text)); }

void Complain(absl::string_view text) {
  if (captured_output != nullptr) return absl::StrAppend(&captured_output->errors, text);
  WriteAll(STDERR_FILENO, PrintableLines(text));
}

void Note(absl::string_view text) {
  Complain(absl::StrCat("ballast: ", PrintableText(text), "\n"));
}

absl::Status PrintEither(const Command& command, const std::string& json, const std::string& text) {
  return Print(command.options.json ? json + "\n" : text);
}

absl::Status PrintEither(const Command& command, const google::protobuf::Message& json,
                         const std::string& text) {
  return PrintEither(command, command.options.json ? MessageJson(json) : std::string(), text);
}

}  // namespace ballast::client
