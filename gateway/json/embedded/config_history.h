// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <vector>

namespace ballast::gateway {

// The last configuration that messages gave a group, and what may follow it: set_config may set any
// version, config_update only the next one.
// Pure; not thread-safe.
class ConfigHistory {
 public:
  enum class Verdict {
    kChange,  // a new configuration: apply it, then Record it
    kSame,    // it is the current one
    kRefuse,  // an old one, or one that would skip a version
  };

  // set_config: never refused.
  Verdict JudgeSet(uint64_t version, const std::vector<uint32_t>& shards) const;
  // config_update: the next version, or the current one again.
  Verdict JudgeUpdate(uint64_t version, const std::vector<uint32_t>& shards) const;

  void Record(uint64_t version, const std::vector<uint32_t>& shards);

  uint64_t version() const { return version_; }  // 0: none yet

 private:
  bool recorded_ = false;
  uint64_t version_ = 0;
  std::vector<uint32_t> shards_;
};

}  // namespace ballast::gateway
