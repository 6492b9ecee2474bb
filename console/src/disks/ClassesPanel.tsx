// SPDX-License-Identifier: Apache-2.0

import { ActionIcon, Button, Stack, Table, Text } from "@mantine/core";
import { modals } from "@mantine/modals";
import { IconPencil, IconPlus, IconTrash } from "@tabler/icons-react";
import { callAdmin, useSession } from "../api";
import type { ClassDefinition, ClassReportClass } from "../api/admin_types";
import { useClusterChange, useLiveCall } from "../cluster/queries";
import { confirm, formatBytes, formatCount, notifyError, Panel, WarningAlerts } from "../ui";
import { ClassForm } from "./ClassForm";

function protectionText({ definition, survive, layout, lost_objects }: ClassReportClass): string {
  return definition?.expendable
    ? `Expendable; ${formatCount(lost_objects, "object")} lost`
    : `Survives ${formatCount(survive, "lost disk")} (${layout})`;
}

function RemoveButton({ name }: { name: string }) {
  const remove = useClusterChange(() => callAdmin("RemoveClass", { name }));
  const message = "No object is deleted. Its objects move to the disks of STANDARD, and get that protection.";
  const ask = async () => {
    if (await confirm({ title: `Remove the class ${name}?`, message, action: "Remove" })) {
      remove.mutate(undefined, { onError: (error) => notifyError(error) });
    }
  };
  return (
    <ActionIcon variant="subtle" color="red" aria-label={`Remove ${name}`} onClick={ask}>
      <IconTrash size={16} />
    </ActionIcon>
  );
}

/** Which disks each storage class uses, and how much it holds. */
export function ClassesPanel() {
  const admin = useSession().role === "admin";
  const report = useLiveCall("ListClasses", {}, { slowdown: () => 5 }).data;
  if (!report) return null;
  const open = (original?: ClassDefinition) =>
    modals.open({
      title: original ? `Edit the class ${original.name}` : "Add a storage class",
      children: <ClassForm report={report} original={original} />,
    });
  const add = (
    <Button size="compact-sm" variant="default" leftSection={<IconPlus size={14} />} onClick={() => open()}>
      Add a class
    </Button>
  );
  const row = (one: ClassReportClass) => {
    const { name = "", label } = one.definition ?? {};
    const usable = one.capacity?.usable_bytes;
    return (
      <Table.Tr key={name}>
        <Table.Th scope="row">{name}</Table.Th>
        <Table.Td>{label || "All"}</Table.Td>
        <Table.Td>{protectionText(one)}</Table.Td>
        <Table.Td>{formatBytes(one.stored_bytes)}</Table.Td>
        <Table.Td>{usable === undefined ? "Unknown" : formatBytes(usable)}</Table.Td>
        {admin && (
          <Table.Td ta="right">
            {name !== "STANDARD" && <RemoveButton name={name} />}
            <ActionIcon variant="subtle" color="gray" aria-label={`Edit ${name}`} onClick={() => open(one.definition)}>
              <IconPencil size={16} />
            </ActionIcon>
          </Table.Td>
        )}
      </Table.Tr>
    );
  };
  return (
    <Panel title="Storage classes" aside={admin && add}>
      <Stack gap="xs">
        <WarningAlerts warnings={report.warnings} />
        <Table.ScrollContainer minWidth={560} type="native" tabIndex={0}>
          <Table>
            <Table.Thead>
              <Table.Tr>
                {["Class", "Disks", "Protection", "Stored", "Usable"].map((title) => (
                  <Table.Th key={title}>{title}</Table.Th>
                ))}
                {admin && <Table.Td />}
              </Table.Tr>
            </Table.Thead>
            <Table.Tbody>{report.classes.map(row)}</Table.Tbody>
          </Table>
        </Table.ScrollContainer>
        <Text size="xs" c="dimmed">
          Labels: {report.labels.map(({ label, disks }) => `${disks} ${label || "without a label"}`).join(", ")}. Other
          classes are stored like STANDARD.
        </Text>
      </Stack>
    </Panel>
  );
}
