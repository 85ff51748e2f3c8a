/**
 * The features of the two large modules, each with a folder and a design note. A feature may call only the features that are listed before
 * it. Lint enforces that (import-plugin.ts), and `npm run docs` copies the lists to ARCHITECTURE.md.
 */
import type { ImportRule } from "./import-rules.ts";

type Feature = readonly [folder: string, about: string];

export const FEATURES = {
  engine: [
    ["jobs", "the job itself: states, options, rows, events and reads"],
    ["pauses", "which queues, tasks, workers and limit keys are paused"],
    ["risks", "the list of work that needs a person, and the incidents that feed it"],
    [
      "background",
      "what background loops share: batches of due items, quarantine, pruning and vacuum",
    ],
    ["secrets", "encrypted secrets and the rotation of their keys"],
    ["lease", "the statements that give a job to a worker, and poison jobs"],
    ["ordering", "the tickets that keep the jobs of an ordered key in sequence"],
    ["retention", "how long jobs and runs live, and what outlasts its daily partition"],
    ["limits", "concurrency limits, rate limits and fair shares"],
    ["queues", "queues, tasks and lanes, and each server's cache of them"],
    ["workers", "the connected workers, their slots and their running attempts"],
    ["outcomes", "the end of attempts and jobs: results, retries, timeouts and lost workers"],
    ["batches", "jobs that share one call of a handler"],
    ["assignment", "choosing ready jobs for workers with free slots"],
    [
      "changes",
      "what operators do to jobs: cancel, redrive, change, delete and pause, singly or in bulk",
    ],
    ["submit", "checking new jobs, and inserting them"],
    ["failure-hooks", "the job that a task's failure hook gets for each dead job"],
    ["cluster", "the leases of servers, the leader, wake-ups between servers, and restores"],
    ["deployments", "the manifests of workers, and which version of the code is in force"],
    ["connections", "how a worker connects, reports, renews its lease and leaves"],
    ["diagnosis", "why a job waits, the engine's risks, and statistics"],
    ["watching", "telling waiting clients and loops what a commit has changed"],
  ],
  workflows: [
    ["definitions", "reading, checking, compiling and storing definitions"],
    ["runs", "the run itself: its state, rows, timers and reads"],
    ["approvals", "approval links, approvers and waiting approvals"],
    ["repair-rules", "when a repair asks about the effects of a run, and what the answers do"],
    ["graphs", "the decisions of a run whose steps are a graph"],
    ["functions", "the history and the decisions of a durable function"],
    ["interpreters", "the journals of runs that another system's interpreter decides"],
    ["subscriptions", "the app events that cancel or signal a run"],
    ["mailboxes", "the unique keys of runs, and the messages that wait for them"],
    ["limits", "limits of runs and of steps, debouncing, and the ordered keys of dead steps"],
    [
      "decisions",
      "the transaction in which a run decides what follows, and the commands that trigger it",
    ],
    ["starts", "starting runs, with idempotency keys and limits"],
    ["messages", "sending a message to a run, from a client or another run"],
    ["repairs", "the transactions that retry, rerun, skip, undo and restart"],
    ["deployments", "new versions of definitions, and the runs that new code lets continue"],
  ],
} as const satisfies Record<string, readonly Feature[]>;

/**
 * Two kinds of import are exempt. Types are, because the state of a run or a job has a part for almost every feature. Operations are,
 * because they are the entry points of callers, and no other layer imports them.
 */
export const FEATURE_RULES: readonly ImportRule[] = Object.entries(FEATURES).flatMap(
  ([module, features]: readonly [string, readonly Feature[]]) => {
    const folders = features.map(([name]) => `${module}/${name}`);
    return [
      ...folders.map((folder, index) => ({
        files: [folder],
        except: [`${folder}/operations`],
        never: [...folders.slice(index + 1), `${module}/*.ts`],
        allowsTypes: true as const,
        why: "a feature calls only the features before it in scripts/gates/features.ts",
      })),
      {
        files: [`${module}/*/*`],
        except: folders,
        only: [],
        why: "list its folder in scripts/gates/features.ts",
      },
    ];
  },
);
