// SPDX-License-Identifier: Apache-2.0

import { NativeSelect, Stack, Text } from "@mantine/core";
import { modals } from "@mantine/modals";
import { useQuery } from "@tanstack/react-query";
import { useState } from "react";
import { CopyField } from "../../access/forms/CopyField";
import { Loaded } from "../../access/forms/Loaded";
import { apiJson } from "../../api";
import { headObject } from "../../s3/objects";
import type { ObjectRef } from "../../s3/target";
import { formatTime } from "../../ui";

const PERIODS = [
  { value: "900", label: "15 minutes" },
  { value: "3600", label: "1 hour" },
  { value: "86400", label: "1 day" },
  { value: "604800", label: "7 days" },
];

export function openShare(object: ObjectRef) {
  modals.open({ title: "Share by link", children: <ShareDialog object={object} /> });
}

function ShareDialog({ object }: { object: ObjectRef }) {
  const [seconds, setSeconds] = useState("86400");
  const link = useQuery({
    queryKey: ["share", object, seconds],
    queryFn: async () => {
      // Signing succeeds even if the key may not read the object, and the link would not work.
      await headObject(object);
      const body = { bucket: object.bucket, key: object.key, version_id: object.versionId, expires_s: Number(seconds) };
      return apiJson<{ url: string; expires_unix_ms: number }>("api/share", body);
    },
    gcTime: 0,
    staleTime: Number.POSITIVE_INFINITY,
  });
  return (
    <Stack gap="sm">
      <NativeSelect
        label="Valid for"
        data={PERIODS}
        value={seconds}
        onChange={(event) => setSeconds(event.target.value)}
      />
      <Loaded query={link}>
        {({ url, expires_unix_ms }) => (
          <>
            <CopyField label="Link" value={url} />
            <Text size="sm" c="dimmed">
              Anyone with this link can download the object until {formatTime(expires_unix_ms)}, or until your access
              key is removed.
            </Text>
            {(object.key === "." || object.key === "..") && (
              <Text size="sm">Browsers drop this name from a path. Use the link with curl --path-as-is.</Text>
            )}
          </>
        )}
      </Loaded>
    </Stack>
  );
}
