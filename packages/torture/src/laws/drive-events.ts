/** Emits generated events: to tasks, and to the runs of one key. */
import assert from "node:assert/strict";

import { check, checkEqual } from "./check.ts";
import { FINAL_STATES, finishJobs, type AcceptedJob } from "./drive-jobs.ts";
import { judgeEffects, judgePosted, judgeRuns, STARTS, type RunHistory } from "./judge-events.ts";
import { AUDIT_TASK, BOOKING, EVENTS, FEED, FILTER, NOTES, pick, planJob } from "./plan.ts";
import type { Scenario } from "./scenario.ts";
import { has } from "./trace.ts";

const POSTED_COUNT = 8;
const REPEAT_RATE = 0.3;

export async function drivePosted(scenario: Scenario): Promise<void> {
  const { client, name, random, checks, trace } = scenario;
  const fed: AcceptedJob[] = [];
  const auditIds: string[] = [];
  for (let number = 0; number < POSTED_COUNT; number += 1) {
    const job = planJob(random, name);
    const total = pick(random, [0, 1, 30, "missing"]);
    const fields = { ...job.input, ...(total !== "missing" && { total }) };
    const event = await emit(scenario, EVENTS.posted, { label: `post-${number}`, ...fields });
    const { deliveries } = await event.get();
    checks.push(...judgePosted({ ...event, total, deliveries }));
    for (const { task, jobId } of deliveries) {
      if (jobId !== undefined && task === FEED.name) fed.push({ ...job, id: jobId });
      if (jobId !== undefined && task === AUDIT_TASK) auditIds.push(jobId);
    }
    if (total !== "missing") continue;
    // The filter fails again, and the delivery beside it must not be repeated.
    const retried = await scenario.insist(() => client.appEvents.retry(EVENTS.posted, event.id));
    checks.push(...judgePosted({ ...retried, total }));
    await repair(scenario, event, () => client.appEvents.dismiss(EVENTS.posted, event.id));
  }
  await finishJobs(scenario, FEED, fed);
  const audits = await Promise.all(
    auditIds.map((id) =>
      scenario.until(`the end of job ${id} (app-events 3)`, async () => {
        const job = await client.getJob(id);
        return FINAL_STATES.has(job.state) ? job : undefined;
      }),
    ),
  );
  checks.push(...judgeEffects(audits, trace.read()));
}

export async function driveRuns(scenario: Scenario, start: RunHistory["start"]): Promise<void> {
  const { client, random, checks, trace } = scenario;
  // These two are too early to reach any run.
  for (const name of [EVENTS.closed, EVENTS.noted]) {
    const { id, subscriberCount } = await emit(scenario, name, { label: "early", note: 0 });
    checks.push(checkEqual("app-events 9", `subscribers of ${name} ${id}`, [subscriberCount, 0]));
  }
  const end = pick(random, ["notes", "notes", "cancel", "late cancel"]);
  const findRuns = await startRuns(scenario, start);
  if (end === "late cancel" && start !== "quarantine") {
    const started = await findRuns();
    await scenario.until(`a run's first step (${STARTS[start]})`, async () =>
      started.find(({ id }) => has(trace.read(), "reserve", id)),
    );
  }
  for (const note of end === "notes" ? NOTES : [])
    await emit(scenario, EVENTS.noted, { label: `note-${note}`, note });
  const closed =
    end === "notes" ? undefined : await emit(scenario, EVENTS.closed, { label: "close" });
  const runs = await Promise.all(
    (await findRuns()).map(({ id, eventId }) =>
      scenario.until(`the end of run ${id} (${STARTS[start]})`, async () => {
        const run = await client.runs.get(id);
        return run.finishedAt === undefined ? undefined : { ...run, eventId };
      }),
    ),
  );
  checks.push(...judgeRuns({ start, runs, closedBy: closed?.id, facts: trace.read() }));
}

/** Apart from the start, so that a cancel or signal can follow that at once. */
type FindRuns = () => Promise<readonly { readonly id: string; readonly eventId: string }[]>;

async function startRuns(scenario: Scenario, start: RunHistory["start"]): Promise<FindRuns> {
  const { client, name } = scenario;
  if (start === "quarantine") return startInQuarantine(scenario);
  if (start === "call") {
    const { id } = await scenario.insist(() =>
      client.runs.start(BOOKING, { scenario: name }, { idempotencyKey: name }),
    );
    return async () => [{ id, eventId: "" }];
  }
  const emits: Promise<Emitted>[] = [];
  for (const number of start === "event" ? [1] : [1, 2, 3]) {
    emits.push(emit(scenario, EVENTS.opened, { label: `open-${number}` }));
    if (start !== "race") await emits.at(-1);
  }
  const events = await Promise.all(emits);
  return () => Promise.all(events.map(runOf));
}

/** Subscribes with a filter that fails. The returned function removes the filter, and retries the start. */
async function startInQuarantine(scenario: Scenario): Promise<FindRuns> {
  const { appEvents } = scenario.client;
  const { name, checks } = scenario;
  const target = { event: name, workflow: BOOKING };
  const untaken = await emit(scenario, name, { label: "untaken", total: 1 });
  let subscription = await scenario.insist(() =>
    appEvents.subscribe({ ...target, filter: FILTER }),
  );
  const event = await emit(scenario, name, { label: "open" });
  checks.push(checkEqual("app-events 3", `refusals of ${event.id}`, [event.quarantinedCount, 1]));
  return async () => {
    await repair(scenario, event, async () => {
      subscription = await appEvents.subscribe(target);
      await Promise.all([appEvents.retry(name, event.id), appEvents.retry(name, event.id)]);
    });
    const { deliveries } = await untaken.get();
    checks.push(checkEqual("app-events 1", `deliveries of event ${untaken.id}`, [deliveries, []]));
    await scenario.insistUnless("not_found", () => appEvents.unsubscribe(subscription.id));
    return [await runOf(event)];
  };
}

type Emitted = Awaited<ReturnType<typeof emit>>;

/** Emits an event, and sometimes a duplicate and a conflicting one. The label makes its id. */
async function emit(
  scenario: Scenario,
  name: string,
  fields: { readonly label: string; readonly note?: number; readonly total?: number },
) {
  const { client, random, checks } = scenario;
  const id = `${scenario.name}-${fields.label}`;
  const payload = { ...fields, scenario: scenario.name };
  const isRepeated = random() < REPEAT_RATE;
  // After a lost response, this one is a duplicate too.
  const response = await scenario.insist(() => client.emit(name, payload, { id }));
  if (isRepeated) {
    const { isDuplicate } = await scenario.insist(() => client.emit(name, payload, { id }));
    const isRefused = await scenario.insistUnless("idempotency_conflict", () =>
      client.emit(name, { ...payload, note: -1 }, { id }),
    );
    checks.push(
      check("app-events 2", isDuplicate, `event ${id} was accepted twice`),
      check("app-events 2", isRefused, `event ${id} was accepted with another payload`),
    );
  }
  return { ...response, get: () => scenario.insist(() => client.appEvents.get(name, id)) };
}

async function repair(scenario: Scenario, event: Emitted, call: () => Promise<unknown>) {
  const what = `event ${event.id} to leave quarantine (app-events 3)`;
  await scenario.until(what, async () => {
    if ((await event.get()).quarantinedCount === 0) return true;
    scenario.awaited = what;
    await call();
    return undefined;
  });
}

async function runOf(event: Emitted): Promise<{ id: string; eventId: string }> {
  const starts = (await event.get()).deliveries.filter(({ action }) => action === "start");
  const id = starts.length === 1 ? starts[0]?.runId : undefined;
  assert(id !== undefined, `app-events 1: event ${event.id} did not start exactly one run`);
  return { id, eventId: event.id };
}
