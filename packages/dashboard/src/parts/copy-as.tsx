import { addressOf, NAMESPACE, type Query } from "../api/client.ts";
import { useIdentity } from "../api/identity.ts";
import { cliText, curlText } from "../command-text.ts";
import { Copy } from "./copy.tsx";
import styles from "./copy.module.css";

interface CopyAsProps {
  /** Of the REST API. */
  readonly path: string;
  readonly query?: Query;
  /** The words after `baton`. Absent: no command shows the same. */
  readonly command?: readonly string[] | undefined;
  /** @default the query */
  readonly flags?: Query;
  readonly operands?: readonly string[];
}

/** Copies the request behind a screen. */
export function CopyAs({ path, query = {}, command, flags = query, operands }: CopyAsProps) {
  const url = addressOf(path, query);
  const needsKey = (useIdentity()?.roles.length ?? 0) > 0;
  return (
    <span className={styles.as}>
      <span>
        curl <Copy text={curlText(url, needsKey)} what="as curl" />
      </span>
      {command && (
        <span>
          CLI{" "}
          <Copy
            text={cliText(command, { ...flags, namespace: NAMESPACE }, operands)}
            what="as CLI command"
          />
        </span>
      )}
    </span>
  );
}
