// SPDX-License-Identifier: Apache-2.0
#include "gateway/s3/policy/statement_defects.h"

#include <algorithm>
#include <map>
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

// How far an action gets: 0 if no resource fits it, and otherwise one more than the number of leading
// conditions that it can satisfy.
size_t ChecksPassedBy(const Action& action, const Statement& statement,
                      absl::Span<const std::string> resources) {
  if (!statement.not_resource && absl::c_none_of(resources, [&](const std::string& one) {
        return CanNameResourceOf(action.scope, one);
      })) {
    return 0;
  }
  const auto failing = absl::c_find_if(statement.conditions, [&](const Condition& condition) {
    return !condition.Holds({}) && !CanHaveKey(action, condition.key());
  });
  return 1 + (failing - statement.conditions.begin());
}

}  // namespace

std::string FindDefect(const Statement& statement, absl::Span<const std::string> actions,
                       absl::Span<const std::string> resources) {
  // Thousands of patterns can reach the same action.
  std::map<const Action*, size_t> passed;
  for (const std::string& name : actions) {
    const std::vector<const Action*> reached = ActionsReachedBy(statement, name);
    if (reached.empty()) continue;
    size_t most = 0;
    for (const Action* action : reached) {
      if (!passed.contains(action)) passed[action] = ChecksPassedBy(*action, statement, resources);
      most = std::max(most, passed[action]);
      if (most > statement.conditions.size()) break;
    }
    if (most == 0) {
      const Scope scope = reached.front()->scope;
      return absl::StrCat(name, " applies to none of the resources; it needs one like ", kArnPrefix,
                          scope == Scope::kService  ? "*"
                          : scope == Scope::kBucket ? "BUCKET"
                                                    : "BUCKET/*");
    }
    if (most <= statement.conditions.size()) {
      return absl::StrCat(name, " never has the condition key ",
                          statement.conditions[most - 1].key());
    }
  }
  return "";
}

}  // namespace ballast::s3::iam
