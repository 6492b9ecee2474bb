// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "absl/strings/string_view.h"
#include "protos/findings.pb.h"

// Building and rendering the findings of protos/findings.proto. Pure.

namespace ballast::client {

using Findings = std::vector<v1::Finding>;

struct Subject {
  v1::Finding::Subject::Kind kind = v1::Finding::Subject::KIND_STORE;
  std::string name = {};
  std::string server_id = {};
  std::string address = {};
};

struct Remedy {
  std::string text = {};  // empty: none
  std::string command = {};
  bool destructive = false;
};

// Makes all texts printable.
v1::Finding MakeFinding(v1::Finding::Code code, v1::Finding::Severity severity,
                        const Subject& subject, absl::string_view text, const Remedy& remedy = {});

// "TEXT; REMEDY: COMMAND".
std::string FindingLine(const v1::Finding& finding);

// SEVERITY_UNSPECIFIED if there are none.
v1::Finding::Severity WorstSeverity(const Findings& findings);

// "1 disk", "2 disks".
std::string Quantity(uint64_t count, absl::string_view one, absl::string_view many);

}  // namespace ballast::client
