// SPDX-License-Identifier: Apache-2.0
#include "gateway/s3/policy/statement_defects.h"

#include <vector>

#include "absl/algorithm/container.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/strip.h"
#include "gateway/s3/policy/actions.h"

namespace ballast::s3::iam {
namespace {

using Scope = Action::Scope;

bool CanNameResourceOf(Scope scope, absl::string_view resource) {
  if (scope == Scope::kService)
    return Pattern::Plain(resource, {.wildcards = true}).Matches(absl::StrCat(kArnPrefix, "*"), {});
  const absl::string_view path = absl::StripPrefix(resource, kArnPrefix);
  const size_t variable = path.find("${");
  const size_t slash = path.substr(0, variable).find('/');
  if (scope == Scope::kBucket) return slash == path.npos;
  if (slash != path.npos) return slash + 1 < path.size();
  return variable != path.npos || path.find_first_of("*?") != path.npos;
}

// The implemented actions that the statement reaches through this one of its patterns.
std::vector<const Action*> ActionsReachedBy(const Statement& statement, absl::string_view text) {
  const Pattern pattern = Pattern::Plain(text, {.wildcards = true, .ignores_case = true});
  std::vector<const Action*> reached;
  for (const Action& action : Actions()) {
    if (absl::StrContains(action.name, '*') || !pattern.Matches(action.name, {})) continue;
    reached.push_back(&action);
    if (!statement.allows && !action.for_version.empty())
      reached.push_back(FindAction(action.for_version));
  }
  return reached;
}

}  // namespace

std::string FindDefect(const Statement& statement, absl::Span<const std::string> actions,
                       absl::Span<const std::string> resources) {
  for (const std::string& name : actions) {
    std::vector<const Action*> reached = ActionsReachedBy(statement, name);
    if (reached.empty()) continue;
    const Scope scope = reached.front()->scope;
    std::erase_if(reached, [&](const Action* action) {
      return !statement.not_resource && absl::c_none_of(resources, [&](const std::string& one) {
        return CanNameResourceOf(action->scope, one);
      });
    });
    if (reached.empty()) {
      return absl::StrCat(name, " applies to none of the resources; it needs one like ", kArnPrefix,
                          scope == Scope::kService  ? "*"
                          : scope == Scope::kBucket ? "BUCKET"
                                                    : "BUCKET/*");
    }
    for (const Condition& condition : statement.conditions) {
      if (condition.Holds({})) continue;
      std::erase_if(reached,
                    [&](const Action* action) { return !CanHaveKey(*action, condition.key()); });
      if (reached.empty())
        return absl::StrCat(name, " never has the condition key ", condition.key());
    }
  }
  return "";
}

}  // namespace ballast::s3::iam
