// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "client/chunk/chunk_transport.h"
#include "client/master/metadata_client.h"
#include "client/object/object_writer.h"
#include "client/public/options.h"
#include "client/public/source.h"
#include "protos/master_service.pb.h"

namespace ballast::client {

struct UploadOptions {
  uint32_t replicas = 0;  // wanted of the object to be; 0: the cluster's default
  MetadataPairs metadata;
  // It ends when no part was begun or finished for so long: up to 30 days; 0: 7 days.
  absl::Duration keep;
  Cancellation* cancel = nullptr;
  WriteGuard guard = nullptr;
};

struct UploadPage {
  std::vector<v1::UploadInfo> uploads;  // by key, then by id
  bool more = false;                    // go on behind the last one
};

// Objects that come in parts: begun once, each part stored by itself, in any order, several at once, by any
// client, over days; then made an object without moving a byte.
//
// Guarantees: an upload and its finished parts survive whatever objects survive, and end together. A part
// that is stored again replaces the earlier one as a whole. What Complete was not told of is freed.
// An upload is known by its key and its id.
// Concurrency: thread-safe; each PutPart runs up to options.puts_in_flight threads of its own.
// Ownership: everything given must outlive it.
// Failure: as ObjectWriter; ABORTED / DRAFT_ENDED: there is no such upload (any more).
class Uploads {
 public:
  Uploads(MetadataClient& metadata, ChunkTransport& transport, ServerHealth& health,
          const ClientOptions& options)
      : metadata_(metadata), transport_(transport), health_(health), options_(options) {}

  // Returns the upload's id.
  absl::StatusOr<uint64_t> Begin(const std::string& key, const UploadOptions& upload);

  // Stores part `number`, 1..10000, of 0 bytes or more. Of `put`, what the upload decides is not looked at:
  // replicas, if_generation_match. Its metadata are the part's own, at most 1 KiB.
  absl::StatusOr<v1::PartInfo> PutPart(const std::string& key, uint64_t upload_id, uint32_t number,
                                       Source& source, const PutOptions& put);

  // Makes the parts with these ids (PartInfo), in this order, the object, and ends the upload. Of `put`, its
  // metadata are added to the upload's, and if_generation_match and cancel are as ever.
  // `part_digests` is as in CommitObjectRequest.
  //   INVALID_ARGUMENT   a part was replaced since, is not finished or is named twice; the upload lives
  //   FAILED_PRECONDITION / GENERATION_MISMATCH   the upload lives
  absl::StatusOr<v1::CommitObjectResponse> Complete(const std::string& key, uint64_t upload_id,
                                                    const std::vector<uint64_t>& part_ids,
                                                    const PutOptions& put,
                                                    const std::string& part_digests = "");

  // Ends the upload and frees its parts. OK also if it has ended.
  absl::Status Abort(uint64_t upload_id, Cancellation* cancel = nullptr);

  // The upload and its finished parts behind `after_number`, at most 1000 in a page.
  absl::StatusOr<v1::ListPartsResponse> ListParts(const std::string& key, uint64_t upload_id,
                                                  uint32_t after_number, size_t limit,
                                                  Cancellation* cancel = nullptr);

  // Uploads of keys with this prefix behind (after_key, after_upload_id), at most `limit`, 1..1000. One whose
  // shard is being handed over to another group at this moment may be missing.
  absl::StatusOr<UploadPage> List(const std::string& prefix, const std::string& after_key,
                                  uint64_t after_upload_id, size_t limit,
                                  Cancellation* cancel = nullptr);

 private:
  MetadataClient& metadata_;
  ChunkTransport& transport_;
  ServerHealth& health_;
  const ClientOptions& options_;
};

}  // namespace ballast::client
