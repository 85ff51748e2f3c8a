import { useQuery } from "@tanstack/react-query";
import { refusals } from "../../api/queries.ts";
import { visibleText } from "../../json/format-json.ts";
import { Section } from "../../parts/page.tsx";
import table from "../../parts/table.module.css";
import { Time } from "../../parts/time.tsx";
import styles from "./cluster.module.css";

/** Servers and workers that were not let in during the last day, and why. */
export function Refused() {
  const { data = [] } = useQuery(refusals);
  if (data.length === 0) return null;
  return (
    <Section title="Not let in">
      <div className={table.frame}>
        <table className={table.table}>
          <thead>
            <tr>
              <th>Who</th>
              <th>Why</th>
              <th className={table.number}>Times</th>
              <th>Last</th>
            </tr>
          </thead>
          <tbody>
            {data.map(({ kind, name, code, message, count, lastAt }) => (
              <tr key={`${kind} ${name} ${code}`}>
                <td className={styles.long}>
                  {kind} <strong>{visibleText(name)}</strong>
                </td>
                <td className={`${table.wide} ${styles.long}`}>{visibleText(message)}</td>
                <td className={table.number}>{count}</td>
                <td className={`${table.soft} ${table.noWrap}`}>
                  <Time at={lastAt} />
                </td>
              </tr>
            ))}
          </tbody>
        </table>
      </div>
    </Section>
  );
}
