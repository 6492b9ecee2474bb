// SPDX-License-Identifier: Apache-2.0

import { Anchor, Code, Group, Text } from "@mantine/core";
import { IconAlertOctagonFilled, IconAlertTriangleFilled } from "@tabler/icons-react";
import { Link } from "react-router-dom";
import { Panel } from "../ui";
import { ShortList } from "../ui/ShortList";
import type { Warning } from "./warnings";

function WarningRow({ warning: { severe, text, command, link } }: { warning: Warning }) {
  const Icon = severe ? IconAlertOctagonFilled : IconAlertTriangleFilled;
  return (
    <Group component="li" wrap="nowrap" align="flex-start" gap="xs">
      <Icon size={18} color={severe ? "var(--bad)" : "var(--warn)"} style={{ flex: "none", marginTop: 1 }} />
      <Text size="sm" className="wrap">
        {text} {command && <Code style={{ userSelect: "all" }}>{command}</Code>}{" "}
        {link && (
          <Anchor component={Link} to={link.to} fw={500} ml={6} style={{ whiteSpace: "nowrap" }}>
            {link.label}
          </Anchor>
        )}
      </Text>
    </Group>
  );
}

export function WarningList({ warnings }: { warnings: Warning[] }) {
  if (warnings.length === 0) return null;
  return (
    <Panel title="Needs attention">
      <ShortList items={warnings.map((warning) => <WarningRow key={warning.text} warning={warning} />)} />
    </Panel>
  );
}
