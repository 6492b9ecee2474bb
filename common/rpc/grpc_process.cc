// SPDX-License-Identifier: Apache-2.0
#include "common/rpc/grpc_process.h"

#include <grpc/support/log.h>
#include <grpcpp/client_context.h>
#include <grpcpp/create_channel.h>
#include <grpcpp/generic/generic_stub.h>
#include <stdlib.h>

#include <mutex>
#include <string>
#include <thread>

#include "absl/strings/match.h"
#include "absl/time/time.h"
#include "common/base/log.h"
#include "common/env/semaphore.h"
#include "common/security/certificates.h"

#if BALLAST_GRPC_MINOR >= 65  // logs through Abseil, as Protocol Buffers then does
#include "absl/log/globals.h"
#include "absl/log/internal/globals.h"
#include "absl/log/log_sink_registry.h"
#endif

void grpc_kick_poller() __attribute__((weak));  // src/core/lib/iomgr/timer.h

namespace ballast {
namespace {

// The library starts the threads that run callbacks with the first channel or server that has any,
// and joins them when the last of these is destroyed. Our calls own their channels, so that may
// happen at the end of a callback, on one of those threads: it then joins itself, which fails
// unnoticed, frees the queue that it serves and goes on serving it (grpc/grpc issue 37858, pull
// request 32584; every release with these threads has it). A channel that had a callback and is
// never destroyed keeps them. It is left to the end of the process on purpose: at its orderly end a
// callback may still be running.
grpc::GenericStub& StubToNobody() {
  static auto* const stub = new grpc::GenericStub(
      grpc::CreateCustomChannel("", /*creds=*/nullptr, grpc::ChannelArguments()));
  return *stub;
}

// Has one of those threads run a callback: that of a call that fails at once.
void CallNobody() {
  struct Call {
    grpc::ClientContext context;
    const grpc::Slice nothing;
    const grpc::ByteBuffer request{&nothing, 1};
    grpc::ByteBuffer response;
  };
  auto* const call = new Call;
  StubToNobody().UnaryCall(&call->context, "/", grpc::StubOptions(), &call->request,
                           &call->response, [call](const grpc::Status&) { delete call; });
}

// Two kinds of the library's threads must not be left alone.
//
// One that had no callback to run for a second sleeps for 100 ms, and reads no socket meanwhile. After
// a burst of calls all of them do so at the same time, and the next call waits. So one is kept busy.
//
// Timers (deadlines, keepalives) are due by the steady clock, but the thread that waits for the
// next one sleeps by Abseil's CondVar, and so by the wall clock: set back by an hour in the
// meantime, no timer of the process goes off for an hour. Woken, the thread looks at the steady
// clock. The function for that is no part of the library's interface, and may be missing.
[[noreturn]] void RunWakeUps() {
  Semaphore never;
  while (true) {
    never.WaitFor(absl::Milliseconds(700));
    CallNobody();
    if (grpc_kick_poller != nullptr) {
      grpc_kick_poller();
    }
  }
}

}  // namespace

void PrepareGrpcProcess() {
  static std::once_flag once;
  std::call_once(once, [] {
    // While no call is under way nobody but the library's backup poller drives a channel's
    // connection attempt. Its default of 5 s is how long a client would go on failing after its
    // server came back. The value of a program that links the client wins.
    setenv("GRPC_CLIENT_CHANNEL_BACKUP_POLL_INTERVAL_MS", "100", /*overwrite=*/0);
    // The default resolver waits seconds for a DNS server even if /etc/hosts has the name.
    setenv("GRPC_DNS_RESOLVER", "native", /*overwrite=*/0);
    security::AcceptCertificatesFromWrongClocks();
    CallNobody();
    std::thread(RunWakeUps).detach();
  });
}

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
