// SPDX-License-Identifier: Apache-2.0
#pragma once

namespace ballast {

// What of the gRPC library holds for a whole process and must be made before its first use: called
// by whatever makes a channel or a server. Idempotent, thread-safe.
//
// From then on a channel may be destroyed on any thread, also inside of a callback, and the threads
// that run gRPC's callbacks stay until the process ends. A wall clock that is set back delays
// gRPC's timers by a second at most, and a process that was idle answers at once.
void PrepareGrpcProcess();

// From the first call on, what gRPC itself logs (taken ports, refused connections) goes to our log
// at level debug: callers learn the same from a status, in one line. Thread-safe.
void CaptureGrpcLog();

}  // namespace ballast
