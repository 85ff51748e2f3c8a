/** The API's schemas for limits of jobs, which job-limit.ts checks and applies, and for the keys of the limits of steps. */
import { Type } from "typebox";

import { instant, optional, resource, type View } from "../../../base/schema.ts";
import { WHEN_FULL } from "./when-full.ts";

const Rate = Type.Object(
  {
    count: Type.Integer(),
    perMs: Type.Integer(),
    burst: optional(Type.Integer({ description: "Burst size. Default 1." })),
    isWindowed: optional(
      Type.Boolean({
        default: false,
        description:
          "Uses fixed windows of `perMs`, aligned to UTC, instead of evenly spaced starts.",
      }),
    ),
  },
  {
    additionalProperties: false,
    description: "Rate limit per key. Starts are evenly spaced, except for a burst.",
  },
);
export type JobRate = View<typeof Rate>;

const BreakerSettings = Type.Object(
  {
    failures: optional(
      Type.Integer({ description: "Consecutive failures that trip the breaker. Default 5." }),
    ),
    probeMs: optional(
      Type.Integer({
        description:
          "The wait before the first probe. It doubles after each failed probe. Default 5 seconds.",
      }),
    ),
    probeMaxMs: optional(
      Type.Integer({ description: "The longest wait between two probes. Default 5 minutes." }),
    ),
    giveUpMs: optional(
      Type.Integer({
        description:
          "Once the breaker has been tripped for this long, a failed probe uses up an attempt of its job. Default 24 hours.",
      }),
    ),
  },
  {
    additionalProperties: false,
    description:
      "A circuit breaker for each key. While the attempts of a key keep failing, its jobs wait and keep their attempts. `{}` has the defaults.",
  },
);
export type Breaker = View<typeof BreakerSettings>;

/** What a caller sets. */
export const limitOptions = {
  queue: optional(Type.String({ description: "Only for jobs of this queue." })),
  task: optional(Type.String({ description: "Only for jobs of this task." })),
  key: optional(
    Type.String({
      description:
        "A template such as `${input.customerId}`. Jobs with one value share the permits. A limit of a task or queue " +
        "refuses a submit without a value, unless the reference ends in `?`: `${input.customerId?}`. Absent: all jobs share them.",
    }),
  ),
  count: optional(Type.Integer({ description: "Permits per key. Absent: no concurrency limit." })),
  rate: optional(Rate),
  breaker: optional(BreakerSettings),
  permits: optional(
    Type.String({
      description:
        "How many permits a job takes: a number, or a template that gives one. Default 1.",
    }),
  ),
  weight: optional(
    Type.String({
      description:
        "Keys share their queue by weight: a number, or a template that gives one. Absent: first come, first served.",
    }),
  ),
  whenFull: optional(
    Type.Enum(WHEN_FULL, {
      type: "string",
      default: "wait",
      description:
        "What happens to a new job when the unfinished ones with its key take all permits. `refuse`: the submit fails with " +
        "`job_limit_reached`. `drop`: the job ends at once as cancelled. `replace`: the oldest one is cancelled. Default `wait`.",
    }),
  ),
  ordered: optional(
    Type.Boolean({
      description:
        "The jobs of a key run one at a time, in the order in which they were accepted. Only `false` ends the order of a limit.",
    }),
  ),
  whenDead: optional(
    Type.Enum(["block", "skip"], {
      type: "string",
      description: "With `ordered`: whether a dead job blocks its key. Default `block`.",
    }),
  ),
  counts: optional(
    Type.Enum(["items", "batches"], {
      type: "string",
      description: "What `count` and `rate` count for a batch handler. Default `items`.",
    }),
  ),
  sharedAs: optional(
    Type.String({
      description: "With `ordered`: limits with the same name here keep one order for equal keys.",
    }),
  ),
};

export const LimitDefinition = Type.Object(
  { name: Type.String(), ...limitOptions },
  { additionalProperties: false },
);
export type JobLimit = View<typeof LimitDefinition> & { readonly updatedAt?: Date | undefined };

export const Limit = resource(
  {
    ...LimitDefinition.properties,
    rate: optional(resource(Rate.properties)),
    breaker: optional(resource(BreakerSettings.properties)),
    updatedAt: Type.Optional(Type.Unsafe<Date | undefined>(instant())),
    keys: Type.Array(
      resource({
        key: Type.String(),
        inUse: Type.Integer(),
        waitingCount: Type.Integer({ description: "Jobs that wait for it, up to 10,000." }),
        blockedBy: optional(
          Type.String({ description: "The dead job that blocks this ordered key." }),
        ),
      }),
      {
        description: "The keys that are blocked, and those with the most permits in use.",
      },
    ),
  },
  { $id: "Limit", description: "A concurrency limit, rate limit or fair share." },
);
export type JobLimitView = View<typeof Limit>;

export const StepLimitUse = resource(
  {
    name: Type.String(),
    key: optional(Type.String()),
    count: limitOptions.count,
    rate: Limit.properties.rate,
    inUse: Type.Integer({ description: "Permits of running steps." }),
    waitingCount: Type.Integer({ description: "Steps that wait for it." }),
  },
  {
    $id: "StepLimitUse",
    description: "One key of a limit of steps. Its count and rate are those of its latest step.",
  },
);
export type StepLimitUseView = View<typeof StepLimitUse>;

export const TrippedBreaker = resource(
  {
    limit: Type.String(),
    key: Type.String({ description: "Empty if the limit has no key." }),
    trippedAt: instant(),
    nextProbeAt: instant(),
    lastError: optional(
      Type.String({
        description: "The code and message of the latest failure. Needs payloads:read.",
      }),
    ),
    jobId: optional(Type.String({ description: "The job of that failure, in a limit of jobs." })),
    runId: optional(Type.String({ description: "The run of that failure, in a limit of steps." })),
  },
  {
    $id: "TrippedBreaker",
    description: "A key whose attempts keep failing, so that its jobs or steps wait.",
  },
);
export type TrippedBreakerView = View<typeof TrippedBreaker>;
