// SPDX-License-Identifier: Apache-2.0

import { ActionIcon, Menu, Table } from "@mantine/core";
import { IconDots } from "@tabler/icons-react";
import type { ReactNode } from "react";

/** The last cell of a row, with `Menu.Item`s for the record `name`. */
export function RowMenu({ name, children }: { name: string; children: ReactNode }) {
  return (
    <Table.Td w={48}>
      <Menu position="bottom-end">
        <Menu.Target>
          <ActionIcon variant="subtle" color="gray" aria-label={`Actions for ${name}`}>
            <IconDots size={16} />
          </ActionIcon>
        </Menu.Target>
        <Menu.Dropdown>{children}</Menu.Dropdown>
      </Menu>
    </Table.Td>
  );
}
