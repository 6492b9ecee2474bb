// SPDX-License-Identifier: Apache-2.0

import { notifications } from "@mantine/notifications";
import { collectAdmin } from "../../api";
import type { UndeleteRequest } from "../../api/admin_types";
import { hasStatus } from "../../s3/error";
import { listVersionsOf } from "../../s3/listing";
import { headObject, restoreVersion } from "../../s3/objects";
import type { ObjectRef } from "../../s3/target";
import { confirm } from "../../ui";
import { visibleName } from "../Name";
import { useChange, useRights, useVersioning } from "../queries";
import type { Deleted } from "./useDeleted";
import { useUndoNotice } from "./window";

/** Returns false if the object has been restored before, and is still current. */
async function undelete(request: UndeleteRequest): Promise<boolean> {
  const responses = await collectAdmin("Undelete", { exact: true, ...request });
  const change = responses.find(({ change }) => change)?.change;
  if (change?.error) throw new Error(change.error.text);
  return change !== undefined;
}

function mayExist(object: ObjectRef): Promise<boolean> {
  return headObject(object).then(
    () => true,
    (error) => !hasStatus(error, 404),
  );
}

/** The version behind the object's delete marker. */
async function hiddenVersion({ bucket, key }: ObjectRef): Promise<ObjectRef> {
  const { entries } = await listVersionsOf(key, { bucket, limit: 1000 });
  const version = entries.find((entry) => !entry.isDeleteMarker);
  if (!version) throw new Error(`'${visibleName(key)}' has no earlier version.`);
  if (version.isLatest) throw new Error(`'${visibleName(key)}' is no longer deleted.`);
  return { bucket, key, versionId: version.versionId };
}

export function useRestore(bucket: string) {
  const undoes = useRights(bucket).undo !== undefined;
  const versioned = useVersioning(bucket).data === "Enabled";
  const notice = useUndoNotice(bucket, "here");
  return useChange(async ({ key, undo }: Deleted) => {
    const name = visibleName(key);
    const request = { target: `${bucket}/${key}`, id: undo?.id };
    if (undo) {
      if (!(await undelete({ ...request, overwrite: true, dry_run: true })))
        return notifications.show({ message: `${name} has this content already` });
      const overwrite = await mayExist({ bucket, key });
      const message = `${name} has other content now. ${versioned ? "It stays as an earlier version." : notice}`;
      if (overwrite && !(await confirm({ title: "Replace the current object?", message, action: "Replace" }))) return;
      await undelete({ ...request, overwrite });
    } else {
      const version = await hiddenVersion({ bucket, key });
      const message = `Unless versioning is enabled, this replaces the version that has the id “null”. ${notice}`;
      if (!versioned && !(await confirm({ title: "Restore this object?", message, action: "Restore" }))) return;
      // Undelete removes the marker, so it needs no copy.
      await (undoes && versioned ? undelete({ ...request, expired: true }) : restoreVersion(version));
    }
    notifications.show({ message: `Restored ${name}` });
  });
}
