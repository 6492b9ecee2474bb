// SPDX-License-Identifier: Apache-2.0

// esbuild bundles these files as bytes.

declare module "*.wasm" {
  const bytes: Uint8Array;
  export default bytes;
}

declare module "*.pfb" {
  const bytes: Uint8Array;
  export default bytes;
}
