/**
 * Validates the definitions of job limits, and computes which permits a job needs.
 *
 * A limit says which jobs it covers, and has a template that gives each job a key. A job needs permits of one key in each limit that covers
 * it. The result is stored in the job's row, so a lease evaluates no template of a limit.
 *
 * Other features borrow from this file: batch keys and the keys of run limits are filled in by {@link textOf}, and the limits of a
 * function's steps are validated by {@link checkTaskLimits}.
 */
import { hasOpaque } from "@baton/sdk/internal";

import {
  OpaqueError,
  readableValue,
  type ExpressionContext,
} from "../../../base/expression/evaluate-expression.ts";
import { ExpressionError, type Expression } from "../../../base/expression/parse-expression.ts";
import { checkTemplate, fillText, namesIn } from "../../../base/expression/template-input.ts";
import { canonicalJson, readJson } from "../../../base/json/exact-json.ts";
import { OPAQUE_WORDS } from "../../../base/json/opaque-json.ts";
import {
  EXPRESSION_CHARACTERS_MAX,
  JOB_LIMIT_MAX,
  KEY_CHARACTERS_MAX,
  LIMITS_PER_JOB_MAX,
  RATE_COUNT_MAX,
  RATE_MS_MAX,
  UNFINISHED_MAX,
  WEIGHT_MAX,
} from "../../../base/limits.ts";
import { checkName, checkText, checkWorkName, type SpecProblem } from "../../../base/names.ts";
import type { FairShare } from "./fair-share.ts";
import type { JobSpec } from "../../jobs/domain/job-spec.ts";
import { sharedOrderName } from "../../ordering/domain/shared-order.ts";
import { RUNNING_QUOTA } from "./running-quota.ts";
import { checkBreaker } from "./breaker.ts";
import { checkWhole } from "./check-whole.ts";
import type { JobLimit, JobRate } from "./limit-view.ts";
import type { Cap } from "./when-full.ts";

/** A limit as it is stored in `baton.job_limit`. */
export interface StoredLimit extends JobLimit {
  readonly id: number;
  readonly namespaceId: number;
  /** The task that declares the limit in its code. Absent: a command has set the limit, or it is a shared order or a quota. */
  readonly ofTask?: string | undefined;
}

/** What a job takes while it runs: numbers of permits by key. */
export type Permits = Readonly<Record<string, number>>;

/** Keys begin with the id of their limit: `7:customer-42`. */
export function limitIdOf(key: string): number {
  return Number.parseInt(key, 10);
}

/** The names that the templates for `key`, `permits` and `weight` may refer to. */
const NAMES = ["input", "tags", "queue", "task"] as const;

/** The first problem of a definition, or undefined. */
export function checkJobLimit(limit: JobLimit): SpecProblem | undefined {
  const { name, queue, task, key, permits, weight, breaker } = limit;
  // NaN if `permits` is a template. Its value is then checked for each job.
  const whole = Number(permits ?? 1);
  return (
    checkName("name", name) ??
    (queue === undefined ? undefined : checkName("queue", queue)) ??
    (task === undefined ? undefined : checkWorkName("task", task)) ??
    checkOrder(limit) ??
    checkCounts(withImpliedCount(limit)) ??
    (breaker && checkBreaker(breaker)) ??
    checkWhenFull(limit) ??
    checkLimitTemplate("key", key && plainKey(key)) ??
    checkLimitTemplate("permits", permits) ??
    checkLimitTemplate("weight", weight) ??
    checkWeight(Number(weight ?? 1)) ??
    (Number.isNaN(whole) ? undefined : checkPermits(whole, limit))
  );
}

/** A reference that ends in a question mark, as in `${input.customer?}`. It says that the limit applies only to jobs with a value. */
const OPTIONAL_REFERENCE = /(\$\{[^{}]*)\?\}/g;

/** A key as an ordinary template, without the marks of optional references. */
export function plainKey(key: string): string {
  return key.replaceAll(OPTIONAL_REFERENCE, "$1}");
}

/** A key without its optional references: what a job or run must have values for. */
export function requiredKey(key: string): string {
  return key.replaceAll(OPTIONAL_REFERENCE, "");
}

/** Gives an ordered limit its count of 1, which users need not write. */
export function withImpliedCount(limit: JobLimit): JobLimit {
  return limit.ordered === true ? { ...limit, count: 1 } : limit;
}

/** The only values that go with `ordered`. */
const ORDER_NEEDS = [
  ["count", 1],
  ["permits", "1"],
  ["whenFull", "wait"],
] as const;

function checkOrder(limit: JobLimit): SpecProblem | undefined {
  const { ordered, sharedAs, key = "${input}" } = limit;
  if (ordered !== true) {
    const field = (["whenDead", "sharedAs"] as const).find((name) => limit[name] !== undefined);
    return field && { field, message: `${field} needs an ordered limit. Add: ordered: true` };
  }
  const badName = sharedAs === undefined ? undefined : checkName("sharedAs", sharedAs);
  if (badName !== undefined) return badName;
  if (plainKey(key) !== key) {
    const message = `the key of an ordered limit cannot be optional, got ${JSON.stringify(key)}. Remove the "?"`;
    return { field: "key", message };
  }
  if (!key.includes("${")) {
    const message = `the key ${JSON.stringify(key)} is the same for all jobs. Write a template such as "\${input.account}", or no key for one order of all jobs`;
    return { field: "key", message };
  }
  const [field] = ORDER_NEEDS.find(([name, value]) => (limit[name] ?? value) !== value) ?? [];
  return (
    field && {
      field,
      message: `an ordered limit runs every job of a key, one at a time. Remove: ${field}: ${JSON.stringify(limit[field])}`,
    }
  );
}

/** Whether jobs take permits of the limit. A limit that only has a weight gives them a position, and no permits. */
export function hasPermits({ count, rate, breaker }: Partial<JobLimit>): boolean {
  return (count ?? rate ?? breaker) !== undefined;
}

/** How many permits one job can take, and the setting that says so. */
function permitsBound({ count, rate }: JobLimit): {
  readonly most: number;
  readonly setting: string;
} {
  if (rate === undefined) return { most: count ?? 1, setting: "count" };
  if (count !== undefined && (rate.isWindowed !== true || count <= rate.count))
    return { most: count, setting: "count" };
  return rate.burst === undefined
    ? { most: rate.count, setting: "rate.count" }
    : { most: rate.burst, setting: "rate.burst" };
}

function checkCounts(limit: JobLimit): SpecProblem | undefined {
  const { count, rate, weight } = limit;
  if (!hasPermits(limit) && weight === undefined) {
    const message = "a limit needs a count, a rate, a breaker or a weight, got none";
    return { field: "count", message };
  }
  return (
    checkWhole("count", count, JOB_LIMIT_MAX, ". To stop jobs, pause their queue") ??
    (rate &&
      (checkWindow(rate) ??
        checkWhole("rate.count", rate.count, RATE_COUNT_MAX) ??
        checkWhole("rate.perMs", rate.perMs, RATE_MS_MAX) ??
        checkWhole("rate.burst", rate.burst, RATE_COUNT_MAX)))
  );
}

function checkWindow({ isWindowed = false, burst }: JobRate): SpecProblem | undefined {
  if (!isWindowed || burst === undefined) return undefined;
  return {
    field: "rate.burst",
    message:
      "rate.burst cannot be given with rate.isWindowed, which lets all jobs of a window start at once",
  };
}

function checkWhenFull({ whenFull = "wait", count }: JobLimit): SpecProblem | undefined {
  if (whenFull === "wait") return undefined;
  if (count === undefined) {
    return {
      field: "whenFull",
      message: `whenFull can be ${JSON.stringify(whenFull)} only for a limit with a count`,
    };
  }
  return checkWhole("count", count, UNFINISHED_MAX, `, as whenFull is ${JSON.stringify(whenFull)}`);
}

/** NaN means that the weight is a template, which has no value until there is a job. */
function checkWeight(weight: number): SpecProblem | undefined {
  if (Number.isNaN(weight)) return undefined;
  return checkWhole("weight", weight, WEIGHT_MAX);
}

export function checkLimitTemplate(
  field: string,
  template: string | undefined,
): SpecProblem | undefined {
  if (template === undefined) return undefined;
  if (template === "") return { field, message: `${field} must not be empty` };
  const badText = checkText(field, template, EXPRESSION_CHARACTERS_MAX);
  if (badText !== undefined) return badText;
  const problem = checkTemplate(template, NAMES);
  // The template checker begins its message with "input". Name the limit's field instead.
  return problem && { field, message: `${field}${problem.message.slice("input".length)}` };
}

function checkPermits(permits: number, limit: JobLimit): SpecProblem | undefined {
  const { most, setting } = permitsBound(limit);
  if (Number.isInteger(permits) && permits >= 1 && permits <= most) return undefined;
  // A user who weighs a rate seldom means the count to be in tokens too.
  const advice =
    permits > most && setting === "count" && limit.rate !== undefined
      ? ". To limit the running jobs beside a weighted rate, move count into a limit of its own"
      : "";
  return {
    field: "permits",
    message: `permits must be a whole number from 1 to ${most}, the limit's ${setting}, got ${permits}${advice}`,
  };
}

/** What the limits require of one job, and the first problem that they find in it. */
export interface PermitsOfJob {
  /** Undefined: no limit applies to the job. Empty: the job only has a fair share. */
  readonly permits: Permits | undefined;
  readonly share?: FairShare | undefined;
  /** The job's keys in limits whose `whenFull` is not `wait`. */
  readonly caps?: readonly Cap[] | undefined;
  /** The keys in which the job gets a ticket. */
  readonly orderedKeys?: readonly string[] | undefined;
  /** Whether the job may share a batch with earlier jobs of its ordered keys. All its ordered limits must count batches. */
  readonly batchesTickets?: boolean;
  /** Whether an ordered key is a list that counts as one key. The user may have meant one key for each member. */
  readonly hasListKey?: boolean;
  /**
   * Why a submit refuses the job. Steps, scheduled jobs and jobs that are older than the limit cannot be refused, so `permits` is usable
   * even then: the key is cut to its maximum length, and the number of permits is clamped.
   */
  readonly problem?: SpecProblem | undefined;
  /**
   * Why a caller's submit is refused: the job lacks a field of a key, and would run without that limit. Jobs that Baton creates or already
   * holds ignore this.
   */
  readonly missingKey?: SpecProblem | undefined;
  /** The problem is that a limit needs the content of an opaque value. */
  readonly isOpaque?: boolean;
}

/**
 * Replaces a key that is inside a large or encrypted value, which the server cannot read. A submit refuses such a job. Jobs that are older
 * than the limit all share this key.
 */
export const OPAQUE_KEY: string = `(${OPAQUE_WORDS})`;

/** Replaces the missing key of an ordered limit. A submit refuses such a job, and jobs that cannot be refused share this key. */
const MISSING_KEY = "(no value)";

const NO_PERMITS: PermitsOfJob = { permits: undefined };
/**
 * The fair share of a job that has no key in the weighted limit, but is in the same lane because of another limit. With an ordinary queue
 * position, such jobs would overtake the jobs of all keys.
 */
const SHARE_WITHOUT_KEY: FairShare = { key: "", weight: 1 };

/** Computes the permits of the jobs of one queue and task. */
export class LimitedJobs {
  readonly #limits: readonly (StoredLimit & { readonly required: string })[];
  readonly #orderIds: ReadonlyMap<string, number>;
  readonly #batchesTickets: boolean;
  /** Whether what jobs take depends on their inputs. */
  readonly readsInput: boolean;
  /** Whether one of the limits has a weight, so that the jobs get fair-share positions. */
  readonly isShared: boolean;
  readonly hasRate: boolean;
  readonly hasBreaker: boolean;

  /**
   * @param limits those that cover the queue and task, in any order
   * @param sharedOrders all shared orders of the namespace
   */
  constructor(limits: readonly StoredLimit[], sharedOrders: readonly StoredLimit[] = []) {
    this.#orderIds = new Map(sharedOrders.map(({ name, id }) => [name, id]));
    this.#batchesTickets = limits.every(({ ordered, counts }) => !ordered || counts === "batches");
    this.#limits = limits.map((limit) => ({
      ...limit,
      key: plainKey(limit.key ?? ""),
      required: requiredKey(limit.key ?? ""),
    }));
    this.hasRate = limits.some(({ rate }) => rate !== undefined);
    this.hasBreaker = limits.some(({ breaker }) => breaker !== undefined);
    this.isShared = limits.some(({ weight }) => weight !== undefined);
    this.readsInput = this.#limits.some((limit) =>
      namesIn([limit.key ?? "", limit.permits ?? "", limit.weight ?? ""]).has("input"),
    );
  }

  permitsOf(
    spec: Pick<JobSpec, "task" | "input" | "inputContentType" | "tags" | "debounce">,
    queue: string,
  ): PermitsOfJob {
    if (this.#limits.length === 0) return NO_PERMITS;
    const context = templateContext(spec, queue, this.readsInput);
    const permits: Record<string, number> = {};
    let problem: SpecProblem | undefined;
    let missingKey: SpecProblem | undefined;
    let share: FairShare | undefined;
    let keyCount = 0;
    let hasListKey = false;
    let orderedKeys: string[] | undefined;
    const caps: Cap[] = [];
    for (const limit of this.#limits) {
      // Under an ordered limit of a task or queue, a job that lacks the key would run out of order unnoticed, so it gets a placeholder.
      // Other limits do not apply to such a job. A limit of the whole namespace also sees unrelated jobs, and skips them.
      const needsKey = limit.ordered === true && (limit.task ?? limit.queue) !== undefined;
      const listed: string[] | undefined = limit.ordered === true ? [] : undefined;
      const value =
        textOf(limit.key ?? "", context, listed) ?? (needsKey ? MISSING_KEY : undefined);
      if (value === undefined) {
        missingKey ??= checkKeyPresent(limit, limit.required, context);
        continue;
      }
      const taken = Number(textOf(limit.permits ?? "1", context) ?? 1);
      const key = storableKey(value);
      // A key that had to be cut or cleaned is a problem, because two different keys could become one and share their permits.
      const fault =
        checkOrderedJob(limit, value, spec) ??
        (key === value ? checkPermits(taken, limit) : badKey(value));
      problem ??= fault && {
        ...fault,
        message: `limit ${JSON.stringify(limit.name)}: ${fault.message}`,
      };
      const most = Number.isNaN(taken) ? 1 : Math.max(1, Math.floor(taken));
      if (limit.weight !== undefined) {
        const weight = Math.round(Number(textOf(limit.weight, context) ?? 1));
        // A job has one position, so the first limit with a weight decides.
        share ??= {
          key: `${limit.id}:${key}`,
          weight: Math.min(WEIGHT_MAX, Math.max(1, weight || 1)),
        };
      }
      if (!hasPermits(limit)) continue;
      const ofKey = `${limit.id}:${key}`;
      const own = Math.min(permitsBound(limit).most, most);
      permits[ofKey] = own;
      if (listed !== undefined) {
        // The members of a list are keys of their own only under `sharedAs`. Otherwise the list may be one composite key, such as [tenant,
        // account], and a ticket for each member would run all jobs of the tenant one at a time.
        const members = limit.sharedAs === undefined ? [] : listed.slice(0, KEY_CHARACTERS_MAX);
        hasListKey ||= limit.sharedAs === undefined && listed.length > 0;
        const ticketKeys = this.#ticketKeysOf(limit, [key, ...members.map(storableKey)]);
        for (const ticketKey of ticketKeys) permits[ticketKey] = 1;
        orderedKeys = [...new Set([...(orderedKeys ?? []), ...ticketKeys])];
      }
      // The user has not defined the quota as a limit, so it does not count towards the maximum number of limits of a job.
      if (limit.name !== RUNNING_QUOTA) keyCount += 1;
      const { name, whenFull = "wait" } = limit;
      if (whenFull !== "wait") caps.push({ key: ofKey, limit: name, permits: own, whenFull });
    }
    if (share === undefined && Object.keys(permits).length === 0)
      return missingKey === undefined ? NO_PERMITS : { ...NO_PERMITS, missingKey };
    problem ??= checkLimitCount(keyCount);
    if (this.isShared) share ??= SHARE_WITHOUT_KEY;
    const found = {
      permits,
      share,
      caps: caps.length === 0 ? undefined : caps,
      orderedKeys,
      ...(orderedKeys && this.#batchesTickets && { batchesTickets: true }),
      ...(hasListKey && { hasListKey }),
      ...(missingKey && { missingKey }),
      problem,
    };
    return this.readsInput && hasOpaque(spec.input)
      ? { ...found, ...this.#opaqueProblem(context) }
      : found;
  }

  /** The ordered keys for these values: in the limit itself and, with `sharedAs`, in its shared order too. */
  #ticketKeysOf({ id, sharedAs }: StoredLimit, values: readonly string[]): readonly string[] {
    const orderId =
      sharedAs === undefined ? undefined : this.#orderIds.get(sharedOrderName(sharedAs));
    return (orderId === undefined ? [id] : [id, orderId]).flatMap((one) =>
      values.map((value) => `${one}:${value}`),
    );
  }

  /** Reports the first template that needs the content of a large or encrypted value. */
  #opaqueProblem(context: ExpressionContext): Pick<PermitsOfJob, "problem" | "isOpaque"> {
    for (const { name, key = "", permits = "", weight = "" } of this.#limits) {
      const template = [key, permits, weight].find((one) => textOf(one, context) === OPAQUE_KEY);
      if (template === undefined) continue;
      const message = `limit ${JSON.stringify(name)}: the server cannot read ${template}, because the value is ${OPAQUE_WORDS}; take the key from a tag`;
      return { isOpaque: true, problem: { field: "input", message } };
    }
    return {};
  }
}

/**
 * Adds the former ordered keys of an unfinished job to its new permits, after the key template of an ordered limit has changed.
 *
 * The earlier jobs that it waits for may have only the former key: a dead job never gets new keys. Without the former key, the job would
 * overtake them.
 */
export function withFormerKeys(now: PermitsOfJob, before: Permits | null): PermitsOfJob {
  const permits = { ...now.permits };
  for (const key of now.orderedKeys ?? []) {
    const former = Object.keys(before ?? {}).filter((one) => limitIdOf(one) === limitIdOf(key));
    // The new template finds no key in this job. Its former key is enough: the placeholder would order it behind unrelated jobs.
    if (former.length > 0 && key === `${limitIdOf(key)}:${MISSING_KEY}`) delete permits[key];
    for (const one of former) permits[one] = 1;
  }
  return now.orderedKeys ? { ...now, permits } : now;
}

/** The first problem of the limits that a task declares, or undefined. */
export function checkTaskLimits(limits: readonly JobLimit[]): SpecProblem | undefined {
  const problem = checkLimitCount(limits.length) ?? limits.map(checkJobLimit).find(Boolean);
  if (problem !== undefined) return problem;
  const names = limits.map(({ name }) => name);
  const twin = names.find((name, index) => names.indexOf(name) !== index);
  if (twin === undefined) return undefined;
  return { field: "name", message: `names must differ, got ${JSON.stringify(twin)} twice` };
}

function checkLimitCount(count: number): SpecProblem | undefined {
  if (count <= LIMITS_PER_JOB_MAX) return undefined;
  return {
    field: "limits",
    message: `a job can have at most ${LIMITS_PER_JOB_MAX} limits, got ${count}`,
  };
}

/** A limit that only has a weight is not exceeded by a job without a key. @param required see {@link requiredKey} */
function checkKeyPresent(
  limit: JobLimit,
  required: string,
  context: ExpressionContext,
): SpecProblem | undefined {
  const { name, task, queue, key } = limit;
  if ((task ?? queue) === undefined || !hasPermits(limit)) return undefined;
  if (textOf(required, context) !== undefined) return undefined;
  return missingKeyProblem("job", name, key);
}

/** The refusal of a job or run that has no value for the key of the limit `name`. */
export function missingKeyProblem(kind: "job" | "run", name: string, key = ""): SpecProblem {
  const advice = `If the limit is only for ${kind}s that have it, end the reference with "?", as in \${input.customer?}`;
  return {
    field: "input",
    message: `limit ${JSON.stringify(name)}: this ${kind} has no value for the key ${key}. ${advice}`,
  };
}

function checkOrderedJob(
  { ordered, key }: JobLimit,
  value: string,
  { debounce }: Pick<JobSpec, "debounce">,
): SpecProblem | undefined {
  if (ordered !== true) return undefined;
  if (value === MISSING_KEY)
    return { field: "input", message: `jobs are ordered by ${key}, which this job lacks` };
  return (
    debounce && {
      field: "debounce",
      message: "an ordered job cannot be debounced, because its input would overtake earlier jobs",
    }
  );
}

/** Cuts a key to its maximum length, and removes or replaces the characters that PostgreSQL cannot store. */
function storableKey(value: string): string {
  return value.slice(0, KEY_CHARACTERS_MAX).replaceAll("\0", "").toWellFormed();
}

function badKey(value: string): SpecProblem {
  return {
    field: "key",
    message: `the key must be at most ${KEY_CHARACTERS_MAX} characters without NUL, got ${value.length}`,
  };
}

/** What the templates of a job can name. */
export function templateContext(
  spec: Pick<JobSpec, "task" | "input" | "inputContentType" | "tags">,
  queue: string,
  readsInput: boolean,
): ExpressionContext {
  return {
    input: readsInput && spec.inputContentType === undefined ? jsonOf(spec.input) : null,
    tags: tagValues(spec.tags ?? []),
    queue,
    task: spec.task,
  };
}

/**
 * A template filled in; undefined when one of its references has no value. Equal numbers give the same text.
 *
 * @param listed if a reference is a list, gets the text for each of its members
 */
export function textOf(
  template: string,
  context: ExpressionContext,
  listed?: string[],
): string | undefined {
  if (!template.includes("${")) return template;
  const shown = (value: unknown): string =>
    typeof value === "string" ? value : canonicalJson(value);
  const values: unknown[] = [];
  const evaluate = (expression: Expression): string => {
    values.push(readableValue(expression, context));
    return shown(values.at(-1));
  };
  try {
    const text = fillText(template, evaluate, true);
    if (values.includes(null)) return undefined;
    for (const [index, value] of values.entries()) {
      if (listed === undefined || !Array.isArray(value)) continue;
      for (const member of value.slice(0, KEY_CHARACTERS_MAX).filter((one) => one !== null)) {
        const substitutes = values.with(index, member);
        listed.push(fillText(template, () => shown(substitutes.shift()), true));
      }
    }
    return text;
  } catch (error) {
    if (error instanceof OpaqueError) return OPAQUE_KEY;
    // A comparison of values that cannot be compared.
    if (error instanceof ExpressionError) return undefined;
    throw error;
  }
}

function jsonOf(text: string): unknown {
  try {
    return readJson(text);
  } catch {
    return null;
  }
}

/** Tags such as `customer:42` by their names. */
export function tagValues(tags: readonly string[]): Readonly<Record<string, string>> {
  return Object.fromEntries(
    tags.map((tag) => {
      const colon = tag.indexOf(":");
      return colon === -1 ? [tag, ""] : [tag.slice(0, colon), tag.slice(colon + 1)];
    }),
  );
}
