// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "absl/base/thread_annotations.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/synchronization/mutex.h"
#include "common/env/files/file_system.h"
#include "common/security/certificates.h"
#include "protos/cluster_service.pb.h"

// What a process keeps on disk to authenticate itself and to find its cluster
// (common/security/FORMATS.md).

namespace ballast::security {

inline constexpr char kSecurityDirectoryName[] = "security";

// Empty fields are absent.
struct StoredSecurity {
  Credentials credentials;    // the key is stored before a certificate is requested for it
  std::string administrator;  // a second certificate for the same key
  std::string next_key;       // replaces credentials.key during a rotation
  std::string sealing_key;
  // Every sealing key that has a file of its own: those that were replaced, and possibly the present and
  // the next one. SecurityStore adds a key when it is replaced, and never removes one.
  std::set<std::string> named_sealing_keys;

  std::string cluster_id;
  uint32_t mode = 0;  // a v1::SecurityMode
  std::set<std::string> revoked;
  std::vector<std::string> controllers;
  bool locked_out = false;  // the cluster has revoked these credentials

  // Of a ballastd.
  uint32_t node_id = 0;
  uint32_t shard_count = 0;      // set only by a join
  bool formats_pending = false;  // the join has yet to create the node's metadata and servers
  std::string name;
  std::string address;
  std::string zone;
  std::set<uint32_t> evict;  // nodes that a recovery has yet to lock out

  bool has_certificate() const { return !credentials.certificate.empty(); }
  // The named keys without the present one.
  std::vector<std::string> OtherSealingKeys() const;
  friend bool operator==(const StoredSecurity&, const StoredSecurity&) = default;
};

// Within a security directory.
std::string SealingKeyFileName(const std::string& key_id);
// The content of such a file; empty for an empty key.
std::string EncodeSealingKey(const std::string& key);
// The reverse; empty if the text is no such file.
std::string ParseSealingKey(const std::string& text);

// The files of a security directory, by purpose.
enum class SecurityPart { kSealingKeys, kCredentials, kState };

// For a client: NOT_FOUND or INVALID_ARGUMENT, naming the file, unless the directory has a key with
// its certificate.
absl::StatusOr<Credentials> ReadCredentials(FileSystem& fs, const std::string& directory);

// Identical copies in any number of directories, one per disk; with none, memory only. Nothing is
// created before the first change. Thread-safe.
class SecurityStore {
 public:
  // The disks below the directories, if they can come and go. The functions take a directory, and
  // like `fs` are used by one thread at a time.
  struct Disks {
    FileSystem* fs = nullptr;  // returns an error instead of hanging
    // Fails unless the expected disk is there. Nothing is written otherwise.
    std::function<absl::Status(const std::string&)> check_present;
    // Whether the store relies on that disk to survive the loss of the others.
    std::function<bool(const std::string&)> is_required;
  };

  // Takes the newest intact copy. Changes nothing.
  //   FAILED_PRECONDITION   the copies belong to different clusters or have unrelated sealing keys
  //   DATA_LOSS             there are copies, and all are damaged
  static absl::StatusOr<std::unique_ptr<SecurityStore>> Open(FileSystem& fs,
                                                             std::vector<std::string> directories);

  StoredSecurity Get() const;

  using Change = std::function<void(StoredSecurity&)>;
  // Applies the change and rewrites every copy that differs. On success it is durable in at least
  // one directory; otherwise Get returns the previous value.
  absl::Status Update(const Change& change);
  // The same, but the change holds in memory even if no directory can be written.
  absl::Status UpdateAnyway(const Change& change);

  // FAILED_PRECONDITION if the directory has the credentials or the sealing key of someone else.
  absl::Status CheckDirectoryIsFree(const std::string& directory) const;
  // Keeps a copy in this directory too, from now on.
  absl::Status AddDirectory(const std::string& directory);

  // Applies to later changes, and waits for one that is in flight.
  void SetDisks(std::optional<Disks> disks);
  // Whether the directory had this part of Get() when it was last written or read. No I/O.
  bool IsCurrent(const std::string& directory, SecurityPart part) const;
  // Reads the part through `fs`, and rewrites the copy if it is outdated, missing or damaged. The
  // directory then gets later changes too. On success, IsCurrent holds.
  absl::Status Refresh(FileSystem& fs, const std::string& directory, SecurityPart part);
  // FAILED_PRECONDITION while a required disk lacks a part. Until then, nothing may depend on a new key.
  absl::Status CheckRequiredCopies();

  // Stores a new key unless there is one, and returns its public key. Errors: as Update.
  absl::StatusOr<std::string> EnsureKey();

 private:
  SecurityStore(FileSystem& fs, std::vector<std::string> directories)
      : fs_(fs), directories_(std::move(directories)) {}
  absl::Status Write(const Change& change, bool anyway);
  absl::Status WriteIfPresent(const std::string& directory, const StoredSecurity& value,
                              uint64_t sequence) ABSL_EXCLUSIVE_LOCKS_REQUIRED(write_mu_);
  // DATA_LOSS if the files differ from Get().
  absl::Status Compare(FileSystem& fs, const std::string& directory, SecurityPart part) const;

  FileSystem& fs_;
  absl::Mutex write_mu_;  // held during I/O, so that readers need not wait
  std::vector<std::string> directories_ ABSL_GUARDED_BY(write_mu_);
  std::optional<Disks> disks_ ABSL_GUARDED_BY(write_mu_);
  uint64_t last_sequence_ ABSL_GUARDED_BY(write_mu_) = 0;  // also counts changes that failed
  bool durable_ ABSL_GUARDED_BY(write_mu_) = false;        // the last write reached a directory
  mutable absl::Mutex mu_;
  StoredSecurity value_ ABSL_GUARDED_BY(mu_);
  uint64_t sequence_ ABSL_GUARDED_BY(mu_) = 0;                                  // of value_
  std::map<std::string, std::set<SecurityPart>> current_ ABSL_GUARDED_BY(mu_);  // by directory
};

// What a rotation changes in one server's security directory. Each
// step can be repeated, and changes nothing if it fails. No I/O.

// The key of the rotation in progress if the server has made one, and otherwise its present one.
const std::string& NewestKey(const StoredSecurity& stored);

// Only the holder of the private key of `public_key` can unwrap the result.
absl::StatusOr<std::string> WrapSealingKey(const std::string& sealing_key,
                                           const std::string& wrapping_key,
                                           const std::string& public_key);
// With the server's newest private key. DATA_LOSS: it was wrapped for another key.
absl::StatusOr<std::string> UnwrapSealingKey(const std::string& wrapped,
                                             const std::string& wrapping_public_key,
                                             const StoredSecurity& stored);

// Takes certificates that are for the present private key or for the next one, which then replaces it.
absl::Status AdoptCertificates(const v1::Certificates& certificates, StoredSecurity& stored);

// Whether the server has to renew its certificate before it can follow the order.
bool NeedsNewCertificate(const v1::RotationOrder& order, const StoredSecurity& stored);

// The order's part for the private key and the authorities. FAILED_PRECONDITION if that would leave the server
// without a certificate of an authority that it trusts.
absl::Status AdoptAuthorities(const v1::RotationOrder& order, StoredSecurity& stored);

// Its part for the sealing key. Requires: the process enforces the result of AdoptAuthorities, because
// controllers give the keys that they have stored to every caller with a node's certificate.
absl::Status AdoptSealingKey(const v1::RotationOrder& order, StoredSecurity& stored);

// Stores a first sealing key that is offered, and makes it current once the authority's key is encrypted with it.
void AdoptFirstSealingKey(const v1::GetTrustResponse& trust, StoredSecurity& stored);

}  // namespace ballast::security
