/**
 * The types of manifests, which list what the code of a worker declares, and of the stored state that elections read. See ../README.md for
 * the terms, and ADR 26 for the reasons.
 */
import { hashText } from "../../../base/hash-text.ts";
import { contentOf } from "../../../base/json/fingerprints.ts";
import { show } from "../../../base/names.ts";
import type { Caller, Permission } from "../../../base/scope.ts";
import { workflowOf } from "../../jobs/domain/job-target.ts";
import { FUNCTION_TASK_PREFIX } from "../../jobs/domain/job.ts";
import { storableText } from "../../../base/cut-text.ts";
import type { AppError } from "../../../base/errors.ts";

/**
 * The sections of a manifest, in the order in which they are written. Subscriptions and schedules come last, because an event or a tick can
 * start its target at once, and must find the target's definition and limits.
 */
export const SECTIONS = ["task", "workflow", "subscription", "schedule"] as const;
export type Section = (typeof SECTIONS)[number];

export const DECLARED_KINDS = [...SECTIONS, "limit"] as const;
export type DeclaredKind = (typeof DECLARED_KINDS)[number];

/** The `source` of a worker that names no application. Unrelated programs share it, so it does not show that two manifests are related. */
export const UNNAMED = "worker";

export interface Named {
  readonly kind: DeclaredKind;
  /** For a subscription, this is its id. */
  readonly name: string;
}

export interface Declaration extends Named {
  /** The task or workflow whose code declares it, see {@link targetOf}. */
  readonly target: string;
  readonly hash: string;
  /** Of a task without `maxAttempts`: its hash from an SDK of 0.6, which filled in the default. */
  readonly formerHash?: string | undefined;
  /** The event that a subscription listens to. */
  readonly event?: string | undefined;
  /** Whether a limit is ordered. Absent: the limit does not state it. */
  readonly ordered?: boolean | undefined;
  /** The server has refused this declaration, so what is stored under its name stays. */
  readonly isRefused?: true;
  /** Why it was refused. Manifests that release 0.5 has stored lack this. */
  readonly reason?: string | undefined;
}

export interface ManifestHead {
  /** The application. Empty for a hello without a manifest. */
  readonly source: string;
  readonly version: string;
  readonly codeVersion: string;
  /**
   * How the manifest arrived: `whole`, or as the tasks of a `hello` that has no manifest. `call` is only a stored form: releases 0.4 and
   * 0.5 made such a manifest of one section from each registration call of an earlier SDK. It can still be in force.
   */
  readonly origin: "whole" | "hello" | "call";
  /** The sections in which this manifest has everything that its application declares, so that anything else can be removed. */
  readonly prunes: readonly Section[];
  /** The database schema of the application's own tables, if the application embeds a server. */
  readonly databaseSchema?: string | undefined;
}

/** A manifest as it arrives. Each definition is read by itself, so that a bad one stops no other. */
export interface SentManifest extends ManifestHead {
  /** How long it stays in force after its last worker has stopped taking jobs. It does not affect the manifest's identity. */
  readonly restartGraceMs?: number | undefined;
  readonly declarations: readonly SentDeclaration[];
}

export interface SentDeclaration {
  readonly kind: DeclaredKind;
  /** For a subscription, this is the name of its event. */
  readonly name: string;
  readonly target: string;
  /** Parses the definition. @throws AppError */
  readonly read: () => unknown;
}

/** A manifest without its definitions. */
export interface Outline extends ManifestHead {
  /** The sections that this manifest speaks for. The elections of other sections ignore it. */
  readonly parts: readonly Section[];
  readonly targets: readonly string[];
  readonly declarations: readonly Declaration[];
  readonly sender: Sender;
}

export interface Manifest extends Outline {
  readonly id: number;
  /** The id of the first manifest with the same code version. A higher rank is newer code. */
  readonly codeRank: number;
  /** The id of the first manifest with the same content, from any sender. */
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
  /** The error code. Absent: the problem is only a warning. */
  readonly code?: string | undefined;
  /** The index of the declaration among those of its kind, in the order in which the worker sent them. */
  readonly index?: number | undefined;
  /** The field of the declaration that the message is about. */
  readonly field?: string | undefined;
  /** The name of the active subscription or schedule for which this one waits. See renames.ts. */
  readonly waitsFor?: string | undefined;
}

/** What a worker learns of an error. */
export function refusalOf({ code, message, details }: AppError): Omit<Problem, keyof Named> {
  const first: unknown = Array.isArray(details["problems"]) ? details["problems"][0] : details;
  const field: unknown = Reflect.get(Object(first), "field");
  return {
    code,
    message: storableText(message),
    ...(typeof field === "string" && { field: storableText(field) }),
  };
}

/** What was last written for one section of a target: a row of `baton.manifest_target`. */
export interface InForce {
  readonly part: Section;
  readonly target: string;
  readonly manifestId: number;
  /** The signature of the election that was written. Absent: the next election must write the target again. */
  readonly signature?: string | undefined;
  /** The hashes of the declarations, by {@link keyOf}. */
  readonly hashes: Readonly<Record<string, string>>;
  readonly problems: readonly Problem[];
}

/**
 * An operator's change or deletion of something that code declares. Elections leave it in place until it ends: see `hasEnded` in elect.ts.
 */
export interface Override<Fields = object> extends Named {
  readonly target: string;
  /** The hash of what the code declared when the override was made. */
  readonly declaredHash: string;
  /** The highest manifest id when the override was made. Only code that was first seen later ends the override by a change. */
  readonly lastManifestId: number;
  /** An operator has asked to end the override. The next election of its target does that. */
  readonly isReset: boolean;
  /**
   * Set if an operator has deleted a leftover: a target of the newer code, which lacks the leftover. The deletion lasts while that code
   * runs. So an old worker's restart does not bring a renamed subscriber back, but a rollback does.
   */
  readonly successor?: string | undefined;
  /** The hash of the operator's definition. Absent: the operator has deleted the declaration. */
  readonly ownHash?: string | undefined;
  /**
   * For a task: only the options that the caller has stated. Producers put tasks by name before they submit jobs, and that must not
   * permanently drop the options that the code declares.
   * For a subscription: all its fields, because a rollback can delete its row.
   */
  readonly fields?: Fields | undefined;
  /** Who made the change. Absent: the change was made before a manifest was in force for the target. */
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

/**
 * If older code has displaced a declaration for longer than this, the cause was not a restart. The events and ticks that the declaration
 * has missed then wait for an operator, because a late effect, such as a reminder, may be wrong.
 */
export const RESTART_MS_MAX = 10 * 60_000;

/** The input of the elections of one namespace. */
export interface ElectionInput {
  /** The manifests that have a worker, may be in their grace period, are in force or are chosen. */
  readonly manifests: readonly Manifest[];
  readonly choices: readonly Choice[];
  readonly inForce: readonly InForce[];
  readonly overrides: readonly Override[];
  readonly owned: readonly RegisteredTrigger[];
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

/**
 * Whether two manifests are known to be of one deployment, such as two pools of workers with different tasks. Manifests without a `version`
 * are never siblings. Otherwise two unversioned deployments could count as one, and a task that the later one has removed would not be reported.
 */
export function isSibling(one: ManifestHead, other: ManifestHead): boolean {
  return (
    one.version !== "" && one.version === other.version && one.codeVersion === other.codeVersion
  );
}

/** The target of a task or workflow. A workflow's target is the name of its function's task, so that both follow one manifest. */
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

/** Hashes a definition. The order of its fields does not matter. */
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
