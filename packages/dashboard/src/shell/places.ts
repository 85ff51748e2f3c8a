/** The places of the navigation in the order in which they are shown. */
import {
  CalendarClock,
  CircleX,
  Cpu,
  Gauge,
  Inbox,
  Layers,
  ListChecks,
  Route,
  Settings,
  UserCheck,
  Webhook,
  Workflow,
  Zap,
  type LucideIcon,
} from "lucide-react";

import { useMay, type Permission } from "../api/identity.ts";

interface Place {
  /** An address of router.tsx. */
  readonly to: string;
  readonly name: string;
  readonly icon: LucideIcon;
  /** After `g`: goes there. */
  readonly key: string;
  /** Stands in the bar at the foot of a phone, which has room for five. The others are behind "More". */
  readonly isMain?: boolean;
  /** Begins a group: a gap stands before it. */
  readonly isFirst?: boolean;
  /** It is a tab of this place, and not in the navigation. */
  readonly under?: string;
  readonly needs: readonly Permission[];
}

export const PLACES = [
  {
    to: "/",
    name: "Overview",
    icon: Gauge,
    key: "o",
    isMain: true,
    needs: ["jobs:read", "queues:read", "workers:read"],
  },
  { to: "/jobs", name: "Jobs", icon: ListChecks, key: "j", isMain: true, needs: ["jobs:read"] },
  { to: "/runs", name: "Runs", icon: Route, key: "r", isMain: true, needs: ["runs:read"] },
  { to: "/errors", name: "Errors", icon: CircleX, key: "e", isMain: true, needs: ["jobs:read"] },
  {
    to: "/approvals",
    name: "Approvals",
    icon: UserCheck,
    key: "i",
    isMain: true,
    needs: ["runs:read"],
  },
  {
    to: "/workflows",
    name: "Workflows",
    icon: Workflow,
    key: "f",
    isFirst: true,
    needs: ["workflows:read"],
  },
  { to: "/schedules", name: "Schedules", icon: CalendarClock, key: "s", needs: ["schedules:read"] },
  {
    to: "/calendars",
    name: "Calendars",
    icon: CalendarClock,
    key: "d",
    under: "/schedules",
    needs: ["schedules:read"],
  },
  { to: "/app-events", name: "App events", icon: Zap, key: "v", needs: ["app_events:read"] },
  {
    to: "/subscriptions",
    name: "Subscriptions",
    icon: Zap,
    key: "u",
    under: "/app-events",
    needs: ["app_events:read"],
  },
  { to: "/webhooks", name: "Webhooks", icon: Webhook, key: "b", needs: ["webhooks:read"] },
  { to: "/queues", name: "Queues", icon: Layers, key: "q", needs: ["queues:read"] },
  {
    to: "/limits",
    name: "Limits",
    icon: Layers,
    key: "l",
    under: "/queues",
    needs: ["queues:read"],
  },
  {
    to: "/paused",
    name: "Paused",
    icon: Layers,
    key: "p",
    under: "/queues",
    needs: ["holds:read"],
  },
  { to: "/tasks", name: "Tasks", icon: Inbox, key: "t", needs: ["tasks:read"] },
  { to: "/cluster", name: "Cluster", icon: Cpu, key: "w", isFirst: true, needs: ["workers:read"] },
  {
    to: "/deployments",
    name: "Deployments",
    icon: Cpu,
    key: "m",
    under: "/cluster",
    needs: ["workers:read"],
  },
  { to: "/settings", name: "Settings", icon: Settings, key: "c", needs: [] },
  {
    to: "/keys",
    name: "API keys",
    icon: Settings,
    key: "y",
    under: "/settings",
    needs: ["access:read"],
  },
  {
    to: "/sessions",
    name: "Sessions",
    icon: Settings,
    key: "n",
    under: "/settings",
    needs: ["access:read"],
  },
  {
    to: "/secrets",
    name: "Secrets",
    icon: Settings,
    key: "z",
    under: "/settings",
    needs: ["secrets:read"],
  },
  {
    to: "/channels",
    name: "Channels",
    icon: Settings,
    key: "h",
    under: "/settings",
    needs: ["channels:read"],
  },
  {
    to: "/audit",
    name: "Audit",
    icon: Settings,
    key: "a",
    under: "/settings",
    needs: ["audit:read"],
  },
] as const satisfies readonly Place[];

/** Those that the user may see. */
export function usePlaces(): readonly (typeof PLACES)[number][] {
  const may = useMay();
  return PLACES.filter(({ needs }) => may(...needs));
}
