// SPDX-License-Identifier: Apache-2.0
#include "tools/ballast/command_runner.h"

#include <fcntl.h>
#include <spawn.h>
#include <sys/mman.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <csignal>
#include <cstdlib>
#include <filesystem>
#include <memory>
#include <nlohmann/json.hpp>
#include <system_error>
#include <utility>

#include "absl/cleanup/cleanup.h"
#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/strip.h"
#include "client/admin/health_check.h"
#include "common/base/byte_units.h"
#include "common/base/status_macros.h"
#include "tools/ballast/command.h"
#include "tools/ballast/connection/admin_clients.h"
#include "tools/ballast/machines/verbs.h"
#include "tools/ballast/s3/verbs.h"

namespace ballast::s3::console {
namespace {

constexpr absl::Duration kChildPollInterval = absl::Milliseconds(20);
constexpr size_t kChildOutputBytesMax = MiB(16);

void AddConsoleVerbs(client::Verbs& verbs) {
  AddBucketVerbs(verbs);
  AddAccessVerbs(verbs);
  client::AddNodeVerbs(verbs);
  verbs.IgnoreEnvironment();
}

absl::Status UsageError(absl::string_view text) {
  text = absl::StripPrefix(text, "ballast: ");
  return absl::InvalidArgumentError(text.substr(0, text.rfind(" (see ballast")));
}

std::string ReadMemoryFile(int file) {
  const auto size = static_cast<size_t>(std::max<off_t>(0, ::lseek(file, 0, SEEK_END)));
  std::string text(std::min(size, kChildOutputBytesMax), '\0');
  text.resize(
      static_cast<size_t>(std::max<ssize_t>(0, ::pread(file, text.data(), text.size(), 0))));
  return text;
}

// The child has no environment, no blocked signal and no other descriptor.
absl::StatusOr<pid_t> Spawn(std::vector<std::string> words, int output, int errors) {
  std::vector<char*> arguments;
  arguments.reserve(words.size() + 1);
  for (std::string& word : words) arguments.push_back(word.data());
  arguments.push_back(nullptr);
  posix_spawn_file_actions_t files;
  posix_spawn_file_actions_init(&files);
  posix_spawn_file_actions_addopen(&files, STDIN_FILENO, "/dev/null", O_RDONLY, 0);
  posix_spawn_file_actions_adddup2(&files, output, STDOUT_FILENO);
  posix_spawn_file_actions_adddup2(&files, errors, STDERR_FILENO);
#if __GLIBC_PREREQ(2, 34)
  posix_spawn_file_actions_addclosefrom_np(&files, STDERR_FILENO + 1);
#else
  std::error_code ignored;
  for (const auto& entry : std::filesystem::directory_iterator("/proc/self/fd", ignored)) {
    const int descriptor = std::atoi(entry.path().filename().c_str());
    if (descriptor > STDERR_FILENO) posix_spawn_file_actions_addclose(&files, descriptor);
  }
#endif
  sigset_t none;
  sigemptyset(&none);
  posix_spawnattr_t attributes;
  posix_spawnattr_init(&attributes);
  posix_spawnattr_setsigmask(&attributes, &none);
  posix_spawnattr_setflags(&attributes, POSIX_SPAWN_SETSIGMASK);
  pid_t child = 0;
  char* const environment[] = {nullptr};
  const int error =
      ::posix_spawn(&child, words[0].c_str(), &files, &attributes, arguments.data(), environment);
  posix_spawnattr_destroy(&attributes);
  posix_spawn_file_actions_destroy(&files);
  if (error == 0) return child;
  return absl::FailedPreconditionError(absl::StrCat("cannot run ", words[0], ": ",
                                                    std::generic_category().message(error),
                                                    "; run the command in a shell on a node"));
}

// The exit status; -1 if it was killed or cancelled.
int AwaitChild(pid_t child, const client::Cancellation& cancel) {
  int status = 0;
  pid_t ended = 0;
  while ((ended = ::waitpid(child, &status, WNOHANG)) == 0) {
    if (cancel.WaitFor(kChildPollInterval)) ::kill(child, SIGKILL);
  }
  return ended == child && WIFEXITED(status) ? WEXITSTATUS(status) : -1;
}

// The last line of standard error is the error, in JSON.
absl::Status ChildError(absl::string_view errors) {
  errors = absl::StripAsciiWhitespace(errors);
  const absl::string_view last = errors.substr(errors.rfind('\n') + 1);
  const auto json = nlohmann::json::parse(last.begin(), last.end(), nullptr, false);
  const nlohmann::json::json_pointer message("/error/text");
  return absl::FailedPreconditionError(json.contains(message) && json[message].is_string()
                                           ? json[message].get<std::string>()
                                           : absl::StrCat("the command failed: ", last));
}

}  // namespace

absl::StatusOr<CommandOutput> RunInProcess(const std::vector<std::string>& command_line,
                                           std::string input, client::Client& client,
                                           client::Cancellation& cancel) {
  // Subcommands refer to the options in this object, so it must not move.
  const client::CliParse parse = client::ParseCliWith(command_line, AddConsoleVerbs);
  if (!parse.proceed) return UsageError(parse.text);
  client::Command command{parse.options, cancel,
                          std::shared_ptr<client::Client>(&client, [](client::Client*) {}),
                          client::CheckHealth, client::LacksRoom};
  command.input = std::move(input);
  client::EnsureAdmin(command);
  client::CapturedOutput captured;
  const absl::Status status = parse.run(command);
  if (captured.output.empty()) RETURN_IF_ERROR(status);
  return CommandOutput{std::move(captured.output), absl::StrCat(captured.errors, status.message()),
                       command.failed || !status.ok()};
}

absl::StatusOr<CommandOutput> RunInChild(const std::vector<std::string>& command_line,
                                         const std::string& cluster, client::Cancellation& cancel) {
  std::error_code error;
  const std::filesystem::path self = std::filesystem::read_symlink("/proc/self/exe", error);
  std::vector<std::string> words = {self.parent_path() / "ballast", "--cluster=" + cluster,
                                    "--timeout=30s", "--quiet"};
  words.insert(words.end(), command_line.begin(), command_line.end());
  const int output = ::memfd_create("output", MFD_CLOEXEC);
  const int errors = ::memfd_create("errors", MFD_CLOEXEC);
  const absl::Cleanup close_files = [&] {
    for (const int file : {output, errors}) {
      if (file >= 0) ::close(file);
    }
  };
  if (error || output < 0 || errors < 0) return absl::UnavailableError("cannot start a process");
  ASSIGN_OR_RETURN(const pid_t child, Spawn(std::move(words), output, errors));
  const int exit_status = AwaitChild(child, cancel);
  if (exit_status == 2) return UsageError(ReadMemoryFile(errors));
  if (exit_status != 0) return ChildError(ReadMemoryFile(errors));
  return CommandOutput{ReadMemoryFile(output), ReadMemoryFile(errors)};
}

}  // namespace ballast::s3::console
