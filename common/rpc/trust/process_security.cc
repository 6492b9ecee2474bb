// SPDX-License-Identifier: Apache-2.0
#include "common/rpc/trust/process_security.h"

#include <atomic>
#include <utility>

#include "absl/base/thread_annotations.h"
#include "absl/synchronization/mutex.h"
#include "common/base/check.h"

// The setting itself. The rest of the header is implemented in rpc_roles.cc, call_gate.cc, dialing.cc
// and port_listener.cc.

namespace ballast {
namespace {

struct State {
  absl::Mutex watches_mu;  // held for a whole change, and taken before `mu`
  std::set<const SecurityWatch*> watches ABSL_GUARDED_BY(watches_mu);
  absl::Mutex mu;
  std::shared_ptr<const ProcessSecurity> current ABSL_GUARDED_BY(mu) =
      std::make_shared<ProcessSecurity>();
  std::atomic<uint64_t> dial_generation = 0;  // raised after `current` has changed
};

// Never destroyed: gRPC's threads outlive main.
State& TheState() {
  static auto* const state = new State;
  return *state;
}

bool DialsAlike(const ProcessSecurity& a, const ProcessSecurity& b) {
  return a.dials_tls == b.dials_tls && (!a.dials_tls || a.credentials == b.credentials);
}

}  // namespace

void SetProcessSecurity(ProcessSecurity security) {
  CHECK(!security.dials_tls || security.credentials.has_value());
  State& state = TheState();
  absl::MutexLock change(&state.watches_mu);
  const std::shared_ptr<const ProcessSecurity> before = CurrentSecurity();
  if (security == *before) return;
  const bool redials = !DialsAlike(security, *before);
  {
    absl::MutexLock lock(&state.mu);
    state.current = std::make_shared<ProcessSecurity>(std::move(security));
  }
  if (redials) ++state.dial_generation;
  for (const SecurityWatch* watch : state.watches) {
    if (redials || watch->what_ == SecurityWatch::Of::kAnything) watch->on_change_();
  }
}

ProcessSecurity GetProcessSecurity() { return *CurrentSecurity(); }

std::shared_ptr<const ProcessSecurity> CurrentSecurity() {
  State& state = TheState();
  absl::ReaderMutexLock lock(&state.mu);
  return state.current;
}

uint64_t DialGeneration() { return TheState().dial_generation; }

SecurityWatch::SecurityWatch(Of what, std::function<void()> on_change)
    : what_(what), on_change_(std::move(on_change)) {
  State& state = TheState();
  absl::MutexLock lock(&state.watches_mu);
  state.watches.insert(this);
}

SecurityWatch::~SecurityWatch() {
  State& state = TheState();
  absl::MutexLock lock(&state.watches_mu);
  state.watches.erase(this);
}

}  // namespace ballast
