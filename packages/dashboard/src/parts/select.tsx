import type { ComponentProps } from "react";

interface SelectProps extends Omit<ComponentProps<"select">, "onChange" | "children"> {
  /** Names, or values with their texts. */
  readonly options: readonly (string | readonly [value: string | number, text: string])[];
  readonly onChange: (value: string) => void;
}

export function Select({ options, onChange, ...attributes }: SelectProps) {
  return (
    <select {...attributes} onChange={(event) => onChange(event.target.value)}>
      {options.map((option) => {
        const [value, text] = typeof option === "string" ? [option, option] : option;
        return (
          <option key={value} value={value}>
            {text}
          </option>
        );
      })}
    </select>
  );
}
