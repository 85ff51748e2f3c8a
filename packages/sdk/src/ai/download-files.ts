/** Downloads the files of a prompt inside its step. The library would do it in every replay, also after their links have expired. */
import { createDownload, type Experimental_DownloadFunction } from "ai";

import { requireLibrary } from "./library-version.ts";
import type { Model, ModelRequest } from "./model-interface.ts";

type Prompt = ModelRequest["prompt"];
type FilePart = Extract<Prompt[number]["content"][number], { type: "file" }>;

/** The first bytes of the images that providers take. */
const SIGNATURES = {
  "image/gif": /^GIF8[79]a/,
  "image/png": /^\u0089PNG/,
  "image/jpeg": /^\u00FF\u00D8/,
  "image/webp": /^RIFF.{4}WEBP/s,
};

export const downloadLinks: Experimental_DownloadFunction = async (links) => {
  if (links.every((link) => link.isUrlSupportedByModel)) return links.map(() => null);
  requireLibrary("A file that the model cannot download itself", "7.0.171");
  return createDownload()(links);
};

/**
 * Restores file bytes from inputs that release 0.5 has stored, as for `continueAsNew`. These have a `Uint8Array` as a plain object, which
 * the AI SDK mistakes for a provider's file reference.
 */
export function restoreBytes(prompt: Prompt): void {
  for (const file of filesOf(prompt)) {
    const bytes: unknown[] =
      file.data.type === "reference" ? Object.values(file.data.reference) : [];
    if (bytes.length > 0 && bytes.every((byte) => typeof byte === "number"))
      file.data = { type: "data", data: Uint8Array.from(bytes) };
  }
}

/** Replaces the URLs that the model cannot read with their content, in place: the library builds a prompt for each call. */
export async function downloadFiles(
  model: Model,
  prompt: Prompt,
  download: Experimental_DownloadFunction,
  abortSignal: AbortSignal,
): Promise<void> {
  const links = [...filesOf(prompt)].flatMap((file) =>
    file.data.type === "url" ? { file, url: file.data.url } : [],
  );
  if (links.length === 0) return;
  const supported = Object.entries(await model.supportedUrls);
  const contents = await download(
    links.map(({ file, url }) => ({
      url,
      abortSignal,
      isUrlSupportedByModel: supported.some(
        ([range, patterns]) =>
          covers(range, file.mediaType) && patterns.some((one) => url.href.search(one) >= 0),
      ),
    })),
  );
  for (const [index, { file }] of links.entries()) {
    const content = contents[index];
    if (!content) continue;
    file.data = { type: "data", data: content.data };
    // Detects the image type from its bytes, as the AI SDK does, because providers refuse an image with a wrong media type.
    const start = Buffer.from(content.data.slice(0, 12)).toString("latin1");
    const [detected] =
      Object.entries(SIGNATURES).find(([, signature]) => signature.test(start)) ?? [];
    const isOpen = covers(`${file.mediaType.replace("/*", "")}/*`, content.mediaType ?? "");
    file.mediaType = detected ?? (isOpen ? content.mediaType : undefined) ?? file.mediaType;
  }
}

function* filesOf(prompt: Prompt): Generator<FilePart, undefined> {
  for (const message of prompt) {
    if (message.role === "system") continue;
    for (const part of message.content) {
      if (part.type === "file" && message.role === "user") yield part;
      if (part.type === "tool-result" && part.output.type === "content")
        yield* part.output.value.filter((item) => item.type === "file");
    }
  }
}

function covers(range: string, mediaType: string): boolean {
  const type = mediaType.toLowerCase();
  return ["*", "*/*", type, type.replace(/(?:\/.*)?$/, "/*")].includes(range.toLowerCase());
}
