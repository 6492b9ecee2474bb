// SPDX-License-Identifier: Apache-2.0

import { Button, Stack, Text } from "@mantine/core";
import { Dropzone } from "@mantine/dropzone";
import { notifications } from "@mantine/notifications";
import { IconCloudUpload, IconFolderUp, IconUpload } from "@tabler/icons-react";
import { type ChangeEvent, useRef } from "react";
import { Upload } from "../../s3/upload";
import { Name } from "../Name";
import { droppedFiles } from "./dropped";
import { useUploads } from "./useUploads";

// A chosen directory sets webkitRelativePath. A drop sets path, to "/directory/file" or "./file".
function relativePath(file: File & { path?: string }): string {
  return file.webkitRelativePath || file.path?.replace(/^\.?\//, "") || file.name;
}

/** The upload buttons, and the whole window as a drop target. */
export function UploadControls({ bucket, directory }: { bucket: string; directory: string }) {
  const queue = useUploads();
  const fileInput = useRef<HTMLInputElement>(null);
  const directoryInput = useRef<HTMLInputElement>(null);
  const upload = (files: File[]) => {
    if (files.length === 0) notifications.show({ message: "There are no files to upload." });
    queue.add(files.map((file) => new Upload({ bucket, key: directory + relativePath(file) }, file)));
  };
  const onChosen = ({ target }: ChangeEvent<HTMLInputElement>) => {
    upload([...(target.files ?? [])]);
    // Otherwise choosing the same file again is no change.
    target.value = "";
  };
  return (
    <>
      <input ref={fileInput} type="file" hidden multiple onChange={onChosen} />
      <input ref={directoryInput} type="file" hidden {...{ webkitdirectory: "" }} onChange={onChosen} />
      <Button
        variant="default"
        className="upload-button"
        leftSection={<IconFolderUp size={16} />}
        onClick={() => directoryInput.current?.click()}
      >
        Upload directory
      </Button>
      <Button
        className="upload-button"
        leftSection={<IconUpload size={16} />}
        onClick={() => fileInput.current?.click()}
      >
        Upload files
      </Button>
      <Dropzone.FullScreen onDrop={upload} getFilesFromEvent={droppedFiles} activateOnKeyboard={false} aria-hidden>
        <Stack align="center" justify="center" h="85vh" gap="xs">
          <IconCloudUpload size={64} stroke={1.2} color="var(--mantine-color-anchor)" />
          <Text size="xl" fw={600}>
            Drop to upload to <Name>{`${bucket}/${directory}`}</Name>
          </Text>
          <Text c="dimmed">Objects with the same names are replaced.</Text>
        </Stack>
      </Dropzone.FullScreen>
    </>
  );
}
