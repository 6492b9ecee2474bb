// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>

#include "absl/status/status.h"
#include "client/client.h"
#include "gateway/admin/contract.h"
#include "gateway/s3/model/buckets.h"
#include "protos/admin_standby.pb.h"

namespace ballast::admin::standby {

// By bucket: the settings to which it returns when a source next sends it.
inline constexpr char kOwnSettingsDirectory[] = "s3/standby/own";

// An earlier record stays: the bucket has not returned to it yet.
absl::Status SaveOwnSettings(client::Client& client, const api::BucketSettings& settings);
// Takes out of force what a promotion has put in force.
absl::Status ReturnToOwnSettings(client::Client& client, s3::Buckets& buckets,
                                 const std::string& name, const std::string& saved);

}  // namespace ballast::admin::standby
