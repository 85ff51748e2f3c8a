import { useState } from "react";

import { setCurrentVersion, unsetCurrentVersion } from "../../api/deployments.ts";
import type { DeploymentList } from "../../gen/api.ts";
import { visibleText } from "../../json/format-json.ts";
import { Button } from "../../parts/button.tsx";
import { FormDialog } from "../../parts/form-dialog.tsx";
import { Note } from "../../parts/note.tsx";
import { Time } from "../../parts/time.tsx";

type Manifest = DeploymentList["manifests"][number];
type CurrentVersion = DeploymentList["currentVersions"][number];

/** The default source, which unrelated programs share. */
const UNNAMED = "worker";

/** An operator's choice of a version, with the button that removes the choice. */
export function CurrentVersionNote({ source, version, by, at }: CurrentVersion) {
  const [isAsking, setAsking] = useState(false);
  const name = visibleText(source);
  return (
    <Note look="warning" title={`Version ${visibleText(version)} of ${name} is set as current`}>
      <p>
        Set by {visibleText(by)}, <Time at={at} />. The declarations of its other versions do not
        apply.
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

/** Nothing for a manifest that is already current, or that has no version to name. */
export function SetCurrentButton({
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
  if (isCurrent || chosen === "" || source === "" || source === UNNAMED) return null;
  return (
    <div>
      <Button needs="tasks:change" onClick={() => setAsking(true)}>
        Set as current
      </Button>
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
          {workerCount === 0 && <p>This version has no worker.</p>}
        </FormDialog>
      )}
    </div>
  );
}
