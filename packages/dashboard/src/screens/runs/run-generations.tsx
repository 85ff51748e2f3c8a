import { Link } from "@tanstack/react-router";

import type { Run } from "../../gen/api.ts";
import { Note } from "../../parts/note.tsx";

/** The generation of a run, with a link to the one before it. Nothing for a run in its first generation. */
export function Generation({
  run: { id, generation, oldestGeneration, currentGeneration },
}: {
  readonly run: Run;
}) {
  if ((currentGeneration ?? generation) === 1) return null;
  return (
    <>
      <span>generation {generation}</span>
      {oldestGeneration !== null && oldestGeneration < generation && (
        <Link to="/runs/$id" params={{ id }} search={{ generation: `${generation - 1}` }}>
          previous generation
        </Link>
      )}
    </>
  );
}

/** Says that the page shows an earlier generation, whose state could otherwise be taken for that of the run. */
export function EarlierGenerationNote({
  run: { id, generation, currentGeneration },
}: {
  readonly run: Run;
}) {
  if (currentGeneration === null) return null;
  return (
    <Note look="warning" title={`This is generation ${generation} of ${currentGeneration}`}>
      <p>
        The run has continued as new or was restarted since.{" "}
        {generation + 1 < currentGeneration && (
          <>
            <Link to="/runs/$id" params={{ id }} search={{ generation: `${generation + 1}` }}>
              Next generation
            </Link>
            {" · "}
          </>
        )}
        <Link to="/runs/$id" params={{ id }} search={{}}>
          Current generation
        </Link>
      </p>
    </Note>
  );
}
