import { task } from "@baton/sdk";
import { Inject, Injectable, Module } from "@nestjs/common";
import { Pool } from "pg";

import { DatabaseModule } from "./database.module.js";

/** A task is a field of a provider, so its handler can use whatever is injected. */
@Injectable()
export class Receipts {
  constructor(@Inject(Pool) private readonly pool: Pool) {}

  readonly send = task({
    name: "send-receipt",
    // A job can run twice, so both statements are idempotent.
    run: async (orderId: number) => {
      const receipt = [orderId, "Thank you!"];
      await this.pool.query("insert into receipts values ($1, $2) on conflict do nothing", receipt);
      await this.pool.query("update orders set is_confirmed = true where id = $1", [orderId]);
    },
  });
}

@Module({ imports: [DatabaseModule], providers: [Receipts], exports: [Receipts] })
export class ReceiptsModule {}
