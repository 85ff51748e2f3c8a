import { BatonError, type Client } from "@baton/sdk";
import type { Command } from "commander";

import { clientCommand, useClient, type ClientFlags } from "../../client.ts";
import { jobJson, jobText } from "../../output/job-text.ts";
import { writeLine, writeView } from "../../output/output.ts";
import { writeRelations } from "../../output/relations.ts";

/** `baton status` */
export function createCommand(): Command {
  return clientCommand("status", "Shows a job with all its attempts, and why it does not run.")
    .argument("[job]", "id of the job (default: the latest one)")
    .action((id: string | undefined, flags: ClientFlags) =>
      useClient(flags, async (client) => {
        const job = await client.getJob(id ?? (await latestJobId(client)));
        if (flags.json) return writeView({ ...jobJson(job), attempts: job.attempts });
        await writeLine(jobText(job));
        await writeRelations(client, "job", job.id);
      }),
    );
}

async function latestJobId(client: Client): Promise<string> {
  const { jobs } = await client.listJobs({}, { limit: 1 });
  const [latest] = jobs;
  if (latest !== undefined) return latest.id;
  throw new BatonError("job_not_found", "There are no jobs yet. Submit one: baton submit --help.");
}
