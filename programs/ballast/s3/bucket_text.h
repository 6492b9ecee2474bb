// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>

#include "protos/admin_s3.pb.h"

namespace ballast::s3 {

std::string QuotaText(const v1::admin::Bucket& bucket);
std::string UndoText(const v1::admin::Bucket& bucket);
// The parent, and its snapshot or time.
std::string ForkText(const v1::admin::Fork& fork);

}  // namespace ballast::s3
