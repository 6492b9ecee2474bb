// SPDX-License-Identifier: Apache-2.0

import { Anchor, Breadcrumbs } from "@mantine/core";
import { IconChevronRight } from "@tabler/icons-react";
import { Link } from "react-router";
import { Name } from "../Name";
import { bucketPath } from "../paths";

export function PrefixCrumbs({ bucket, directory }: { bucket: string; directory: string }) {
  const crumbs = [{ label: bucket, prefix: "" }];
  for (const match of directory.matchAll(/([^/]*)\//g)) {
    crumbs.push({ label: match[1] || "/", prefix: directory.slice(0, match.index + match[0].length) });
  }
  return (
    <nav aria-label="Path">
      <Breadcrumbs
        separator={<IconChevronRight size={14} />}
        separatorMargin={4}
        style={{ flexWrap: "wrap", rowGap: 8 }}
      >
        {crumbs.map(({ label, prefix }) => (
          <Anchor
            key={prefix}
            component={Link}
            to={bucketPath(bucket, { prefix })}
            size="sm"
            {...(prefix === directory && { "aria-current": "location", fw: 600, c: "var(--mantine-color-text)" })}
          >
            <Name>{label}</Name>
          </Anchor>
        ))}
      </Breadcrumbs>
    </nav>
  );
}
