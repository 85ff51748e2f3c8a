/** Shortcuts of single keys, such as `j`, of two, such as `g j`, and `ctrl k`, which is ⌘K on a Mac. */

import { readPreference } from "../preferences.ts";

const SECOND_KEY_MS = 1_500;

/** @returns stops listening */
export function listenForKeys(actions: Readonly<Record<string, () => void>>): () => void {
  let first = { key: "", atMs: 0 };
  const onKey = (event: KeyboardEvent) => {
    const { key, timeStamp } = event;
    if ((event.ctrlKey || event.metaKey) && key === "k" && actions["ctrl k"] !== undefined) {
      event.preventDefault();
      actions["ctrl k"]();
      return;
    }
    if (event.ctrlKey || event.metaKey || event.altKey || isTyping(event)) return;
    if (readPreference("keys") === "off") return;
    const isSecond = timeStamp - first.atMs < SECOND_KEY_MS;
    // A key that is held down must not press a button again and again.
    const button = event.repeat ? undefined : buttonOf(key);
    const act = (isSecond ? actions[`${first.key} ${key}`] : undefined) ?? actions[key] ?? button;
    first = { key, atMs: timeStamp };
    if (act === undefined) return;
    event.preventDefault();
    act();
  };
  window.addEventListener("keydown", onKey);
  return () => window.removeEventListener("keydown", onKey);
}

/** Buttons and links of a screen have keys of their own: those that they tell to screen readers. */
function buttonOf(key: string): (() => void) | undefined {
  const selector = `[aria-keyshortcuts="${CSS.escape(key)}"]:not(:disabled)`;
  const button = document.querySelector<HTMLElement>(selector);
  return button === null ? undefined : () => button.click();
}

/** Shortcuts are off while the user types, and while a dialog is open. */
function isTyping(event: KeyboardEvent): boolean {
  if (document.querySelector("dialog[open]") !== null) return true;
  // The editor has a shadow root: outside of it the event seems to come from around the editor.
  const [origin] = event.composedPath();
  if (!(origin instanceof HTMLElement)) return false;
  const fields = "input:not([type=checkbox]), textarea, select";
  return origin.isContentEditable || origin.closest(fields) !== null;
}

/** Moves the focus to the next or previous row of the list on the screen. */
export function moveRow(step: 1 | -1): void {
  const rows = [...document.querySelectorAll<HTMLElement>("[data-row]")];
  // Long lists have rows beyond the screen, too: who has scrolled away starts anew from there.
  const focused = focusedLink();
  const current = rows.findIndex((row) => row === focused && isOnScreen(row));
  const next = current === -1 ? rows.findIndex(isOnScreen) : current + step;
  const row = rows[Math.min(rows.length - 1, Math.max(0, next))];
  row?.focus({ preventScroll: true });
  row?.scrollIntoView({ block: "nearest" });
}

/** The link of the row that has the focus, or of which a part has it. */
function focusedLink(): Element | null {
  const focused = document.activeElement;
  if (focused?.matches("[data-row]") === true) return focused;
  return focused?.closest("tr")?.querySelector("[data-row]") ?? null;
}

/** Chooses the row with the focus, or takes it out of the choice. @param isRange with all rows from the last one on */
export function chooseRow(isRange: boolean): void {
  const box = document.activeElement?.closest("tr")?.querySelector("input[type=checkbox]");
  box?.dispatchEvent(new MouseEvent("click", { bubbles: true, shiftKey: isRange }));
}

function isOnScreen(row: HTMLElement): boolean {
  const { top, bottom } = row.getBoundingClientRect();
  return top >= 0 && bottom <= window.innerHeight;
}
