// SPDX-License-Identifier: Apache-2.0

import { fieldsOf } from "../../s3/lifecycle";
import { RuleForm } from "./RuleForm";
import { RulePanel } from "./RulePanel";
import { actionsText, filterText } from "./ruleText";

function describe(rule: Element, index: number) {
  const fields = fieldsOf(rule);
  return {
    name: fields.id || `Rule ${index + 1}`,
    filter: filterText(fields),
    effect: actionsText(fields),
    disabled: !fields.enabled,
  };
}

export function Lifecycle({ bucket }: { bucket: string }) {
  return (
    <RulePanel
      bucket={bucket}
      title="Lifecycle rules"
      setting="lifecycle"
      element="Rule"
      noun="lifecycle rule"
      empty="No rules. A rule deletes old objects, versions or incomplete uploads, or moves objects to another class."
      describe={describe}
      Form={RuleForm}
    />
  );
}
