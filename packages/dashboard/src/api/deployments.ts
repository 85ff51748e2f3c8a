/** Manifests, code versions and overrides. */
import { queryOptions } from "@tanstack/react-query";

import type {
  DeclarationOverride,
  DeploymentList,
  RunChanges,
  VersionComparison,
} from "../gen/api.ts";
import { get, parse } from "./client.ts";
import { list } from "./queries.ts";
import type { Send } from "./use-change.ts";

/** Each read compares all running code with what is stored. */
const POLL_MS = 10_000;

export type FunctionVersion = DeploymentList["functions"][number];

export const deployments = queryOptions({
  queryKey: ["deployments"],
  queryFn: ({ signal }) => get<DeploymentList>("deployments", { signal }),
  refetchInterval: POLL_MS,
});

export const overrides = list<DeclarationOverride>("overrides");

export function resetOverride(send: Send, { kind, name }: DeclarationOverride): Promise<string> {
  return send("DELETE", `overrides/${kind}/${encodeURIComponent(name)}`);
}

export function setCurrentVersion(send: Send, source: string, version: string): Promise<string> {
  return send("PUT", `current-versions/${encodeURIComponent(source)}`, {
    body: JSON.stringify({ version }),
  });
}

export function unsetCurrentVersion(send: Send, source: string): Promise<string> {
  return send("DELETE", `current-versions/${encodeURIComponent(source)}`);
}

export const comparison = (source: string) =>
  queryOptions({
    queryKey: ["version-comparisons", source],
    queryFn: ({ signal }) =>
      get<VersionComparison>(`version-comparisons/${encodeURIComponent(source)}`, { signal }),
    refetchInterval: POLL_MS,
  });

const sharePath = (source: string, version: string): string =>
  `shares/${encodeURIComponent(source)}/${encodeURIComponent(version)}`;

export function setShare(
  send: Send,
  source: string,
  version: string,
  percent: number | undefined,
): Promise<string> {
  return send("PUT", sharePath(source, version), { body: JSON.stringify({ percent }) });
}

export function endShare(
  send: Send,
  source: string,
  version: string,
  end: "promote" | "abort",
): Promise<string> {
  return send("POST", `${sharePath(source, version)}/${end}`);
}

interface Move {
  readonly to: string;
  readonly isDryRun: boolean;
  readonly cursor: string | undefined;
}

/** One page of the runs that are pinned to a version. */
export async function moveRuns(
  send: Send,
  { workflow, codeVersion }: FunctionVersion,
  move: Move,
): Promise<RunChanges> {
  const body = JSON.stringify({ filter: { workflow, pinnedVersion: codeVersion }, ...move });
  return parse<RunChanges>(await send("POST", "runs/moves", { body }));
}
