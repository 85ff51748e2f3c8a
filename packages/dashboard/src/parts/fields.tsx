/** Fields of forms. Each keeps the text as it was typed. */
import { useId, useState, type InputHTMLAttributes } from "react";

import { useObstacle } from "./form-context.ts";
import { Note } from "./note.tsx";
import styles from "./dialog.module.css";

export interface FieldProps extends Pick<
  InputHTMLAttributes<HTMLInputElement>,
  "placeholder" | "list" | "autoFocus"
> {
  readonly label: string;
  readonly value: string;
  readonly onChange: (value: string) => void;
  readonly type?: "text" | "datetime-local";
  readonly isRequired?: boolean;
  /** Why the text is refused. The form cannot be submitted meanwhile. */
  readonly fault?: string | undefined;
  /** How the text is understood. */
  readonly hint?: string | undefined;
}

/** It has no maximum length, at which a browser would cut pasted text. The server says when a text is too long. */
export function Field({ label, onChange, isRequired, fault, hint, ...attributes }: FieldProps) {
  const id = useId();
  useObstacle(fault && `Correct the field “${label.split(/:| \(/)[0]}”.`);
  return (
    <div>
      <label>
        {label}
        <input
          {...attributes}
          className={styles.input}
          onChange={(event) => onChange(event.target.value)}
          required={isRequired}
          autoComplete="off"
          aria-invalid={fault !== undefined}
          aria-describedby={id}
        />
      </label>
      <p id={id} className={fault === undefined ? styles.hint : styles.fault}>
        {fault ?? hint}
      </p>
    </div>
  );
}

interface ChoicesProps {
  readonly label: string;
  readonly names: readonly string[];
  readonly chosen: readonly string[];
  readonly onChange: (chosen: readonly string[]) => void;
}

/** A checkbox for each name. */
export function Choices({ label, names, chosen, onChange }: ChoicesProps) {
  return (
    <fieldset className={styles.choices}>
      <legend>{label}</legend>
      {names.map((name) => (
        <label key={name}>
          <input
            type="checkbox"
            checked={chosen.includes(name)}
            onChange={({ target }) =>
              onChange(target.checked ? [...chosen, name] : chosen.filter((one) => one !== name))
            }
          />
          {name}
        </label>
      ))}
    </fieldset>
  );
}

interface ConsentProps {
  readonly warning: string;
  /** The label of the checkbox. */
  readonly consent: string;
}

/** A warning that the user must accept before the form can be submitted. Another warning must be accepted anew. */
export function Consent({ warning, consent }: ConsentProps) {
  const [accepted, setAccepted] = useState<string>();
  const isAccepted = accepted === warning;
  useObstacle(isAccepted ? undefined : "Answer the warning above.");
  return (
    <Note look="warning" title={warning}>
      <div className={styles.choices}>
        <label>
          <input
            type="checkbox"
            checked={isAccepted}
            onChange={({ target }) => setAccepted(target.checked ? warning : undefined)}
          />
          {consent}
        </label>
      </div>
    </Note>
  );
}

/** Above this the number must be typed. */
const UNASKED_MAX = 100;

/** The field in which an operator confirms a large number of jobs, runs or steps. */
export function TypedCount({ count }: { readonly count: number }) {
  const [typed, setTyped] = useState("");
  const mustType = count > UNASKED_MAX;
  const isRight = typed.replaceAll(/[\s,]/g, "") === String(count);
  useObstacle(mustType && !isRight ? "Confirm the number above." : undefined);
  return (
    mustType && <Field label={`Type ${count} to continue`} value={typed} onChange={setTyped} />
  );
}
