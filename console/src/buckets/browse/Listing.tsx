// SPDX-License-Identifier: Apache-2.0

import { Box, Button, Divider, Group, Text } from "@mantine/core";
import { IconChevronLeft, IconChevronRight, IconFolderOpen, IconLock } from "@tabler/icons-react";
import { keepPreviousData, useQuery } from "@tanstack/react-query";
import { useState } from "react";
import { useNavigate } from "react-router";
import { Loaded } from "../../access/forms/Loaded";
import { isDenied } from "../../s3/error";
import type { Row } from "../../s3/listing";
import { formatCount } from "../../ui";
import { Empty } from "../Empty";
import { bucketPath, directoryOf, type Place } from "../paths";
import { useRights } from "../queries";
import { pageQuery } from "./pageQuery";
import { Rows } from "./Rows";

/** The pages of one prefix. */
export function Listing({ bucket, place }: { bucket: string; place: Place }) {
  const { prefix = "", after } = place;
  const number = after ? Number(place.page) || 2 : 1;
  const navigate = useNavigate();
  // By the token of a page, that of the one before it. S3 lists only forwards.
  const [earlier] = useState(() => new Map<string | undefined, string | undefined>());
  const page = useQuery({ ...pageQuery(bucket, prefix, after), placeholderData: keepPreviousData });
  const { prefixes = [], entries = [] } = page.data ?? {};
  const next = page.data?.next?.["continuation-token"];
  const objects = entries.filter(({ key, sizeBytes }) => sizeBytes > 0 || !key.endsWith("/"));
  const rows: Row[] = [...prefixes.map((key) => ({ key })), ...objects.map((entry) => ({ key: entry.key, entry }))];
  const turnTo = (token: string | undefined, to: number) => {
    navigate(bucketPath(bucket, { prefix, page: token && String(to), after: token }));
    window.scrollTo(0, 0);
  };
  const turnForward = () => {
    earlier.set(next, after);
    turnTo(next, number + 1);
  };
  const paged = after !== undefined || next !== undefined;
  return (
    <Rows bucket={bucket} place={{ prefix, page: place.page, after }} rows={isDenied(page.error) ? [] : rows}>
      {isDenied(page.error) ? (
        <Empty icon={<IconLock />} title="Your access key may not list this prefix">
          {page.error?.message}. If you have access to a directory below, search for its name with the final slash.
        </Empty>
      ) : (
        <Box px="md">
          <Loaded query={page}>
            {() => rows.length === 0 && !page.error && <NoRows bucket={bucket} paged={paged} prefix={prefix} />}
          </Loaded>
        </Box>
      )}
      {paged && (
        <>
          <Divider />
          <Group justify="flex-end" gap="xs" px="md" py="xs">
            <Text size="sm" c="dimmed" mr="auto">
              Page {formatCount(number)}
            </Text>
            <Button
              size="xs"
              variant="default"
              leftSection={<IconChevronLeft size={14} />}
              disabled={!after}
              onClick={() => turnTo(earlier.get(after), number - 1)}
            >
              {number > 2 && !earlier.has(after) ? "First page" : "Previous"}
            </Button>
            <Button
              size="xs"
              variant="default"
              rightSection={<IconChevronRight size={14} />}
              disabled={!next}
              onClick={() => !page.isPlaceholderData && turnForward()}
            >
              Next
            </Button>
          </Group>
        </>
      )}
    </Rows>
  );
}

function NoRows({ bucket, paged, prefix }: { bucket: string; paged: boolean; prefix: string }) {
  const { write } = useRights(bucket);
  const icon = <IconFolderOpen />;
  if (paged) return <Empty icon={icon} title="No current objects on this page" />;
  if (prefix !== directoryOf(prefix)) {
    return (
      <Empty icon={icon} title="No name starts with this text">
        “Starts with” is case-sensitive, and “Contains” is not.
      </Empty>
    );
  }
  return (
    <Empty icon={icon} title="No objects here">
      {write && "Drop files or directories on this page to upload them."}
    </Empty>
  );
}
