// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <pugixml.hpp>
#include <string>

#include "client/client.h"
#include "gateway/s3/api/options.h"
#include "gateway/s3/api/rights.h"
#include "gateway/s3/auth/authenticator.h"
#include "gateway/s3/body/payload.h"
#include "gateway/s3/http/request.h"
#include "gateway/s3/http/response.h"
#include "gateway/s3/model/buckets.h"
#include "gateway/s3/model/target.h"

namespace ballast::s3 {

// One request whose sender may make it, and what it takes to answer it. The operations, each in the file of its
// subject, answer by themselves when they succeed; else they return why not and have sent nothing, or have
// begun to send and the connection is to be closed.
struct Call {
  const Request& request;
  Response& response;
  const ObjectName name;
  const Query query;
  const Caller caller;
  const Bucket bucket;  // as it is; empty for the service and where it is to be made
  client::Client& client;
  Buckets& buckets;
  const EndpointOptions& options;

  std::string key() const { return name.bucket + "/" + name.key; }  // the object's in the cluster
};

// The text of a body that is an XML document with this root, and `document` made of it. MalformedXML
absl::StatusOr<std::string> ReadXml(Call& call, pugi::xml_document& document, const char* root);
absl::Status SendXml(Call& call, const std::string& text);
// NotImplemented for locks and encryption: what is asked for and not there must not seem to be given.
absl::Status CheckProtection(const Request& request);

// --- object_calls.cc ---
// Runs `answer`, and a few times more while an object is replaced between its look-up and its bytes and nothing was sent.
absl::Status AgainIfReplaced(Call& call, const std::function<absl::Status()>& answer);
// The body of an object or a part; that of a short one has its MD5 computed, for the ETag.
absl::StatusOr<std::unique_ptr<Payload>> OpenContent(Call& call);
// What the body's checksums add to the metadata, once it has been read.
client::MetadataPairs ChecksumsOf(const Payload& payload);
absl::Status CheckKey(const ObjectName& name);
// The generation that a write depends on, by If-Match and If-None-Match; none: on nothing.
absl::StatusOr<std::optional<uint64_t>> ExpectedGeneration(Call& call);
absl::Status PutObject(Call& call);
absl::Status PostForm(Call& call, Authenticator& authenticator, Rights& rights);
absl::Status GetObject(Call& call);  // and HEAD
absl::Status DeleteObject(Call& call);
absl::Status DeleteObjects(Call& call);
absl::Status CopyObject(Call& call);
absl::Status ObjectTagging(Call& call);  // GET, PUT, DELETE

// --- upload_calls.cc ---
absl::Status CreateUpload(Call& call);
absl::Status PutPart(Call& call);  // and the copy of one
absl::Status CompleteUpload(Call& call);
absl::Status AbortUpload(Call& call);
absl::Status ListParts(Call& call);
absl::Status ListUploads(Call& call);

// --- bucket_calls.cc ---
// Those that the caller may read.
absl::Status ListBuckets(Call& call, Rights& rights);
absl::Status CreateBucket(Call& call);
absl::Status DeleteBucket(Call& call);
absl::Status HeadBucket(Call& call);
absl::Status ListObjects(Call& call);
absl::Status ListVersions(Call& call);  // each object once, as version "null"
// OK unless everybody is to read the object alone: only whole buckets can be public.
absl::Status CheckObjectAcl(const Request& request, const Bucket& bucket);
// Sub-resources of buckets, and `acl` of objects: false if there is none in the query.
absl::StatusOr<bool> TryProperties(Call& call);

}  // namespace ballast::s3
