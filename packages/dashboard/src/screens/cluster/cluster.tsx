import { useQuery } from "@tanstack/react-query";
import { Link } from "@tanstack/react-router";
import type { ReactNode } from "react";

import { OFTEN, servers, workers } from "../../api/queries.ts";
import type { Pause, Server, Worker } from "../../gen/api.ts";
import { visibleText } from "../../json/format-json.ts";
import { Table } from "../../parts/list-table.tsx";
import { Empty, Fault } from "../../parts/note.tsx";
import { Page, Section } from "../../parts/page.tsx";
import table from "../../parts/table.module.css";
import { Time } from "../../parts/time.tsx";
import { isSystemWorker } from "../../system-work.ts";
import { codeVersionsText } from "./code-versions.ts";
import { Presence } from "./presence.tsx";
import { Refused } from "./refused.tsx";
import { Mismatches, Servers } from "./servers.tsx";
import { drainReason, DrainWorker, useWorkerPause } from "./worker-drain.tsx";
import styles from "./cluster.module.css";

/** The processes: who runs jobs, and who hands them out. */
export function Cluster() {
  const workerList = useQuery({ ...workers, ...OFTEN });
  const serverList = useQuery({ ...servers, ...OFTEN });
  const error = workerList.error ?? serverList.error;
  const own = workerList.data?.filter((worker) => !isSystemWorker(worker)) ?? [];
  const system = workerList.data?.filter(isSystemWorker).filter(isConnected) ?? [];
  const drained = serverList.data?.filter((server) => server.isAlive && server.isDraining) ?? [];
  const isMissing = workerList.data === undefined || serverList.data === undefined;
  return (
    <Page title="Cluster">
      {isMissing && error !== null && <Fault error={error} title="The cluster could not be read" />}
      {workerList.data !== undefined && (
        <Section title="Workers">
          {!own.some(isConnected) ? (
            <Empty title="No worker is connected">
              {drained.length > 0 && (
                <p>
                  A drain of {visibleText(drained.map(({ name }) => name).join(", "))} keeps out
                  workers that reach no other server. To let them in, select End maintenance below.
                </p>
              )}
              <p>
                Jobs wait until a worker connects. <code>baton worker</code> starts one with the
                built-in tasks.
              </p>
            </Empty>
          ) : (
            <Workers workers={own.filter(isConnected)} />
          )}
          <Gone count={own.filter((worker) => !isConnected(worker)).length}>
            <Workers workers={own.filter((worker) => !isConnected(worker))} />
          </Gone>
        </Section>
      )}
      {serverList.data !== undefined && (
        <Section title="Servers">
          <Mismatches servers={serverList.data.filter(isAlive)} />
          <Servers servers={serverList.data.filter(isAlive)} />
          <Gone count={serverList.data.filter((server) => !isAlive(server)).length}>
            <Servers servers={serverList.data.filter((server) => !isAlive(server))} />
          </Gone>
        </Section>
      )}
      {system.length > 0 && (
        <Section title="System workers">
          <p className={styles.about}>
            Servers start these workers for the built-in steps of workflows, such as{" "}
            <code>http</code>. They take jobs only from the queue <code>system</code>.
          </p>
          <Workers workers={system} />
        </Section>
      )}
      <Refused />
    </Page>
  );
}

const isConnected = ({ state }: Worker): boolean => state !== "gone";
/** Not heard of for a while, or only just back. A drain matters more than a recent reconnection. */
const hasTrouble = ({ state, health }: Worker): boolean =>
  health === "recovered" ? state === "active" : ["suspected", "failed"].includes(health);
const isAlive = (server: Server): boolean => server.isAlive;

/** A folded list of servers or workers that are gone. */
function Gone({ count, children }: { readonly count: number; readonly children: ReactNode }) {
  if (count === 0) return null;
  return (
    <details className={styles.gone}>
      <summary>{count} gone</summary>
      {children}
    </details>
  );
}

function Reason({ pause }: { readonly pause: Pause | undefined }) {
  if (pause === undefined) return null;
  return <div className={`${table.faint} ${styles.long}`}>{drainReason(pause)}</div>;
}

function Workers({ workers: all }: { readonly workers: readonly Worker[] }) {
  const pauseOf = useWorkerPause();
  return (
    <Table heads={["Worker", "State", "Slots", "Tasks", "Seen", { name: "Drain", isHidden: true }]}>
      {all.map((worker) => (
        <tr key={worker.id}>
          <td className={table.wide}>
            <Link to="/workers/$id" params={{ id: worker.id }} data-row>
              <strong>{visibleText(worker.name)}</strong>
            </Link>
            <div className={table.faint}>
              {worker.host} · process {worker.pid} · {worker.sdk} · via {visibleText(worker.server)}
            </div>
          </td>
          <td>
            <Presence
              state={hasTrouble(worker) ? worker.health : worker.state}
              isGood={worker.state === "active" && !hasTrouble(worker)}
            />
            <Reason pause={pauseOf(worker)} />
          </td>
          <td className={table.noWrap}>
            <meter
              className={styles.slots}
              max={worker.slots}
              value={worker.busySlots}
              aria-label="Slots in use"
            />
            {worker.busySlots} of {worker.slots}
          </td>
          <td className={`${table.soft} ${styles.tasks}`}>
            {worker.tasks.join(", ")}
            {codeVersionsText(worker) !== "" && (
              <div className={`${table.faint} ${styles.codeVersions}`}>
                code {codeVersionsText(worker)}
              </div>
            )}
            {worker.queues.length > 0 && (
              <div className={table.faint}>only from {worker.queues.join(", ")}</div>
            )}
          </td>
          <td className={`${table.soft} ${table.noWrap}`} data-label="seen">
            <Time at={worker.seenAt} />
          </td>
          <td className={table.buttons}>
            <DrainWorker worker={worker} pause={pauseOf(worker)} look="quiet" />
          </td>
        </tr>
      ))}
    </Table>
  );
}
