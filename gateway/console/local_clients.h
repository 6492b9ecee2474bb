// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "gateway/s3/http/request.h"

namespace ballast::s3::console {

// Whether the request comes from this machine and not through a proxy on it. A proxy need not add any header, so
// the connection must also belong to root, to this process's user or to the user "prometheus".
bool IsLocalScraper(const Request& request);

}  // namespace ballast::s3::console
