import { useState, useMemo } from "react";

import type { Send } from "../api/use-change.ts";
import { readYaml, yamlText, hasComments } from "../json/yaml-text.ts";
import type { LineFault } from "./code-editor.tsx";
import { Consent } from "./fields.tsx";
import { FormDialog } from "./form-dialog.tsx";
import { JsonEditor } from "./json-editor.tsx";

export const NO_FAULTS: readonly LineFault[] = [];

interface YamlDialogProps {
  readonly title: string;
  readonly help: string;
  /** JSON text to start from. */
  readonly json: string;
  readonly onSave: (send: Send, value: object) => Promise<unknown>;
  readonly onClose: () => void;
}

/** Edits a small definition as YAML. */
export function YamlDialog({ title, help, json, onSave, onClose }: YamlDialogProps) {
  const [text, setText] = useState(() => yamlText(json));
  return (
    <FormDialog
      title={title}
      action="Save"
      isWide
      onClose={onClose}
      onSubmit={async (send) => onSave(send, readYaml(text))}
    >
      <p>{help}</p>
      <JsonEditor label="Definition" value={text} onChange={setText} yamlFaults={NO_FAULTS} />
      <LostComments yaml={text} />
    </FormDialog>
  );
}

/** The server stores definitions as JSON, so a form asks before it drops the comments of a YAML text. */
export function LostComments({ yaml }: { readonly yaml: string }) {
  const isCommented = useMemo(() => hasComments(yaml), [yaml]);
  return (
    isCommented && <Consent warning="Baton does not store comments" consent="Drop the comments" />
  );
}
