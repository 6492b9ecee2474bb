// SPDX-License-Identifier: Apache-2.0
// Sends every operation the bodies that take the most memory, and asks each for its largest
// response. What the process allocates meanwhile must not exceed what admission has charged.
#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <malloc.h>

#include <algorithm>
#include <atomic>
#include <cstdlib>
#include <set>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "admin/contract.h"
#include "catalog/protocol/xml.h"
#include "s3/admission/admission.h"
#include "s3/operations.h"
#include "s3/router.h"
#include "tests/integration/s3/store_harness.h"
#include "tests/support/scaled.h"

namespace {

std::atomic<int64_t> allocated_bytes = 0;
std::atomic<int64_t> allocated_bytes_peak = 0;

void* Allocate(size_t bytes) {
  void* const block = std::malloc(bytes);
  const int64_t now = allocated_bytes += static_cast<int64_t>(malloc_usable_size(block));
  for (int64_t peak = allocated_bytes_peak;
       now > peak && !allocated_bytes_peak.compare_exchange_weak(peak, now);) {
  }
  return block;
}

void Free(void* block) {
  allocated_bytes -= static_cast<int64_t>(malloc_usable_size(block));
  std::free(block);
}

}  // namespace

void* operator new(size_t bytes) { return Allocate(bytes); }
void* operator new(size_t bytes, const std::nothrow_t&) noexcept { return Allocate(bytes); }
void operator delete(void* block) noexcept { Free(block); }
void operator delete(void* block, size_t) noexcept { Free(block); }

namespace ballast::harness {
namespace {

using s3::Operation;

// For the store's background work, and the state of a request that its place in the queue covers.
constexpr int64_t kUnchargedBytesMax = KiB(256);

std::string Repeat(absl::string_view text, size_t count) {
  std::string all;
  for (size_t i = 0; i < count; ++i) all.append(text.data(), text.size());
  return all;
}

// What `run` allocates at most and frees again. What stays belongs to caches and logs.
int64_t TransientBytesOf(absl::FunctionRef<void()> run) {
  const int64_t before = allocated_bytes_peak = allocated_bytes.load();
  run();
  return allocated_bytes_peak - std::max(before, allocated_bytes.load());
}

// A client that keeps only the start of its response, and notes the charge whenever it is waited for.
class Probe final : public s3::BufferedReader, public s3::ResponseSink {
 public:
  Probe(s3::Admission& admission, absl::string_view body) : admission_(admission), rest_(body) {}

  absl::StatusOr<size_t> Read(absl::Span<char> into) override {
    NoteCharge();
    const size_t bytes = rest_.copy(into.data(), into.size());
    Skip(bytes);
    return bytes;
  }
  absl::StatusOr<absl::string_view> Peek() override { return rest_; }
  void Skip(size_t bytes) override { rest_.remove_prefix(bytes); }
  absl::Status Write(absl::Span<const absl::string_view> pieces) override {
    NoteCharge();
    for (const absl::string_view piece : pieces)
      absl::StrAppend(&start, piece.substr(0, 1000 - start.size()));
    return absl::OkStatus();
  }
  bool KeepsAlive() override { return true; }

  std::string start;
  uint64_t charged_bytes = 0;

 private:
  void NoteCharge() { charged_bytes = std::max(charged_bytes, admission_.counts().memory_bytes); }

  s3::Admission& admission_;
  absl::string_view rest_;
};

class RequestMemoryTest : public ::testing::Test {
 protected:
  static void SetUpTestSuite() { pugi::set_memory_management_functions(Allocate, Free); }
  RequestMemoryTest() {
    root_.Put(bucket_, "", {{"x-amz-bucket-object-lock-enabled", "true"}}).Must();
  }

  std::string TargetOf(const Operation& operation) const {
    std::string target = operation.resource == s3::Resource::kService ? "/" : bucket_;
    if (operation.resource == s3::Resource::kObject) target += "/key";
    absl::StrAppend(&target, "?", operation.subresource);
    if (operation.subresource == "uploadId") absl::StrAppend(&target, "=", upload_id_);
    if (operation.variant == Operation::Variant::kListV2) target += "list-type=2";
    return target;
  }

  void BeginUpload() {
    root_.Put(bucket_ + "/key").Must();
    upload_id_ = root_.Post(bucket_ + "/key?uploads").Must().Xml("UploadId");
  }

  // Returns the start of the response. Background work can only add to what is counted, so the
  // least of a few attempts counts.
  std::string ExpectCharged(absl::string_view method, const std::string& target,
                            const std::string& body, bool lists = false) {
    const std::string md5 = ContentMd5(body);
    const s3::HeaderField headers[] = {{"host", "localhost"}, {"content-md5", md5}};
    for (int attempts_left = 10;; --attempts_left) {
      Probe probe(store_.router().admission(), body);
      s3::Response response(probe, {});
      const int64_t bytes = TransientBytesOf([&] {
        store_.router().HandleAs(root_.key_id,
                                 {.method = method,
                                  .target = target,
                                  .headers = headers,
                                  .peer = "127.0.0.1:1",
                                  .content_length = body.size(),
                                  .body = &probe},
                                 response);
      });
      uint64_t charged = probe.charged_bytes;
      if (lists) {  // it has given up all but its text when it is sent
        EXPECT_GE(charged, response.sent_body_bytes()) << target;
        const bool is_long = response.sent_body_bytes() > s3::kListingBytesUsual;
        charged = s3::ListingWork((is_long ? 8 : 1) * s3::kListingBytesUsual).document_memory_bytes;
      }
      const int64_t bytes_max = static_cast<int64_t>(charged) + kUnchargedBytesMax;
      if (bytes > bytes_max && attempts_left > 0) continue;
      EXPECT_LE(bytes, bytes_max) << method << " " << target << " with " << body.size()
                                  << " bytes: " << body.substr(0, 80);
      return probe.start;
    }
  }

  TestStore& store_ = TestStore::Shared();
  const Actor root_ = store_.Root();
  const std::string bucket_ = UniqueName("/memory");
  std::string upload_id_;
};

// The content of an element. Each shape is within every limit if `bytes` is.
std::vector<std::string> WorstShapes(size_t bytes) {
  const size_t nodes = s3::kXmlNodesMax - 10;
  const size_t pieces = std::min(bytes / 8, nodes);
  const auto padded = [bytes](std::string content) {
    content.resize(std::max(content.size(), bytes), ' ');
    return content;
  };
  return {
      Repeat("<a/>", bytes / 4),
      padded(Repeat("<a/> ", std::min(bytes / 5, nodes / 2))),
      padded("<a" + Repeat(" b=''", std::min(bytes / 5, nodes)) + "/>"),
      padded(Repeat("<a><![CDATA[x]]></a>", std::min(bytes / 20, nodes / 3))),
      padded("<a>" + Repeat(std::string(bytes / pieces - 7, '>') + "<!---->", pieces - 2) + "</a>"),
      padded("<a>&amp;" + std::string(bytes - 20, '>') + "</a>")};
}

TEST_F(RequestMemoryTest, EveryOperationIsChargedForTheWorstBodies) {
  BeginUpload();
  for (const Operation& operation : s3::Operations()) {
    if (operation.body != Operation::Body::kDocument) continue;
    const std::string target = TargetOf(operation);
    // "invalid ROOT document: ..."; a policy is JSON.
    const Reply refusal = root_.Send(std::string(operation.method), target, "<x/>");
    const std::vector<std::string> words = absl::StrSplit(refusal.Xml("Message"), ' ');
    ASSERT_TRUE(refusal.code == "MalformedXML" || operation.name == "PutBucketPolicy") << refusal;
    const size_t bytes_max = operation.method == "POST" ? s3::kXmlListBytesMax : s3::kXmlBytesMax;
    // The others share their parser with these.
    const bool at_limit = operation.method == "POST" || operation.subresource == "lifecycle";
    const size_t longest = at_limit ? bytes_max : testing::Scaled(KiB(32), bytes_max);
    for (const size_t bytes : {s3::kSmallBodyBytesMax - 100, longest - 100}) {
      if (refusal.code != "MalformedXML") {
        ExpectCharged(operation.method, target, "[" + Repeat("{},", bytes / 3) + "0]");
        continue;
      }
      for (const std::string& content : WorstShapes(bytes)) {
        ExpectCharged(operation.method, target,
                      absl::StrCat("<", words[1], ">", content, "</", words[1], ">"));
      }
    }
    EXPECT_THAT(ExpectCharged(operation.method, target, std::string(bytes_max + 1, ' ')),
                ::testing::HasSubstr("EntityTooLarge"));
  }
}

TEST_F(RequestMemoryTest, TheLargestValidRequestsWorkAndAreCharged) {
  BeginUpload();
  for (const auto& [character, count] : {std::pair("&amp;", 1020), {"&quot;", 1020}, {"k", 1}}) {
    std::string body = "<Delete>";
    for (int i = 0; i < 1000; ++i)
      absl::StrAppend(&body, "<Object><Key>", i, Repeat(character, count), "</Key></Object>");
    EXPECT_THAT(ExpectCharged("POST", bucket_ + "?delete", body + "</Delete>"),
                ::testing::HasSubstr("<Deleted><Key>0"));
  }
  std::string parts = "<CompleteMultipartUpload>";
  for (int i = 1; i <= 10'000; ++i) {
    absl::StrAppend(&parts, "\n  <Part>\n    <PartNumber>", i, "</PartNumber>\n    <ETag>&quot;",
                    Repeat("0", 32), "&quot;</ETag>\n    <ChecksumSHA512>", Repeat("A", 86),
                    "==</ChecksumSHA512>\n  </Part>");
  }
  EXPECT_THAT(ExpectCharged("POST", absl::StrCat(bucket_, "/key?uploadId=", upload_id_),
                            parts + "</CompleteMultipartUpload>"),
              ::testing::HasSubstr("part 1 was not uploaded"));
  std::string rules = "<LifecycleConfiguration>";
  for (int i = 0; i < 1000; ++i) {
    absl::StrAppend(&rules, "<Rule><ID>", i, "</ID><Status>Enabled</Status><Filter><Prefix>", i,
                    Repeat("p", 800),
                    "</Prefix></Filter><Expiration><Days>9</Days></Expiration></Rule>");
  }
  EXPECT_THAT(ExpectCharged("PUT", bucket_ + "?lifecycle", rules + "</LifecycleConfiguration>"),
              ::testing::StartsWith("HTTP/1.1 200"));
  root_.Delete(bucket_ + "?lifecycle").Must();
}

TEST_F(RequestMemoryTest, EveryReadIsChargedForItsLargestResponse) {
  BeginUpload();
  Headers many;
  for (int i = 0; i < 350; ++i) many[absl::StrCat("x-amz-meta-", i)] = "&";
  constexpr int kEntries = 220;
  for (int i = 0; i < kEntries; ++i) {
    const std::string target = absl::StrCat(bucket_, "/", i, Repeat("%26", 1000));
    root_.Put(target, "", many).Must();
    root_.Post(target + "?uploads", "", many).Must();
  }
  for (const Operation& operation : s3::Operations()) {
    if (operation.method != "GET" || !operation.handler || operation.subresource == "events")
      continue;
    const bool lists = absl::StartsWith(operation.name, "List") && operation.name != "ListParts";
    ExpectCharged("GET", TargetOf(operation), "", lists);
    if (lists) ExpectCharged("GET", TargetOf(operation) + "&metadata=true", "", lists);
  }
  // Each of these takes several pages of the master, and is begun again with more memory.
  for (const char* query : {"?list-type=2", "?versions", "?uploads"}) {
    const Reply reply = root_.Get(bucket_ + query).Must();
    const std::vector<std::string> keys = reply.XmlAll("Key");
    EXPECT_EQ(keys.size(), kEntries + 1) << query;
    EXPECT_EQ(std::set(keys.begin(), keys.end()).size(), keys.size()) << query;
    EXPECT_EQ(reply.Xml("IsTruncated"), "false") << query;
  }
}

TEST_F(RequestMemoryTest, EveryListInAnAdminRequestIsChargedAtItsLongest) {
  const google::protobuf::ServiceDescriptor& service = admin::Method::Service();
  for (int i = 0; i < service.method_count(); ++i) {
    const google::protobuf::Descriptor& type = *service.method(i)->input_type();
    for (int n = 0; n < type.field_count(); ++n) {
      if (!type.field(n)->is_repeated() || type.field(n)->message_type() == nullptr) continue;
      for (const size_t count :
           {size_t{5000}, admin::kRequestValuesMax / 2 - 10, size_t{340'000}}) {
        // The unknown field comes last, so that nothing is changed.
        const std::string body = absl::StrCat("{\"", type.field(n)->name(), "\":[",
                                              Repeat("{},", count), R"({"unknown":0}]})");
        const std::string target = absl::StrCat(admin::kHttpPrefix, service.method(i)->name());
        const int64_t bytes_max =
            static_cast<int64_t>(s3::JsonWork(body.size()).document_memory_bytes) +
            kUnchargedBytesMax;
        int64_t bytes = INT64_MAX;
        for (int attempt = 0; attempt < 4 && bytes > bytes_max; ++attempt)
          bytes = TransientBytesOf([&] { EXPECT_EQ(root_.Post(target, body).status, 400); });
        EXPECT_LE(bytes, bytes_max) << target << " " << type.field(n)->name() << " " << count;
      }
    }
  }
}

}  // namespace
}  // namespace ballast::harness
