import { useQuery } from "@tanstack/react-query";
import { useNavigate } from "@tanstack/react-router";
import { Search } from "lucide-react";

import { useMay } from "../../api/identity.ts";
import { queues, tasks } from "../../api/queries.ts";
import type { JobFilter } from "../../job-filter.ts";
import { meaningsOf } from "../../job-meanings.ts";
import { Combobox } from "../../parts/combobox.tsx";

/** One field for an id, a task, a queue, a tag or an error code: it offers what the text can mean. */
export function JobSearch({ onFilter }: { readonly onFilter: (part: JobFilter) => void }) {
  const navigate = useNavigate();
  const may = useMay();
  const { data: knownTasks = [] } = useQuery({
    ...tasks,
    refetchInterval: false,
    enabled: may("tasks:read"),
  });
  const { data: knownQueues = [] } = useQuery({
    ...queues,
    refetchInterval: false,
    enabled: may("queues:read"),
  });
  return (
    <Combobox
      label="Search by id, task, queue, tag, error or any text"
      icon={<Search size={16} aria-hidden="true" />}
      isSearch
      offersFor={(typed) =>
        meaningsOf(typed, knownTasks, knownQueues).map(({ kind, text, filter }) => ({
          key: `${kind} ${text}`,
          kind,
          text,
          take: () => {
            if (filter !== undefined) onFilter(filter);
            else if (kind === "search") void navigate({ to: "/search", search: { q: text } });
            else void navigate({ to: "/jobs/$id", params: { id: text } });
          },
        }))
      }
    />
  );
}
