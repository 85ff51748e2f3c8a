/** The APIs of the systems that Baton replaces. */
import type { CompatibilityApis } from "../api/compatibility.ts";
import { conductorDoor } from "../api/doors/conductor/http-conductor.ts";
import { clusterDoor } from "../api/doors/http-cluster.ts";
import { orchestratorDoor, OrchestratorJobStatus } from "../api/doors/http-orchestrator.ts";
import { platformDoor, PlatformJobStatus } from "../api/doors/http-platform.ts";
import { masterMethods } from "../api/doors/master-service.ts";
import { orchestratorMethods } from "../api/doors/orchestrator-service.ts";
import { takeJsonOfAnyForm } from "../api/rest/json-body.ts";
import { MasterServiceService } from "../gen/conductor/master.ts";
import { OrchestratorService } from "../gen/orchestrator/orchestrator.ts";

export const COMPATIBILITY_APIS: CompatibilityApis = {
  schemas: [OrchestratorJobStatus, PlatformJobStatus],
  ownRoutes: conductorDoor,
  routes: (app, serverId) => {
    takeJsonOfAnyForm(app);
    platformDoor(app);
    clusterDoor(app, serverId);
    orchestratorDoor(app);
  },
  grpcServices: [MasterServiceService, OrchestratorService].map(({ listJobs: { path } }) =>
    path.slice(1, path.lastIndexOf("/")),
  ),
  grpcMethods: (options) => [
    ...Object.values(masterMethods(options)),
    ...Object.values(orchestratorMethods(options.context)),
  ],
};
