import assert from "node:assert/strict";
import { describe, it } from "node:test";

import {
  aConductorDoor,
  aTask,
  type ConductorDoor,
} from "../../../test/compat/a-conductor-door.ts";
import { suiteCleanup } from "../../../test/suite.ts";
import { ConductorApi, type ConductorAnswer } from "./conductor-api.ts";
import { definitionsOfServer } from "./conductor-definitions.ts";
import { importDefinitions } from "./import-conductor.ts";

class InProcess extends ConductorApi {
  readonly #door: ConductorDoor;

  constructor(door: ConductorDoor) {
    super("");
    this.#door = door;
  }

  override async call(
    method: "GET" | "POST" | "PUT",
    path: string,
    body?: object,
  ): Promise<ConductorAnswer> {
    const { status, text } = await this.#door.call(method, path, body);
    return { status, value: text === "" ? undefined : JSON.parse(text), message: text };
  }
}

describe("an import from a server", () => {
  const cleanup = suiteCleanup();

  it("imports every version of a schema, and a workflow that repeats the limit of its task", async () => {
    const [old, door] = [await aConductorDoor(cleanup), await aConductorDoor(cleanup)];
    const schemas = [1, 2].map((version) => ({
      name: "order",
      version,
      type: "JSON",
      data: { title: `v${version}` },
    }));
    const taskDefinition = { name: "charge", concurrentExecLimit: 2 };
    await old.json("POST", "/schema", schemas);
    await old.json("POST", "/metadata/taskdefs", [taskDefinition]);
    await old.json("POST", "/metadata/workflow", {
      name: "pay",
      tasks: [aTask("charge", { taskDefinition })],
    });
    const definitions = await definitionsOfServer(new InProcess(old));
    const run = async (isDryRun: boolean): Promise<readonly string[]> => {
      const options = {
        isDryRun,
        isReplacing: false,
        isRunningSchedules: false,
        isRunningHandlers: false,
      };
      const imported = await importDefinitions(new InProcess(door), definitions, options);
      return imported.map(({ kind, result }) => `${kind} ${result}`);
    };

    const [planned, done] = [await run(true), await run(false)];

    assert.deepEqual(done, ["schema create", "schema create", "task create", "workflow create"]);
    assert.deepEqual(planned, done);
    assert.partialDeepStrictEqual(await door.json("GET", "/schema"), schemas);
  });
});
