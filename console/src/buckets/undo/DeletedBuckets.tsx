// SPDX-License-Identifier: Apache-2.0

import { Box, Button, Table, Text } from "@mantine/core";
import { useQuery } from "@tanstack/react-query";
import { Paged } from "../../access/forms/Paged";
import { callAdmin, useSession } from "../../api";
import type { DeletedBucket } from "../../api/admin_types";
import { ErrorAlert, formatTime, Panel } from "../../ui";
import { Name } from "../Name";
import { BUCKETS } from "../queries";
import { openUndelete } from "./Undelete";

/** Renders nothing if there are none. */
export function DeletedBuckets() {
  const admin = useSession().role === "admin";
  const { data, error } = useQuery({
    queryKey: [BUCKETS, undefined, "deleted buckets"],
    queryFn: async () => (await callAdmin("ListDeletedBuckets")).buckets,
  });
  if (!data?.length) return <ErrorAlert error={error} title="Deleted buckets cannot be listed" />;

  const row = ({ name, id, deleted_unix_ms, expires_unix_ms, name_taken }: DeletedBucket) => (
    <Table.Tr key={`${name} ${id}`}>
      <Table.Td>
        <Text size="sm" fw={600}>
          <Name>{name}</Name>
        </Text>
        <Text size="xs" c="dimmed">
          Deleted {formatTime(deleted_unix_ms)} · kept until {formatTime(expires_unix_ms)}
          {name_taken && " · another bucket has its name, so it cannot be restored now"}
        </Text>
      </Table.Td>
      {admin && (
        <Table.Td className="fit-cell">
          <Button
            size="compact-xs"
            variant="light"
            miw="max-content"
            aria-label={`Restore ${name}`}
            disabled={name_taken}
            onClick={() => openUndelete({ bucket: name, bucketId: id })}
          >
            Restore…
          </Button>
        </Table.Td>
      )}
    </Table.Tr>
  );
  return (
    <Box mt="md">
      <Panel title="Recently deleted">
        <Paged items={data} plural="deleted buckets" textsOf={({ name }) => [name]} pageSize={10}>
          {(shown) => (
            <Table aria-label="Recently deleted" horizontalSpacing={0}>
              <Table.Tbody>{shown.map(row)}</Table.Tbody>
            </Table>
          )}
        </Paged>
      </Panel>
    </Box>
  );
}
