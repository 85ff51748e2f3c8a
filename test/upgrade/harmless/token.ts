/** A JWT for Baton that is valid for an hour. */
export function aToken(header: object, claims: object, sign: (text: Buffer) => Buffer): string {
  const payload = {
    sub: "ada",
    aud: "baton",
    exp: Math.floor(Date.now() / 1_000) + 3_600,
    ...claims,
  };
  const text = [header, payload]
    .map((part) => Buffer.from(JSON.stringify(part)).toString("base64url"))
    .join(".");
  return `${text}.${sign(Buffer.from(text)).toString("base64url")}`;
}
