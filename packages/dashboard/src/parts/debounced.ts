import { useEffect, useState } from "react";

/** A pause in typing or scrolling. */
const DEBOUNCE_MS = 250;

/** A text once it has stayed the same for a moment. */
export function useDebouncedText(text: string, initial = text): string {
  const [debounced, setDebounced] = useState(initial);
  useEffect(() => {
    const timer = window.setTimeout(() => setDebounced(text), DEBOUNCE_MS);
    return () => window.clearTimeout(timer);
  }, [text]);
  return debounced;
}
