/** The admin page: a list of the latest jobs, and forms that act on jobs. */
import { createServer, type IncomingMessage, type Server } from "node:http";
import { text } from "node:stream/consumers";

import { BatonError, type Job } from "@baton/sdk";

import { client, scan } from "./library.ts";

/** The page has no login, so let it listen only on the loopback interface. */
export function createAdmin(): Server {
  return createServer((request, response) => {
    const send = (status: number, html: string) =>
      response.writeHead(status, { "content-type": "text/html; charset=utf-8" }).end(html);
    answer(request).then(
      (html) => send(200, html),
      // For example, a job has started between the display of the page and the click on "Run now".
      (error: unknown) => send(error instanceof BatonError ? 409 : 500, escaped(String(error))),
    );
  });
}

async function answer(request: IncomingMessage): Promise<string> {
  // Browsers also send the forms of other sites to this address.
  const site = request.headers["sec-fetch-site"] ?? "same-origin";
  const isAction = request.method === "POST" && site === "same-origin";
  const notice = isAction ? await act(new URLSearchParams(await text(request))) : "";
  const { jobs } = await client.listJobs({}, { limit: 100, includePayloads: true });
  return `<!doctype html><title>Photo library</title><p role="status">${escaped(notice)}</p>
    <form method="post">
      <label>Library <input name="library" required></label>
      <button name="action" value="scan">Scan in an hour</button>
      <button name="action" value="cancel">Cancel the scan</button>
      <button name="action" value="delete">Delete finished jobs</button>
    </form>
    <table><tr><th>task<th>input<th>state<th>progress<th>${jobs.map(rowOf).join("")}</table>`;
}

/** @returns the notice for the top of the page */
async function act(form: URLSearchParams): Promise<string> {
  const library = form.get("library") ?? "";
  const tag = `library:${library}`;
  switch (form.get("action") ?? "") {
    case "scan": {
      const options = { uniqueKey: library, delay: "1h", tags: [tag] };
      const { isDuplicate } = await client.enqueue(scan, { library }, options);
      return isDuplicate ? "This library already has a scan." : "The scan starts in an hour.";
    }
    case "run":
      await client.job(form.get("job") ?? "").change({ delay: 0 }, "Run now, on the admin page");
      return "The job starts now.";
    case "cancel": {
      const job = await client.findJob(scan, { uniqueKey: library });
      await job?.cancel("Cancelled on the admin page");
      return job ? "The scan is cancelled." : "This library has no scan.";
    }
    case "delete": {
      const { id } = await client.bulkChanges.delete({ tag });
      return `Deleted jobs: ${(await client.bulkChanges.wait(id)).changedCount}.`;
    }
    default:
      return "Unknown action.";
  }
}

function rowOf({ id, task, input, state, progress }: Job): string {
  const cells = [task, JSON.stringify(input), state, JSON.stringify(progress) ?? ""];
  const button = `<form method="post"><input type="hidden" name="job" value="${id}"><button name="action" value="run">Run now</button></form>`;
  return `\n<tr>${cells.map((cell) => `<td>${escaped(cell)}`).join("")}<td>${state === "scheduled" ? button : ""}`;
}

function escaped(content: string): string {
  return content.replaceAll("&", "&amp;").replaceAll("<", "&lt;");
}
