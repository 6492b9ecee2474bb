// SPDX-License-Identifier: Apache-2.0

import { Box, Button, Group, TextInput } from "@mantine/core";
import { useState } from "react";
import { useNavigate } from "react-router";
import { Form } from "../access/forms/Form";
import { useSession } from "../api";
import { Panel } from "../ui";
import { bucketPath } from "./paths";

/** S3 does not list a bucket for a key that has rights to only a prefix of it. */
export function OpenByName() {
  const { account } = useSession();
  const navigate = useNavigate();
  const [path, setPath] = useState("");
  const open = () => {
    const [bucket = "", ...prefix] = path.replace(/^\s*(s3:\/)?\/?/, "").split("/");
    navigate(bucketPath(bucket.trim(), { prefix: prefix.join("/") }));
  };
  return (
    <Box mt="md">
      <Panel title="Open a bucket that is not listed">
        <Form onSubmit={open}>
          <Group align="flex-end" gap="xs">
            <TextInput
              label="Bucket and prefix"
              description="If you have access to only a part of a bucket, enter its path with the final slash."
              placeholder={`home/${account}/`}
              required
              flex="1 1 240px"
              maw={520}
              value={path}
              onChange={(event) => setPath(event.target.value)}
            />
            <Button type="submit" variant="default">
              Open
            </Button>
          </Group>
        </Form>
      </Panel>
    </Box>
  );
}
