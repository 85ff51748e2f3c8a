import { chatToken } from "@baton/sdk/chat";
import { createFetchClient } from "@baton/sdk/fetch";

import { BATON_URL } from "../../../baton-url.ts";

const baton = createFetchClient({ url: BATON_URL });

/** Gives a page the token of its conversation. */
export async function POST(
  _request: Request,
  { params }: { readonly params: Promise<{ id: string }> },
): Promise<Response> {
  // A real application checks here that the conversation belongs to its user.
  return Response.json(await chatToken(baton, "chat", (await params).id));
}
