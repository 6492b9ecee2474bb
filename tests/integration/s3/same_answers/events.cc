// SPDX-License-Identifier: Apache-2.0
#include "tests/integration/s3/same_answers/events.h"

#include <filesystem>
#include <fstream>
#include <stdexcept>

#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/time/clock.h"
#include "admin/message_json.h"
#include "catalog/keys/key_ring_store.h"
#include "catalog/records/sealing_keys.h"
#include "importer/backup/restore.h"
#include "importer/restore/job.h"
#include "importer/s3/store_import.h"
#include "tests/integration/s3/same_answers/random_store.h"
#include "tests/integration/s3/same_answers/raw_records.h"
#include "tests/support/hex_example.h"

namespace ballast::harness {
namespace {

void Require(bool holds, const std::string& problem) {
  if (!holds) throw std::runtime_error(problem);
}

void RequireSuccess(const absl::Status& status) { Require(status.ok(), status.ToString()); }

std::string RecommendedReplicationPolicy() {
  return testing::MarkedBlock("docs/recover/replication.md", "json", "standby-policy");
}

s3::importer::StoreOptions ImportOptionsOf(TestStore& store, bool is_source) {
  s3::importer::StoreOptions options;
  options.name = is_source ? "source" : "destination";
  options.url = store.url();
  options.key_id = store.Root().key_id;
  options.secret = store.Root().secret;
  options.is_source = is_source;
  return options;
}

void DeleteVersions(const Actor& root, const std::string& path) {
  const Reply listing = root.Get(path + "?versions").Must();
  for (const char* element : {"Version", "DeleteMarker"}) {
    for (std::string& text : listing.XmlAll(element)) {
      Reply entry;
      entry.body = std::move(text);
      root.Delete(absl::StrCat(path, "/", entry.Xml("Key"), "?versionId=", entry.Xml("VersionId")))
          .Must();
    }
  }
}

void DeleteAndUndeleteIn(TestStore& store, const std::string& bucket, bool with_bucket) {
  const Actor root = store.Root();
  const std::string path = "/" + bucket;
  // Undelete refuses public objects under this setting.
  const Reply block = root.Get(path + "?publicAccessBlock");
  const bool lifts_block = block.Xml("BlockPublicAcls") == "true";
  if (lifts_block) root.Delete(path + "?publicAccessBlock").Must();

  const bool versioned = root.Get(path + "?versioning").Xml("Status") == "Enabled";
  const std::vector<std::string> keys = root.Get(path).Must().XmlAll("Key");
  const int64_t since_unix_ms = absl::ToUnixMillis(absl::Now());
  if (with_bucket) {
    store.Admin("RemoveReplication", {{"bucket", bucket}});
    DeleteVersions(root, path);
    root.Delete(path).Must();
  } else {
    for (const std::string& key : keys) root.Delete(absl::StrCat(path, "/", key)).Must();
  }
  if (with_bucket || !keys.empty()) {
    const Json events = store.Admin(
        "Undelete",
        {{"target", bucket}, {"since_unix_ms", since_unix_ms}, {"all_versions", versioned}});
    Require(events.back().at("result").at("failed") == 0, events.dump());
  }
  if (lifts_block) root.Put(path + "?publicAccessBlock", block.body).Must();
}

}  // namespace

void StartReplication(TestStore& source, TestStore& copy, Rng& rng) {
  const Actor key =
      rng.OneIn(2) ? copy.Root() : copy.AddKey({{"policy", RecommendedReplicationPolicy()}});
  const Json settings = {{"url", copy.url()},
                         {"access_key_id", key.key_id},
                         {"secret_access_key", key.secret},
                         {"allow_plaintext", true}};
  source.Admin("AddDestination", {{"name", kPeerName}, {"settings", settings}});
  source.Admin("AddReplication", {{"all", true}, {"destination", kPeerName}});
}

void AwaitReplication(TestStore& source) {
  Json request = {{"wait_ms", 5000}};
  const bool arrived = Eventually([&] {
    const Json response = source.Admin("WaitForReplication", request);
    request["unix_ms"] = response.at("unix_ms");
    return response.at("complete").get<bool>();
  });
  if (!arrived) Require(false, source.Admin("GetReplication", {{"with_errors", true}}).dump());
}

void RunSwitch(const std::string& method, TestStore& source, TestStore& copy) {
  const Json options = {{"access_key_id", copy.Root().key_id},
                        {"secret_access_key", copy.Root().secret},
                        {"url", source.url()}};
  const Json progress = source.Admin(method, {{"options", options}});
  Require(progress.back().at("result") == "done", progress.dump());
}

void RevokeAccess(TestStore& store, Rng& rng) {
  const Actor root = store.Root();
  store.Admin("UpdateUser", {{"name", "bob"}, {"disabled", true}});
  root.Delete("/" + Pick(rng, kBuckets) + "?policy").Must();
  for (const std::string& bucket : kBuckets) {
    const std::string path = "/" + bucket + "/";
    const Names keys = root.Get(path).Must().XmlAll("Key");
    if (keys.size() < 2 || bucket == kLockedBucket) continue;
    root.Delete(path + keys[1] + "?tagging").Must();
    const Reply acl = root.Put(path + keys[1] + "?acl", "", {{"x-amz-acl", "private"}});
    if (acl.code != "AccessControlListNotSupported") acl.Must();
    root.Delete(path + keys[0]).Must();
  }
}

void RestoreFromCopy(TestStore& source, TestStore& copy, TestStore& empty) {
  s3::Destination destination;
  destination.url = copy.url();
  destination.key_id = copy.Root().key_id;
  destination.secret = copy.Root().secret;
  client::Cancellation cancel;
  s3::importer::RemoteStore from(ImportOptionsOf(copy, /*is_source=*/false), /*retries=*/3, cancel);
  s3::importer::RemoteStore to(ImportOptionsOf(empty, /*is_source=*/false), /*retries=*/3, cancel);
  const recovery::CopySource described =
      recovery::OpenCopySource(from, client::SealingKeys(source.client()).Fetch().value().current,
                               "")
          .value();
  const recovery::RestoreOptions options{.parallel = 4};
  const recovery::RestoreJob job{options, destination, described, empty.client(), to, cancel};
  recovery::NewStore store(job);
  recovery::Tally tally;
  RequireSuccess(store.Check().status());
  recovery::StorePlan plan =
      recovery::PlanStore(described.description, /*with_deleted=*/false, tally).value();
  RequireSuccess(store.Begin());
  for (recovery::BucketPlan& bucket : plan.buckets) {
    RequireSuccess(recovery::WalkBucket(job, recovery::Walk::kSurvey, bucket, tally));
    RequireSuccess(store.Fill(bucket, tally));
  }
  RequireSuccess(store.Finish(plan, tally));
  Require(tally.gaps.Lines().empty(), Json(tally.gaps.Lines()).dump());
  ExpireCaches();
}

std::string Import(TestStore& source, TestStore& destination, bool is_last) {
  namespace importer = s3::importer;
  const importer::ImportOptions options{
      .parallel = 4, .prune = is_last, .refresh_tags = is_last, .object_acls = true};
  const client::Cancellation cancel;
  const importer::StoreOptions source_options = ImportOptionsOf(source, /*is_source=*/true);
  importer::RemoteStore from(source_options, options.retries, cancel);
  importer::RemoteStore to(ImportOptionsOf(destination, /*is_source=*/false), options.retries,
                           cancel);
  const auto call = [&destination](const admin::Message& request, admin::Message& response) {
    const Reply reply =
        destination.Root().Post(absl::StrCat(admin::kHttpPrefix, admin::Method::Of(request).name()),
                                admin::JsonText(admin::ToJson(request)));
    response.Clear();
    if (reply.ok()) return admin::FromJson(reply.json(), admin::UnknownFields::kReject, response);
    api::Error error;
    const absl::Status parsed =
        admin::FromJson(Json::parse(reply.body)["error"], admin::UnknownFields::kReject, error);
    return parsed.ok() ? admin::FromError(error) : parsed;
  };
  importer::Report report(/*dry_run=*/false);
  importer::StoreJob job{options, from, to, report, cancel, call};
  job.origin = source.url();
  importer::Selection selection;
  for (const std::string& bucket : kBuckets) selection[bucket] = {""};
  if (source.Root().Head(absl::StrCat("/", kLargeBucket)).ok()) selection[kLargeBucket] = {""};
  importer::ImportSourceIdentities(job, source_options);
  const absl::Status status = importer::ImportBuckets(job, selection);
  Require(status.ok() && report.complete(), report.Text());
  ExpireCaches();
  return report.Text();
}

std::string ImportObjects(TestStore& source, TestStore& destination,
                          const std::vector<std::string>& buckets) {
  namespace importer = s3::importer;
  const importer::ImportOptions options{.parallel = 4};
  const client::Cancellation cancel;
  importer::RemoteStore from(ImportOptionsOf(source, /*is_source=*/true), options.retries, cancel);
  importer::RemoteStore to(ImportOptionsOf(destination, /*is_source=*/false), options.retries,
                           cancel);
  importer::Report report(/*dry_run=*/false);
  importer::Selection selection;
  for (const std::string& bucket : buckets) selection[bucket] = {""};
  RequireSuccess(importer::ImportBuckets({options, from, to, report, cancel, nullptr}, selection));
  return absl::StrJoin(report.FailureLines(), "\n");
}

void BackUpAndRestore(TestStore& store) {
  const std::string path = store.TempPath(UniqueName("backup"));
  std::ofstream out(path, std::ios::binary);
  for (const Json& piece : store.Admin("Backup")) {
    std::string data;
    Require(absl::Base64Unescape(piece.value("data", ""), &data), "a piece is not base64");
    out.seekp(piece.at("offset_bytes").get<std::streamoff>()) << data;
  }
  out.close();

  RewriteRecords(store);
  for (const std::string& bucket : kBuckets) store.Root().Delete("/" + bucket + "?policy").Must();
  for (const std::string& user : kUsers) {
    store.Admin("AttachPolicies", {{"user", user}, {"attach", Names{"readwrite"}}});
  }
  store.Admin("ReclaimSpace");

  store.Stop();
  const auto file = PosixFileSystem().Open(path, OpenMode::kRead);
  Require(file.ok(), file.status().ToString());
  const auto report = backup::Restore(PosixFileSystem(), **file,
                                      {.disks = {store.disk()}, .force = true, .now = absl::Now()});
  Require(report.ok(), report.status().ToString());
  store.Start();
  Require(report->missing_objects.empty(), "lost: " + Json(report->missing_objects).dump());
}

void UseSealingKeyAsMasterKey(TestStore& store) {
  s3::KeyRingStore ring(store.client(), store.TempPath("master.key"));
  RequireSuccess(ring.Rotate(/*to_sealing_key=*/true).status());
}

void RotateKeys(TestStore& store) {
  UseSealingKeyAsMasterKey(store);  // so that the ring depends on the key that is replaced
  store.Admin("RotateEncryption");
  Json state = store.Admin("RotateKeys");
  const bool finished = Eventually([&] {
    state = store.Admin("GetKeyRotation");
    if (state.at("waiting").empty()) {
      state = store.Admin("RotateKeys", {{"from_phase", state.at("phase")}});
    }
    return state.at("finished_unix_ms") != 0;
  });
  Require(finished && state.at("sealing_key_id") != state.at("previous_sealing_key_id"),
          state.dump());
  // Nothing may need the old key any more.
  store.Stop();
  const std::string old_id = state.at("previous_sealing_key_id");
  Require(std::filesystem::remove(store.disk() + "/security/sealing-" + old_id + ".key"), old_id);
  store.Start();
}

void DeleteAndUndelete(TestStore& store, bool with_buckets) {
  for (const std::string& bucket : kBuckets) {
    if (bucket != kLockedBucket) DeleteAndUndeleteIn(store, bucket, with_buckets);
  }
  if (with_buckets) DeleteAndUndeleteIn(store, kLargeBucket, with_buckets);
}

}  // namespace ballast::harness
