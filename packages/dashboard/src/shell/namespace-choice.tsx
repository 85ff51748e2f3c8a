import { useQuery } from "@tanstack/react-query";

import { NAMESPACE, PAGES } from "../api/client.ts";
import { useIdentity, useLacks } from "../api/identity.ts";
import { namespaces } from "../api/queries.ts";
import { Select } from "../parts/select.tsx";
import styles from "./shell.module.css";

const DEFAULT = "default";

/** Another namespace is another document: nothing of this one stays. Hidden while there is only one. */
export function NamespaceChoice() {
  const enabled = !useLacks("namespaces:read");
  const { data: all = [] } = useQuery({ ...namespaces, refetchInterval: false, enabled });
  const known = useIdentity()?.namespaces ?? all.map(({ name }) => name);
  const current = NAMESPACE ?? DEFAULT;
  if (known.length < 2 && current === DEFAULT) return null;
  const names = [...new Set([current, ...known])].sort();
  const choose = (name: string) => {
    const url = new URL(PAGES);
    if (name !== DEFAULT) url.searchParams.set("namespace", name);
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
