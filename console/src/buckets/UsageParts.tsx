// SPDX-License-Identifier: Apache-2.0

import { Badge, Progress } from "@mantine/core";
import type { Bucket } from "../api/admin_types";
import { formatCount } from "../ui";

/** The count of a fork omits what it inherits, and so must not stand alone. */
export function objectsText({ objects, fork }: Bucket, noun?: string): string {
  return formatCount(objects, noun) + (fork ? " + inherited" : "");
}

export function FeatureBadges({ usage }: { usage: Bucket }) {
  return (
    <>
      {usage.public && <Badge color="red">Public</Badge>}
      {usage.versioning === "enabled" && <Badge>Versioned</Badge>}
      {usage.versioning === "suspended" && <Badge color="gray">Versioning suspended</Badge>}
      {usage.forks.length > 0 && <Badge color="blue">{formatCount(usage.forks.length, "fork")}</Badge>}
      {usage.object_lock && <Badge color="grape">Object lock</Badge>}
      {usage.default_encryption && <Badge color="blue">Encrypted</Badge>}
    </>
  );
}

/** Renders nothing without a quota. */
export function QuotaBar({ usage }: { usage: Bucket }) {
  if (usage.quota_bytes === 0) return null;
  const percent = Math.min(100, (100 * usage.used_bytes) / usage.quota_bytes);
  const color = percent >= 100 ? "red" : percent >= 85 ? "orange" : undefined;
  return <Progress value={percent} color={color} size="sm" mt={4} aria-label={`Quota used by ${usage.name}`} />;
}
