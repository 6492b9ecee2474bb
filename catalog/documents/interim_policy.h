// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>
#include <vector>

#include "absl/strings/string_view.h"

// Bucket policies for the time between two steps of a change. An empty text is no policy. Pure.

namespace ballast::s3 {

// Among the users of WithBarrierFor. Only a DN has a comma.
inline constexpr char kAnyDirectoryUser[] = "*,*";

// Also true if the text is not JSON.
bool MayDeny(const std::string& policy);

// The others take valid policies.

// Sets the statement `sid`, which denies everything but access to the policy: to all except `accounts`, or
// without any to anonymous callers.
std::string WithBarrier(const std::string& policy, absl::string_view bucket, const std::string& sid,
                        const std::vector<std::string>& accounts = {});
// Adds a statement that denies everything to `users`.
std::string WithBarrierFor(const std::string& policy, absl::string_view bucket,
                           const std::string& sid, const std::vector<std::string>& users);
// Sets the statements `sid` to the Denies of `other`, from which it exempts `accounts`.
std::string WithDenies(const std::string& policy, const std::string& other, const std::string& sid,
                       const std::vector<std::string>& accounts = {});
// Returns the same text if it has no such statement.
std::string WithoutStatement(const std::string& policy, const std::string& sid);

// The Denies of both, and the Allows that they share. Returns one of the two texts if it has exactly those.
// It has the Version of `first` if that has variables, and otherwise of `second`.
std::string Intersection(const std::string& first, const std::string& second);

}  // namespace ballast::s3
