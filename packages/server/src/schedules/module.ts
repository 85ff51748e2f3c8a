/** Schedules and calendars. Schedules own the jobs of their ticks. */
import { DueService } from "../base/due-service.ts";
import { dropPartitions, historyDays, untilDone } from "../engine/background/dispatch/pruner.ts";
import { logFailure } from "../engine/background/dispatch/log-failure.ts";
import type { Engine } from "../engine/module.ts";
import { provide, type Module } from "../engine/server-module.ts";
import type { OwnedWork } from "../engine/jobs/transactions/job-owner.ts";
import { GATE_LOOP, HOLD_MARGIN_MS, TickGate, type TickHook } from "./dispatch/tick-gate.ts";
import { backfillPass, tickPass } from "./dispatch/ticker.ts";
import { NO_KINDS, type CustomKinds } from "./domain/custom-ticks.ts";
import { loadTimeZones } from "./domain/zone-offsets.ts";
import { SCHEDULE_CHANGES } from "./operations/schedule-changes.ts";
import { SCHEDULE_READS } from "./operations/schedule-reads.ts";
import { SCHEDULE_RISKS } from "./operations/schedule-risks.ts";
import type { ScheduleParts } from "./transactions/advance-schedules.ts";
import { scheduleOwner } from "./transactions/schedule-owner.ts";
import { InputCheck } from "../engine/submit/dispatch/input-check.ts";
import { schedulePart } from "./operations/schedule-part.ts";
import { scheduleInactivePrune } from "./store/inactive-schedule.ts";

export const SCHEDULE_OPERATIONS = { ...SCHEDULE_READS, ...SCHEDULE_CHANGES };

export interface Schedules extends Module {
  readonly dependencies: {
    readonly schedules: ScheduleParts;
    readonly tickGate: TickGate;
    readonly scheduleInputs: InputCheck;
  };
}

/** What plugins add. */
export interface ScheduleOptions {
  readonly ruleKinds?: CustomKinds | undefined;
  readonly tickHook?: TickHook | undefined;
}

/** @param work starts what ticks ask for */
export function scheduleModule(
  { core, dependencies: engine }: Engine,
  work: OwnedWork,
  { ruleKinds: kinds = NO_KINDS, tickHook }: ScheduleOptions,
): Schedules {
  const { owners, announce } = engine;
  // A loop of its own, because the engine's shared loops are woken by every write of a delayed job.
  const gateLoop = new DueService({}, (error, name) => logFailure(core.logger, error, name));
  const wake = (): void => {
    core.idleness.wake();
    gateLoop.wake(0);
  };
  const gate = tickHook && {
    plugins: tickHook.plugins,
    holdMs: tickHook.timeoutMs + HOLD_MARGIN_MS,
    wake,
  };
  const { name: serverName, payloadBytesMax } = core;
  const schedules: ScheduleParts = {
    owners,
    serverName,
    payloadBytesMax,
    kinds,
    gate,
    ...work,
  };
  const tickGate = new TickGate({ ...core, announce }, schedules, tickHook);
  gateLoop.add(
    GATE_LOOP,
    core.loops.measured(GATE_LOOP, core.idleness.restingDue(tickGate.passOnce)),
  );
  gateLoop.start();
  loadTimeZones();
  const dependencies = { schedules, tickGate, scheduleInputs: new InputCheck(core) };
  return {
    dependencies,
    operations: provide(SCHEDULE_OPERATIONS, { ...engine, ...dependencies }),
    declares: { schedule: schedulePart({ ...engine, ...dependencies }) },
    due: {
      ticks: tickPass({ ...core, announce }, schedules),
      backfills: backfillPass({ ...core, announce }, schedules),
    },
    risks: SCHEDULE_RISKS,
    owners: { schedule: scheduleOwner(schedules) },
    prune: (from, retention) => ({
      // Longer than the jobs that they started, so that a backfill of a month can be compared with it.
      ...dropPartitions(from, historyDays(retention), "tick"),
      schedule: () => untilDone((limit) => scheduleInactivePrune(from, limit)),
    }),
    wake,
    stop: () => gateLoop.stop().then(() => tickGate.stop()),
  };
}
