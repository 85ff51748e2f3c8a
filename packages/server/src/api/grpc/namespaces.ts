/** baton.v1.NamespaceService. */
import { NamespaceServiceDefinition } from "@baton/sdk/contract";
import { forDisplay } from "../../app/display.ts";
import type { Method, MethodContext } from "./methods.ts";
import { serve } from "./serve.ts";

export function namespaceMethods(context: MethodContext): readonly Method[] {
  return serve(context, NamespaceServiceDefinition, {
    list: async (_request, operations) => ({ namespaces: await operations.namespaceList() }),
    listHomes: async (_request, operations) => ({ homes: await operations.homeList() }),
    assignHome: (home, operations) => operations.homeAssign(home),
    putQuota: (quota, operations) => operations.quotaPut(quota),
    listUndelivered: (request, operations) => forDisplay(operations).undeliveredList(request),
    resendUndelivered: ({ ids }, operations) => operations.undeliveredResend(ids),
  });
}
