/** What the code of a worker declares (ADR 26). */
import { hashText } from "../../../base/hash-text.ts";
import { contentOf } from "../../../base/json/fingerprints.ts";
import { show } from "../../../base/names.ts";
import type { Caller, Permission } from "../../../base/scope.ts";
import { workflowOf } from "../../jobs/domain/job-target.ts";
import { FUNCTION_TASK_PREFIX } from "../../jobs/domain/job.ts";
import { storableText } from "../../../base/cut-text.ts";
import type { AppError } from "../../../base/errors.ts";

/** In the order in which they are written: an event or a tick can start its target at once. */
export const SECTIONS = ["task", "workflow", "subscription", "schedule"] as const;
export type Section = (typeof SECTIONS)[number];

export const DECLARED_KINDS = [...SECTIONS, "limit"] as const;
export type DeclaredKind = (typeof DECLARED_KINDS)[number];

/** The default `source`, which unrelated programs share. */
export const UNNAMED = "worker";

export interface Named {
  readonly kind: DeclaredKind;
  /** Of a subscription: its id. */
  readonly name: string;
}

export interface Declaration extends Named {
  /** The task or workflow whose code declares it, see {@link targetOf}. */
  readonly target: string;
  readonly hash: string;
  /** Of a subscription. */
  readonly event?: string | undefined;
  /** Of a limit. */
  readonly ordered?: boolean | undefined;
  /** The server has refused it, so what is stored under its name stays. */
  readonly isRefused?: true;
}

export interface ManifestHead {
  /** The application. Empty where a released SDK does not say it. */
  readonly source: string;
  readonly version: string;
  readonly codeVersion: string;
  /** A released SDK sends its tasks in its `hello`, and each other part in a `call`. */
  readonly origin: "whole" | "hello" | "call";
  /** Of a whole manifest: both the SDK that first sent it and the server that stored it were later than release 0.4. */
  readonly isAfter04?: boolean | undefined;
  /** The parts of which it has all that its application declares. */
  readonly prunes: readonly Section[];
  /** Of an embedding application: where its own tables are. */
  readonly databaseSchema?: string | undefined;
}

/** A manifest as it arrives. Each definition is read by itself, so that a bad one stops no other. */
export interface SentManifest extends ManifestHead {
  /** How long it stays in force after its last worker has stopped taking jobs. It is no part of the manifest's identity. */
  readonly restartGraceMs?: number | undefined;
  /** The code has the current defaults: see `protects_older_work` in worker.proto. It is no part of the identity either. */
  readonly protectsOlderWork?: boolean | undefined;
  readonly declarations: readonly SentDeclaration[];
}

export interface SentDeclaration {
  readonly kind: DeclaredKind;
  /** Of a subscription: its event. */
  readonly name: string;
  readonly target: string;
  /** @throws AppError */
  readonly read: () => unknown;
}

/** A manifest without its definitions. */
export interface Outline extends ManifestHead {
  /** It says nothing about the others. */
  readonly parts: readonly Section[];
  readonly targets: readonly string[];
  readonly declarations: readonly Declaration[];
  readonly sender: Sender;
}

export interface Manifest extends Outline {
  readonly id: number;
  readonly codeRank: number;
  readonly contentRank: number;
  readonly createdAt: Date;
  readonly presence: Presence;
}

/**
 * The say of a manifest in an election, as standing.ts decides it.
 *
 * - `open`: it can come into force.
 * - `leaving`: it stays in force where it is, but displaces no other manifest.
 * - `outvoted`: it still has workers, but other code has taken over. Only its limits last, because its running handlers may rely on them.
 * - `gone`: it has no say.
 */
export type Presence = "open" | "leaving" | "outvoted" | "gone";

/** An operator's statement of which version of an application is current. */
export interface Choice {
  readonly source: string;
  /** A version or a code version. */
  readonly version: string;
  readonly by: string;
  readonly at: Date;
}

/** Why a declaration is not in force. */
export interface Problem extends Named {
  readonly message: string;
  /** Of an error. Absent: it is a warning. */
  readonly code?: string | undefined;
  /** Among the declarations of its kind in the manifest. */
  readonly index?: number | undefined;
  /** The field of the declaration that the message is about. */
  readonly field?: string | undefined;
  readonly isUpgrading?: boolean | undefined;
}

/** What a worker learns of an error. */
export function refusalOf({ code, message, details }: AppError): Omit<Problem, keyof Named> {
  const first: unknown = Array.isArray(details["problems"]) ? details["problems"][0] : details;
  const field: unknown = Reflect.get(Object(first), "field");
  return {
    code,
    message: storableText(message),
    ...(typeof field === "string" && { field: storableText(field) }),
    ...(details["isUpgrading"] === true && { isUpgrading: true }),
  };
}

/** What was last written for one part of a target. */
export interface InForce {
  readonly part: Section;
  readonly target: string;
  readonly manifestId: number;
  readonly signature?: string | undefined;
  /** By {@link keyOf}. */
  readonly hashes: Readonly<Record<string, string>>;
  readonly problems: readonly Problem[];
}

export interface Override<Fields = object> extends Named {
  readonly target: string;
  readonly declaredHash: string;
  readonly lastManifestId: number;
  readonly isReset: boolean;
  /**
   * Of a leftover that was deleted: a target of the code that it has left. The deletion lasts while that code runs, so an old worker's
   * restart does not bring a renamed subscriber back, and a rollback does.
   */
  readonly successor?: string | undefined;
  /** Absent: it was deleted. */
  readonly ownHash?: string | undefined;
  /**
   * Of a task: those that were stated. Producers put tasks by name before they submit, which must not drop what the code declares for good.
   * Of a subscription: all, because a rollback can delete its row.
   */
  readonly fields?: Fields | undefined;
  /** Absent: it is older than the manifests. */
  readonly by?: string | undefined;
  readonly at: Date;
}

/** A subscription or schedule that some program has registered, with a manifest or without. */
export interface RegisteredTrigger extends Named {
  readonly target: string;
  readonly source: string;
  readonly event?: string | undefined;
  readonly isPaused?: boolean | undefined;
}

/** A declaration that has left the code. Its state is kept in case the code returns. */
export interface Inactive extends Named {
  readonly target: string;
  /** Of a subscription. */
  readonly event?: string | undefined;
  readonly since: Date;
}

/** If older code has displaced a declaration for longer, that was no restart. What it has missed is then not delivered unasked: a reminder may be wrong by now. */
export const RESTART_MS_MAX = 10 * 60_000;

/** All that decides about the declarations of a namespace. */
export interface Rollout {
  /** Those that have a worker, have had one lately, are in force or are chosen. */
  readonly manifests: readonly Manifest[];
  readonly choices: readonly Choice[];
  readonly inForce: readonly InForce[];
  readonly overrides: readonly Override[];
  readonly owned: readonly RegisteredTrigger[];
  /** Changes when a server of an earlier release starts or stops: those write declarations by their own rules. */
  readonly epoch: string;
}

interface Sender {
  readonly name: string;
  readonly permissions: "all" | readonly Permission[];
  readonly tasks?: readonly string[] | undefined;
}

export function senderOf({ name, permissions, tasks }: Caller): Sender {
  return {
    name,
    permissions: permissions === "all" ? permissions : [...permissions].sort(),
    tasks: tasks && [...tasks].sort(),
  };
}

export function callerOf({ name, permissions, tasks }: Sender): Caller {
  return {
    name,
    permissions: permissions === "all" ? permissions : new Set(permissions),
    tasks: tasks && new Set(tasks),
  };
}

export function sectionOf(kind: DeclaredKind): Section {
  return kind === "limit" ? "task" : kind;
}

export function keyOf({ kind, name }: Named): string {
  return `${kind} ${name}`;
}

export function isNamed({ source }: Pick<ManifestHead, "source">): boolean {
  return source !== UNNAMED && source !== "";
}

/** Whether both are known to be of one deployment, whose workers have different tasks. */
export function isSibling(one: ManifestHead, other: ManifestHead): boolean {
  return (
    one.version !== "" && one.version === other.version && one.codeVersion === other.codeVersion
  );
}

/** A workflow has the name of its function's task, so that both follow one manifest. */
export function targetOf({
  task = "",
  workflow = workflowOf({ task }),
}: {
  readonly task?: string | undefined;
  readonly workflow?: string | undefined;
}): string {
  return workflow === undefined ? task : FUNCTION_TASK_PREFIX + workflow;
}

export function workflowOfTarget(target: string): string | undefined {
  return target.startsWith(FUNCTION_TASK_PREFIX)
    ? target.slice(FUNCTION_TASK_PREFIX.length)
    : undefined;
}

export function targetText(target: string): string {
  const workflow = workflowOfTarget(target);
  return workflow === undefined ? `task ${show(target)}` : `workflow ${show(workflow)}`;
}

/** The same whatever the order of the fields. */
export function definitionHash(definition: unknown): string {
  return hashText(contentOf(JSON.stringify(definition)));
}

/** The permissions for each kind. */
export const NEEDS = {
  task: { read: "tasks:read", change: "tasks:change" },
  limit: { read: "queues:read", change: "queues:change" },
  workflow: { read: "workflows:read", change: "workflows:change" },
  subscription: { read: "app_events:read", change: "app_events:change" },
  schedule: { read: "schedules:read", change: "schedules:change" },
} as const satisfies Record<DeclaredKind, Record<"read" | "change", Permission>>;
