// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <grpcpp/server.h>
#include <grpcpp/server_builder.h>
#include <grpcpp/server_context.h>

#include <memory>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "absl/time/time.h"
#include "common/rpc/bulk/bulk_frame.h"

namespace ballast {

// Metadata key that names the cluster in every call (protos/README.md).
inline constexpr char kClusterIdMetadata[] = "ballast-cluster-id";

// Name under which the health service says whether there is room: see GrpcServer::SetHasRoom.
inline constexpr char kRoomHealth[] = "ballast.room";
// Name under which a chunk server's health service says whether its disk completes operations.
inline constexpr char kDiskHealth[] = "ballast.disk";
inline constexpr char kEmptyPeerHealth[] = "ballast.empty_peer";

// OK if the call names `cluster_id`; otherwise FAILED_PRECONDITION / WRONG_CLUSTER. A call that
// names none is refused too.
absl::Status CheckClusterId(const grpc::ServerContextBase& context, absl::string_view cluster_id);

class BulkListener;
class PortListener;

// One process's RPC port: the given services, gRPC health (serving from the start for the empty
// service name until SetServing(false)) and reflection. It serves plain text and TLS as
// process_security.h says, within the limits of rpc_limits.h.
//
// Thread-safe. The services must outlive it.
class GrpcServer {
 public:
  // Listens on `address` ("127.0.0.1:7500"; port 0 picks one). A taken port is UNAVAILABLE with a
  // one-line text; ports are never shared between processes.
  // `tune`, if given, may set further channel arguments (bulk_channel.h).
  // With `bulk`, the port also serves the bulk transport (bulk_listener.h).
  static absl::StatusOr<std::unique_ptr<GrpcServer>> Start(
      const std::string& address, const std::vector<grpc::Service*>& services,
      void (*tune)(grpc::ServerBuilder&) = nullptr, BulkHandler bulk = nullptr);

  // Shuts down at once if Shutdown was not called.
  ~GrpcServer();
  GrpcServer(const GrpcServer&) = delete;
  GrpcServer& operator=(const GrpcServer&) = delete;

  int port() const { return port_; }
  // host:port with the real port.
  const std::string& address() const { return address_; }

  // The name of a service that health checks find on this server and on no other: whoever asks an
  // address for it learns whether the address leads here.
  const std::string& token() const { return token_; }

  // What health checks answer.
  void SetServing(bool serving);

  // Shown by the health service under the name kRoomHealth: false while the disk is full, so that
  // the server refuses what makes its state grow and does everything else.
  void SetHasRoom(bool has_room) { SetHealth(kRoomHealth, has_room); }
  // Shown under the name kDiskHealth, which is unknown until the first call.
  void SetDiskResponds(bool responds) { SetHealth(kDiskHealth, responds); }
  // Shows under the name kEmptyPeerHealth that this node has no cluster, and waits for one.
  void SetEmptyPeer() { SetHealth(kEmptyPeerHealth, true); }

  // Stops accepting, waits up to `grace` for running calls, cancels the rest and waits for them.
  // Services must answer or finish cancelled calls. Idempotent.
  void Shutdown(absl::Duration grace);

 private:
  GrpcServer();

  void SetHealth(const std::string& name, bool well);
  std::unique_ptr<PortListener> listener_;
  std::unique_ptr<BulkListener> bulk_;
  std::unique_ptr<grpc::Server> server_;
  std::string address_;
  std::string token_;
  int port_ = 0;
};

}  // namespace ballast
