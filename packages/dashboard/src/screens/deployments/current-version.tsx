import { useState } from "react";

import { setCurrentVersion, unsetCurrentVersion } from "../../api/deployments.ts";
import type { DeploymentList } from "../../gen/api.ts";
import { visibleText } from "../../json/format-json.ts";
import { Button } from "../../parts/button.tsx";
import { FormDialog } from "../../parts/form-dialog.tsx";
import { Note } from "../../parts/note.tsx";
import { Time } from "../../parts/time.tsx";
import { ShareButton } from "./canary.tsx";
import styles from "./deployments.module.css";

type Manifest = DeploymentList["manifests"][number];
type CurrentVersion = DeploymentList["currentVersions"][number];

/** The default source, which unrelated programs share. */
const UNNAMED = "worker";

/** An operator's choice of a version, with the button that removes the choice. */
export function CurrentVersionNote({ source, version, by, at, routesWork }: CurrentVersion) {
  const [isAsking, setAsking] = useState(false);
  const name = visibleText(source);
  return (
    <Note look="warning" title={`Version ${visibleText(version)} of ${name} is set as current`}>
      <p>
        Set by {visibleText(by)}, <Time at={at} />. The declarations of its other versions do not
        replace its own.{routesWork && " It gets all new work."}
      </p>
      <p>
        <Button needs="tasks:change" onClick={() => setAsking(true)}>
          Follow the newest version
        </Button>
      </p>
      {isAsking && (
        <FormDialog
          title={`Follow the newest version of ${name}?`}
          action="Follow"
          onSubmit={(send) => unsetCurrentVersion(send, source)}
          onClose={() => setAsking(false)}
        >
          <p>The declarations of the newest running version apply at once.</p>
        </FormDialog>
      )}
    </Note>
  );
}

/** Nothing for a manifest that has no version to name, or while its application has a canary. */
export function VersionButtons({
  manifest: { source, version, codeVersion, workerCount },
  currentVersions,
}: {
  readonly manifest: Manifest;
  readonly currentVersions: readonly CurrentVersion[];
}) {
  const [isAsking, setAsking] = useState(false);
  const chosen = version || codeVersion;
  const isCurrent = currentVersions.some(
    (one) => one.source === source && [version, codeVersion].includes(one.version),
  );
  const own = currentVersions.find((one) => one.source === source);
  if (own?.shareVersion || chosen === "" || source === "" || source === UNNAMED) return null;
  return (
    <div className={styles.buttons}>
      {!isCurrent && (
        <Button needs="tasks:change" onClick={() => setAsking(true)}>
          Set as current
        </Button>
      )}
      {(isCurrent || own === undefined) && <ShareButton source={source} />}
      {isAsking && (
        <FormDialog
          title={`Set version ${visibleText(chosen)} of ${visibleText(source)} as current?`}
          action="Set as current"
          onSubmit={(send) => setCurrentVersion(send, source, chosen)}
          onClose={() => setAsking(false)}
        >
          <p>
            Its tasks, limits, subscriptions and schedules apply at once, whichever workers run.
            Later deployments do not apply until you remove this choice.
          </p>
          <p>
            If this rolls back a promoted canary, that version keeps the unfinished runs. This page
            then says when its workers can stop.
          </p>
          {workerCount === 0 && <p>This version has no worker.</p>}
        </FormDialog>
      )}
    </div>
  );
}
