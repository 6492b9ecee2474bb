// SPDX-License-Identifier: Apache-2.0
#include "gateway/s3/console/command_runner.h"

#include <memory>
#include <nlohmann/json.hpp>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_split.h"
#include "absl/strings/strip.h"
#include "client/admin/health_check.h"
#include "client/admin/verbs.h"
#include "client/cli/command.h"
#include "common/base/printable.h"
#include "common/base/status_macros.h"
#include "gateway/s3/admin/verbs.h"

namespace ballast::s3::console {
namespace {

void AddConsoleVerbs(client::Verbs& verbs) {
  AddBucketVerbs(verbs);
  AddAccessVerbs(verbs);
  client::AddNodeVerbs(verbs);
  verbs.IgnoreEnvironment();
}

}  // namespace

absl::StatusOr<std::string> RunInProcess(const std::vector<std::string>& command_line,
                                         std::string input, client::Client& client,
                                         client::Cancellation& cancel) {
  // Subcommands refer to the options in this object, so it must not move.
  const client::CliParse parse = client::ParseCliWith(command_line, AddConsoleVerbs);
  if (!parse.proceed) {
    const absl::string_view text = absl::StripPrefix(parse.text, "ballast: ");
    return absl::InvalidArgumentError(text.substr(0, text.rfind(" (see ballast")));
  }
  client::Command command{parse.options, cancel,
                          std::shared_ptr<client::Client>(&client, [](client::Client*) {}),
                          client::CheckHealth, client::LacksRoom};
  command.input = std::move(input);
  command.in_server = true;
  const client::CapturedOutput captured;
  RETURN_IF_ERROR(parse.run(command));
  const std::vector<absl::string_view> lines =
      absl::StrSplit(captured.output, '\n', absl::SkipEmpty());
  const nlohmann::json notes = PrintableLines(absl::StripAsciiWhitespace(captured.errors));
  return absl::StrCat(R"({"output":[)", absl::StrJoin(lines, ","), R"(],"notes":)", notes.dump(),
                      R"(,"failed":)", command.failed ? "true" : "false", "}");
}

}  // namespace ballast::s3::console
