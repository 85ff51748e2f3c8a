/**
 * Decides which subjects a caller may see, and turns the subjects that sources have found into the list of risks and into the findings of
 * `baton doctor`. Everything is bounded, so that a flood of trouble still gives a short answer.
 */
import { commandWords, shellText, type CommandLine } from "../../../base/shell/command-line.ts";
import { cutText } from "../../../base/cut-text.ts";
import type { Finding } from "../../../base/finding.ts";
import { isPermitted, type Caller, type Permission } from "../../../base/scope.ts";
import { HARMS, RISKS, severityOf, type RiskKind } from "./risks.ts";
import type { SuggestedCommandView, RiskView, SubjectView } from "./risk-view.ts";

/** The most subjects of one kind that a source reads. */
export const FOUND_MAX = 1_000;
/** The same for subjects that each need a count of their own, or each become a finding. */
export const GROUPS_MAX = 100;
export const SUBJECTS_MAX = 10;
const EXAMPLES_MAX = 5;
/** Entries of one kind in the list of all namespaces. */
const NAMESPACES_MAX = 10;
/** Has room for the reason of a pause, which can end in a command. */
const TEXT_CHARACTERS_MAX = 2_000;

/** A command that resolves a subject. The API lists these in the field `repairs`. */
export interface SuggestedCommand extends CommandLine {
  /** What it does, and when it is safe. */
  readonly summary: string;
  /** The command has no `--namespace`. */
  readonly isGlobal?: true;
}

/** One subject of a risk. */
export interface Found extends Omit<SubjectView, "count" | "since" | "repairs" | "dismissal"> {
  readonly kind: RiskKind;
  /** Null: it concerns the installation. */
  readonly namespace: string | null;
  /** @default 1 */
  readonly count?: number;
  readonly since?: Date | null | undefined;
  /** A permission that a caller needs to see this subject, besides those of its kind. */
  readonly needs?: Permission;
  readonly repairs?: readonly SuggestedCommand[];
  /** A command that repairs this subject and others like it. It is shown only if at least two subjects name the same one. */
  readonly bulkRepair?: SuggestedCommand;
  /** The name under which `baton risks dismiss` finds it. @default its `name` */
  readonly dismissedAs?: string;
  /** For a subject that can grow, an instant just after its latest part. Its dismissal then hides nothing that the operator has not seen. */
  readonly dismissedBefore?: Date;
}

export interface RiskQuery {
  /** Absent: all namespaces. */
  readonly namespaceId?: number | undefined;
  /** The tasks that the caller is restricted to. Absent: all. */
  readonly tasks?: readonly string[] | undefined;
  /** Only what concerns this job or run. */
  readonly workId?: string | undefined;
  /** The caller reads only once, so a source that examines a part of its table at each read should examine as much as it can. */
  readonly isThorough?: boolean | undefined;
}

export function maySeeKind(caller: Caller, kind: RiskKind): boolean {
  const { needs, isOfTasks } = RISKS[kind];
  return needs.every((one) => isPermitted(caller, one)) && (!caller.tasks || isOfTasks === true);
}

export function maySee(caller: Caller, { kind, namespace, task, needs }: Found): boolean {
  if (!maySeeKind(caller, kind) || (needs && !isPermitted(caller, needs))) return false;
  // `caller.tasks` lists the tasks that the caller is restricted to. This is a second guard: `maySeeKind` allows such a caller only the
  // kinds with `isOfTasks`, and their sources already filter by task in SQL. A source that did not would reveal other tasks' work.
  if (caller.tasks && (task === undefined || !caller.tasks.has(task))) return false;
  // No SQL repeats this test: sources return the subjects of the installation, such as lost servers, for every namespace.
  return namespace !== null || maySeeInstallation(caller);
}

/**
 * Whether a caller may see the risks that belong to no namespace. Their subjects can quote the names and data of any namespace, so no
 * restricted caller may.
 */
export function maySeeInstallation(caller: Caller): boolean {
  return !caller.namespaces && !caller.tasks && isPermitted(caller, "servers:read");
}

export function countOf(found: readonly Found[]): number {
  return found.reduce((sum, { count = 1 }) => sum + count, 0);
}

/** How much work a subject affects: its own jobs or runs, or the jobs that wait for it if they are more. */
export function sizeOf({ count = 1, blockedCount = 0 }: Found): number {
  return Math.max(count, blockedCount);
}

/** One entry for each kind and namespace, the most harmful first. */
export function riskViews(found: readonly Found[]): readonly RiskView[] {
  return byKind(found).flatMap(([kind, ofKind]) =>
    [...Map.groupBy(ofKind, ({ namespace }) => namespace ?? undefined)]
      .slice(0, NAMESPACES_MAX)
      .map(([namespace, all]): RiskView => {
        const { what, blocks, remedy, harm } = RISKS[kind];
        const bulks = Map.groupBy(
          all.flatMap(({ bulkRepair }) => bulkRepair ?? []),
          (one) => JSON.stringify(one),
        );
        return {
          ...{ kind, harm, namespace, blocks, remedy },
          severity: severityOf(kind),
          cause: what,
          since: all
            .flatMap(({ since }) => since ?? [])
            .toSorted((a, b) => a.getTime() - b.getTime())[0],
          count: countOf(all),
          isCountExact: all.length < GROUPS_MAX && all.every(isCountExact),
          subjects: all.slice(0, SUBJECTS_MAX).map(subjectView),
          repairs: [...bulks.values()]
            // A bulk repair is offered only if two or more subjects share it. A single subject has its own repair.
            .flatMap(([, second]) => (second ? commandView(second, namespace) : []))
            .slice(0, SUBJECTS_MAX),
        };
      }),
  );
}

function subjectView(found: Found): SubjectView {
  const {
    kind,
    dismissedAs = found.name,
    dismissedBefore,
    needs: _needs,
    bulkRepair: _bulk,
    namespace,
    repairs = [],
    ...fields
  } = found;
  return {
    ...fields,
    detail: found.detail && cutText(found.detail, TEXT_CHARACTERS_MAX),
    count: found.count ?? 1,
    isCountExact: isCountExact(found),
    since: found.since ?? undefined,
    dismissal:
      RISKS[kind].isKept &&
      commandView(dismissalOf(kind, dismissedAs, dismissedBefore), namespace ?? undefined),
    repairs: repairs.map((one) => commandView(one, namespace ?? undefined)),
  };
}

/** Sources stop counting at 1,000. One that stops earlier says so itself. */
export function isCountExact(found: Found): boolean {
  return found.isCountExact !== false && sizeOf(found) < FOUND_MAX;
}

function dismissalOf(kind: RiskKind, name: string, before: Date | undefined): SuggestedCommand {
  return {
    summary: "If you have dealt with it in another way, remove it from this list",
    name: "risks dismiss",
    operands: [kind, name],
    ...(before && { flags: { before: before.toISOString() } }),
  };
}

/**
 * Writes a repair as a command. It names even the default namespace: `doctor` shows all namespaces, and BATON_NAMESPACE in the reader's
 * shell could otherwise direct the command to another one.
 */
function commandView(
  repair: SuggestedCommand,
  namespace: string | undefined,
): SuggestedCommandView {
  const words = commandWords(repair, repair.isGlobal ? undefined : namespace);
  return { summary: repair.summary, command: shellText(words), words };
}

/** The findings of `baton doctor`: one for each kind, or one for each subject if the kind `isItemized`. Notices are left out. */
export function riskFindings(found: readonly Found[]): readonly Finding[] {
  return byKind(found).flatMap(([kind, all]): Finding[] => {
    const { what, remedy, isItemized, harm } = RISKS[kind];
    const check = `risk: ${kind}`;
    // A failed check is normally an error, which fails `doctor`. But a flood of dead jobs can make their own check time out, and dead jobs
    // are only a warning. So that failure is a warning too.
    const isFlood = kind === "check_failed" && all.every(({ name }) => name === "jobs_dead");
    const severity = severityOf(isFlood ? "jobs_dead" : kind);
    if (severity === "notice") return [];
    if (isItemized)
      return all.slice(0, GROUPS_MAX).map(({ name, message = name, detail }) => ({
        ...{ severity, check, kind, harm, remedy },
        message: detail === undefined ? message : `${message} ${detail}`,
      }));
    const examples = all
      .slice(0, EXAMPLES_MAX)
      .map(({ name, namespace }) =>
        namespace === null ? name : `${name} (namespace ${namespace})`,
      );
    const more = all.length > EXAMPLES_MAX ? `, and ${countOf(all.slice(EXAMPLES_MAX))} more` : "";
    const message = `${what}: ${examples.join(", ")}${more}.`;
    return [{ severity, check, kind, harm, message, remedy }];
  });
}

const RANKS = { error: 0, warning: 1, notice: 2 };

/** Findings without a harm are about the database's set-up. An error of that kind can lose work, and a warning is housekeeping. */
export function byHarm(a: Finding, b: Finding): number {
  const rankOf = ({ harm, severity }: Finding): number =>
    HARMS.findIndex((one) => one === (harm ?? (severity === "error" ? "effects" : "housekeeping")));
  return RANKS[a.severity] - RANKS[b.severity] || rankOf(a) - rankOf(b);
}

/**
 * Groups subjects by kind, the most harmful kind first. Among kinds of equal harm, and within a kind, what affects the most work comes
 * first. Otherwise one dead job would stand above an outage of a hundred. Of equal subjects, the latest comes first.
 */
function byKind(found: readonly Found[]): readonly (readonly [RiskKind, readonly Found[]])[] {
  const sizes = new Map<RiskKind, number>();
  for (const one of found) sizes.set(one.kind, (sizes.get(one.kind) ?? 0) + sizeOf(one));
  const sorted = found.toSorted(
    (a, b) =>
      HARMS.indexOf(RISKS[a.kind].harm) - HARMS.indexOf(RISKS[b.kind].harm) ||
      RANKS[severityOf(a.kind)] - RANKS[severityOf(b.kind)] ||
      (sizes.get(b.kind) ?? 0) - (sizes.get(a.kind) ?? 0) ||
      a.kind.localeCompare(b.kind) ||
      sizeOf(b) - sizeOf(a) ||
      (b.since?.getTime() ?? 0) - (a.since?.getTime() ?? 0),
  );
  return [...Map.groupBy(sorted, ({ kind }) => kind)];
}
