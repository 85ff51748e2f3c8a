/** What a schedule consists of, and the check of one that comes from outside. */
import { checkTemplate } from "../../base/expression/template-input.ts";
import { CATCH_UP_WINDOW_MS_MAX, DESCRIPTION_CHARACTERS_MAX } from "../../base/limits.ts";
import { checkText, checkName, type SpecProblem } from "../../base/names.ts";
import { readShape } from "../../base/shape/read-shape.ts";
import { checkRunOptions, checkSpec } from "../../engine/jobs/domain/check-spec.ts";
import type { JobTarget, RunOptions } from "../../engine/jobs/domain/job-target.ts";
import { checkRule, type RuleBounds } from "./check-rule.ts";
import type { CustomKinds } from "./custom-ticks.ts";
import { SchedulePolicy, type Calendar, type ScheduleRule } from "./rule.ts";
import { TICK_PROPERTIES } from "./tick-context.ts";

export interface ScheduleTarget {
  readonly job: JobTarget;
  /** Only where the task names a workflow. */
  readonly run?: RunOptions | undefined;
  /** The schedule that this one was translated from, as a compatibility door took it. */
  readonly origin?: unknown;
}

export interface ScheduleSpec {
  readonly name: string;
  readonly description?: string | undefined;
  readonly rule: ScheduleRule;
  readonly policy: SchedulePolicy;
  readonly target: ScheduleTarget;
}

/** A schedule as it comes from a door: JSON values of unknown shape, and a job whose names are translated. */
export interface ScheduleRequest {
  readonly name: string;
  readonly description?: string | undefined;
  readonly rule: unknown;
  /** Absent: the defaults. */
  readonly policy?: unknown;
  readonly job: JobTarget;
  readonly run?: RunOptions | undefined;
  readonly origin?: unknown;
}

export type CheckedSchedule =
  | { readonly kind: "schedule"; readonly spec: ScheduleSpec }
  | { readonly kind: "problems"; readonly problems: readonly SpecProblem[] };

/** The schedule of a request, or everything that is wrong with it. @param calendars all that its rule may name */
export function checkSchedule(
  request: ScheduleRequest,
  calendars: readonly Calendar[],
  { kinds, stored }: Pick<RuleBounds, "stored"> & { readonly kinds: CustomKinds },
): CheckedSchedule {
  const { name, description, job, run, origin } = request;
  const rule = checkRule(request.rule, { calendars, kinds, stored });
  const policy = readShape(SchedulePolicy, request.policy ?? {}, { path: "policy" });
  const problems = [
    checkName("name", name),
    checkText("description", description, DESCRIPTION_CHARACTERS_MAX),
    ...(rule.kind === "problems" ? rule.problems : []),
    ...policy.problems,
    inJob(checkSpec(job)),
    checkRunOptions(run ?? {}),
    inJob(checkTemplate(JSON.parse(job.input), ["tick"], { tick: TICK_PROPERTIES })),
  ].filter((problem) => problem !== undefined);
  if (rule.kind === "problems" || policy.value === undefined || problems.length > 0) {
    return { kind: "problems", problems };
  }
  const target = { job, run, origin };
  return {
    kind: "schedule",
    spec: {
      name,
      description,
      rule: rule.rule,
      policy: coveringPeriods(policy.value, job),
      target,
    },
  };
}

/**
 * Gives a schedule whose input refers to its period the defaults that run every tick. Otherwise the period of a skipped tick would be in no
 * job. They are stored with the schedule, so its views show them, and a schedule that was stored without them keeps its behaviour.
 */
function coveringPeriods(policy: SchedulePolicy, { input }: JobTarget): SchedulePolicy {
  if (!/\$\{[^}]*\btick\W+interval(Start|End)\b/.test(input)) return policy;
  const { overlap = "buffer_all" } = policy;
  // The other choices drop ticks on purpose. With them, catching up could run the oldest missed tick, and skip the latest.
  if (overlap !== "buffer_all" && overlap !== "allow") return policy;
  const { catchUp = "all", catchUpWindowMs = CATCH_UP_WINDOW_MS_MAX } = policy;
  if (catchUp !== "all") return { ...policy, overlap };
  return { ...policy, overlap, catchUp, catchUpWindowMs };
}

/** Names the field as the request does. */
function inJob(problem: SpecProblem | undefined): SpecProblem | undefined {
  return problem && { field: `job.${problem.field}`, message: `job.${problem.message}` };
}
