/** Manifests, code versions and overrides, as callers see them. */
import { Type } from "typebox";

import { instant, optional, refTo, resource, type View } from "../../../base/schema.ts";
import { DECLARED_KINDS } from "../../../engine/deployments/domain/manifest.ts";

const named = {
  kind: Type.Enum(DECLARED_KINDS, { type: "string" }),
  name: Type.String({ description: "Of a subscription: its id." }),
};
const value = optional(
  Type.String({
    description:
      "JSON preview, truncated to 200 characters. `(hidden)` for an input without `payloads:read`.",
  }),
);

const DeclarationChange = resource({
  action: Type.Enum(["added", "changed", "removed"], { type: "string" }),
  ...named,
  title: Type.String({ description: "Display name." }),
  fields: Type.Array(resource({ path: Type.String(), before: value, after: value }), {
    description: "The first 20.",
  }),
  fieldCount: Type.Integer(),
});
export type ChangeView = View<typeof DeclarationChange>;

export const DeclarationOverride = resource(
  {
    ...named,
    message: Type.String(),
    command: Type.String({ description: "Ends it." }),
    isReset: Type.Boolean({ description: "It ends when a worker that declares it connects." }),
    by: optional(Type.String()),
    at: instant(),
  },
  { $id: "DeclarationOverride", description: "An operator's change of what code declares." },
);
export type OverrideView = View<typeof DeclarationOverride>;

const DeployedManifest = resource({
  id: Type.String(),
  source: Type.String({
    description:
      "The application. `worker` means unnamed. Empty if its worker has sent no manifest.",
  }),
  version: Type.String(),
  codeVersion: Type.String({ description: "Of the whole project." }),
  createdAt: instant(),
  workerCount: Type.Integer(),
  workers: Type.Array(resource({ id: Type.String(), name: Type.String() }), {
    description: "The first 20.",
  }),
  tasks: Type.Array(Type.String(), { description: "Those that follow it." }),
  workflows: Type.Array(Type.String(), { description: "Those that follow it." }),
  differences: Type.Array(DeclarationChange, {
    description: "From what is in force to what it declares, if it has workers. The first 20.",
  }),
  differenceCount: Type.Integer(),
});
export type ManifestView = View<typeof DeployedManifest>;

const FunctionVersion = resource({
  workflow: Type.String(),
  codeVersion: Type.String(),
  workerCount: Type.Integer({ description: "Those that are connected and do not drain." }),
  manifestIds: Type.Array(Type.String(), { description: "The manifests of those workers." }),
  pinnedCount: optional(Type.Integer({ description: "Up to 10,000. Needs `runs:read`." })),
  unpinnedCount: optional(
    Type.Integer({
      description:
        "Runs of the workflow that any version can take, among the newest 100,000 unfinished runs. Needs `runs:read`.",
    }),
  ),
});
export type FunctionVersionView = View<typeof FunctionVersion>;

export const AbortedVersion = resource({
  version: Type.String(),
  runCount: Type.Integer({ description: "The unfinished runs that it keeps. Up to 10,000." }),
  runIds: Type.Array(Type.String(), { description: "The oldest 20. Empty without `runs:read`." }),
  jobCount: Type.Integer({
    description:
      "The unfinished jobs, also of runs, whose tasks the current version lacks. Up to 10,000. Its workers can stop when both counts are 0.",
  }),
});
export type AbortedVersionView = View<typeof AbortedVersion>;

export const VersionComparison = resource(
  {
    since: optional(instant()),
    isPartial: Type.Boolean({
      description: "Only the newest 50,000 jobs of the namespace were read.",
    }),
    rows: Type.Array(
      resource({
        task: Type.String(),
        version: Type.String(),
        attemptCount: Type.Integer({
          description: "Ended attempts, without snoozed and cancelled ones.",
        }),
        failedCount: Type.Integer({
          description: "The attempts that failed, timed out or were lost.",
        }),
        medianMs: optional(Type.Number()),
        p95Ms: optional(Type.Number()),
      }),
    ),
  },
  {
    $id: "VersionComparison",
    description:
      "The attempts of an application's versions, for the jobs created since its latest share began.",
  },
);
export type ComparisonView = View<typeof VersionComparison>;

const CurrentVersion = resource({
  source: Type.String(),
  version: Type.String({ description: "A version or a code version." }),
  command: Type.String({ description: "Removes this choice." }),
  by: Type.String(),
  at: instant(),
  routesWork: Type.Boolean({
    description:
      "Whether the current version gets all work that is not in a share. If false, the workers of any version get jobs.",
  }),
  shareVersion: optional(Type.String({ description: "The version with a share of the new work." })),
  sharePercent: optional(Type.Number()),
  aborted: Type.Array(AbortedVersion),
});

const InactiveDeclaration = resource({
  ...named,
  title: Type.String({ description: "Display name." }),
  since: instant(),
});

export const DeploymentList = resource(
  {
    manifests: Type.Array(DeployedManifest, {
      description:
        "Those that have workers, then those that are only in force: by application, the newest first. At most 100.",
    }),
    functions: Type.Array(FunctionVersion, {
      description: "The code versions that have workers or pinned runs. At most 1,000.",
    }),
    notes: Type.Array(
      resource({
        risk: Type.String(),
        message: Type.String(),
        command: optional(Type.String({ description: "Ends it." })),
      }),
    ),
    overrides: Type.Array(refTo(DeclarationOverride)),
    currentVersions: Type.Array(CurrentVersion, {
      description: "Those that operators have stated.",
    }),
    inactive: Type.Array(InactiveDeclaration, {
      description:
        "Declarations that have left the code, and continue if they return. At most 1,000 of each kind.",
    }),
  },
  { $id: "DeploymentList" },
);
export type DeploymentListView = View<typeof DeploymentList>;

export interface Danger {
  readonly kind:
    | "refused"
    | "order_ends"
    | "probable_rename"
    | "work_left"
    | "queue_unserved"
    | "input_refused"
    | "override_ends"
    | "other_application";
  readonly message: string;
}

export interface DeploymentCheckView {
  readonly changes: readonly ChangeView[];
  readonly changeCount: number;
  readonly dangers: readonly Danger[];
  readonly notices: readonly string[];
}
