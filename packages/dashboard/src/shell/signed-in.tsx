/** Who sits here: a form for those whom the server does not know, and a way out for those whom it does. */
import { queryOptions, useQuery } from "@tanstack/react-query";
import { LogOut } from "lucide-react";
import { useEffect, useState, type ReactNode } from "react";

import { addressOf, get, NAMESPACE, PAGES, Refusal } from "../api/client.ts";
import { hasAccessControl, identity } from "../api/identity.ts";
import { useChange, type Send } from "../api/use-change.ts";
import { Button, buttonClass } from "../parts/button.tsx";
import { Fault } from "../parts/note.tsx";
import { Mark } from "./mark.tsx";
import styles from "./signed-in.module.css";

const ways = queryOptions({
  queryKey: ["ways to sign in"],
  queryFn: ({ signal }) => get<{ hasSingleSignOn: boolean }>("session/ways", { signal }),
});

const opened = new URL(window.location.href);
/** Why the server has sent the browser back from a single sign-on. */
const FAILURE = opened.searchParams.get("signInError");
const FAILURES = new Map([
  ["unavailable", "The identity provider does not answer. Try again later."],
  ["claim_omitted", "You are in too many groups for your token. Tell an administrator."],
]);
if (FAILURE !== null) {
  opened.searchParams.delete("signInError");
  window.history.replaceState(window.history.state, "", opened);
}

/** Shows the screens, in a namespace of the user, unless the server asks who calls and does not know. */
export function SignedIn({ children }: { readonly children: ReactNode }) {
  const { data, error, isFetched, isPending } = useQuery(identity);
  // A query forgets its error while it asks again. The form must stay, with what was typed.
  const [isUnknown, setUnknown] = useState(false);
  const isRefused = error instanceof Refusal && error.status === 401;
  if (!isPending && isRefused !== isUnknown) setUnknown(isRefused);
  const own =
    NAMESPACE === undefined && data?.namespaces?.includes("default") === false
      ? data.namespaces[0]
      : undefined;
  useEffect(() => {
    if (own === undefined) return;
    const url = new URL(window.location.href);
    url.searchParams.set("namespace", own);
    window.location.replace(url);
  }, [own]);
  // The screens hold what one person may see, so another person starts afresh.
  const [firstName, setFirstName] = useState<string>();
  if (firstName === undefined && data !== undefined) setFirstName(data.name);
  const isOther = firstName !== undefined && firstName !== data?.name;
  useEffect(() => {
    if (isOther) window.location.reload();
  }, [isOther]);
  if (!isFetched || own !== undefined || isOther) return null;
  if (isUnknown && data === undefined) return <SignIn isAgain={false} />;
  // When a session ends, the screen stays mounted and keeps what was typed. Only a modal dialog can be used above its open dialogs.
  return (
    <>
      <div hidden={isUnknown}>{children}</div>
      {isUnknown && (
        <dialog
          ref={showModal}
          className={styles.again}
          aria-label="Sign in"
          onClose={({ currentTarget }) => showModal(currentTarget)}
        >
          <SignIn isAgain />
        </dialog>
      )}
    </>
  );
}

function showModal(dialog: HTMLDialogElement | null): void {
  if (dialog?.isConnected === true) dialog.showModal();
}

function SignIn({ isAgain }: { readonly isAgain: boolean }) {
  const [apiKey, setApiKey] = useState("");
  const { data } = useQuery(ways);
  const page = window.location.href.slice(PAGES.href.length);
  const failure =
    FAILURE === null
      ? null
      : new Error(FAILURES.get(FAILURE) ?? "The sign-in failed or was cancelled. Try again.");
  const signIn = useChange();
  const submit = async (send: Send) => {
    await send("POST", "session", { body: JSON.stringify({ apiKey: apiKey.trim() }) });
    // Everything that was refused is asked for again, the stream of changes included. A reload would lose what a form holds.
    if (!isAgain) window.location.reload();
  };
  const error = signIn.failure?.error ?? failure;
  return (
    <main className={styles.place}>
      <title>Sign in · Baton</title>
      <form
        className={styles.form}
        onSubmit={(event) => {
          event.preventDefault();
          // A session whose cookie was lost is of no use, so each press asks for a new one.
          signIn.reset();
          signIn.start(submit);
        }}
      >
        <h1>
          <Mark /> Sign in to Baton
        </h1>
        {data?.hasSingleSignOn === true && (
          <a
            className={buttonClass("main")}
            href={addressOf("session/begin", { page }).href}
            target={isAgain ? "_blank" : undefined}
          >
            Sign in with your organization
          </a>
        )}
        <label>
          API key
          <input
            type="password"
            autoComplete="current-password"
            required
            value={apiKey}
            onChange={(event) => setApiKey(event.target.value)}
          />
        </label>
        <Button type="submit" look={data?.hasSingleSignOn === true ? "plain" : "main"}>
          Sign in
        </Button>
        <p>
          An administrator creates keys under Settings, or with <code>baton keys create</code>.
        </p>
        {error !== null && <Fault error={error} title="You are not signed in" />}
      </form>
    </main>
  );
}

/** The name of the signed-in user, and the way to sign out. Nothing while access control is off. */
export function SignOut() {
  const { data } = useQuery(identity);
  const signOut = useChange();
  if (data === undefined || !hasAccessControl(data)) return null;
  return (
    <button
      type="button"
      className={styles.signOut}
      onClick={() =>
        signOut.start((send) => send("DELETE", "session").finally(() => window.location.reload()))
      }
      title={`Sign out ${data.name} (${data.roles.join(", ") || "no role"})`}
    >
      <span>{data.name}</span>
      <LogOut size={16} aria-hidden="true" />
    </button>
  );
}
