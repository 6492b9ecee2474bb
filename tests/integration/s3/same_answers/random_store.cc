// SPDX-License-Identifier: Apache-2.0
#include "tests/integration/s3/same_answers/random_store.h"

#include "absl/strings/str_cat.h"
#include "absl/time/clock.h"

namespace ballast::harness {
namespace {

const Names kPolicyNames = {"first", "second", "third"};
const Names kGroupNames = {"staff", "guests"};

std::string VersioningDocument(const std::string& status) {
  return Element("VersioningConfiguration", Element("Status", status));
}

std::string OwnershipDocument(const std::string& setting) {
  return Element("OwnershipControls", Element("Rule", Element("ObjectOwnership", setting)));
}

Reply UploadInParts(const Actor& writer, const std::string& path, const std::string& content,
                    const Headers& headers) {
  Reply begun = writer.Post(path + "?uploads", "", headers);
  if (!begun.ok()) return begun;
  const std::string upload = path + "?uploadId=" + begun.Xml("UploadId");
  const std::string etag = writer.Put(upload + "&partNumber=1", content).Must().Header("etag");
  return writer.Post(upload,
                     Element("CompleteMultipartUpload",
                             Element("Part", Element("PartNumber", "1") + Element("ETag", etag))));
}

}  // namespace

void RandomStore::AddIdentities() {
  for (const std::string& name : kPolicyNames) {
    store_.Admin("PutNamedPolicy", {{"name", name}, {"policy", RandomPolicy(rng_)}});
  }
  for (const std::string& name : kGroupNames) {
    store_.Admin("PutUserGroup", {{"name", name}, {"create", true}, {"disabled", rng_.OneIn(4)}});
    store_.Admin("AttachPolicies", {{"group", name}, {"attach", Names{Pick(rng_, kPolicyNames)}}});
  }
  store_.AddUser("former");
  store_.Admin("RemoveUser", {{"name", "former"}});
  for (const std::string& name : kUsers) AddUser(name);
  callers_["anonymous"] = store_.Anonymous();
  callers_["key with a policy"] = store_.AddKey({{"policy", RandomPolicy(rng_)}});
  callers_["limited key"] = store_.AddKey({{"user", Pick(rng_, {"alice", "bob"})},
                                           {"read_only", rng_.OneIn(2)},
                                           {"buckets", Names{Pick(rng_, kBuckets)}},
                                           {"expires", "30d"}});
  callers_["revoked key"] = store_.AddKey();
}

// Only alice and bob own buckets. Carol has MinIO's rules, and dave may be disabled or replaced.
void RandomStore::AddUser(const std::string& name) {
  const std::string secret = RandomText(rng_, rng_.Between(8, 128));
  store_.Admin("CreateUser", {{"name", name},
                              {"secret", secret},
                              {"display_name", rng_.OneIn(2) ? "" : RandomText(rng_, 256)},
                              {"minio_rules", name == "carol"},
                              {"create_buckets", name == "alice" || rng_.OneIn(2)}});
  callers_[name] = store_.As(name, secret);
  if (rng_.OneIn(3)) {
    store_.Admin("SetUserLimits", {{"name", name}, {"limits", {{"requests_per_second", 900'000}}}});
  }
  if (rng_.OneIn(2)) store_.Admin("SetPolicy", {{"user", name}, {"policy", RandomPolicy(rng_)}});
  if (rng_.OneIn(2)) {
    const std::string policy = rng_.OneIn(4) ? "diagnostics" : Pick(rng_, kPolicyNames);
    store_.Admin("AttachPolicies", {{"user", name}, {"attach", Names{policy}}});
  }
  if (rng_.OneIn(2)) {
    store_.Admin("PutUserGroup", {{"name", Pick(rng_, kGroupNames)}, {"add_members", Names{name}}});
  }
}

void RandomStore::AddBuckets() {
  for (const std::string& bucket : kBuckets) AddBucket(bucket);
}

void RandomStore::AddBucket(const std::string& bucket) {
  const std::string path = "/" + bucket;
  Headers creation;
  if (bucket == kLockedBucket) creation["x-amz-bucket-object-lock-enabled"] = "true";
  if (bucket == "published") creation["x-amz-acl"] = "public-read";
  root_.Put(path, "", creation).Must();
  if (bucket == "team" || rng_.OneIn(4)) {
    store_.Admin("AssignBucket", {{"bucket", bucket}, {"user", Pick(rng_, {"alice", "bob"})}});
  }
  if (rng_.OneIn(3)) {
    root_
        .Put(path + "?ownershipControls",
             OwnershipDocument(Pick(rng_, {"ObjectWriter", "BucketOwnerPreferred"})))
        .Must();
  }
  Json open_to_all;  // until ChangeBucket
  open_to_all["Statement"] = {{"Effect", "Allow"},
                              {"Principal", "*"},
                              {"Action", "s3:PutObject*"},
                              {"Resource", "arn:aws:s3:::" + bucket + "/*"}};
  root_.Put(path + "?policy", open_to_all.dump()).Must();
  for (const std::string& key : kKeys) AddVersion(bucket, key);

  const bool versioned = bucket == kLockedBucket || rng_.OneIn(2);
  if (versioned) root_.Put(path + "?versioning", VersioningDocument("Enabled")).Must();
  if (rng_.OneIn(3)) {
    root_
        .Put(path + "?encryption",
             Element("ServerSideEncryptionConfiguration",
                     Element("Rule", Element("ApplyServerSideEncryptionByDefault",
                                             Element("SSEAlgorithm", "AES256")))))
        .Must();
  }
  for (int i = 0; i < 3; ++i) AddVersion(bucket, Pick(rng_, kKeys));
  if (rng_.OneIn(2)) root_.Delete(path + "/" + Pick(rng_, kKeys)).Must();
}

void RandomStore::AddVersion(const std::string& bucket, const std::string& key) {
  Headers headers = rng_.OneIn(3) ? Headers() : RandomAcl(rng_);
  headers["content-type"] = Pick(rng_, {"text/plain", "image/png"});
  if (rng_.OneIn(2)) headers["x-amz-tagging"] = "color=" + Pick(rng_, {"red", "blue"});
  if (rng_.OneIn(2)) headers["x-amz-meta-note"] = RandomText(rng_, RandomSize(rng_, 2000));
  if (rng_.OneIn(3)) headers["x-amz-server-side-encryption"] = "AES256";
  if (rng_.OneIn(4)) headers["cache-control"] = "no-store";
  if (bucket == kLockedBucket && rng_.OneIn(3)) headers["x-amz-object-lock-legal-hold"] = "ON";
  if (bucket == kLockedBucket && rng_.OneIn(3)) {
    headers["x-amz-object-lock-mode"] = "GOVERNANCE";
    headers["x-amz-object-lock-retain-until-date"] = "2090-01-01T00:00:00Z";
  }
  const std::string path = absl::StrCat("/", bucket, "/", key);
  const std::string content = RandomText(rng_, 15 + RandomSize(rng_, 9000));
  const bool in_parts = rng_.OneIn(6);
  const auto write = [&](const Actor& writer) {
    if (writer.key_id == root_.key_id && content.size() % 2 == 0) {
      headers["x-amz-ballast-modified-ms"] = absl::StrCat(absl::ToUnixMillis(absl::Now()));
      headers["x-amz-version-id"] = UniqueName("an-id-from-another-store");
    }
    return in_parts ? UploadInParts(writer, path, content, headers)
                    : writer.Put(path, content, headers);
  };
  const Reply reply = write(rng_.OneIn(3) ? root_ : callers_.at(Pick(rng_, kUsers)));
  (reply.code == "AccessDenied" ? write(root_) : reply).Must();
}

void RandomStore::ChangeAccess() {
  for (const std::string& bucket : kBuckets) ChangeBucket(bucket);
  store_.Admin("UpdateKey", {{"id", callers_.at("revoked key").key_id}, {"disabled", true}});
  if (rng_.OneIn(2)) {
    store_.Admin("RemoveUser", {{"name", "dave"}});
    AddUser("dave");
  } else if (rng_.OneIn(2)) {
    store_.Admin("UpdateUser", {{"name", "dave"}, {"disabled", true}});
  }
}

void RandomStore::ChangeBucket(const std::string& bucket) {
  const std::string path = "/" + bucket;
  for (std::string& entry : root_.Get(path + "?versions").Must().XmlAll("Version")) {
    Reply version;
    version.body = std::move(entry);
    const std::string target =
        absl::StrCat(path, "/", version.Xml("Key"), "?versionId=", version.Xml("VersionId"));
    if (rng_.OneIn(4)) root_.Put(target + "&acl", "", RandomAcl(rng_)).Must();
    if (rng_.OneIn(6)) root_.Delete(target + "&tagging").Must();
  }
  for (const auto& [subresource, document] : RandomSettings(rng_)) {
    root_.Put(absl::StrCat(path, "?", subresource), document).Must();
  }
  if (rng_.OneIn(3)) store_.Admin("SetQuota", {{"bucket", bucket}, {"quota", "1GiB"}});
  if (rng_.OneIn(3)) {
    store_.Admin("SetBucketLimits",
                 {{"bucket", bucket}, {"limits", {{"bytes_per_second", 1 << 30}}}});
  }
  if (rng_.OneIn(3)) store_.Admin("SetUndoWindow", {{"bucket", bucket}, {"window", "2d"}});
  if (bucket == "published") {
    store_.Admin("SetBucketCompression", {{"bucket", bucket}, {"compression", "off"}});
    store_.Admin("SetBucketClass", {{"bucket", bucket}, {"storage_class", "STANDARD_IA"}});
  }
  root_.Delete(path + "?policy").Must();
  if (!rng_.OneIn(4)) root_.Put(path + "?policy", RandomPolicy(rng_, bucket)).Must();
  if (bucket != "published" && rng_.OneIn(2)) {
    root_.Put(path + "?acl", "", RandomAcl(rng_)).Must();
  } else if (bucket != "published" && rng_.OneIn(3)) {
    root_.Put(path + "?ownershipControls", OwnershipDocument("BucketOwnerEnforced")).Must();
  }
  if (rng_.OneIn(4)) {
    std::string block;
    for (const char* name :
         {"BlockPublicAcls", "IgnorePublicAcls", "BlockPublicPolicy", "RestrictPublicBuckets"}) {
      block += Element(name, Pick(rng_, {"true", "false"}));
    }
    root_.Put(path + "?publicAccessBlock", Element("PublicAccessBlockConfiguration", block)).Must();
  }
}

// The URLs are the store's own, so that nothing else is contacted.
void RandomStore::AddOtherRecords() {
  const std::string locked = absl::StrCat("/", kLockedBucket);
  const Json webhook = store_.Admin(
      "AddWebhook",
      {{"name", kPeerName}, {"url", store_.url() + "/events"}, {"token", RandomText(rng_, 8192)}});
  root_
      .Put(locked + "?notification",
           Element("NotificationConfiguration",
                   Element("QueueConfiguration", Element("Queue", webhook.at("arn")) +
                                                     Element("Event", "s3:ObjectRemoved:*"))))
      .Must();
  root_
      .Put(locked + "?object-lock",
           Element("ObjectLockConfiguration",
                   Element("ObjectLockEnabled", "Enabled") +
                       Element("Rule", Element("DefaultRetention", Element("Mode", "GOVERNANCE") +
                                                                       Element("Days", "1")))))
      .Must();
  store_.Admin("ChangeConfig", {{"set_lines", "site name=" + std::string(5000, 's')}});
  store_.Admin("PutOpenIdProvider", {{"name", kPeerName},
                                     {"config_url", store_.url() + "/discovery"},
                                     {"client_id", RandomText(rng_, 2048)},
                                     {"client_secret", RandomText(rng_, 2048)}});
  store_.Admin("CreateSnapshot", {{"bucket", kLockedBucket}, {"name", "kept"}});
  store_.Admin("AddView", {{"name", kViewBucket}, {"bucket", kLockedBucket}, {"snapshot", "kept"}});
}

void RandomStore::AddLargeBucket(size_t bytes) {
  const std::string path = absl::StrCat("/", kLargeBucket);
  root_.Put(path).Must();
  const std::string policy = RandomPolicy(rng_, kLargeBucket);
  root_.Put(path + "?policy", policy).Must();
  root_.Put(path + "?cors", RandomCors(rng_, bytes - policy.size())).Must();
}

}  // namespace ballast::harness
