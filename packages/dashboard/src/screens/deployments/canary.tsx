/** The share of a version: setting it, comparing the versions, and promoting or aborting it. */
import { useQuery } from "@tanstack/react-query";
import { Link } from "@tanstack/react-router";
import { useState } from "react";

import { comparison, endShare, setShare } from "../../api/deployments.ts";
import type { DeploymentList, VersionComparison } from "../../gen/api.ts";
import { visibleText } from "../../json/format-json.ts";
import { Button } from "../../parts/button.tsx";
import { counted, numberText } from "../../parts/count-text.ts";
import { Field } from "../../parts/fields.tsx";
import { FormDialog } from "../../parts/form-dialog.tsx";
import { ListTable } from "../../parts/list-table.tsx";
import { Note } from "../../parts/note.tsx";
import { NumberField, numberOf } from "../../parts/number-fields.tsx";
import { Section } from "../../parts/page.tsx";
import { durationText } from "../../parts/time-text.ts";
import styles from "./deployments.module.css";

type CurrentVersion = DeploymentList["currentVersions"][number];
type Figures = VersionComparison["rows"][number];

interface ShareProps {
  readonly source: string;
  /** Absent: the operator types it, because its workers may not have started yet. */
  readonly version?: string;
}

export function ShareButton(props: ShareProps) {
  const [isAsking, setAsking] = useState(false);
  return (
    <>
      <Button needs="tasks:change" onClick={() => setAsking(true)}>
        {props.version === undefined ? "Release a canary" : "Change the share"}
      </Button>
      {isAsking && <ShareDialog {...props} onClose={() => setAsking(false)} />}
    </>
  );
}

function ShareDialog({ source, version, onClose }: ShareProps & { readonly onClose: () => void }) {
  const [typed, setTyped] = useState("");
  const [percent, setPercent] = useState("");
  return (
    <FormDialog
      title={`Give a version of ${visibleText(source)} a share of the new work`}
      action="Set the share"
      onSubmit={(send) => setShare(send, source, version ?? typed.trim(), numberOf(percent))}
      onClose={onClose}
    >
      <p>The current version gets all other work, and its declarations stay in force.</p>
      {version === undefined && (
        <Field
          label="New version"
          value={typed}
          onChange={setTyped}
          isRequired
          hint="Start its workers afterwards."
        />
      )}
      <NumberField
        label="Percent"
        value={percent}
        onChange={setPercent}
        min={0}
        max={100}
        hasFractions
        isRequired
      />
    </FormDialog>
  );
}

export function Canary({
  current,
  version,
}: {
  readonly current: CurrentVersion;
  readonly version: string;
}) {
  const { source, sharePercent } = current;
  const { data, error } = useQuery(comparison(source));
  return (
    <Section title={`Canary of ${visibleText(source)}`}>
      <div className={styles.stack}>
        <p>
          Version {visibleText(version)} gets {sharePercent}% of the new work. Version{" "}
          {visibleText(current.version)} is current, and gets the rest.
        </p>
        {error !== null && <p>Cannot compare the versions: {error.message}</p>}
        {data?.rows.length === 0 && <p>No attempt has ended since the share began.</p>}
        {data !== undefined && data.rows.length > 0 && (
          <ListTable
            rows={data.rows}
            keyOf={(one) => JSON.stringify([one.task, one.version])}
            columns={COLUMNS}
          />
        )}
        {data?.isPartial === true && <p>Only the newest jobs of the namespace are counted.</p>}
        <div className={styles.buttons}>
          <ShareButton source={source} version={version} />
          <EndButton source={source} version={version} end="promote" />
          <EndButton source={source} version={version} end="abort" />
        </div>
      </div>
    </Section>
  );
}

const timeText = (ms: number | null): string => (ms === null ? "" : durationText(ms));

const COLUMNS = {
  Task: ({ task }: Figures) => visibleText(task),
  Version: ({ task, version }: Figures) => (
    <Link to="/jobs" search={{ task, version }}>
      {visibleText(version)}
    </Link>
  ),
  Attempts: ({ attemptCount }: Figures) => counted(attemptCount, "attempt"),
  Failed: ({ failedCount, attemptCount }: Figures) =>
    `${numberText(failedCount)} failed (${((100 * failedCount) / attemptCount).toFixed(1)}%)`,
  Median: ({ medianMs }: Figures) => timeText(medianMs),
  "95th percentile": ({ p95Ms }: Figures) => timeText(p95Ms),
};

const ENDS = {
  promote: {
    verb: "Promote",
    consequence:
      "It becomes current, and gets all work. Its declarations apply at once, and unpinned runs move to it.",
  },
  abort: {
    verb: "Abort",
    consequence:
      "It gets no new work. It keeps its unfinished runs, and this page then says when its workers can stop.",
  },
} as const;

function EndButton({
  source,
  version,
  end,
}: Required<ShareProps> & { readonly end: keyof typeof ENDS }) {
  const [isAsking, setAsking] = useState(false);
  const { verb, consequence } = ENDS[end];
  return (
    <>
      <Button needs="tasks:change" onClick={() => setAsking(true)}>
        {verb}
      </Button>
      {isAsking && (
        <FormDialog
          title={`${verb} version ${visibleText(version)} of ${visibleText(source)}?`}
          action={verb}
          isDanger={end === "abort"}
          onSubmit={(send) => endShare(send, source, version, end)}
          onClose={() => setAsking(false)}
        >
          <p>{consequence}</p>
        </FormDialog>
      )}
    </>
  );
}

export function AbortedNote({
  current,
  version,
  runCount,
  runIds,
  jobCount,
}: CurrentVersion["aborted"][number] & { readonly current: CurrentVersion }) {
  const { source, shareVersion } = current;
  return (
    <Note
      look="warning"
      title={`Version ${visibleText(version)} of ${visibleText(source)} gets no new work`}
    >
      {runCount + jobCount === 0 ? (
        <p>It has no work left, so its workers can stop.</p>
      ) : (
        <p>
          Keep its workers. It still has {counted(runCount, "run")} that older code may not fit
          {jobCount > 0 && `, and ${counted(jobCount, "job")} whose task the current version lacks`}
          .
        </p>
      )}
      {runIds.map((id) => (
        <p key={id}>
          <Link to="/runs/$id" params={{ id }}>
            {id}
          </Link>
        </p>
      ))}
      {runCount > 0 && shareVersion === null && <MoveKeptRunsButton {...current} />}
    </Note>
  );
}

/** Promotes the current version. The server refuses that while another version has a share. */
function MoveKeptRunsButton({ source, version, aborted }: CurrentVersion) {
  const [isAsking, setAsking] = useState(false);
  const name = visibleText(version);
  const others = aborted.map((one) => `version ${visibleText(one.version)}`).join(" and ");
  return (
    <>
      <p>
        <Button needs="tasks:change" onClick={() => setAsking(true)}>
          Move the runs to version {name}
        </Button>
      </p>
      {isAsking && (
        <FormDialog
          title={`Move the runs of ${visibleText(source)} to version ${name}?`}
          action="Move the runs"
          isDanger
          onSubmit={(send) => endShare(send, source, version, "promote")}
          onClose={() => setAsking(false)}
        >
          <p>
            This promotes version {name}. The unfinished runs of {others} continue on version {name}
            . Pinned runs stay on their code version.
          </p>
          <p>
            A run that this code cannot continue pauses. To find such runs first, run{" "}
            <code>baton workflows check</code> with the files of version {name}.
          </p>
          <p>Stop the workers of {others} before you move the runs.</p>
        </FormDialog>
      )}
    </>
  );
}
