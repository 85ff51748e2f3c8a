import { useQuery } from "@tanstack/react-query";
import { Link, linkOptions } from "@tanstack/react-router";
import { queueHealth, type QueueHealth } from "../../api/health.ts";
import { queues } from "../../api/queries.ts";
import type { Queue } from "../../gen/api.ts";
import { visibleText } from "../../json/format-json.ts";
import { countText } from "../../parts/count-text.ts";
import { Table } from "../../parts/list-table.tsx";
import { Empty, Fault } from "../../parts/note.tsx";
import { Page } from "../../parts/page.tsx";
import table from "../../parts/table.module.css";
import { Time } from "../../parts/time.tsx";
import { Retrying } from "../health/health-table.tsx";
import { DeadCount, healthOfQueue, unservedText } from "./queue-trouble.tsx";
import { PauseButton } from "./pause-button.tsx";
import styles from "./queues.module.css";

export function Queues() {
  const { data, error } = useQuery(queues);
  return (
    <Page title="Queues">
      {data === undefined && error !== null && (
        <Fault error={error} title="The queues could not be read" />
      )}
      {data?.length === 0 && (
        <Empty title="No queues yet">
          <p>Baton creates a queue when the first job is submitted to it.</p>
        </Empty>
      )}
      {data !== undefined && data.length > 0 && <QueueTable queues={data} />}
    </Page>
  );
}

function QueueTable({ queues: all }: { readonly queues: readonly Queue[] }) {
  const { data, error } = useQuery(queueHealth);
  return (
    <>
      {error !== null && (
        <Fault error={error} title="Cannot check for dead jobs and missing workers" />
      )}
      <Table
        className={styles.table}
        heads={[
          "Queue",
          { name: "Queued", className: table.number },
          { name: "At a limit", className: table.number },
          { name: "Running", className: table.number },
          { name: "Scheduled", className: table.number },
          { name: "Retrying", className: table.number },
          { name: "Dead", className: table.number },
          "Oldest queued",
          { name: "Pause or resume", className: styles.action, isHidden: true },
        ]}
      >
        {all.map((queue) => (
          <QueueRow
            key={queue.name}
            queue={queue}
            health={data && healthOfQueue(data, queue.name)}
            isDeadExact={data?.isDeadExact === true}
          />
        ))}
      </Table>
    </>
  );
}

interface QueueRowProps {
  readonly queue: Queue;
  /** Absent: it has not been read. */
  readonly health: QueueHealth | undefined;
  readonly isDeadExact: boolean;
}

function QueueRow({ queue, health, isDeadExact }: QueueRowProps) {
  const { name, isPaused, pauseReason, pausedAt, oldestQueuedAt } = queue;
  return (
    <tr className={table.row}>
      <td className={styles.name}>
        <Link to="/queues/$name" params={{ name }} className={table.rowLink} data-row>
          {name}
        </Link>
        {isPaused && (
          <div className={styles.paused}>
            Paused {pausedAt !== null && <Time at={pausedAt} />}
            {pauseReason !== null && `: ${visibleText(pauseReason)}`}
          </div>
        )}
        {health !== undefined && health.unservedCount > 0 && (
          <div className={styles.paused}>{unservedText(health)}</div>
        )}
      </td>
      <td className={table.number} data-label="queued">
        {countText(queue.queuedCount)}
      </td>
      <td className={table.number} data-label="at a limit">
        {countText(queue.waitingCount)}
      </td>
      <td className={table.number} data-label="running">
        {countText(queue.runningCount)}
      </td>
      <td className={table.number} data-label="scheduled">
        {countText(queue.scheduledCount)}
      </td>
      <td className={table.number} data-label="retrying">
        {health && (
          <Retrying
            {...health}
            link={linkOptions({ to: "/jobs", search: { queue: name, isRetrying: true } })}
          />
        )}
      </td>
      <td className={table.number} data-label="dead">
        {health && <DeadCount health={health} isExact={isDeadExact} />}
      </td>
      <td className={`${table.soft} ${table.noWrap}`} data-label="oldest">
        {oldestQueuedAt !== null && <Time at={oldestQueuedAt} />}
      </td>
      <td className={`${table.number} ${styles.button}`}>
        <div className={table.above}>
          <PauseButton kind="queue" name={name} isPaused={isPaused} look="quiet" />
        </div>
      </td>
    </tr>
  );
}
