// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstddef>

#include "common/store/ordered_store.h"

namespace ballast::master {

// The migration kDuplicateReservedValues. Version 1.0 stored the values of buckets, access keys and the like
// only once. Adds them to the listing entries of such a database, as far as it is readable, unless other
// members have copies. Returns how many it has added. Requires: `store` has just been opened.
size_t DuplicateReservedValues(store::OrderedStore& store);

}  // namespace ballast::master
