// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <functional>

// How a server process ends: SIGTERM and SIGINT ask it to, once it stops in order; a second one
// ends it at once.

namespace ballast {

// From now on the signals and SIGHUP wait for WaitForStop instead of ending the process, and SIGPIPE
// is ignored. Call it first in main, before there are threads: they inherit it.
void BlockStopSignals();

// Blocks until a stop signal or RequestStop. Returns the exit code: 0 for a signal. Afterwards the
// signals have their usual effect, so that a process that hangs while stopping can be ended.
// Until then, each SIGHUP calls `reload`.
int WaitForStop(const std::function<void()>& reload = [] {});

// Makes WaitForStop return `exit_code` (the first request's, if there are several). Thread-safe.
void RequestStop(int exit_code);
// True after RequestStop with a code other than 0.
bool IsStopRequested();
// The code of the first RequestStop, or 0.
int RequestedExitCode();
// True if a stop signal has arrived before WaitForStop.
bool IsStopSignalPending();

}  // namespace ballast
