import { useQuery } from "@tanstack/react-query";
import { Plus, Trash2 } from "lucide-react";
import { useState, type ReactNode } from "react";

import { get, parse, Refusal } from "../../api/client.ts";
import { useIdentity } from "../../api/identity.ts";
import { list } from "../../api/queries.ts";
import type { Send } from "../../api/use-change.ts";
import type { Key, Role } from "../../gen/api.ts";
import { visibleText } from "../../json/format-json.ts";
import { Button } from "../../parts/button.tsx";
import { Field, Choices } from "../../parts/fields.tsx";
import { FormDialog } from "../../parts/form-dialog.tsx";
import { ListTable } from "../../parts/list-table.tsx";
import { NameField, namesIn } from "../../parts/name-field.tsx";
import { Empty, Fault } from "../../parts/note.tsx";
import { NumberField, numberOf } from "../../parts/number-fields.tsx";
import { OnceOnlyDialog } from "../../parts/once-only-dialog.tsx";
import { Page, Unread } from "../../parts/page.tsx";
import table from "../../parts/table.module.css";
import { Time } from "../../parts/time.tsx";

const DAY_MS = 86_400_000;
/** The longest life that a server gives a key. */
const KEY_DAYS_MAX = 3_650;

/** API keys: who has one, with which rights. */
export function Keys() {
  const { data, error } = useQuery(list<Key>("keys"));
  const [isCreating, setCreating] = useState(false);
  const [made, setMade] = useState<string>();
  const [revoking, setRevoking] = useState<Key>();
  if (data === undefined) return <Unread title="API keys" error={error} />;
  return (
    <Page
      title="API keys"
      actions={
        <Button needs="access:change" look="main" onClick={() => setCreating(true)}>
          <Plus size={16} aria-hidden="true" />
          New key
        </Button>
      }
    >
      {data.length === 0 ? (
        <Empty title="No API keys yet">
          <p>With access control, each person and each program signs in with a key.</p>
        </Empty>
      ) : (
        <ListTable
          rows={data}
          keyOf={({ id }) => id}
          columns={COLUMNS}
          actions={(key) =>
            key.revokedAt === null && (
              <Button
                needs="access:change"
                look="quiet"
                aria-label={`Revoke ${visibleText(key.name)}`}
                onClick={() => setRevoking(key)}
              >
                <Trash2 size={14} aria-hidden="true" />
                Revoke
              </Button>
            )
          }
        />
      )}
      {isCreating && <NewKey onMade={setMade} onClose={() => setCreating(false)} />}
      {revoking && <Revoke revoked={revoking} onClose={() => setRevoking(undefined)} />}
      {made !== undefined && (
        <OnceOnlyDialog what="key" secret={made} onClose={() => setMade(undefined)} />
      )}
    </Page>
  );
}

const COLUMNS: Readonly<Record<string, (key: Key) => ReactNode>> = {
  Key: ({ name, createdBy, createdAt }) => (
    <>
      <strong>{visibleText(name)}</strong>
      <div className={table.small}>
        by {visibleText(createdBy)} <Time at={createdAt} />
      </div>
    </>
  ),
  Rights: ({ roles, namespaces, tasks }) =>
    [
      roles.join(", "),
      namespaces && `in ${namespaces.join(", ")}`,
      tasks && `for ${tasks.join(", ")}`,
    ]
      .filter(Boolean)
      .join(" "),
  "Last used": ({ lastUsedAt }) =>
    lastUsedAt === null ? (
      "never used"
    ) : (
      <>
        used <Time at={lastUsedAt} />
      </>
    ),
  Ends: ({ revokedAt, expiresAt }) =>
    revokedAt === null ? (
      expiresAt && (
        <>
          expires <Time at={expiresAt} />
        </>
      )
    ) : (
      <>
        revoked <Time at={revokedAt} />
      </>
    ),
};

function Revoke({ revoked, onClose }: { readonly revoked: Key; readonly onClose: () => void }) {
  const { id, name } = revoked;
  const { data, error } = useQuery({
    queryKey: ["keys", "created with", id],
    queryFn: ({ signal }) =>
      get<{ readonly items: readonly Key[] }>("keys", { query: { createdWith: id }, signal }),
    gcTime: 0,
  });
  const isOwnName = useIdentity()?.name === name;
  const [kept, setKept] = useState<readonly string[]>([]);
  const [isRefused, setRefused] = useState(false);
  const [forced, setForced] = useState<readonly string[]>([]);
  const created = new Map(data?.items.map((key) => [`${visibleText(key.name)} ${key.id}`, key.id]));
  const revoke = async (send: Send) => {
    const keep = kept.flatMap((label) => created.get(label) ?? []).join(",") || undefined;
    const query = { keep, force: String(forced.length > 0) };
    await send("DELETE", `keys/${encodeURIComponent(id)}`, { query }).catch((fault: unknown) => {
      if (!(fault instanceof Refusal) || fault.code !== "change_refused") throw fault;
      setRefused(true);
      // The server's advice names options of the API and the CLI, for which this dialog has checkboxes.
      const message = fault.message.replace(
        /Name the created keys.*/,
        "Choose keys to keep, or revoke it anyway.",
      );
      throw new Refusal(message, fault.code, fault.status, fault.requestId);
    });
  };
  return (
    <FormDialog
      title={`Revoke ${visibleText(name)}?`}
      action="Revoke"
      isDanger
      obstacle={data === undefined && "The keys that it has created must be listed first."}
      onSubmit={revoke}
      onClose={onClose}
    >
      <p>
        Within seconds, calls with this key are refused, and workers that use it are disconnected.
        {isOwnName && " You are signed in under its name, so this may sign you out."}
      </p>
      {error !== null && <Fault error={error} title="Cannot list the keys that it has created" />}
      {created.size > 0 && (
        <>
          <p>The keys that were created with it are revoked too, unless you keep them.</p>
          <Choices
            label="Keep these keys"
            names={[...created.keys()]}
            chosen={kept}
            onChange={setKept}
          />
        </>
      )}
      {isRefused && (
        <Choices label="Force" names={["Revoke anyway"]} chosen={forced} onChange={setForced} />
      )}
    </FormDialog>
  );
}

function NewKey({
  onMade,
  onClose,
}: {
  readonly onMade: (key: string) => void;
  readonly onClose: () => void;
}) {
  const { data: known = [] } = useQuery(list<Role>("roles"));
  const [name, setName] = useState("");
  const [roles, setRoles] = useState<readonly string[]>([]);
  const [namespaces, setNamespaces] = useState(useIdentity()?.namespaces?.join(", ") ?? "");
  const [tasks, setTasks] = useState("");
  const [days, setDays] = useState("");
  const some = (text: string) => (namesIn(text).length === 0 ? undefined : namesIn(text));
  const create = async (send: Send) => {
    const dayCount = numberOf(days);
    const expiresInMs = dayCount === undefined ? undefined : Math.round(dayCount * DAY_MS);
    const body = JSON.stringify({
      name: name.trim(),
      roles,
      namespaces: some(namespaces),
      tasks: some(tasks),
      expiresInMs,
    });
    onMade(parse<{ readonly key: string }>(await send("POST", "keys", { body })).key);
  };
  return (
    <FormDialog title="New key" action="Create" onSubmit={create} onClose={onClose}>
      <Field label="Person or service" isRequired value={name} onChange={setName} />
      <Choices
        label="Roles"
        names={known.map((role) => role.name)}
        chosen={roles}
        onChange={setRoles}
      />
      <Field label="Only these namespaces (optional)" value={namespaces} onChange={setNamespaces} />
      <NameField
        kind="task"
        isList
        label="Only these tasks (optional)"
        value={tasks}
        onChange={setTasks}
      />
      <NumberField
        label="Expires after this many days (optional)"
        min={0.001}
        max={KEY_DAYS_MAX}
        hasFractions
        value={days}
        onChange={setDays}
      />
    </FormDialog>
  );
}
