import { useQueryClient } from "@tanstack/react-query";
import { useEffect, useState } from "react";

import { held } from "../live/held.ts";

/**
 * Keeps the data that was on the screen when a dialog opened, and reads it again afterwards. The dialog's own queries go on.
 *
 * @returns whether the page has missed a refresh
 */
export function useHeldPage(isHeld: boolean): boolean {
  const client = useQueryClient();
  const [behind] = useState(() => client.getQueryCache().findAll({ type: "active" }));
  const [isOld, setOld] = useState(false);
  useEffect(() => {
    if (!isHeld) return undefined;
    const missed = new Set<string>();
    // The end of a session must be noticed, so that the user can sign in again.
    const hashes = behind
      .filter(({ state, queryKey }) => state.data !== undefined && queryKey[0] !== "identity")
      .map(({ queryHash }) => queryHash);
    for (const hash of hashes)
      held.set(hash, () => {
        missed.add(hash);
        setOld(true);
      });
    return () => {
      for (const hash of hashes) held.delete(hash);
      setOld(false);
      // A read that is under way is joined, because a change that has succeeded is waiting for it.
      void client.invalidateQueries(
        { predicate: ({ queryHash }) => missed.has(queryHash) },
        { cancelRefetch: false },
      );
    };
  }, [client, behind, isHeld]);
  return isOld;
}
