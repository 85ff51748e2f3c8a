import { type SubmitEvent, useState } from "react";
import type { JobFilter } from "../../job-filter.ts";
import { Confirm, Dialog, Field } from "../../parts/dialog.tsx";
import dialog from "../../parts/dialog.module.css";
import { saveView, viewOf } from "../../saved-views.ts";

interface SaveViewProps {
  readonly filter: JobFilter;
  readonly onClose: () => void;
}

/** Asks for the name of a filter. */
export function SaveView({ filter, onClose }: SaveViewProps) {
  const [name, setName] = useState("");
  const onSubmit = (event: SubmitEvent) => {
    event.preventDefault();
    saveView(viewOf(name.trim(), filter));
    onClose();
  };
  return (
    <Dialog title="Save this view" onClose={onClose}>
      <p className={dialog.consequence}>
        It is kept in this browser. To share it, send the address of this page.
      </p>
      <form onSubmit={onSubmit} className={dialog.form}>
        <Field label="Name" value={name} onChange={setName} />
        <Confirm action="Save" disabled={name.trim() === ""} onBack={onClose} />
      </form>
    </Dialog>
  );
}
