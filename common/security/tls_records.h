// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <memory>

#include "absl/strings/string_view.h"
#include "common/env/byte_stream.h"

namespace ballast::security {

// The records of a TLS 1.3 connection with TLS_AES_128_GCM_SHA256 after its handshake (RFC 8446, section 5).
// As with kernel TLS, OpenSSL does the handshake and hands over the traffic secrets. Its cipher then works
// directly on the caller's memory, and an idle connection holds no large buffer.
//
// Any record that is not authentic application data fails this and all later reads with UNAVAILABLE. That
// includes session tickets and key updates, which no peer sends.
// Requires: neither secret has protected a record yet, and `below` outlives the result.
std::unique_ptr<ByteStream> MakeTlsRecordStream(ByteStream& below, absl::string_view send_secret,
                                                absl::string_view receive_secret);

}  // namespace ballast::security
