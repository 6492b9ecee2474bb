// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <map>
#include <string>

#include "absl/functional/any_invocable.h"
#include "absl/strings/string_view.h"
#include "common/types/ids.h"

namespace ballast {

// Where the members of a group are, as one node knows it.
struct RaftRoutes {
  uint64_t version = 0;                 // of the membership
  std::map<NodeId, std::string> peers;  // the other members' "host:port"
  // Sent with every message, for receivers whose membership is older than own_address_version.
  std::string own_address;  // empty: nothing is sent
  uint64_t own_address_version = 0;
};

// Carries the consensus messages of one node. Unreliable by contract: a message may be lost, late,
// duplicated or reordered; bytes are never altered unnoticed (envelopes carry a CRC32C).
//
// Concurrency: Send may be called on the log's executor; the receiver is called on the same.
class RaftTransport {
 public:
  using Receiver = absl::AnyInvocable<void(NodeId from, std::string envelope)>;
  virtual ~RaftTransport() = default;
  // Never blocks; drops the oldest messages to `to` when its queue is full.
  virtual void Send(NodeId to, std::string envelope) = 0;
  virtual void SetReceiver(Receiver receiver) = 0;
  // Besides these peers, Send reaches every node that has sent its address; other messages are
  // dropped. For transports that need addresses.
  virtual void SetRoutes(const RaftRoutes& /*routes*/) {}
  // Whether the connection on which `peer` last sent has been closed, as when its process ends.
  virtual bool IsDisconnected(NodeId /*peer*/) const { return false; }
};

}  // namespace ballast
