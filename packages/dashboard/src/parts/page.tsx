import { type ReactNode, useEffect } from "react";
import { NAMESPACE, Refusal } from "../api/client.ts";
import { useIdentity } from "../api/identity.ts";
import { Empty, Fault } from "./note.tsx";
import styles from "./page.module.css";

interface PageProps {
  readonly title: string;
  /** Above the title: where this page belongs. */
  readonly above?: ReactNode;
  /** Beside the title. */
  readonly beside?: ReactNode;
  readonly actions?: ReactNode;
  readonly children: ReactNode;
}

export function Page({ title, above, beside, actions, children }: PageProps) {
  useEffect(() => {
    document.title = `${title} · Baton`;
  }, [title]);
  return (
    <>
      <header className={styles.header}>
        <div className={styles.titles}>
          {above}
          <div className={styles.title}>
            <h1>{title}</h1>
            {beside}
          </div>
        </div>
        {actions !== undefined && <div className={styles.actions}>{actions}</div>}
      </header>
      {children}
    </>
  );
}

interface UnreadProps {
  readonly title: string;
  /** null: it is still being read. */
  readonly error: Error | null;
}

/** A page of which nothing was read yet. */
export function Unread({ title, error }: UnreadProps) {
  const allowed = useIdentity()?.namespaces;
  if (error instanceof Refusal && error.code === "namespace_not_found") {
    // The server gives this code also for a namespace that the user may not see.
    if (allowed?.includes(NAMESPACE ?? "default") === false) {
      return (
        <Page title={title}>
          <Empty title="You have no access to this namespace">
            <p>Your access is limited to {allowed.join(", ")}.</p>
          </Empty>
        </Page>
      );
    }
    return (
      <Page title={title}>
        <Empty title="This namespace is not in use yet">
          <p>It is created when a worker connects to it, or a task or workflow is defined in it.</p>
        </Empty>
      </Page>
    );
  }
  if (error instanceof Refusal && error.code === "wrong_home") {
    return (
      <Page title={title}>
        <Empty title="Another installation serves this namespace">
          {/* Single sign-on leads here without a namespace, through a proxy that needs no update. */}
          <p>{NAMESPACE === undefined ? "Choose another namespace in the menu." : error.message}</p>
        </Empty>
      </Page>
    );
  }
  return (
    <Page title={title}>
      {error === null ? (
        <p className={styles.loading}>Loading …</p>
      ) : (
        <Fault error={error} title="This could not be read" />
      )}
    </Page>
  );
}

export function Section({
  title,
  beside,
  children,
}: {
  readonly title: string;
  readonly beside?: ReactNode;
  readonly children: ReactNode;
}) {
  return (
    <section className={styles.section}>
      <div className={styles.sectionTitle}>
        <h2>{title}</h2>
        {beside}
      </div>
      {children}
    </section>
  );
}

interface FactListProps {
  /** Values by their names. Those that are null or false are left out. */
  readonly facts: Readonly<Record<string, ReactNode>>;
  /** Replaces the layout as a row. */
  readonly className?: string | undefined;
  /** Further entries, whose names are more than text. */
  readonly children?: ReactNode;
}

/** Names with their values; nothing when there are none. */
export function FactList({ facts, className = styles.facts, children }: FactListProps) {
  const shown = Object.entries(facts).filter(([, value]) => value !== null && value !== false);
  if (shown.length === 0) return null;
  return (
    <dl className={className}>
      {shown.map(([name, value]) => (
        <div key={name}>
          <dt>{name}</dt>
          <dd>{value}</dd>
        </div>
      ))}
      {children}
    </dl>
  );
}
