// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "catalog/documents/tags.h"
#include "catalog/policy/context.h"
#include "s3/api/call.h"

namespace ballast::s3 {

// The condition keys that a request supplies. The address and TLS are those of the connection, or what a
// trusted proxy says. The keys of the principal and the stored object are the evaluator's.
iam::Context ContextOf(const Call& call);

// The address of the request's peer, without port or zone.
absl::string_view SourceAddressOf(const Request& request);

// The tags that the request gives to a new object; none if they are invalid, which its handler reports.
Tags RequestedTags(const Call& call);
void AddRequestTags(const Tags& tags, iam::Context& context);

// For the lock that a request sets. A part of a day counts as a day.
void AddLockKeys(const v1::ObjectLock& lock, uint64_t now_unix_ms, iam::Context& context);
// The keys that every HTTP request has.
void AddConnectionKeys(const Request& request, iam::Context& context);

}  // namespace ballast::s3
