import { Link } from "@tanstack/react-router";
import { Fragment, type ReactNode } from "react";

import type { DeploymentList } from "../../gen/api.ts";
import { visibleText } from "../../json/format-json.ts";
import { FactList } from "../../parts/page.tsx";
import table from "../../parts/table.module.css";
import { Time } from "../../parts/time.tsx";
import styles from "./deployments.module.css";

type Manifest = DeploymentList["manifests"][number];

const NAMES_SHOWN = 12;

export function manifestName({ source, version }: Manifest): string {
  return visibleText(`${source || "Earlier SDK"} ${version}`.trim());
}

/** One version of an application: its workers, what follows it, and where it differs from what is in force. */
export function ManifestCard({
  manifest,
  children,
}: {
  readonly manifest: Manifest;
  readonly children: ReactNode;
}) {
  const { codeVersion, workers, workerCount, differences, differenceCount } = manifest;
  const names = [...manifest.tasks, ...manifest.workflows];
  const facts = {
    "Code version": codeVersion === "" ? "not declared" : <code>{visibleText(codeVersion)}</code>,
    "First seen": <Time at={manifest.createdAt} />,
    Workers:
      workerCount === 0 ? (
        "none"
      ) : (
        <>
          {workers.map(({ id, name }, index) => (
            <Fragment key={id}>
              {index > 0 && ", "}
              <Link to="/workers/$id" params={{ id }}>
                {visibleText(name || id)}
              </Link>
            </Fragment>
          ))}
          {more(workerCount - workers.length)}
        </>
      ),
    "In force for":
      visibleText(names.slice(0, NAMES_SHOWN).join(", ") || "nothing") +
      more(names.length - NAMES_SHOWN),
  };
  return (
    <article className={`${styles.manifest} ${styles.stack}`} aria-label={manifestName(manifest)}>
      <h3>{manifestName(manifest)}</h3>
      <FactList facts={facts} className={styles.facts} />
      {differenceCount > 0 && (
        <details>
          <summary>
            {differenceCount} {differenceCount === 1 ? "difference" : "differences"} from what is in
            force
          </summary>
          <ul className={styles.list}>
            {differences.map((one) => (
              <Difference key={`${one.kind} ${one.name}`} {...one} />
            ))}
          </ul>
          {more(differenceCount - differences.length)}
        </details>
      )}
      {children}
    </article>
  );
}

const WORDS = { added: "is only in this code", changed: "differs", removed: "is not in this code" };

function Difference({ action, title, fields, fieldCount }: Manifest["differences"][number]) {
  return (
    <li>
      The {visibleText(title)} {WORDS[action]}
      {fields.map(({ path, before, after }) => (
        <div key={path} className={table.small}>
          {visibleText(path)}:{" "}
          {action === "changed" ? (
            <>
              {value(after)} here, {value(before)} in force
            </>
          ) : (
            value(after ?? before)
          )}
        </div>
      ))}
      {more(fieldCount - fields.length)}
    </li>
  );
}

function value(text: string | null) {
  return text === null ? "not set" : <code>{visibleText(text)}</code>;
}

function more(count: number): string {
  return count > 0 ? ` and ${count} more` : "";
}
