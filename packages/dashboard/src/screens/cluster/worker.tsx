import { useInfiniteQuery, useQuery } from "@tanstack/react-query";
import { Link, useParams } from "@tanstack/react-router";

import { jobs, OFTEN, workers } from "../../api/queries.ts";
import { visibleText } from "../../json/format-json.ts";
import { Empty } from "../../parts/note.tsx";
import { FactList, Page, Section, Unread } from "../../parts/page.tsx";
import { Time } from "../../parts/time.tsx";
import { JobTable } from "../jobs/job-table.tsx";
import { codeVersionsText } from "./code-versions.ts";
import { Presence } from "./presence.tsx";
import { drainReason, DrainWorker, useWorkerPause } from "./worker-drain.tsx";
import filters from "../jobs/jobs.module.css";
import styles from "./cluster.module.css";

/** The running jobs of the namespace among which those of a worker are looked for. */
const RUNNING_MAX = 1_000;

/** One worker: what it is, what it can run, and what it runs now. */
export function WorkerScreen() {
  const { id } = useParams({ from: "/workers/$id" });
  const { data, error } = useQuery({ ...workers, ...OFTEN });
  const running = useInfiniteQuery(jobs({ state: ["running"] }, RUNNING_MAX)).data?.pages[0];
  const pauseOf = useWorkerPause();
  if (data === undefined) return <Unread title="Worker" error={error} />;
  // Jobs know their workers by name.
  const worker = data.find((one) => one.id === id) ?? data.find((one) => one.name === id);
  const above = <Link to="/cluster">Cluster</Link>;
  if (worker === undefined)
    return (
      <Page title="No such worker" above={above}>
        <Empty title="This worker is not known any more" />
      </Page>
    );
  const { name, state, health, tasks, queues, labels } = worker;
  const own = running?.items.filter((job) => job.worker === name) ?? [];
  const pause = pauseOf(worker);
  const facts = {
    Slots: `${worker.busySlots} of ${worker.slots} in use`,
    Health: health,
    Drain: pause !== undefined && drainReason(pause),
    Process: `${visibleText(worker.host)}, pid ${worker.pid}`,
    SDK: visibleText(worker.sdk),
    "Code version": (
      <span className={styles.codeVersions}>{codeVersionsText(worker) || "none"}</span>
    ),
    Server: worker.server,
    Connected: <Time at={worker.connectedAt} />,
    Seen: <Time at={worker.seenAt} />,
    Queues: queues.join(", ") || "all",
    Labels:
      visibleText(
        Object.entries(labels)
          .map(([key, value]) => `${key}=${value}`)
          .join(", "),
      ) || "none",
  };
  return (
    <Page
      title={visibleText(name)}
      above={above}
      beside={<Presence state={state} isGood={state === "active"} />}
      actions={<DrainWorker worker={worker} pause={pause} look="plain" />}
    >
      <FactList facts={facts} />
      <Section title="Tasks">
        <div className={filters.chips}>
          {tasks.map((task) => (
            <Link key={task} to="/tasks/$name" params={{ name: task }} className={filters.chip}>
              {task}
            </Link>
          ))}
        </div>
      </Section>
      <Section
        title="Running jobs"
        beside={running?.nextCursor && <span>among the newest 1,000 that run</span>}
      >
        {own.length === 0 ? <Empty title="No job runs here" /> : <JobTable jobs={own} />}
      </Section>
    </Page>
  );
}
