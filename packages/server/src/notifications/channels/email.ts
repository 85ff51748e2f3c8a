/** E-mail by SMTP. */
import { once } from "node:events";
import { connect } from "node:net";
import { hostname } from "node:os";

import { createAddressFinder } from "@baton/tasks/network";

import type { ChannelMessage } from "@baton/sdk";

import { reasonOf } from "../../base/error-reason.ts";
import { EMAIL_MS_MAX, SEND_MS_MAX } from "../../base/limits.ts";
import type { ChannelAddresses } from "../domain/channel-addresses.ts";
import { memberOf, type BuiltInChannel } from "../domain/channel.ts";
import type { SendResult } from "../domain/notification.ts";
import { networkOptions, sendErrorOf } from "./addresses.ts";
import { greetingName } from "./greeting-name.ts";
import { SendError } from "./send-error.ts";

/** The time in which the whole message must have been written to the mail server. The rest of EMAIL_MS_MAX is for the server's answer. */
const HANDOVER_MS_MAX = 2 * SEND_MS_MAX;
const UNCONFIRMED =
  "The mail server has received the whole message, but has not confirmed it in time. It may have been delivered, so it is not sent again.";

/** Sends a message to all recipients at once. @returns a result for each of them */
export type SendEmail = (
  channel: BuiltInChannel<"email">,
  id: string,
  message: ChannelMessage,
  signal: AbortSignal,
) => Promise<readonly SendResult[]>;

export function createSendEmail(addresses: ChannelAddresses): SendEmail {
  const findAddress = createAddressFinder(networkOptions(addresses));
  /** @returns nodemailer's report */
  const submit = async (
    ...[channel, id, message, signal]: Parameters<SendEmail>
  ): Promise<unknown> => {
    const { host, port, security, username, password } = channel;
    const address = await findAddress(host).catch((error: unknown) => {
      throw sendErrorOf(error);
    });
    const { createTransport } = await import("nodemailer");
    signal.throwIfAborted();
    // Nodemailer cannot abort a conversation. One that went on after its deadline would deliver a message that is also retried.
    const socket = connect({ host: address, port });
    let isHandedOver = false;
    const transport = createTransport({
      connection: socket,
      // Nodemailer tells only through its log that it has written the end of the message. From then on, a retry could deliver it twice.
      logger: {
        info: (entry: unknown) => {
          if (memberOf(entry, "outByteCount") !== undefined) isHandedOver = true;
        },
      },
      host: address,
      port,
      name: greetingName(channel, hostname()),
      secure: security === "tls",
      requireTLS: security === "starttls",
      ignoreTLS: security === "none",
      tls: { servername: host },
      ...(username !== undefined && { auth: { user: username, pass: password ?? "" } }),
      greetingTimeout: EMAIL_MS_MAX,
    });
    const end = Promise.withResolvers<never>();
    const giveUp = (): void => {
      end.reject(isHandedOver ? new SendError(UNCONFIRMED, false) : new Error("timed out"));
      socket.destroy();
    };
    const timers = [
      setTimeout(() => (isHandedOver ? undefined : giveUp()), HANDOVER_MS_MAX),
      setTimeout(giveUp, EMAIL_MS_MAX),
    ];
    signal.addEventListener("abort", giveUp);
    // This only keeps an error from crashing the process. Nodemailer reports it too, with the reply that preceded it.
    socket.on("error", () => undefined);
    try {
      await Promise.race([once(socket, "connect"), end.promise]);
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
      return await Promise.race([sending, end.promise]);
    } finally {
      for (const timer of timers) clearTimeout(timer);
      signal.removeEventListener("abort", giveUp);
      socket.destroy();
      transport.close();
    }
  };
  return async (channel, ...rest) => {
    // Loaded with the first e-mail.
    const { default: MailComposer } = await import("nodemailer/lib/mail-composer");
    // Both the report and the error list the recipients that the server refused.
    const report = await submit(channel, ...rest).catch((error: unknown) => error);
    return channel.to.map((recipient) => {
      // The server is asked for the bare address, with its domain in ASCII.
      const [address] = new MailComposer({ to: recipient }).compile().getEnvelope().to;
      if (listOf(report, "accepted").includes(address)) return { kind: "delivered", recipient };
      const refusal = listOf(report, "rejectedErrors").find(
        (error) => memberOf(error, "recipient") === address,
      );
      const error = refusal ?? (report instanceof Error ? report : "The address is invalid.");
      return { kind: "failed", recipient, error: reasonOf(error), isRetryable: mayPass(error) };
    });
  };
}

function listOf(report: unknown, name: string): readonly unknown[] {
  const list = memberOf(report, name);
  return Array.isArray(list) ? list : [];
}

function mayPass(error: unknown): boolean {
  if (error instanceof SendError) return error.isRetryable;
  const code = Number(memberOf(error, "responseCode") ?? 0);
  // RFC 5321 section 4.2.1: a reply of 5xx is final. 530 and 535 are about credentials, which an operator can correct, so they are retried.
  return code < 500 || code === 530 || code === 535;
}
