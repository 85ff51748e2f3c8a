import table from "./table.module.css";

/** The end of an id, which a search finds. Ids of one batch begin alike. */
export function ShortId({ id }: { readonly id: string }) {
  return (
    <code className={table.faint} title={id}>
      {id.slice(-8)}
    </code>
  );
}
