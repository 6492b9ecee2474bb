// SPDX-License-Identifier: Apache-2.0

import { Stack } from "@mantine/core";
import type { ObjectInfo } from "../../s3/objects";
import type { ObjectRef } from "../../s3/target";
import { formatBytes, formatCount, formatTime } from "../../ui";
import { Facts } from "../../ui/Facts";
import { visibleName } from "../Name";
import { Preview } from "./Preview";

export function Overview({ object, info }: { object: ObjectRef; info: ObjectInfo }) {
  const exact = info.sizeBytes >= 1024 ? ` (${formatCount(info.sizeBytes, "byte")})` : "";
  return (
    <Stack>
      <Preview key={info.etag} object={object} info={info} />
      <Facts
        facts={{
          Size: formatBytes(info.sizeBytes) + exact,
          Modified: formatTime(info.modifiedMs),
          "Content type": info.contentType,
          ETag: info.etag,
          Version: info.versionId,
          Encryption: info.encryption,
          "Storage class": info.storageClass,
          Expires: info.expiresMs && formatTime(info.expiresMs),
          ...Object.fromEntries(info.metadata.map(([name, value]) => [`x-amz-meta-${name}`, visibleName(value)])),
        }}
      />
    </Stack>
  );
}
