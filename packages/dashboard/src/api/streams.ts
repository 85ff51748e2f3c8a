import { useQuery } from "@tanstack/react-query";

import type { StreamInfo } from "../gen/api.ts";
import { costMs, measured } from "../live/rest.ts";
import { get } from "./client.ts";
import { useIdentity, useLacks } from "./identity.ts";

const WATCH_MS = 1_500;

export interface StreamOwner {
  /** Such as `runs/<id>`. */
  readonly owner: string;
  readonly finishedAt: string | null;
}

/** The streams of a run or job; undefined until they are read, and without `payloads:read`. */
export function useStreams({ owner, finishedAt }: StreamOwner): readonly StreamInfo[] | undefined {
  const lacks = useLacks("payloads:read");
  const mayRead = useIdentity() !== undefined && !lacks;
  const { data } = useQuery({
    // Read once more at the end, for the last chunks.
    queryKey: ["streams", owner, finishedAt],
    queryFn: ({ queryKey, signal }) =>
      measured(queryKey, () =>
        get<{ readonly items: readonly StreamInfo[] }>(`${owner}/streams`, { signal }),
      ),
    placeholderData: (before, query) => (query?.queryKey[1] === owner ? before : undefined),
    // A chat can have thousands.
    refetchInterval: (query) =>
      (finishedAt === null || query.state.status === "error") && Math.max(WATCH_MS, costMs(query)),
    enabled: mayRead,
  });
  return mayRead ? data?.items : undefined;
}
