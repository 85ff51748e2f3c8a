/**
 * How often a worker must send heartbeats. A worker with jobs sends several in each lease. An idle worker loses nothing when its lease
 * expires, and only has to show that it still exists.
 */
import {
  HEARTBEATS_PER_LEASE,
  IDLE_HEARTBEAT_MS_MAX,
  LEASES_PER_IDLE_HEARTBEAT,
} from "../../../base/limits.ts";

/** Milliseconds between two heartbeats of a worker that has jobs. */
export function heartbeatIntervalMs(leaseMs: number): number {
  return Math.floor(leaseMs / HEARTBEATS_PER_LEASE);
}

/** Milliseconds between two heartbeats of an idle worker. Never less than for a worker with jobs. */
export function idleHeartbeatIntervalMs(leaseMs: number): number {
  const intervalMs = Math.min(leaseMs * LEASES_PER_IDLE_HEARTBEAT, IDLE_HEARTBEAT_MS_MAX);
  return Math.max(intervalMs, heartbeatIntervalMs(leaseMs));
}

/** The silence after which an idle worker counts as lost: one lease after its heartbeat was due. */
export function idleSilenceMsMax(leaseMs: number): number {
  return idleHeartbeatIntervalMs(leaseMs) + leaseMs;
}
