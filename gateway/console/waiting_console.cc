// SPDX-License-Identifier: Apache-2.0
#include "gateway/console/waiting_console.h"

#include <utility>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "common/base/printable.h"
#include "gateway/console/json_messages.h"
#include "gateway/console/pages.h"
#include "gateway/s3/model/errors.h"
#include "gateway/s3/model/target.h"

namespace ballast::s3::console {

WaitingConsole::WaitingConsole(const ConsoleFlags& flags, const EndpointFlags& s3) {
  if (flags.address == "off") return;
  if (const auto listening = flags.ListenerOf(s3).ToOptions(); listening.ok()) {
    options_ = listening->http;
    options_->threads = 1;
  }
}

void WaitingConsole::Show(absl::string_view reason) {
  ShowSentence(absl::StrCat("This node waits for its cluster: ", reason));
}

void WaitingConsole::ShowSentence(absl::string_view sentence) {
  {
    const absl::MutexLock lock(&mu_);
    reason_ = PrintableText(sentence);
  }
  if (server_ != nullptr || !options_.has_value()) return;
  auto started = Server::Start(*options_, [this](const Request& request, Response& response) {
    Respond(request, response).IgnoreError();
  });
  if (started.ok()) server_ = *std::move(started);
}

absl::Status WaitingConsole::Respond(const Request& request, Response& response) {
  absl::ReleasableMutexLock lock(&mu_);
  const std::string reason = reason_;
  lock.Release();
  response.AddHeader("X-Content-Type-Options", "nosniff");
  if (!absl::StartsWith(SplitTarget(request.target).path, "/api/")) {
    return SendWaitingPage(reason, response);
  }
  SendJsonError(MakeError(kServiceUnavailable, reason), response);
  return absl::OkStatus();
}

}  // namespace ballast::s3::console
