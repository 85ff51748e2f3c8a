import { useInfiniteQuery, useQuery } from "@tanstack/react-query";
import { useNavigate } from "@tanstack/react-router";
import { Search } from "lucide-react";
import { useState } from "react";

import { activityText } from "../../../sdk/src/portable/run-text.ts";
import { useMay, type Permission } from "../api/identity.ts";
import { queues, schedules, tasks } from "../api/queries.ts";
import { workflowPages } from "../api/runs.ts";
import { kindOf, linkOf, useHits } from "../api/search.ts";
import { meaningsOf } from "../job-meanings.ts";
import { visibleText } from "../json/format-json.ts";
import { Combobox, type Offer } from "../parts/combobox.tsx";
import { Dialog } from "../parts/dialog.tsx";
import { useDebouncedText } from "../parts/debounced.ts";
import { cyclePreference } from "../preferences.ts";
import { failureText } from "../run/failure-text.ts";
import { usePlaces } from "./places.ts";

const FOUND_MAX = 6;
const SEARCHED_CHARACTERS_MIN = 3;

interface PaletteProps {
  readonly onClose: () => void;
  readonly onShortcuts: () => void;
}

/** Goes to every place, job, task and schedule, and does what has no place, all by typing. */
export function Palette({ onClose, onShortcuts }: PaletteProps) {
  const navigate = useNavigate();
  const may = useMay();
  const once = (permission: Permission) =>
    ({ refetchInterval: false, enabled: may(permission) }) as const;
  const { data: knownTasks = [] } = useQuery({ ...tasks, ...once("tasks:read") });
  const { data: knownQueues = [] } = useQuery({ ...queues, ...once("queues:read") });
  const { data: workflowList } = useInfiniteQuery({ ...workflowPages, ...once("workflows:read") });
  const knownWorkflows = workflowList?.pages.flatMap(({ items }) => items) ?? [];
  const { data: knownSchedules = [] } = useQuery({ ...schedules, ...once("schedules:read") });
  const places = usePlaces();
  const [wanted, setWanted] = useState("");
  const debounced = useDebouncedText(wanted);
  const { hits } = useHits(
    { q: debounced.length >= SEARCHED_CHARACTERS_MIN && may("jobs:read") ? debounced : "" },
    FOUND_MAX,
  );

  const offer = (kind: string, text: string, take: () => unknown): Offer => ({
    key: `${kind} ${text}`,
    kind,
    text,
    take: () => {
      onClose();
      take();
    },
  });
  const always = [
    ...places.map(({ to, name }) => offer("go to", name, () => navigate({ to }))),
    offer("do", "New job", () => navigate({ to: "/jobs/new" })),
    offer("do", "Next theme", () => cyclePreference("theme")),
    offer("do", "Other time zone", () => cyclePreference("zone")),
    offer("do", "Show keyboard shortcuts", onShortcuts),
  ];
  const offersFor = (typed: string): readonly Offer[] => {
    const matches = (text: string) => text.toLowerCase().includes(typed.toLowerCase());
    const found = always.filter(({ text }) => matches(text));
    if (typed === "") return found;
    const named = (kind: "task" | "workflow" | "schedule", all: readonly { name: string }[]) =>
      all
        .filter(({ name }) => matches(name))
        .slice(0, FOUND_MAX)
        .map(({ name }) =>
          offer(kind, name, () => navigate({ to: `/${kind}s/$name` as const, params: { name } })),
        );
    return [
      ...found.slice(0, FOUND_MAX),
      ...named("task", knownTasks),
      ...named("workflow", knownWorkflows),
      ...named("schedule", knownSchedules),
      ...meaningsOf(typed, knownTasks, knownQueues).map(({ kind, text, filter }) => {
        if (kind === "search")
          return offer("search for", text, () => navigate({ to: "/search", search: { q: text } }));
        return filter === undefined
          ? offer("open", text, () => navigate({ to: "/jobs/$id", params: { id: text } }))
          : offer("jobs of", `${kind} ${text}`, () => navigate({ to: "/jobs", search: filter }));
      }),
      ...(typed === debounced ? hits.slice(0, FOUND_MAX) : []).map((hit) => ({
        ...offer(
          kindOf(hit),
          `${visibleText(hit.name)} · ${activityText(hit)} · ${failureText(hit.error ?? hit.excerpt)}`,
          () => navigate(linkOf(hit)),
        ),
        key: hit.id,
      })),
    ];
  };
  return (
    <Dialog title="Go to or do" look="palette" onClose={onClose}>
      <Combobox
        label="Search jobs, runs and events, or go to a place"
        onText={setWanted}
        icon={<Search size={18} aria-hidden="true" />}
        offersFor={offersFor}
        isOpen
      />
    </Dialog>
  );
}
