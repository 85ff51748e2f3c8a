/** A change of one waiting job, or of many, as the user types it. */
import type { JobChange } from "../../api/queries.ts";
import { useObstacle } from "../../parts/form-context.ts";
import { NameField } from "../../parts/name-field.tsx";
import { DurationField, durationOf, NumberField, numberOf } from "../../parts/number-fields.tsx";

/** An empty field leaves that property as it is. */
export type TypedChange = Readonly<Record<"start" | "priority" | "queue", string>>;

export const NO_CHANGE: TypedChange = { start: "", priority: "", queue: "" };
export const PRIORITIES = { min: -100, max: 100 } as const;

export function changeOf({ start, priority, queue }: TypedChange): JobChange {
  return {
    delayMs: durationOf(start),
    priority: numberOf(priority),
    queue: queue.trim() || undefined,
  };
}

interface ChangeFieldsProps {
  readonly typed: TypedChange;
  readonly onChange: (typed: TypedChange) => void;
}

export function ChangeFields({ typed, onChange }: ChangeFieldsProps) {
  const isEmpty = Object.values(typed).every((text) => text.trim() === "");
  useObstacle(isEmpty ? "Enter a start, a priority or a queue." : undefined);
  const field = (name: keyof TypedChange) => ({
    value: typed[name],
    onChange: (text: string) => onChange({ ...typed, [name]: text }),
  });
  return (
    <>
      <DurationField label="Start: now, or after a time such as 15m" {...field("start")} />
      <NumberField label="Priority: -100 to 100" {...PRIORITIES} {...field("priority")} />
      <NameField kind="queue" label="New queue" {...field("queue")} />
    </>
  );
}
