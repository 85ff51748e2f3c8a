/**
 * Compares what elections ask for with what is stored. The manifest in force would not do in its place: operators and clients
 * write declarations too.
 */
import type { SubscriptionSpec } from "../../../app-events/domain/app-event.ts";
import { subscriptionList } from "../../../app-events/store/subscription.ts";
import { readJson } from "../../../base/json/exact-json.ts";
import { TASKS_MAX } from "../../../base/limits.ts";
import type { Election } from "../../../engine/deployments/domain/elect.ts";
import {
  keyOf,
  sectionOf,
  targetOf,
  workflowOfTarget,
  type Declaration,
  type DeclaredKind,
  type Manifest,
  type ElectionInput,
} from "../../../engine/deployments/domain/manifest.ts";
import type { JobLimit } from "../../../engine/limits/domain/limit-view.ts";
import type { TaskDefinition } from "../../../engine/queues/domain/task-view.ts";
import { taskList } from "../../../engine/queues/store/lane.ts";
import { definitionOf, limitList } from "../../../engine/limits/store/job-limit.ts";
import {
  checkSchedule,
  type ScheduleRequest,
  type ScheduleSpec,
} from "../../../schedules/domain/schedule-spec.ts";
import type { ScheduleContext } from "../../../schedules/operations/schedule-views.ts";
import { scheduleFind, scheduleRead } from "../../../schedules/store/schedule.ts";
import { calendarsFor } from "../../../schedules/transactions/check-requests.ts";
import { readDefinition } from "../../../workflows/definitions/domain/read-definition.ts";
import type { DeclaredWorkflow } from "../../../workflows/definitions/operations/workflows.ts";
import { workflowFind } from "../../../workflows/definitions/store/workflow.ts";
import {
  differenceOf,
  type Difference,
  type Subject,
} from "../../domain/deployments/difference.ts";
import { isOtherApplication } from "../../../engine/deployments/domain/takeover.ts";

interface Stored extends Subject {
  readonly source?: string | undefined;
  /** Without defaults, and with JSON texts read. */
  readonly form: object;
}

/** Each definition has passed the check of its part. */
type Forms = Readonly<Record<DeclaredKind, { of(definition: unknown): object | Promise<object> }>>;

export type Compare = (
  manifest: Manifest,
  elections: readonly Election[],
  readDefinitions: () => Promise<readonly unknown[]>,
) => Promise<readonly Difference[]>;

/** Reads the short lists once, for any number of manifests. */
export async function openComparison(
  context: ScheduleContext,
  { owned, overrides }: ElectionInput,
): Promise<Compare> {
  const listed = await readListed(context);
  const known = new Map<string, Stored | undefined>(listed.map((one) => [keyOf(one), one]));
  const find = async (one: Subject): Promise<Stored | undefined> => {
    if (!known.has(keyOf(one))) known.set(keyOf(one), await readSingle(context, one));
    return known.get(keyOf(one));
  };
  const byTarget = Map.groupBy(
    [...listed, ...owned.filter(({ kind }) => kind === "schedule")],
    ({ target }) => target,
  );
  const overridden = new Set(overrides.map(({ target }) => target));
  const forms = formsOf(context);
  return async (manifest, elections, readDefinitions) => {
    const places = new Map(manifest.declarations.map((one, index) => [keyOf(one), index]));
    let definitions: readonly unknown[] | undefined;
    const found: (Difference | undefined)[] = [];
    for (const election of elections) {
      const { part, target, before, wanted, kept, fields } = election;
      const isWritten = (one: Declaration): boolean =>
        before?.hashes[keyOf(one)] === one.hash &&
        before.problems.length === 0 &&
        !overridden.has(target);
      const isKept = (one: Subject): boolean =>
        kept.some((other) => keyOf(other) === keyOf(one)) ||
        (one.kind === "limit" && "limits" in (fields ?? {}));
      for (const one of wanted.filter((it) => !isWritten(it) && !isKept(it))) {
        definitions ??= await readDefinitions();
        const definition = definitions[places.get(keyOf(one)) ?? -1];
        const stored = await find(one);
        const form = await forms[one.kind].of(
          one.kind === "task" ? Object.assign({}, definition, fields) : definition,
        );
        found.push(differenceOf({ ...one, source: stored?.source }, stored?.form, form));
      }
      for (const one of byTarget.get(target) ?? [])
        if (
          sectionOf(one.kind) === part &&
          !places.has(keyOf(one)) &&
          !isKept(one) &&
          isRemovable(one, election)
        )
          found.push(differenceOf(one, (await find(one))?.form ?? {}, undefined));
    }
    return found.filter((one) => one !== undefined);
  };
}

function isRemovable(
  { kind, source }: Omit<Stored, "form">,
  { manifest, target, before }: Election,
): boolean {
  if (sectionOf(kind) === "task")
    return manifest.targets.includes(target)
      ? kind === "limit"
      : workflowOfTarget(target) === undefined && Object.keys(before?.hashes ?? {}).length > 0;
  return (
    source !== undefined &&
    !isOtherApplication(manifest, { source }) &&
    (kind === "subscription" || manifest.prunes.includes("schedule"))
  );
}

async function readListed({ reads, namespaceId }: ScheduleContext): Promise<readonly Stored[]> {
  const tasks = await taskList(reads, namespaceId, TASKS_MAX);
  const limits = await limitList(reads, namespaceId);
  const subscriptions = await subscriptionList(reads, namespaceId);
  return [
    ...tasks.map((one): Stored => ({
      kind: "task",
      name: one.name,
      target: one.name,
      form: taskForm(one),
    })),
    ...limits.map((one): Stored => ({
      kind: "limit",
      name: one.name,
      target: one.ofTask ?? "",
      form: limitForm(one),
    })),
    ...subscriptions.map(({ id, source, definition }): Stored => ({
      kind: "subscription",
      name: id,
      target: targetOf(definition),
      event: definition.event,
      source,
      form: subscriptionForm(definition),
    })),
  ];
}

async function readSingle(
  { reads, namespaceId }: ScheduleContext,
  subject: Subject,
): Promise<Stored | undefined> {
  if (subject.kind === "workflow") {
    const row = await workflowFind(reads, namespaceId, subject.name);
    return row && { ...subject, form: row.definition };
  }
  if (subject.kind !== "schedule") return undefined;
  const ids = (await scheduleFind(reads, namespaceId, [subject.name])).map(({ id }) => id);
  const [row] = await scheduleRead(reads, ids);
  return (
    row && {
      ...subject,
      source: row.source ?? undefined,
      form: scheduleForm({ ...row, description: row.description ?? undefined }),
    }
  );
}

function formsOf({ reads, namespaceId, schedules: { kinds } }: ScheduleContext): Forms {
  return {
    task: { of: taskForm },
    limit: { of: limitForm },
    subscription: { of: subscriptionForm },
    workflow: { of: ({ definition }: DeclaredWorkflow) => readDefinition(definition).definition },
    schedule: {
      of: async (request: ScheduleRequest) => {
        const checked = checkSchedule(
          request,
          await calendarsFor(reads, namespaceId, request.rule),
          { kinds },
        );
        return checked.kind === "schedule" ? scheduleForm(checked.spec) : request;
      },
    },
  };
}

function taskForm(task: TaskDefinition): object {
  return {
    ...task,
    limits: undefined,
    updatedAt: undefined,
    inputSchema: task.inputSchema && readJson(task.inputSchema),
  };
}

function limitForm(limit: JobLimit): object {
  const { count, rate } = limit;
  return Object.assign(
    { count, rate: rate && { ...rate, isWindowed: rate.isWindowed || undefined } },
    readJson(definitionOf(limit)),
  );
}

function subscriptionForm({ filter, input, options }: SubscriptionSpec): object {
  return { filter, input: input && readJson(input), options: options && readJson(options) };
}

function scheduleForm({ description, rule, policy, target }: ScheduleSpec): object {
  return {
    description,
    rule,
    policy,
    ...target,
    job: { ...target.job, input: readJson(target.job.input) },
  };
}
