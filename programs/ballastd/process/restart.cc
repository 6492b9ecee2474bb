// SPDX-License-Identifier: Apache-2.0
#include "programs/ballastd/process/restart.h"

#include <fcntl.h>
#include <unistd.h>

#include <cstdlib>
#include <filesystem>
#include <fstream>

namespace ballast::standalone {

std::vector<std::string> ArgumentsForRestart(std::istream& command_line) {
  std::vector<std::string> words;
  for (std::string word; std::getline(command_line, word, '\0');) {
    if (word == "--recover") {
      std::getline(command_line, word, '\0');
      word = "--recover=";
    }
    // The flag stays, without its value, because it may end the list of --metadata.
    words.push_back(word.starts_with("--recover=") ? "--recover=" : word);
  }
  return words;
}

void RestartProcess() {
  std::ifstream command_line("/proc/self/cmdline");
  std::vector<std::string> words = ArgumentsForRestart(command_line);
  std::vector<char*> arguments(words.size() + 1);
  for (size_t i = 0; i < words.size(); ++i) arguments[i] = words[i].data();
  std::error_code error;
  for (const auto& entry : std::filesystem::directory_iterator("/proc/self/fd", error)) {
    const int fd = std::atoi(entry.path().filename().c_str());
    if (fd > STDERR_FILENO) fcntl(fd, F_SETFD, FD_CLOEXEC);
  }
  // By its path, which keeps the name of the process, unless an upgrade has replaced the file.
  execv(std::filesystem::read_symlink("/proc/self/exe", error).c_str(), arguments.data());
  execv("/proc/self/exe", arguments.data());
  _exit(1);
}

}  // namespace ballast::standalone
