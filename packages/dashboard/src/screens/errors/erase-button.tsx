import { useNavigate } from "@tanstack/react-router";
import { Eraser } from "lucide-react";
import { useState } from "react";

import { beginErasure } from "../../api/bulk-change.ts";
import type { Send } from "../../api/use-change.ts";
import { visibleText } from "../../json/format-json.ts";
import { Button } from "../../parts/button.tsx";
import { Field, Choices } from "../../parts/fields.tsx";
import { FormDialog } from "../../parts/form-dialog.tsx";

/** Begins the dry run of an erasure. On the report of a dry run, it begins the erasure of that tag. */
export function EraseButton({ checkedTag }: { readonly checkedTag?: string }) {
  const [isAsking, setAsking] = useState(false);
  const [tag, setTag] = useState("");
  const [reason, setReason] = useState("");
  const [chosen, setChosen] = useState<readonly string[]>([]);
  const navigate = useNavigate();
  const isDryRun = checkedTag === undefined;
  const begin = async (send: Send) => {
    const options = {
      isDryRun,
      cancelUnfinished: chosen.length > 0,
      reason: reason.trim() || undefined,
    };
    const { id } = await beginErasure(send, checkedTag ?? tag.trim(), options);
    await navigate({ to: "/bulk/$id", params: { id } });
  };
  return (
    <>
      <Button
        needs="jobs:delete"
        look={isDryRun ? "quiet" : "danger"}
        onClick={() => setAsking(true)}
      >
        <Eraser size={16} aria-hidden="true" />
        {isDryRun ? "Erase a tag" : "Erase"}
      </Button>
      {isAsking && (
        <FormDialog
          title={isDryRun ? "Erase a tag" : `Erase ${visibleText(checkedTag)}?`}
          action={isDryRun ? "Show what would be erased" : "Erase it"}
          isDanger={!isDryRun}
          obstacle={isDryRun && tag.trim() === "" && "Enter a tag."}
          onClose={() => setAsking(false)}
          onSubmit={begin}
        >
          <p>
            An erasure deletes all jobs, runs and app events that have the tag, and all that they
            have started. It cannot be undone.
          </p>
          {isDryRun ? (
            <Field label="Tag" value={tag} onChange={setTag} />
          ) : (
            <>
              <Choices
                label="Unfinished work"
                names={["Cancel it"]}
                chosen={chosen}
                onChange={setChosen}
              />
              <Field label="Reason (optional)" value={reason} onChange={setReason} />
            </>
          )}
        </FormDialog>
      )}
    </>
  );
}
