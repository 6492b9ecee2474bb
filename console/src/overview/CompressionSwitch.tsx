// SPDX-License-Identifier: Apache-2.0

import { Switch } from "@mantine/core";
import { callAdmin, useSession } from "../api";
import type { Settings } from "../api/admin_types";
import { useClusterChange } from "../cluster/queries";
import { ErrorAlert } from "../ui";

/** The store's setting, which a bucket can override. */
export function CompressionSwitch({ settings }: { settings: Settings }) {
  const admin = useSession().role === "admin";
  const on = settings.compression === "COMPRESSION_ON";
  const compression = on ? "COMPRESSION_OFF" : "COMPRESSION_ON";
  const toggle = useClusterChange(() => callAdmin("UpdateSettings", { compression }));
  return (
    <>
      <Switch mt="sm" label="Compress new objects" checked={on} disabled={!admin} onChange={() => toggle.mutate()} />
      <ErrorAlert error={toggle.error} />
    </>
  );
}
