/** baton.v1.WorkerService. Its stream `Connect` is implemented in worker-stream.ts. */
import type { handleBidiStreamingCall } from "@grpc/grpc-js";
import {
  encoderOf,
  ServerMessage,
  WorkerMessage,
  WorkerServiceDefinition,
  WorkerServiceService,
} from "@baton/sdk/contract";
import { decodeMessage } from "../decode.ts";
import { receiver, type Received } from "../intake/received.ts";
import type { Method, MethodContext } from "../methods.ts";
import { serve } from "../serve.ts";

/** Takes the stream of one worker; it answers errors itself. */
export type WorkerConnect = handleBidiStreamingCall<Received<WorkerMessage>, ServerMessage>;

export function workerMethods(
  context: MethodContext,
  workerConnect: WorkerConnect,
): readonly Method[] {
  const { path } = WorkerServiceService.connect;
  const connect: Method = (server) => {
    server.register<Received<WorkerMessage>, ServerMessage>(
      path,
      workerConnect,
      encoderOf(ServerMessage),
      receiver(path, decodeMessage(WorkerMessage)),
      "bidi",
    );
  };
  return serve(
    context,
    WorkerServiceDefinition,
    {
      renewLease: ({ workerId: instance, ...times }, operations) =>
        operations.workerRenew({ instance, ...times }),
      loadJobCheckpoint: async (ref, operations) => {
        const { json, keySuffix } = await operations.jobCheckpointLoad(ref);
        return { checkpoint: json === undefined ? undefined : Buffer.from(json), keySuffix };
      },
      saveJobCheckpoint: (sent, operations) => operations.jobCheckpointSave(sent),
      list: async (_request, operations) => ({ workers: await operations.workerList() }),
    },
    { connect },
  );
}
