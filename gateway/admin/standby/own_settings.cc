// SPDX-License-Identifier: Apache-2.0
#include "gateway/admin/standby/own_settings.h"

#include "client/admin/records.h"
#include "common/base/status_macros.h"
#include "gateway/admin/message_json.h"
#include "gateway/admin/standby/bucket_settings.h"
#include "gateway/s3/model/errors.h"

namespace ballast::admin::standby {

absl::Status SaveOwnSettings(client::Client& client, const api::BucketSettings& settings) {
  const client::Records records(client, kOwnSettingsDirectory);
  const absl::Status found = records.Read(settings.name()).status();
  return absl::IsNotFound(found) ? records.Write(settings.name(), ToJson(settings), 0) : found;
}

absl::Status ReturnToOwnSettings(client::Client& client, s3::Buckets& buckets,
                                 const std::string& name, const std::string& saved) {
  api::BucketSettings own;
  if (!FromJson(ParseJson(saved).value_or(nullptr), UnknownFields::kIgnore, own).ok()) own.Clear();
  const absl::Status status = buckets.Change(name, [&own](s3::Bucket& current) {
    Withdraw(own, current);
    current.promoted = false;
  });
  if (s3::ErrorOf(status).name != s3::kNoSuchBucket.name) RETURN_IF_ERROR(status);
  RETURN_IF_ERROR(buckets.InvalidateReads());
  return client::Records(client, kOwnSettingsDirectory).Remove(name);
}

}  // namespace ballast::admin::standby
