// SPDX-License-Identifier: Apache-2.0
#include <cstdint>
#include <memory>
#include <string>

#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/time/time.h"
#include "common/base/status_macros.h"
#include "common/env/clock.h"
#include "gateway/s3/model/expiry_delay.h"
#include "protos/admin_clock.pb.h"
#include "tools/ballast/command.h"
#include "tools/ballast/s3/verbs.h"
#include "tools/ballast/verbs.h"

namespace ballast::s3 {
namespace {

std::string ClockEffectsText(const api::ClockState& state) {
  std::string text;
  const auto add = [&text](uint64_t delay_ms, const std::string& effect) {
    if (delay_ms == 0) return;
    absl::StrAppend(&text, "  ", effect, " (delayed by up to ", ExpiryDelayText(delay_ms), ")\n");
  };
  add(state.lifecycle_delay_ms(),
      "lifecycle rules delete what is due in " + absl::StrJoin(state.lifecycle_buckets(), ", "));
  add(state.delays().retention_ms(), "object locks end on their dates, also in compliance mode");
  add(state.delays().undo_ms(), "deleted objects are erased if their undo window has passed");
  add(state.delays().uploads_ms(), "abandoned uploads are aborted");
  return text;
}

std::string ClockStateText(const api::ClockState& state, bool confirmed) {
  const absl::Time time = absl::FromUnixMillis(static_cast<int64_t>(state.unix_ms()));
  std::string text = absl::StrCat(
      "the store's clock shows ",
      absl::FormatTime("%Y-%m-%d %H:%M:%S UTC", time, absl::UTCTimeZone()),
      state.synchronized() ? " and is synchronized\n" : " and is not known to be synchronized\n");
  const std::string effects = ClockEffectsText(state);
  if (confirmed) {
    absl::StrAppend(&text, "confirmed: everything expires by its recorded date\n", effects);
  } else if (effects.empty()) {
    absl::StrAppend(&text,
                    "no delay of an hour or more is known; if a lock outlasts its date, run "
                    "'ballast clock --confirm'\n");
  } else {
    absl::StrAppend(
        &text,
        "if it is and was correct, run 'ballast clock --confirm', which cannot be undone. Then:\n",
        effects);
  }
  if (!effects.empty() && state.delays().retention_ms() == 0) {
    // The masters do not know every delay.
    absl::StrAppend(&text, "  any lock that has outlasted its date ends\n");
  }
  return text;
}

absl::Status RunClock(client::Command& command, bool confirm) {
  api::ConfirmClockRequest request;
  request.set_unix_ms(absl::ToUnixMillis(RealClock().WallNow()));
  const absl::StatusOr<api::ClockState> state =
      confirm ? command.Call<api::ClockState>(request)
              : command.Call<api::ClockState>(api::GetClockRequest());
  RETURN_IF_ERROR(state.status());
  return client::PrintEither(command, *state, ClockStateText(*state, confirm));
}

}  // namespace

void AddClockVerb(client::Verbs& verbs) {
  const auto confirm = std::make_shared<bool>(false);
  verbs
      .Add("clock", "Show or end a delay of expiry after downtime or a change of the clock",
           [confirm](client::Command& command) { return RunClock(command, *confirm); })
      .Bool("--confirm", confirm.get(),
            "Declare that the clock is and was correct; this can delete objects and end locks "
            "whose date has passed")
      .Environment("")
      .Footer("Without --confirm, it shows what that would do.\nExample: ballast clock --confirm");
}

}  // namespace ballast::s3
