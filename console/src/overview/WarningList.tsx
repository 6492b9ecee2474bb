// SPDX-License-Identifier: Apache-2.0

import { Anchor, Code, Group, Text } from "@mantine/core";
import { IconAlertOctagonFilled, IconAlertTriangleFilled, IconInfoCircle } from "@tabler/icons-react";
import { Link } from "react-router";
import { Panel } from "../ui";
import { ShortList } from "../ui/ShortList";
import type { Warning } from "./warnings";

function WarningRow({ warning: { severe, advice, text, command, link } }: { warning: Warning }) {
  const Icon = severe ? IconAlertOctagonFilled : advice ? IconInfoCircle : IconAlertTriangleFilled;
  const color = severe ? "var(--bad)" : advice ? "var(--mantine-color-dimmed)" : "var(--warn)";
  return (
    <Group component="li" wrap="nowrap" align="flex-start" gap="xs">
      <Icon size={18} color={color} style={{ flex: "none", marginTop: 1 }} />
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

export function WarningList({ title, warnings }: { title: string; warnings: Warning[] }) {
  if (warnings.length === 0) return null;
  return (
    <Panel title={title}>
      <ShortList items={warnings.map((warning) => <WarningRow key={warning.text} warning={warning} />)} />
    </Panel>
  );
}
