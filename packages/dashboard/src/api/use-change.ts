import { useMutation, useQueryClient, type UseMutationResult } from "@tanstack/react-query";

/** A change on the server. Whether it succeeds or fails, all queries are then read again. */
export function useChange<Wish = void>(
  change: (wish: Wish) => Promise<unknown>,
): UseMutationResult<unknown, Error, Wish> {
  const client = useQueryClient();
  return useMutation({ mutationFn: change, onSettled: () => client.invalidateQueries() });
}
