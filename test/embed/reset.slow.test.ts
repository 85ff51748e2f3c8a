import assert from "node:assert/strict";
import { describe, it } from "node:test";

import { onServer, startTestPostgres } from "../../packages/server/test/run-postgres.ts";
import { aStage } from "../stage.ts";
import { anApplication, eventually } from "./an-application.ts";
import { anOwner } from "./an-owner.ts";

const skip = process.platform !== "linux" && "finds processes through /proc";

describe("an application goes on, and says what has happened, after a drop of", { skip }, () => {
  for (const dropped of ["the database", "baton, baton_outbox", "baton_outbox"])
    it(dropped, async (t) => {
      const stage = aStage(t);
      const postgres = await startTestPostgres();
      stage.after(() => postgres.stop());
      const { name, asAdmin, connection, url } = await anOwner(postgres.connection);
      const succeeds = (text: string) =>
        onServer(connection, (db) => db.query(text)).then(
          () => true,
          () => false,
        );
      const app = await anApplication(stage, { databaseUrl: url });
      const replica = await app.replica("a");
      await replica.echo("before");

      if (dropped === "the database") await asAdmin(`drop database ${name} with (force)`);
      // It can lose a deadlock.
      else await eventually("the drop", () => succeeds(`drop schema ${dropped} cascade`));
      await eventually("the explanation", () => app.log().includes("was dropped, with"));
      if (dropped === "the database") await asAdmin(`create database ${name} owner ${name}`);

      await eventually("the outbox", () => succeeds("select from baton_outbox.entry"));
      await eventually("the worker's definitions", () =>
        replica.client.runs.start("trial", "again").then(
          () => true,
          () => false,
        ),
      );
      assert.equal(await replica.echo("after"), "after");
      assert(app.log().split("\n").length < 60);
    });
});
