import { CONDUCTOR_TRANSLATIONS } from "../../src/compat/conductor/translations.ts";
import { NO_EFFECTS } from "../../src/engine/jobs/transactions/effects.ts";
import { ApprovalLinks } from "../../src/workflows/approvals/transactions/approval-links.ts";
import { HistoryFeed } from "../../src/workflows/functions/transactions/history-feed.ts";
import { Journals } from "../../src/workflows/interpreters/transactions/journals.ts";
import { Programs } from "../../src/workflows/definitions/transactions/programs.ts";
import { ValueCache } from "../../src/workflows/runs/transactions/read-values.ts";
import type { RunDependencies } from "../../src/workflows/runs/transactions/run-dependencies.ts";

/** For transactions that start and end nothing. */
export const NO_PARTS: RunDependencies = {
  owners: {},
  programs: new Programs(),
  values: new ValueCache(),
  journals: new Journals(),
  feed: new HistoryFeed(),
  wakeDeliveries: () => undefined,
  idempotencyMs: () => 24 * 60 * 60 * 1_000,
  awaitedReplies: new Map(),
  knownTask: () => undefined,
  drawShares: () => undefined,
  hasOtherVersions: () => false,
  ensureLane: () => Promise.resolve({ id: 0 }),
  readEnvironment: () => Promise.resolve([]),
  readSchema: () => Promise.resolve(undefined),
  checkValue: () => Promise.resolve({ kind: "fits" }),
  ...CONDUCTOR_TRANSLATIONS,
  mapInput: () => Promise.resolve(undefined),
  checkInputs: () => Promise.resolve([]),
  payloadBytesMax: 0,
  links: new ApprovalLinks("key", () => "/"),
  insertJobs: () => Promise.resolve(NO_EFFECTS),
};
