import { useQuery } from "@tanstack/react-query";
import { Pencil, Plus } from "lucide-react";
import { useState } from "react";

import { parse, tagOf } from "../../api/client.ts";
import { putTagged } from "../../api/definitions.ts";
import { list } from "../../api/queries.ts";
import type { Send } from "../../api/use-change.ts";
import type { Secret } from "../../gen/api.ts";
import { visibleText } from "../../json/format-json.ts";
import { Button } from "../../parts/button.tsx";
import { Consent, Field } from "../../parts/fields.tsx";
import { DeleteButton, FormDialog } from "../../parts/form-dialog.tsx";
import { ListTable } from "../../parts/list-table.tsx";
import { NameField, namesIn } from "../../parts/name-field.tsx";
import { Empty, Note } from "../../parts/note.tsx";
import { Page, Unread } from "../../parts/page.tsx";
import { Time } from "../../parts/time.tsx";
import dialog from "../../parts/dialog.module.css";

const pathOf = (name: string) => `secrets/${encodeURIComponent(name)}`;

/** Secrets by name. Their values go in, and never come out. */
export function Secrets() {
  const { data, error } = useQuery(list<Secret>("secrets"));
  const [edited, setEdited] = useState<Secret | "new">();
  const [warning, setWarning] = useState<string>();
  if (data === undefined) return <Unread title="Secrets" error={error} />;
  return (
    <Page
      title="Secrets"
      actions={
        <Button needs="secrets:change" look="main" onClick={() => setEdited("new")}>
          <Plus size={16} aria-hidden="true" />
          New secret
        </Button>
      }
    >
      {warning !== undefined && <Note look="warning" title={warning} />}
      {data.length === 0 ? (
        <Empty title="No secrets yet">
          <p>
            A job gets the value when it starts. In an SDK, put <code>{'secret("name")'}</code> into
            its input. In JSON, write <code>{"${secret.name}"}</code> and set the job option{" "}
            <code>fillSecrets</code>; schedules, workflows and channels need no option.
          </p>
        </Empty>
      ) : (
        <ListTable
          rows={data}
          keyOf={({ name }) => name}
          columns={{
            Secret: ({ name }) => <strong>{name}</strong>,
            Tasks: ({ tasks }) => tasks.join(", ") || "all tasks",
            "Used by": ({ usedBy = [] }) => usedBy.join(", "),
            Changed: ({ updatedAt, updatedBy }) => (
              <>
                <Time at={updatedAt} /> by {visibleText(updatedBy)}
              </>
            ),
          }}
          actions={(secret) => (
            <>
              <Button
                needs="secrets:change"
                look="quiet"
                aria-label={`Replace ${secret.name}`}
                onClick={() => setEdited(secret)}
              >
                <Pencil size={14} aria-hidden="true" />
                Replace
              </Button>
              <DeleteButton
                name={secret.name}
                needs="secrets:change"
                consequence={consequenceOf(secret)}
                onDelete={(send) => send("DELETE", pathOf(secret.name))}
              />
            </>
          )}
        />
      )}
      {edited !== undefined && (
        <SecretDialog
          secret={edited === "new" ? undefined : edited}
          onWarning={setWarning}
          onClose={() => setEdited(undefined)}
        />
      )}
    </Page>
  );
}

function consequenceOf({ usedBy = [] }: Secret): string {
  const jobs = "Jobs whose input refers to this secret will fail.";
  if (usedBy.length === 0) return jobs;
  const users = usedBy.map((user) => `the ${user.replace(":", " ")}`).join(", ");
  return `It is used by ${users}, which may stop working. ${jobs}`;
}

interface SecretDialogProps {
  readonly secret: Secret | undefined;
  readonly onWarning: (warning: string | undefined) => void;
  readonly onClose: () => void;
}

function SecretDialog({ secret, onWarning, onClose }: SecretDialogProps) {
  const [name, setName] = useState(secret?.name ?? "");
  const [value, setValue] = useState("");
  const [tasks, setTasks] = useState(secret?.tasks.join(", ") ?? "");
  const [isForAll, setIsForAll] = useState(secret?.tasks.length === 0);
  const save = async (send: Send) => {
    const names = isForAll ? [] : namesIn(tasks);
    // The server takes an empty list for all tasks, and a field with only commas must not mean that.
    if (!isForAll && names.length === 0) throw new Error("Name at least one task.");
    const text = await putTagged(
      send,
      pathOf(name.trim()),
      { value, tasks: names },
      tagOf(secret?.updatedAt),
    );
    onWarning(parse<Secret>(text).warning);
  };
  return (
    <FormDialog
      title={secret === undefined ? "New secret" : `Replace ${name}`}
      action="Save"
      onSubmit={save}
      onClose={onClose}
    >
      {secret === undefined && <Field label="Name" isRequired value={name} onChange={setName} />}
      {/* Not a password field, which would drop the line breaks of a private key. */}
      <label>
        Value
        <textarea
          className={dialog.input}
          required
          autoComplete="off"
          spellCheck={false}
          value={value}
          onChange={(event) => setValue(event.target.value)}
        />
      </label>
      {/* A key that is copied from a terminal often ends so, and is then wrong. But some private keys need the break. */}
      {value.endsWith("\n") && (
        <>
          <Consent warning="The value ends with a line break" consent="Keep the line break" />
          <div>
            <Button onClick={() => setValue(value.replace(/\n+$/, ""))}>
              Remove the line break
            </Button>
          </div>
        </>
      )}
      {!isForAll && (
        <NameField
          kind="task"
          isList
          stored={secret?.tasks}
          label="Only these tasks, with commas between them"
          isRequired
          value={tasks}
          onChange={setTasks}
        />
      )}
      <label>
        <input
          type="checkbox"
          checked={isForAll}
          onChange={({ target }) => setIsForAll(target.checked)}
        />{" "}
        Allow all tasks. Everyone who can submit a job may then be able to read the secret.
      </label>
    </FormDialog>
  );
}
