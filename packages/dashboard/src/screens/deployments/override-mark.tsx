import { useQuery } from "@tanstack/react-query";

import { overrides } from "../../api/deployments.ts";
import { useIdentity } from "../../api/identity.ts";
import type { DeclarationOverride } from "../../gen/api.ts";
import { visibleText } from "../../json/format-json.ts";
import { StateMark } from "../../parts/state-mark.tsx";
import { Time } from "../../parts/time.tsx";
import styles from "./deployments.module.css";

/** Says that an operator has changed what code declares; otherwise nothing. */
export function OverrideMark({ kind, name }: Pick<DeclarationOverride, "kind" | "name">) {
  // The list is refused to a key that is restricted to tasks.
  const { data } = useQuery({ ...overrides, enabled: useIdentity()?.tasks === null });
  const override = data?.find((one) => one.kind === kind && one.name === name);
  if (override === undefined) return null;
  return (
    <div className={styles.override}>
      <StateMark state="overridden" /> <Author {...override} />
    </div>
  );
}

export function Author({ by, at }: DeclarationOverride) {
  return (
    <span>
      {by !== null && `by ${visibleText(by)}, `}
      <Time at={at} />
    </span>
  );
}
