// SPDX-License-Identifier: Apache-2.0
#include "tools/import/restore/job.h"

#include "absl/strings/str_cat.h"
#include "common/base/printable.h"

namespace ballast::recovery {
namespace {

constexpr uint64_t kExamplesMax = 10;

}  // namespace

void Remarks::Add(const std::string& remark, const std::string& subject) {
  const absl::MutexLock lock(&mu_);
  Subjects& subjects = remarks_[remark];
  if (++subjects.count > kExamplesMax) return;
  absl::StrAppend(&subjects.examples, subjects.count == 1 ? "" : ", ", PrintableKey(subject));
}

std::vector<std::string> Remarks::Lines() const {
  const absl::MutexLock lock(&mu_);
  std::vector<std::string> lines;
  lines.reserve(remarks_.size());
  for (const auto& [remark, subjects] : remarks_) {
    lines.push_back(absl::StrCat(remark, ": ", subjects.examples,
                                 subjects.count > kExamplesMax
                                     ? absl::StrCat(" and ", subjects.count - kExamplesMax, " more")
                                     : ""));
  }
  return lines;
}

}  // namespace ballast::recovery
