// SPDX-License-Identifier: Apache-2.0
// However an encrypted object is written or copied, the result has the same kind of encryption and no disk
// has its plaintext, or the operation is refused with its cause.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <filesystem>
#include <fstream>
#include <sstream>

#include "absl/strings/escaping.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/time/clock.h"
#include "catalog/buckets/buckets.h"
#include "catalog/documents/encryption_setting.h"
#include "catalog/keys/auto_encryption.h"
#include "catalog/keys/key_ring_store.h"
#include "client/client.h"
#include "client/master/metadata_client.h"
#include "client/object/versions.h"
#include "common/base/byte_units.h"
#include "common/types/error.h"
#include "s3/api/options.h"
#include "tests/integration/s3/same_answers/events.h"
#include "tests/sim/seeds.h"

namespace ballast::harness {
namespace {

using ::testing::HasSubstr;

constexpr char kSseMode[] = "x-amz-server-side-encryption";
constexpr char kSseKeyId[] = "x-amz-server-side-encryption-aws-kms-key-id";
constexpr char kSseCustomer[] = "x-amz-server-side-encryption-customer-algorithm";
constexpr char kPlaintextMarker[] = "<this must never reach a disk>";
constexpr char kControlMarker[] = "<this was stored unencrypted>";

// The keys that a store has; each includes those before it.
enum class StoreKeys { kNone, kUnnamed, kMain, kAll };

struct SseKind {
  std::string name;     // also that of its bucket
  Headers write;        // for a bucket without a default
  std::string setting;  // the same as a default; empty: it cannot be one
  StoreKeys needs;
  std::string cause;  // of a refusal

  Headers read() const { return setting.empty() ? write : Headers(); }
};

std::vector<SseKind> SseKinds() {
  const std::string key(32, 'c');
  const std::string prefix = "x-amz-server-side-encryption-customer-";
  const auto kms = [](const std::string& name, StoreKeys needs) {
    return SseKind{"kms-" + name,
                   {{kSseMode, "aws:kms"}, {kSseKeyId, name}},
                   s3::EncryptionSetting{true, name}.Document(),
                   needs,
                   "encryption create-key " + name};
  };
  return {{"sse-s3",
           {{kSseMode, "AES256"}},
           s3::EncryptionSetting().Document(),
           StoreKeys::kUnnamed,
           "--encryption-key-file"},
          kms("main", StoreKeys::kMain),
          kms("other", StoreKeys::kAll),
          {"sse-c",
           {{kSseCustomer, "AES256"},
            {prefix + "key", absl::Base64Escape(key)},
            {prefix + "key-md5", ContentMd5(key)}},
           "",
           StoreKeys::kNone,
           "SSE-C"}};
}

std::unique_ptr<TestStore> StoreWith(StoreKeys keys) {
  auto store = std::make_unique<TestStore>(TestStoreOptions{
      .configure =
          [keys](s3::EndpointOptions& options) {
            if (keys < StoreKeys::kMain) return;
            options.kms_secret_key = "main:" + absl::Base64Escape(std::string(32, 'm'));
          },
      .has_master_key = keys == StoreKeys::kUnnamed});
  if (keys == StoreKeys::kAll) store->Root().Admin("CreateKmsKey", {{"name", "other"}}).Must();
  return store;
}

bool AnyFileHas(const TestStore& store, const std::string& text) {
  for (const auto& file : std::filesystem::recursive_directory_iterator(store.disk())) {
    if (!file.is_regular_file()) continue;
    std::ostringstream bytes;
    bytes << std::ifstream(file.path()).rdbuf();
    if (absl::StrContains(std::move(bytes).str(), text)) return true;
  }
  return false;
}

// A client like the JSON gateway's.
std::unique_ptr<client::Client> DirectClient(const TestStore& store) {
  client::ClientOptions options;
  options.cluster = {store.rpc_address()};
  return client::Client::Connect(options).value();
}

absl::Status PutDirectly(client::Client& client, const std::string& key, const std::string& data) {
  return client.Put(key, *client::MakeStringSource(data), {}).status();
}

Headers With(Headers headers, const Headers& more) {
  headers.insert(more.begin(), more.end());
  return headers;
}

class SameEncryptionTest : public ::testing::TestWithParam<uint64_t> {
 protected:
  struct Written {
    SseKind kind;
    std::string path;
    std::string data;
  };

  // Random bytes around the marker keep compression from hiding it.
  std::string Content(const char* marker, uint64_t bytes) {
    std::string data(bytes, '\0');
    for (char& c : data) c = static_cast<char>(rng_.Below(256));
    return data.insert(bytes / 2, marker);
  }
  std::string Secret() {
    constexpr uint64_t kSizes[] = {0, 900, KiB(5), KiB(64), KiB(200)};
    return Content(kPlaintextMarker, kSizes[rng_.Below(std::size(kSizes))]);
  }

  void Complete(const std::string& upload, const std::vector<std::string>& etags) {
    std::string parts;
    for (size_t i = 0; i < etags.size(); ++i) {
      absl::StrAppend(&parts, "<Part><PartNumber>", i + 1, "</PartNumber><ETag>", etags[i],
                      "</ETag></Part>");
    }
    root_.Post(upload, "<CompleteMultipartUpload>" + parts + "</CompleteMultipartUpload>").Must();
  }

  // Fills one bucket for each kind, in every way.
  void WriteAll() {
    const std::vector<SseKind> kinds = SseKinds();
    root_.Put("/control").Must();
    root_.Put("/control/plain", Content(kControlMarker, KiB(5))).Must();
    for (const SseKind& kind : kinds) {
      root_.Put("/" + kind.name).Must();
      if (rng_.OneIn(2)) {
        root_
            .Put("/" + kind.name + "?versioning",
                 "<VersioningConfiguration><Status>Enabled</Status></VersioningConfiguration>")
            .Must();
      }
      if (!kind.setting.empty()) root_.Put("/" + kind.name + "?encryption", kind.setting).Must();
      Write(kind, "put", [&](const std::string& path, const Headers& mode) {
        std::string data = Secret();
        root_.Put(path, data, mode).Must();
        return data;
      });
    }
    for (const SseKind& kind : kinds) {
      WriteThroughS3(kind, Written(written_[rng_.Below(kinds.size())]));
      WriteWithoutKeys(kind);
    }
  }

  template <typename How>
  void Write(const SseKind& kind, const std::string& way, const How& how) {
    const std::string path = absl::StrCat("/", kind.name, "/", way);
    written_.push_back({kind, path, how(path, rng_.OneIn(2) ? kind.write : kind.read())});
  }

  void WriteThroughS3(const SseKind& kind, const Written& source) {
    Headers from = {{"x-amz-copy-source", source.path}};
    for (const auto& [name, value] : source.kind.read())
      from["x-amz-copy-source-" + name.substr(sizeof("x-amz-") - 1)] = value;
    Write(kind, "copy", [&](const std::string& path, const Headers& mode) {
      root_.Put(path, "", With(from, mode)).Must();
      return source.data;
    });
    Write(kind, "parts", [&](const std::string& path, const Headers& mode) {
      const std::string upload =
          path + "?uploadId=" + root_.Post(path + "?uploads", "", mode).Must().Xml("UploadId");
      const std::string first = Secret();
      Complete(
          upload,
          {root_.Put(upload + "&partNumber=1", first, kind.read()).Must().Header("etag"),
           root_.Put(upload + "&partNumber=2", "", With(from, kind.read())).Must().Xml("ETag")});
      return first + source.data;
    });
    Write(kind, "undeleted", [&](const std::string& path, const Headers& mode) {
      std::string data = Secret();
      root_.Put(path, data, mode).Must();
      root_.Delete(path).Must();
      store_->Admin("Undelete", {{"target", path.substr(1)}, {"exact", true}});
      return data;
    });
  }

  void WriteWithoutKeys(const SseKind& kind) {
    const auto direct = DirectClient(*store_);
    const Written original =
        *absl::c_find_if(written_, [&](const Written& one) { return one.kind.name == kind.name; });
    const std::string key = original.path.substr(1);
    Write(kind, "verbatim", [&](const std::string& path, const Headers&) {
      EXPECT_EQ(direct->Copy(key, path.substr(1), {}).status(), absl::OkStatus());
      return original.data;
    });

    std::string read;
    v1::GetChunksRequest chunks;
    chunks.set_key(key);
    chunks.set_generation(direct->Stat(key).value().generation());
    chunks.set_count(1);
    for (const absl::Status& status :
         {direct->Get(key, *client::MakeStringSink(&read, MiB(1)), {}).status(),
          direct->OpenSource(direct->Stat(key).value()).status(),
          direct->Batch({{client::BatchOperation::Kind::kGet, key, "", {}}}).front().status(),
          direct->metadata().GetObject(key, {}).status(),
          direct->metadata().Ask<v1::GetChunksResponse>(chunks, {}).status()}) {
      EXPECT_EQ(ReasonOf(status), v1::REASON_OBJECT_ENCRYPTED) << status;
    }
    if (kind.setting.empty()) return;

    const std::string target = kind.name + "/direct";
    client::PutOptions undeclared;  // as from a client that tells only at the commit
    undeclared.metadata_at_end = [] { return client::MetadataPairs(); };
    const std::string harmless(KiB(8), 'x');
    for (const absl::Status& status :
         {PutDirectly(*direct, target, Content(kPlaintextMarker, 100)),
          PutDirectly(*direct, target, Content(kPlaintextMarker, KiB(100))),
          direct->Put(target, *client::MakeStringSource(harmless), undeclared).status(),
          direct->Batch({{client::BatchOperation::Kind::kPut, target, kPlaintextMarker, {}}})
              .front()
              .status(),
          direct->uploads().Begin(target, {}).status(),
          direct->Copy("control/plain", target, {}).status()}) {
      EXPECT_EQ(ReasonOf(status), v1::REASON_ENCRYPTION_REQUIRED) << status;
    }
    EXPECT_EQ(root_.Head("/" + target).status, 404);
  }

  // `report` explains each kind that `store` cannot have.
  void ExpectSameOrRefused(TestStore& store, const std::function<bool(const SseKind&)>& can_have,
                           const std::string& report = "") {
    for (const Written& one : written_) {
      SCOPED_TRACE(one.path);
      const Reply read = store.Root().Get(one.path, one.kind.read());
      if (!can_have(one.kind)) {
        EXPECT_EQ(read.status, 404);
        EXPECT_THAT(report, HasSubstr(one.kind.cause));
        continue;
      }
      EXPECT_TRUE(read.body == one.data) << read.status << " " << read.code;
      for (const char* name : {kSseMode, kSseKeyId, kSseCustomer}) {
        EXPECT_EQ(read.Header(name), one.kind.write.contains(name) ? one.kind.write.at(name) : "");
      }
    }
    store.Stop();
    EXPECT_TRUE(AnyFileHas(store, kControlMarker));
    EXPECT_FALSE(AnyFileHas(store, kPlaintextMarker));
    store.Start();
  }
  void ExpectSame(TestStore& store) {
    ExpectSameOrRefused(store, [](const SseKind&) { return true; });
  }

  Rng rng_{GetParam()};
  const StoreKeys keys_ = static_cast<StoreKeys>(GetParam() % 4);  // of the other store
  const std::unique_ptr<TestStore> store_ = StoreWith(StoreKeys::kAll);
  const Actor root_ = store_->Root();
  std::vector<Written> written_;
};

TEST_P(SameEncryptionTest, AfterEveryWayOfWritingAndCopying) {
  WriteAll();
  ExpectSame(*store_);

  const auto imported = StoreWith(keys_);
  std::vector<std::string> buckets = {"control"};
  for (const SseKind& kind : SseKinds()) buckets.push_back(kind.name);
  ExpectSameOrRefused(
      *imported, [&](const SseKind& kind) { return kind.needs <= keys_ && !kind.setting.empty(); },
      ImportObjects(*store_, *imported, buckets));

  const auto copy = StoreWith(keys_);
  const auto can_have = [&](const SseKind& kind) { return kind.needs <= keys_; };
  StartReplication(*store_, *copy, rng_);
  std::string report;
  EXPECT_TRUE(Eventually([&] {
    report = store_->Admin("GetReplication", {{"with_errors", true}}).dump();
    return copy->Root().Head("/control/plain").ok() &&
           absl::c_all_of(written_, [&](const Written& one) {
             return can_have(one.kind) ? copy->Root().Head(one.path, one.kind.read()).ok()
                                       : absl::StrContains(report, one.kind.cause);
           });
  })) << report;
  if (keys_ == StoreKeys::kAll) AwaitReplication(*store_);
  ExpectSameOrRefused(*copy, can_have, report);
  if (keys_ != StoreKeys::kAll) return;

  const auto restored = StoreWith(keys_);
  RestoreFromCopy(*store_, *copy, *restored);
  ExpectSame(*restored);
}

// Four seeds in a row give the other store each set of keys.
const auto kEncryptionSeeds = testing::SimSeeds(1, testing::Scaled(4, 24));
INSTANTIATE_TEST_SUITE_P(Seeds, SameEncryptionTest,
                         ::testing::Range(kEncryptionSeeds.first, kEncryptionSeeds.second + 1));

TEST(EncryptedStoreTest, ALargeSseCObjectIsReplicatedInPartsAndVerified) {
  const Headers key = SseKinds().back().write;
  const auto source = StoreWith(StoreKeys::kNone);
  const auto copy = StoreWith(StoreKeys::kNone);
  const std::string data(MiB(32) + 1, 'x');
  source->Root().Put("/large").Must();
  const std::string etag = source->Root().Put("/large/k", data, key).Must().Header("etag");
  Rng rng(1);
  StartReplication(*source, *copy, rng);
  AwaitReplication(*source);
  const Reply read = copy->Root().Get("/large/k", key);
  EXPECT_TRUE(read.body == data);
  EXPECT_EQ(read.Header("etag"), etag);

  const Actor user = copy->AddUser("alice", R"({"Statement": {"Effect": "Allow", "Resource": "*",
                                 "Action": ["s3:GetObject", "s3:PutObject"]}})");
  const Headers stored = {{"x-amz-ballast-ciphertext", "true"}};
  const Headers entries = {{"x-amz-ballast-ciphertext",
                            copy->Root().Head("/large/k", stored).Header(stored.begin()->first)}};
  EXPECT_EQ(user.Head("/large/k", stored).status, 403);
  EXPECT_EQ(user.Put("/large/new", "x", entries).status, 403);
  EXPECT_EQ(copy->Root().Put("/large/new", "x", stored).status, 400);
  EXPECT_EQ(copy->Root().Put("/large/new", "x", With(entries, key)).status, 400);
}

TEST(EncryptedStoreTest, ANewStoreEncryptsOnlyWithAKeyOffItsDisks) {
  const auto store = StoreWith(StoreKeys::kNone);
  const Actor root = store->Root();
  root.Put("/new").Must();
  for (const Reply& reply : {root.Put("/new/k", "x", SseKinds()[0].write),
                             root.Post("/new/k?uploads", "", SseKinds()[0].write),
                             root.Put("/new?encryption", SseKinds()[0].setting)}) {
    EXPECT_EQ(reply.status, 501);
    EXPECT_THAT(reply.body, HasSubstr("ballastd --encryption-key-file"));
  }
  EXPECT_FALSE(root.Admin("RotateEncryption").ok());
  EXPECT_FALSE(root.Admin("RotateEncryption", {{"to_sealing_key", true}}).ok());
  EXPECT_EQ(s3::KeyRingStore(store->client(), "").Describe().value(), std::nullopt);
}

TEST(EncryptedStoreTest, AKeyOnTheDisksKeepsServingAndFailsTheCheckAlsoAfterTheRingHasMoved) {
  TestStore store;
  const Actor root = store.Root();
  const auto severity = [&] {
    const Json status = store.Admin("GetStatus");
    for (const Json& one : status.at("findings")) {
      if (one.at("code") == "CODE_MASTER_KEY_ON_DISKS")
        return one.at("severity").get<std::string>();
    }
    return std::string();
  };
  UseSealingKeyAsMasterKey(store);
  root.Put("/old").Must();
  root.Put("/old/k", "secret", SseKinds()[0].write).Must();
  EXPECT_TRUE(Eventually([&] { return severity() == "SEVERITY_DEGRADED"; }));
  root.Admin("RotateEncryption", {{"to_sealing_key", true}}).Must();
  root.Admin("RotateEncryption").Must();
  EXPECT_EQ(severity(), "SEVERITY_DEGRADED");

  const Json file = {{"content", kTestMasterKey}};
  root.Admin("RotateEncryption", {{"key_file", file}}).Must();
  EXPECT_EQ(severity(), "SEVERITY_DEGRADED")
      << "the disks still have the ring under the sealing key";
  EXPECT_FALSE(root.Admin("RotateEncryption", {{"key_file", file}, {"to_sealing_key", true}}).ok());
  root.Admin("RotateEncryption").Must();
  EXPECT_EQ(root.Get("/old/k").body, "secret");
}

// An endpoint of 1.1 changes a default only in the bucket's record.
TEST(EncryptedStoreTest, TheMastersCatchUpWithDefaultsThatAnEarlierReleaseChanged) {
  TestStore store;
  const Actor root = store.Root();
  const auto set_rule = [&](const std::string& name, bool encrypted) {
    s3::Buckets buckets(store.client());
    const auto touch = [&] { return buckets.Change(name, [](s3::Bucket&) {}); };
    ASSERT_EQ(touch(), absl::OkStatus());
    v1::SetBucketRulesRequest request;
    request.set_bucket(name);
    request.set_revision(buckets.FindCurrent(name).value().generation);
    request.mutable_rules()->set_encrypted(encrypted);
    ASSERT_EQ(client::Versions(store.client()).SetRules(request), absl::OkStatus());
    ASSERT_EQ(touch(), absl::OkStatus());
  };
  root.Put("/gained").Must();
  root.Put("/gained?encryption", SseKinds()[0].setting).Must();
  set_rule("gained", false);
  ASSERT_TRUE(s3::AdvancePlaintextScan(store.client(), absl::Now(), 1, nullptr).ok());
  EXPECT_EQ(ReasonOf(PutDirectly(store.client(), "gained/k", "x")), v1::REASON_ENCRYPTION_REQUIRED);
  root.Delete("/gained?encryption").Must();
  EXPECT_EQ(PutDirectly(store.client(), "gained/k", "x"), absl::OkStatus());

  root.Put("/lost").Must();
  set_rule("lost", true);
  EXPECT_EQ(root.Put("/lost/k", "x").status, 503);
  EXPECT_EQ(root.Put("/lost/k", "x").status, 200);
}

}  // namespace
}  // namespace ballast::harness
