// SPDX-License-Identifier: Apache-2.0
#include "tests/integration/s3/store_harness.h"

#include <gtest/gtest.h>
#include <netinet/in.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#include <atomic>
#include <csignal>
#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <stdexcept>

#include "absl/strings/str_cat.h"
#include "admin/objects/services.h"
#include "admin/service.h"
#include "client/master/cache_age.h"
#include "client/public/cancellation.h"
#include "common/base/log.h"
#include "common/base/rng.h"
#include "common/cli/descriptors.h"
#include "programs/ballastd/start/start_settings.h"
#include "programs/ballastd/store.h"
#include "tests/integration/s3/reply_sink.h"

namespace ballast::harness {
namespace {

constexpr int kPortsOfStore = 4;  // S3, controller, master, chunk server

template <typename T>
T OrThrow(absl::StatusOr<T> result) {
  if (!result.ok()) throw std::runtime_error(result.status().ToString());
  return *std::move(result);
}

// A node needs consecutive ports. They are reserved against other tests for the life of the process,
// with the protocol of tests/harness/local_cluster.py.
bool ReservePort(int port) {
  sockaddr_un name{};
  name.sun_family = AF_UNIX;
  const size_t bytes =
      absl::StrCat("ballast-test-port-", port).copy(name.sun_path + 1, sizeof(name.sun_path) - 1);
  const auto name_bytes = static_cast<socklen_t>(offsetof(sockaddr_un, sun_path) + 1 + bytes);
  sockaddr_in address{};
  address.sin_family = AF_INET;
  address.sin_port = htons(static_cast<uint16_t>(port));
  address.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
  const int lock = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0);
  const int probe = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
  const bool reserved = bind(lock, reinterpret_cast<sockaddr*>(&name), name_bytes) == 0 &&
                        bind(probe, reinterpret_cast<sockaddr*>(&address), sizeof(address)) == 0;
  close(probe);
  if (!reserved) close(lock);
  return reserved;
}

int ReservePorts() {
  static Rng rng(static_cast<uint64_t>(getpid()));
  for (int attempt = 0; attempt < 1000; ++attempt) {
    const int first = 20'000 + static_cast<int>(rng.Below(10'000 - kPortsOfStore));
    int reserved = 0;
    while (reserved < kPortsOfStore && ReservePort(first + reserved)) ++reserved;
    if (reserved == kPortsOfStore) return first;
  }
  throw std::runtime_error("no free ports");
}

// In memory if there is room, where a sync costs nothing.
std::string MakeStoreDirectory() {
  std::error_code error;
  const bool fits = std::filesystem::space("/dev/shm", error).available > GiB(4) && !error;
  std::string path = (fits ? "/dev/shm/" : ::testing::TempDir()) + "ballast-store-XXXXXX";
  if (mkdtemp(path.data()) == nullptr) throw std::runtime_error("cannot create " + path);
  return path;
}

class ProcessSetup final : public ::testing::Environment {
 public:
  void SetUp() override {
    std::signal(SIGPIPE, SIG_IGN);
    setenv("no_proxy", "*", 1);
    AllowManyDescriptors();
    SetLogLevel(LogLevel::kWarning);
    ExpireCaches();
  }
  void TearDown() override { shared.reset(); }

  std::unique_ptr<TestStore> shared;
};

auto* const process_setup =
    static_cast<ProcessSetup*>(::testing::AddGlobalTestEnvironment(new ProcessSetup()));

}  // namespace

struct TestStore::State {
  ~State() {
    Stop();
    std::error_code ignored;
    std::filesystem::remove_all(directory, ignored);
  }

  void Stop() {
    if (services != nullptr) services->Stop(absl::ZeroDuration());
    local_admin.reset();
    endpoint.reset();
    store.reset();
    services.reset();
  }

  TestStoreOptions options;
  const int first_port = ReservePorts();
  const std::string directory = MakeStoreDirectory();
  std::unique_ptr<gateway_rpc::Services> services;
  std::unique_ptr<standalone::Store> store;
  std::unique_ptr<s3::Endpoint> endpoint;
  std::unique_ptr<admin::Service> local_admin;
};

TestStore::TestStore(TestStoreOptions options) : state_(std::make_unique<State>()) {
  if (options.disk.empty()) options.disk = TempPath("disk");
  if (options.root_key_id.empty()) options.root_key_id = UniqueName("root");
  state_->options = std::move(options);
  Start();
  client::AccessKey key;
  key.id = Root().key_id;
  key.secret = Root().secret;
  OrThrow(standalone::ProvisionKey(client(), key, /*first=*/true));
}

TestStore::~TestStore() = default;

TestStore& TestStore::Shared() {
  if (process_setup->shared == nullptr) process_setup->shared = std::make_unique<TestStore>();
  return *process_setup->shared;
}

void TestStore::Start() {
  State& state = *state_;
  state.services = std::make_unique<gateway_rpc::Services>();
  standalone::StoreOptions node;
  node.disks = {disk()};
  node.address = rpc_address();
  node.backups.interval = absl::ZeroDuration();
  node.services = state.services->grpc_services();
  state.store = OrThrow(standalone::Store::Start(
      PosixFileSystem(), node, [](const absl::Status& failure) { ADD_FAILURE() << failure; }));

  s3::EndpointOptions options;
  if (state.options.has_master_key) {
    options.encryption_key_file = TempPath("master.key");
    std::ofstream(options.encryption_key_file) << kTestMasterKey;
  }
  options.http.address = "127.0.0.1";
  options.http.port = state.first_port;
  options.http.threads = 2;
  if (state.options.configure != nullptr) state.options.configure(options);
  admin::standby::AskWhetherReplaced(client());
  state.endpoint = OrThrow(s3::Endpoint::Start(options, client()));
  const std::vector<std::string> controllers = state.store->controllers_from_here();
  state.services->Start(client(), controllers, endpoint(), /*http=*/true);
  state.local_admin = std::make_unique<admin::Service>(client(), controllers, router());
}

void TestStore::Stop() { state_->Stop(); }

Actor TestStore::Root() { return As(state_->options.root_key_id, state_->options.root_secret); }

Actor TestStore::AddUser(const std::string& name, const std::string& policy) {
  Admin("CreateUser", {{"name", name}});
  if (!policy.empty()) Admin("SetPolicy", {{"user", name}, {"policy", policy}});
  return AddKey({{"user", name}});
}

Actor TestStore::AddKey(const Json& request) {
  const Json key = Admin("CreateKey", request);
  return As(key.at("id"), (request.contains("secret") ? request : key).at("secret"));
}

Json TestStore::Admin(const std::string& method, const Json& request) {
  admin::Requester requester;
  requester.origin = s3::RequestRecord::Origin::kGrpc;
  requester.grant.role = api::Access::ROLE_LOCAL_USER;
  requester.account = "local user";
  ReplySink sink(/*head_only=*/false);
  ExpireCaches();
  const absl::Status status =
      admin::ServeJsonCall(*state_->local_admin, OrThrow(admin::Method::Named(method)), requester,
                           request.is_null() ? "" : request.dump(), sink.response());
  ExpireCaches();
  if (!status.ok()) throw std::runtime_error(absl::StrCat(method, ": ", status.message()));
  return sink.Finish(absl::StrCat("POST ", admin::kHttpPrefix, method)).json();
}

client::Client& TestStore::client() { return state_->store->client(); }
s3::Endpoint& TestStore::endpoint() { return *state_->endpoint; }
s3::Router& TestStore::router() { return endpoint().router(); }
std::string TestStore::url() const { return absl::StrCat("http://127.0.0.1:", state_->first_port); }
std::string TestStore::disk() const { return state_->options.disk; }

std::string TestStore::rpc_address() const {
  return absl::StrCat("127.0.0.1:", state_->first_port + 1);
}

std::string TestStore::TempPath(const std::string& name) const {
  return absl::StrCat(state_->directory, "/", name);
}

void ExpireCaches() { client::CacheAge::ExpireForTest(); }

std::string UniqueName(const std::string& prefix) {
  static std::atomic<int> next = 1;
  return absl::StrCat(prefix, next++);
}

bool Eventually(const std::function<bool()>& done) {
  const SteadyTime deadline = RealClock().SteadyNow() + absl::Minutes(1);
  for (absl::Duration pause = absl::Milliseconds(5); !done();
       pause = std::min(2 * pause, absl::Milliseconds(100))) {
    if (RealClock().SteadyNow() > deadline) return false;
    client::RealPacer().Wait(pause, nullptr);
  }
  return true;
}

}  // namespace ballast::harness
