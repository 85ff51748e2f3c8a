/** Fields for numbers and durations. The form keeps their text, and reads it with `numberOf` or `durationOf` when it is submitted. */
import {
  DURATION_EXAMPLES,
  durationHint,
  readMilliseconds,
} from "../../../sdk/src/time/duration.ts";
import { numberText } from "./count-text.ts";
import { Field, type FieldProps } from "./fields.tsx";
import { exactDuration } from "./time-text.ts";

type TextProps = Omit<FieldProps, "type" | "fault" | "hint">;

/** No comma, which is a decimal point to some people and separates thousands for others. */
const NUMBER = /^[+-]?(?:\d+(?:\.\d+)?|\.\d+)$/;

/** @returns undefined for an empty text, and for one that `<NumberField>` refuses as no number */
export function numberOf(text: string): number | undefined {
  return NUMBER.test(text.trim()) ? Number(text) : undefined;
}

interface NumberFieldProps extends TextProps {
  readonly min: number;
  readonly max?: number;
  readonly hasFractions?: boolean;
}

export function NumberField(props: NumberFieldProps) {
  const { min, max = Number.MAX_SAFE_INTEGER, hasFractions = false, ...field } = props;
  const faultOf = (number: number | undefined) => {
    if (number === undefined || !(hasFractions || Number.isInteger(number)))
      return hasFractions ? "Enter a number such as 2 or 0.5." : "Enter a whole number.";
    if (number < min) return `Enter at least ${numberText(min)}.`;
    return number > max ? `Enter at most ${numberText(max)}.` : undefined;
  };
  const isEmpty = field.value.trim() === "" && (field.value === "" || field.isRequired !== true);
  return <Field {...field} fault={isEmpty ? undefined : faultOf(numberOf(field.value))} />;
}

/** Milliseconds, as the CLI reads them; `now` is 0. @returns undefined for an empty text, and for one that is no duration */
export function durationOf(text: string): number | undefined {
  return text.trim().toLowerCase() === "now" ? 0 : readMilliseconds(text);
}

/** It shows how it has read the text, because a number without a unit is milliseconds. */
export function DurationField({ minMs = 0, ...field }: TextProps & { readonly minMs?: number }) {
  const { value, isRequired } = field;
  const ms = durationOf(value);
  const isEmpty = value.trim() === "" && (value === "" || isRequired !== true);
  const faultOf = () => {
    if (ms === undefined)
      return `Enter a duration such as ${DURATION_EXAMPLES}, not “${value.trim()}”${durationHint(value)}.`;
    return ms < minMs
      ? `Enter at least ${exactDuration(minMs)}. This is ${exactDuration(ms)}.`
      : undefined;
  };
  return (
    <Field
      {...field}
      fault={isEmpty ? undefined : faultOf()}
      hint={ms ? `That is ${exactDuration(ms)}.` : undefined}
    />
  );
}
