// SPDX-License-Identifier: Apache-2.0
#include "common/rpc/grpc_log.h"

#include <grpc/support/log.h>

#include <mutex>
#include <string>

#include "absl/strings/match.h"
#include "common/base/log.h"

#if BALLAST_GRPC_MINOR >= 65  // logs through Abseil, as Protocol Buffers then does
#include "absl/log/globals.h"
#include "absl/log/internal/globals.h"
#include "absl/log/log_sink_registry.h"
#endif

namespace ballast {
namespace {

// What it calls an error is mostly a peer that went; but before it aborts it says why.
void LogGrpcLine(bool aborts, absl::string_view file, int line, absl::string_view message) {
  if (aborts) {
    LogError("grpc.assertion_failed",
             {{"file", std::string(file)}, {"line", line}, {"message", std::string(message)}});
  } else {
    LogDebug("grpc", {{"message", std::string(message)}});
  }
}

}  // namespace

#if BALLAST_GRPC_MINOR >= 65
void CaptureGrpcLog() {
  struct Sink final : absl::LogSink {
    void Send(const absl::LogEntry& entry) override {
      LogGrpcLine(entry.log_severity() == absl::LogSeverity::kFatal, entry.source_filename(),
                  entry.source_line(), entry.text_message());
    }
  };
  static std::once_flag once;
  std::call_once(once, [] {
    // Until then Abseil prints every line. absl::InitializeLog() would do this too, but aborts if a
    // program that links the client also calls it.
    absl::log_internal::SetInitialized();
    absl::SetStderrThreshold(absl::LogSeverityAtLeast::kFatal);
    absl::AddLogSink(new Sink);
  });
}
#else
void CaptureGrpcLog() {
  gpr_set_log_function([](gpr_log_func_args* line) {
    LogGrpcLine(absl::StrContains(line->message, "assertion failed"), line->file, line->line,
                line->message);
  });
}
#endif

}  // namespace ballast
