/** Asks before a form uses a queue or task that does not exist. Jobs in a misspelt queue wait for ever, and its limit limits nothing. */
import { useQuery } from "@tanstack/react-query";
import { useId } from "react";

import { useLacks } from "../api/identity.ts";
import { queues, tasks } from "../api/queries.ts";
import { visibleText } from "../json/format-json.ts";
import { Consent, Field, type FieldProps } from "./fields.tsx";
import { useObstacle } from "./form-context.ts";

type Kind = "queue" | "task";

/** The default queue is listed only once it has been used. Some fields for tasks also take other things, with a prefix. */
const UNLISTED = { queue: /^default$/, task: /^(?:workflow|webhook|channel):/ } as const;

/** The names in a text with commas between them. */
export function namesIn(text: string): readonly string[] {
  return text.split(/[\s,]+/).filter((name) => name !== "");
}

function useKnownNames(kind: Kind) {
  const mayRead = !useLacks(`${kind}s:read`);
  const ofQueues = useQuery({ ...queues, enabled: mayRead && kind === "queue" });
  const ofTasks = useQuery({ ...tasks, enabled: mayRead && kind === "task" });
  const { data, isLoading } = kind === "queue" ? ofQueues : ofTasks;
  return { known: data?.map(({ name }) => name), isLoading };
}

interface UnknownNamesProps {
  readonly kind: Kind;
  readonly names: readonly string[];
}

/** Nothing if all of them exist. Otherwise the form can be submitted only after the user has agreed. */
export function UnknownNames({ kind, names }: UnknownNamesProps) {
  const { known, isLoading } = useKnownNames(kind);
  const unknown = names.filter(
    (name) => known?.includes(name) !== true && !UNLISTED[kind].test(name),
  );
  useObstacle(isLoading && unknown.length > 0 ? `Looking up the ${kind} …` : undefined);
  if (isLoading || unknown.length === 0) return null;
  const text = visibleText(unknown.map((name) => `“${name}”`).join(" or "));
  const warning =
    known === undefined
      ? `Cannot check whether a ${kind} is called ${text}`
      : `No ${kind} is called ${text}`;
  return <Consent warning={warning} consent="Use it anyway" />;
}

interface NameFieldProps extends FieldProps {
  readonly kind: Kind;
  /** The text may have several names, which `namesIn` reads. */
  readonly isList?: boolean;
  /** The names that are saved already, and need no question. */
  readonly stored?: readonly (string | null | undefined)[] | undefined;
}

/** A field for the name of a queue or task, which suggests the known ones. */
export function NameField({ kind, isList = false, stored = [], ...field }: NameFieldProps) {
  const id = useId();
  const { known = [] } = useKnownNames(kind);
  const names = isList ? namesIn(field.value) : [field.value.trim()];
  return (
    <div>
      <Field {...field} list={id} />
      <datalist id={id}>
        {known.map((name) => (
          <option key={name} value={name} />
        ))}
      </datalist>
      <UnknownNames kind={kind} names={names.filter((name) => name && !stored.includes(name))} />
    </div>
  );
}
