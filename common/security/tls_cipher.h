// SPDX-License-Identifier: Apache-2.0
#pragma once

namespace ballast::security {

// Makes the next TLS context that this thread creates use AES-128-GCM with TLS 1.3. OpenSSL would
// choose AES-256, which is a third slower and no stronger than our P-256 keys, and gRPC has no option
// for it. A cipher list in the system's OpenSSL configuration still takes precedence.
void UseAes128InNextTlsContext();

}  // namespace ballast::security
