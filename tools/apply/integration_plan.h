// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "tools/apply/provision.h"

namespace ballast::apply {

// The changes of a file's integrations and LDAP mappings. The arguments outlive it.
// Failure: the admin methods', with the line.
class IntegrationPlan {
 public:
  IntegrationPlan(const Document& document, const AdminCall& admin, Problems& problems, Mode mode)
      : document_(document), admin_(admin), problems_(problems), mode_(mode) {}

  // Notes in `problems` what cannot be done, including references of buckets. It changes nothing.
  absl::Status Plan();
  // The key services and event targets, which buckets need.
  absl::Status RunServices() { return Put(/*directory=*/false); }
  // The mappings and then the directory, which let people in.
  absl::Status RunDirectory();

  bool changes_access() const;
  const Report& report() const { return report_; }

 private:
  using Integration = AtLine<v1::admin::PutIntegrationRequest>;
  using Mapping = AtLine<v1::admin::AttachLdapPoliciesRequest>;

  absl::Status PlanIntegration(const Integration& wanted);
  absl::Status PlanMapping(const Mapping& wanted);
  absl::Status CheckTargets(const AtLine<std::string>& rules);
  absl::Status Put(bool directory);
  // A refusal becomes a problem; other errors are returned.
  absl::Status NoteRefusal(int line, const absl::Status& status);
  absl::Status At(int line, const absl::Status& status) const;

  const Document& document_;
  const AdminCall& admin_;
  Problems& problems_;
  const Mode mode_;
  std::vector<Integration> integrations_;  // that change
  std::vector<Mapping> mappings_;          // that change
  std::optional<v1::admin::ListWebhooksResponse> targets_;
  Report report_;
};

}  // namespace ballast::apply
