/** Answers that Docker gives and Podman does not, from a mock of its API. */
import assert from "node:assert/strict";
import { once } from "node:events";
import { createServer } from "node:http";
import path from "node:path";
import { text } from "node:stream/consumers";
import { describe, it } from "node:test";

import { temporaryFolder } from "../../packages/tasks/test/temporary-folder.ts";
import { aContainerTask, startJob } from "./container-jobs.ts";

type Routes = Readonly<Record<string, (body: string) => readonly [number, object]>>;

/** How a job fails on a daemon with these routes. */
async function failureOn(routes: Routes, input: object = {}): Promise<string> {
  await using folder = await temporaryFolder();
  const all: Routes = { "/images/create": () => [200, {}], ...routes };
  await using server = createServer((request, response) => {
    void text(request).then((body) => {
      const [status, answer] = all[request.url?.split("?")[0] ?? ""]?.(body) ?? [404, {}];
      return response.writeHead(status, { connection: "close" }).end(JSON.stringify(answer));
    });
  });
  const socket = path.join(folder.path, "mock.sock");
  await once(server.listen(socket), "listening");
  const task = aContainerTask({ allowedImages: ["*"], socket });
  return await startJob(task, { image: "localhost/tool", ...input }).failure();
}

describe("containers on Docker", () => {
  it("fails a pull whose error is only in errorDetail", async () => {
    const failure = await failureOn({
      "/images/create": () => [200, { errorDetail: { message: "unexpected EOF" } }],
    });

    assert.match(failure, /^image_pull_failed: .*unexpected EOF/);
  });

  it("lowers a limit of CPUs to those of the host", async () => {
    const asked: number[] = [];
    const routes: Routes = {
      "/info": () => [200, { NCPU: 2 }],
      "/containers/create": (body) => {
        const cpus = Number(/"NanoCpus":(\d+)/.exec(body)?.[1]) / 1e9;
        asked.push(cpus);
        return cpus > 2 ? [400, { message: "range of CPUs is from 0.01 to 2.00" }] : [500, {}];
      },
    };

    assert.match(await failureOn(routes, { cpus: 8 }), /^runner_unavailable/);
    assert.equal(asked.at(-1), 2);
  });

  for (const [message, failure] of [
    ["no command specified", /^container_invalid/],
    ["invalid mount config: bind source path does not exist: /srv/in", /^container_not_started/],
    ["NanoCPUs can not be set, as your kernel does not support CPU CFS", /^container_not_started/],
  ] as const) {
    it(`gives ${failure.source} for: ${message}`, async () => {
      assert.match(await failureOn({ "/containers/create": () => [400, { message }] }), failure);
    });
  }
});
