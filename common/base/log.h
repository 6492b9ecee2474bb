// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <initializer_list>
#include <string>

#include "absl/strings/str_cat.h"
#include "absl/strings/string_view.h"
#include "absl/types/span.h"

// Structured log lines on standard error: time (UTC), level (D, I, W or E), event name, key=value
// fields; values with spaces, quotes, '=' or control characters are quoted and escaped.
//
//   Log(LogLevel::kInfo, "chunk_store.opened", {{"chunks", count}, {"folder", path}});
//
// Event names are "component.what_happened", stable, so that people can search for them.
// Thread-safe. Never call it on a per-block or per-entry path.

namespace ballast {

enum class LogLevel { kDebug, kInfo, kWarning, kError };

struct LogField {
  LogField(absl::string_view k, const absl::AlphaNum& v);
  ~LogField();  // not inline: there are hundreds of callers
  std::string key;
  std::string value;
};

void Log(LogLevel level, absl::string_view event, absl::Span<const LogField> fields = {});

inline void LogDebug(absl::string_view event, std::initializer_list<LogField> fields = {}) {
  Log(LogLevel::kDebug, event, fields);
}
inline void LogInfo(absl::string_view event, std::initializer_list<LogField> fields = {}) {
  Log(LogLevel::kInfo, event, fields);
}
inline void LogWarning(absl::string_view event, std::initializer_list<LogField> fields = {}) {
  Log(LogLevel::kWarning, event, fields);
}
inline void LogError(absl::string_view event, std::initializer_list<LogField> fields = {}) {
  Log(LogLevel::kError, event, fields);
}

// Lines below `level` are dropped. The default is kInfo.
void SetLogLevel(LogLevel level);

// Writes a line of level I, also when only warnings are wanted. It is for long work that an operator waits for.
void LogProgress(absl::string_view event, std::initializer_list<LogField> fields);

}  // namespace ballast
