// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>
#include <vector>

#include "gateway/s3/observe/request_record.h"

namespace ballast::s3 {

// The JSON entries of a request for an audit webhook (docs/s3/minio_config.md#audit-webhooks): one, unless its list of
// objects is too long for a queued event. Pure.
std::vector<std::string> MinioAuditEntries(const RequestRecord& record,
                                           const std::string& deployment_id);

// MinIO's name of an operation.
std::string MinioOperationName(absl::string_view operation);
// Of HOST:PORT.
std::string HostOfPeer(absl::string_view peer);

}  // namespace ballast::s3
