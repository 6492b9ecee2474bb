// SPDX-License-Identifier: Apache-2.0

import { Button, Divider, Group, Title } from "@mantine/core";
import { IconPlus } from "@tabler/icons-react";
import { useSession } from "../api";

/** Begins a list within a panel. Administrators get a button that adds to it. */
export function Subheading({ title, action, onClick }: { title: string; action: string; onClick: () => void }) {
  const admin = useSession().role === "admin";
  return (
    <>
      <Divider my="sm" />
      <Group justify="space-between" gap="xs" mb="xs">
        <Title order={3} fz="sm">
          {title}
        </Title>
        {admin && (
          <Button size="xs" variant="default" leftSection={<IconPlus size={14} />} onClick={onClick}>
            {action}
          </Button>
        )}
      </Group>
    </>
  );
}
