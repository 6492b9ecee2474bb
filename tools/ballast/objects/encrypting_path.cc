// SPDX-License-Identifier: Apache-2.0
#include "tools/ballast/objects/encrypting_path.h"

#include <optional>
#include <string>

#include "absl/strings/str_cat.h"
#include "client/admin/findings.h"
#include "client/object/object_lister.h"
#include "common/base/printable.h"
#include "common/types/buckets.h"
#include "common/types/error.h"
#include "common/types/limits.h"
#include "common/types/metadata_checksum.h"
#include "gateway/s3/model/buckets.h"
#include "gateway/s3/model/object_facts.h"
#include "gateway/s3/model/plain_attributes.h"
#include "tools/ballast/objects/service_client.h"
#include "tools/ballast/output/text_output.h"

namespace ballast::client {
namespace {

constexpr int kRewriteAttemptsMax = 10;

class EncryptingPath final : public ObjectPath {
 public:
  explicit EncryptingPath(Command& command)
      : ObjectPath(*command.client), buckets_(client_, &command.cancel), service_(command) {}

  absl::StatusOr<PutResult> Put(const std::string& key, Source& source,
                                const PutOptions& put) override {
    ASSIGN_OR_RETURN(const bool encrypts, Encrypts(key));
    if (!encrypts) return client_.Put(key, source, put);
    ASSIGN_OR_RETURN(PutResult result, service_.Put(key, source, put));
    const auto stored =
        client_.metadata().GetStoredLayout(key, std::nullopt, {put.cancel, {}}, 0, std::nullopt);
    if (!stored.ok() || stored->object().generation() != result.generation) return result;
    result.version_id = stored->object().version_id();
    result.chunk_count = stored->object().chunk_count();
    if (result.chunk_count == 0) return result;
    result.least_replicas = result.wanted_replicas = stored->object().wanted_replicas();
    for (const v1::ChunkInfo& chunk : stored->chunks()) {
      if (chunk.has_stripe() || !chunk.assemblers().empty()) continue;
      result.least_replicas = std::min<uint32_t>(result.least_replicas, chunk.replicas_size());
    }
    return result;
  }

  absl::StatusOr<GetResult> Get(const std::string& key, Sink& sink,
                                const GetOptions& get) override {
    std::optional<v1::ObjectInfo> encrypted;
    GetOptions direct = get;
    direct.choose_range = [&](const v1::ObjectInfo& object) -> absl::StatusOr<ByteRange> {
      if (!s3::IsEncrypted(object)) return ByteRange{get.offset_bytes, get.length_bytes};
      encrypted = object;
      return absl::FailedPreconditionError("the object is encrypted");
    };
    absl::StatusOr<GetResult> result = client_.Get(key, sink, direct);
    return encrypted.has_value() ? service_.Get(Shown(*encrypted), sink, get) : result;
  }

  absl::StatusOr<CopyResult> Copy(const std::string& source, const std::string& target,
                                  const CopyOptions& copy) override {
    ASSIGN_OR_RETURN(const bool encrypts, Encrypts(target));
    if (!encrypts) return client_.Copy(source, target, copy);
    for (int attempt = 1;; ++attempt) {
      ASSIGN_OR_RETURN(const v1::ObjectInfo object, client_.Stat(source, copy.cancel));
      if (s3::IsEncrypted(object)) return client_.Copy(source, target, copy);
      absl::StatusOr<CopyResult> result = CopyPlaintext(object, target, copy);
      if (source != target || ReasonOf(result.status()) != v1::REASON_GENERATION_MISMATCH ||
          copy.if_generation_match.value_or(object.generation()) != object.generation() ||
          attempt == kRewriteAttemptsMax) {
        return result;
      }
    }
  }

  v1::ObjectInfo Shown(const v1::ObjectInfo& stored) const override {
    v1::ObjectInfo shown = stored;
    shown.set_size_bytes(s3::PlainSizeOf(stored));
    shown.set_crc32c(s3::PlainCrc32cOf(stored).value_or(0));
    return shown;
  }

 private:
  absl::StatusOr<CopyResult> CopyPlaintext(const v1::ObjectInfo& object, const std::string& target,
                                           const CopyOptions& copy) {
    PutOptions put;
    put.replicas = copy.replicas;
    put.if_generation_match = copy.if_generation_match;
    if (object.key() == target) {
      // The ACL and the tags change without a new generation.
      put.if_generation_match = copy.if_generation_match.value_or(object.generation());
      put.new_version.emplace().set_if_metadata_checksum(MetadataChecksum(object.metadata()));
    }
    put.cancel = copy.cancel;
    put.progress = copy.progress;
    for (const v1::UserMetadata& entry : object.metadata()) {
      const std::string& name = entry.name();
      const bool of_parts = name == s3::kPartsName || name == s3::kPartSizesName ||
                            name == s3::kPartChecksumsName || name == s3::kUploadName;
      if (!of_parts) put.metadata.emplace_back(name, entry.value());
    }
    ASSIGN_OR_RETURN(const auto content, client_.OpenSource(object, {}, copy.cancel));
    ASSIGN_OR_RETURN(const PutResult stored, Put(target, *content, put));
    return CopyResult{object.generation(), stored};
  }

  absl::StatusOr<bool> Encrypts(const std::string& key) {
    const std::string name(BucketOfKey(key));
    ASSIGN_OR_RETURN(const bool exists, buckets_.HasRecord(name));
    if (!exists) return false;
    ASSIGN_OR_RETURN(const s3::Bucket bucket, buckets_.FindRecord(name, s3::Freshness::kRecent));
    return !bucket.encryption.empty();
  }

  s3::Buckets buckets_;
  ObjectServiceClient service_;
};

}  // namespace

std::shared_ptr<ObjectPath> MakeEncryptingPath(Command& command) {
  return std::make_shared<EncryptingPath>(command);
}

absl::Status RunEncryptionApply(Command& command) {
  if (command.client == nullptr) {
    return absl::FailedPreconditionError(
        "this subcommand needs the cluster's port; run it on one of the store's machines");
  }
  ASSIGN_OR_RETURN(const s3::Bucket bucket,
                   s3::Buckets(*command.client, &command.cancel).FindCurrent(command.options.key));
  if (bucket.encryption.empty()) {
    return absl::FailedPreconditionError(
        absl::StrCat("the bucket has no default encryption; run 'ballast bucket encryption ",
                     bucket.name, " on'"));
  }
  EncryptingPath path(command);
  ObjectLister lister =
      command.client->Lister({bucket.name + "/", "", "", kListPageMax, &command.cancel});
  uint64_t encrypted = 0;
  for (bool more = true; more;) {
    ASSIGN_OR_RETURN(const auto page, lister.Next(kListPageMax));
    more = page.size() == kListPageMax;
    for (const v1::ObjectInfo& object : page) {
      if (s3::IsEncrypted(object)) continue;
      const CopyOptions copy{object.explicit_replicas() ? object.wanted_replicas() : 0,
                             object.generation(), &command.cancel};
      absl::Status status = path.Copy(object.key(), object.key(), copy).status();
      const v1::Reason reason = ReasonOf(status);
      if (status.ok()) {
        ++encrypted;
      } else if (command.cancel.cancelled() ||
                 (absl::IsFailedPrecondition(status) && reason == v1::REASON_UNSPECIFIED)) {
        return status;  // without a server or a key, all others would fail too
      } else if (reason != v1::REASON_OBJECT_NOT_FOUND) {
        Complain(ErrorText("encryption apply " + PrintableKey(object.key()), status));
        command.failed = true;
      }
    }
  }
  if (encrypted > 0 && !command.options.quiet) {
    Note(bucket.versioning.empty()
             ? "the replaced objects stay on the disks until the bucket's undo window ends"
             : "the earlier versions are still unencrypted; 'ballast ls --versions' shows them");
  }
  return PrintEither(command, absl::StrCat("{\"encrypted\":", encrypted, "}"),
                     absl::StrCat("encrypted ", Quantity(encrypted, "object", "objects"), "\n"));
}

}  // namespace ballast::client
