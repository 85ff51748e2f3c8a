import { lazy, Suspense } from "react";
import styles from "./json-editor.module.css";

export interface LineFault {
  /** From 1; 0 where it has no place. */
  readonly line: number;
  readonly message: string;
}

export interface JsonEditorProps {
  readonly label: string;
  readonly value: string;
  /** Absent: the text can only be read. */
  readonly onChange?: (value: string) => void;
  /** Faults against it are marked in the text. */
  readonly schema?: unknown;
  /** The text is YAML, and these are its faults. */
  readonly yamlFaults?: readonly LineFault[];
}

const CodeEditor = lazy(async () => ({ default: (await import("./code-editor.tsx")).CodeEditor }));

/** A plain field needs seconds to lay out more. */
const PLAIN_CHARACTERS_MAX = 20_000;

/** Edits JSON or YAML as text. Until the editor is here, a plain field does the same for short texts. */
export function JsonEditor(props: JsonEditorProps) {
  return (
    <div className={styles.editor}>
      <Suspense fallback={<PlainEditor {...props} />}>
        <CodeEditor {...props} />
      </Suspense>
    </div>
  );
}

function PlainEditor({ label, value, onChange }: JsonEditorProps) {
  if (value.length > PLAIN_CHARACTERS_MAX) return null;
  return (
    <textarea
      aria-label={label}
      value={value}
      readOnly={onChange === undefined}
      onChange={(event) => onChange?.(event.target.value)}
      spellCheck={false}
    />
  );
}
