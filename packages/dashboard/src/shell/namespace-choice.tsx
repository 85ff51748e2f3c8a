import { useQuery } from "@tanstack/react-query";

import { NAMESPACE, PAGES } from "../api/client.ts";
import { useIdentity, useLacks } from "../api/identity.ts";
import { homes, namespaces } from "../api/queries.ts";
import { Select } from "../parts/select.tsx";
import styles from "./shell.module.css";

const DEFAULT = "default";

/** Another namespace is another document: nothing of this one stays. Hidden while there is only one. */
export function NamespaceChoice() {
  const enabled = !useLacks("namespaces:read");
  const { data: all = [] } = useQuery({ ...namespaces, refetchInterval: false, enabled });
  const allowed = useIdentity()?.namespaces;
  const { data: homed = [] } = useQuery({
    ...homes,
    refetchInterval: false,
    enabled: enabled && allowed === null,
  });
  const known =
    allowed ??
    (homed.length > 0 ? homed.map(({ namespace }) => namespace) : all.map(({ name }) => name));
  const current = NAMESPACE ?? DEFAULT;
  const names = [...new Set([current, ...known])].sort();
  if (names.length < 2 && current === DEFAULT) return null;
  const choose = (name: string) => {
    const url = new URL(PAGES);
    // The proxy of several installations leads to the home of a namespace that is named.
    if (name !== DEFAULT || homed.length > 0) url.searchParams.set("namespace", name);
    window.location.assign(url);
  };
  return (
    <Select
      className={styles.namespace}
      aria-label="Namespace"
      value={current}
      options={names}
      onChange={choose}
    />
  );
}
