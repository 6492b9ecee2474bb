// SPDX-License-Identifier: Apache-2.0

import { NativeSelect, TextInput } from "@mantine/core";
import { modals } from "@mantine/modals";
import { useState } from "react";
import { DialogButtons } from "../access/forms/DialogButtons";
import { Form } from "../access/forms/Form";
import { saveAdmin } from "../api";
import type { ClassDefinition, ClassReport } from "../api/admin_types";
import { useClusterChange } from "../cluster/queries";
import { STORAGE_CLASSES } from "../s3/lifecycle";
import { formatCount } from "../ui";

const labels = { "--survive": "Protection", "--erasure": "Erasure coding" };

/** Edits `original`, or defines another class. */
export function ClassForm({ report, original }: { report: ClassReport; original?: ClassDefinition }) {
  const free = STORAGE_CLASSES.filter((name) => !report.classes.some((one) => one.definition?.name === name));
  const [name, setName] = useState(original?.name ?? (free.includes("STANDARD_IA") ? "STANDARD_IA" : free[0]));
  const [label, setLabel] = useState(original?.label ?? "");
  // "store", "expendable", or the number of disks that may be lost.
  const [protection, setProtection] = useState(original?.expendable ? "expendable" : `${original?.survive ?? "store"}`);
  const [erasure, setErasure] = useState(original?.erasure ?? "auto");
  const isOwn = /^\d/.test(protection);
  const save = useClusterChange(async () => {
    const own = isOwn ? { survive: Number(protection), erasure } : { expendable: protection === "expendable" };
    await saveAdmin("SetClass", original ?? {}, { definition: { name, label, ...own } }, labels);
    modals.closeAll();
  });
  const counts = [0, 1, 2, 3, 4].map((n) => ({ value: `${n}`, label: `Survive ${formatCount(n, "lost disk")}` }));
  const others = [
    { value: "store", label: "Follow the store" },
    { value: "expendable", label: "Expendable: one copy, deleted when its disk is down" },
  ];
  const known = new Set([label, ...report.labels.map((one) => one.label)].filter(Boolean));
  return (
    <Form onSubmit={() => save.mutate()}>
      {!original && (
        <NativeSelect label="Class" data={free} value={name} onChange={({ target }) => setName(target.value)} />
      )}
      <NativeSelect
        label="Disks"
        description="Stored objects of the class move in the background."
        data={[{ value: "", label: "All disks" }, ...known]}
        value={label}
        onChange={({ target }) => setLabel(target.value)}
      />
      <NativeSelect
        label="Protection"
        description={name === "STANDARD" && "This is the protection of the whole store."}
        data={name === "STANDARD" ? counts : [...others, ...counts]}
        value={protection}
        onChange={({ target }) => setProtection(target.value)}
      />
      {isOwn && (
        <TextInput
          label="Erasure coding"
          description="auto, compact, off, or a profile such as 8+3"
          required
          value={erasure}
          onChange={({ target }) => setErasure(target.value)}
        />
      )}
      <DialogButtons action="Save class" mutation={save} />
    </Form>
  );
}
