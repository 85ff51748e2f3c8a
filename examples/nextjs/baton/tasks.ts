import { task } from "@baton/sdk";

import { pool } from "./database";

export const sendReceipt = task({
  name: "send-receipt",
  // A job can run twice, so both statements are idempotent.
  async run(orderId: number) {
    const receipt = [orderId, "Thank you!"];
    await pool.query("insert into receipts values ($1, $2) on conflict do nothing", receipt);
    await pool.query("update orders set is_confirmed = true where id = $1", [orderId]);
  },
});
