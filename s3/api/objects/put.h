// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "s3/api/call.h"
#include "s3/api/objects/encryption.h"
#include "s3/body/payload.h"

namespace ballast::s3 {

// Fills `put` with all that the request and its bucket give to a new object, except the content and the
// conditions, and checks that the caller may set it. Returns the key for the content. `put` refers to `call`.
absl::StatusOr<std::optional<DataKey>> PrepareNewObject(Call& call, absl::string_view name,
                                                        client::PutOptions& put);

// What the operations that write an object have in common.

// For the key of a new object. KeyTooLongError.
absl::Status CheckKey(const ObjectName& name);

// Replaces or adds the entry with this name; an empty value removes it.
void SetEntry(client::MetadataPairs& metadata, absl::string_view name, absl::string_view value);

// The headers, user metadata, tags and ACL that the request gives to an object.
absl::StatusOr<client::MetadataPairs> NewObjectMetadata(Call& call);

// The bytes of a new object or part, which computes their MD5 and the checksums to store, and encrypts them.
class Content {
 public:
  struct Target {
    std::optional<DataKey> key;
    std::optional<ChecksumKind> checksum =
        std::nullopt;          // to store even if the client sends none of this kind
    uint32_t part_number = 0;  // 0: a whole object
  };

  // Of the request's body or form.
  static absl::StatusOr<Content> Open(Call& call, Target target);
  // Of `length` bytes that are copied. `bytes` must outlive it.
  static absl::StatusOr<Content> Open(Call& call, Target target, BodyReader& bytes,
                                      uint64_t length);

  client::Source& source() { return *source_; }
  bool has_checksum() const { return !stored_.empty(); }
  // The ETag first, then the checksums. Requires: the source has been read to its end.
  client::MetadataPairs Digests() const;
  // The same as they are stored, and the entry that marks ciphertext.
  client::MetadataPairs Metadata() const;
  // Adds the digests to the response, and returns the quoted ETag.
  std::string Describe(Response& response) const;

 private:
  void Store(std::optional<ChecksumKind> kind);
  absl::Status OpenSource(Call& call, std::optional<uint64_t> length);

  Target target_;
  std::unique_ptr<Quotas::Claim> claim_;
  std::unique_ptr<Payload> payload_;
  std::unique_ptr<client::Source> source_;
  std::vector<ChecksumKind> stored_;
};

// An object with this metadata and stored size that was written just now.
v1::ObjectInfo WrittenObject(const client::MetadataPairs& metadata, uint64_t size_bytes,
                             uint64_t version_id);

// Keeps a write from succeeding in a bucket that was deleted. It refers to `call`.
client::WriteGuard GuardOf(Call& call);

// The state of an object for which a request's conditions were found to hold.
struct Pin {
  std::optional<uint64_t> generation;  // absent: no condition; 0: the object does not exist
  std::optional<uint64_t> modified_unix_ms;
  // Without an object, this tells delete markers from each other and from no entry at all.
  std::optional<v1::NewVersion> newest = std::nullopt;

  // After the options have got their `new_version`.
  template <typename Options>
  void ApplyTo(Options& options) const {
    options.if_generation_match = generation;
    options.if_modified_unix_ms = modified_unix_ms;
    if (!newest.has_value()) return;
    if (!options.new_version.has_value()) options.new_version.emplace();
    options.new_version->MergeFrom(*newest);
  }
};
// Whether the request has If-Match or one of its kin.
bool HasWriteConditions(const Call& call);
// Whether they depend on more than the existence of the object.
bool ComparesAttributes(const Call& call);
// Evaluates them on the object as it is now. PreconditionFailed; NoSuchKey for If-Match.
absl::StatusOr<Pin> CheckWriteConditions(Call& call);

// Runs `attempt` again while it fails because an object changed after it was looked up, and nothing was
// sent.
absl::Status AgainIfReplaced(Call& call, const std::function<absl::Status()>& attempt);

// The object's metadata as `update` would leave it.
client::MetadataPairs UpdatedMetadata(const v1::ObjectInfo& object,
                                      const client::MetadataUpdate& update);

}  // namespace ballast::s3
