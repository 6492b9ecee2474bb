// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>

#include "gateway/s3/observe/request_record.h"

namespace ballast::s3 {

// The JSON entry for an audit webhook (docs/s3/minio_config.md#audit-webhooks). Pure.
std::string MinioAuditEntry(const RequestRecord& record, const std::string& deployment_id);

// MinIO's name of an operation.
std::string MinioOperationName(absl::string_view operation);
// Of HOST:PORT.
std::string HostOfPeer(absl::string_view peer);

}  // namespace ballast::s3
