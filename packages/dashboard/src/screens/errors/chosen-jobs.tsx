/** Jobs that the user has chosen in a list, to change them together. */
import { X } from "lucide-react";
import { useCallback, useState } from "react";
import { askBulk } from "../../bulk-question.ts";
import { STATES_OF_KIND } from "../../frozen-filter.ts";
import type { Job } from "../../gen/api.ts";
import type { JobFilter } from "../../job-filter.ts";
import { Button } from "../../parts/button.tsx";
import { numberText } from "../../parts/count-text.ts";
import { BULK_ACTIONS } from "./bulk-actions.ts";
import styles from "./chosen-jobs.module.css";

/** As many as the server changes by their ids. */
const CHOSEN_MAX = 10_000;

export interface Choice {
  readonly ids: ReadonlySet<string>;
  /** The user has asked for all jobs, and has got those that were loaded then. */
  readonly isAll: boolean;
  /** @param isRange all jobs from the one that was chosen before, too */
  readonly choose: (id: string, isChosen: boolean, isRange: boolean) => void;
  readonly chooseAll: (isChosen: boolean) => void;
}

interface Chosen {
  readonly ids: ReadonlySet<string>;
  readonly lastId?: string;
  readonly isAll?: boolean;
}

const NONE: Chosen = { ids: new Set() };

export function useChoice(jobs: readonly Job[]): Choice {
  const [{ ids, isAll = false }, setChosen] = useState(NONE);
  const choose = useCallback(
    (id: string, isChosen: boolean, isRange: boolean) =>
      setChosen((old) => {
        const changed = isRange ? rangeOf(jobs, old.lastId ?? id, id) : [id];
        const next = isChosen
          ? new Set([...old.ids, ...changed].slice(0, CHOSEN_MAX))
          : old.ids.difference(new Set(changed));
        return { ids: next, lastId: id };
      }),
    [jobs],
  );
  const chooseAll = (isChosen: boolean) =>
    setChosen(
      isChosen
        ? { ids: new Set(jobs.slice(0, CHOSEN_MAX).map(({ id }) => id)), isAll: true }
        : NONE,
    );
  return { ids, isAll, choose, chooseAll };
}

/** The ids between two jobs, both included. */
function rangeOf(jobs: readonly Job[], from: string, to: string): readonly string[] {
  const ends = [from, to].map((end) => jobs.findIndex(({ id }) => id === end));
  return jobs.slice(Math.min(...ends), Math.max(...ends) + 1).map(({ id }) => id);
}

interface ChosenBarProps {
  readonly jobs: readonly Job[];
  readonly choice: Choice;
  readonly filter: JobFilter;
  /** More jobs may match than the list has loaded. */
  readonly hasMore: boolean;
}

/** What can be done with the chosen jobs. It stays on the screen while the list scrolls. */
export function ChosenBar({ jobs, choice, filter, hasMore }: ChosenBarProps) {
  // Any other choice replaces the set of ids, and so ends the choice of all matches.
  const [widened, setWidened] = useState<Choice["ids"]>();
  if (choice.ids.size === 0) return null;
  const isWhole = widened === choice.ids;
  const chosen = jobs.filter(({ id }) => choice.ids.has(id));
  const isCutOff = !isWhole && choice.isAll && (hasMore || chosen.length < jobs.length);
  const actions = BULK_ACTIONS.map((action) => ({
    ...action,
    own: chosen.filter(({ state }) => STATES_OF_KIND[action.kind].includes(state)),
  })).filter(({ own }) => own.length > 0);
  return (
    <div className={styles.bar} role="group" aria-label="Chosen jobs">
      <span role="status">
        {isWhole ? "All matches chosen" : `${numberText(chosen.length)} chosen`}
        {isCutOff && ", only those that were loaded"}
      </span>
      {isCutOff && Object.keys(filter).length > 0 && (
        <Button look="quiet" onClick={() => setWidened(choice.ids)}>
          Choose all that match
        </Button>
      )}
      {actions.map(({ kind, needs, Icon, ofChosen, own }) => (
        <Button
          needs={needs}
          key={kind}
          onClick={() => askBulk(isWhole ? { kind, filter } : { kind, filter: {}, jobs: own })}
        >
          <Icon size={14} aria-hidden="true" />
          {ofChosen}
          {!isWhole && own.length < chosen.length && ` (${own.length})`}
        </Button>
      ))}
      <Button
        look="quiet"
        aria-keyshortcuts="Escape"
        aria-label="Choose none"
        title="Choose none (Esc)"
        onClick={() => choice.chooseAll(false)}
      >
        <X size={16} aria-hidden="true" />
      </Button>
    </div>
  );
}
