/** Reads the pages of a list, each when it is needed. The cursor is empty before the first and after the last. */
export async function* pagesOf<Page extends { readonly nextCursor: string | undefined }>(
  read: (cursor: string) => Promise<Page>,
): AsyncGenerator<Page, void, undefined> {
  let cursor = "";
  do {
    const page: Page = await read(cursor);
    yield page;
    cursor = page.nextCursor ?? "";
  } while (cursor !== "");
}
