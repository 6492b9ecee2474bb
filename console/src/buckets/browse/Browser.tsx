// SPDX-License-Identifier: Apache-2.0

import { ActionIcon, Group } from "@mantine/core";
import { IconFolderPlus, IconRefresh } from "@tabler/icons-react";
import { useQueryClient } from "@tanstack/react-query";
import { useNavigate, useSearchParams } from "react-router";
import { openNewDirectory } from "../files/NewDirectory";
import { ObjectDrawer } from "../object/ObjectDrawer";
import { bucketPath, directoryOf, type Place, placeOf } from "../paths";
import { refreshBuckets, useRights } from "../queries";
import { UploadControls } from "../uploads/UploadControls";
import { Listing } from "./Listing";
import { SearchBox } from "./SearchBox";
import { SearchResults } from "./SearchResults";

export function Browser({ bucket }: { bucket: string }) {
  const { write } = useRights(bucket);
  const queries = useQueryClient();
  const navigate = useNavigate();
  const place = placeOf(useSearchParams()[0]);
  const { prefix = "", search } = place;
  const directory = directoryOf(prefix);
  const go = (change: Place) => navigate(bucketPath(bucket, { ...place, ...change }));
  return (
    <>
      <Group justify="space-between" gap="sm" mb="sm">
        <Group gap="xs" flex="1 1 320px" wrap="nowrap">
          <SearchBox place={place} onChange={(next) => navigate(bucketPath(bucket, next))} />
        </Group>
        <Group gap="xs">
          <ActionIcon variant="default" size={36} aria-label="Refresh" onClick={() => refreshBuckets(queries)}>
            <IconRefresh size={16} />
          </ActionIcon>
          {write && (
            <>
              <ActionIcon
                variant="default"
                size={36}
                aria-label="New directory"
                title="New directory"
                onClick={() => openNewDirectory(bucket, directory)}
              >
                <IconFolderPlus size={16} />
              </ActionIcon>
              <UploadControls bucket={bucket} directory={directory} />
            </>
          )}
        </Group>
      </Group>
      {search ? (
        <SearchResults key={JSON.stringify([directory, search])} bucket={bucket} directory={directory} text={search} />
      ) : (
        <Listing key={prefix} bucket={bucket} place={place} />
      )}
      <ObjectDrawer
        object={place.object ? { bucket, key: place.object, versionId: place.version } : undefined}
        onVersion={(version) => go({ version })}
        onClose={() => go({ object: undefined, version: undefined })}
      />
    </>
  );
}
