// SPDX-License-Identifier: Apache-2.0
#include "tests/support/linearizability/configurations.h"

#include <utility>

#include "absl/hash/hash.h"
#include "tests/support/linearizability/record_steps.h"
#include "tests/support/linearizability/register_steps.h"

namespace ballast::testing {
namespace {

// Only equal hashes are compared, so the order of a set does not depend on them.
template <typename State>
uint64_t HashOf(const Configuration<State>& c) {
  return absl::HashOf(c.state, c.done);
}

template <typename State>
bool MakesSuperfluous(const Configuration<State>& a, const Configuration<State>& b) {
  if (a.cover < b.cover || a.state != b.state || a.done != b.done) return false;
  if ((a.last.can_go || a.last.can_wait) && a.last != b.last) return false;
  for (size_t i = 0; i < a.spent.size(); ++i) {
    if (a.spent[i] > b.spent[i]) return false;
  }
  return true;
}

}  // namespace

template <typename State>
size_t ConfigurationSet<State>::Insert(Configuration<State> configuration, size_t replaceable) {
  uint32_t& newest = newest_[HashOf(configuration)];
  size_t compared = 0;
  for (uint32_t i = newest; i != 0; i = next_[i - 1]) {
    ++compared;
    if (MakesSuperfluous(items_[i - 1], configuration)) return compared;
    if (i - 1 >= replaceable && MakesSuperfluous(configuration, items_[i - 1])) {
      items_[i - 1] = std::move(configuration);
      return compared;
    }
  }
  next_.push_back(newest);
  items_.push_back(std::move(configuration));
  newest = static_cast<uint32_t>(items_.size());
  return compared;
}

template <typename State>
void ConfigurationSet<State>::Clear() {
  items_.clear();
  next_.clear();
  newest_.clear();
}

template <typename State>
std::vector<Configuration<State>> ConfigurationSet<State>::Take() {
  std::vector<Configuration<State>> items = std::move(items_);
  Clear();
  return items;
}

template class ConfigurationSet<RecordModel::State>;
template class ConfigurationSet<RegisterModel::State>;

}  // namespace ballast::testing
