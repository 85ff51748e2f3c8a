import { hash, timingSafeEqual } from "node:crypto";

export const CHALLENGE = { "www-authenticate": 'Basic realm="admin"' };

/** Replace this with your own session check. Without ADMIN_PASSWORD, every login fails. */
export function isAdmin(authorization: string | null | undefined): boolean {
  const password = process.env.ADMIN_PASSWORD;
  if (!password || !authorization) return false;
  const expected = `Basic ${Buffer.from(`admin:${password}`).toString("base64")}`;
  const digest = (text: string) => hash("sha256", text, "buffer");
  return timingSafeEqual(digest(authorization), digest(expected));
}
