/** The questions in the dialogs of repairs and dismissals. */
import type { Locator, Page } from "playwright-core";

export function questionAbout(scope: Page | Locator, step: string): Locator {
  return scope.getByRole("group", { name: new RegExp(`^What .* (?:of|to) ${step} now\\?`) });
}

/** The radio button of an answer. @param words how its label begins */
export function answerAbout(scope: Page | Locator, step: string, words: string): Locator {
  return questionAbout(scope, step).getByRole("radio", { name: new RegExp(`^${words}`) });
}

/** Waits until the sentence that ends the questions says this. */
export function untilPlanned(scope: Page | Locator, text: RegExp): Promise<void> {
  return scope
    .getByRole("status", { name: "What will happen" })
    .filter({ hasText: text })
    .waitFor();
}
