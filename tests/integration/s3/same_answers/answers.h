// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <map>
#include <set>
#include <string>
#include <utility>

#include "tests/integration/s3/same_answers/random_store.h"

namespace ballast::harness {

// The manual says of some events that they do not carry some of these.
enum class Topic {
  kEverywhere,
  kLocal,           // views, snapshots, notifications, webhooks, destinations, OpenID providers
  kOlderVersions,   // of keys that have a current one
  kHiddenVersions,  // of keys behind a delete marker
};

// AskDecisions also asks about this key, which a RandomStore lacks.
inline constexpr char kLateKey[] = "late";

// By topic and question.
using Answers = std::map<std::pair<Topic, std::string>, std::string>;

// What each caller may read and do, and what it gets. It changes nothing in the store, and leaves out
// the version ids and times that every copy assigns itself.
Answers Ask(TestStore& store, const Callers& callers);

// Only whether each caller may read, list, write and administer: "allowed" or an error code. It is much
// cheaper than Ask, and changes nothing either.
Answers AskDecisions(TestStore& store, const Callers& callers, const Names& buckets);

// Lists what `after` allows although `before` did not. Empty if there is nothing.
std::string Widenings(const Answers& before, const Answers& after);

// Empty if there are none.
std::string Differences(const Answers& before, const Answers& after,
                        const std::set<Topic>& ignored = {});

}  // namespace ballast::harness
