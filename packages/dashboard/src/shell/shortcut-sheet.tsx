import { Dialog } from "../parts/dialog.tsx";
import { cyclePreference, usePreference } from "../preferences.ts";
import { PLACES } from "./places.ts";
import styles from "./shortcut-sheet.module.css";

const SHORTCUTS = [
  ["Ctrl K", "go to or do anything (⌘K on a Mac)"],
  ["j k", "next, previous row"],
  ["Enter", "open the row"],
  ["x", "choose the row; with Shift all from the last one on"],
  ["/", "search jobs"],
  ...PLACES.map(({ key, name }) => [`g ${key}`, name] as const),
  ["n", "new job, new schedule"],
  ["a", "redrive a dead job"],
  ["r", "run a copy of a job; run a schedule now"],
  ["c", "cancel a job"],
  ["d", "compare a failed job with the last success"],
  ["e", "edit a schedule"],
  ["p", "pause or resume a schedule"],
  ["t", "exact times in your zone or in UTC"],
  ["?", "this list"],
  ["Esc", "close"],
] as const;

export function ShortcutSheet({ onClose }: { readonly onClose: () => void }) {
  const singleKeys = usePreference("keys");
  return (
    <Dialog title="Keyboard shortcuts" onClose={onClose}>
      <dl className={styles.list}>
        {SHORTCUTS.map(([keys, meaning]) => (
          <div key={keys}>
            <dt>
              {keys.split(" ").map((key) => (
                <kbd key={key}>{key}</kbd>
              ))}
            </dt>
            <dd>{meaning}</dd>
          </div>
        ))}
      </dl>
      <label className={styles.choice}>
        <input
          type="checkbox"
          checked={singleKeys === "on"}
          onChange={() => cyclePreference("keys")}
        />
        Single keys are shortcuts
      </label>
    </Dialog>
  );
}
