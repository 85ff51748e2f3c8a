import { z } from "zod";

const texts = z.array(z.string());

/** Checks only what the SDK needs to send a file of channels. The server checks the rest, because it knows the plugins and secrets. */
export const ChannelsFile = z
  .looseObject({
    channels: z.array(z.looseObject({ name: z.string(), kind: z.string() })),
    rules: z
      .array(z.looseObject({ name: z.string(), events: texts.optional(), channels: texts }))
      .optional(),
  })
  // A misspelt `rules` would be ignored, and --prune would delete all rules.
  .refine((file) => file.rules !== undefined || Object.keys(file).length === 1, {
    path: ["rules"],
    error: "is missing, and the file has an unknown property instead",
  })
  .transform(({ channels, rules = [] }) => ({ channels, rules }));
