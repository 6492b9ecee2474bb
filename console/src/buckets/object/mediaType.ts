// SPDX-License-Identifier: Apache-2.0

// Not SVG, which is a document that can have scripts.
const SHOWN = /^(image\/(png|jpeg|gif|webp|avif|bmp)|application\/pdf|(audio|video)\/[\w.+-]+)\b/i;

// In hexadecimal, as the start of a file.
const SIGNATURES: [RegExp, string][] = [
  [/^89504e470d0a1a0a/, "image/png"],
  [/^ffd8ff/, "image/jpeg"],
  [/^474946383[79]61/, "image/gif"],
  [/^52494646.{8}57454250/, "image/webp"],
  [/^.{8}66747970617669(66|73)/, "image/avif"],
  [/^424d.{8}00000000/, "image/bmp"],
  [/^255044462d/, "application/pdf"],
  [/^.{8}66747970(69736f|6d7034)/, "video/mp4"],
  [/^1a45dfa3/, "video/webm"],
  [/^4944330[234]/, "audio/mpeg"],
];

/** The stored type without its parameters, if it is one that has a preview other than text. */
export function shownType(contentType: string): string | undefined {
  return contentType.match(SHOWN)?.[0].toLowerCase();
}

/** The same from the first bytes, because many clients store every object as application/octet-stream. */
export function sniffedType(start: Uint8Array): string | undefined {
  const hex = Array.from(start.subarray(0, 16), (byte) => byte.toString(16).padStart(2, "0")).join("");
  return SIGNATURES.find(([signature]) => signature.test(hex))?.[1];
}
