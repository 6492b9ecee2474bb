// SPDX-License-Identifier: Apache-2.0

import { ActionIcon, Group } from "@mantine/core";
import { IconRefresh } from "@tabler/icons-react";
import { useQueryClient } from "@tanstack/react-query";
import { useNavigate, useSearchParams } from "react-router";
import { useSession } from "../../api";
import { ObjectDrawer } from "../object/ObjectDrawer";
import { bucketPath, directoryOf, type Place, placeOf } from "../paths";
import { refreshBuckets } from "../queries";
import { UploadControls } from "../uploads/UploadControls";
import { Listing } from "./Listing";
import { PrefixCrumbs } from "./PrefixCrumbs";
import { PrefixSearch } from "./PrefixSearch";

export function Browser({ bucket }: { bucket: string }) {
  const { read_only } = useSession();
  const queries = useQueryClient();
  const navigate = useNavigate();
  const place = placeOf(useSearchParams()[0]);
  const { prefix = "" } = place;
  const directory = directoryOf(prefix);
  const go = (change: Place) => navigate(bucketPath(bucket, { ...place, ...change }));
  return (
    <>
      <Group justify="space-between" gap="sm" mb="sm">
        <Group gap="sm" flex="1 1 320px">
          <PrefixSearch prefix={prefix} onChange={(next) => go({ prefix: next })} />
        </Group>
        <Group gap="xs">
          <ActionIcon variant="default" size={36} aria-label="Refresh" onClick={() => refreshBuckets(queries)}>
            <IconRefresh size={16} />
          </ActionIcon>
          {!read_only && <UploadControls bucket={bucket} directory={directory} />}
        </Group>
      </Group>
      <Listing key={prefix} bucket={bucket} prefix={prefix}>
        <PrefixCrumbs bucket={bucket} directory={directory} />
      </Listing>
      <ObjectDrawer
        object={place.object ? { bucket, key: place.object, versionId: place.version } : undefined}
        onVersion={(version) => go({ version })}
        onClose={() => go({ object: undefined, version: undefined })}
      />
    </>
  );
}
