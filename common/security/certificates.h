// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <algorithm>
#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "absl/time/time.h"
#include "common/types/cluster/role.h"

namespace ballast::security {

// The cluster's certificate authority: P-256 keys and X.509 certificates, all as PEM texts.
// Malformed input is INVALID_ARGUMENT. Thread-safe.

// The only DNS name in a node's certificate. Clients verify it instead of the host that they dial,
// so certificates do not depend on addresses. Other roles cannot act as servers.
inline constexpr char kServerName[] = "ballast-node";
// Certificates are valid from this long before they were issued, for clocks that are behind.
inline constexpr absl::Duration kBackdating = absl::Hours(1);

// Whom a certificate names. Its common name is "ROLE:ID".
struct Holder {
  Role role = Role::kNone;
  std::string id;
};
std::optional<Holder> ParseCommonName(absl::string_view name);

struct CertificateInfo {
  Holder holder;
  absl::Time issued;
  absl::Time expires;
  uint64_t authority_id = 0;  // see Authority::id; 0: it names none. Ignored by IssueCertificate.
};

// What one side of a connection needs.
struct Credentials {
  std::string authority;  // two certificates while the authority is being replaced
  std::string certificate;
  std::string key;

  friend bool operator==(const Credentials&, const Credentials&) = default;
};

struct Authority {
  // The first bytes of its key identifier. TLS accepts no certificate that names another issuer than its own.
  uint64_t id = 0;
  std::string name;         // the same for all authorities of one cluster
  std::string fingerprint;  // as FingerprintOf
};
// At least one, in the order of the text.
absl::StatusOr<std::vector<Authority>> ReadAuthorities(const std::string& authorities);

std::string GenerateKey();
absl::StatusOr<std::string> PublicKeyOf(const std::string& key);
// The canonical form of a public key from elsewhere.
absl::StatusOr<std::string> NormalizePublicKey(const std::string& public_key);
absl::StatusOr<std::string> PublicKeyOfCertificate(const std::string& certificate);
// 32 bytes that only the holders of the two private keys can compute (ECDH).
absl::StatusOr<std::string> AgreeOnKey(const std::string& key, const std::string& other_public_key);

// A self-signed certificate that is valid from 1970 until 50 years from now.
absl::StatusOr<std::string> MakeAuthority(const std::string& key, const std::string& cluster_id,
                                          absl::Time now);
absl::StatusOr<std::string> IssueCertificate(const std::string& authority,
                                             const std::string& authority_key,
                                             const std::string& public_key,
                                             const CertificateInfo& info);

// The authority for HTTPS is separate from the cluster's. Its key follows from `secret`, so every machine
// has the same one. Its certificates differ between calls, but clients accept any of them.
// `names` are host names and IP addresses. The result is valid for about a year.
absl::StatusOr<Credentials> IssueHttpsCertificate(const std::string& secret,
                                                  const std::set<std::string>& names,
                                                  absl::Time now);

// Does not verify the signature.
absl::StatusOr<CertificateInfo> ReadCertificate(const std::string& certificate);
// FAILED_PRECONDITION, with the remedy, if it has expired or is not valid yet.
absl::Status CheckCurrent(const std::string& certificate, absl::Time now);
// SHA-256 of the DER form. A text with more than one certificate is refused, because TLS would trust
// all of them.
absl::StatusOr<std::string> FingerprintOf(const std::string& certificate);
// OK if one of the authorities signed the certificate and the key belongs to it, whatever the time.
absl::Status CheckCredentials(const Credentials& credentials);

// Keeps certificates usable that were issued while the clock was wrong.

// No correct clock shows less: 2026-12-01, before this release. Raise it with each release.
inline constexpr absl::Time kEarliestTime = absl::FromUnixSeconds(1'796'083'200);

// When a lifetime that begins at `now` is counted from.
inline absl::Time LifetimeStart(absl::Time now) { return std::max(now, kEarliestTime); }

// From now on, TLS in this process checks only one date of a chain from a cluster's authority: the
// expiry of the peer's certificate. Other authorities are not affected. gRPC has no option for this.
// Idempotent, thread-safe.
void AcceptCertificatesFromWrongClocks();

// For servers: from now on, that date is not checked either for a node whose principal is not in
// `revoked`. Nodes whose certificates have all expired can then elect a leader, which renews them.
// Thread-safe; replaces the previous set.
void AcceptExpiredNodesExcept(std::set<std::string> revoked);

// A host by which clients accept the first certificate of a PEM file: the IP address `ip` if the
// certificate covers it, or else its first DNS name without a wildcard. Also `ip` if there is no
// such name, or the file is unreadable.
std::string HostOfCertificate(const std::string& path, const std::string& ip);

}  // namespace ballast::security
