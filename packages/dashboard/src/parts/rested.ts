import { useEffect, useState } from "react";

/** The time without a key after which a user has stopped typing. */
const REST_MS = 250;

/** A text once it has stayed the same for a moment. */
export function useRestedText(text: string): string {
  const [rested, setRested] = useState(text);
  useEffect(() => {
    const timer = window.setTimeout(() => setRested(text), REST_MS);
    return () => window.clearTimeout(timer);
  }, [text]);
  return rested;
}
