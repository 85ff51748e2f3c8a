/** The options that a subscription gives to its jobs or runs. */
import type { JobOptions, RunOptions } from "../gen/options.ts";
import { JOB_OPTIONS, RUN_OPTIONS } from "../jobs/option-table.ts";
import type { OptionTable } from "../jobs/option.ts";
import { readOptions } from "../time/time-options.ts";

const { inputContentType: _payloadsAreJson, fillSecrets: _fill, ...OF_JOBS } = JOB_OPTIONS;

const APPLY_WHEN_FULL = {
  kind: "boolean",
  about:
    "If true, a full limit drops, refuses or replaces as its whenFull says. If false, the event's job waits.",
} as const;

/** Without `reject`, which would fail the emit, and so keep the event from all other subscribers. */
const RUN_ON_CONFLICT = {
  ...RUN_OPTIONS.onConflict,
  choices: ["return_existing", "start_after"],
  about: "If an unfinished run has the unique key: start no run, or start when that run has ended.",
} as const;

/** By the kind of subscriber. */
export const START_OPTIONS: {
  readonly task: Omit<typeof JOB_OPTIONS, "inputContentType" | "fillSecrets"> & {
    readonly applyWhenFull: typeof APPLY_WHEN_FULL;
  };
  readonly workflow: Omit<typeof RUN_OPTIONS, "onConflict"> & {
    readonly onConflict: typeof RUN_ON_CONFLICT;
  };
} = {
  task: { ...OF_JOBS, applyWhenFull: APPLY_WHEN_FULL },
  workflow: { ...RUN_OPTIONS, onConflict: RUN_ON_CONFLICT },
};

/** Those of jobs for a task, and those of runs for a workflow. Keys, tags and `runAt` can be templates. */
export type StartOptions = Omit<JobOptions, "inputContentType" | "fillSecrets" | "onConflict"> &
  RunOptions;

export function isStartOption(kind: keyof typeof START_OPTIONS, name: string): boolean {
  return [name, `${name}Ms`].some((one) => Object.hasOwn(START_OPTIONS[kind], one));
}

/** With durations as milliseconds. The server checks the values. @throws BatonError invalid_argument */
export function readStartOptions(table: OptionTable, given: object): object {
  const entries = Object.entries(readOptions(given, Object.keys(table))).map(
    ([name, value]: [string, unknown]) => {
      const option = table[name];
      return [
        name,
        option?.kind === "group" && value instanceof Object
          ? readStartOptions(option.fields, value)
          : value,
      ] as const;
    },
  );
  return Object.fromEntries(entries);
}
