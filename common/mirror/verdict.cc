// SPDX-License-Identifier: Apache-2.0
#include "common/mirror/verdict.h"

#include "absl/algorithm/container.h"

namespace ballast::mirror {

bool IsShortage(const absl::Status& status) {
  return absl::IsResourceExhausted(status) || absl::IsUnavailable(status);
}

Verdict Judge(const std::vector<absl::Status>& results, Agreement agreement) {
  const bool any_ok = absl::c_any_of(results, [](const absl::Status& one) { return one.ok(); });
  Verdict verdict;
  for (size_t i = 0; i < results.size(); ++i) {
    const absl::Status& result = results[i];
    if (result.ok()) continue;
    if (IsShortage(result) && (!any_ok || agreement != Agreement::kStrict)) {
      verdict.status = result;
    } else if (!any_ok && (absl::IsNotFound(result) || absl::IsAlreadyExists(result))) {
      verdict.status.Update(result);
    } else if (!absl::IsNotFound(result) || agreement != Agreement::kIfPresent) {
      verdict.dropped.push_back(i);
    }
  }
  // Without a copy that is known to work, dropping one could drop the better one.
  if (!any_ok && !IsShortage(verdict.status)) {
    verdict.status.Update(results.front());
    verdict.dropped.clear();
  }
  return verdict;
}

}  // namespace ballast::mirror
