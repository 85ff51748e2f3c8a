import type { EmbeddedBaton } from "@baton/server";
import { Body, Controller, HttpException, Inject, Post } from "@nestjs/common";
import { Pool } from "pg";

import { BATON } from "./baton.module.js";
import { Receipts } from "./receipts.module.js";

@Controller("orders")
export class OrdersController {
  constructor(
    @Inject(BATON) private readonly baton: EmbeddedBaton,
    @Inject(Pool) private readonly pool: Pool,
    @Inject(Receipts) private readonly receipts: Receipts,
  ) {}

  /** Stores an order and its job, or neither. */
  @Post()
  async create(@Body("item") item: unknown): Promise<{ orderId: number }> {
    if (typeof item !== "string") throw new HttpException("item must be a string", 400);
    const tx = await this.pool.connect();
    try {
      await tx.query("begin");
      const { rows } = await tx.query("insert into orders (item) values ($1) returning id", [item]);
      const orderId: number = rows[0].id;
      await this.baton.enqueue(this.receipts.send, orderId, { tx });
      if (item === "unicorn") throw new HttpException("Sold out", 409);
      await tx.query("commit");
      return { orderId };
    } catch (error) {
      await tx.query("rollback");
      throw error;
    } finally {
      tx.release();
    }
  }
}
