// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <functional>
#include <iosfwd>
#include <map>
#include <memory>
#include <nlohmann/json.hpp>
#include <string>
#include <utility>
#include <vector>

// A whole store in the test's process, whose S3 router is called directly:
//
//   TestStore store;
//   const Actor root = store.Root(), alice = store.AddUser("alice");
//   root.Put("/photos").Must();
//   root.Put("/photos/a", "content", {{"x-amz-acl", "public-read"}}).Must();
//   EXPECT_EQ(store.Anonymous().Get("/photos/a").body, "content");
//   EXPECT_EQ(alice.Delete("/photos/a").code, "AccessDenied");
//   EXPECT_EQ(root.Admin("ListUsers").json()["users"].size(), 1);
//
// Every request sees all earlier changes: the harness expires the endpoint's caches. Failures of the
// setup throw, which fails the test.

namespace ballast::client {
class Client;
}  // namespace ballast::client
namespace ballast::s3 {
class Endpoint;
class Router;
struct EndpointOptions;
}  // namespace ballast::s3

namespace ballast::harness {

using Json = nlohmann::json;
using Headers = std::map<std::string, std::string>;

struct Reply {
  int status = 0;
  std::string code;  // "AccessDenied", or from the admin API "PERMISSION_DENIED"; empty if ok()
  Headers headers;   // names in lower case
  std::string body;
  std::string request;  // "GET /bucket/key", for messages

  bool ok() const { return status / 100 == 2 && code.empty(); }
  // Throws unless ok().
  Reply Must() const;
  // Empty if there is none.
  std::string Header(const std::string& name) const;
  // The content of the first XML element of that name, or of all of them, as it was sent.
  std::string Xml(const std::string& element) const;
  std::vector<std::string> XmlAll(const std::string& element) const;
  // The body. Of an admin method that streams, the array of its results. Throws unless ok().
  Json json() const;
};
std::ostream& operator<<(std::ostream& out, const Reply& reply);

class TestStore;

// A caller of a store. Requests are path-style and signed, unless `key_id` is empty. A `target` is
// URL-encoded: "/bucket/key?tagging". Content-MD5 is added to a body without a checksum.
struct Actor {
  TestStore* store = nullptr;
  std::string key_id = "";
  std::string secret = "";
  std::string session_token = "";
  std::string peer = "127.0.0.1:40000";  // what the router is told
  bool over_tls = false;
  bool expires_caches = true;  // before and after each request

  Reply Send(const std::string& method, const std::string& target, const std::string& body = "",
             const Headers& headers = {}) const;
  Reply Get(const std::string& target, const Headers& headers = {}) const;
  Reply Head(const std::string& target, const Headers& headers = {}) const;
  Reply Delete(const std::string& target, const Headers& headers = {}) const;
  Reply Put(const std::string& target, const std::string& body = "",
            const Headers& headers = {}) const;
  Reply Post(const std::string& target, const std::string& body = "",
             const Headers& headers = {}) const;
  // Calls a method of the admin API: Admin("CreateUser", {{"name", "bob"}}).
  Reply Admin(const std::string& method, const Json& request = Json::object()) const;
  // The same credentials at another store.
  Actor At(TestStore& other) const;
};

inline constexpr char kTestMasterKey[] =
    "404142434445464748494a4b4c4d4e4f505152535455565758595a5b5c5d5e5f";

struct TestStoreOptions {
  std::string disk = "";  // empty: a new directory
  // Created unless it exists. An empty id is unique to the store.
  std::string root_key_id = "";
  std::string root_secret = "root-secret-of-the-tests";
  std::function<void(s3::EndpointOptions&)> configure = nullptr;
  bool has_master_key = true;  // a key file with kTestMasterKey, beside the disk
};

// What ballastd runs on one disk, with its background jobs, listening on free loopback ports. A
// process may have several. Requests are thread-safe.
class TestStore {
 public:
  explicit TestStore(TestStoreOptions options = {});
  ~TestStore();
  // One store for all tests that keep to their own buckets and users, which saves its start.
  static TestStore& Shared();

  Actor Root();
  Actor Anonymous() { return {this}; }
  Actor As(std::string key_id, std::string secret) {
    return {this, std::move(key_id), std::move(secret)};
  }
  // Creates a user with a key and, unless it is empty, a policy.
  Actor AddUser(const std::string& name, const std::string& policy = "");
  // Takes a request of Admin.CreateKey.
  Actor AddKey(const Json& request = Json::object());
  // Calls an admin method as the local user, like `ballast`. Throws if it fails.
  Json Admin(const std::string& method, const Json& request = Json::object());

  client::Client& client();
  s3::Endpoint& endpoint();
  s3::Router& router();
  std::string url() const;          // "http://127.0.0.1:PORT"
  std::string rpc_address() const;  // of the controller and the services Admin and Objects
  std::string disk() const;
  // A path that does not exist yet, and is removed with the store.
  std::string TempPath(const std::string& name) const;

  // The addresses and the actors stay valid; client(), endpoint() and router() do not.
  void Stop();
  void Start();

 private:
  struct State;
  const std::unique_ptr<State> state_;
};

// For requests that do not come from an Actor: all stores see the changes made so far.
void ExpireCaches();

// In base64.
std::string ContentMd5(const std::string& body);

// `prefix` and a number that is unique in the process, for names in TestStore::Shared().
std::string UniqueName(const std::string& prefix);

// Polls for the result of a background job; false after a minute.
[[nodiscard]] bool Eventually(const std::function<bool()>& done);

}  // namespace ballast::harness
