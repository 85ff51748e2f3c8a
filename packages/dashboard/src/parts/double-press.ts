/** Makes a double click, and a key that is held down, count as one press. */

const CONTROLS = "button, a";

/** The control that the first half of a double click has hit; null for anything else, such as text. */
let pressed: Element | null = null;
let hasChanged = false;

/** The click that is being handled has begun a change, so its second half must do nothing. */
export function endDoubleClick(): void {
  hasChanged = true;
}

/**
 * The first half of a double click can open a dialog, close one or lead to another screen. The second half would then hit whatever
 * has come to lie under the pointer. Quick clicks on one button that changes nothing, such as Next, all count.
 */
export function ignoreDoublePresses(): void {
  const onMouse = (event: MouseEvent) => {
    const control = event.target instanceof Element ? event.target.closest(CONTROLS) : null;
    if (event.detail === 1 && event.type === "mousedown") [pressed, hasChanged] = [control, false];
    if (event.detail < 2 || pressed === null || (control === pressed && !hasChanged)) return;
    event.preventDefault();
    event.stopPropagation();
  };
  for (const type of ["mousedown", "click"] as const) window.addEventListener(type, onMouse, true);
  // Enter on a button would open its dialog, and then submit it.
  const onKey = (event: KeyboardEvent) => {
    const isSubmitting = event.target instanceof Element && event.target.matches("button, input");
    if (event.repeat && event.key === "Enter" && isSubmitting) event.preventDefault();
  };
  window.addEventListener("keydown", onKey, true);
}
