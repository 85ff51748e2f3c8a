import { Note } from "../../parts/note.tsx";
import { ExactTime } from "../../parts/time.tsx";

/** Stands above figures of finished jobs. @param props.at the answer's `countsLostAt` */
export function LostCounts({ at }: { readonly at: string | null | undefined }) {
  if (at === null || at === undefined) return null;
  return (
    <Note look="plain" title="These figures may be too low">
      <p>
        A server stopped at <ExactTime at={at} /> without saving its latest counts, as in a crash.
        The lists of jobs are not affected.
      </p>
    </Note>
  );
}
