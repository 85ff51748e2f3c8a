import { redirect } from "next/navigation";
import type { ReactNode } from "react";

import { BATON_URL } from "./baton-url.ts";
import { Chat } from "./chat.tsx";

interface PageProps {
  readonly searchParams: Promise<{ c?: string | string[] }>;
}

/** The address names the conversation, so a reload or another tab finds it. */
export default async function Page({ searchParams }: PageProps): Promise<ReactNode> {
  const { c: id } = await searchParams;
  if (typeof id !== "string" || !/^[\w-]{1,64}$/.test(id))
    return redirect(`/?c=${crypto.randomUUID()}`);
  return <Chat id={id} batonUrl={BATON_URL} />;
}
