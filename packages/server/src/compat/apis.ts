/** The APIs of the systems that Baton replaces. */
import type { CompatibilityApis } from "../api/compatibility.ts";
import { takeJsonOfAnyForm } from "../api/http/json-body.ts";
import { MasterServiceService } from "./gen/conductor/master.ts";
import { OrchestratorService } from "./gen/orchestrator/orchestrator.ts";
import { conductorDoor } from "./conductor/routes/http-conductor.ts";
import { schedulingReference } from "./conductor/routes/scheduling-reference.ts";
import { withDecisionLog } from "./decision-log.ts";
import { clusterDoor } from "./master/http-cluster.ts";
import { masterMethods } from "./master/master-service.ts";
import { orchestratorDoor, OrchestratorJobStatus } from "./orchestrator/http-orchestrator.ts";
import { orchestratorMethods } from "./orchestrator/orchestrator-service.ts";
import { platformDoor, PlatformJobStatus } from "./platform/http-platform.ts";

/** A service's name is taken from the path of one of its methods, `/package.Service/Method`. */
const GRPC_SERVICES = [MasterServiceService, OrchestratorService].map(({ listJobs: { path } }) =>
  path.slice(1, path.lastIndexOf("/")),
);

export const COMPATIBILITY_APIS: CompatibilityApis = {
  schemas: [OrchestratorJobStatus, PlatformJobStatus],
  reference: schedulingReference,
  ownRoutes: conductorDoor,
  routes: (app, serverId) => {
    takeJsonOfAnyForm(app);
    platformDoor(app);
    clusterDoor(app, serverId);
    orchestratorDoor(app);
  },
  grpcServices: GRPC_SERVICES,
  grpcMethods: (options) => [
    ...Object.values(masterMethods(options)),
    ...Object.values(orchestratorMethods(options.context)),
  ],
  watchGrpcCalls: (options) => withDecisionLog(options, GRPC_SERVICES),
};
