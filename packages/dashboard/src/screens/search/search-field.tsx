import { useNavigate } from "@tanstack/react-router";
import { type SubmitEvent, useState } from "react";

import type { SearchAddress } from "../../api/search.ts";
import { Button } from "../../parts/button.tsx";
import styles from "./search.module.css";

/** Leads to the search. @param kind absent: all */
export function SearchField({ q = "", kind }: SearchAddress) {
  const navigate = useNavigate();
  const [text, setText] = useState(q);
  const submit = (event: SubmitEvent) => {
    event.preventDefault();
    void navigate({ to: "/search", search: { q: text.trim(), ...(kind && { kind }) } });
  };
  const label = kind === undefined ? "Search jobs, runs and events" : `Search ${kind}s`;
  return (
    <form role="search" onSubmit={submit} className={styles.field}>
      <input
        type="search"
        data-search
        aria-label={label}
        placeholder={`${label}: 4711, a word of an error, input.orderId=4711`}
        value={text}
        onChange={(event) => setText(event.target.value)}
        spellCheck={false}
      />
      <Button type="submit">Search</Button>
    </form>
  );
}
