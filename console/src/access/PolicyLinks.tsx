// SPDX-License-Identifier: Apache-2.0

import { Anchor } from "@mantine/core";
import { Link } from "react-router";

export type PolicyKind = "policy" | "user" | "bucket";

/** The page of a named policy, or of the own policy of a user or bucket. */
export function policyPath(kind: PolicyKind, name: string): string {
  return `/access/policies?${new URLSearchParams({ [kind]: name })}`;
}

export function PolicyLinks({ names }: { names: string[] }) {
  return names.map((name) => (
    <Anchor key={name} component={Link} to={policyPath("policy", name)} size="sm">
      {name}
    </Anchor>
  ));
}
