// SPDX-License-Identifier: Apache-2.0

import { Stack, Text, ThemeIcon } from "@mantine/core";
import type { ReactNode } from "react";

/** Stands in for a table without rows. */
export function Empty({ icon, title, children }: { icon: ReactNode; title: string; children?: ReactNode }) {
  return (
    <Stack align="center" gap={6} py={48} px="md" ta="center">
      <ThemeIcon variant="light" size={48} radius="xl" mb={6}>
        {icon}
      </ThemeIcon>
      <Text fw={600}>{title}</Text>
      <Text size="sm" c="dimmed" maw={420}>
        {children}
      </Text>
    </Stack>
  );
}
