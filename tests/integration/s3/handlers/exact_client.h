// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <functional>
#include <map>
#include <string>

#include "absl/time/clock.h"
#include "tests/integration/s3/handlers/handler_case.h"

namespace ballast::harness {

// Headers, query parameters or form fields. A name may be repeated.
using Fields = std::multimap<std::string, std::string>;

inline constexpr char kPastDate[] = "Sat, 01 Jan 2000 00:00:00 GMT";
inline constexpr char kFutureDate[] = "Fri, 01 Jan 2100 00:00:00 GMT";
inline constexpr char kOtherEtag[] = "\"00000000000000000000000000000000\"";
inline constexpr char kSigningAlgorithm[] = "AWS4-HMAC-SHA256";
inline constexpr char kAllUsersUri[] = "http://acs.amazonaws.com/groups/global/AllUsers";

Fields Joined(Fields first, const Fields& second);
std::string PercentEncoded(const std::string& text);
// `target` with more query parameters, which are not yet encoded.
std::string WithQuery(std::string target, const Fields& parameters);

// Computed by OpenSSL, whose name of the algorithm it takes.
std::string ReferenceDigest(const std::string& algorithm, const std::string& data);
std::string ReferenceEtag(const std::string& data);

// <root><item>...</item><item>...</item></root>
std::string XmlList(const std::string& root, const std::string& item, const Strings& contents);
std::string TaggingXml(const std::string& key, const std::string& value);
// Each argument is the XML of an object or a rule.
std::string DeletionXml(const Strings& objects);
std::string CorsXml(const Strings& rules);
std::string LifecycleXml(const std::string& rule);

// The texts of the elements at an XPath that starts at the root element. Throws unless the body is XML.
Strings TextsAt(const Reply& reply, const std::string& path);

MATCHER_P(HasStatus, status, "") { return arg.status == status; }
MATCHER_P2(IsS3Error, status, code, "") { return arg.status == status && arg.code == code; }
// The signature is excepted, so that a test's own mistake does not pass.
MATCHER(IsClientError, "") { return arg.status / 100 == 4 && arg.code != "SignatureDoesNotMatch"; }
MATCHER(IsInvalidOrNotImplemented, "") { return arg.status == 400 || arg.status == 501; }

// Signature version 4, at the time of its construction.
struct ReferenceSigner {
  std::string Credential() const { return actor.key_id + "/" + scope; }
  std::string SignText(const std::string& text) const;
  std::string SignCanonical(const std::string& request) const;
  // `headers` has names in lower case.
  std::string SignRequest(const std::string& method, const std::string& target,
                          const Headers& headers, const std::string& payload_hash) const;

  Actor actor;
  std::string time = absl::FormatTime("%Y%m%dT%H%M%SZ", absl::Now(), absl::UTCTimeZone());
  std::string scope = time.substr(0, 8) + "/us-east-1/s3/aws4_request";
};

// Sends what an Actor cannot: repeated headers, bodies without Content-MD5, presigned URLs and forms.
// It signs with OpenSSL. Paths and targets are URL-encoded.
struct ExactClient {
  using Writer = std::function<Reply(const std::string& path, const Fields& attributes)>;

  Reply Send(const std::string& method, const std::string& target, const Fields& headers = {},
             const std::string& body = "") const;
  Reply SendPresigned(const std::string& method, const std::string& target,
                      const std::string& body = "") const;
  // The policy allows any key, and any value of each field whose name is unreserved in a URL.
  Reply PostForm(const std::string& bucket, const std::string& key, const Fields& fields = {},
                 const std::string& data = "new", const Fields& headers = {},
                 const std::string& filename = "file.txt") const;

  // Both return the ETag, and throw if they fail.
  std::string Store(const std::string& path, const std::string& data = "old",
                    const Fields& headers = {}) const;
  std::string StorePart(const std::string& upload, size_t number, const std::string& data,
                        const Fields& headers = {}) const;
  Reply Copy(const std::string& source, const std::string& target,
             const Fields& headers = {}) const;
  // Names the parts 1, 2 and so on. `extras` has more XML for each.
  Reply Complete(const std::string& upload, const Strings& etags, const Fields& headers = {},
                 const Strings& extras = {}) const;
  // Completes `upload` with the one part "new".
  Reply Finish(const std::string& upload, const Fields& headers = {}) const;

  // By name, each operation that stores "new" with attributes. Creates the object "source".
  std::map<std::string, Writer> Writers(const std::string& bucket) const;
  std::map<std::string, Writer> WritersAndForm(const std::string& bucket) const;

  Strings Keys(const std::string& bucket) const;
  // Each is "KEY=VALUE".
  Strings Tags(const std::string& path) const;

  Actor actor;
};

class ExactCase : public HandlerCase {
 protected:
  void ExpectMissing(const std::string& path) const {
    EXPECT_THAT(root_.Get(path), IsS3Error(404, "NoSuchKey"));
  }

  const ExactClient client_{root_};
  const std::string source_ = bucket_ + "/source";
};

}  // namespace ballast::harness
