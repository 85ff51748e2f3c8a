/** Who sits here, and what they may do. */
import { queryOptions, useQuery } from "@tanstack/react-query";
import type { Identity } from "../gen/api.ts";
import { get } from "./client.ts";

/** A session that was ended elsewhere is noticed after this time at the latest. */
const ASK_MS = 60_000;

export type Permission = Identity["permissions"][number];

export const identity = queryOptions({
  queryKey: ["identity"],
  queryFn: ({ signal }) => get<Identity>("whoami", { signal }),
  refetchInterval: ASK_MS,
});

/** With access control, a caller without a role has no permission either. */
export function hasAccessControl({ roles, permissions }: Identity): boolean {
  return roles.length > 0 || permissions.length === 0;
}

/** What remains of its permissions for a key that is restricted to tasks. */
const WITHIN_TASKS = /^(jobs|tasks|payloads):/;

/** Tells whether the user has permissions; true until the server has said otherwise. */
export function useMay(): (...permissions: readonly Permission[]) => boolean {
  const data = useIdentity();
  return (...permissions) =>
    data === undefined ||
    permissions.every(
      (one) => data.permissions.includes(one) && (data.tasks === null || WITHIN_TASKS.test(one)),
    );
}

/** @param permission absent: none is needed */
export function useLacks(permission: Permission | undefined): boolean {
  const may = useMay();
  return permission !== undefined && !may(permission);
}

/** Reads the shell's cached query, without a request of its own. */
export function useIdentity(): Identity | undefined {
  return useQuery({ ...identity, enabled: false }).data;
}
