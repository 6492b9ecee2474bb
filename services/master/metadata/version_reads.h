// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstddef>

#include "protos/master_service.pb.h"
#include "services/master/metadata/master_machine.h"

// Reads that span the version tables of all served shards. Pure.

namespace ballast::master {

// Up to `limit` entries, which live until the next Apply. Their order is that of ListVersions.
ListPage ListVersions(const MasterMachine& machine, const v1::ListVersionsRequest& request,
                      size_t limit);

v1::BucketUsage UsageOf(const MasterMachine& machine, const std::string& bucket);

}  // namespace ballast::master
