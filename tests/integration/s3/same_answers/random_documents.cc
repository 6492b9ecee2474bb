// SPDX-License-Identifier: Apache-2.0
#include "tests/integration/s3/same_answers/random_documents.h"

#include "absl/strings/str_cat.h"
#include "catalog/documents/tags.h"
#include "catalog/policy/policy.h"

namespace ballast::harness {
namespace {

Json RandomStatement(Rng& rng, const std::string& bucket) {
  const bool denies = rng.OneIn(3);
  const std::string arn = "arn:aws:s3:::" + (!bucket.empty() ? bucket
                                             : rng.OneIn(6)  ? "*"
                                                             : Pick(rng, kBuckets));
  const std::string action =
      Pick(rng, {"s3:*", "s3:Get*", "s3:GetObject", "s3:GetObject", "s3:GetObjectVersion",
                 "s3:PutObject*", "s3:DeleteObject", "s3:List*"});
  Json statement = {{"Effect", denies ? "Deny" : "Allow"}, {"Action", action}};
  statement["Resource"] = Names{arn, arn + Pick(rng, {"/*", "/a/*", "/b/*", "/five"})};
  if (action == "s3:GetObject" && rng.OneIn(2)) {
    statement["Condition"]["StringEquals"]["s3:ExistingObjectTag/color"] = "red";
  }
  if (bucket.empty()) return statement;
  if (rng.OneIn(3)) {
    statement["Principal"] = "*";
    if (denies) statement["Condition"]["StringEquals"]["aws:PrincipalType"] = "Anonymous";
  } else {
    statement["Principal"]["AWS"] = Pick(rng, kUsers);
  }
  return statement;
}

}  // namespace

std::string Pick(Rng& rng, const Names& names) { return names[rng.Below(names.size())]; }

std::string RandomText(Rng& rng, size_t bytes) {
  std::string text(bytes, ' ');
  uint64_t bits = 0;
  for (char *at = text.data(), *end = at + bytes; at != end; ++at, bits >>= 4) {
    if (bits == 0) bits = rng.Next();
    *at = static_cast<char>('a' + (bits & 15));
  }
  return text;
}

size_t RandomSize(Rng& rng, size_t bytes_max) {
  if (!rng.OneIn(4)) return 1;
  return rng.OneIn(2) ? bytes_max : rng.Between(1, bytes_max);
}

std::string RandomPolicy(Rng& rng, const std::string& bucket) {
  Json policy = {{"Version", "2012-10-17"}};
  for (uint64_t left = rng.Between(1, 3); left > 0; --left) {
    policy["Statement"].push_back(RandomStatement(rng, bucket));
  }
  Json& sid = policy["Statement"][0]["Sid"] = "";
  sid = RandomText(rng, RandomSize(rng, s3::iam::kPolicyBytesMax - policy.dump().size()));
  return policy.dump();
}

Headers RandomAcl(Rng& rng) {
  if (!rng.OneIn(3)) {
    return {{"x-amz-acl", Pick(rng, {"private", "private", "public-read", "authenticated-read"})}};
  }
  Headers grants;
  for (uint64_t left = rng.Between(1, 2); left > 0; --left) {
    grants["x-amz-grant-" + Pick(rng, {"read", "read", "read-acp", "write-acp", "full-control"})] =
        "id=" + Pick(rng, kUsers);
  }
  return grants;
}

std::string RandomCors(Rng& rng, size_t bytes) {
  std::string rule = Element("AllowedMethod", "GET");
  do {
    rule += Element("AllowedOrigin", "https://" + RandomText(rng, 200) + ".invalid");
  } while (rule.size() < bytes);
  return Element("CORSConfiguration", Element("CORSRule", rule));
}

Headers RandomSettings(Rng& rng) {
  std::string tags;
  for (size_t left = RandomSize(rng, s3::kBucketTagsMax); left > 0; --left) {
    tags += Element(
        "Tag", Element("Key", absl::StrCat("tag", left)) + Element("Value", RandomText(rng, 256)));
  }
  std::string rules;
  for (size_t left = RandomSize(rng, 20); left > 0; --left) {
    rules += Element("Rule", Element("ID", RandomText(rng, 255)) +
                                 Element("Filter", Element("Prefix", absl::StrCat(left, "/"))) +
                                 Element("Status", "Enabled") +
                                 Element("Expiration", Element("Days", "30")));
  }
  Headers all = {
      {"cors", RandomCors(rng, RandomSize(rng, 8000))},
      {"lifecycle", Element("LifecycleConfiguration", rules)},
      {"tagging", Element("Tagging", Element("TagSet", tags))},
      {"website", Element("WebsiteConfiguration",
                          Element("IndexDocument", Element("Suffix", RandomText(rng, 8))))}};
  std::erase_if(all, [&rng](const auto&) { return rng.OneIn(2); });
  return all;
}

std::string Element(const std::string& name, const std::string& content) {
  return absl::StrCat("<", name, ">", content, "</", name, ">");
}

}  // namespace ballast::harness
