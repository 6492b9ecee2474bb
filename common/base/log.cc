// SPDX-License-Identifier: Apache-2.0
#include "common/base/log.h"

#include <spdlog/sinks/stdout_sinks.h>
#include <spdlog/spdlog.h>

#include <atomic>
#include <memory>

#include "absl/strings/escaping.h"
#include "absl/strings/str_replace.h"
#include "common/base/printable.h"

namespace ballast {
namespace {

std::atomic<LogLevel> log_threshold = LogLevel::kInfo;

// By LogLevel.
constexpr spdlog::level::level_enum kSpdlogLevels[] = {spdlog::level::debug, spdlog::level::info,
                                                       spdlog::level::warn, spdlog::level::err};

// Leaked on purpose: threads may still log while the process exits.
spdlog::logger& Logger() {
  static spdlog::logger* logger = [] {
    auto* made = new spdlog::logger("ballast", std::make_shared<spdlog::sinks::stderr_sink_mt>());
    made->set_pattern("%Y-%m-%dT%H:%M:%S.%eZ %L %v", spdlog::pattern_time_type::utc);
    made->set_level(spdlog::level::debug);
    made->flush_on(spdlog::level::debug);
    return made;
  }();
  return *logger;
}

bool NeedsQuotes(absl::string_view value) {
  return value.empty() || value.find_first_of(" \"=") != value.npos ||
         PrintableText(value) != value;
}

void WriteLogLine(LogLevel level, absl::string_view event, absl::Span<const LogField> fields) {
  std::string line(event);
  for (const LogField& field : fields) {
    if (NeedsQuotes(field.value)) {
      const std::string escaped =
          absl::StrReplaceAll(absl::Utf8SafeCEscape(field.value), {{"\\'", "'"}});
      absl::StrAppend(&line, " ", field.key, "=\"", PrintableText(escaped), "\"");
    } else {
      absl::StrAppend(&line, " ", field.key, "=", field.value);
    }
  }
  Logger().log(kSpdlogLevels[static_cast<int>(level)], spdlog::string_view_t(line));
}

}  // namespace

LogField::LogField(absl::string_view k, const absl::AlphaNum& v) : key(k), value(v.Piece()) {}
LogField::~LogField() = default;

void Log(LogLevel level, absl::string_view event, absl::Span<const LogField> fields) {
  if (level >= log_threshold) WriteLogLine(level, event, fields);
}

void LogProgress(absl::string_view event, std::initializer_list<LogField> fields) {
  if (log_threshold <= LogLevel::kWarning) WriteLogLine(LogLevel::kInfo, event, fields);
}

void SetLogLevel(LogLevel level) { log_threshold = level; }

}  // namespace ballast
