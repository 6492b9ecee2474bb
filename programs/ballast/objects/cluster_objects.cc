// SPDX-License-Identifier: Apache-2.0
#include "programs/ballast/objects/cluster_objects.h"

#include <grpcpp/channel.h>
#include <grpcpp/grpcpp.h>
#include <grpcpp/impl/codegen/proto_utils.h>
#include <grpcpp/support/sync_stream.h>

#include <algorithm>
#include <cstdlib>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/strings/str_cat.h"
#include "absl/synchronization/mutex.h"
#include "catalog/buckets/buckets.h"
#include "catalog/buckets/views.h"
#include "catalog/objects/ciphertext_entries.h"
#include "catalog/objects/object_facts.h"
#include "catalog/protocol/version_ids.h"
#include "client/health/findings.h"
#include "client/object/object_lister.h"
#include "client/object/uploads.h"
#include "client/object/versions.h"
#include "common/base/byte_units.h"
#include "common/base/check.h"
#include "common/base/printable.h"
#include "common/cli/command_line.h"
#include "common/env/clock.h"
#include "common/rpc/channel_pool.h"
#include "common/rpc/status_bridge.h"
#include "common/types/error.h"
#include "common/types/limits.h"
#include "common/types/metadata_checksum.h"
#include "common/types/objects/buckets.h"
#include "common/types/objects/object_call_names.h"
#include "programs/ballast/command.h"
#include "programs/ballast/objects/s3_names.h"
#include "programs/ballast/output/text_output.h"
#include "protos/admin_s3.pb.h"
#include "protos/object_service.pb.h"

namespace ballast::client {
namespace {

// Transfers objects through the service Objects of any server that encrypts, and continues at another
// after a failure where that is safe. Thread-safe; the command outlives it.
class ObjectServiceClient {
 public:
  explicit ObjectServiceClient(Command& command) : command_(command) {}

  // The result has only the generation, the size and the CRC32C.
  absl::StatusOr<PutResult> Put(const std::string& key, Source& source, const PutOptions& put);
  // Reads this generation of an object. `key` differs from the object's if it names a view.
  absl::StatusOr<GetResult> Get(const std::string& key, const v1::ObjectInfo& object, Sink& sink,
                                const GetOptions& get);

 private:
  absl::StatusOr<std::shared_ptr<grpc::Channel>> FindServer();
  // An attempt sets its second argument if it may be repeated.
  absl::Status Repeat(absl::FunctionRef<absl::Status(grpc::Channel&, bool&)> attempt);

  Command& command_;
  absl::Mutex mu_;
  std::shared_ptr<grpc::Channel> server_ ABSL_GUARDED_BY(mu_);
};

constexpr size_t kServicePieceBytes = MiB(1);
constexpr absl::Duration kServiceProbeTimeout = absl::Seconds(5);
constexpr absl::Duration kServiceRetryPause = absl::Milliseconds(250);

// One call. Every kind of method looks like a bidirectional stream on the wire.
class ServiceStream {
 public:
  using Message = google::protobuf::MessageLite;

  ServiceStream(Command& command, grpc::Channel& channel, absl::string_view method,
                const MetadataPairs& metadata = {},
                absl::Duration timeout = absl::InfiniteDuration())
      : path_(absl::StrCat("/ballast.v1.objects.Objects/", method)),
        hook_(&command.cancel, [this] { context_.TryCancel(); }) {
    PrepareContext(context_, command.client->cluster().cluster_id(), timeout);
    for (const auto& [name, value] : metadata) context_.AddMetadata(name, value);
    stream_.reset(grpc::internal::ClientReaderWriterFactory<Message, Message>::Create(
        &channel,
        grpc::internal::RpcMethod(path_.c_str(), grpc::internal::RpcMethod::BIDI_STREAMING),
        &context_));
  }
  ~ServiceStream() { context_.TryCancel(); }

  bool Write(const Message& request, bool last) {
    return stream_->Write(request) && (!last || stream_->WritesDone());
  }
  bool Read(Message& response) { return stream_->Read(&response); }
  absl::Status Finish() { return FromGrpc(stream_->Finish()); }
  bool HasTrailer(const char* name) const {
    return context_.GetServerTrailingMetadata().contains(name);
  }

 private:
  const std::string path_;
  grpc::ClientContext context_;
  const Cancellation::Hook hook_;
  std::unique_ptr<grpc::ClientReaderWriter<Message, Message>> stream_;
};

v1::objects::PutRequest FirstPutRequest(const std::string& key, const Source& source,
                                        const PutOptions& put) {
  v1::objects::PutRequest request;
  request.set_key(key);
  request.set_replicas(put.replicas);
  if (const auto size = source.size_bytes()) request.set_size_bytes(*size);
  if (put.if_generation_match.has_value())
    request.set_if_generation_match(*put.if_generation_match);
  for (const auto& [name, value] : put.metadata) {
    v1::objects::Metadata& entry = *request.add_metadata();
    entry.set_name(name);
    entry.set_value(value);
  }
  return request;
}

void ReportProgress(Progress* progress, uint64_t done, uint64_t total) {
  if (progress == nullptr) return;
  progress->bytes_total = total;
  progress->bytes_done = done;
}

bool IsServerFailure(const absl::Status& status) {
  return absl::IsUnavailable(status) || absl::IsCancelled(status) ||
         absl::IsDeadlineExceeded(status) || ReasonOf(status) == v1::REASON_OVERLOADED;
}

absl::StatusOr<std::shared_ptr<grpc::Channel>> ObjectServiceClient::FindServer() {
  {
    const absl::MutexLock lock(&mu_);
    if (server_ != nullptr) return server_;
  }
  std::vector<std::string> addresses = command_.options.cluster;
  for (const std::string& address : command_.client->cluster().controllers())
    addresses.push_back(address);
  if (const char* const given = std::getenv("BALLAST_OBJECT_SERVICE");
      given != nullptr && *given != '\0') {
    addresses = {given};
  }
  absl::Status failure = absl::FailedPreconditionError(
      "encrypted objects need the object service, which no controller offers; set "
      "BALLAST_OBJECT_SERVICE to the --grpc-address of an s3gateway, or use --endpoint");
  for (const std::string& address : addresses) {
    const std::shared_ptr<grpc::Channel> channel = MakeChannel(address);
    ServiceStream probe(command_, *channel, "ListEndpoints", {}, kServiceProbeTimeout);
    v1::objects::ListEndpointsResponse response;
    probe.Write(v1::objects::ListEndpointsRequest(), /*last=*/true);
    probe.Read(response);
    const absl::Status status = probe.Finish();
    if (probe.HasTrailer(kEncryptsTrailer)) {
      const absl::MutexLock lock(&mu_);
      return server_ = channel;
    }
    if (!status.ok() && !absl::IsUnimplemented(status)) failure = status;
  }
  return failure;
}

absl::Status ObjectServiceClient::Repeat(
    absl::FunctionRef<absl::Status(grpc::Channel&, bool&)> attempt) {
  for (std::optional<SteadyTime> deadline;;) {
    const auto server = FindServer();
    bool repeatable = !server.ok();
    absl::Status status = server.ok() ? attempt(**server, repeatable) : server.status();
    if (!IsServerFailure(status)) return status;
    {
      const absl::MutexLock lock(&mu_);
      server_ = nullptr;
    }
    if (!repeatable || command_.cancel.WaitFor(kServiceRetryPause)) return status;
    if (!deadline.has_value()) {
      deadline = RealClock().SteadyNow() + command_.options.timeout;
      if (!command_.options.quiet) Note(absl::StrCat("waiting: ", status.message()));
    }
    if (RealClock().SteadyNow() >= *deadline) return status;
  }
}

absl::StatusOr<PutResult> ObjectServiceClient::Put(const std::string& key, Source& source,
                                                   const PutOptions& put) {
  MetadataPairs conditions;
  if (put.new_version.has_value() && put.new_version->has_if_metadata_checksum())
    conditions = {{kIfChecksumMetadata, absl::StrCat(put.new_version->if_metadata_checksum())}};
  PutResult result;
  const auto attempt = [&](grpc::Channel& server, bool& repeatable) -> absl::Status {
    ServiceStream stream(command_, server, "Put", conditions);
    v1::objects::PutRequest request = FirstPutRequest(key, source, put);
    const std::optional<uint64_t> size = source.size_bytes();
    result = {};
    bool last = false;
    for (bool open = true; open && !last; request.Clear()) {
      std::string& data = *request.mutable_data();
      data.resize(
          std::min<uint64_t>(kServicePieceBytes, size.value_or(UINT64_MAX) - result.size_bytes));
      ASSIGN_OR_RETURN(const size_t got,
                       source.ReadAt(result.size_bytes, data.data(), data.size(), command_.cancel));
      data.resize(got);
      result.size_bytes += got;
      result.crc32c = ExtendCrc32c(result.crc32c, data);
      last = got < kServicePieceBytes || result.size_bytes == size;
      if (last) {
        RETURN_IF_ERROR(source.CheckUnchanged());
        request.set_last(true);
        request.set_crc32c(result.crc32c.value);
      }
      open = stream.Write(request, last);
      ReportProgress(put.progress, result.size_bytes, size.value_or(0));
    }
    v1::objects::PutResponse response;
    const bool stored = stream.Read(response);
    absl::Status status = stream.Finish();
    result.generation = response.generation();
    if (stored) return absl::OkStatus();
    if (last && IsServerFailure(status) && !IsDefinite(status)) {
      return MakeError(v1::REASON_OUTCOME_UNKNOWN,
                       absl::StrCat("the object may have been stored: ", status.message()));
    }
    repeatable = source.rereadable();
    return status;
  };
  RETURN_IF_ERROR(Repeat(attempt));
  return result;
}

absl::StatusOr<GetResult> ObjectServiceClient::Get(const std::string& key,
                                                   const v1::ObjectInfo& object, Sink& sink,
                                                   const GetOptions& get) {
  MetadataPairs metadata = {{kCrc32cMetadata, kCrc32cOptional}};
  if (get.version_id.has_value())
    metadata.emplace_back(kVersionIdMetadata, VersionIdText(*get.version_id));
  v1::objects::GetRequest request;
  request.set_key(key);
  request.set_if_generation_match(object.generation());
  if (key != object.key()) metadata.emplace_back(kViewMetadata, "1");
  const uint64_t size = object.size_bytes();
  const uint64_t length =
      std::min(get.length_bytes.value_or(size), size - std::min(size, get.offset_bytes));
  GetResult result{object, 0};
  Crc32c crc;
  std::optional<uint32_t> expected;
  const auto attempt = [&](grpc::Channel& server, bool& repeatable) -> absl::Status {
    ServiceStream stream(command_, server, "Get", metadata);
    request.set_offset_bytes(get.offset_bytes + result.delivered_bytes);
    request.set_length_bytes(length - result.delivered_bytes);
    stream.Write(request, /*last=*/true);
    for (v1::objects::GetResponse response; stream.Read(response);) {
      if (response.has_object() && !response.object().crc32c_unknown())
        expected = response.object().crc32c();
      RETURN_IF_ERROR(sink.WriteAt(result.delivered_bytes, response.data()));
      result.delivered_bytes += response.data().size();
      crc = ExtendCrc32c(crc, response.data());
      ReportProgress(get.progress, result.delivered_bytes, length);
    }
    repeatable = length == 0 || result.delivered_bytes < length;
    return stream.Finish();
  };
  RETURN_IF_ERROR(Repeat(attempt));
  if (result.delivered_bytes != length ||
      (length == size && expected.value_or(crc.value) != crc.value)) {
    return MakeError(v1::REASON_CHECKSUM_MISMATCH, "the content does not match its size or CRC32C");
  }
  if (length == size) result.object.set_crc32c(crc.value);
  RETURN_IF_ERROR(sink.Finish());
  return result;
}

class ClusterUpload final : public Upload {
 public:
  ClusterUpload(Uploads& uploads, std::string key, const PutOptions& put, uint64_t id)
      : uploads_(uploads),
        key_(std::move(key)),
        put_{.if_generation_match = put.if_generation_match, .cancel = put.cancel},
        id_(id) {}

  std::string id() const override { return absl::StrCat(id_); }

  absl::StatusOr<std::map<uint32_t, StoredPart>> Parts() override {
    std::map<uint32_t, StoredPart> parts;
    for (bool more = true; more;) {
      const uint32_t after = parts.empty() ? 0 : parts.rbegin()->first;
      ASSIGN_OR_RETURN(const auto page,
                       uploads_.ListParts(key_, id_, after, kListPageMax, put_.cancel));
      for (const v1::PartInfo& part : page.parts()) parts[part.part_number()] = PartOf(part);
      more = page.more();
    }
    return parts;
  }

  absl::StatusOr<StoredPart> PutPart(uint32_t number, Source& source) override {
    ASSIGN_OR_RETURN(const v1::PartInfo part, uploads_.PutPart(key_, id_, number, source, put_));
    return PartOf(part);
  }

  absl::StatusOr<PutResult> Complete(const std::vector<StoredPart>& parts) override {
    std::vector<uint64_t> ids;
    for (const StoredPart& part : parts) CHECK(ParseNumber(part.id, &ids.emplace_back()));
    ASSIGN_OR_RETURN(const auto done, uploads_.Complete(key_, id_, ids, put_));
    return PutResult{.generation = done.generation(),
                     .size_bytes = done.size_bytes(),
                     .crc32c = {done.crc32c()},
                     .version_id = done.version_id()};
  }

  absl::Status Abort() override { return uploads_.Abort(id_, put_.cancel); }

 private:
  static StoredPart PartOf(const v1::PartInfo& part) {
    return {part.size_bytes(), {part.crc32c()}, absl::StrCat(part.part_id())};
  }

  Uploads& uploads_;
  const std::string key_;
  const PutOptions put_;
  const uint64_t id_;
};

constexpr int kRewriteAttemptsMax = 10;
// A smaller file is stored again in about a second.
constexpr uint64_t kWholeFileBytesMax = MiB(256);

class ClusterObjects final : public ObjectPath {
 public:
  explicit ClusterObjects(Command& command)
      : command_(command),
        client_(*command.client),
        buckets_(client_, &command.cancel),
        service_(command) {}

  absl::StatusOr<v1::ObjectInfo> Stat(const std::string& key) override {
    ASSIGN_OR_RETURN(v1::ObjectInfo object, StatStored(key));
    return AsPlaintext(std::move(object));
  }

  absl::Status List(const ListQuery& query, VisitPage visit) override {
    return ListAtCluster(command_, query, visit);
  }

  absl::StatusOr<std::vector<std::string>> Buckets() override {
    ASSIGN_OR_RETURN(const auto listed,
                     command_.Call<api::ListBucketsResponse>(api::ListBucketsRequest()));
    std::vector<std::string> names;
    for (const auto& bucket : listed.buckets()) names.push_back(bucket.name());
    return names;
  }

  std::vector<Removed> Remove(absl::Span<const Removal> removals) override {
    const CliOptions& options = command_.options;
    std::vector<Deletion> deletions;
    for (const Removal& removal : removals) {
      deletions.push_back({.key = removal.key,
                           .version_id = removal.version_id.empty()
                                             ? std::nullopt
                                             : s3::ReadVersionId(removal.version_id),
                           .if_generation_match = removal.generation,
                           .bypass_governance = options.bypass_governance,
                           .no_grace = options.now});
      CHECK(removal.version_id.empty() || deletions.back().version_id.has_value());
    }
    return Versions(client_, &command_.cancel).DeleteAll(deletions);
  }

  uint64_t PartBytes(const std::string& key, uint64_t size_bytes) override {
    if (size_bytes <= kWholeFileBytesMax || command_.options.verb == "put" ||
        Encrypts(key).value_or(true)) {
      return 0;
    }
    return kChunkBytesMax * CeilDiv(size_bytes, kChunkBytesMax * kUploadPartsMax);
  }

  absl::StatusOr<std::unique_ptr<Upload>> OpenUpload(const std::string& key, const PutOptions& put,
                                                     const std::string& id) override {
    uint64_t number = 0;
    if (!ParseNumber(id, &number)) {
      const UploadOptions upload{
          .replicas = put.replicas, .metadata = put.metadata, .cancel = put.cancel};
      ASSIGN_OR_RETURN(number, client_.uploads().Begin(key, upload));
    }
    return std::make_unique<ClusterUpload>(client_.uploads(), key, put, number);
  }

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
    const StoredKey stored = StoredKeyOf(command_, key);
    GetOptions direct = get;
    direct.as_of = stored.as_of;
    direct.choose_range = [&](const v1::ObjectInfo& object) -> absl::StatusOr<ByteRange> {
      if (!s3::IsEncrypted(object)) return ByteRange{get.offset_bytes, get.length_bytes};
      encrypted = object;
      return absl::FailedPreconditionError("the object is encrypted");
    };
    absl::StatusOr<GetResult> result = client_.Get(stored.key, sink, direct);
    return encrypted.has_value() ? service_.Get(key, AsPlaintext(*encrypted), sink, get) : result;
  }

  absl::StatusOr<CopyResult> Copy(const std::string& source, uint64_t /*size_bytes*/,
                                  const std::string& /*etag*/, const std::string& target,
                                  const CopyOptions& copy) override {
    ASSIGN_OR_RETURN(const bool encrypts, Encrypts(target));
    const bool is_view = StoredKeyOf(command_, source).as_of.has_value();
    if (!encrypts && !is_view) return client_.Copy(source, target, copy);
    for (int attempt = 1;; ++attempt) {
      ASSIGN_OR_RETURN(const v1::ObjectInfo object, StatStored(source));
      if (s3::IsEncrypted(object) && !is_view) return client_.Copy(source, target, copy);
      absl::StatusOr<CopyResult> result =
          Rewrite(object, target, copy, source == target, encrypts && !s3::IsEncrypted(object));
      if (source != target || ReasonOf(result.status()) != v1::REASON_GENERATION_MISMATCH ||
          copy.if_generation_match.value_or(object.generation()) != object.generation() ||
          attempt == kRewriteAttemptsMax) {
        return result;
      }
    }
  }

 private:
  absl::StatusOr<v1::ObjectInfo> StatStored(const std::string& key) {
    const StoredKey stored = StoredKeyOf(command_, key);
    return Versions(client_, &command_.cancel)
        .Stat(stored.key, command_.options.version_id, stored.as_of);
  }

  absl::StatusOr<CopyResult> Rewrite(const v1::ObjectInfo& object, const std::string& target,
                                     const CopyOptions& copy, bool in_place, bool encrypts) {
    PutOptions put;
    put.replicas = copy.replicas;
    put.if_generation_match = copy.if_generation_match;
    if (in_place) {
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
      if (!of_parts || !encrypts) put.metadata.emplace_back(name, entry.value());
    }
    ASSIGN_OR_RETURN(const auto content, client_.OpenSource(object, {}, copy.cancel));
    ASSIGN_OR_RETURN(const PutResult stored,
                     encrypts ? Put(target, *content, put) : client_.Put(target, *content, put));
    return CopyResult{object.generation(), stored};
  }

  absl::StatusOr<bool> Encrypts(const std::string& key) {
    const std::string name(BucketOfKey(key));
    ASSIGN_OR_RETURN(const bool exists, buckets_.HasRecord(name));
    if (!exists) return false;
    ASSIGN_OR_RETURN(const s3::Bucket bucket, buckets_.FindRecord(name, s3::Freshness::kRecent));
    return !bucket.encryption.empty();
  }

  Command& command_;
  Client& client_;
  s3::Buckets buckets_;
  ObjectServiceClient service_;
};

}  // namespace

std::shared_ptr<ObjectPath> MakeClusterObjects(Command& command) {
  return std::make_shared<ClusterObjects>(command);
}

absl::Status ResolveViews(Command& command, CliOptions& options) {
  const std::vector<std::string*> urls = S3UrlsIn(options);
  RemoveS3Schemes(options);
  s3::Buckets buckets(*command.client);
  for (const std::string* const key : urls) {
    const std::string name = key->substr(0, key->find('/'));
    const absl::StatusOr<s3::Bucket> record = buckets.FindRecord(name, s3::Freshness::kRecent);
    if (record.ok() ? record->view.empty() : !s3::ParseViewName(name).has_value()) continue;
    if (key == &options.target_key || options.verb == "put" || options.verb == "rm" ||
        options.verb == "mv" || options.verb == "replicas") {
      return absl::FailedPreconditionError(absl::StrCat("'", name, "' is a read-only view"));
    }
    ASSIGN_OR_RETURN(const s3::Bucket source,
                     s3::FindReadable(buckets, name, s3::Freshness::kCurrent));
    command.views[name] = {source.name, s3::AsOfOf(source)};
  }
  return absl::OkStatus();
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
      absl::Status status = command.objects->Copy(object.key(), 0, "", object.key(), copy).status();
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
