// SPDX-License-Identifier: Apache-2.0
#include "tests/integration/s3/handlers/handler_case.h"

#include "common/base/rng.h"

namespace ballast::harness {

Json Statement(const std::string& effect, const Json& action, const std::string& path, Json more) {
  more["Effect"] = effect;
  more["Action"] = action;
  more["Resource"] = "arn:aws:s3:::" + path.substr(1);
  return more;
}

std::string PolicyOf(const std::vector<Json>& statements) {
  return Json{{"Version", "2012-10-17"}, {"Statement", statements}}.dump();
}

Headers Merged(Headers first, const Headers& second) {
  for (const auto& [name, value] : second) first[name] = value;
  return first;
}

Headers CannedAcl(const std::string& name) { return {{"x-amz-acl", name}}; }

std::string ContentOfSize(size_t bytes) {
  Rng rng(bytes);
  std::vector<uint64_t> words(bytes / sizeof(uint64_t) + 1);
  for (uint64_t& word : words) word = rng.Next();
  return {reinterpret_cast<const char*>(words.data()), bytes};
}

Reply Copy(const Actor& actor, const std::string& source, const std::string& target,
           const Headers& headers) {
  return actor.Put(target, "", Merged(headers, {{"x-amz-copy-source", source}}));
}

std::string BeginUpload(const Actor& actor, const std::string& path, const Headers& headers) {
  return path + "?uploadId=" + actor.Post(path + "?uploads", "", headers).Must().Xml("UploadId");
}

Reply CompleteUpload(const Actor& actor, const std::string& upload,
                     const std::map<int, std::string>& etags) {
  std::string body = "<CompleteMultipartUpload>";
  for (const auto& [number, etag] : etags) {
    absl::StrAppend(&body, "<Part><PartNumber>", number, "</PartNumber>",
                    etag.empty() ? "" : "<ETag>" + etag + "</ETag>", "</Part>");
  }
  return actor.Post(upload, body + "</CompleteMultipartUpload>");
}

Reply AssumeRole(const Actor& actor, const std::string& parameters) {
  const std::string form =
      "Action=AssumeRole&Version=2011-06-15&RoleSessionName=ignored"
      "&RoleArn=arn%3Aaws%3Aiam%3A%3A%3Arole%2Fignored";
  return actor.Post("/", form + parameters,
                    {{"content-type", "application/x-www-form-urlencoded"}});
}

Actor SessionOf(const Actor& actor) {
  const Reply issued = AssumeRole(actor).Must();
  return {actor.store, issued.Xml("AccessKeyId"), issued.Xml("SecretAccessKey"),
          issued.Xml("SessionToken")};
}

std::string HandlerCase::NewBucket(const Actor& owner, const Strings& keys,
                                   const Headers& headers) {
  std::string bucket = UniqueName("/bucket");
  owner.Put(bucket, "", headers).Must();
  for (const std::string& key : keys) owner.Put(absl::StrCat(bucket, "/", key), key).Must();
  return bucket;
}

Actor HandlerCase::NewUser(const std::vector<Json>& statements, bool creates_buckets) {
  const std::string name = UniqueName("user");
  store_.Admin("CreateUser", {{"name", name}, {"create_buckets", creates_buckets}});
  if (!statements.empty()) {
    store_.Admin("SetPolicy", {{"user", name}, {"policy", PolicyOf(statements)}});
  }
  return store_.AddKey({{"user", name}, {"id", name}});
}

void HandlerCase::EnableVersioning() const {
  root_
      .Put(bucket_ + "?versioning",
           "<VersioningConfiguration><Status>Enabled</Status></VersioningConfiguration>")
      .Must();
}

std::string HandlerCase::Write(const std::string& key, const std::string& content) const {
  return root_.Put(bucket_ + "/" + key, content).Must().Header("x-amz-version-id");
}

std::string HandlerCase::Read(const std::string& key) const {
  return root_.Get(bucket_ + "/" + key).Must().body;
}

void HandlerCase::Remove(const Strings& keys) const {
  std::string body = "<Delete>";
  for (const std::string& key : keys)
    absl::StrAppend(&body, "<Object><Key>", key, "</Key></Object>");
  EXPECT_EQ(root_.Post(bucket_ + "?delete", body + "</Delete>").Must().Xml("Error"), "");
}

}  // namespace ballast::harness
