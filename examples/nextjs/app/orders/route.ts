import { pool } from "../../baton/database";
import { getBaton } from "../../baton/get-baton";
import { sendReceipt } from "../../baton/tasks";

/** Stores an order and its job, or neither. */
export async function POST(request: Request): Promise<Response> {
  const item: unknown = (await request.json().catch(() => undefined))?.item;
  if (typeof item !== "string") return new Response("item must be a string", { status: 400 });
  const baton = await getBaton();
  const tx = await pool.connect();
  try {
    await tx.query("begin");
    const { rows } = await tx.query("insert into orders (item) values ($1) returning id", [item]);
    const orderId: number = rows[0].id;
    await baton.enqueue(sendReceipt, orderId, { tx });
    if (item === "unicorn") {
      await tx.query("rollback");
      return new Response("Sold out", { status: 409 });
    }
    await tx.query("commit");
    return Response.json({ orderId }, { status: 201 });
  } catch (error) {
    await tx.query("rollback");
    throw error;
  } finally {
    tx.release();
  }
}
