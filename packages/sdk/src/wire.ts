/** All generated messages and services. */
export * from "./gen/baton/v1/access.ts";
export * from "./gen/baton/v1/admin.ts";
export * from "./gen/baton/v1/app_event.ts";
export * from "./gen/baton/v1/bulk_change.ts";
export * from "./gen/baton/v1/call.ts";
export * from "./gen/baton/v1/channel.ts";
export * from "./gen/baton/v1/function.ts";
export * from "./gen/baton/v1/hold.ts";
export * from "./gen/baton/v1/job.ts";
export * from "./gen/baton/v1/limit.ts";
export * from "./gen/baton/v1/schedule.ts";
export * from "./gen/baton/v1/secret.ts";
export * from "./gen/baton/v1/stream.ts";
export * from "./gen/baton/v1/value.ts";
export * from "./gen/baton/v1/webhook.ts";
export * from "./gen/baton/v1/worker.ts";
export * from "./gen/baton/v1/workflow.ts";
