// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "absl/base/thread_annotations.h"
#include "absl/container/flat_hash_set.h"
#include "absl/status/statusor.h"
#include "absl/synchronization/mutex.h"
#include "absl/time/time.h"
#include "catalog/protocol/request.h"
#include "catalog/protocol/response.h"
#include "common/base/byte_units.h"
#include "common/base/ip_network.h"
#include "common/base/steady_time.h"
#include "common/env/steady_condition.h"
#include "s3/http/drain.h"

namespace ballast::s3 {

class OwnCertificate;

// PEM files. They are read again when they change; a pair that does not fit is logged, and the old
// one stays in use.
struct TlsFiles {
  std::string certificate;  // the server's, then those between it and the root
  std::string key;
  // If set, instead of the files.
  std::shared_ptr<OwnCertificate> own = nullptr;
  std::set<std::string> own_names = {};
};

struct ServerOptions {
  std::string address = "0.0.0.0";
  int port = 0;  // 0: any that is free
  std::optional<TlsFiles> tls = std::nullopt;
  int threads = 8;                                      // to begin with
  int threads_max = 4096;                               // handlers at a time; see ThreadsMaxOf
  size_t connections_max = 10'000;                      // more are closed at once
  size_t head_bytes_max = KiB(32);                      // more are answered with 431
  size_t drained_bytes_max = KiB(64);                   // of a body that the handler did not read
  absl::Duration idle_timeout = absl::Minutes(2);       // between two requests
  absl::Duration head_timeout = absl::Seconds(20);      // from the first byte of a head to its last
  absl::Duration progress_timeout = absl::Seconds(20);  // within a body, in both directions
  // Instead of progress_timeout while a response is sent.
  std::optional<absl::Duration> send_timeout = std::nullopt;
  std::vector<IpNetwork> trusted_proxies = {};  // see forwarded.h
};

// `options.threads_max`, or fewer with little memory.
int ThreadsMaxOf(const ServerOptions& options);

// HTTP/1.1 for handlers that block. A connection costs a thread only while its request is handled.
// Between requests it may be closed for lack of memory (connection_memory.h).
//
// A request whose head is complete and sound is given to the handler, on a thread of its own; any others
// are answered here (400, 431, 501). When the last free thread takes a request, another one is
// made; they stay. The handler may take as long as it wants; only
// waiting for the client has limits. If it returns without an answer, the client gets a 500.
class Server {
 public:
  // Thread-safe.
  using Handler = std::function<void(const Request&, Response&)>;

  // Listens and answers when it returns. Fails if the address is taken or the certificate unfit.
  static absl::StatusOr<std::unique_ptr<Server>> Start(const ServerOptions& options,
                                                       Handler handler);
  // Stop(ZeroDuration()).
  ~Server();

  int port() const;
  // Of the certificate that new connections get; none without TLS.
  std::optional<absl::Time> CertificateExpiry() const;

  // While it drains, each response closes its connection. Idle connections stay open to its end,
  // because closing one can cross a request.
  Drainable& drainable();

  // Takes no more connections and closes the idle ones, lets handlers end for at most `grace`, then
  // closes what is left, and returns when no handler runs. Must not be called by a handler.
  void Stop(absl::Duration grace);

 private:
  struct State;
  explicit Server(std::unique_ptr<State> state);
  const std::unique_ptr<State> state_;
};

// The open connections of a server, and how long each may wait for its client. A connection that
// waits too long is shut down from outside, which ends whatever it waits with, blocking or not.
// That costs a connection one store for each wait, where a timer of its own would cost system
// calls.
//
// Thread-safe.
class ConnectionTable {
 public:
  class Entry {
   public:
    explicit Entry(int socket) : socket_(socket) {}
    // From now on the connection waits for its client, at most until `end`. `idle`: it waits for a
    // request, so that nothing is lost if it ends.
    void Wait(SteadyTime end, bool idle = false);
    void Work();  // it no longer waits
    // Until then or the next Work, it is busy although idle.
    void ExpectRequestUntil(SteadyTime end);
    // Whether its response only ends with the connection.
    void set_endless(bool endless) { endless_ = endless; }

   private:
    friend class ConnectionTable;
    const int socket_;
    std::atomic<int64_t> end_ns_{INT64_MAX};
    std::atomic<bool> idle_{false};
    std::atomic<bool> endless_{false};
    std::atomic<int64_t> expects_until_ns_{INT64_MIN};
  };

  // The entry must live, and its socket stay open, until Remove.
  void Add(Entry& entry);
  void Remove(Entry& entry);
  size_t size() const;
  // The connections whose end would fail a request.
  size_t CountBusy(SteadyTime now) const;

  void CloseOverdue(SteadyTime now);
  void CloseIdle();
  void CloseAll();
  // False if there are still connections after `at_most`.
  bool WaitUntilEmpty(absl::Duration at_most);

 private:
  template <typename Condition>
  void CloseIf(const Condition& condition);

  mutable absl::Mutex mu_;
  SteadyCondition changed_;
  absl::flat_hash_set<Entry*> entries_ ABSL_GUARDED_BY(mu_);
};

}  // namespace ballast::s3
