// SPDX-License-Identifier: Apache-2.0

import { Anchor, Group, SimpleGrid, Stack, Text } from "@mantine/core";
import { type ReactNode, useId } from "react";
import { useSees } from "../../api";
import { Rules } from "../../replication/Rules";
import { Panel } from "../../ui";
import { Editable } from "../Editable";
import { Forks } from "../history/Forks";
import { useFork, useRights } from "../queries";
import { TagEditor } from "../TagEditor";
import { UndoWindow } from "../undo/UndoWindow";
import { Acl } from "./Acl";
import { BucketPolicy } from "./BucketPolicy";
import { Compression } from "./Compression";
import { Cors } from "./Cors";
import { DefaultClass } from "./DefaultClass";
import { DeleteBucket } from "./DeleteBucket";
import { Encryption } from "./Encryption";
import { EventRules } from "./EventRules";
import { Lifecycle } from "./Lifecycle";
import { Limits } from "./Limits";
import { LockDefault } from "./LockDefault";
import { ObjectOwnership, Owner } from "./Ownership";
import { PublicAccess } from "./PublicAccess";
import { Quota } from "./Quota";
import { VersioningSetting } from "./VersioningSetting";
import { Website } from "./Website";

/** Forms, by the names that catalog/documents/setting_table.cc gives their settings. */
type Column = Record<string, ReactNode>;

/** The action that saves a setting through S3. */
const ACTIONS: Record<string, string | undefined> = {
  tags: "s3:PutBucketTagging",
  versioning: "s3:PutBucketVersioning",
  "object lock": "s3:PutBucketObjectLockConfiguration",
  "default encryption": "s3:PutEncryptionConfiguration",
  lifecycle: "s3:PutLifecycleConfiguration",
  notifications: "s3:PutBucketNotification",
  policy: "s3:PutBucketPolicy",
  "public access block": "s3:PutBucketPublicAccessBlock",
  ACL: "s3:PutBucketAcl",
  "ownership controls": "s3:PutBucketOwnershipControls",
  CORS: "s3:PutBucketCORS",
  website: "s3:PutBucketWebsite",
};

function sectionsOf(bucket: string, adminApi: boolean, isFork: boolean): Record<string, Column[]> {
  return {
    General: [
      {
        quota: adminApi && <Quota bucket={bucket} />,
        tags: (
          <Panel title="Tags">
            <TagEditor resource={{ bucket }} />
          </Panel>
        ),
        fork: adminApi && !isFork && <Forks bucket={bucket} />,
      },
      {
        "rate limits": adminApi && <Limits bucket={bucket} />,
        compression: adminApi && <Compression bucket={bucket} />,
        "storage class": adminApi && <DefaultClass bucket={bucket} />,
      },
    ],
    Protection: [
      {
        versioning: <VersioningSetting bucket={bucket} />,
        "undo window": adminApi && <UndoWindow bucket={bucket} />,
      },
      {
        "object lock": <LockDefault bucket={bucket} />,
        "default encryption": <Encryption bucket={bucket} />,
        replication: adminApi && !isFork && <Rules title="Replication" bucket={bucket} />,
      },
    ],
    Automation: [{ lifecycle: <Lifecycle bucket={bucket} /> }, { notifications: <EventRules bucket={bucket} /> }],
    Access: [
      {
        policy: (
          <Panel title="Bucket policy">
            <BucketPolicy bucket={bucket} />
          </Panel>
        ),
        "public access block": <PublicAccess bucket={bucket} />,
      },
      {
        owner: adminApi && <Owner bucket={bucket} />,
        ACL: <Acl bucket={bucket} />,
        "ownership controls": <ObjectOwnership bucket={bucket} />,
      },
    ],
    Web: [{ CORS: <Cors bucket={bucket} /> }, { website: <Website bucket={bucket} /> }],
  };
}

/** Each panel loads on its own, because a key may have the right to only some settings. */
export function Settings({ bucket }: { bucket: string }) {
  const { may } = useRights(bucket);
  const maySave = (action?: string) => action === undefined || may(action);
  const id = useId();
  const fork = useFork(bucket);
  const sections = Object.entries(sectionsOf(bucket, useSees("ListBuckets"), fork !== undefined));
  const column = (forms: Column, index: number) => (
    <Stack key={index} miw={0}>
      {Object.entries(forms).map(
        ([name, form]) =>
          form && (
            <Stack key={name} className="setting" data-setting={name}>
              <Editable when={maySave(ACTIONS[name])}>{form}</Editable>
            </Stack>
          ),
      )}
    </Stack>
  );
  return (
    <Stack gap="lg">
      <Group component="nav" aria-label="Sections" gap="4px 14px">
        {sections.map(([title]) => (
          <Anchor
            key={title}
            component="button"
            size="sm"
            onClick={() => document.getElementById(id + title)?.scrollIntoView()}
          >
            {title}
          </Anchor>
        ))}
      </Group>
      {sections.map(([title, columns]) => (
        <div key={title} id={id + title} className="settings-section">
          <Text size="xs" fw={600} c="dimmed" tt="uppercase" lts="0.05em" mb="xs">
            {title}
          </Text>
          <SimpleGrid cols={{ base: 1, md: 2 }}>{columns.map(column)}</SimpleGrid>
        </div>
      ))}
      {may("s3:DeleteBucket") && <DeleteBucket bucket={bucket} />}
    </Stack>
  );
}
