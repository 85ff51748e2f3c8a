import { Link } from "@tanstack/react-router";
import { Bookmark, BookmarkX } from "lucide-react";
import { lazy, Suspense, useState } from "react";
import type { JobFilter } from "../../job-filter.ts";
import { Button } from "../../parts/button.tsx";
import { filterOfView, removeView, useSavedViews, viewOf } from "../../saved-views.ts";
import styles from "./jobs.module.css";

const SaveView = lazy(async () => ({ default: (await import("./save-view.tsx")).SaveView }));

/** Filters that were named in this browser, one click away. */
export function ViewLinks({ filter }: { readonly filter: JobFilter }) {
  const views = useSavedViews();
  const { search } = viewOf("", filter);
  if (views.length === 0) return null;
  return (
    <nav className={styles.chips} aria-label="Saved views">
      {views.map((view) => (
        <Link
          key={view.name}
          to="/jobs"
          search={filterOfView(view)}
          className={styles.chip}
          aria-current={view.search === search}
        >
          <Bookmark size={14} aria-hidden="true" />
          {view.name}
        </Link>
      ))}
    </nav>
  );
}

/** Names the filter, or forgets its name. */
export function ViewButton({ filter }: { readonly filter: JobFilter }) {
  const [isOpen, setOpen] = useState(false);
  const { search } = viewOf("", filter);
  const saved = useSavedViews().find((view) => view.search === search);
  if (search === "") return null;
  if (saved !== undefined) {
    return (
      <Button look="quiet" onClick={() => removeView(saved.name)}>
        <BookmarkX size={14} aria-hidden="true" />
        Remove this view
      </Button>
    );
  }
  return (
    <>
      <Button look="quiet" onClick={() => setOpen(true)}>
        <Bookmark size={14} aria-hidden="true" />
        Save this view
      </Button>
      <Suspense>{isOpen && <SaveView filter={filter} onClose={() => setOpen(false)} />}</Suspense>
    </>
  );
}
