// SPDX-License-Identifier: Apache-2.0

import { Code, Text } from "@mantine/core";
import { useQuery } from "@tanstack/react-query";
import { useState } from "react";
import { Loaded } from "../../access/forms/Loaded";
import { inlineUrl, type ObjectInfo, readStart } from "../../s3/objects";
import type { ObjectRef } from "../../s3/target";
import { formatBytes } from "../../ui";
import { BUCKETS } from "../queries";
import { shownType, sniffedType } from "./mediaType";
import { NoPreview } from "./NoPreview";
import { PdfPreview } from "./PdfPreview";

const TEXT_BYTES_MAX = 64 * 1024;
// A picture or a PDF is loaded as a whole.
const WHOLE_BYTES_MAX = 64 * 1024 * 1024;

interface Props {
  object: ObjectRef;
  info: ObjectInfo;
}

/** Everything other than a raster image, a PDF, audio and video is shown as text or not at all. */
export function Preview({ object, info }: Props) {
  const type = shownType(info.contentType);
  if (info.sizeBytes === 0) return <NoPreview reason="The object is empty." />;
  return type ? <Media object={object} info={info} type={type} /> : <ByContent object={object} info={info} />;
}

function Media({ object, info, type }: Props & { type: string }) {
  const [failed, setFailed] = useState(false);
  const media = { src: inlineUrl(object, info.etag, type), className: "preview", onError: () => setFailed(true) };
  const player = { ...media, controls: true, preload: "metadata", style: { width: "100%" } };
  if (failed) return <NoPreview reason="The browser cannot display this content." />;
  if (type.startsWith("video/")) return <video {...player} aria-label="Preview" />;
  if (type.startsWith("audio/")) return <audio {...player} aria-label="Preview" />;
  if (info.sizeBytes > WHOLE_BYTES_MAX) return <NoPreview reason="The object is too large for a preview." />;
  if (type === "application/pdf") return <PdfPreview object={object} />;
  return <img {...media} alt="Preview" draggable={false} />;
}

/** Null unless the bytes are UTF-8 text. The last character may be cut off. */
function decodeText(bytes: Uint8Array): string | null {
  try {
    return bytes.includes(0) ? null : new TextDecoder("utf-8", { fatal: true }).decode(bytes, { stream: true });
  } catch {
    return null;
  }
}

function ByContent({ object, info }: Props) {
  const start = useQuery({
    queryKey: [BUCKETS, object, "start", info.etag],
    queryFn: () => readStart(object, TEXT_BYTES_MAX),
  });
  const show = (bytes: Uint8Array) => {
    const type = sniffedType(bytes);
    if (type) return <Media object={object} info={info} type={type} />;
    const text = decodeText(bytes);
    if (text === null) return <NoPreview reason="There is no preview for this kind of content." />;
    return (
      <div>
        <Code block mah="45vh" p="sm" tabIndex={0} role="region" aria-label="Preview">
          {text}
        </Code>
        {info.sizeBytes > TEXT_BYTES_MAX && (
          <Text size="xs" c="dimmed" mt={4}>
            Only the first {formatBytes(TEXT_BYTES_MAX)} are shown.
          </Text>
        )}
      </div>
    );
  };
  return <Loaded query={start}>{show}</Loaded>;
}
