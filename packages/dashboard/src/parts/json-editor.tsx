import { lazy, Suspense } from "react";
import type { JsonEditorProps } from "./code-editor.tsx";
import { useEdit } from "./form-context.ts";
import styles from "./json-editor.module.css";

const CodeEditor = lazy(async () => ({ default: (await import("./code-editor.tsx")).CodeEditor }));

/** A plain field needs seconds to lay out more. */
const PLAIN_CHARACTERS_MAX = 20_000;

/** Edits JSON or YAML as text. Until the editor is here, a plain field does the same for short texts. */
export function JsonEditor({ onChange, ...others }: JsonEditorProps) {
  const edit = useEdit();
  const change = (text: string) => {
    // The editor also reports a text that it was given.
    if (text !== others.value) edit();
    onChange?.(text);
  };
  const props = { ...others, ...(onChange && { onChange: change }) };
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
