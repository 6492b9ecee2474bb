// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "client/public/client.h"
#include "protos/findings.pb.h"

namespace ballast::s3 {

// The text of a named policy.
inline constexpr char kDenyAllPolicy[] =
    R"({"Version":"2012-10-17","Statement":[{"Effect":"Deny","Action":"*","Resource":"*"}]})";

// A finding for each of the first few system records that cannot be read, or that no backup holds. Empty if the
// masters do not respond.
std::vector<v1::Finding> FindUnreadableRecords(client::Client& client,
                                               client::Cancellation* cancel);

// The policy of a bucket whose settings are lost.
std::string DenyAllBucketPolicy(const std::string& bucket);

// Admin.ResetRecord. Returns its outcome.
absl::StatusOr<std::string> ResetRecord(client::Client& client, const std::string& key);

}  // namespace ballast::s3
