/** Downloads the files of a prompt inside its step. The library would do it in every replay, also after their links have expired. */
import type { Experimental_DownloadFunction } from "ai";

import type { Model, ModelRequest } from "./model-interface.ts";

type Prompt = ModelRequest["prompt"];
type FilePart = Extract<Prompt[number]["content"][number], { type: "file" }>;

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
    // For a type such as `image`, providers detect the subtype from the bytes.
    if (content.mediaType && covers(`${file.mediaType.replace("/*", "")}/*`, content.mediaType))
      file.mediaType = content.mediaType;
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
