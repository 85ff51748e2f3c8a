import { fieldsOf } from "../json/schema.ts";
import table from "../parts/table.module.css";
import styles from "./schema-fields.module.css";

/** What an input may hold, as a list of its properties. */
export function SchemaFields({ schemaText }: { readonly schemaText: string | undefined }) {
  const fields = fieldsOf(schemaText);
  if (fields.length === 0) return <p>Takes any input.</p>;
  return (
    <dl className={styles.fields}>
      {fields.map((field) => (
        <div key={field.name}>
          <dt>
            <code>{field.name}</code>
            <span className={table.faint}>{field.type}</span>
            {field.isRequired && <span className={styles.required}>required</span>}
          </dt>
          {field.description !== undefined && <dd>{field.description}</dd>}
        </div>
      ))}
    </dl>
  );
}
