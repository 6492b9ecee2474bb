// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cerrno>
#include <cstring>

#include "absl/status/status.h"
#include "absl/strings/match.h"

// The failures that can be recognized only by their text. Every other decision uses a code, a reason
// or a payload. Do not add a failure of Ballast's own: give it a reason.

namespace ballast {

// --- from other products ------------------------------------------------------------------------

// gRPC's, for a server whose certificate is not of a trusted authority.
inline constexpr char kUntrustedServerText[] = "certificate verify failed";
inline bool IsUntrustedServer(const absl::Status& status) {
  return absl::StrContains(status.message(), kUntrustedServerText);
}
inline bool EndsAsUntrustedServer(const absl::Status& status) {
  return absl::EndsWith(status.message(), kUntrustedServerText);
}

// gRPC's, for a call that a server cancelled for lack of buffers. Its code is also that of an
// oversized message, which a retry does not help.
inline bool IsOutOfBuffers(const absl::Status& status) {
  return absl::IsResourceExhausted(status) &&
         (absl::StrContains(status.message(), "Buffers full") ||
          absl::StrContains(status.message(), "RST_STREAM with error code 11"));
}

// RocksDB reports a file that it may not open as unusable, and keeps only the system's text.
inline bool IsDeniedFileAccess(const absl::Status& status) {
  return absl::StrContains(status.message(), std::strerror(EACCES));
}

// Vault's, for a ciphertext below the key's min_decryption_version.
inline bool IsRetiredVaultKeyVersion(const absl::Status& status) {
  return absl::StrContains(status.message(), "too old");
}

// --- part of the protocol: servers of 1.1 send these without a reason of their own ----------------

// A refusal by the transport cannot carry an error detail.
inline constexpr char kRevokedText[] = "the caller's certificate was revoked";
inline bool IsRevokedError(const absl::Status& status) {
  return absl::IsUnauthenticated(status) && absl::StrContains(status.message(), kRevokedText);
}

// Why EnrollNode refuses a key.
inline constexpr char kNodeRemovedText[] = "this node was removed from the cluster";
inline bool IsNodeRemoved(const absl::Status& status) {
  return absl::StrContains(status.message(), kNodeRemovedText);
}

// Why CheckNodeIsKnown fails.
inline constexpr char kNodeUnknownText[] =
    "the leader does not know this node: it leads a second cluster, or was restored from before "
    "the node joined";
inline bool IsNodeUnknown(const absl::Status& status) {
  return absl::StrContains(status.message(), kNodeUnknownText);
}

// The cluster knows the token, and nobody has used it.
inline bool IsJoinTokenExpired(const absl::Status& status) {
  return absl::StartsWith(status.message(), "the join token has expired");
}

// Of a REASON_OBJECT_LOCKED.
inline bool IsGovernanceRetention(const absl::Status& status) {
  return absl::StrContains(status.message(), "under governance retention");
}

// Of a REASON_OBJECT_NOT_FOUND: the key may have other versions.
inline bool IsAboutVersion(const absl::Status& status) {
  return absl::StrContains(status.message(), "no such version") ||
         absl::StrContains(status.message(), "is a delete marker");
}

// In an S3 response, which has only the code ServiceUnavailable for it.
inline bool IsVaultOutage(const absl::Status& status) {
  return absl::IsUnavailable(status) && absl::StrContains(status.message(), "kms_vault");
}

// For a read of an object whose inline value did not survive the salvage of a database.
inline absl::Status LostContentError() {
  return absl::DataLossError(
      "the content of the object was lost with a damaged block of the metadata database; write it "
      "again or delete it");
}
// Also true for the error of a record of the store, which has other advice.
inline bool IsLostContent(const absl::Status& status) {
  return absl::StrContains(status.message(), "lost with a damaged block of the metadata database");
}

}  // namespace ballast
