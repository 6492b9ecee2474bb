// SPDX-License-Identifier: Apache-2.0
#include "node/hold/hardware_mark.h"

#include <fstream>
#include <set>
#include <vector>

#include "absl/algorithm/container.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_split.h"
#include "common/base/byte_units.h"
#include "common/env/file_system.h"

namespace ballast::hold {
namespace {

using Addresses = std::set<std::string>;

Addresses PermanentAddresses() {
  constexpr char kAdapters[] = "/sys/class/net";
  FileSystem& fs = PosixFileSystem();
  Addresses addresses;
  for (const std::string& name : fs.List(kAdapters).value_or(std::vector<std::string>())) {
    const std::string adapter = JoinPath(kAdapters, name);
    std::string kind;
    std::string address;
    std::ifstream(JoinPath(adapter, "addr_assign_type")) >> kind;
    std::ifstream(JoinPath(adapter, "address")) >> address;
    if (kind == "0" && !address.empty() && fs.Exists(JoinPath(adapter, "device")).value_or(false))
      addresses.insert(address);
  }
  return addresses;
}

Addresses MarkedAddresses(const std::string& path) {
  return absl::StrSplit(ReadFile(PosixFileSystem(), path, KiB(64)).value_or(""), '\n',
                        absl::SkipEmpty());
}

}  // namespace

void RenewHardwareMark(const std::string& path) {
  const Addresses own = PermanentAddresses();
  if (own.empty() || own == MarkedAddresses(path)) return;
  // Or a full disk would count as a copy at every start.
  if (!WriteFileAtomically(PosixFileSystem(), path, absl::StrJoin(own, "\n") + "\n").ok())
    PosixFileSystem().Remove(path).IgnoreError();
}

bool IsMarkOfOtherHardware(const std::string& path) {
  const Addresses own = PermanentAddresses();
  const Addresses marked = MarkedAddresses(path);
  return !own.empty() && !marked.empty() &&
         absl::c_none_of(own, [&](const std::string& one) { return marked.contains(one); });
}

}  // namespace ballast::hold
