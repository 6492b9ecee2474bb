// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <map>

namespace ballast {

// Decides which data directories (incarnations) of one voter are ignored permanently.
//
// Incarnations are random numbers, and messages can be late, so the order of arrival does not show
// which of two directories is newer. But a replacement must ask every voter before it enters the
// group (voter_entry.h). A directory is therefore retired only in favor of one that was first seen
// asking to enter while the retired one was in use. Any other change can be reversed.
//
// Pure; not thread-safe. Holds one entry for each time that the voter's directory was formatted.
class DirectorySuccession {
 public:
  // A message of `sender` arrived while `current` was in use (0: none was). `asks_to_replace`: it is
  // an entry question, and the sender is not one of the directories that founded the group.
  void OnMessage(uint64_t sender, uint64_t current, bool asks_to_replace) {
    directories_.try_emplace(sender, Directory{.replaces = asks_to_replace ? current : 0});
  }

  // `next` is in use from now on, instead of `current`.
  void OnChange(uint64_t current, uint64_t next) {
    if (current != 0 && directories_[next].replaces == current) {
      directories_[current].retired = true;
    }
    directories_[next].replaces = 0;
  }

  bool IsRetired(uint64_t incarnation) const {
    const auto found = directories_.find(incarnation);
    return found != directories_.end() && found->second.retired;
  }

 private:
  struct Directory {
    uint64_t replaces = 0;
    bool retired = false;
  };
  std::map<uint64_t, Directory> directories_;
};

}  // namespace ballast
