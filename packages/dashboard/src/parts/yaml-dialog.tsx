import { useState } from "react";

import { readYaml, yamlText } from "../json/yaml-text.ts";
import type { LineFault } from "./code-editor.tsx";
import { FormDialog } from "./form-dialog.tsx";
import { JsonEditor } from "./json-editor.tsx";

export const NO_FAULTS: readonly LineFault[] = [];

interface YamlDialogProps {
  readonly title: string;
  readonly help: string;
  /** JSON text to start from. */
  readonly json: string;
  readonly onSave: (value: object) => Promise<unknown>;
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
      onSubmit={async () => onSave(readYaml(text))}
    >
      <p>{help}</p>
      <JsonEditor label="Definition" value={text} onChange={setText} yamlFaults={NO_FAULTS} />
    </FormDialog>
  );
}
