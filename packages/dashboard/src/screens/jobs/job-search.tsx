import { useQuery } from "@tanstack/react-query";
import { useNavigate } from "@tanstack/react-router";
import { Search } from "lucide-react";
import { queues, tasks } from "../../api/queries.ts";
import type { JobFilter } from "../../job-filter.ts";
import { meaningsOf } from "../../job-meanings.ts";
import { Combobox } from "../../parts/combobox.tsx";

/** One field for an id, a task, a queue or a tag: it offers what the text can mean. */
export function JobSearch({ onFilter }: { readonly onFilter: (part: JobFilter) => void }) {
  const navigate = useNavigate();
  const { data: knownTasks = [] } = useQuery({ ...tasks, refetchInterval: false });
  const { data: knownQueues = [] } = useQuery({ ...queues, refetchInterval: false });
  return (
    <Combobox
      label="Search by id, task, queue or tag"
      icon={<Search size={16} aria-hidden="true" />}
      isSearch
      offersFor={(typed) =>
        meaningsOf(typed, knownTasks, knownQueues).map(({ kind, text, filter }) => ({
          key: `${kind} ${text}`,
          kind,
          text,
          take: () => {
            if (filter !== undefined) onFilter(filter);
            else void navigate({ to: "/jobs/$id", params: { id: text } });
          },
        }))
      }
    />
  );
}
