import { useMutation, useQueryClient } from "@tanstack/react-query";
import { changeRun, type RunChange } from "../api/run-changes.ts";

/** Changes a run, and shows what became of it at once. */
export function useChangeRun(id: string) {
  const client = useQueryClient();
  return useMutation({
    mutationFn: (change: RunChange) => changeRun(id, change),
    onSettled: () =>
      Promise.all([
        client.invalidateQueries({ queryKey: ["run", id] }),
        client.invalidateQueries({ queryKey: ["runs"] }),
      ]),
  });
}
