// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "absl/status/status.h"
#include "protos/master_log.pb.h"
#include "protos/master_service.pb.h"
#include "services/master/metadata/object_table.h"

// Translates what requests and responses say about versions to and from the log's terms. Pure.

namespace ballast::master {

// The enums must be known values, because the log refuses others with a less helpful error.
absl::Status CheckLock(const v1::ObjectLock& lock);

// These leave `command.version` absent if the request says nothing.
void CopyLock(const v1::ObjectLock& lock, v1::master_log::Command& command);
void CopyNewVersion(const v1::NewVersion& version, v1::master_log::Command& command);
void CopyVersionOptions(const v1::DeleteObjectRequest& request, v1::master_log::Command& command);

v1::master_log::BucketRules ToRules(const v1::SetBucketRulesRequest& request);

// Sets the options that every new command has. Commands in old logs lack them, and apply without.
void CompleteVersionOptions(v1::master_log::Command& command);

void FillVersionInfo(const ObjectRecord& object, v1::ObjectInfo& info);

}  // namespace ballast::master
