/**
 * Finds where the declarations in force differ from the running code, and words each difference as a note for operators. Workers log these
 * notes, and `baton doctor` lists them. A note changes nothing, but many suggest a command that deletes something.
 *
 * A pool of workers that is scaled to zero looks like removed code. Its declarations are not called leftovers while no related code runs, or
 * only siblings do. But siblings need a `version`. So if a pool of the same application runs without one, or with another version or code
 * version, the stopped pool can be reported. That is why the repair begins with "If the running code is current".
 */
import { commandText } from "../../../base/shell/command-line.ts";
import { show } from "../../../base/names.ts";
import type { SuggestedCommand } from "../../risks/domain/risk-list.ts";
import type { RiskKind } from "../../risks/domain/risks.ts";
import { liveByTarget, mayBeOfClient, mayPruneTask, shownOverrides } from "./elect.ts";
import {
  isNamed,
  isSibling,
  keyOf,
  targetText,
  workflowOfTarget,
  type Choice,
  type Declaration,
  type DeclaredKind,
  type Manifest,
  type Named,
  type Override,
  type Problem,
  type ElectionInput,
} from "./manifest.ts";
import { isPeer } from "./omitted.ts";
import { isOverruled } from "./standing.ts";

const NOTES_MAX = 1_000;

export interface Note {
  /** The kind under which `baton doctor` lists the note. Absent if an operator has intended the difference. */
  readonly risk?: RiskKind;
  readonly kind: DeclaredKind;
  readonly subject: string;
  readonly target: string;
  /** The application that the note is about, such as the one whose code a leftover has left. */
  readonly source?: string;
  /** The key of a subscription or schedule that has left the code. */
  readonly leftOver?: string;
  /** Set together with `leftOver`. If the leftover is deleted, this becomes `Override.successor`. */
  readonly successor?: string | undefined;
  readonly message: string;
  /** The command that ends the difference. */
  readonly repair?: SuggestedCommand;
  /** `repair` as a command line. */
  readonly command?: string;
  readonly sinceMs?: number;
}

export function notesOf(rollout: ElectionInput, namespace: string): readonly Note[] {
  const live = liveByTarget(rollout.manifests);
  return [
    ...overlaps(live),
    ...problems(rollout, namespace).filter(({ target }) => live.has(target)),
    ...leftOver(rollout, live),
    ...replacedByPeers(rollout, live),
    ...overruled(rollout),
    ...shownOverrides(rollout)
      .filter(({ isReset }) => !isReset)
      .map((one) => overrideNote(one, rollout.manifests)),
  ]
    .slice(0, NOTES_MAX)
    .map((note) =>
      note.repair === undefined ? note : { ...note, command: commandText(note.repair, namespace) },
    );
}

/** Gives notes the time at which they first appeared. */
export function datedNotes(
  notes: readonly Note[],
  before: readonly Note[],
  nowMs: number,
): readonly Note[] {
  const idOf = ({ risk, subject }: Note): string => `${risk} ${subject}`;
  const known = new Map(before.map((note) => [idOf(note), note.sinceMs]));
  return notes.map((note) => ({ ...note, sinceMs: known.get(idOf(note)) ?? nowMs }));
}

/** The repair that deletes a leftover. @param name the command, such as `tasks delete` */
export function removal(name: string, operand: string): SuggestedCommand {
  return { summary: "If the running code is current, delete it", name, operands: [operand] };
}

/**
 * Whether a problem is the warning that a stored subscription or schedule stays in place of the declared one: a person or another
 * application owns it, or it may be the former name. A reset writes the declaration anyway.
 */
export function isForeign({ kind, code }: Problem): boolean {
  return code === undefined && (kind === "subscription" || kind === "schedule");
}

export function noteText({ message, command }: Note): string {
  return command === undefined ? message : `${message} To end that, run \`${command}\`.`;
}

type Live = ReturnType<typeof liveByTarget>;

/** Reports each target that several named applications declare. */
function overlaps(live: Live): readonly Note[] {
  return [...live].flatMap(([target, manifests]): Note[] => {
    const sources = [
      ...new Set(
        manifests.filter((one) => isNamed(one) && !mayBeOfClient(one)).map(({ source }) => source),
      ),
    ].sort();
    if (sources.length < 2) return [];
    const message = `The applications ${sources.map((one) => show(one)).join(" and ")} declare the same ${targetText(target)}. Each runs the other's jobs on the queues that they share, under the declarations of the first to have it. Give each application a namespace of its own.`;
    return [
      {
        kind: workflowOfTarget(target) === undefined ? "task" : "workflow",
        risk: "applications_overlap",
        subject: `${target} (${sources.join(", ")})`,
        target,
        message,
      },
    ];
  });
}

function problems({ inForce }: ElectionInput, namespace: string): readonly Note[] {
  return inForce.flatMap(({ target, problems: own }) =>
    own.map((one): Note => {
      const { kind, message, waitsFor } = one;
      const note = { kind, risk: "declaration_refused", subject: keyOf(one), target } as const;
      if (waitsFor === undefined)
        return { ...note, message, ...(isForeign(one) && { repair: reset(one) }) };
      const name = kind === "schedule" ? "schedules delete" : "app-events unsubscribe";
      return {
        ...note,
        message: `${message} If both are meant to run, run \`${commandText(reset(one), namespace)}\`.`,
        repair: { summary: "If it is a rename, delete the other name", name, operands: [waitsFor] },
      };
    }),
  );
}

/**
 * Reports leftovers: tasks, subscriptions and schedules that are still active, although the running code of their application lacks them.
 */
function leftOver({ manifests, inForce, owned }: ElectionInput, live: Live): readonly Note[] {
  const running = manifests.filter(
    ({ presence, origin }) => presence !== "gone" && origin === "whole",
  );
  // For each target that has declarations in force, the manifest that they came from.
  const lastOf = new Map(
    inForce
      .filter(({ hashes }) => Object.keys(hashes).length > 0)
      .map(({ target, manifestId }) => [target, manifests.find(({ id }) => id === manifestId)]),
  );
  const ownedOf = Map.groupBy(owned, ({ target }) => target);
  /**
   * Finds running code of the application that had this target. Without such code, the application may only be stopped, and nothing is
   * reported.
   */
  const successorOf = (target: string, source: string): Manifest | undefined => {
    const last = lastOf.get(target);
    const events = new Set(ownedOf.get(target)?.flatMap(({ event }) => event ?? []));
    return running.find((one) => {
      if (source !== "" && one.source !== source) return false;
      if (live.has(target)) return one.targets.includes(target);
      // Another pool of the same deployment never had this target, so it does not show that the target was removed. Without this test, an
      // operator would be advised to delete the tasks of a pool that is only scaled to zero. Pools without a `version` are not recognised.
      if (last !== undefined && isSibling(last, one)) return false;
      return (
        // Unrelated programs share the default source. Such a manifest counts as a successor only if it has a target or an event in common
        // with the former code.
        isNamed({ source }) ||
        last?.targets.some((other) => live.get(other)?.includes(one)) === true ||
        one.declarations.some(({ event }) => event !== undefined && events.has(event))
      );
    });
  };
  const tasks = [...lastOf].flatMap(([target, last]): Note[] => {
    const successor =
      last &&
      !live.has(target) &&
      workflowOfTarget(target) === undefined &&
      successorOf(target, last.source);
    if (!successor) return [];
    const isWithheld = successor.prunes.includes("task") && !mayPruneTask(successor, target);
    const reason = isWithheld
      ? " It was not pruned, because the worker lacks the permission tasks:change for it."
      : "";
    const message = `The ${targetText(target)} is in no running code, but still accepts jobs.${reason}`;
    return [
      {
        kind: "task",
        risk: "task_undeclared",
        subject: target,
        target,
        source: successor.source,
        message,
        repair: removal("tasks delete", target),
      },
    ];
  });
  const declared = new Set(
    manifests.flatMap((one) => (one.presence === "gone" ? [] : one.declarations.map(keyOf))),
  );
  const triggers = owned.flatMap((one): Note[] => {
    const { name, target, event } = one;
    const source = isNamed(one) ? one.source : lastOf.get(target)?.source || one.source;
    // A paused trigger starts nothing, so it is not reported. Neither is one that any live manifest declares: the repair would delete a
    // trigger that running code still wants.
    if (one.isPaused === true || declared.has(keyOf(one))) return [];
    const targets = successorOf(target, source)?.targets;
    if (targets === undefined) return [];
    // Prefers a target that only the new code has, such as the new name of a renamed task. See `isRolledBack` in elect.ts.
    const successor =
      targets.find((own) => lastOf.get(target)?.targets.includes(own) !== true) ?? targets[0];
    if (event === undefined) {
      const message = `The schedule ${show(name)} is in no running code, but still fires.`;
      return [
        {
          kind: "schedule",
          leftOver: keyOf(one),
          successor,
          risk: "schedule_undeclared",
          subject: name,
          target,
          source,
          message,
          repair: removal("schedules delete", name),
        },
      ];
    }
    const message = `The subscription of the ${targetText(target)} to ${show(event)} is in no running code, but still applies.`;
    return [
      {
        kind: "subscription",
        leftOver: keyOf(one),
        successor,
        risk: "subscription_undeclared",
        subject: `${workflowOfTarget(target) ?? target} on ${event}`,
        target,
        source,
        message,
        repair: removal("app-events unsubscribe", name),
      },
    ];
  });
  // Operators run the commands in this order, and a task cannot be deleted before its subscriptions and schedules.
  return [...triggers, ...tasks];
}

/**
 * Reports subscriptions and schedules that running code declares, but that are inactive because a peer has won their target. Without
 * versions, Baton cannot tell a rollout that replaces a trigger from two pools of workers that disagree about it.
 */
function replacedByPeers(
  { manifests, inForce, overrides, owned }: ElectionInput,
  live: Live,
): readonly Note[] {
  const settled = new Set([
    ...inForce.flatMap(({ hashes }) => Object.keys(hashes)),
    ...[...overrides, ...owned].map(keyOf),
  ]);
  const notes = inForce.flatMap(({ part: section, target, manifestId }) => {
    const winner = manifests.find(({ id }) => id === manifestId);
    if (winner === undefined || (section !== "subscription" && section !== "schedule")) return [];
    return (live.get(target) ?? [])
      .filter((one) => one.source === winner.source && isPeer(one, winner))
      .flatMap(({ declarations }) => declarations)
      .filter((one) => one.kind === section && one.target === target && !settled.has(keyOf(one)))
      .map((one): Note => ({
        ...{ kind: section, target, risk: "declaration_inactive", subject: keyOf(one) },
        message: `${titleOf(one)} is inactive, although running code declares it: it does not fit the code that connected later, or that code has another in its place.`,
      }));
  });
  return [...new Map(notes.map((note) => [note.subject, note])).values()];
}

/**
 * Reports a chosen version while other versions run. An operator may have forgotten the choice, and wonder why a deployment changes
 * nothing.
 */
function overruled({ manifests, choices }: ElectionInput): readonly Note[] {
  return choices.flatMap((choice) => {
    const other = manifests.find((one) => one.presence !== "gone" && isOverruled(one, [choice]));
    if (other === undefined) return [];
    const { source } = choice;
    return { kind: "task", subject: source, target: "", source, ...choiceNote(choice) };
  });
}

export function choiceNote({
  source,
  version,
}: Choice): Pick<Note, "message"> & { readonly repair: SuggestedCommand } {
  return {
    message: `An operator has made ${show(version)} the current version of ${show(source)}, so the declarations of its other versions do not replace its own.`,
    repair: {
      summary: "Let the newest running version apply",
      name: "deployments unset-current",
      operands: [source],
    },
  };
}

/** Names a declaration at the start of a sentence, such as `The limit "charge/limit"`. */
export function titleOf({
  kind,
  name,
  target,
  event,
}: Named & Pick<Declaration, "target" | "event">): string {
  return kind === "subscription"
    ? `The subscription of the ${targetText(target)} to ${event ? show(event) : "an event"}`
    : `The ${kind} ${show(name)}`;
}

/** @param manifests are searched for the event of a subscription, because its override has only its id */
export function overrideNote(
  override: Override,
  manifests: readonly Manifest[],
): Note & { readonly repair: SuggestedCommand } {
  const { kind, name, target, ownHash } = override;
  const declarations = manifests.values().flatMap((one) => one.declarations);
  const event =
    kind === "subscription" ? declarations.find((one) => one.name === name)?.event : undefined;
  const what = titleOf({ kind, name, target, event });
  return {
    kind,
    subject: keyOf(override),
    target,
    message: `${what} was ${ownHash === undefined ? "deleted" : "changed"} by an operator, which overrides its code.`,
    repair: reset(override),
  };
}

function reset({ kind, name }: Named): SuggestedCommand {
  return {
    summary: "Replace what is stored with what the code declares",
    name: "deployments reset",
    operands: [kind, name],
  };
}
