// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <string>

#include "absl/status/status.h"
#include "absl/strings/string_view.h"
#include "protos/internal/master_log.pb.h"
#include "protos/master_service.pb.h"
#include "services/master/metadata/objects/object_record.h"
#include "services/master/metadata/objects/object_table.h"

namespace ballast::master {

// Translates what requests and responses say about versions to and from the log's terms. Pure.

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

// The ids that imported entries had in another store.
// All of it is part of what the log means.

// A metadata entry: the id's number in 16 hexadecimal digits, a space, and its text.
// The number is a hash of the text, so calls keep their 64-bit ids and no table can disagree with
// the entries. The hash is cryptographic, so that nobody finds a second text that bypasses a
// condition of a policy.
inline constexpr char kKeptIdEntry[] = "x-ballast-version-id";
inline constexpr size_t kKeptIdValueBytesMax = 256;

// No generation has this bit.
constexpr bool IsKeptId(uint64_t version_id) { return version_id >> 63 != 0; }

// The id by which clients name an entry: its kept id, its generation, or 0 for a null entry.
uint64_t PublicIdOf(const ObjectRecord& entry);
uint64_t PublicIdOf(const ObjectFacts& entry);

// The value of kKeptIdEntry; empty if the entry has no kept id.
std::string KeptIdValue(const ObjectRecord& entry);

// Whether a version table needs its index to find this id, and the id's position in that index.
constexpr bool IsIndexedId(uint64_t version_id) { return version_id == 0 || IsKeptId(version_id); }
std::string IndexPosition(absl::string_view key, uint64_t version_id);

// See common/types/objects/forks.h.
bool IsWhiteout(const ObjectRecord& entry);

// The key whose entries a command changes; empty for other commands.
const std::string& ChangedKey(const mlog::Command& command);

}  // namespace ballast::master
