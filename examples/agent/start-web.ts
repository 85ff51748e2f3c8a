/** Runs the Next.js app in web/, which has packages of its own. */
import { spawn } from "node:child_process";
import { once } from "node:events";
import path from "node:path";

export const WEB_DIRECTORY: string = path.join(import.meta.dirname, "web");

export interface Web extends AsyncDisposable {
  readonly url: string;
}

/**
 * Starts `next dev` on loopback, and resolves when it listens.
 *
 * @param batonUrl of Baton's HTTP port, as the browser reaches it
 * @param port 0 picks a free one
 * @throws Error when it does not start
 */
export async function startWeb(batonUrl: string, port = 0): Promise<Web> {
  const program = path.join(WEB_DIRECTORY, "node_modules/next/dist/bin/next");
  const next = spawn(process.execPath, [program, "dev", "-H", "127.0.0.1", "-p", String(port)], {
    cwd: WEB_DIRECTORY,
    env: { ...process.env, BATON_URL: batonUrl, NEXT_TELEMETRY_DISABLED: "1" },
    stdio: ["ignore", "pipe", "inherit"],
  });
  const exited = once(next, "exit");
  const url = await new Promise<string>((resolve, reject) => {
    next.stdout.on("data", (output: Buffer) => {
      const address = /http:\/\/127\.0\.0\.1:\d+/.exec(output.toString());
      if (address !== null) resolve(address[0]);
    });
    exited.then(() => reject(new Error("Next.js did not start. See its message above.")), reject);
  });
  return {
    url,
    async [Symbol.asyncDispose]() {
      next.kill();
      await exited;
    },
  };
}
