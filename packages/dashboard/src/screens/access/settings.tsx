import { useQuery } from "@tanstack/react-query";
import type { ReactNode } from "react";
import { hasAccessControl, identity } from "../../api/identity.ts";
import { settings } from "../../api/queries.ts";
import { numberText } from "../../parts/count-text.ts";
import { Page, Section } from "../../parts/page.tsx";
import { zoneName } from "../../parts/time-text.ts";
import { choicesOf, type PreferenceName, setPreference, usePreference } from "../../preferences.ts";
import styles from "./settings.module.css";

const KIBIBYTE = 1_024;

const PREFERENCES: readonly {
  readonly name: PreferenceName;
  readonly title: string;
  readonly note: string;
  readonly words: Readonly<Record<string, string>>;
}[] = [
  {
    name: "theme",
    title: "Theme",
    note: "System follows your computer.",
    words: { system: "System", light: "Light", dark: "Dark" },
  },
  {
    name: "zone",
    title: "Time zone",
    note: "Applies to exact times. Relative times, such as 5 min ago, do not depend on it.",
    words: { local: "Local", utc: "UTC" },
  },
  {
    name: "density",
    title: "Rows",
    note: "Compact rows show more jobs at once.",
    words: { comfortable: "Comfortable", compact: "Compact" },
  },
  {
    name: "keys",
    title: "Single keys are shortcuts",
    note: "Switch them off for speech input.",
    words: { on: "On", off: "Off" },
  },
];

/** Choices for this browser, who is signed in, and what the server keeps and accepts. */
export function SettingsScreen() {
  return (
    <Page title="Settings">
      <Section title="This browser">
        <div className={styles.card}>
          {PREFERENCES.map((preference) => (
            <Preference key={preference.name} {...preference} />
          ))}
        </div>
      </Section>
      <You />
      <Server />
    </Page>
  );
}

function Preference({ name, title, note, words }: (typeof PREFERENCES)[number]) {
  const chosen = usePreference(name);
  return (
    <fieldset className={styles.line}>
      <legend>{title}</legend>
      <p>
        {note}
        {name === "zone" && ` Yours is ${zoneName("local")}.`}
      </p>
      <div className={styles.choices}>
        {choicesOf(name).map((choice) => (
          <label key={choice}>
            <input
              type="radio"
              name={name}
              checked={choice === chosen}
              onChange={() => setPreference(name, choice)}
            />
            {words[choice]}
          </label>
        ))}
      </div>
    </fieldset>
  );
}

function You() {
  const { data } = useQuery(identity);
  if (data === undefined) return null;
  const { name, roles, namespaces, tasks } = data;
  return (
    <Section title="You">
      <dl className={styles.card}>
        <Fact name="Signed in as">
          {hasAccessControl(data) ? name : "everyone: access control is off"}
        </Fact>
        {hasAccessControl(data) && (
          <Fact name="Roles">
            {roles.join(", ") || "You have no role. Ask an administrator for one."}
          </Fact>
        )}
        {namespaces !== null && <Fact name="Namespaces">{namespaces.join(", ")}</Fact>}
        {tasks !== null && <Fact name="Tasks">{tasks.join(", ")}</Fact>}
      </dl>
    </Section>
  );
}

function Server() {
  const { data } = useQuery(settings);
  if (data === undefined) return null;
  return (
    <Section title="Server">
      <dl className={styles.card}>
        <Fact name="Version">{data.version}</Fact>
        <Fact name="Succeeded and cancelled jobs are kept for">{data.finishedDays} days</Fact>
        <Fact name="Dead jobs are kept for">
          {data.deadDays} days, by default from their dismissal
        </Fact>
        <Fact name="Largest input or result">
          {numberText(Math.floor(Math.max(data.payloadBytesMax, data.valueBytesMax) / KIBIBYTE))}{" "}
          KiB
        </Fact>
        <Fact name="Jobs in one call">{numberText(data.bulkJobsMax)}</Fact>
      </dl>
    </Section>
  );
}

function Fact({ name, children }: { readonly name: string; readonly children: ReactNode }) {
  return (
    <div className={styles.line}>
      <dt>{name}</dt>
      <dd>{children}</dd>
    </div>
  );
}
