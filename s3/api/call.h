// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <pugixml.hpp>
#include <string>
#include <vector>

#include "catalog/buckets/buckets.h"
#include "catalog/buckets/quotas.h"
#include "catalog/protocol/request.h"
#include "catalog/protocol/response.h"
#include "catalog/protocol/target.h"
#include "catalog/protocol/version_ids.h"
#include "client/client.h"
#include "common/types/objects/buckets.h"
#include "s3/admission/admission.h"
#include "s3/api/access/rights.h"
#include "s3/api/arguments.h"
#include "s3/api/dialect.h"
#include "s3/api/entry_outcome.h"
#include "s3/api/options.h"
#include "s3/auth/authenticator.h"
#include "s3/body/checksum.h"

namespace ballast::s3 {

class KeyRingStore;
class Throttle;

struct BodyLimits {
  uint64_t bytes_min = 0;
  uint64_t bytes_max = UINT64_MAX;
  // Asked with the number of bytes read so far; its error ends the body.
  std::function<absl::Status(uint64_t)> admit = nullptr;
};

// A request that was routed, authorized and parsed, and what its handler needs.
struct Call {
  const Request& request;  // its headers are those of `arguments`
  const Arguments& arguments;
  const Request& received;  // with the headers as they were sent
  const absl::string_view subresource;
  const iam::Action& action;  // in its "...Version" form if the request names a version
  Response& response;
  const ObjectName& name;
  const Caller& caller;
  const iam::Principal& principal;
  const Bucket&
      bucket;  // only a name and the caller as owner for CreateBucket and the operations on the service
  const uint64_t begun_unix_ms;
  const absl::string_view origin;  // "https://host:9000", as the client reached the endpoint
  client::Client& client;
  Buckets& buckets;
  Rights& rights;
  Quotas& quotas;
  KeyRingStore& key_ring;
  const EndpointOptions& options;
  // Of a form: its file, and the length that its policy allows.
  BodyReader* const file = nullptr;
  const BodyLimits file_limits = {};
  const Query* const sts_parameters = nullptr;
  // Whether the action can be authorized only on the stored object, and whether that was tried.
  bool checks_object = false;
  bool object_checked = false;
  std::vector<EntryOutcome> entries = {};  // set by DeleteObjects, for the logs
  Throttle* throttle = nullptr;            // null: no rate limit applies
  AdmissionTicket* ticket = nullptr;       // null: it does not queue
  // The version that was read, if the bucket has rules for reads.
  std::optional<v1::ObjectInfo> accessed = std::nullopt;
  std::map<uint64_t, std::string> kept_ids = {};  // see objects/replicas.h

  const Dialect* dialect = &Dialect::Amazon();
  bool of_application = false;  // from a client of S3 that is not one of Ballast's programs

  // For work that a lookup has shown; see AdmissionTicket::Enter.
  absl::Status AwaitTurn(const Work& work) const {
    return ticket == nullptr ? absl::OkStatus() : ticket->Enter(work);
  }

  // The same request under newer rights, for one that lasts long.
  Call Renewed(const iam::Principal& new_principal, const Bucket& new_bucket,
               uint64_t now_unix_ms) const {
    return {request, arguments, received,      subresource, action,      response,
            name,    caller,    new_principal, new_bucket,  now_unix_ms, origin,
            client,  buckets,   rights,        quotas,      key_ring,    options};
  }

  // The object's in the cluster. For a view, `name` has the view's name and `bucket` is its source.
  std::string key() const { return KeyPrefixOf(bucket.name) + name.key; }
  // The version that the request names, if any.
  std::optional<uint64_t> version_id() const {
    return ReadVersionId(arguments.Text(param::kVersionId));
  }
};

// The key that a request means. An object under the given key is preferred to its alias, so that it stays reachable.
absl::StatusOr<std::string> ResolveKey(const Dialect& dialect, client::Client& client,
                                       const Bucket& bucket, const std::string& key);

// The algorithm that the request names, if any. InvalidRequest.
absl::StatusOr<std::optional<ChecksumKind>> RequestedChecksum(const Call& call);

// Reads and verifies a body that is parsed. EntityTooLarge, if possible before it is read.
absl::StatusOr<std::string> ReadDocument(Call& call, size_t bytes_max);
// Reads and verifies a body that is an XML document with this root. With `optional`, an empty body
// gives an empty document. MalformedXML.
absl::StatusOr<pugi::xml_document> ReadXml(Call& call, const char* root, bool optional = false);
// Only its text in normal form, for a handler that parses it again: a request is charged for one tree.
absl::StatusOr<std::string> ReadXmlText(Call& call, const char* root);
// For a list of keys or parts, which may be longer and has no normal form.
struct XmlList {
  std::string text;  // the document points into it
  pugi::xml_document document;
};
absl::StatusOr<pugi::xml_node> ReadXmlList(Call& call, XmlList& list, const char* root);
// As ReadXml, for text that has been read.
absl::StatusOr<pugi::xml_document> ParseXml(absl::string_view text, const char* root);
absl::Status SendXml(Call& call, const std::string& text, int status = 200);

// A setting that the request's bucket keeps as an XML document.
using BucketSetting = std::string Bucket::*;
// Empty text removes it.
absl::Status StoreSetting(Call& call, BucketSetting setting, const std::string& text);

// Adds an element for each checksum, and ChecksumType unless `type` is empty.
void AddChecksums(pugi::xml_node node, const client::MetadataPairs& checksums,
                  absl::string_view type = "");

// AccessDenied if the parameter names another owner than the bucket's.
absl::Status CheckExpectedOwner(const Arguments& arguments, const Parameter& parameter,
                                const Bucket& bucket);
// Adds an element with the account's id and display name.
void AddOwner(const Call& call, pugi::xml_node node, absl::string_view account,
              const char* element = "Owner");
// Adds x-amz-expiration if a lifecycle rule applies.
void AddExpiration(Call& call, absl::string_view key, const v1::ObjectInfo& object);
// The full URL of an object in the request's bucket.
std::string UrlOf(const Call& call, absl::string_view key);
uint64_t NowUnixMs();

}  // namespace ballast::s3
