// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "client/client.h"
#include "gateway/s3/api/arguments.h"
#include "gateway/s3/api/options.h"

namespace ballast::s3 {

// The encryption headers that the operation with this name understands.
Parameters EncryptionParameters(absl::string_view operation);

class Encryption {
 public:
  Encryption(const EndpointOptions&, client::Client&) {}
};

}  // namespace ballast::s3
