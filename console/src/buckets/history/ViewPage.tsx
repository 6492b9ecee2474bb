// SPDX-License-Identifier: Apache-2.0

import { Alert, Anchor, Button, Group } from "@mantine/core";
import { IconHistory } from "@tabler/icons-react";
import { Link, useNavigate } from "react-router";
import { useSession } from "../../api";
import type { Moment } from "../../s3/buckets";
import { Browser } from "../browse/Browser";
import { Editable } from "../Editable";
import { Name } from "../Name";
import { tabPath } from "../paths";
import { useViews } from "../queries";
import { openRewind } from "../undo/Rewind";
import { openAddView, useViewRemoval } from "./ListedViews";
import { momentText } from "./views";

/** The objects of the view `name`, as a read-only key sees them. */
export function ViewPage({ name, moment }: { name: string; moment: Moment }) {
  const session = useSession();
  const navigate = useNavigate();
  const listed = useViews().data?.find((view) => view.name === name);
  const remove = useViewRemoval(() => navigate("/buckets"));
  return (
    <>
      <Alert color="blue" role="region" aria-label="View" icon={<IconHistory />} mb="md">
        <Group justify="space-between" gap="xs" align="flex-start">
          <div className="wrap">
            A read-only view of{" "}
            <Anchor component={Link} to={tabPath(moment.bucket, "deleted")} inherit fw={600}>
              <Name>{moment.bucket}</Name>
            </Anchor>{" "}
            {momentText(moment)}.{" "}
            {listed?.orphaned ? "That no longer exists." : "S3 clients can read it under this bucket name."}
          </div>
          {session.role === "admin" && (
            <Group gap="xs">
              {!listed?.orphaned && (
                <Button size="compact-sm" variant="default" onClick={() => openRewind(moment)}>
                  Rewind to it…
                </Button>
              )}
              <Button size="compact-sm" variant="default" onClick={() => (listed ? remove(name) : openAddView(moment))}>
                {listed ? "Remove view" : "Add to the list…"}
              </Button>
            </Group>
          )}
        </Group>
      </Alert>
      {!listed?.orphaned && (
        <Editable when={false}>
          <Browser bucket={name} />
        </Editable>
      )}
    </>
  );
}
