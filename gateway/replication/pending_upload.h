// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <functional>
#include <string>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "client/public/cancellation.h"
#include "client/public/client.h"
#include "gateway/replication/remote_link.h"
#include "gateway/transfer/verified_upload.h"
#include "protos/replication.pb.h"

namespace ballast::replication {

// What a pending key's `upload` says (docs/internals/protocols/delivery.md). Empty if it is of another remote bucket.
struct LoggedUpload {
  static LoggedUpload Parse(const std::string& text, const std::string& bucket_id);

  std::string id;
  std::string fingerprint;
};

// The one multipart upload that a pending key may have at the destination. It is logged with the key,
// so any endpoint can continue or abort it. For one thread.
class PendingUpload {
 public:
  // Everything outlives it.
  struct Context {
    client::Client& client;
    RemoteLink& link;
    client::Cancellation& cancel;
    const std::function<absl::Status(uint64_t bytes)>& admit;  // as in KeyRequests
    const RemoteTraits& traits;
  };

  PendingUpload(const Context& context, uint64_t target, const v1::PendingKey& key);

  // SendUpload, which continues the logged upload if it has the same fingerprint, and otherwise replaces it.
  absl::StatusOr<s3::importer::Uploaded> Send(s3::importer::Upload upload);
  // As KeyStores::AbortUpload.
  absl::Status Abort();
  // One brief attempt to abort it, even after a cancellation.
  void Abandon();

  // Whether parts have arrived that the next attempt need not send.
  bool has_advanced() const { return has_advanced_ && !id_.empty(); }

 private:
  s3::importer::StoreRequest AbortRequest() const;
  absl::Status Replace(const std::string& id, const std::string& fingerprint);

  const Context context_;
  const uint64_t target_;
  const v1::PendingKey& key_;
  std::string id_;           // empty: there is none
  std::string fingerprint_;  // empty: it cannot be continued
  bool has_advanced_ = false;
};

}  // namespace ballast::replication
