// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "s3/api/call.h"

namespace ballast::s3 {

// MinIO's ListenBucketNotification and ListenNotification (docs/s3/notifications.md#watch-a-bucket). Streams events until
// the client leaves or loses its right. If events were missed, it closes the connection without ending the body.
absl::Status ListenForEvents(Call& call);

}  // namespace ballast::s3
