/** E-mail by SMTP. */
import { createAddressFinder } from "@baton/tasks/network";

import { SEND_MS_MAX } from "../../base/limits.ts";
import type { ChannelAddresses } from "../domain/channel-addresses.ts";
import type { EmailChannel } from "../domain/channel.ts";
import type { NotificationMessage } from "../domain/notification.ts";
import { networkOptions, sendErrorOf } from "./addresses.ts";
import { SendError } from "./send-error.ts";

/** Sends a message to all recipients at once. @throws SendError */
export type SendEmail = (
  channel: EmailChannel,
  id: string,
  message: NotificationMessage,
  signal: AbortSignal,
) => Promise<void>;

export function createSendEmail(addresses: ChannelAddresses): SendEmail {
  const findAddress = createAddressFinder(networkOptions(addresses));
  return async (channel, id, message, signal) => {
    const { host, port, security, username, password } = channel;
    const address = await findAddress(host).catch((error: unknown) => {
      throw sendErrorOf(error);
    });
    // Loaded with the first e-mail.
    const { createTransport } = await import("nodemailer");
    const transport = createTransport({
      host: address,
      port,
      secure: security === "tls",
      requireTLS: security === "starttls",
      ignoreTLS: security === "none",
      tls: { servername: host },
      ...(username !== undefined && { auth: { user: username, pass: password ?? "" } }),
      connectionTimeout: SEND_MS_MAX,
      greetingTimeout: SEND_MS_MAX,
      socketTimeout: SEND_MS_MAX,
    });
    const deadline = AbortSignal.any([signal, AbortSignal.timeout(SEND_MS_MAX)]);
    const end = Promise.withResolvers<never>();
    deadline.addEventListener("abort", () => end.reject(new Error("timed out")));
    try {
      const sending = transport.sendMail({
        from: channel.from,
        to: [...channel.to],
        subject: message.title,
        text: message.text,
        // The same for all attempts, so that mail servers and readers can drop the second copy.
        messageId: `<${id}@baton>`,
        disableFileAccess: true,
        disableUrlAccess: true,
      });
      await Promise.race([sending, end.promise]);
    } catch (error) {
      throw emailErrorOf(error);
    } finally {
      transport.close();
    }
  };
}

function emailErrorOf(error: unknown): SendError {
  const code = error instanceof Error && "responseCode" in error ? Number(error.responseCode) : 0;
  const message = error instanceof Error ? error.message : String(error);
  // RFC 5321 section 4.2.1: a reply of 5xx is final. Credentials may be mended, though.
  const isFinal = code >= 500 && code !== 530 && code !== 535;
  return new SendError(message, !isFinal, { cause: error });
}
