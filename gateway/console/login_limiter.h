// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "gateway/s3/auth/login_limiter.h"

namespace ballast::s3::console {

using LoginLimiter = s3::LoginLimiter;

}  // namespace ballast::s3::console
