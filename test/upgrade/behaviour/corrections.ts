/** The only ways in which today's code may differ from a release. Each names the wrong result that it corrects. */
import { isDeepStrictEqual } from "node:util";

import type { ReleaseCommit } from "../../../scripts/revisions.ts";
import type { Effect } from "./bank.ts";
import type { Observation } from "./observe.ts";
import { paymentsOf, type Conduct, type Payment, type Program } from "./programs.ts";

/** One thing in which two executions of a program differ. */
export interface Difference {
  readonly program: Program;
  readonly part: "state" | "code" | "output" | "refunds" | "effects" | "keys";
  /** Of effects and keys. */
  readonly payment?: Payment;
  readonly before: Observation;
  readonly after: Observation;
}

interface Correction {
  readonly release: ReleaseCommit;
  readonly wrongResult: string;
  /** Timing decides whether the release's SDK gives it, so either of two executions with that SDK can have it. */
  readonly isByChance?: true;
  readonly explains: (difference: Difference) => boolean;
}

export function differencesOf(
  program: Program,
  before: Observation,
  after: Observation,
): Difference[] {
  const both = { program, before, after };
  const ofEnd = (["state", "code", "output", "refunds"] as const).flatMap((part) =>
    isDeepStrictEqual(before[part], after[part]) ? [] : { ...both, part },
  );
  const ofPayments = paymentsOf(program.body).flatMap((payment): Difference[] => {
    const differs = (part: "effects" | "keys"): boolean =>
      !isDeepStrictEqual(before[part][payment.id], after[part][payment.id]);
    // Handlers of older releases get no key.
    const haveKeys = [before, after].every(({ keys }) => keys[payment.id]?.length !== 0);
    return [
      ...(differs("effects") ? [{ ...both, part: "effects", payment } as const] : []),
      ...(haveKeys && differs("keys") ? [{ ...both, part: "keys", payment } as const] : []),
    ];
  });
  return [...ofEnd, ...ofPayments];
}

/** A rule about the effects of one payment. */
function ofEffects(
  explains: (payment: Payment, before: readonly Effect[], after: readonly Effect[]) => boolean,
): Correction["explains"] {
  return ({ part, payment, before, after }) =>
    part === "effects" &&
    payment !== undefined &&
    explains(payment, before.effects[payment.id] ?? [], after.effects[payment.id] ?? []);
}

/** A rule about the run as a whole. */
function ofRun(
  parts: readonly Difference["part"][],
  explains: (difference: Difference) => boolean,
): Correction["explains"] {
  return (difference) => parts.includes(difference.part) && explains(difference);
}

function countOf(effects: readonly Effect[] = [], wanted: Effect): number {
  return effects.filter((effect) => effect === wanted).length;
}

/** Whether the codes that a run has ended with or caught differ only by these pairs. */
function hasCodesReplaced(
  { before, after }: Difference,
  isPair: (before: string, after: string, index: number) => boolean,
): boolean {
  const [old, current] = [before, after].map(({ code, output }) =>
    [output, code].flat(Infinity).map((one) => JSON.stringify(one) ?? ""),
  );
  return (
    old?.length === current?.length &&
    (old ?? []).every(
      (one, index) => one === current?.[index] || isPair(one, current?.[index] ?? "", index),
    )
  );
}

const LEFTOVER_CODE = /compensation_failed"$/;
const CUT_OFF: readonly Conduct[] = [
  "hangs",
  "acts and hangs",
  "snoozes",
  "never responds",
  "outlasts a throw",
];

const CORRECTIONS: readonly Correction[] = [
  {
    release: "3ab34cf7",
    wrongResult: "The effect of a step whose result came late stayed in a failed run.",
    explains: ofEffects(
      ({ conduct }, before, after) =>
        conduct === "acts late" && isDeepStrictEqual(after, [...before, "refund"]),
    ),
  },
  {
    release: "3ab34cf7",
    wrongResult: "Work started for a function that had thrown.",
    explains: ofEffects(
      ({ followsThrow }, _before, after) => followsThrow === true && after.length === 0,
    ),
  },
  {
    release: "3ab34cf7",
    wrongResult: "Errors could not be told apart: one that was recorded since has its own code.",
    explains: ofRun(["code", "output"], (difference) => {
      const { output, hasOldSdk } = difference.after;
      const firstNew = hasOldSdk ? [output].flat(Infinity).indexOf("deployed") : 0;
      return hasCodesReplaced(
        difference,
        (before, after, index) => before.replace("Error", "E1") === after && index >= firstNew,
      );
    }),
  },
  {
    release: "3ab34cf7",
    wrongResult:
      "The run failed to undo work that had started after its throw, or left a late effect.",
    explains: ofRun(["code", "output"], (difference) => {
      const { program, before, after } = difference;
      const hasOtherRefunds = paymentsOf(program.body).some(
        ({ id, undo, conduct, followsThrow }) =>
          undo === "fails" &&
          (followsThrow === true || conduct === "acts late") &&
          countOf(before.effects[id], "charge") > 0,
      );
      const isPair = (one: string, other: string) =>
        LEFTOVER_CODE.test(one) !== LEFTOVER_CODE.test(other);
      return (
        hasOtherRefunds && after.state === before.state && hasCodesReplaced(difference, isPair)
      );
    }),
  },
  {
    release: "90241035",
    wrongResult: "A step ran again in order to be undone.",
    explains: ofEffects(({ conduct, undo, maxAttempts }, before, after) => {
      const isRepeated = countOf(before, "request") > countOf(after, "request");
      const isStart = isDeepStrictEqual(before.slice(0, after.length), after);
      const isWithin = countOf(after, "request") >= 1 && countOf(after, "request") <= maxAttempts;
      return CUT_OFF.includes(conduct) && undo !== "none" && isRepeated && isStart && isWithin;
    }),
  },
  {
    release: "90241035",
    wrongResult: "A cancelled run failed to undo the effect that its cancel had caused.",
    explains: ofRun(
      ["state"],
      ({ program, before, after }) =>
        LEFTOVER_CODE.test(JSON.stringify(before.code ?? "")) &&
        after.state === "cancelled" &&
        paymentsOf(program.body).some(
          ({ id, undo }) =>
            undo === "fails" &&
            countOf(before.effects[id], "request") > countOf(after.effects[id], "request"),
        ),
    ),
  },
  {
    release: "90241035",
    wrongResult: "A throw aborted steps and calls that had begun.",
    isByChance: true,
    explains: ofEffects(({ conduct, undo }, _before, after) => {
      const undone = undo === "none" || undo === "fails" ? [] : ["refund"];
      return (
        conduct === "outlasts a throw" && isDeepStrictEqual(after, ["request", "charge", ...undone])
      );
    }),
  },
  {
    release: "90241035",
    wrongResult: "A run lost its error code to compensation_failed, although none had failed.",
    explains: ofRun(["code", "output"], (difference) =>
      hasCodesReplaced(difference, (before, after) => LEFTOVER_CODE.test(before) && after !== ""),
    ),
  },
  {
    release: "90241035",
    wrongResult: "A cancelled run failed for a doubt of its child, although no compensation had.",
    explains: ofRun(
      ["state"],
      ({ program, before, after }) =>
        before.code === "child_compensation_failed" &&
        after.state === "cancelled" &&
        paymentsOf(program.body).every(
          ({ id, undo }) => undo !== "fails" || countOf(before.effects[id], "charge") === 0,
        ),
    ),
  },
  {
    release: "90241035",
    wrongResult: "Unchanged code paused its run after a restart, and kept the money.",
    explains: ({ before, after }) => before.state === "paused" && after.state === "failed",
  },
  {
    release: "90241035",
    wrongResult: "Functions shared the one slot of their worker.",
    isByChance: true,
    explains: ofRun(
      ["output"],
      ({ program, after }) => program.kind === "shared resource" && after.output === true,
    ),
  },
];

/** @returns the wrong result of the release that a difference corrects; undefined for a break */
export function wrongResultOf(release: ReleaseCommit, difference: Difference): string | undefined {
  const { before, after } = difference;
  const reversed = { ...difference, before: after, after: before };
  return CORRECTIONS.find(
    (one) =>
      one.release === release &&
      (one.explains(difference) || (one.isByChance && after.hasOldSdk && one.explains(reversed))),
  )?.wrongResult;
}

export function describeDifference({ program, part, payment, before, after }: Difference): string {
  const shown = (one: Observation): string =>
    JSON.stringify(
      payment && (part === "effects" || part === "keys") ? one[part][payment.id] : one[part],
    );
  const subject = `${part} of ${program.kind} ${program.id} ${JSON.stringify(payment) ?? ""}`;
  return `${subject}: ${shown(before)} became ${shown(after)}`;
}
