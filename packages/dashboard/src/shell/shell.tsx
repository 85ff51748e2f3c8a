import { Link, Outlet, useNavigate } from "@tanstack/react-router";
import { Keyboard, Monitor, Moon, Search, Sun } from "lucide-react";
import { lazy, Suspense, useEffect, useState } from "react";

import { askBulk, useBulkQuestion } from "../bulk-question.ts";
import { Fault } from "../parts/note.tsx";
import { cyclePreference, usePreference } from "../preferences.ts";
import { ConnectionNote } from "./connection-note.tsx";
import { chooseRow, listenForKeys, moveRow } from "./keys.ts";
import { Mark } from "./mark.tsx";
import { NamespaceChoice } from "./namespace-choice.tsx";
import { Places, PlaceTabs } from "./place-links.tsx";
import { PLACES } from "./places.ts";
import { SignOut } from "./signed-in.tsx";
import styles from "./shell.module.css";

const Palette = lazy(async () => ({ default: (await import("./palette.tsx")).Palette }));
const ShortcutSheet = lazy(async () => ({
  default: (await import("./shortcut-sheet.tsx")).ShortcutSheet,
}));
const BulkDialog = lazy(async () => ({
  default: (await import("../screens/errors/bulk-dialog.tsx")).BulkDialog,
}));
const DismissDialog = lazy(async () => ({
  default: (await import("../screens/workflows/dismiss-dialog.tsx")).DismissDialog,
}));
const RunsDialog = lazy(async () => ({
  default: (await import("../screens/workflows/runs-dialog.tsx")).RunsDialog,
}));
const FIND_KEY = navigator.userAgent.includes("Mac") ? "⌘K" : "Ctrl K";

/** What surrounds every screen: the places, and choices for this browser. */
export function Shell() {
  const [isSheetOpen, setSheetOpen] = useState(false);
  const [isPaletteOpen, setPaletteOpen] = useState(false);
  const bulk = useBulkQuestion();
  const navigate = useNavigate();
  useEffect(() => {
    const places = PLACES.map(({ to, key }) => [`g ${key}`, () => void navigate({ to })] as const);
    return listenForKeys({
      j: () => moveRow(1),
      k: () => moveRow(-1),
      x: () => chooseRow(false),
      X: () => chooseRow(true),
      "/": () => document.querySelector<HTMLElement>("[data-search]")?.focus(),
      "ctrl k": () => setPaletteOpen((isOpen) => !isOpen),
      "?": () => setSheetOpen(true),
      t: () => cyclePreference("zone"),
      ...Object.fromEntries(places),
    });
  }, [navigate]);
  return (
    <div className={styles.shell}>
      <a href="#main" className={styles.skip}>
        Skip to content
      </a>
      <header className={styles.side}>
        <Link to="/" className={styles.brand} aria-label="Baton, overview">
          <Mark />
          Baton
        </Link>
        <NamespaceChoice />
        <button type="button" className={styles.find} onClick={() => setPaletteOpen(true)}>
          <Search size={16} aria-hidden="true" />
          <span>Find</span>
          <kbd>{FIND_KEY}</kbd>
        </button>
        <Places />
        <Choices onShortcuts={() => setSheetOpen(true)} />
        <SignOut />
      </header>
      <main id="main" className={styles.main} tabIndex={-1}>
        <ConnectionNote />
        <PlaceTabs />
        <Outlet />
      </main>
      <Suspense>
        {isPaletteOpen && (
          <Palette onClose={() => setPaletteOpen(false)} onShortcuts={() => setSheetOpen(true)} />
        )}
        {bulk !== undefined &&
          ("unresolvedOf" in bulk ? (
            <DismissDialog runs={bulk.unresolvedOf} onClose={() => askBulk(undefined)} />
          ) : "runs" in bulk ? (
            <RunsDialog {...bulk} onClose={() => askBulk(undefined)} />
          ) : (
            <BulkDialog {...bulk} onClose={() => askBulk(undefined)} />
          ))}
        {isSheetOpen && <ShortcutSheet onClose={() => setSheetOpen(false)} />}
      </Suspense>
    </div>
  );
}

const THEME_ICONS = { system: Monitor, light: Sun, dark: Moon };

function Choices({ onShortcuts }: { readonly onShortcuts: () => void }) {
  const theme = usePreference("theme");
  const zone = usePreference("zone");
  const ThemeIcon = THEME_ICONS[theme];
  return (
    <div className={styles.choices}>
      <button
        type="button"
        onClick={() => cyclePreference("theme")}
        title={`Theme: ${theme}`}
        aria-label={`Theme: ${theme}`}
      >
        <ThemeIcon size={16} aria-hidden="true" />
      </button>
      <button
        type="button"
        onClick={onShortcuts}
        title="Keyboard shortcuts (?)"
        aria-label="Keyboard shortcuts"
      >
        <Keyboard size={16} aria-hidden="true" />
      </button>
      <button
        type="button"
        onClick={() => cyclePreference("zone")}
        title="Time zone of exact times (t)"
      >
        {zone === "utc" ? "UTC" : "Local time"}
      </button>
    </div>
  );
}

/** Instead of a screen that failed: our own bug. The places around it still work. */
export function Broken({ error }: { readonly error: unknown }) {
  const reason = error instanceof Error ? error : new Error(String(error));
  return <Fault error={reason} title="This screen failed. Please report it with this message." />;
}
