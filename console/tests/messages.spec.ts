// SPDX-License-Identifier: Apache-2.0

import { expect, test } from "@playwright/test";
import { withoutFlags } from "../src/ui/flags";

test("messages name the console's options in place of flags", () => {
  const option = "the destination's option “Allow plain text”";
  const cases = {
    "it uses plain HTTP; use https:// or --allow-plaintext": `it uses plain HTTP; use https:// or ${option}`,
    "use https, or run: ballast destination set far --allow-plaintext": `use https, or ${option}`,
    "use HTTPS, or 'ballast destination set --allow-plaintext'": `use HTTPS, or ${option}`,
    "'7' is down: start it, or use --force to accept their loss": "'7' is down: start it",
    "the key has another object now; pass --overwrite to replace it": "the key has another object now",
    "no key; name it with --encryption-key-file, or configure Vault": "no key; configure Vault",
    "--check-interval must be from 1s to 365d": "“check interval” must be from 1s to 365d",
  };
  expect(Object.keys(cases).map(withoutFlags)).toEqual(Object.values(cases));
});

test("names and complete commands stay as they are", () => {
  const messages = [
    "no key 'a; use --force'",
    "photos--snap-monday is read-only",
    "it differs; run 'ballast replicate verify --repair'",
  ];
  expect(messages.map(withoutFlags)).toEqual(messages);
});
