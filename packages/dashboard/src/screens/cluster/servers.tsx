import { useState } from "react";
import { useIdentity } from "../../api/identity.ts";
import { drainServer } from "../../api/queries.ts";
import { useChange } from "../../api/use-change.ts";
import type { Server } from "../../gen/api.ts";
import { visibleText } from "../../json/format-json.ts";
import { Button } from "../../parts/button.tsx";
import { ChangeFault } from "../../parts/change-button.tsx";
import { FormDialog } from "../../parts/form-dialog.tsx";
import { Table } from "../../parts/list-table.tsx";
import { Note } from "../../parts/note.tsx";
import table from "../../parts/table.module.css";
import { durationText } from "../../parts/time-text.ts";
import { Time } from "../../parts/time.tsx";
import { Presence } from "./presence.tsx";
import styles from "./cluster.module.css";

export function Servers({ servers: all }: { readonly servers: readonly Server[] }) {
  const isRestricted = useIsRestricted();
  return (
    <Table
      heads={[
        "Server",
        "State",
        "Version",
        { name: isRestricted ? "Workers of this namespace" : "Workers", className: table.number },
        "Started",
        { name: "Drain", isHidden: true },
      ]}
    >
      {all.map((server) => (
        <tr key={server.id}>
          <td className={table.wide}>
            <strong>{visibleText(server.name)}</strong>
            {server.httpAddress !== null && (
              <div className={table.faint}>{visibleText(server.httpAddress)}</div>
            )}
          </td>
          <td>
            <Presence state={roleOf(server)} isGood={server.isAlive && !server.isDraining} />
            {server.isAlive && server.isDraining && (
              <div className={`${table.faint} ${styles.long}`}>{drainText(server, all)}</div>
            )}
          </td>
          <td className={table.soft}>{server.version}</td>
          <td
            className={table.number}
            data-label={isRestricted ? "workers of this namespace" : "workers"}
          >
            {server.workerCount}
          </td>
          <td className={`${table.soft} ${table.noWrap}`}>
            <Time at={server.startedAt} />
          </td>
          <td className={table.buttons}>
            {/* The only server has to stay, but its drain can be ended. */}
            {server.isAlive && (server.isDraining || all.length > 1) && (
              <DrainServer server={server} isLast={!hasSuccessor(server, all)} />
            )}
          </td>
        </tr>
      ))}
    </Table>
  );
}

/** Whether the user may see only some namespaces. */
function useIsRestricted(): boolean {
  return (useIdentity()?.namespaces ?? null) !== null;
}

function hasSuccessor({ id }: Server, all: readonly Server[]): boolean {
  return all.some((other) => other.id !== id && !other.isDraining);
}

function roleOf({ isAlive: lives, term, isDraining, isDrained }: Server): string {
  if (!lives) return "gone";
  if (isDraining) return isDrained ? "drained" : "draining";
  return term === null ? "alive" : "leads";
}

/** Whether a server under a drain is safe to stop, and why not. */
function drainText(server: Server, all: readonly Server[]): string {
  const { isDrained, dependentWorkers, workerCount } = server;
  if (!hasSuccessor(server, all)) return "Not safe to stop: no other server is in service.";
  if (isDrained) return "Safe to stop.";
  if (dependentWorkers.length === 0) return "Not safe to stop yet.";
  const moreCount = workerCount - dependentWorkers.length;
  const more = moreCount > 0 ? ` and ${moreCount} more` : "";
  return `Not safe to stop. These workers have not moved: ${visibleText(dependentWorkers.join(", "))}${more}.`;
}

/** Above this, the times that servers write confuse people. Jobs are safe: the database's clock decides. */
const CLOCK_MS_MAX = 30_000;

/** What differs between servers and should not. */
export function Mismatches({ servers: all }: { readonly servers: readonly Server[] }) {
  const versions = new Set(all.map(({ version }) => version));
  const wrongClocks = all.filter(({ clockAheadMs }) => Math.abs(clockAheadMs) > CLOCK_MS_MAX);
  if (versions.size <= 1 && wrongClocks.length === 0) return null;
  return (
    <div className={styles.mismatches}>
      {versions.size > 1 && (
        <Note look="warning" title="Servers have different versions">
          <p>{[...versions].join(", ")}. Finish the update.</p>
        </Note>
      )}
      {wrongClocks.map(({ id, name, clockAheadMs }) => (
        <Note key={id} look="warning" title={`The clock of ${visibleText(name)} is wrong`}>
          <p>
            It is {durationText(Math.abs(clockAheadMs))} {clockAheadMs > 0 ? "ahead" : "behind"}.
          </p>
        </Note>
      ))}
    </div>
  );
}

interface DrainServerProps {
  readonly server: Server;
  /** No other server is in service. */
  readonly isLast: boolean;
}

/** Takes a server out before its machine is stopped. */
function DrainServer({ server: { name, isDraining }, isLast }: DrainServerProps) {
  const [isAsking, setAsking] = useState(false);
  const undrain = useChange();
  const words = isDraining ? "End maintenance" : "Drain";
  const needsSuccessor = isLast && !isDraining ? "No other server could take over" : undefined;
  const obstacle = useIsRestricted() ? "You need access to all namespaces" : needsSuccessor;
  return (
    <>
      <Button
        needs="servers:change"
        look={isDraining ? "plain" : "quiet"}
        onClick={() =>
          isDraining ? undrain.start((send) => drainServer(send, name, false)) : setAsking(true)
        }
        disabled={undrain.isBusy || obstacle !== undefined}
        title={obstacle}
        aria-label={`${words} ${visibleText(name)}`}
      >
        {words}
      </Button>
      <ChangeFault change={undrain} />
      {isAsking && (
        <FormDialog
          title={`Drain ${visibleText(name)}?`}
          action="Drain"
          onClose={() => setAsking(false)}
          onSubmit={(send) => drainServer(send, name, true)}
        >
          <p>
            The server's workers connect to other servers, and keep their running jobs. A worker
            that reaches no other server stays, and is named here. The server reports itself as not
            ready, so load balancers send it no requests. Stop it only when it shows as drained.
          </p>
        </FormDialog>
      )}
    </>
  );
}
