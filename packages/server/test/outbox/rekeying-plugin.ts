/** A plugin whose middleware turns the jobs of `credit` into those of the ordered task `book`, and writes accounts in upper case. */
import { definePlugin, type EnqueueMiddleware } from "@baton/sdk";
import { z } from "zod";

const Booking = z.object({ account: z.string().toUpperCase(), cents: z.unknown() });

const enqueue: EnqueueMiddleware = (jobs, _, next) =>
  next(
    jobs.map((job) =>
      ["echo", "mail"].includes(job.task)
        ? job
        : { ...job, task: "book", input: Booking.parse(job.input) },
    ),
  );

export default definePlugin({ name: "rekeying", setup: () => ({ middleware: [{ enqueue }] }) });
