import { useQuery } from "@tanstack/react-query";
import { Link, linkOptions, useParams } from "@tanstack/react-router";
import { queueHealth } from "../../api/health.ts";
import { explanation, queues, workers } from "../../api/queries.ts";
import type { Explanation, Queue } from "../../gen/api.ts";
import { buttonClass } from "../../parts/button.tsx";
import { countText } from "../../parts/count-text.ts";
import { Empty } from "../../parts/note.tsx";
import { FactList, Page, Unread } from "../../parts/page.tsx";
import { Time } from "../../parts/time.tsx";
import { Retrying } from "../health/health-table.tsx";
import { JobFlow } from "../jobs/job-flow.tsx";
import { Forecast, HoldList } from "./holds.tsx";
import { LatestJobs } from "./latest-jobs.tsx";
import { PauseButton } from "./pause-button.tsx";
import { DeadCount, healthOfQueue } from "./queue-trouble.tsx";

const RECENT_JOBS = 20;

/** One queue: what holds it, how fast it moves, and who serves it. */
export function QueueScreen() {
  const { name } = useParams({ from: "/queues/$name" });
  const { data, error } = useQuery(queues);
  if (data === undefined) return <Unread title={name} error={error} />;
  const queue = data.find((one) => one.name === name);
  return (
    <Page
      title={name}
      above={<Link to="/queues">Queues</Link>}
      actions={
        <>
          <Link to="/limits" className={buttonClass("quiet")}>
            Limits
          </Link>
          {/* What resumes it stands beside the reason. */}
          {queue?.isPaused === false && (
            <PauseButton kind="queue" name={name} isPaused={false} shortcut="p" />
          )}
        </>
      }
    >
      {queue === undefined ? (
        <Empty title="No queue has this name">
          <p>Baton creates a queue when the first job is submitted to it.</p>
        </Empty>
      ) : (
        <Details queue={queue} />
      )}
    </Page>
  );
}

function Details({ queue }: { readonly queue: Queue }) {
  const { name, queuedCount } = queue;
  const { data: why } = useQuery(explanation("queues", name));
  const holds = why?.holds ?? [];
  return (
    <>
      <HoldList
        title={
          queuedCount + queue.waitingCount > 0 ? "Why its jobs wait" : "Why new jobs would wait"
        }
        held={{ queue: name }}
        holds={holds}
        forecast={why?.forecast}
        kind="queue"
      />
      {holds.length === 0 && queuedCount > 0 && (
        <Forecast kind="queue" forecast={why?.forecast ?? null} />
      )}
      <Facts queue={queue} why={why} />
      <JobFlow of={{ queue: name }} />
      <LatestJobs of={{ queue: name }} count={RECENT_JOBS} />
    </>
  );
}

interface FactsProps {
  readonly queue: Queue;
  readonly why: Explanation | undefined;
}

function Facts({ queue, why }: FactsProps) {
  const { name, oldestQueuedAt } = queue;
  const { data: connected } = useQuery(workers);
  const serving = connected?.filter(
    ({ state, queues: taken }) =>
      state === "active" && (taken.length === 0 || taken.includes(name)),
  );
  const { data: troubled } = useQuery(queueHealth);
  const health = troubled && healthOfQueue(troubled, name);
  const facts = {
    Queued: countText(queue.queuedCount),
    Running: countText(queue.runningCount),
    "At a limit": countText(queue.waitingCount),
    Scheduled: countText(queue.scheduledCount),
    Retrying: health ? (
      <Retrying
        {...health}
        link={linkOptions({ to: "/jobs", search: { queue: name, isRetrying: true } })}
      />
    ) : null,
    Dead: health ? <DeadCount health={health} isExact={troubled.isDeadExact} /> : null,
    Oldest: oldestQueuedAt !== null && <Time at={oldestQueuedAt} />,
    Starts: rateText(why?.startedPerSecond),
    Arrivals: rateText(why?.arrivedPerSecond),
    Workers: serving === undefined ? "–" : String(serving.length),
  };
  return <FactList facts={facts} />;
}

/** "11.8/s", "3/min"; null when there is nothing to say. */
function rateText(perSecond: number | null | undefined): string | null {
  if (perSecond === null || perSecond === undefined || perSecond === 0) return null;
  const [rate, unit] = perSecond >= 1 ? [perSecond, "s"] : [perSecond * 60, "min"];
  return `${rate >= 10 ? Math.round(rate) : rate.toFixed(1)}/${unit}`;
}
