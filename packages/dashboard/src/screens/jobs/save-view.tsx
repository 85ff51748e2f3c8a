import { useState } from "react";
import type { JobFilter } from "../../job-filter.ts";
import { Field } from "../../parts/fields.tsx";
import { FormDialog } from "../../parts/form-dialog.tsx";
import dialog from "../../parts/dialog.module.css";
import { saveView, viewOf } from "../../saved-views.ts";

interface SaveViewProps {
  readonly filter: JobFilter;
  readonly onClose: () => void;
}

/** Asks for the name of a filter. */
export function SaveView({ filter, onClose }: SaveViewProps) {
  const [name, setName] = useState("");
  return (
    <FormDialog
      title="Save this view"
      action="Save"
      obstacle={name.trim() === "" && "Enter a name."}
      onSubmit={async () => saveView(viewOf(name.trim(), filter))}
      onClose={onClose}
    >
      <p className={dialog.consequence}>
        It is kept in this browser. To share it, send the address of this page.
      </p>
      <Field label="Name" value={name} onChange={setName} />
    </FormDialog>
  );
}
