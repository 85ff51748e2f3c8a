/** What is wrong with a cluster, as text. */
import type { LoopView, ServerView } from "@baton/sdk";

/** Nothing in Baton depends on the clocks of servers, but expiry dates of tokens and the times in logs do. */
const CLOCK_AHEAD_MS_MAX = 30_000;

type Server = Pick<ServerView, "name" | "version" | "term" | "isDraining" | "clockAheadMs">;

export function clusterProblems(
  servers: readonly Server[],
  loops: readonly LoopView[] = [],
): readonly string[] {
  const versions = new Set(servers.map(({ version }) => version));
  return [
    ...(servers.some(({ term }) => term !== undefined) ? [] : [noLeaderText(servers)]),
    ...(versions.size > 1
      ? [`The servers have several versions: ${[...versions].join(", ")}.`]
      : []),
    ...servers
      .filter(({ clockAheadMs }) => Math.abs(clockAheadMs) > CLOCK_AHEAD_MS_MAX)
      .map(
        ({ name, clockAheadMs }) =>
          `The clock of ${name} is ${Math.round(Math.abs(clockAheadMs) / 1_000)} s ${clockAheadMs > 0 ? "ahead of" : "behind"} that of ` +
          "the database. Synchronize the clocks of both machines.",
      ),
    ...loops
      .filter(({ isStalled }) => isStalled)
      .map(({ name, server }) => `The loop ${name} on ${server} is stalled. Run: baton doctor`),
  ];
}

function noLeaderText(servers: readonly Server[]): string {
  const [first] = servers;
  return first !== undefined && servers.every(({ isDraining }) => isDraining)
    ? `All servers are drained, so none leads, and load balancers send them no workers. Start another one, or run: baton cluster undrain ${first.name}`
    : "The cluster has no leader. One is elected within seconds.";
}
