// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>
#include <utility>

namespace ballast::standalone {

// Finds out whether an address leads to this machine, as one behind a port mapping does although no
// interface has it. Until that is proved it holds the port, at which other nodes keep looking for
// this one. Not thread-safe.
class AddressProof {
 public:
  explicit AddressProof(std::string address) : address_(std::move(address)) {}
  AddressProof(const AddressProof&) = delete;
  AddressProof& operator=(const AddressProof&) = delete;
  ~AddressProof() { Close(); }

  // True once an interface has the address, or a connection has come through it. Also true if the
  // port is taken, which the start then reports. Blocks briefly.
  bool Poll();

 private:
  bool Listen();
  bool WasCalled() const;
  void Close();

  const std::string address_;
  int listener_ = -1;
  bool proved_ = false;
};

}  // namespace ballast::standalone
