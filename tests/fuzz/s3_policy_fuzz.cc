// SPDX-License-Identifier: Apache-2.0
// Any bytes as a policy, which is then asked about a request, and as a stored ACL.
#include <cstddef>
#include <cstdint>
#include <string>

#include "catalog/policy/evaluator.h"
#include "common/base/check.h"

namespace ballast::s3::iam {
namespace {

Decision Ask(const Principal& principal, const BucketAccess& access, absl::string_view action,
             absl::string_view text) {
  AccessRequest request{principal, *FindAction(action), access, "b", "home/alice/a.txt"};
  request.context = {{"aws:sourceip", {"10.1.2.3"}},
                     {"aws:referer", {std::string(text.substr(text.size() / 2, 40))}},
                     {"s3:max-keys", {"10"}},
                     {"s3:prefix", {"home/"}},
                     {"s3:requestobjecttagkeys", {"a", "b"}}};
  AddTimeKeys(absl::FromUnixSeconds(1'800'000'000), request.context);
  const Decision decision = Evaluate(request);
  CHECK(!Describe(decision, /*details=*/true).empty());
  return decision;
}

void ReadAsPolicy(absl::string_view text) {
  const absl::StatusOr<Policy> parsed = ParsePolicy(text, "b");
  CHECK(parsed.ok() ? !parsed->statements.empty() : absl::IsInvalidArgument(parsed.status()));
  BucketAccess plain;
  plain.owner = "owner";
  BucketAccess access = plain;
  access.policy = LoadPolicy(text, "b");
  Principal owner;
  owner.account = "owner";
  CHECK(Ask(owner, access, "s3:PutBucketPolicy", text).allowed);
  Principal session;
  session.account = "alice";
  session.session_policy = LoadPolicy(text);
  for (const absl::string_view action : {"s3:GetObject", "s3:PutObject", "s3:ListBucket"}) {
    CHECK(parsed.ok() || !Ask(Principal(), access, action, text).allowed);
    Ask(owner, access, action, text);
    CHECK(!Ask(session, plain, action, text).allowed);  // a session policy grants nothing
  }
}

void ReadAsGrants(absl::string_view text) {
  const std::optional<Grants> grants = DecodeGrants(text);
  CHECK(!grants.has_value() || DecodeGrants(EncodeGrants(*grants)) == grants);
}

}  // namespace
}  // namespace ballast::s3::iam

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  const absl::string_view bytes(reinterpret_cast<const char*>(data), size);
  ballast::s3::iam::ReadAsPolicy(bytes);
  ballast::s3::iam::ReadAsGrants(bytes);
  return 0;
}
