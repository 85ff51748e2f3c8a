/** Operations by which an operator states which version of an application is current. */
import { AppError } from "../../../base/errors.ts";
import { KEY_CHARACTERS_MAX } from "../../../base/limits.ts";
import { checkText, problemAt, show } from "../../../base/names.ts";
import { IN_NAMESPACE, itself, operation } from "../../../base/operation.ts";
import { refuse } from "../../../base/pages.ts";
import { withRetry } from "../../../db/retry.ts";
import { isNamed, NEEDS, UNNAMED } from "../../../engine/deployments/domain/manifest.ts";
import { isChosen } from "../../../engine/deployments/domain/standing.ts";
import type { EngineContext } from "../../../engine/context.ts";
import { choiceDelete, choicePut, versionList } from "../../../engine/deployments/store/choice.ts";
import { manifestList } from "../../../engine/deployments/store/manifest.ts";

const VERSIONS_SHOWN = 10;

/** The choice decides about declarations of every kind. */
const CHANGES_ALL = {
  ...IN_NAMESPACE,
  permission: "tasks:change",
  alsoNeeds: () => Object.values(NEEDS).map(({ change }) => change),
  payloads: "none",
} as const;

export const VERSION_CHOICES = {
  /** Returns when that version is in force. Safe to repeat. @throws AppError invalid_argument, change_refused */
  currentVersionSet: operation({
    ...CHANGES_ALL,
    object: (source: string, version: string) => `${source} ${version}`,
    run: choose,
  }),
  /** The newest running version is then in force again. Safe to repeat. */
  currentVersionUnset: operation({
    ...CHANGES_ALL,
    object: itself,
    run: async ({ db, namespaceId, manifests }: EngineContext, source: string) => {
      refuse(checkText("source", source, 2 * KEY_CHARACTERS_MAX));
      const wasSet = await withRetry(db, () => choiceDelete(db, namespaceId, source));
      await manifests.settle(namespaceId);
      return { wasSet };
    },
  }),
};

async function choose(
  { db, namespaceId, caller, manifests }: EngineContext,
  source: string,
  version: string,
): Promise<{ readonly hasWorkers: boolean }> {
  refuse(
    checkText("source", source, 2 * KEY_CHARACTERS_MAX) ??
      checkText("version", version, 2 * KEY_CHARACTERS_MAX),
  );
  if (version === "") refuse(problemAt("version", "must not be empty"));
  if (!isNamed({ source }))
    refuse(
      problemAt(
        "source",
        `must name an application. Unrelated programs share the default ${show(UNNAMED)}, so give your workers a source`,
      ),
    );
  const choice = { source, version, by: caller.name };
  if (!(await withRetry(db, () => choicePut(db, namespaceId, choice)))) {
    const known = await withRetry(db, () => versionList(db, namespaceId, source, VERSIONS_SHOWN));
    const advice =
      known.length === 0
        ? "No worker has connected with this source and a version."
        : `Its latest versions are ${known.map((one) => show(one)).join(", ")}.`;
    throw new AppError(
      "change_refused",
      `Cannot make ${show(version)} the current version of ${show(source)}: no worker has connected with that version. ${advice}`,
    );
  }
  await manifests.settle(namespaceId);
  const listed = await withRetry(db, () => manifestList(db, namespaceId));
  return {
    hasWorkers: listed.some((one) => isChosen(one, choice) && one.workers === "taking_jobs"),
  };
}
