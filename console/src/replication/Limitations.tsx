// SPDX-License-Identifier: Apache-2.0

import { Text } from "@mantine/core";
import type { CopyLimitation } from "../api/admin_types";
import { withoutFlags } from "../ui";

export function Limitations({ label, limitations }: { label: string; limitations: CopyLimitation[] }) {
  return (
    <>
      {limitations.map(({ name, feature, consequence }) => (
        <Text key={name} size="xs" mt={2}>
          <b>{`${label} ${feature}`}</b>: {withoutFlags(consequence)}.
        </Text>
      ))}
    </>
  );
}
