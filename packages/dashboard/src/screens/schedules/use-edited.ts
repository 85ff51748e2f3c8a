import { useState } from "react";

export interface Edited<Value> {
  readonly value: Value;
  readonly set: (value: Value) => void;
  /** The stored value on which the field builds, as JSON text. As a `key`, it resets a control that keeps a text of its own. */
  readonly basis: string;
  /** The stored value has changed since the user began to edit it, so saving would replace that change. */
  readonly isOvertaken: boolean;
}

/** A field of a form that follows the stored value until the user edits it, and then keeps what was typed. */
export function useEdited<Value>(stored: Value): Edited<Value> {
  const [own, setOwn] = useState<{ readonly value: Value; readonly basis: string }>();
  const storedText = JSON.stringify(stored);
  const basis = own?.basis ?? storedText;
  return {
    value: own === undefined ? stored : own.value,
    set: (value) => setOwn({ value, basis }),
    basis,
    isOvertaken: basis !== storedText,
  };
}
