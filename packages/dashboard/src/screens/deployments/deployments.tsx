import { useQuery } from "@tanstack/react-query";
import { Link } from "@tanstack/react-router";
import { useState, type ComponentProps } from "react";

import { deployments, resetOverride, type FunctionVersion } from "../../api/deployments.ts";
import type { DeclarationOverride, DeploymentList } from "../../gen/api.ts";
import { visibleText } from "../../json/format-json.ts";
import { Button } from "../../parts/button.tsx";
import { Copy } from "../../parts/copy.tsx";
import { countText } from "../../parts/count-text.ts";
import { FormDialog } from "../../parts/form-dialog.tsx";
import { ListTable } from "../../parts/list-table.tsx";
import { Empty, Note } from "../../parts/note.tsx";
import { Page, Section, Unread } from "../../parts/page.tsx";
import { StateMark } from "../../parts/state-mark.tsx";
import table from "../../parts/table.module.css";
import { Time } from "../../parts/time.tsx";
import { AbortedNote, Canary } from "./canary.tsx";
import { CurrentVersionNote, VersionButtons } from "./current-version.tsx";
import styles from "./deployments.module.css";
import { ManifestCard, manifestName } from "./manifest-card.tsx";
import { MoveDialog } from "./move-dialog.tsx";
import { Author } from "./override-mark.tsx";

const NEEDS = {
  task: "tasks:change",
  limit: "queues:change",
  workflow: "workflows:change",
  subscription: "app_events:change",
  schedule: "schedules:change",
} as const;

/** Which code runs, which is in force, and the runs that depend on it. */
export function Deployments() {
  const { data, error } = useQuery(deployments);
  if (data === undefined) return <Unread title="Deployments" error={error} />;
  const { manifests, functions, notes, overrides, currentVersions, inactive } = data;
  const settled = currentVersions.filter(({ shareVersion }) => shareVersion === null);
  const aborted = currentVersions.flatMap((current) =>
    current.aborted.map((one) => ({ current, ...one })),
  );
  return (
    <Page title="Deployments">
      {settled.length + aborted.length + notes.length > 0 && (
        <div className={styles.stack}>
          {settled.map((one) => (
            <CurrentVersionNote key={one.source} {...one} />
          ))}
          {aborted.map((one) => (
            <AbortedNote key={JSON.stringify([one.current.source, one.version])} {...one} />
          ))}
          {notes.map(({ message, command }) => (
            <Note key={message} look="warning" title={visibleText(message)}>
              {command !== null && (
                <p>
                  <code>{visibleText(command)}</code> <Copy text={command} what="the command" />
                </p>
              )}
            </Note>
          ))}
        </div>
      )}
      {currentVersions.map(
        (one) =>
          one.shareVersion !== null && (
            <Canary key={one.source} current={one} version={one.shareVersion} />
          ),
      )}
      <Section title="Applications">
        {manifests.length === 0 && (
          <Empty title="No code is deployed yet">
            <p>
              Start a worker. Its <code>source</code> and <code>version</code> name its code here.
            </p>
          </Empty>
        )}
        <div className={styles.stack}>
          {manifests.map((one) => (
            <ManifestCard key={one.id} manifest={one}>
              <VersionButtons manifest={one} currentVersions={currentVersions} />
            </ManifestCard>
          ))}
        </div>
      </Section>
      {functions.length > 0 && <Functions {...data} />}
      {overrides.length > 0 && (
        <Section title="Overrides">
          <ListTable
            rows={overrides}
            keyOf={({ command }) => command}
            columns={OVERRIDE_COLUMNS}
            actions={(one) => !one.isReset && <ResetButton {...one} />}
          />
        </Section>
      )}
      {inactive.length > 0 && (
        <Section title="Inactive declarations">
          <ListTable
            rows={inactive}
            keyOf={({ kind, name }) => `${kind} ${name}`}
            columns={INACTIVE_COLUMNS}
          />
        </Section>
      )}
    </Page>
  );
}

function Functions({ functions, manifests }: DeploymentList) {
  // A copy, because a version's row goes with its last run.
  const [moving, setMoving] = useState<Omit<ComponentProps<typeof MoveDialog>, "onClose">>();
  const placeOf = ({ manifestIds }: FunctionVersion) =>
    manifests.findIndex(({ id }) => manifestIds.includes(id));
  const applicationsOf = ({ manifestIds }: FunctionVersion) =>
    [...new Set(manifests.filter(({ id }) => manifestIds.includes(id)).map(manifestName))].join(
      ", ",
    );
  const open = (from: FunctionVersion) => {
    const targets = functions
      .filter((one) => one !== from && one.workflow === from.workflow && one.workerCount > 0)
      .toSorted((one, other) => placeOf(one) - placeOf(other))
      .map(
        (one) =>
          [
            one.codeVersion,
            [visibleText(one.codeVersion), applicationsOf(one)].filter(Boolean).join(" · "),
          ] as const,
      );
    setMoving({ from, targets });
  };
  const columns = {
    Function: ({ workflow: name }: FunctionVersion) => (
      <Link to="/workflows/$name" params={{ name }} data-row>
        {visibleText(name)}
      </Link>
    ),
    "Code version": ({ codeVersion }: FunctionVersion) => <code>{visibleText(codeVersion)}</code>,
    Workers: (one: FunctionVersion) =>
      one.workerCount === 0 ? (
        <StateMark state="no_worker" />
      ) : (
        <>
          {one.workerCount} {one.workerCount === 1 ? "worker" : "workers"}
          <div className={table.small}>{applicationsOf(one)}</div>
        </>
      ),
    "Open runs": openRuns,
  };
  return (
    <Section title="Functions">
      <ListTable
        rows={functions}
        keyOf={({ workflow, codeVersion }) => JSON.stringify([workflow, codeVersion])}
        columns={columns}
        actions={(one) =>
          Boolean(one.pinnedCount) && (
            <Button needs="runs:change" look="quiet" onClick={() => open(one)}>
              Move runs
            </Button>
          )
        }
      />
      {moving !== undefined && <MoveDialog {...moving} onClose={() => setMoving(undefined)} />}
    </Section>
  );
}

function openRuns({ workflow, codeVersion, pinnedCount, unpinnedCount }: FunctionVersion) {
  if (pinnedCount === null || unpinnedCount === null) return null;
  if (pinnedCount + unpinnedCount === 0) return "no runs";
  return (
    <>
      {pinnedCount > 0 && (
        <Link to="/runs" search={{ workflow, pinnedVersion: codeVersion }}>
          {countText(pinnedCount)} pinned
        </Link>
      )}
      {unpinnedCount > 0 && <div>{countText(unpinnedCount)} on any version</div>}
    </>
  );
}

type Inactive = DeploymentList["inactive"][number];

const INACTIVE_COLUMNS = {
  Declaration: ({ title }: Inactive) => visibleText(title),
  "Removed from the code": ({ since }: Inactive) => <Time at={since} />,
};

const OVERRIDE_COLUMNS = {
  Override: ({ message, isReset }: DeclarationOverride) => (
    <>
      {visibleText(message)}
      {isReset && (
        <div className={table.small}>
          This override was reset. It ends when the next worker connects.
        </div>
      )}
    </>
  ),
  Made: (override: DeclarationOverride) => <Author {...override} />,
};

function ResetButton(override: DeclarationOverride) {
  const [isAsking, setAsking] = useState(false);
  const label = `Reset the ${override.kind} ${visibleText(override.name)}`;
  return (
    <>
      <Button
        needs={NEEDS[override.kind]}
        look="quiet"
        aria-label={label}
        onClick={() => setAsking(true)}
      >
        Reset
      </Button>
      {isAsking && (
        <FormDialog
          title={`${label}?`}
          action="Reset"
          isDanger
          onSubmit={(send) => resetOverride(send, override)}
          onClose={() => setAsking(false)}
        >
          <p>The operator's change is discarded, and what the code declares applies again.</p>
        </FormDialog>
      )}
    </>
  );
}
