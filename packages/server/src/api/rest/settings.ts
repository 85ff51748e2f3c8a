/** The server's retention times and limits, which explain why a job is gone or a request was refused. */
import { type Static, Type } from "@fastify/type-provider-typebox";
import {
  BULK_JOBS_MAX,
  PAYLOAD_BYTES_MAX_DEFAULT,
  RETENTION_DEAD_DAYS_DEFAULT,
  RETENTION_FINISHED_DAYS_DEFAULT,
} from "../../base/limits.ts";
import { refTo } from "../../base/schema.ts";
import type { HttpApp } from "../http/app.ts";
import { routesOf } from "./route.ts";

export const Settings = Type.Object(
  {
    version: Type.String({ description: "Version of the responding server." }),
    finishedDays: Type.Integer({
      description: "Retention of succeeded and cancelled jobs, in days.",
    }),
    deadDays: Type.Integer({
      description: "Retention of dead jobs, in days. By default it counts from their dismissal.",
    }),
    payloadBytesMax: Type.Integer({
      description: "Maximum size of an input or a result that is stored in place.",
    }),
    valueBytesMax: Type.Integer({ description: "The same for one that is stored by reference." }),
    bulkJobsMax: Type.Integer({ description: "Jobs that one call can submit." }),
    upgradedAt: Type.Optional(
      Type.String({
        format: "date-time",
        description: "Values that were stored before this time have the forms of release 0.5.",
      }),
    ),
  },
  { $id: "Settings", description: "The server's retention periods and size limits." },
);

export interface SettingsOptions {
  readonly version: string;
  /** Bytes of one job's input. @default PAYLOAD_BYTES_MAX_DEFAULT */
  readonly payloadBytesMax?: number | undefined;
  /** @default 0: no value is stored by reference */
  readonly valueBytesMax?: number | undefined;
  readonly upgradedAt?: Date | undefined;
  /** Returns how long jobs are kept. @default the defaults of the settings */
  readonly retention?:
    | (() => { readonly finishedDays: number; readonly deadDays: number })
    | undefined;
}

export function settingsRoutes(app: HttpApp, options: SettingsOptions): void {
  const { version, payloadBytesMax = PAYLOAD_BYTES_MAX_DEFAULT, retention } = options;
  const settings = (): Static<typeof Settings> => ({
    version,
    finishedDays: retention?.().finishedDays ?? RETENTION_FINISHED_DAYS_DEFAULT,
    deadDays: retention?.().deadDays ?? RETENTION_DEAD_DAYS_DEFAULT,
    payloadBytesMax,
    valueBytesMax: options.valueBytesMax ?? 0,
    bulkJobsMax: BULK_JOBS_MAX,
    ...(options.upgradedAt && { upgradedAt: options.upgradedAt.toISOString() }),
  });
  routesOf(app, "cluster")("GET /settings", {
    operationId: "getSettings",
    summary: "Returns the server's retention periods and size limits",
    response: { 200: refTo(Settings) },
    handler: async (request) => {
      // This call fails for an unauthenticated caller, who must not see the settings.
      await request.operations.whoAmI();
      return settings();
    },
  });
}
