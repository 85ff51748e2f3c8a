/** A Kubernetes CronJob as a schedule of the task `container`. Unsupported fields that change its behaviour are refused. */
import { readDuration } from "@baton/sdk/time";
import { z } from "zod";

import { MAX_ATTEMPTS_MAX } from "../../base/limits.ts";
import type { SpecProblem } from "../../base/names.ts";
import { readShape } from "../../base/shape/read-shape.ts";
import type { ScheduleEntry } from "../../schedules/domain/schedules-file.ts";
import { withoutReferences } from "./imported-schedule.ts";

const NO_EQUIVALENT =
  "has no equivalent in the task container; remove it, or write the schedule by hand";
const absent = z
  .unknown()
  .refine((value) => value === null || (Array.isArray(value) && value.length === 0), NO_EQUIVALENT)
  .optional();
const one = z.literal(1, NO_EQUIVALENT).nullish();
const texts = z.array(z.string());
const quantity = z.union([z.string(), z.number()]).transform(String);

const Variable = z.object({
  name: z.string().regex(/^[A-Za-z_]\w*$/, "must be letters, digits and _"),
  value: z.string().default(""),
  valueFrom: z
    .object({
      secretKeyRef: z.object(
        { name: z.string(), key: z.string() },
        "must be given: only secrets can be imported",
      ),
    })
    .optional(),
});
const Container = z.looseObject({
  name: z.string().optional(),
  image: z.string(),
  command: texts.optional(),
  args: texts.optional(),
  env: z.array(Variable).default([]),
  imagePullPolicy: z.enum(["Always", "IfNotPresent", "Never"]).optional(),
  resources: z
    .object({
      limits: z.looseObject({ cpu: quantity.optional(), memory: quantity.optional() }).optional(),
    })
    .optional(),
  envFrom: absent,
  volumeMounts: absent,
  workingDir: absent,
});
const Pod = z.looseObject({
  containers: z.tuple([Container], "must have exactly one container"),
  restartPolicy: z.string().optional(),
  activeDeadlineSeconds: z.int().min(1).optional(),
  initContainers: absent,
});
const Job = z.looseObject({
  template: z.object({ spec: Pod }),
  backoffLimit: z.int().min(0).default(6),
  activeDeadlineSeconds: z.int().min(1).optional(),
  parallelism: one,
  completions: one,
});
const Spec = z.looseObject({
  schedule: z.string(),
  timeZone: z.string().nullish(),
  concurrencyPolicy: z.enum(["Allow", "Forbid", "Replace"]).default("Allow"),
  suspend: z.boolean().default(false),
  jobTemplate: z.object({ spec: Job }),
});
const CronJob = z.object({
  metadata: z.object({ name: z.string(), namespace: z.string().default("default") }),
  spec: Spec,
});

/** Kubernetes fills these in, and they do not change the work. */
const HARMLESS = new Set([
  "successfulJobsHistoryLimit",
  "failedJobsHistoryLimit",
  "ttlSecondsAfterFinished",
  "dnsPolicy",
  "schedulerName",
  "terminationGracePeriodSeconds",
  "terminationMessagePath",
  "terminationMessagePolicy",
]);
const OVERLAPS = { Allow: "allow", Forbid: "skip", Replace: "cancel_running" } as const;
const PULLS = { Always: "always", IfNotPresent: "if_missing", Never: "never" } as const;
const CONTAINER_MS_MAX = 24 * 60 * 60_000;
const CONTAINER = "spec.jobTemplate.spec.template.spec.containers[0]";

export type ReadCronJob =
  | {
      readonly kind: "schedule";
      readonly entry: ScheduleEntry;
      readonly isSuspended: boolean;
      readonly image: string;
      readonly secrets: readonly string[];
      /** Names of the fields that have no effect. */
      readonly ignored: readonly string[];
    }
  | { readonly kind: "problems"; readonly problems: readonly SpecProblem[] };

export function readCronJob(
  value: unknown,
  options: { readonly prefix: string; readonly timeZone?: string },
): ReadCronJob {
  const { value: cronJob, problems } = readShape(CronJob, value);
  if (cronJob === undefined) return { kind: "problems", problems };
  const { metadata, spec } = cronJob;
  const job = spec.jobTemplate.spec;
  const pod = job.template.spec;
  const [container] = pod.containers;
  const { cpu, memory, ...otherLimits } = container.resources?.limits ?? {};
  const [cpus, bytes] = [amountOf(cpu), amountOf(memory)];
  if (Number.isNaN(cpus) || Number.isNaN(bytes)) {
    const field = `${CONTAINER}.resources.limits`;
    return {
      kind: "problems",
      problems: [{ field, message: `${field} must be quantities such as 500m or 256Mi` }],
    };
  }
  const { env, secrets, expand } = environmentOf(container.env);
  const input = {
    image: container.image,
    command: container.command?.length ? container.command.map(expand) : undefined,
    args: container.args?.map(expand),
    env,
    cpus,
    memoryMegabytes: bytes && Math.ceil(bytes / 2 ** 20),
    pull: PULLS[
      container.imagePullPolicy ?? (isPinned(container.image) ? "IfNotPresent" : "Always")
    ],
    timeoutMs: Math.min((pod.activeDeadlineSeconds ?? Infinity) * 1_000, CONTAINER_MS_MAX),
  };
  const scope = metadata.namespace === "default" ? "" : `${metadata.namespace}:`;
  const entry: ScheduleEntry = {
    name: `${options.prefix}${scope}${metadata.name}`,
    description: `CronJob ${metadata.namespace}/${metadata.name}`,
    rule: { ...ruleOf(spec.schedule), timeZone: spec.timeZone ?? options.timeZone },
    policy: { overlap: OVERLAPS[spec.concurrencyPolicy], catchUp: "last" },
    job: {
      task: "container",
      input,
      maxAttempts: Math.min(job.backoffLimit + 1, MAX_ATTEMPTS_MAX),
      // The back-off of a Job.
      retry: { strategy: "exponential", baseMs: 10_000, maxMs: 360_000, jitter: "none" },
      deadlineMs: job.activeDeadlineSeconds && job.activeDeadlineSeconds * 1_000,
    },
  };
  const ignored = [
    othersOf(spec, Spec),
    othersOf(job, Job),
    othersOf(pod, Pod),
    othersOf(container, Container),
    Object.keys(otherLimits),
  ].flat();
  return {
    kind: "schedule",
    entry,
    isSuspended: spec.suspend,
    image: container.image,
    secrets,
    ignored,
  };
}

function isPinned(image: string): boolean {
  return image.slice(image.lastIndexOf("/") + 1).includes(":") && !image.endsWith(":latest");
}

function othersOf(fields: object, { shape }: z.ZodObject): readonly string[] {
  return Object.entries(fields)
    .filter(
      ([name, value]) =>
        !Object.hasOwn(shape, name) &&
        !HARMLESS.has(name) &&
        !/^(?:null|\{\}|\[\])$/.test(JSON.stringify(value)),
    )
    .map(([name]) => name);
}

/** In Kubernetes, `?` is `*`, and a day field with a step counts as restricted. */
function ruleOf(schedule: string): ScheduleEntry["rule"] {
  const intervalMs = readDuration(/^@every (.*)$/.exec(schedule.trim())?.[1] ?? "");
  if (intervalMs !== undefined) return { every: { intervalMs } };
  const fields = schedule.replaceAll("?", "*").trim().split(/\s+/);
  const [day = "*", month = "*", weekday = "*"] = fields.slice(-3);
  const isFree = (field: string): boolean => /^\*(?:\/1)?$/.test(field);
  if (fields.length < 5 || isFree(day) || isFree(weekday)) return { cron: fields.join(" ") };
  const days = [day.replace(/^\*/, "1-31"), month, weekday.replace(/^\*/, "0-6")];
  return { cron: [...fields.slice(0, -3), ...days].join(" ") };
}

interface Environment {
  readonly env: Readonly<Record<string, string>>;
  readonly secrets: readonly string[];
  /** Replaces `$(NAME)` as Kubernetes does. */
  readonly expand: (text: string) => string;
}

function environmentOf(variables: readonly z.output<typeof Variable>[]): Environment {
  const env = new Map<string, string>();
  const secrets: string[] = [];
  // `$$` is an escaped `$`. A NUL behind that `$` keeps `$$(NAME)` from being expanded, and is removed afterwards.
  const expand = (text: string): string =>
    text
      .replaceAll(/\$\$/g, "$\0")
      .split(/(\$\(\w+\))/)
      .map(
        (part) =>
          env.get(/^\$\((\w+)\)$/.exec(part)?.[1] ?? "") ??
          withoutReferences(part.replaceAll("\0", "")),
      )
      .join("");
  for (const { name, value, valueFrom } of variables) {
    const secret =
      valueFrom &&
      `${valueFrom.secretKeyRef.name}-${valueFrom.secretKeyRef.key}`.replaceAll(".", "-");
    if (secret !== undefined) secrets.push(secret);
    env.set(name, secret === undefined ? expand(value) : `\${secret.${secret}}`);
  }
  return { env: Object.fromEntries(env), secrets, expand };
}

const SUFFIXES = ["", "k", "M", "G", "T"];

/** Cores or bytes. NaN for anything but a quantity. */
function amountOf(text: string | undefined): number | undefined {
  if (text === undefined) return undefined;
  const [, number, suffix = "", binary] = /^([\d.]+(?:e\d+)?)(?:([mkKMGT])(i)?)?$/.exec(text) ?? [];
  if (suffix === "m") return Number(number) / 1_000;
  return (
    Number(number) *
    (binary === undefined ? 1_000 : 1_024) ** SUFFIXES.indexOf(suffix.replace("K", "k"))
  );
}
