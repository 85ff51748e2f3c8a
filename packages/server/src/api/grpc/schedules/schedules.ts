/** baton.v1.ScheduleService and baton.v1.CalendarService. */
import { CalendarServiceDefinition, ScheduleServiceDefinition } from "@baton/sdk/contract";
import { forDisplay } from "../../../app/display.ts";
import { AppError } from "../../../base/errors.ts";
import type { Method, MethodContext } from "../methods.ts";
import { presentText } from "../../../requests/present.ts";
import {
  calendarFromMessage,
  plannedTickMessage,
  ruleFromMessage,
  scheduleFromMessage,
  scheduleMessage,
} from "./schedule-message.ts";
import { serve } from "../serve.ts";

export function scheduleMethods(
  context: MethodContext,
  payloadBytesMax: number,
): readonly Method[] {
  return serve(context, ScheduleServiceDefinition, {
    put: async (message, operations) =>
      scheduleMessage(
        await operations.schedulePut(scheduleFromMessage(message, payloadBytesMax), {
          requiresValidInput: message.requiresValidInput === true,
        }),
      ),
    apply: async (program, operations) => {
      const schedules = program.schedules.map((one) => scheduleFromMessage(one, payloadBytesMax));
      return { schedules: await operations.scheduleApply({ ...program, schedules }) };
    },
    get: async ({ name }, operations) => scheduleMessage(await operations.scheduleGet(name)),
    list: async ({ namePrefix, source, ...options }, operations) => {
      const page = await forDisplay(operations).scheduleList({
        namePrefix: presentText(namePrefix),
        source: presentText(source),
        ...options,
      });
      return { ...page, schedules: page.items.map(scheduleMessage) };
    },
    delete: ({ name }, operations) => operations.scheduleDelete(name),
    pause: async ({ name, reason, until }, operations) =>
      scheduleMessage(await operations.schedulePause(name, { reason: presentText(reason), until })),
    resume: async ({ name }, operations) => scheduleMessage(await operations.scheduleResume(name)),
    run: ({ name }, operations) => operations.scheduleRun(name),
    backfill: ({ name, from, to, isConfirmed, isRepeat }, operations) => {
      const range = { from: required("from", from), to: required("to", to), isConfirmed, isRepeat };
      return operations.scheduleBackfill(name, range);
    },
    replayMissed: ({ name, from, to }, operations) => operations.scheduleReplay(name, { from, to }),
    dismissMissed: ({ name, from, to }, operations) =>
      operations.scheduleDismiss(name, { from, to }),
    preview: async ({ name, rule, from, limit }, operations) => {
      const of = rule === undefined ? { name } : { rule: ruleFromMessage(rule) };
      const preview = await operations.schedulePreview({ of, from, limit });
      return {
        ...preview,
        ticks: preview.ticks.map(plannedTickMessage),
        skippedTimes: preview.skippedTimes.map(({ jumpMs, localTime }) => ({
          jumpAt: new Date(jumpMs),
          localTime,
        })),
      };
    },
    plan: async ({ name, rule, from, to }, operations) => {
      const plan = await operations.schedulePlan({ name, rule: ruleFromMessage(rule), from, to });
      return {
        summary: plan.summary,
        removed: plan.removed.map(plannedTickMessage),
        added: plan.added.map(plannedTickMessage),
        kept: plan.kept.map(plannedTickMessage),
        until: new Date(plan.untilMs),
      };
    },
    listTicks: async (request, operations) => {
      const { items, nextCursor } = await forDisplay(operations).tickList(request);
      return { ticks: items, nextCursor };
    },
  });
}

export function calendarMethods(context: MethodContext): readonly Method[] {
  return serve(context, CalendarServiceDefinition, {
    list: async (_request, operations) => ({ calendars: await operations.calendarList() }),
    put: (calendar, operations) => operations.calendarPut(calendarFromMessage(calendar)),
    delete: ({ name }, operations) => operations.calendarDelete(name),
  });
}

function required(field: string, instant: Date | undefined): Date {
  if (instant !== undefined) return instant;
  throw new AppError("invalid_argument", `${field} is required`, { field });
}
