// SPDX-License-Identifier: Apache-2.0

import { Anchor, Button, Center, Group, Loader, Text, TextInput } from "@mantine/core";
import { IconSearch, IconTrash } from "@tabler/icons-react";
import { Link, useNavigate, useSearchParams } from "react-router";
import { ErrorAlert, formatBytes, formatCount, formatExactTime, formatShortTime, notifyError, Panel } from "../../ui";
import { openDelete } from "../DeleteDialog";
import { Empty } from "../Empty";
import { Name, visibleName } from "../Name";
import { ObjectDrawer } from "../object/ObjectDrawer";
import { type Place, placeOf, tabPath } from "../paths";
import { useRights, useVersioning } from "../queries";
import { DeletedRow } from "./DeletedRow";
import { openUndelete } from "./Undelete";
import { type Deleted, useDeleted } from "./useDeleted";
import { useRestore } from "./useRestore";

const CAUSES: Record<string, string> = {
  deleted: "Deleted",
  replaced: "Replaced",
  expired: "Expired",
  retained: "Deleted at the source",
};

function Details({ removedMs, undo }: Deleted) {
  return (
    <span title={undo && `Written ${formatExactTime(undo.modified_unix_ms)}`}>
      {CAUSES[undo?.cause ?? "deleted"] ?? "Removed"}{" "}
      <span className="mantine-visible-from-xs">{formatExactTime(removedMs)}</span>
      <span className="mantine-hidden-from-xs">{formatShortTime(removedMs)}</span>
      {` · ${undo ? formatBytes(undo.size_bytes) : "delete marker"}`}
      {undo && <span className="mantine-visible-from-xs"> · in the undo window</span>}
    </span>
  );
}

export function DeletedObjects({ bucket }: { bucket: string }) {
  const rights = useRights(bucket);
  const navigate = useNavigate();
  const place = placeOf(useSearchParams()[0]);
  const pathTo = (change: Place) => tabPath(bucket, "deleted", { ...place, ...change });
  const versioned = useVersioning(bucket).data === "Enabled";
  const { prefix, rows, versionsDenied, listsUndo, error, isLoading, isFetching, hasMore, loadMore } =
    useDeleted(bucket);
  const marked = rows.filter(({ undo }) => !undo).map(({ key }) => key);
  const restore = useRestore(bucket);

  const row = (deleted: Deleted) => {
    const { key, undo } = deleted;
    const name = <Name>{key}</Name>;
    const run = () => restore.mutateAsync(deleted).catch(notifyError);
    return (
      <DeletedRow
        key={`${undo?.id} ${key}`}
        name={
          undo ? (
            name
          ) : (
            <Anchor component={Link} to={pathTo({ object: key })} inherit>
              {name}
            </Anchor>
          )
        }
        restored={undo?.restored}
        restore={
          Boolean(rights.undo ?? (!undo && rights.write)) && {
            label: visibleName(key),
            disabled: restore.isPending,
            run,
          }
        }
      >
        <Details {...deleted} />
      </DeletedRow>
    );
  };

  const restoreAll = (
    <Button size="xs" variant="default" onClick={() => openUndelete({ bucket, prefix, versioned })}>
      Restore many…
    </Button>
  );
  return (
    <Panel title="Deleted objects" aside={rights.undo && restoreAll}>
      <TextInput
        type="search"
        mb="xs"
        aria-label="Filter by prefix"
        placeholder="Filter by prefix"
        autoCapitalize="none"
        leftSection={<IconSearch size={16} />}
        value={place.prefix}
        onChange={(event) => navigate(pathTo({ prefix: event.target.value }), { replace: true })}
      />
      <ErrorAlert error={error} />
      {versionsDenied && !listsUndo && (
        <Text size="sm" c="dimmed" mt="xs">
          The bucket's owner or an administrator can restore deleted objects.
        </Text>
      )}
      {isLoading ? (
        <Center py="lg">
          <Loader size="sm" role="progressbar" aria-label="Loading" />
        </Center>
      ) : (
        <ul className="deleted-list">{rows.map(row)}</ul>
      )}
      {rows.length === 0 && !isLoading && !error && (
        <Empty
          icon={<IconTrash />}
          title={hasMore ? "None found so far" : `No deleted objects${prefix && " with this prefix"}`}
        >
          {!listsUndo
            ? "This lists objects behind a delete marker. The bucket's owner or an administrator can also restore what the undo window keeps."
            : "This lists objects behind a delete marker, and what was deleted or replaced within the undo window."}
        </Empty>
      )}
      <Group gap="xs">
        {hasMore && (
          <Button variant="default" size="xs" mt="xs" loading={isFetching} onClick={loadMore}>
            Look for more
          </Button>
        )}
        {marked.length > 0 && rights.delete && (
          <Button
            variant="subtle"
            color="gray"
            size="compact-xs"
            mt="xs"
            ml="auto"
            onClick={() => openDelete(bucket, { keys: marked, prefixes: [], onlyDeleted: true })}
          >
            Purge {formatCount(marked.length, "object")} with a delete marker…
          </Button>
        )}
      </Group>
      <ObjectDrawer
        object={place.object ? { bucket, key: place.object, versionId: place.version } : undefined}
        onVersion={(version) => navigate(pathTo({ version }))}
        onClose={() => navigate(pathTo({ object: undefined, version: undefined }))}
      />
    </Panel>
  );
}
