// SPDX-License-Identifier: Apache-2.0

import { Box, Group, Text, Title } from "@mantine/core";
import type { ReactNode } from "react";

interface Props {
  title: ReactNode;
  description?: ReactNode;
  /** Buttons, shown at the right. */
  children?: ReactNode;
}

export function PageHeader({ title, description, children }: Props) {
  return (
    <Group justify="space-between" align="flex-end" mb="lg" gap="sm">
      <Box miw={0} style={{ overflowWrap: "anywhere" }}>
        <Title order={1}>{title}</Title>
        {description && (
          <Text component="div" c="dimmed" size="sm" mt={2}>
            {description}
          </Text>
        )}
      </Box>
      {children && <Group gap="xs">{children}</Group>}
    </Group>
  );
}
