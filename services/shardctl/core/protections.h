// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "absl/status/status.h"
#include "protos/internal/shardctl_log.pb.h"
#include "protos/protection.pb.h"

// The setting `protections`: one entry for the store, and one for each bucket that differs from it. Also the
// setting `classes`.
namespace ballast::shardctl {

void LogProtection(const v1::Protection& protection,
                   v1::shardctl_log::Command::UpdateSettings& update);
// A leader of 0.3 logs any mode and refuses the unknown ones when it applies them, so every member must
// refuse the same ones. Later modes have fields of their own.
absl::Status ValidateLoggedMode(const v1::shardctl_log::Command::UpdateSettings& update);
v1::shardctl_log::Protection ToLogged(const v1::Protection& protection);
v1::Protection ToWire(const v1::shardctl_log::Protection& protection);
v1::shardctl_log::ClassRule ToLogged(const v1::ClassRule& rule);
v1::ClassRule ToWire(const v1::shardctl_log::ClassRule& rule);

// Keeps the entries in order. The store's is added with the first entry or class and never removed, since
// servers take it as the sign that stripes may exist.
void MergeProtections(const v1::shardctl_log::Command::UpdateSettings& update,
                      v1::shardctl_log::Settings& settings);

// INVALID_ARGUMENT, naming the field.
absl::Status ValidateProtections(const v1::shardctl_log::Settings& settings);

}  // namespace ballast::shardctl
