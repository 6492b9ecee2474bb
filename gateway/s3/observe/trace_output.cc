// SPDX-License-Identifier: Apache-2.0
#include "gateway/s3/observe/trace_output.h"

#include <cstdint>
#include <nlohmann/json.hpp>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "common/base/byte_units.h"
#include "common/base/printable.h"

namespace ballast::s3 {
namespace {

std::string TextField(const nlohmann::ordered_json& line, const char* name) {
  const auto found = line.find(name);
  return found != line.end() && found->is_string() ? found->get<std::string>() : "";
}

uint64_t NumberField(const nlohmann::ordered_json& line, const char* name) {
  const auto found = line.find(name);
  return found != line.end() && found->is_number_unsigned() ? found->get<uint64_t>() : 0;
}

std::string RequestText(const nlohmann::ordered_json& line) {
  std::string text = absl::StrFormat(
      "%3d %8.1f ms %10s  %-15s", NumberField(line, "status"),
      static_cast<double>(NumberField(line, "duration_us")) / 1000,
      FormatBytes(NumberField(line, "received_bytes") + NumberField(line, "sent_bytes")),
      TextField(line, "operation"));
  const std::string key = TextField(line, "key");
  const std::string name = absl::StrCat(TextField(line, "bucket"), key.empty() ? "" : "/", key);
  if (!name.empty()) absl::StrAppend(&text, " ", ShellWord(name));
  absl::StrAppend(&text, " ");
  for (const char* field : {"detail", "error", "access_key", "peer", "id"}) {
    const std::string value = TextField(line, field);
    if (!value.empty()) absl::StrAppend(&text, " ", field, "=", value);
  }
  return text;
}

}  // namespace

absl::StatusOr<std::string> FormatTraceLine(absl::string_view line,
                                            const TraceOutputOptions& options) {
  auto parsed =
      nlohmann::ordered_json::parse(line.begin(), line.end(), nullptr, /*allow_exceptions=*/false);
  const std::string event = TextField(parsed, "event");
  if (event.empty()) return absl::InvalidArgumentError("the response is not a trace");
  if (event != "request" && event != "lines_lost") return "";
  if (options.json) {
    parsed["endpoint"] = options.endpoint;
    return PrintableLines(parsed.dump()) + "\n";
  }
  const std::string time = TextField(parsed, "time");
  const std::string text =
      absl::StrCat(time.substr(time.find('T') + 1), " ",
                   options.names_endpoint ? options.endpoint + " " : std::string(),
                   event == "request" ? RequestText(parsed)
                                      : absl::StrCat("missed ", NumberField(parsed, "count"),
                                                     " lines: the output is read too slowly"));
  return PrintableText(text) + "\n";
}

}  // namespace ballast::s3
